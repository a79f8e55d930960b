package io.kintsugi.storage.tree.registry;

import io.kintsugi.contract.tree.TreeContract.Source;
import io.kintsugi.contract.tree.TreeContract.Tree;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/// Ensures that at most one tree modifies any directory.
///
/// Write ordering and pending deletes are tracked per tree. A second tree modifying the same files
/// would race with the first and could resurrect deleted files.
@Pure
final class TreeOverlapValidator {
  private static final String HINT =
      "Only one tree may write, heal or mirror a directory. Choose other directories, or turn off"
          + " writes and mirror on one tree and wait for its pending changes. Read-only trees may"
          + " overlap.";

  private TreeOverlapValidator() {}

  /// Returns whether `inner` is the same directory as `outer` or below it.
  static boolean isWithin(Source inner, Source outer) {
    return inner.originId().equals(outer.originId())
        && (outer.path().isEmpty()
            || inner.path().equals(outer.path())
            || inner.path().startsWith(outer.path() + "/"));
  }

  /// Throws VALIDATION_ERROR if one source is inside another, even through different origins. Files
  /// copied to the inner source would appear as new in the outer one and be copied endlessly.
  ///
  /// @param root maps an origin id to its root path or URL
  static void requireNotNested(List<Source> sources, UnaryOperator<String> root) {
    for (var inner : sources) {
      for (var outer : sources) {
        if (!inner.equals(outer)
            && (location(inner, root) + "/").startsWith(location(outer, root) + "/")) {
          var field = "sources[" + sources.indexOf(inner) + "]";
          var reason =
              "is nested in another source of a writable or mirrored tree: %s:%s in %s:%s"
                  .formatted(inner.originId(), inner.path(), outer.originId(), outer.path());
          throw KintsugiException.of(
              FailureCode.VALIDATION_ERROR, field + " " + reason, field, reason);
        }
      }
    }
  }

  private static String location(Source source, UnaryOperator<String> root) {
    var rootPath = root.apply(source.originId());
    var directory =
        rootPath.endsWith("/") ? rootPath.substring(0, rootPath.length() - 1) : rootPath;
    return source.path().isEmpty() ? directory : directory + "/" + source.path();
  }

  private static @Nullable String findOverlap(List<Source> sources, List<Source> others) {
    for (var source : sources) {
      for (var other : others) {
        if (isWithin(source, other)) {
          return source.originId() + ":" + source.path();
        }
        if (isWithin(other, source)) {
          return other.originId() + ":" + other.path();
        }
      }
    }
    return null;
  }

  /// Throws CONFLICT if the sources overlap those of another tree that modifies files.
  static void requireNoOverlap(String name, List<Source> sources, Collection<Tree> modifyingTrees) {
    for (var other : modifyingTrees) {
      var overlap = other.name().equals(name) ? null : findOverlap(sources, other.sources());
      if (overlap != null) {
        throw KintsugiException.conflict(
                "Tree " + other.name() + " already modifies the files in " + overlap,
                FailureReason.TREE_OVERLAP)
            .withDetails(Map.of("tree", other.name(), "hint", HINT));
      }
    }
  }

  /// Returns one warning per pair of overlapping trees.
  static List<String> describeOverlaps(List<Tree> modifyingTrees) {
    var warnings = new ArrayList<String>();
    for (int i = 0; i < modifyingTrees.size(); i++) {
      for (var other : modifyingTrees.subList(i + 1, modifyingTrees.size())) {
        var overlap = findOverlap(modifyingTrees.get(i).sources(), other.sources());
        if (overlap != null) {
          warnings.add(
              "Trees %s and %s both modify the files in %s and may undo each other's changes. %s"
                  .formatted(modifyingTrees.get(i).name(), other.name(), overlap, HINT));
        }
      }
    }
    return warnings;
  }
}
