package io.kintsugi.storage.origin.config;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.filesystem.MountTable;
import java.nio.file.Path;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class DiskLocationTest {
  private static final String MOUNTS =
      """
      2 1 0:5 / /jail/proc rw - proc proc rw
      1 0 8:1 / / rw - ext4 /dev/sda1 rw
      3 1 8:1 /var/lib /srv/share/lib rw - ext4 /dev/sda1 rw
      4 1 8:16 / /mnt/a rw - xfs /dev/sdb rw
      5 1 8:16 / /media/again rw - xfs /dev/sdb rw
      6 1 8:32 / /mnt/b rw - xfs /dev/sdc rw
      7 1 0:40 / /nfs/one rw - nfs4 nas:/export/one rw
      8 1 0:40 / /nfs/two rw - nfs4 nas:/export/two rw
      9 1 0:41 / /all rw - nfs nas:/export rw
      10 1 0:6 / /dev/shm rw - tmpfs tmpfs rw
      """;

  private static DiskLocation at(String path) {
    return DiskLocation.asWritten(Path.of(path), MountTable.parseEntries(MOUNTS));
  }

  @ParameterizedTest
  @CsvSource({
    "/var/lib/kintsugi, /srv/share/lib/kintsugi/postgres, true",
    "/var/lib/kintsugi, /srv, true",
    "/var/lib/kintsugi, /srv/share/lib/other, false",
    "/mnt/a, /media/again/objects, true",
    "/mnt/a/x, /media/again/y, false",
    "/mnt/a, /mnt/b, false",
    "/nfs/one, /nfs/two, false",
    "/nfs/one, /all/one/objects, true"
  })
  void seesThroughMounts(String first, String second, boolean overlaps) {
    assertThat(at(first).overlaps(at(second))).isEqualTo(overlaps);
    assertThat(at(second).overlaps(at(first))).isEqualTo(overlaps);
  }

  @ParameterizedTest
  @CsvSource({"/jail/proc/1, true", "/dev/disk, true", "/dev/shm/bench, false", "/devices, false"})
  void recognizesPseudoFileSystems(String path, boolean pseudo) {
    assertThat(at(path).isPseudo()).isEqualTo(pseudo);
  }
}
