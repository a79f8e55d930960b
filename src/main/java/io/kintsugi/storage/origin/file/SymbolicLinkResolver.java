package io.kintsugi.storage.origin.file;

import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.driver.support.PathValidator;
import io.kintsugi.storage.origin.runtime.FileOrigin;
import io.kintsugi.storage.origin.runtime.UserFilePaths;
import java.nio.ByteBuffer;
import org.jspecify.annotations.Nullable;

/// Resolves symbolic links to regular files, without leaving a directory.
///
/// Every step is taken here instead of by the backend, and no link to a directory is followed. The
/// result therefore is below the boundary. Callers open its path instead of the link.
final class SymbolicLinkResolver {
  private static final int MAX_LINKS = 8;

  /// A regular file and its path, which contains no link.
  ///
  /// @param content null unless the lookup has read it
  record Target(String path, StorageDriver.Entry entry, @Nullable ByteBuffer content) {
    Target(String path, StorageDriver.Entry entry) {
      this(path, entry, null);
    }
  }

  private SymbolicLinkResolver() {}

  /// Returns the file that the link leads to. Fails with [DriverError.NotFound] if the path is not
  /// a link, or if it leads out of `boundary` or to anything but a visible file. Blocks.
  ///
  /// @param boundary a directory; empty for the root
  static Target resolve(FileOrigin origin, String path, String boundary) throws DriverException {
    var current = path;
    for (int i = 0; i < MAX_LINKS; i++) {
      var target = origin.driver().readLink(current);
      current = target == null ? null : targetPath(current, target);
      if (current == null
          || UserFilePaths.isHidden(current)
          || !(boundary.isEmpty() || current.startsWith(boundary + "/"))) {
        break;
      }
      origin.requireDirectory(PathValidator.parent(current));
      var entry = origin.driver().stat(current);
      if (entry.kind() == StorageDriver.Kind.FILE) {
        return new Target(current, entry);
      }
    }
    throw new DriverException(new DriverError.NotFound(path));
  }

  /// Returns the target's path from the root, or null if it may lie outside. `..` is accepted only
  /// at the start, because after a name it would depend on whether that name is a link.
  private static @Nullable String targetPath(String link, String target) {
    var path = PathValidator.parent(link);
    boolean descended = false;
    for (var segment : target.split("/", -1)) {
      if (segment.isEmpty() || (segment.equals("..") && (descended || path.isEmpty()))) {
        return null;
      }
      if (segment.equals("..")) {
        path = PathValidator.parent(path);
      } else if (!segment.equals(".")) {
        path = path.isEmpty() ? segment : path + "/" + segment;
        descended = true;
      }
    }
    return descended ? path : null;
  }
}
