package io.kintsugi.common.filesystem;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class MountCheckTest {
  private static final Path DATA = Path.of("/var/lib/kintsugi");

  private static MountCheck mounted(String... points) {
    return new MountCheck(
        Stream.concat(Stream.of("/"), Stream.of(points)).map(Path::of).toList(), false);
  }

  private static Set<String> suspects(MountCheck check, String... roots) {
    var byId = Stream.of(roots).collect(Collectors.toMap(root -> root, Path::of));
    return check.findSuspects(byId, DATA).keySet();
  }

  @Test
  void warnsAboutTheOneDirectoryThatIsNotOnADiskOfItsOwn() {
    assertThat(suspects(mounted("/d/a", "/d/b"), "/d/a", "/d/b/shards", "/d/c"))
        .containsExactly("/d/c");
    assertThat(suspects(mounted("/var", "/d/a"), "/d/a", "/var/c")).containsExactly("/var/c");
  }

  @Test
  void warnsAboutBareMountPointsEvenIfNoDiskIsMounted() {
    assertThat(suspects(mounted("/run"), "/mnt/a", "/run/media/me/b")).hasSize(2);
    assertThat(suspects(mounted("/mnt"), "/mnt/a")).isEmpty();
  }

  @Test
  void acceptsDirectoriesThatAreMeantToBeOnTheSystemDisk() {
    assertThat(suspects(mounted(), "/srv/a", "/srv/b")).isEmpty();
    assertThat(suspects(mounted("/d/a"), "/d/a", DATA + "/origins/b")).isEmpty();
  }

  @Test
  void directoryOnTheSystemDiskStandsOutOnlyAmongMoreDisks() {
    assertThat(MountCheck.selectOutliers(Map.of("c", ""), 3)).containsOnlyKeys("c");
    assertThat(MountCheck.selectOutliers(Map.of("b", ""), 2)).isEmpty();
    assertThat(MountCheck.selectOutliers(Map.of("b", "", "c", ""), 3)).isEmpty();
  }

  @Test
  void containerMayKeepAnOriginOnTheVolumeOfItsDataDirectory() {
    var container = new MountCheck(Stream.of("/", "/var", "/d/a").map(Path::of).toList(), true);
    assertThat(suspects(container, "/d/a", "/var/b", "/d/c")).containsExactly("/d/c");
  }

  @Test
  void writablePathOfASystemdServiceIsNotADisk() {
    var table =
        """
        1 0 8:1 / / ro - ext4 /dev/sda1 rw
        2 1 8:1 /mnt /mnt rw - ext4 /dev/sda1 rw
        3 2 8:17 / /mnt/a rw - ext4 /dev/sdb1 rw
        4 2 8:1 /mnt/b /mnt/b rw - ext4 /dev/sda1 rw
        """;
    var check = MountCheck.ofDisks(MountTable.parseEntries(table));
    assertThat(suspects(check, "/mnt/a", "/mnt/b", "/mnt/c")).containsOnly("/mnt/b", "/mnt/c");
  }

  @Test
  void serverVolumeWithTheDataDirectoryIsSuspectOnlyIfItIsNotMounted() {
    var roots =
        Map.of(
            "disk-1", Path.of("/srv/d1/kintsugi_store/disk-1"),
            "disk-2", Path.of("/srv/d2/kintsugi_store/disk-2"));
    var data = Path.of("/srv/d1/kintsugi_store/node");

    assertThat(mounted("/srv/d1", "/srv/d2").findSuspects(roots, data)).isEmpty();
    assertThat(mounted("/srv/d2").findSuspects(roots, data)).containsOnlyKeys("disk-1");
    assertThat(mounted("/srv", "/srv/d2").findSuspects(roots, data)).containsOnlyKeys("disk-1");
    assertThat(mounted("/srv/d1").findSuspects(roots, data)).containsOnlyKeys("disk-2");
  }

  @Test
  void findsDeclaredMountsThatAreMissing(@TempDir Path etc) throws IOException {
    Files.writeString(
        etc.resolve("fstab"),
        """
        UUID=1 / ext4 defaults 0 1
        # UUID=2 /d/old ext4 defaults 0 2
        UUID=3 none swap sw 0 0
          UUID=4\t/d/my\\040disk/ xfs nofail 0 2
        """);
    var units = Files.createDirectories(etc.resolve("systemd/system"));
    Files.writeString(units.resolve("d-b.mount"), "[Mount]\nWhat=/dev/sdb\nWhere=/d/b\n");
    var declared = MountCheck.readDeclared(etc);

    assertThat(mounted().findMissingMount(Path.of("/d/my disk/shards"), declared))
        .hasToString("/d/my disk");
    assertThat(mounted().findMissingMount(Path.of("/d/b"), declared)).hasToString("/d/b");
    assertThat(mounted("/d/b").findMissingMount(Path.of("/d/b"), declared)).isNull();
    assertThat(mounted("/d/b/c").findMissingMount(Path.of("/d/b/c"), declared)).isNull();
    assertThat(mounted().findMissingMount(Path.of("/d/old"), declared)).isNull();
  }
}
