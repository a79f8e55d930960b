package io.kintsugi.driver.local;

import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;

/// By what a folder of this machine is known again: by its file system where that has a name of its
/// own, else by the device below it. A device is whatever is in its slot, and may bear another
/// number after each start of the machine.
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
      throw new DriverException(new DriverError.Io("", "not a folder"));
    }
    return new FileSystemIdentity(told, statVfs.fileSystem(directory));
  }

  String key() throws IOException {
    return key(Optional.empty());
  }

  /// @param otherwise what is known of its file system that has no name of its own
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

  /// By device and inode alone.
  String deviceKey() {
    return String.valueOf(told.get("fileKey"));
  }

  /// @param number as the file system tells it; some, such as XFS and FAT, tell that of their
  ///   device
  /// @param byUuid links to devices, named after the file systems on them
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
      // Just pulled out.
      return false;
    }
  }
}
