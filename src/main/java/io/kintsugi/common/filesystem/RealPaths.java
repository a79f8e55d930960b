package io.kintsugi.common.filesystem;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Resolves symbolic links in paths that need not exist.
public final class RealPaths {
  /// The kernel's limit.
  private static final int MAX_LINKS = 40;

  private RealPaths() {}

  /// Returns where the path leads, or would lead once its missing part is created. A part that
  /// cannot be examined is kept as written. Blocks.
  public static Path resolve(Path path) {
    var absolute = path.toAbsolutePath();
    var pending = new ArrayDeque<Path>();
    absolute.forEach(pending::add);
    var resolved = Objects.requireNonNull(absolute.getRoot());
    for (int links = 0; !pending.isEmpty(); ) {
      var next = resolved.resolve(pending.pop()).normalize();
      var target = links < MAX_LINKS ? readLink(next) : null;
      if (target == null) {
        resolved = next;
        continue;
      }
      links++;
      for (int i = target.getNameCount() - 1; i >= 0; i--) {
        pending.push(target.getName(i));
      }
      resolved = Objects.requireNonNullElse(target.getRoot(), resolved);
    }
    return resolved;
  }

  private static @Nullable Path readLink(Path path) {
    try {
      return Files.readSymbolicLink(path);
    } catch (IOException _) {
      return null;
    }
  }
}
