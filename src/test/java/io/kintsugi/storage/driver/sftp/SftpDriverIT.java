package io.kintsugi.storage.driver.sftp;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.contract.origin.OriginFinding;
import io.kintsugi.storage.driver.DriverConformance;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.ServerProcess;
import io.kintsugi.storage.driver.SshServer;
import io.kintsugi.storage.driver.StackTraces;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.driver.support.ConnectionPoolSettings;
import java.net.URI;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Runs the driver conformance suite and connection failure tests against OpenSSH (B1, B9).
class SftpDriverIT extends DriverConformance {
  /// Still long enough to connect on a slow machine.
  private static final Duration SHORT_TIMEOUT = Duration.ofSeconds(3);

  /// Below the default timeout.
  private static final Duration MAX_ELAPSED = Duration.ofSeconds(20);

  private static final AtomicInteger ROOTS = new AtomicInteger();

  @TempDir static Path directory;
  private static SshServer server;

  private String root = "";

  @BeforeAll
  static void start() throws Exception {
    server = SshServer.start(directory);
  }

  @AfterAll
  static void stop() {
    server.close();
  }

  @Override
  public StorageDriver newDriver() {
    root = "deep/root" + ROOTS.incrementAndGet();
    return new SftpDriver(server.settings(root));
  }

  @Override
  public Path localRoot() {
    return server.data().resolve(root);
  }

  @Override
  public StorageDriver newDriverForSameRoot() {
    return new SftpDriver(server.settings(root));
  }

  @Override
  public boolean canAppend() {
    return true;
  }

  @Test
  void nameThatIsNotUtf8IsNeitherAbsentNorCreated() throws Exception {
    driver.createRoot();
    Files.writeString(Path.of(URI.create(localRoot().toUri() + "caf%E9")), "x");
    assertFailsWith(DriverError.CaseConflict.class, () -> driver.stat("caf\uEFE9"));
    assertFailsWith(DriverError.InvalidName.class, () -> driver.stat("th\uEFE9"));
    assertFailsWith(DriverError.InvalidName.class, () -> driver.createReplacing("caf\uEFE9", 1));
    assertThat(driver.list("")).hasSize(1);
  }

  @Test
  void openSshLacksOnlyDirectoryFlush() throws Exception {
    driver.createRoot();
    assertThat(driver.limitations()).containsExactly("SFTP cannot flush directories");
  }

  @Test
  void reportsRecycleBinThatHoldsOurFiles() throws Exception {
    driver.createRoot();
    driver.createDirectory("#recycle");
    assertThat(driver.inspectRetention(true)).noneMatch(OriginFinding::raisesAlert);
    driver.createDirectory("#recycle/objects");
    assertThat(driver.inspectRetention(true)).singleElement().matches(OriginFinding::raisesAlert);
    assertThat(driver.watch("", _ -> {})).isNull();
  }

  @Test
  void createsPrivateFilesAndDirectoriesWithTheirFinalMode() throws Exception {
    driver.createRoot();
    driver.createPrivateDirectory("home");
    try (var _ = driver.createPrivateReplacing("home/a", 1);
        var _ = driver.createAssembling("home/b", null, 1);
        var files = Files.walk(localRoot().resolve("home"))) {
      var modes = new ArrayList<String>();
      for (var file : files.toList()) {
        modes.add(PosixFilePermissions.toString(Files.getPosixFilePermissions(file)));
      }
      assertThat(modes).containsExactly("rwx------", "rw-------", "rw-------");
    }
  }

  @Test
  void rejectsUnknownHostKey() {
    for (var hosts : new String[] {"wrong_hosts", "missing_hosts"}) {
      assertMisconfigured(server.withFiles("x", server.file("user"), server.file(hosts)), hosts);
    }
  }

  @Test
  void wrongCredentialsAreRefused() throws Exception {
    var otherKey = server.withFiles("x", server.file("other"), server.file("known_hosts"));
    assertLoginFails(DriverError.CredentialRefused.class, otherKey, SshServer.USER);
    assertLoginFails(
        DriverError.CredentialRefused.class,
        server.withPassword("x", "s3cr3t-wrong"),
        SshServer.USER);
  }

  @Test
  void unusableKeyFileIsMisconfiguration() throws Exception {
    assertMisconfigured(
        server.withFiles("x", server.file("nothing"), server.file("known_hosts")), "nothing");
    assertMisconfigured(
        server.withFiles("x", server.file("known_hosts"), server.file("known_hosts")),
        "no private key");
  }

  private static void assertMisconfigured(SftpSettings settings, String expectedMessage) {
    assertLoginFails(DriverError.Misconfigured.class, settings, expectedMessage);
  }

  private static void assertLoginFails(
      Class<? extends DriverError> error, SftpSettings settings, String expectedMessage) {
    long startNanos = System.nanoTime();
    try (var refused = new SftpDriver(settings)) {
      assertThatThrownBy(refused::identity)
          .isInstanceOfSatisfying(
              DriverException.class,
              e -> {
                assertThat(e.error()).isInstanceOf(error);
                assertThat(e).hasMessageContaining(expectedMessage);
                assertThat(StackTraces.render(e)).doesNotContain("s3cr3t");
              });
    }
    assertThat(Duration.ofNanos(System.nanoTime() - startNanos)).isLessThan(MAX_ELAPSED);
    assertThat(settings.toString()).doesNotContain("s3cr3t");
  }

