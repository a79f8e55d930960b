package io.kintsugi.driver.sftp;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.kintsugi.driver.DriverConformance;
import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.ServerProcess;
import io.kintsugi.driver.SshServer;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.driver.Traces;
import io.kintsugi.driver.support.ConnectionPoolSettings;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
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
  private static final Duration LIMIT = Duration.ofSeconds(5);

  /// Below the default timeout.
  private static final Duration SOON = Duration.ofSeconds(20);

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
  public Path onDisk() {
    return server.data().resolve(root);
  }

  @Override
  public StorageDriver newDriverOfTheSameRoot() {
    return new SftpDriver(server.settings(root));
  }

  @Override
  public boolean canAppend() {
    return true;
  }

  @Test
  void opensshLacksNothingButTheFlushOfAFolder() throws Exception {
    driver.createRoot();
    assertThat(driver.shortcomings()).containsExactly("SFTP cannot flush directories");
    assertThat(driver.watch("", _ -> {})).isNull();
  }

  @Test
  void whatTakesAFilesPlaceIsAsPrivate() throws Exception {
    driver.createRoot();
    var letter = Files.writeString(onDisk().resolve("letter"), "dear");
    Files.setAttribute(letter, "unix:mode", 0600);
    var before = Files.getAttribute(letter, "unix:mode");
    try (var file = driver.createReplacing("letter", 0)) {
      file.publish();
    }
    assertThat(letter).isEmptyFile();
    assertThat(Files.getAttribute(letter, "unix:mode")).isEqualTo(before);
  }

  @Test
  void anUnknownHostIsRefusedAtOnceAndSoIsEveryOneWithoutAListOfHosts() {
    for (var hosts : new String[] {"wrong_hosts", "missing_hosts"}) {
      refuses(server.withFiles("x", server.file("user"), server.file(hosts)), hosts);
    }
  }

  @Test
  void aKeyOrAPasswordThatTheServerRefusesIsAMisconfigurationAtOnce() throws Exception {
    refuses(
        server.withFiles("x", server.file("other"), server.file("known_hosts")), SshServer.USER);
    refuses(server.withPassword("x", "s3cr3t-wrong"), SshServer.USER);
    refuses(server.withFiles("x", server.file("nothing"), server.file("known_hosts")), "nothing");
    refuses(
        server.withFiles("x", server.file("known_hosts"), server.file("known_hosts")),
        "no private key");
  }

  private static void refuses(SftpSettings settings, String word) {
    long begin = System.nanoTime();
    try (var refused = new SftpDriver(settings)) {
      assertThatThrownBy(refused::identity)
          .isInstanceOfSatisfying(
              DriverException.class,
              e -> {
                assertThat(e.fault()).isInstanceOf(DriverError.Misconfigured.class);
                assertThat(e).hasMessageContaining(word);
                assertThat(Traces.of(e)).doesNotContain("s3cr3t");
              });
    }
    assertThat(Duration.ofNanos(System.nanoTime() - begin)).isLessThan(SOON);
    assertThat(settings.toString()).doesNotContain("s3cr3t");
  }

  @Test
  void nobodyThereIsNotConnected() throws Exception {
    var settings = server.settings("x");
    var nobody =
        new SftpSettings(
            settings.host(),
            ServerProcess.freePort(),
            settings.user(),
            settings.root(),
            null,
            settings.keyFile(),
            null,
            settings.knownHosts(),
            settings.links());
    try (var unconnected = new SftpDriver(nobody)) {
      assertFault(DriverError.Disconnected.class, unconnected::identity);
    }
  }

  @Test
  void aServerThatDiesBreaksWhatIsOpenAndIsFoundAgain() throws Exception {
    driver.createRoot();
    driver.createSmall("x", new byte[1000]);
    try (var reading = driver.openRead("x");
        var writing = driver.createNew("y")) {
      writing.write(ByteBuffer.allocate(100_000));
      server.process().kill();
      assertFault(DriverError.Disconnected.class, () -> reading.read(ByteBuffer.allocate(1000), 0));
      assertFault(
          DriverError.Disconnected.class,
          () -> {
            writing.write(ByteBuffer.allocate(100_000));
            writing.flush();
          });
      assertFault(DriverError.Disconnected.class, () -> driver.sizeOf("x"));
    } finally {
      server.restart();
    }
    assertThat(driver.sizeOf("x")).isEqualTo(1000);
    assertThat(driver.list("")).contains("x");
  }

  @Test
  void aConnectionThatDiedUnusedIsReplacedWithoutAWord() throws Exception {
    driver.createRoot();
    driver.createSmall("x", new byte[10]);
    server.process().kill();
    server.restart();
    assertThat(driver.sizeOf("x")).isEqualTo(10);
  }

  @Test
  void aFrozenServerIsATimeoutWithinTheLimitAndWorksAgainAfterwards() throws Exception {
    driver.createRoot();
    driver.createSmall("x", new byte[10]);
    try (var brief = new SftpDriver(server.settings(root, LIMIT))) {
      assertThat(brief.sizeOf("x")).isEqualTo(10);
      server.process().freeze();
      try {
        timesOut(brief);
        timesOut(brief);
      } finally {
        server.process().thaw();
      }
      assertThat(brief.sizeOf("x")).isEqualTo(10);
    }
  }

  @Test
  @DisplayName(
      "B9: closing files on a frozen server does not time out once per file")
  void whatWasOpenAtAFrozenServerIsClosedSoon() throws Exception {
    driver.createRoot();
    var usual = server.settings(root, LIMIT);
    var one =
        new SftpSettings(
            usual.host(),
            usual.port(),
            usual.user(),
            usual.root(),
            null,
            usual.keyFile(),
            null,
            usual.knownHosts(),
            new ConnectionPoolSettings(1, LIMIT, LIMIT, LIMIT));
    try (var brief = new SftpDriver(one)) {
      var files = new ArrayList<StorageDriver.Writing>();
      for (int i = 0; i < 12; i++) {
        files.add(brief.createNew("w" + i));
      }
      server.process().freeze();
      long begin = System.nanoTime();
      try {
        var first = files.getFirst();
        first.write(ByteBuffer.allocate(1000));
        assertFault(DriverError.Timeout.class, first::flush);
        for (var file : files) {
          file.close();
        }
        assertThat(Duration.ofNanos(System.nanoTime() - begin)).isLessThan(SOON);
      } finally {
        server.process().thaw();
      }
    }
  }

  private static void timesOut(StorageDriver brief) {
    long begin = System.nanoTime();
    assertFault(DriverError.Timeout.class, () -> brief.sizeOf("x"));
    assertThat(Duration.ofNanos(System.nanoTime() - begin)).isLessThan(SOON);
  }

  @Test
  void closingFreesWhoWaitsForAFrozenServer() throws Exception {
    driver.createRoot();
    driver.createSmall("x", new byte[10]);
    server.process().freeze();
    try {
      var waiting =
          Thread.ofPlatform()
              .start(() -> assertFault(DriverError.Disconnected.class, () -> driver.sizeOf("x")));
      waiting.join(Duration.ofMillis(300));
      long begin = System.nanoTime();
      driver.close();
      assertThat(waiting.join(SOON)).isTrue();
      assertThat(Duration.ofNanos(System.nanoTime() - begin)).isLessThan(SOON);
    } finally {
      server.process().thaw();
    }
  }

  @Test
  void aFileIsNotThereInADirectoryThatIsAFile() throws Exception {
    driver.createRoot();
    driver.createSmall("x", new byte[10]);
    assertThatThrownBy(() -> driver.openRead("x/y")).isInstanceOf(DriverException.class);
    assertThat(Files.exists(onDisk().resolve("x"))).isTrue();
  }
}
