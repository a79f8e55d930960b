package io.kintsugi.driver.smb;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.core.Secret;
import io.kintsugi.driver.DirectoryWalker;
import io.kintsugi.driver.DriverConformance;
import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.SambaServer;
import io.kintsugi.driver.ServerProcess;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.driver.TempFileCleanup;
import io.kintsugi.driver.Traces;
import io.kintsugi.driver.support.ConnectionPoolSettings;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/// Runs the driver conformance suite and connection failure tests against Samba (B1, B9).
class SmbDriverIT extends DriverConformance {
  private static final Duration USUAL = ConnectionPoolSettings.USUAL.timeout();

  /// Still long enough to connect on a slow machine.
  private static final Duration LIMIT = Duration.ofSeconds(5);

  /// Below the default timeout.
  private static final Duration SOON = Duration.ofSeconds(20);

  private static final AtomicInteger ROOTS = new AtomicInteger();

  @TempDir static Path directory;
  private static SambaServer server;

  private String root = "";

  @BeforeAll
  static void start() throws Exception {
    server = SambaServer.start(directory);
  }

  @AfterAll
  static void stop() {
    server.close();
  }

  @Override
  public StorageDriver newDriver() {
    root = "deep/root" + ROOTS.incrementAndGet();
    return new SmbDriver(server.settings(root));
  }

  @Override
  public Path onDisk() {
    return server.data().resolve(root);
  }

  @Override
  public StorageDriver newDriverOfTheSameRoot() {
    return new SmbDriver(server.settings(root));
  }

  @Override
  public boolean canAppend() {
    return true;
  }

  /// Samba either hides symlinks or follows them transparently.
  @Override
  public boolean tellsLinks() {
    return false;
  }

  @Test
  void itDoesNotWatch() throws Exception {
    driver.createRoot();
    assertThat(driver.watch("", _ -> {})).isNull();
    assertThat(driver.shortcomings()).isEmpty();
  }

  @Test
  void namesThatTheServerWouldTakeForSomethingElseAreRefused() throws Exception {
    driver.createRoot();
    for (var name : new String[] {"a:b", "a*", "a?", "a\\b", "a.", "a ", "a<b", "a|b", "a\"b"}) {
      assertFault(DriverError.Unsayable.class, () -> driver.createNew(name));
      assertFault(DriverError.Unsayable.class, () -> driver.stat(name));
    }
    assertThat(driver.list("")).isEmpty();
  }

  @Test
  @DisplayName(
      "B9: on a case-insensitive share only the listed spelling is accessible")
  void whereCaseMakesNoDifferenceOnlyTheListedNameIsThere() throws Exception {
    driver.createRoot();
    driver.createSmall("Docs/A", bytes("old").array());
    try (var blind = new SmbDriver(server.settings("blind", root, SambaServer.PASSWORD, USUAL))) {
      assertThat(blind.stat("Docs/A").sizeBytes()).isEqualTo(3);
      for (var name : new String[] {"Docs/a", "docs/A"}) {
        assertFault(DriverError.NotFound.class, () -> blind.stat(name));
        assertFault(DriverError.NotFound.class, () -> blind.sizeOf(name));
        assertFault(DriverError.NotFound.class, () -> blind.openRead(name));
        assertFault(DriverError.NotFound.class, () -> blind.flushFile(name));
        assertFault(DriverError.NotFound.class, () -> blind.createAssembling("Docs/new", name, 3));
        assertFault(DriverError.NotFound.class, () -> blind.move(name, "elsewhere"));
        assertFault(DriverError.Alike.class, () -> blind.rewriteSmall(name, new byte[1]));
        assertFault(DriverError.Alike.class, () -> blind.createReplacing(name, 1));
        assertFault(DriverError.Alike.class, () -> blind.createAssembling(name, null, 1));
        assertFault(DriverError.Exists.class, () -> blind.createNew(name, 1));
        blind.remove(name);
      }
      assertFault(DriverError.NotFound.class, () -> blind.list("docs"));
      assertFault(DriverError.NotFound.class, () -> blind.list("docs", "", 10));
      assertFault(DriverError.Alike.class, () -> blind.createDirectory("docs"));
      assertFault(DriverError.Alike.class, () -> blind.createDirectory("docs/new"));
      assertFault(DriverError.Alike.class, () -> blind.createReplacing("docs/new", 1));
      assertThat(blind.list("")).containsExactly("Docs");
      assertThat(blind.list("Docs")).containsExactly("A");
      assertThat(blind.readSmall("Docs/A", 10)).isEqualTo(bytes("old").array());
    }
  }

