package io.kintsugi.common.filesystem;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import org.junit.jupiter.api.Test;

class MountTableTest {
  @Test
  void matchesExactMountPoint() throws Exception {
    assertThat(MountTable.isMounted(Path.of("/proc"))).isTrue();
    assertThat(MountTable.isMounted(Path.of("/proc/self"))).isFalse();
    assertThat(MountTable.isMounted(Path.of("/pro"))).isFalse();
  }

  @Test
  void parsesEscapedAndStackedMounts() {
    var table =
        """
        91 28 0:52 /sub /mnt/my\\040photos ro,nosuid - fuse.rclone kintsugi:photos ro,user_id=0
        92 28 0:53 / /mnt/box rw shared:9 master:1 - fuse.sshfs box:/ rw
        93 28 0:54 / /mnt/box rw - fuse.rclone other:box rw
        """;
    assertThat(MountTable.parse(table, "/mnt/my photos"))
        .containsExactly(
            new MountTable.Mount("fuse.rclone", "kintsugi:photos", "/sub", "ro,user_id=0"));
    assertThat(MountTable.parse(table, "/mnt/box"))
        .extracting(MountTable.Mount::source)
        .containsExactly("other:box", "box:/");
    assertThat(MountTable.parse(table, "/mnt/my")).isEmpty();
    assertThat(MountTable.parse("\n", "/mnt")).isEmpty();
  }

  @Test
  void serverSideCopyRequiresNfs42() {
    var mount = "36 35 0:50 / /mnt/nas rw,noatime shared:1 - ";
    assertThat(canCopy(mount + "nfs4 nas:/x rw,vers=4.2,rsize=1048576")).isTrue();
    assertThat(canCopy(mount + "nfs4 nas:/x rw,rsize=1,vers=4.2")).isTrue();
    assertThat(canCopy(mount + "nfs4 nas:/x rw,vers=4.1,rsize=1048576")).isFalse();
    assertThat(canCopy(mount + "nfs nas:/x rw,vers=3")).isFalse();
    assertThat(canCopy(mount + "fuse.sshfs me@nas:/x rw")).isFalse();
    assertThat(canCopy("")).isFalse();
  }

  private static boolean canCopy(String line) {
    return MountTable.parse(line, "/mnt/nas").stream()
        .anyMatch(MountTable.Mount::supportsServerSideCopy);
  }
}
