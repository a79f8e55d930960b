package io.kintsugi.storage.driver.local;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.filesystem.MountTable;
import io.kintsugi.contract.origin.UserFileAttributes;
import io.kintsugi.storage.driver.DirectoryWalker;
import io.kintsugi.storage.driver.DriverConformance;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.SshServer;
import io.kintsugi.storage.driver.SshfsMount;
import io.kintsugi.storage.driver.StorageDriver;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Runs the driver conformance suite (B1) on a mount and tests hung and lost mounts. sshfs stands
/// in for NFS, which not every kernel supports.
class MountedDriverIT extends DriverConformance {
  private static final AtomicInteger ROOTS = new AtomicInteger();

  @TempDir static Path directory;
  private static SshServer server;
  private static SshfsMount mount;

  private String root = "";

  @BeforeAll
  static void start() throws Exception {
    server = SshServer.start(Files.createDirectory(directory.resolve("server")));
    mount = SshfsMount.start(server, directory.resolve("mount"));
  }

  @AfterAll
  static void stop() throws Exception {
    mount.close();
    server.close();
  }

  @Override
  public StorageDriver newDriver() {
    root = "deep/root" + ROOTS.incrementAndGet();
    return new MountedDriver(
        new MountSettings(mount.mountPoint().resolve(root), mount.mountPoint()));
  }

  @Override
  public Path localRoot() {
    return server.data().resolve(root);
  }

  @Override
  public StorageDriver newDriverForSameRoot() {
    return new MountedDriver(
        new MountSettings(mount.mountPoint().resolve(root), mount.mountPoint()));
  }

  /// sshfs has no server-side copy.
  @Override
  public boolean supportsRangeCopy() {
    return false;
  }

  @Override
  public boolean canAppend() {
    return true;
  }

  @Test
  void supportsNeitherWatchNorTags() throws Exception {
    driver.createRoot();
    driver.createSmall("x", new byte[1]);
    assertThat(driver.watch("", _ -> {})).isNull();
    assertThat(driver.stat("x").tag()).isNull();
  }

  @Test
  void groupBitsOnSshfsMayBeTheMaskOfAHiddenAcl() throws Exception {
    driver.createRoot();
    driver.createSmall("x", new byte[1]);
    Files.setAttribute(localRoot().resolve("x"), "unix:mode", 0660);
    var shown = Objects.requireNonNull(driver.readAttributes("x"));
    assertThat(shown.safeMode(true, true)).isEqualTo(0600);
    // The mount is below the root of this one.
    try (var above = new LocalDriver(directory)) {
      assertThat(above.readAttributes("mount/" + root + "/x")).isEqualTo(shown);
    }

    var withoutAcl = new UserFileAttributes(0664, shown.uid(), shown.gid(), Map.of());
    try (var file = driver.createPrivateReplacing("copy", 0)) {
      file.setAttributes(withoutAcl);
      file.publish();
    }
    driver.writeAttributes("x", withoutAcl);
    assertThat(List.of(permissions("copy"), permissions("x"))).containsOnly("rw-r--r--");

    var settings = new MountSettings(mount.mountPoint().resolve(root), mount.mountPoint());
    try (var declared = new MountedDriver(settings, /* mayHaveAcls= */ false)) {
      declared.writeAttributes("x", withoutAcl);
      assertThat(declared.readAttributes("x")).isEqualTo(withoutAcl);
    }
  }

  private String permissions(String name) throws Exception {
    return PosixFilePermissions.toString(Files.getPosixFilePermissions(localRoot().resolve(name)));
  }

  @Test
  void rejectsUnmountedDirectory() throws Exception {
    var path = Files.createDirectory(directory.resolve("unmounted" + ROOTS.incrementAndGet()));
    try (var unmounted = new MountedDriver(new MountSettings(path))) {
      assertFailsWith(DriverError.Disconnected.class, unmounted::identity);
      assertFailsWith(DriverError.Disconnected.class, unmounted::createRoot);
      assertFailsWith(DriverError.Disconnected.class, () -> unmounted.createNew("x"));
      assertFailsWith(DriverError.Disconnected.class, () -> unmounted.list("", "", 10));
    }
    assertThat(path).isEmptyDirectory();
    try (var unchecked = new MountedDriver(new MountSettings(path, null))) {
      unchecked.createSmall("x", new byte[1]);
    }
  }

  @Test
  @DisplayName("B3: identity survives a remount with a new device number")
  void identitySurvivesRemount() throws Exception {
    var mountPoint = directory.resolve("again" + ROOTS.incrementAndGet());
    try (var mounted = new MountedDriver(new MountSettings(mountPoint));
        var local = new LocalDriver(mountPoint)) {
      StorageDriver.Identity before;
      try (var _ = SshfsMount.start(server, mountPoint)) {
        before = mounted.identity();
      }
      try (var _ =
              SshfsMount.start(server, directory.resolve("between" + ROOTS.incrementAndGet()));
          var _ = SshfsMount.start(server, mountPoint)) {
        assertThat(mounted.identity()).isEqualTo(before);
        assertThat(local.lastingKeys()).containsExactly(before.key());
      }
      assertThat(local.lastingKeys()).doesNotContain(before.key());
    }
  }

  @Test
  void neverWritesBeneathLostMount() throws Exception {
    var mountPoint = directory.resolve("brief" + ROOTS.incrementAndGet());
    try (var temporary = SshfsMount.start(server, mountPoint);
        var mounted = new MountedDriver(new MountSettings(mountPoint))) {
      mounted.createSmall("brief", new byte[1]);
      var walker = new DirectoryWalker(mounted, "", "", 1);
      assertThat(walker.next(1).end()).isFalse();
      temporary.unmount();
      assertFailsWith(DriverError.Disconnected.class, () -> mounted.createSmall("y", new byte[1]));
      assertFailsWith(DriverError.Disconnected.class, () -> walker.next(1000));
    }
    assertThat(mountPoint).isEmptyDirectory();
  }

  @Test
  void frozenMountBlocksOnlyCallerAndRecovers() throws Exception {
    driver.createRoot();
    driver.createSmall("x", new byte[10]);
    mount.process().freeze();
    var size = new long[1];
    var caller =
        Thread.ofPlatform()
            .start(() -> {
              try {
                size[0] = driver.sizeOf("x");
              } catch (DriverException e) {
                size[0] = -1;
              }
            });
    try {
      assertThat(caller.join(Duration.ofMillis(700))).isFalse();
      assertThat(MountTable.isMounted(mount.mountPoint())).isTrue();
    } finally {
      mount.process().thaw();
    }
    assertThat(caller.join(Duration.ofSeconds(30))).isTrue();
    assertThat(size[0]).isEqualTo(10);
  }
}