  @Test
  void whatIsPublishedTakesNoNameThatAnotherCameToBearMeanwhile() throws Exception {
    driver.createRoot();
    driver.createDirectory("docs");
    try (var blind = new SmbDriver(server.settings("blind", root, SambaServer.PASSWORD, USUAL))) {
      try (var file = blind.createReplacing("docs/a", 3)) {
        file.write(bytes("new"));
        driver.createSmall("docs/A", bytes("old").array());
        assertFault(DriverError.Alike.class, file::publish);
      }
      assertThat(blind.list("docs")).containsExactly("A");
      assertThat(blind.readSmall("docs/A", 10)).isEqualTo(bytes("old").array());
    }
  }

  @Test
  @DisplayName("B2: an unreadable directory is reported and does not hide its siblings")
  void aFolderThatMayNotBeReadHidesNothingElse() throws Exception {
    driver.createRoot();
    for (var name : List.of("a", "lost+found", "z")) {
      driver.createDirectory(name);
      write(name + "/x", "x");
    }
    for (Path above = onDisk();
        above != null && above.startsWith(directory);
        above = above.getParent()) {
      Files.setPosixFilePermissions(above, PosixFilePermissions.fromString("rwxr-xr-x"));
    }
    Files.setPosixFilePermissions(
        onDisk().resolve("lost+found"), PosixFilePermissions.fromString("rwx------"));
    var settings = server.settings("guarded", root, SambaServer.PASSWORD, USUAL);
    try (var nobody = new SmbDriver(settings)) {
      assertFault(DriverError.Denied.class, () -> nobody.list("lost+found", "", 10));
      assertFault(DriverError.Denied.class, () -> nobody.stat("lost+found/x"));
      var batch = DirectoryWalker.patient(nobody, "", "").next(100);
      assertThat(batch.end()).isTrue();
      assertThat(batch.found())
          .extracting(DirectoryWalker.Found::cursor)
          .containsExactly("a/", "a/x", "lost+found/", "z/", "z/x");
      assertThat(batch.unread())
          .extracting(DirectoryWalker.Unread::path)
          .containsExactly("lost+found/");
      assertFault(
          DriverError.Denied.class,
          () -> {
            var walk = new DirectoryWalker(nobody, "", "");
            while (!walk.next(100).end()) {
              assertThat(walk).isNotNull();
            }
          });
      var swept =
          new TempFileCleanup(nobody, Instant.now(), Set.of(), _ -> false)
              .sweep(Duration.ofMinutes(1), new Random(1));
      assertThat(swept.whole()).isTrue();
      assertThat(swept.unread()).isPositive();
    }
  }

  @Test
  void aWrongPasswordOrShareIsAMisconfigurationAtOnce() {
    refuses(server.settings("data", "x", "s3cr3t-wrong", USUAL), "password");
    refuses(server.settings("nothing", "x", SambaServer.PASSWORD, USUAL), "share");
  }

  private static void refuses(SmbSettings settings, String word) {
    long begin = System.nanoTime();
    try (var refused = new SmbDriver(settings)) {
      assertThatThrownBy(refused::identity)
          .isInstanceOfSatisfying(
              DriverException.class,
              e -> {
                assertThat(e.fault()).isInstanceOf(DriverError.Misconfigured.class);
                assertThat(e).hasMessageContaining(word);
                assertThat(Traces.of(e)).doesNotContain("s3cr3t", "correct horse");
              });
    }
    assertThat(Duration.ofNanos(System.nanoTime() - begin)).isLessThan(SOON);
    assertThat(settings.toString()).doesNotContain("s3cr3t", "correct horse");
  }

