package io.kintsugi.storage.driver.local;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.filesystem.MountTable;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class BlockDevicesTest {
  @Test
  void partitionsAndVolumesResolveToTheirDisk(@TempDir Path sys) throws Exception {
    var partition = Files.createDirectories(sys.resolve("nvme0n1/nvme0n1p2"));
    Files.createFile(partition.resolve("partition"));
    Files.createSymbolicLink(
        Files.createDirectories(sys.resolve("dm-0/slaves")).resolve("nvme0n1p2"), partition);
    Files.createSymbolicLink(sys.resolve("259:2"), partition);
    Files.createSymbolicLink(sys.resolve("253:0"), sys.resolve("dm-0"));
    assertThat(BlockDevices.nameOf(0x10302, sys)).isEqualTo("nvme0n1");
    assertThat(BlockDevices.nameOf(0xfd00, sys)).isEqualTo("nvme0n1");
    assertThat(BlockDevices.nameOf(0x10002c, sys)).isEqualTo("0:300");
  }

  @Test
  void volumeWithSeveralSlavesResolvesToTheDeviceThatHoldsThemAll(@TempDir Path sys)
      throws Exception {
    for (var partition : List.of("sda/sda2", "sda/sda3", "sdb/sdb1")) {
      Files.createFile(Files.createDirectories(sys.resolve(partition)).resolve("partition"));
    }
    var metadata = addVolume(sys, 0, "sda/sda3");
    var data = addVolume(sys, 1, "sda/sda2", "sda/sda3");
    addVolume(sys, 3, addVolume(sys, 2, metadata, data));
    var mirror = addVolume(sys, 4, "sda/sda2", "sdb/sdb1");
    addVolume(sys, 7, addVolume(sys, 5, mirror), addVolume(sys, 6, mirror));

    assertThat(BlockDevices.nameOf(0xfd01, sys)).as("two partitions").isEqualTo("sda");
    assertThat(BlockDevices.nameOf(0xfd03, sys)).as("thin volume").isEqualTo("sda");
    assertThat(BlockDevices.nameOf(0xfd04, sys)).as("two disks").isEqualTo(mirror);
    assertThat(BlockDevices.nameOf(0xfd07, sys)).as("thin pool on a mirror").isEqualTo(mirror);
  }

  private static String addVolume(Path sys, int minor, String... slaves) throws Exception {
    var name = "dm-" + minor;
    var links = Files.createDirectories(sys.resolve(name).resolve("slaves"));
    for (var slave : slaves) {
      Files.createSymbolicLink(links.resolve(Path.of(slave).getFileName()), sys.resolve(slave));
    }
    Files.createSymbolicLink(sys.resolve("253:" + minor), sys.resolve(name));
    return name;
  }

  @Test
  void datasetsAndSubvolumesResolveToTheirPool() {
    assertThat(BlockDevices.nameOfPool(new MountTable.Mount("zfs", "tank/a", "/", "")))
        .contains("zfs:tank");
    assertThat(BlockDevices.nameOfPool(new MountTable.Mount("zfs", "tank", "/", "")))
        .contains("zfs:tank");
    assertThat(
            BlockDevices.nameOfPool(new MountTable.Mount("btrfs", "/dev/mapper/absent", "/@a", "")))
        .contains("/dev/mapper/absent");
    assertThat(BlockDevices.nameOfPool(new MountTable.Mount("tmpfs", "tmpfs", "/", ""))).isEmpty();
  }
}
