package io.kintsugi.storage.driver.local;

import io.kintsugi.common.filesystem.MountTable;
import java.io.File;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.SortedSet;
import java.util.TreeSet;
import java.util.stream.Stream;

/// Finds the disks behind a directory through sysfs.
final class BlockDevices {
  private static final Path BY_NUMBER = Path.of("/sys/dev/block");

  static final BlockDevices SYSTEM = new BlockDevices(Path.of("/"));

  private final Path root;

  /// @param root the directory that holds `sys` and `run`
  BlockDevices(Path root) {
    this.root = root;
  }

  /// Returns the names of all disks below a mount, and of its pool if it has one.
  SortedSet<String> findDisks(MountTable.Entry entry) {
    var mount = entry.mount();
    var disks = new TreeSet<String>();
    var devices =
        switch (mount.type()) {
          case "zfs" -> findZfsMembers(poolOf(mount));
          case "btrfs" -> findBtrfsMembers(findDeviceFile(mount.source()));
          case "bcachefs" ->
              Stream.of(mount.source().split(":", -1)).map(this::findDeviceFile).toList();
          default -> List.of(byNumber(entry.device()));
        };
    devices.forEach(device -> addDisks(device, disks));
    nameOfPool(mount).ifPresent(disks::add);
    if (disks.isEmpty()) {
      disks.add(entry.device());
    }
    return disks;
  }

  private Path byNumber(String number) {
    return root.resolve("sys/dev/block").resolve(number);
  }

  /// A container or a sandboxed service has no device files, but still sees sysfs.
  private Path findDeviceFile(String source) {
    var file = Path.of(source);
    try {
      return byNumber(numberOf((Long) Files.getAttribute(file, "unix:rdev")));
    } catch (IOException _) {
      var byName = root.resolve("sys/class/block");
      var name = String.valueOf(file.getFileName());
      return list(byName).stream()
          .filter(device -> readLines(device.resolve("dm/name")).contains(name))
          .findFirst()
          .orElse(byName.resolve(name));
    }
  }

  private List<Path> findBtrfsMembers(Path member) {
    return list(root.resolve("sys/fs/btrfs")).stream()
        .map(fileSystem -> list(fileSystem.resolve("devices")))
        .filter(devices -> devices.stream().anyMatch(device -> isSame(device, member)))
        .findFirst()
        .orElse(List.of(member));
  }

  /// Sysfs does not list the members of a pool, but udev has read their labels.
  private List<Path> findZfsMembers(String pool) {
    var properties = List.of("E:ID_FS_TYPE=zfs_member", "E:ID_FS_LABEL=" + pool);
    return list(root.resolve("sys/dev/block")).stream()
        .filter(device ->
            readLines(root.resolve("run/udev/data/b" + device.getFileName()))
                .containsAll(properties))
        .toList();
  }

  private static void addDisks(Path link, Set<String> disks) {
    try {
      var device = link.toRealPath();
      var underlying = findUnderlying(device);
      if (underlying.isEmpty()) {
        disks.add(String.valueOf(device.getFileName()));
      }
      underlying.forEach(each -> addDisks(each, disks));
    } catch (IOException _) {
      // Not a block device, or one that was just removed.
    }
  }

  private static List<Path> findUnderlying(Path device) {
    return Files.exists(device.resolve("partition"))
        ? List.of(device.resolve(".."))
        : list(device.resolve("slaves"));
  }

  private static List<Path> list(Path directory) {
    var files = directory.toFile().listFiles();
    return files == null ? List.of() : Stream.of(files).map(File::toPath).toList();
  }

  private static List<String> readLines(Path file) {
    try {
      return Files.readAllLines(file, StandardCharsets.ISO_8859_1);
    } catch (IOException _) {
      return List.of();
    }
  }

  private static boolean isSame(Path one, Path other) {
    try {
      return Files.isSameFile(one, other);
    } catch (IOException _) {
      return false;
    }
  }

  private static String poolOf(MountTable.Mount mount) {
    return mount.source().split("/", 2)[0];
  }

  /// Names the one disk, array or pool that does the I/O of a directory.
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
      case "zfs" -> Optional.of("zfs:" + poolOf(mount));
      case "btrfs" -> Optional.of(nameOfDeviceFile(mount.source()));
      default -> Optional.empty();
    };
  }

  private static String nameOfDeviceFile(String source) {
    try {
      return String.valueOf(findDisk(SYSTEM.findDeviceFile(source)).getFileName());
    } catch (IOException _) {
      return source;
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
  /// A device that spans several disks, such as a RAID array, resolves to itself.
  private static Path findDisk(Path link) throws IOException {
    var device = link.toRealPath();
    var disks = new HashSet<Path>();
    for (var underlying : findUnderlying(device)) {
      disks.add(findDisk(underlying));
    }
    return disks.size() == 1 ? disks.iterator().next() : device;
  }
}