  @Test
  void closedPortIsDisconnected() throws Exception {
    var settings = server.settings("x");
    var closedPort =
        new SftpSettings(
            settings.host(),
            ServerProcess.freePort(),
            settings.user(),
            settings.root(),
            null,
            settings.keyFile(),
            null,
            settings.knownHosts(),
            settings.pool(),
            null,
            null);
    try (var unconnected = new SftpDriver(closedPort)) {
      assertFailsWith(DriverError.Disconnected.class, unconnected::identity);
    }
  }

  @Test
  void serverCrashFailsOpenFilesThenReconnects() throws Exception {
    driver.createRoot();
    driver.createSmall("x", new byte[1000]);
    try (var reader = driver.openRead("x");
        var writer = driver.createNew("y")) {
      writer.write(ByteBuffer.allocate(100_000));
      server.process().kill();
      assertFailsWith(
          DriverError.Disconnected.class, () -> reader.read(ByteBuffer.allocate(1000), 0));
      assertFailsWith(
          DriverError.Disconnected.class,
          () -> {
            writer.write(ByteBuffer.allocate(100_000));
            writer.flush();
          });
      assertFailsWith(DriverError.Disconnected.class, () -> driver.sizeOf("x"));
    } finally {
      server.restart();
    }
    assertThat(driver.sizeOf("x")).isEqualTo(1000);
    assertThat(driver.list("")).contains("x");
  }

  @Test
  void replacesDeadIdleConnection() throws Exception {
    driver.createRoot();
    driver.createSmall("x", new byte[10]);
    server.process().kill();
    server.restart();
    assertThat(driver.sizeOf("x")).isEqualTo(10);
  }

  @Test
  void frozenServerTimesOutAndRecovers() throws Exception {
    driver.createRoot();
    driver.createSmall("x", new byte[10]);
    try (var shortTimeout = new SftpDriver(server.settings(root, SHORT_TIMEOUT))) {
      assertThat(shortTimeout.sizeOf("x")).isEqualTo(10);
      server.process().freeze();
      try {
        assertTimesOut(shortTimeout);
        assertTimesOut(shortTimeout);
      } finally {
        server.process().thaw();
      }
      assertThat(shortTimeout.sizeOf("x")).isEqualTo(10);
    }
  }

  @Test
  @DisplayName("B9: closing files on a frozen server does not time out once per file")
  void closesFilesPromptlyOnFrozenServer() throws Exception {
    driver.createRoot();
    var defaults = server.settings(root, SHORT_TIMEOUT);
    var singleConnection =
        new SftpSettings(
            defaults.host(),
            defaults.port(),
            defaults.user(),
            defaults.root(),
            null,
            defaults.keyFile(),
            null,
            defaults.knownHosts(),
            new ConnectionPoolSettings(1, SHORT_TIMEOUT, SHORT_TIMEOUT, SHORT_TIMEOUT),
            null,
            null);
    try (var shortTimeout = new SftpDriver(singleConnection)) {
      var files = new ArrayList<StorageDriver.WriteHandle>();
      for (int i = 0; i < 12; i++) {
        files.add(shortTimeout.createNew("w" + i));
      }
      server.process().freeze();
      long startNanos = System.nanoTime();
      try {
        var first = files.getFirst();
        first.write(ByteBuffer.allocate(1000));
        assertFailsWith(DriverError.Timeout.class, first::flush);
        for (var file : files) {
          file.close();
        }
        assertThat(Duration.ofNanos(System.nanoTime() - startNanos)).isLessThan(MAX_ELAPSED);
      } finally {
        server.process().thaw();
      }
    }
  }

  private static void assertTimesOut(StorageDriver shortTimeout) {
    long startNanos = System.nanoTime();
    assertFailsWith(DriverError.Timeout.class, () -> shortTimeout.sizeOf("x"));
    assertThat(Duration.ofNanos(System.nanoTime() - startNanos)).isLessThan(MAX_ELAPSED);
  }

  @Test
  void closeUnblocksPendingCalls() throws Exception {
    driver.createRoot();
    driver.createSmall("x", new byte[10]);
    server.process().freeze();
    try {
      var waiting =
          Thread.ofPlatform()
              .start(
                  () -> assertFailsWith(DriverError.Disconnected.class, () -> driver.sizeOf("x")));
      waiting.join(Duration.ofMillis(300));
      long startNanos = System.nanoTime();
      driver.close();
      assertThat(waiting.join(MAX_ELAPSED)).isTrue();
      assertThat(Duration.ofNanos(System.nanoTime() - startNanos)).isLessThan(MAX_ELAPSED);
    } finally {
      server.process().thaw();
    }
  }

  @Test
  void openBelowFileFails() throws Exception {
    driver.createRoot();
    driver.createSmall("x", new byte[10]);
    assertThatThrownBy(() -> driver.openRead("x/y")).isInstanceOf(DriverException.class);
    assertThat(Files.exists(localRoot().resolve("x"))).isTrue();
  }
}
