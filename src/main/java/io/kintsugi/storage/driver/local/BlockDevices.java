package io.kintsugi.storage.driver.local;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/// Finds the disk behind a directory through sysfs.
final class BlockDevices {
  private static final Path BY_NUMBER = Path.of("/sys/dev/block");

  private BlockDevices() {}

  static String nameOf(Path directory) throws IOException {
    return nameOf((Long) Files.getAttribute(directory, "unix:dev"), BY_NUMBER);
  }

  /// Returns the disk's name, such as `sda`, or `major:minor` if sysfs does not list the device.
  static String nameOf(long device, Path byNumber) {
    long major = (device >>> 8) & 0xfff;
    long minor = (device & 0xff) | ((device >>> 12) & 0xfff00);
    var number = major + ":" + minor;
    try {
      return String.valueOf(findDisk(byNumber.resolve(number)).getFileName());
    } catch (IOException _) {
      return number;
    }
  }

  /// Resolves partitions, and volumes such as LVM or LUKS that have a single underlying device.
  private static Path findDisk(Path link) throws IOException {
    var device = link.toRealPath();
    if (Files.exists(device.resolve("partition"))) {
      return findDisk(device.resolve(".."));
    }
    var underlying = device.resolve("slaves").toFile().listFiles();
    return underlying != null && underlying.length == 1 ? findDisk(underlying[0].toPath()) : device;
  }
}