  @Test
  void whatIsEncryptedIsTheSame() throws Exception {
    driver.createRoot();
    var plain = server.settings(root);
    var settings =
        new SmbSettings(
            plain.host(),
            plain.port(),
            plain.share(),
            plain.root(),
            plain.user(),
            plain.domain(),
            new Secret(SambaServer.PASSWORD),
            true,
            plain.links());
    try (var encrypted = new SmbDriver(settings)) {
      encrypted.createSmall("x", new byte[] {1, 2, 3});
      assertThat(driver.readSmall("x", 10)).containsExactly(1, 2, 3);
    }
  }

  @Test
  void nobodyThereIsNotConnected() throws Exception {
    var settings = server.settings("x");
    var nobody =
        new SmbSettings(
            settings.host(),
            ServerProcess.freePort(),
            settings.share(),
            settings.root(),
            settings.user(),
            null,
            settings.password(),
            false,
            settings.links());
    try (var unconnected = new SmbDriver(nobody)) {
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
    var settings = server.settings("data", root, SambaServer.PASSWORD, LIMIT);
    try (var brief = new SmbDriver(settings)) {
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

  private static void timesOut(StorageDriver brief) {
    long begin = System.nanoTime();
    assertFault(DriverError.Timeout.class, () -> brief.sizeOf("x"));
    assertThat(Duration.ofNanos(System.nanoTime() - begin)).isLessThan(SOON);
  }

  @Test
  @DisplayName("B9: writes to a stalled server time out")
  void aServerThatTakesNoMoreBytesHoldsNobody() throws Exception {
    driver.createRoot();
    var usual = server.settings(root);
    var one = new ConnectionPoolSettings(1, LIMIT, Duration.ofMinutes(5), Duration.ofHours(1));
    var settings =
        new SmbSettings(
            usual.host(),
            usual.port(),
            usual.share(),
            usual.root(),
            usual.user(),
            null,
            new Secret(SambaServer.PASSWORD),
            false,
            one);
    var busy = new SmbDriver(settings);
    var files = new ArrayList<StorageDriver.Writing>();
    for (int i = 0; i < 16; i++) {
      files.add(busy.createNew("w" + i));
    }
    server.process().freeze();
    var writing = new ArrayList<Thread>();
    try {
      for (var file : files) {
        writing.add(
            Thread.ofPlatform()
                .daemon()
                .start(() ->
                    assertThatThrownBy(() -> file.write(ByteBuffer.allocate(4 << 20)))
                        .isInstanceOf(DriverException.class)));
      }
      for (var thread : writing) {
        assertThat(thread.join(SOON)).isTrue();
      }
    } finally {
      server.process().thaw();
    }
    assertThat(busy.list("")).contains("w0");
    busy.close();
  }

  @Test
  @DisplayName("B9: an SMB 2 server is rejected without leaking threads")
  void aServerOfAnOldProtocolKeepsNothing() throws Exception {
    var old = "server min protocol = SMB2_02\nserver max protocol = SMB2_10";
    try (var elder = SambaServer.start(Files.createDirectory(directory.resolve("elder")), old);
        var refused = new SmbDriver(elder.settings("x"))) {
      long before = readers();
      for (int i = 0; i < 5; i++) {
        assertFault(DriverError.Misconfigured.class, refused::identity);
      }
      await().untilAsserted(() -> assertThat(readers()).isLessThanOrEqualTo(before));
    }
  }

  private static long readers() {
    return Thread.getAllStackTraces().keySet().stream()
        .filter(thread -> thread.getName().startsWith("Packet Reader"))
        .count();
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
      driver.close();
      assertThat(waiting.join(SOON)).isTrue();
    } finally {
      server.process().thaw();
    }
  }
}
