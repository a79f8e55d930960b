package io.kintsugi.storage.driver.local;

import io.kintsugi.common.filesystem.MountTable;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.Optional;

/// Finds the disk behind a directory through sysfs.
final class BlockDevices {
  private static final Path BY_NUMBER = Path.of("/sys/dev/block");
  private static final Path BY_NAME = Path.of("/sys/class/block");

  private BlockDevices() {}

  /// Returns a name that is the same for all directories that are lost together with this one.
  static String nameOf(Path directory) throws IOException {
    var name = nameOf((Long) Files.getAttribute(directory, "unix:dev"), BY_NUMBER);
    var holder =
        name.startsWith("0:")
            ? MountTable.findHolder(directory.toRealPath(), MountTable.entries())
            : null;
    return holder == null ? name : nameOfPool(holder.mount()).orElse(name);
  }

  /// Each ZFS dataset and Btrfs subvolume has a device number of its own, so only the source of the
  /// mount tells which of them share their disks.
  static Optional<String> nameOfPool(MountTable.Mount mount) {
    return switch (mount.type()) {
      case "zfs" -> Optional.of("zfs:" + mount.source().split("/", 2)[0]);
      case "btrfs" -> Optional.of(nameOfDeviceFile(Path.of(mount.source())));
      default -> Optional.empty();
    };
  }

  /// A container or a sandboxed service has no device files, but still sees sysfs.
  private static String nameOfDeviceFile(Path file) {
    try {
      return Files.exists(file)
          ? nameOf((Long) Files.getAttribute(file, "unix:rdev"), BY_NUMBER)
          : String.valueOf(findDisk(BY_NAME.resolve(file.getFileName())).getFileName());
    } catch (IOException _) {
      return file.toString();
    }
  }

  /// Returns the disk's name, such as `sda`, or `major:minor` if sysfs does not list the device.
  static String nameOf(long device, Path byNumber) {
    var number = numberOf(device);
    try {
      return String.valueOf(findDisk(byNumber.resolve(number)).getFileName());
    } catch (IOException _) {
      return number;
    }
  }

  /// Returns `major:minor`.
  static String numberOf(long device) {
    long major = (device >>> 8) & 0xfff;
    long minor = (device & 0xff) | ((device >>> 12) & 0xfff00);
    return major + ":" + minor;
  }

  /// Resolves partitions, and volumes such as LVM or LUKS whose underlying devices all lead to one.
  /// A device that spans several disks, such as a RAID array, counts as a disk itself.
  private static Path findDisk(Path link) throws IOException {
    var device = link.toRealPath();
    if (Files.exists(device.resolve("partition"))) {
      return findDisk(device.resolve(".."));
    }
    var underlying = device.resolve("slaves").toFile().listFiles();
    var disks = new HashSet<Path>();
    if (underlying != null) {
      for (var slave : underlying) {
        disks.add(findDisk(slave.toPath()));
      }
    }
    return disks.size() == 1 ? disks.iterator().next() : device;
  }
}
