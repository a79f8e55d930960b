package io.kintsugi.storage.driver.local;

import static java.nio.file.LinkOption.NOFOLLOW_LINKS;
import static java.nio.file.StandardOpenOption.CREATE_NEW;
import static java.nio.file.StandardOpenOption.WRITE;

import io.kintsugi.storage.driver.support.PathValidator;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// A descriptor of a file or directory, through which names are resolved without following symbolic
/// links. Every access of [LocalDriver] goes through one, so another user who renames entries or
/// plants links cannot redirect it out of the root.
///
/// Implementation note: a name is opened one segment at a time with `openat` and `O_PATH |
/// O_NOFOLLOW`, which needs no read permission and does not wake a FIFO or device. The JDK then
/// reaches the result as `/proc/self/fd/N`. `openat2` would save calls, but systemd's
/// `RestrictSUIDSGID` and older container profiles block it, and `SecureDirectoryStream` can
/// neither create directories nor set ACLs.
///
/// A handle belongs to one thread and one operation. Its paths must not be used after it is closed,
/// because the number may then denote another file.
final class PathHandle implements AutoCloseable {
  private static final Path DESCRIPTORS = Path.of("/proc/self/fd");

  /// `PATH_MAX`, which the kernel does not apply to a name that is opened in steps.
  private static final int MAX_NAME_LENGTH = 4096;

  private final int descriptor;
  private final Path path;
  private boolean owned;
  private @Nullable BasicFileAttributes attributes;

  private PathHandle(int descriptor, boolean owned) {
    this.descriptor = descriptor;
    this.owned = owned;
    path = DESCRIPTORS.resolve(Integer.toString(descriptor));
  }

  /// Opens a directory by its absolute path, which may contain links.
  static PathHandle openRoot(Path root) throws IOException {
    return new PathHandle(DescriptorCalls.openRoot(root), true);
  }

  /// Returns a path that leads to this very file, wherever it is now. Operations must follow it.
  Path path() {
    return path;
  }

  /// Returns the path of an entry of this directory. Operations must not follow it.
  ///
  /// @param name only its last segment is used; `""` is this directory
  Path entry(String name) {
    return LocalFileNameCodec.resolve(path, name.isEmpty() ? "." : PathValidator.fileName(name));
  }

  /// Returns the attributes as they were at the first call.
  BasicFileAttributes attributes() throws IOException {
    if (attributes == null) {
      attributes = Files.readAttributes(path, BasicFileAttributes.class);
    }
    return attributes;
  }

  /// @param entry the path of an entry of this directory
  FileStatus statusOf(Path entry) throws IOException {
    return FileStatus.read(descriptor, entry);
  }

  /// Opens a directory below this one. Fails like a missing one if any segment is a link.
  PathHandle openDirectory(String name) throws IOException {
    if (name.length() >= MAX_NAME_LENGTH) {
      throw new FileSystemException(name, null, "File name too long");
    }
    var current = new PathHandle(descriptor, false);
    for (var segment : name.isEmpty() ? new String[0] : name.split("/", -1)) {
      try (var parent = current) {
        current =
            new PathHandle(
                DescriptorCalls.openDirectory(parent.descriptor, parent.entry(segment)), true);
      }
    }
    return current;
  }

  PathHandle openParent(String name) throws IOException {
    return openDirectory(PathValidator.parent(name));
  }

  /// Returns whether an entry of any kind is known to exist below this directory.
  boolean exists(String name) {
    try (var parent = openParent(name)) {
      return FileStatus.exists(parent.descriptor, parent.entry(name));
    } catch (IOException _) {
      return false;
    }
  }

  /// Opens a regular file or directory below this one. A link, FIFO or device counts as missing.
  PathHandle open(String name) throws IOException {
    PathHandle file;
    try (var parent = openParent(name)) {
      file = new PathHandle(DescriptorCalls.openEntry(parent.descriptor, parent.entry(name)), true);
    }
    try {
      var attributes = file.attributes();
      if (!attributes.isRegularFile() && !attributes.isDirectory()) {
        throw new NoSuchFileException(name, null, "not a regular file");
      }
      return file;
    } catch (IOException e) {
      file.close();
      throw e;
    }
  }

  /// Creates a file in this directory. Fails if the name is in use, even by a link.
  ///
  /// @param name only its last segment is used
  FileChannel createFile(String name, int mode) throws IOException {
    var symbols = new StringBuilder();
    for (int bit = 0; bit < 9; bit++) {
      symbols.append((mode & (0400 >> bit)) == 0 ? '-' : "rwx".charAt(bit % 3));
    }
    var permissions = PosixFilePermissions.fromString(symbols.toString());
    return FileChannel.open(
        entry(name), Set.of(CREATE_NEW, WRITE), PosixFilePermissions.asFileAttribute(permissions));
  }

  /// Opens the file that [#createFile] has just created, whose descriptor the JDK does not reveal.
  /// Fails if another user has replaced it with anything but an empty file that has no other name.
  PathHandle openCreated(String name) throws IOException {
    var file = open(PathValidator.fileName(name));
    try {
      var attributes = file.attributes();
      if (!attributes.isRegularFile() || attributes.size() > 0 || file.hasOtherNames()) {
        throw new NoSuchFileException(name, null, "replaced by another file");
      }
      return file;
    } catch (IOException e) {
      file.close();
      throw e;
    }
  }

  /// Returns where a file of this directory starts on its device, or 0 if that is unknown.
  long deviceOffsetOf(String name) throws IOException {
    return DescriptorCalls.deviceOffsetOf(descriptor, entry(name));
  }

  /// Swaps two entries of this directory, or returns false.
  boolean exchange(String first, String second) throws IOException {
    return DescriptorCalls.exchange(descriptor, entry(first), entry(second));
  }

  /// Returns whether this file has further hard links, which may be outside the root.
  boolean hasOtherNames() throws IOException {
    return !attributes().isDirectory() && (Integer) Files.getAttribute(path, "unix:nlink") > 1;
  }

  /// Creates a directory in this one, unless it exists. A link to a directory does not count.
  ///
  /// @param name only its last segment is used
  void createDirectory(String name, int mode) throws IOException {
    var entry = entry(name);
    try {
      DescriptorCalls.createDirectory(descriptor, entry, mode);
    } catch (FileAlreadyExistsException e) {
      if (!Files.isDirectory(entry, NOFOLLOW_LINKS)) {
        throw e;
      }
    }
  }

  @Override
  public void close() {
    if (owned) {
      owned = false;
      DescriptorCalls.close(descriptor);
    }
  }
}
