package io.kintsugi.storage.driver.local;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.filesystem.MountTable;
import io.kintsugi.common.placement.OriginHardware;
import io.kintsugi.storage.driver.ServerProcess;
import io.kintsugi.storage.driver.SizedIdentity;
import io.kintsugi.storage.origin.health.RootIdentity;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Tests a real mergerfs pool below the root of an origin. Another mergerfs stands in for a disk.
class MergerfsPoolIT {
  @TempDir private Path temp;

  @Test
  void poolBelowTheRootChangesItsIdentityWhileADiskIsMissing() throws Exception {
    var platter = Files.createDirectory(temp.resolve("platter"));
    var other = Files.createDirectory(temp.resolve("other"));
    var disk = Files.createDirectory(temp.resolve("disk"));
    var driver = new LocalDriver(Files.createDirectory(temp.resolve("root")));
    try (var _ = mount(disk + ":" + other, temp.resolve("root/pool"))) {
      String complete;
      try (var _ = mount(platter.toString(), disk)) {
        complete = identityOfPool(driver);
      }
      assertThat(identityOfPool(driver)).isNotEqualTo(complete);
      try (var _ = mount(platter.toString(), disk)) {
        assertThat(identityOfPool(driver)).isEqualTo(complete);
      }
    }
  }

  /// Like a container, this process finds no branch at the path that the pool names.
  @Test
  void poolWithHiddenBranchesIsKnownByItsCapacity() throws Exception {
    var platter = Files.createDirectory(temp.resolve("platter"));
    var host = Files.createDirectory(temp.resolve("host"));
    var other = Files.createDirectory(host.resolve("other"));
    var disk = host.resolve("disk");
    var driver = new LocalDriver(temp.resolve("pool"));
    Files.createDirectory(disk);
    try (var _ = mount(disk + ":" + other + ":" + platter, temp.resolve("pool"))) {
      assertThat(driver.hardware("n"))
          .contains(OriginHardware.partsOf(new LocalDriver(platter).hardware("n")));
      Files.delete(other);
      assertThat(OriginHardware.hasUnknownDisks(driver.hardware("n"))).isTrue();

      String stored;
      try (var _ = mount(platter.toString(), disk)) {
        stored = driver.lastingKeys().getFirst();
        assertThat(RootIdentity.isRootOf(driver, stored)).isTrue();
        assertThat(RootIdentity.isRootOf(driver, SizedIdentity.parse(stored).key()))
            .as("stored by an earlier release")
            .isTrue();
      }
      // The branches would look the same in a container, with or without their disks.
      var branches = driver.lastingKeys().getFirst();
      var complete = SizedIdentity.prefixOf(SizedIdentity.parse(stored).capacityBytes());
      assertThat(
              RootIdentity.isRootOf(driver, complete + " " + SizedIdentity.parse(branches).key()))
          .isFalse();
    }
  }

  private static String identityOfPool(LocalDriver driver) throws Exception {
    return Objects.requireNonNull(driver.listMountPoints(_ -> true).get("pool"));
  }

  private AutoCloseable mount(String branches, Path mountPoint) throws Exception {
    Files.createDirectories(mountPoint);
    var log = temp.resolve(mountPoint.getFileName() + ".log");
    var path = mountPoint.toString();
    var process = ServerProcess.start(log, "/usr/bin/mergerfs", "-f", branches, path);
    process.await("nothing is mounted at " + path, () -> MountTable.isMounted(mountPoint));
    return () -> {
      ServerProcess.run("", "/usr/bin/fusermount", "-u", "-z", path);
      if (!process.awaitExit()) {
        process.kill();
      }
    };
  }
}
