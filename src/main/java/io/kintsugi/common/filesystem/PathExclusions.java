package io.kintsugi.common.filesystem;

import io.kintsugi.contract.tree.TreeContract.Tree;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import java.util.Arrays;
import java.util.List;
import java.util.stream.IntStream;

/// Decides which keys a tree leaves out: [system folders][HousekeepingNames], and what the patterns
/// of its definition match.
///
/// The patterns are a subset of those of `.gitignore`. A name applies at any depth, and a path from
/// the top of the tree. `*` stands for any part of a name, a final `/` matches only directories,
/// and a leading `!` includes again. The last match decides. Everything in an excluded directory is
/// excluded.
@Pure
public final class PathExclusions {
  private PathExclusions() {}

  public static boolean isValidPattern(String pattern) {
    return !pattern.contains("**")
        && Arrays.stream(pattern.replaceAll("^!?/?|/$", "").split("/", -1))
            .noneMatch(name -> name.isEmpty() || name.equals(".") || name.equals(".."));
  }

  /// Returns whether a key is left out. That of a directory ends in `/`.
  public static boolean isExcluded(List<String> patterns, String key) {
    var names = Arrays.asList(key.split("/"));
    for (int depth = 0; depth < names.size() && !key.isEmpty(); depth++) {
      boolean directory = depth < names.size() - 1 || key.endsWith("/");
      boolean excluded =
          directory && HousekeepingNames.isSystemFolder(names.get(depth), depth == 0);
      for (var pattern : patterns) {
        boolean includes = pattern.startsWith("!");
        if ((directory || !pattern.endsWith("/"))
            && matchesPath(pattern.substring(includes ? 1 : 0), names.subList(0, depth + 1))) {
          excluded = !includes;
        }
      }
      if (excluded) {
        return true;
      }
    }
    return false;
  }

  /// Fails with INVALID_REQUEST if the key is excluded.
  public static void requireIncluded(Tree tree, String key) {
    if (isExcluded(tree.exclude(), key)) {
      throw KintsugiException.invalid(
          ("Cannot change %s: tree %s excludes it, as a system folder or by a pattern. Use another"
                  + " key, or change the tree's exclude setting.")
              .formatted(key, tree.name()),
          FailureReason.KEY);
    }
  }

  private static boolean matchesPath(String pattern, List<String> names) {
    var parts = Arrays.asList(pattern.split("/"));
    if (parts.size() == 1) {
      return matchesName(parts.getFirst(), names.getLast());
    }
    var anchored = parts.subList(pattern.startsWith("/") ? 1 : 0, parts.size());
    return anchored.size() == names.size()
        && IntStream.range(0, names.size())
            .allMatch(i -> matchesName(anchored.get(i), names.get(i)));
  }

  /// Does not backtrack, because origins and clients choose the names.
  private static boolean matchesName(String pattern, String name) {
    var parts = pattern.split("\\*", -1);
    if (parts.length == 1) {
      return name.equals(pattern);
    }
    int position = name.startsWith(parts[0]) ? parts[0].length() : -1;
    for (int i = 1; i < parts.length - 1 && position >= 0; i++) {
      int found = name.indexOf(parts[i], position);
      position = found < 0 ? -1 : found + parts[i].length();
    }
    return position >= 0 && name.substring(position).endsWith(parts[parts.length - 1]);
  }
}
