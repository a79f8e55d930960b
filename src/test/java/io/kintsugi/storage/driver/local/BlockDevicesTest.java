package io.kintsugi.storage.driver.local;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.filesystem.MountTable;
import java.nio.file.Files;
import java.nio.file.Path;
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
