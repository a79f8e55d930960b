package io.kintsugi.storage.driver.local;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.filesystem.MountTable;
import io.kintsugi.common.placement.OriginHardware;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class HardwareProbeTest {
  @TempDir private Path root;

  @BeforeEach
  void createSysfs() throws Exception {
    for (var disk : List.of("sda", "sdb", "sdc")) {
      for (int number = 1; number <= 3; number++) {
        write("sys/devices/%s/%s%d/partition".formatted(disk, disk, number), "");
        link("sys/class/block", disk + number, disk + "/" + disk + number);
      }
    }
    link("sys/devices/md0/slaves", "sda1", "sda/sda1");
    link("sys/devices/md0/slaves", "sdb1", "sdb/sdb1");
    link("sys/devices/dm-0/slaves", "md0", "md0");
    link("sys/devices/dm-0/slaves", "sdc1", "sdc/sdc1");
    link("sys/dev/block", "9:0", "md0");
    link("sys/dev/block", "253:0", "dm-0");

    link("sys/devices/dm-1/slaves", "sdb2", "sdb/sdb2");
    write("sys/devices/dm-1/dm/name", "crypt\n");
    link("sys/class/block", "dm-1", "dm-1");
    link("sys/fs/btrfs/one/devices", "dm-1", "dm-1");
    link("sys/fs/btrfs/one/devices", "sdc2", "sdc/sdc2");
    link("sys/fs/btrfs/two/devices", "sda2", "sda/sda2");

    link("sys/dev/block", "8:3", "sda/sda3");
    link("sys/dev/block", "8:19", "sdb/sdb3");
    write("run/udev/data/b8:3", "E:ID_FS_LABEL=tank\nE:ID_FS_TYPE=zfs_member\n");
    write("run/udev/data/b8:19", "E:ID_FS_LABEL=tank\nE:ID_FS_TYPE=ext4\n");
  }

  private void write(String path, String content) throws Exception {
    Files.createDirectories(root.resolve(path).getParent());
    Files.writeString(root.resolve(path), content);
  }

  private void link(String directory, String name, String device) throws Exception {
    Files.createSymbolicLink(
        Files.createDirectories(root.resolve(directory)).resolve(name),
        root.resolve("sys/devices").resolve(device));
  }

  @ParameterizedTest
  @CsvSource({
    "9:0, ext4, /dev/md0, sda sdb",
    "253:0, xfs, /dev/mapper/vg-lv, sda sdb sdc",
    "0:40, btrfs, /absent/mapper/crypt, sdb sdc /absent/mapper/crypt",
    "0:41, zfs, tank/data, sda zfs:tank",
    "8:3, bcachefs, /absent/sda3:/absent/sdc3, sda sdc",
    "0:42, tmpfs, none, 0:42"
  })
  void findsEveryDiskBelowAMount(String device, String type, String source, String disks) {
    var entry = new MountTable.Entry(root, device, new MountTable.Mount(type, source, "/", ""));
    assertThat(new HardwareProbe(new BlockDevices(root), List.of("n")).ofMount(entry, List.of()))
        .map(part -> part.replaceAll("^disk | of n$", ""))
        .containsExactlyInAnyOrder(disks.split(" ", -1));
  }

  @Test
  void nodesOfOneMachineShareItsDisk() throws Exception {
    assertThat(OriginHardware.knownPartsOf(HardwareProbe.ofDirectory(root, "n1")))
        .containsAnyElementsOf(OriginHardware.knownPartsOf(HardwareProbe.ofDirectory(root, "n2")));
  }

  @Test
  void addressesAreNormalizedAndLoopbackStandsForThisMachine() {
    assertThat(HardwareProbe.ofHost("2001:db8:0:0::0001")).containsExactly("server 2001:db8::1");
    assertThat(HardwareProbe.ofHost("127.0.1.1"))
        .isEqualTo(HardwareProbe.ofHost("localhost"))
        .singleElement()
        .asString()
        .startsWith("server of machine ");
  }
}
