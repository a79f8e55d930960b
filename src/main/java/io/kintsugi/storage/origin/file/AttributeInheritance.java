package io.kintsugi.storage.origin.file;

import io.kintsugi.contract.origin.OriginFileReadContract.PathAttributes;
import io.kintsugi.contract.origin.UserFileAttributes;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.origin.runtime.FileOrigin;
import java.util.HashMap;
import org.jspecify.annotations.Nullable;

/// Decides which attributes a written file and its new directories get. Methods that may throw
/// [DriverException] block.
///
/// A file that replaces another inherits from that file. A new file or directory inherits from its
/// counterpart on another origin.
///
/// @param counterpart the attributes of the same key on another origin
public record AttributeInheritance(String path, PathAttributes counterpart, Purpose purpose) {
  /// Why the file is written.
  public enum Purpose {
    /// A client supplies the content. With nothing to inherit, the backend's defaults apply.
    UPLOAD,
    /// The content comes from another origin. With nothing to inherit, it is private.
    COPY,
    /// The file's own content is restored, so it keeps all its attributes.
    REPAIR
  }

  /// Reads the attributes that copies of a path inherit, without following symbolic links.
  public static PathAttributes readPath(StorageDriver driver, String path) throws DriverException {
    var levels = new HashMap<Integer, UserFileAttributes>();
    var name = "";
    var root = find(driver, name, StorageDriver.Kind.DIRECTORY);
    if (root != null) {
      levels.put(level(path, name) + 1, root.portable());
    }
    for (var segment : path.split("/", -1)) {
      name = name.isEmpty() ? segment : name + "/" + segment;
      int level = level(path, name);
      var attributes =
          find(driver, name, level == 0 ? StorageDriver.Kind.FILE : StorageDriver.Kind.DIRECTORY);
      if (attributes == null) {
        break;
      }
      levels.put(level, attributes.portable());
    }
    return new PathAttributes(levels);
  }

  private static int level(String path, String ancestor) {
    return (int) path.chars().skip(ancestor.length()).filter(c -> c == '/').count();
  }

  private static @Nullable UserFileAttributes find(
      StorageDriver driver, String name, StorageDriver.Kind kind) throws DriverException {
    try {
      var attributes = driver.readAttributes(name);
      return attributes != null && driver.stat(name).kind() == kind ? attributes : null;
    } catch (DriverException e) {
      if (e.isNotFound()) {
        return null;
      }
      throw e;
    }
  }

  /// Returns the attributes for the file or one of its ancestors if it does not exist yet, or null
  /// for the backend's defaults.
  @Nullable UserFileAttributes forNew(String name) {
    var attributes = counterpart.levels().get(level(path, name));
    return attributes == null && purpose != Purpose.UPLOAD
        ? UserFileAttributes.OWNER_ONLY
        : attributes;
  }

  /// Returns the attributes for the file, or null for the backend's defaults.
  @Nullable UserFileAttributes forFile(FileOrigin origin) throws DriverException {
    if (!origin.hasDirectories() && purpose != Purpose.REPAIR) {
      // Objects have no permissions, and their metadata describes the old content.
      return null;
    }
    var replaced = find(origin.driver(), path, StorageDriver.Kind.FILE);
    if (replaced == null) {
      var inherited = forNew(path);
      return inherited == null ? null : restrict(origin.driver(), inherited);
    }
    var source = counterpart.levels().get(0);
    return switch (purpose) {
      case UPLOAD -> replaced.withoutPrivileges();
      case COPY ->
          restrict(origin.driver(), source == null ? replaced : replaced.updatedFrom(source));
      case REPAIR -> replaced;
    };
  }

  /// Removes privileges, and makes the file owner-only if a directory protects its counterpart but
  /// the corresponding directory on this origin does not.
  private UserFileAttributes restrict(StorageDriver driver, UserFileAttributes attributes)
      throws DriverException {
    for (var entry : counterpart.levels().entrySet()) {
      var source = entry.getValue();
      if (entry.getKey() > 0 && !source.isSearchableByAll()) {
        var target = readPath(driver, path).levels().get(entry.getKey());
        if (target == null || target.grantsMoreSearchAccessThan(source)) {
          return attributes.updatedFrom(UserFileAttributes.ofMode(0)).withoutPrivileges();
        }
      }
    }
    return attributes.withoutPrivileges();
  }

  /// Protects a temporary file before its first byte is written. Closes it on failure.
  public <T extends StorageDriver.ReplaceHandle> T protect(FileOrigin origin, T file)
      throws DriverException {
    try {
      var attributes = forFile(origin);
      if (attributes != null) {
        file.setAttributes(attributes.withoutPrivileges());
      }
      return file;
    } catch (DriverException e) {
      try (file) {
        throw e;
      }
    }
  }

  /// Sets the final attributes before publishing. The replaced file may have changed meanwhile.
  public void apply(FileOrigin origin, StorageDriver.ReplaceHandle file) throws DriverException {
    var attributes = forFile(origin);
    if (attributes != null) {
      file.setAttributes(attributes);
    }
  }
}
