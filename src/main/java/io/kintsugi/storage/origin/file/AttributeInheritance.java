package io.kintsugi.storage.origin.file;

import io.kintsugi.contract.origin.OriginFileReadContract.PathAttributes;
import io.kintsugi.contract.origin.UserFileAttributes;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.origin.runtime.FileOrigin;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Decides which attributes a written file and its new directories get. Methods that may throw
/// [DriverException] block.
///
/// A file that replaces another inherits from that file. A new file or directory inherits from its
/// counterpart on another origin. Whatever is unknown counts as private.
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
    int rootLevel = level(path, name) + 1;
    var root = find(driver, name, StorageDriver.Kind.DIRECTORY);
    if (root != null) {
      levels.put(rootLevel, root.portable());
    }
    var ancestors = driver.readRootAncestors();
    for (int i = 0; i < ancestors.size(); i++) {
      levels.put(rootLevel + 1 + i, ancestors.get(i).portable());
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

  /// Returns null if there is no such entry. A link counts as a private file, because its target
  /// may be one.
  private static @Nullable UserFileAttributes find(
      StorageDriver driver, String name, StorageDriver.Kind kind) throws DriverException {
    boolean isFile = kind == StorageDriver.Kind.FILE;
    try {
      var found = driver.stat(name).kind();
      if (found != kind) {
        return isFile && found != StorageDriver.Kind.DIRECTORY
            ? UserFileAttributes.OWNER_ONLY
            : null;
      }
      var attributes = driver.readAttributes(name);
      var unknown = isFile ? UserFileAttributes.OWNER_ONLY : UserFileAttributes.UNKNOWN_DIRECTORY;
      // The entry may have been swapped meanwhile.
      return attributes != null && driver.stat(name).kind() == kind ? attributes : unknown;
    } catch (DriverException e) {
      if (e.isNotFound()) {
        return null;
      }
      throw e;
    }
  }

  /// Returns the attributes for a missing ancestor of the file, or null for the backend's defaults.
  @Nullable UserFileAttributes forNewDirectory(FileOrigin origin, String directory)
      throws DriverException {
    var inherited = inherited(directory);
    return inherited == null || !origin.hasDirectories()
        ? inherited
        : restrict(
            origin.driver(),
            directory,
            inherited,
            above(counterpart.levels(), level(path, directory)));
  }

  private @Nullable UserFileAttributes inherited(String name) {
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
    var driver = origin.driver();
    var replaced = find(driver, path, StorageDriver.Kind.FILE);
    if (replaced != null && purpose == Purpose.REPAIR) {
      return replaced;
    }
    var attributes = replaced == null ? inherited(path) : replaced;
    var source = counterpart.levels().get(0);
    if (replaced != null && source != null && purpose == Purpose.COPY) {
      attributes = replaced.updatedFrom(source);
    }
    var original = counterpart.original().get(0);
    if (original != null) {
      attributes = attributes == null ? original : attributes.updatedFrom(original);
    }
    if (attributes == null) {
      return null;
    }
    // An upload leaves an existing file as accessible as it was.
    var directories =
        Stream.concat(
            replaced != null && purpose == Purpose.UPLOAD
                ? Stream.empty()
                : above(counterpart.levels(), 0).stream(),
            above(counterpart.original(), 0).stream());
    return restrict(driver, path, attributes, directories.toList()).withoutPrivileges();
  }

  private static List<UserFileAttributes> above(
      Map<Integer, UserFileAttributes> levels, int level) {
    return levels.entrySet().stream()
        .filter(entry -> entry.getKey() > level)
        .map(Map.Entry::getValue)
        .toList();
  }

  /// Leaves access to the owner alone if one of the source's directories keeps users out, and none
  /// of the ancestors of `name` on this origin does the same.
  private static UserFileAttributes restrict(
      StorageDriver driver,
      String name,
      UserFileAttributes attributes,
      List<UserFileAttributes> sourceDirectories)
      throws DriverException {
    var closed = sourceDirectories.stream().filter(source -> !source.isSearchableByAll()).toList();
    if (closed.isEmpty() || attributes.equals(attributes.forOwnerOnly())) {
      return attributes;
    }
    var own = above(readPath(driver, name).levels(), 0);
    return closed.stream()
            .allMatch(source -> own.stream().anyMatch(target -> target.protectsAsWellAs(source)))
        ? attributes
        : attributes.forOwnerOnly();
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
