package io.kintsugi.storage.driver.local;

import io.kintsugi.common.filesystem.MountTable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/// Computes a stable identity for a local directory from its file system id and inode. The device
/// number is only a fallback, because it can change on reboot or be reused by another disk.
final class FileSystemIdentity {
  private static final Path BY_UUID = Path.of("/dev/disk/by-uuid");

  /// These number their inodes in the order of lookups, as FUSE does.
  private static final Set<String> WITHOUT_INODES = Set.of("vfat", "msdos", "exfat");

  /// These are empty when they are mounted again.
  private static final Set<String> IN_MEMORY = Set.of("tmpfs", "ramfs");

  /// The symlink last found for each device. The identity is checked before most I/O, so it should
  /// cost one `stat` and not one per disk of the machine.
  private static final Map<Long, Path> LAST_SYMLINKS = new ConcurrentHashMap<>();

  private final Map<String, Object> attributes;
  private final long fileSystemId;

  private FileSystemIdentity(Map<String, Object> attributes, long fileSystemId) {
    this.attributes = attributes;
    this.fileSystemId = fileSystemId;
  }

  /// @param previous saves a `stat` if it has the same device and inode
  static FileSystemIdentity of(
      PathHandle directory, StatVfs statVfs, @Nullable FileSystemIdentity previous)
      throws IOException {
    var fileKey = directory.attributes().fileKey();
    var attributes =
        previous != null && fileKey.equals(previous.fileKey())
            ? previous.attributes
            : Files.readAttributes(directory.path(), "unix:dev,ino,fileKey");
    return new FileSystemIdentity(attributes, statVfs.fileSystemId(directory.path()));
  }

  /// Returns whether the path is known to lead to this directory, on this file system.
  boolean isAt(Path path, StatVfs statVfs) {
    try {
      return fileKey().equals(Files.readAttributes(path, BasicFileAttributes.class).fileKey())
          && fileSystemId == statVfs.fileSystemId(path);
    } catch (IOException _) {
      return false;
    }
  }

  /// Returns the device and inode.
  Object fileKey() {
    return Objects.requireNonNull(attributes.get("fileKey"));
  }

  String key() throws IOException {
    return key(Optional.empty());
  }

  /// @param fallback the key to use if the file system has no stable id
  String key(Optional<String> fallback) throws IOException {
    return stableId(fileSystemId, device(), BY_UUID)
        .map(name -> "fs=" + name + ",ino=" + attributes.get("ino"))
        .or(() -> fallback)
        .orElse(String.valueOf(attributes.get("fileKey")));
  }

  private long device() {
    return attributes.get("dev") instanceof Long number ? number : 0;
  }

  /// Returns a key without device names and numbers, unless the file system has an id of its own.
  Optional<String> lastingKey(PathHandle directory, List<MountTable.Entry> table)
      throws IOException {
    if (fileSystemId != 0 && fileSystemId != StatVfs.UNKNOWN && fileSystemId != device()) {
      return Optional.empty();
    }
    var realPath = Files.readSymbolicLink(directory.path());
    var holder = MountTable.findHolder(realPath, table);
    // The devices differ if the mounts have changed since the directory was opened.
    if (holder == null || !holder.device().equals(BlockDevices.numberOf(device()))) {
      return Optional.empty();
    }
    boolean onDisk = !holder.device().startsWith("0:");
    var key = MergerfsPools.findKey(holder, realPath, table);
    if (key.isEmpty()) {
      key =
          lastingKey(
              holder,
              realPath,
              inode(),
              onDisk ? findUuid(device(), BY_UUID) : Optional.empty(),
              onDisk ? FileStatus.findBirthTime(directory.path()) : Optional.empty());
    }
    var prefix = MergerfsPools.findCapacity(holder, table).map(each -> each + " ").orElse("");
    return key.map(prefix::concat);
  }

  /// A file system without a disk is known by its source, and a disk by its UUID. A container sees
  /// no UUIDs, but no other directory was created in the same nanosecond with the same inode.
  static Optional<String> lastingKey(
      MountTable.Entry holder,
      Path realPath,
      String inode,
      Optional<String> uuid,
      Optional<String> birthTime) {
    var mount = holder.mount();
    boolean hasInodes = !mount.type().startsWith("fuse") && !WITHOUT_INODES.contains(mount.type());
    var path = holder.mountPoint().relativize(realPath);
    if (holder.device().startsWith("0:")) {
      return IN_MEMORY.contains(mount.type())
          ? Optional.empty()
          : Optional.of(describe(mount) + (hasInodes ? ",ino=" + inode : ",path=" + path));
    }
    return hasInodes
        ? uuid.map(id -> "fs=" + id)
            .or(() -> birthTime.map(time -> "born=" + time))
            .map(id -> id + ",ino=" + inode)
        : uuid.map(id -> "fs=" + id + ",path=" + Path.of(mount.root()).resolve(path));
  }

  static String describe(MountTable.Mount mount) {
    return "mount=%s %s %s".formatted(mount.type(), mount.source(), mount.root());
  }

  /// Returns the UUID of the disk that is mounted, without touching the mount.
  static Optional<String> findUuidOfSource(MountTable.Mount mount) throws IOException {
    return mount.source().startsWith("/dev/")
            && Files.exists(Path.of(mount.source()))
            && Files.getAttribute(Path.of(mount.source()), "unix:rdev") instanceof Long device
        ? findUuid(device, BY_UUID)
        : Optional.empty();
  }

  String inode() {
    return String.valueOf(attributes.get("ino"));
  }

  /// Returns an id that survives reboots, if the file system has one.
  ///
  /// @param fileSystemId `f_fsid`; some file systems, such as XFS and FAT, report the device number
  ///   here
  /// @param byUuid a directory of symlinks from file system UUIDs to devices
  static Optional<String> stableId(long fileSystemId, long device, Path byUuid) throws IOException {
    if (fileSystemId == 0 || fileSystemId == StatVfs.UNKNOWN) {
      return Optional.empty();
    }
    return fileSystemId == device
        ? findUuid(device, byUuid)
        : Optional.of(Long.toHexString(fileSystemId));
  }

  private static Optional<String> findUuid(long device, Path byUuid) throws IOException {
    var last = LAST_SYMLINKS.get(device);
    if (last != null && last.startsWith(byUuid) && pointsTo(last, device)) {
      return Optional.of(String.valueOf(last.getFileName()));
    }
    try (var symlinks = Files.newDirectoryStream(byUuid)) {
      for (var symlink : symlinks) {
        if (pointsTo(symlink, device)) {
          LAST_SYMLINKS.put(device, symlink);
          return Optional.of(String.valueOf(symlink.getFileName()));
        }
      }
      return Optional.empty();
    } catch (NoSuchFileException _) {
      return Optional.empty();
    }
  }

  private static boolean pointsTo(Path symlink, long device) throws IOException {
    try {
      return Files.getAttribute(symlink, "unix:rdev") instanceof Long number && number == device;
    } catch (NoSuchFileException _) {
      // The device was just removed.
      return false;
    }
  }
}
