package io.kintsugi.driver.local;

import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;

/// Computes a stable identity for a local directory from its file system id and inode. The device
/// number is only a fallback, because it can change on reboot or be reused by another disk.
final class FileSystemIdentity {
  private static final Path BY_UUID = Path.of("/dev/disk/by-uuid");

  private final Map<String, Object> told;
  private final long fileSystem;

  private FileSystemIdentity(Map<String, Object> told, long fileSystem) {
    this.told = told;
    this.fileSystem = fileSystem;
  }

  static FileSystemIdentity of(Path directory, StatVfs statVfs)
      throws IOException, DriverException {
    var told = Files.readAttributes(directory, "unix:dev,ino,fileKey,isDirectory");
    if (!Boolean.TRUE.equals(told.get("isDirectory"))) {
      throw new DriverException(new DriverError.Io("", "not a directory"));
    }
    return new FileSystemIdentity(told, statVfs.fileSystem(directory));
  }

  String key() throws IOException {
    return key(Optional.empty());
  }

  /// @param fallback the key to use if the file system has no stable id
  String key(Optional<String> otherwise) throws IOException {
    long device = told.get("dev") instanceof Long number ? number : 0;
    return name(fileSystem, device, BY_UUID)
        .map(name -> "fs=" + name + ",ino=" + told.get("ino"))
        .or(() -> otherwise)
        .orElse(deviceKey());
  }

  String inode() {
    return String.valueOf(told.get("ino"));
  }

  /// Returns a key based only on device number and inode.
  String deviceKey() {
    return String.valueOf(told.get("fileKey"));
  }

  /// Returns an id that survives reboots, if the file system has one.
  ///
  /// @param fileSystemId `f_fsid`; some file systems, such as XFS and FAT, report the device number
  ///     here
  /// @param byUuid a directory of symlinks from file system UUIDs to devices
  static Optional<String> name(long number, long device, Path byUuid) throws IOException {
    if (number == 0 || number == StatVfs.UNKNOWN) {
      return Optional.empty();
    }
    return number == device ? uuid(device, byUuid) : Optional.of(Long.toHexString(number));
  }

  private static Optional<String> uuid(long device, Path byUuid) throws IOException {
    try (var links = Files.newDirectoryStream(byUuid)) {
      for (var link : links) {
        if (leadsTo(link, device)) {
          return Optional.of(String.valueOf(link.getFileName()));
        }
      }
      return Optional.empty();
    } catch (NoSuchFileException _) {
      return Optional.empty();
    }
  }

  private static boolean leadsTo(Path link, long device) throws IOException {
    try {
      return Files.getAttribute(link, "unix:rdev") instanceof Long number && number == device;
    } catch (NoSuchFileException _) {
      // The device was just removed.
      return false;
    }
  }
}
