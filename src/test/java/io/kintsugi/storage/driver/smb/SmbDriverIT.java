package io.kintsugi.storage.driver.smb;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.contract.origin.UserFileAttributes;
import io.kintsugi.core.Secret;
import io.kintsugi.storage.driver.CountingTcpProxy;
import io.kintsugi.storage.driver.DirectoryWalker;
import io.kintsugi.storage.driver.DriverConformance;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.SambaServer;
import io.kintsugi.storage.driver.ServerProcess;
import io.kintsugi.storage.driver.StackTraces;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.driver.TempFileCleanup;
import io.kintsugi.storage.driver.support.ConnectionPoolSettings;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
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
  private static final Duration DEFAULT_TIMEOUT = ConnectionPoolSettings.DEFAULT.timeout();

  /// Still long enough to connect on a slow machine.
  private static final Duration SHORT_TIMEOUT = Duration.ofSeconds(3);

  /// Below the default timeout.
  private static final Duration MAX_ELAPSED = Duration.ofSeconds(20);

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
  public Path localRoot() {
    return server.data().resolve(root);
  }

  @Override
  public StorageDriver newDriverForSameRoot() {
    return new SmbDriver(server.settings(root));
  }

  @Override
  public boolean canAppend() {
    return true;
  }

  /// Samba either hides symlinks or follows them transparently.
  @Override
  public boolean reportsSymlinks() {
    return false;
  }

  @Test
  void onlyShardOriginsKeepTheirDataOutOfTheRecycleBin() throws Exception {
    var bin = server.data().resolve(".recycle").resolve(root);
    var settings = server.settings("recycling", root, SambaServer.PASSWORD, MAX_ELAPSED);
    try (var recycling = new SmbDriver(settings)) {
      recycling.createRoot();
      assertThat(recycling.inspectRetention(true).getFirst().text()).startsWith("No deleted");
      for (int packNumber = 1; packNumber <= 2; packNumber++) {
        recycling.createSmall("packs/0123456789abcdef-" + packNumber, new byte[100]);
        recycling.remove("packs/0123456789abcdef-" + packNumber);
        recycling.purgeRemovedFiles(() -> {});
      }
      assertThat(recycling.list("packs")).isEmpty();
      assertThat(bin.resolve("packs/0123456789abcdef-1")).hasSize(100);
      assertThat(bin.resolve("packs/0123456789abcdef-2")).isEmptyFile();
      assertThat(recycling.inspectRetention(true).getFirst().text()).contains("bin .recycle");
    }
  }

  @Test
  void doesNotSupportWatch() throws Exception {
    driver.createRoot();
    assertThat(driver.watch("", _ -> {})).isNull();
    assertThat(driver.limitations()).isEmpty();
  }

  @Test
  void readsTwoMebibytesAhead() throws Exception {
    driver.createRoot();
    driver.createSmall("large", new byte[4 << 20]);
    var direct = server.settings(root);
    try (var proxy = new CountingTcpProxy(direct.port());
        var counted =
            new SmbDriver(
                new SmbSettings(
                    direct.host(),
                    proxy.port(),
                    direct.share(),
                    root,
                    direct.user(),
                    null,
                    direct.password(),
                    false,
                    direct.pool()));
        var file = counted.openRead("large")) {
      file.adviseSequentialRead(0, 4 << 20);
      file.read(ByteBuffer.allocate(1), 0);
      await().until(() -> proxy.bytes() > 2 << 20);
    }
  }

  @Test
  void directoryGetsItsNameOnlyAfterItsPermissions() throws Exception {
    driver.createRoot();
    var failing =
        new UserFileAttributes(0700, null, null, Map.of(UserFileAttributes.SMB_DESCRIPTOR, "AA=="));
    assertThatThrownBy(() -> driver.createDirectoryWith("home", failing))
        .isInstanceOf(DriverException.class);
    assertThat(localRoot()).isEmptyDirectory();

    for (int attempt = 0; attempt < 2; attempt++) {
      driver.createDirectoryWith("home", UserFileAttributes.OWNER_ONLY.forDirectory());
      assertThat(driver.list("")).containsExactly("home");
      assertThat(Objects.requireNonNull(driver.readAttributes("home")).mode()).isEqualTo(0700);
    }
    driver.createSmall("file", new byte[1]);
    assertFailsWith(
        DriverError.AlreadyExists.class,
        () -> driver.createDirectoryWith("file", UserFileAttributes.OWNER_ONLY));
  }

  @Test
  void rejectsReservedCharacters() throws Exception {
    driver.createRoot();
    for (var name : new String[] {"a:b", "a*", "a?", "a\\b", "a.", "a ", "a<b", "a|b", "a\"b"}) {
      assertFailsWith(DriverError.InvalidName.class, () -> driver.createNew(name));
      assertFailsWith(DriverError.InvalidName.class, () -> driver.stat(name));
    }
    assertThat(driver.list("")).isEmpty();
  }

  @Test
  @DisplayName("B9: on a case-insensitive share only the listed spelling is accessible")
  void caseInsensitiveShareRequiresExactName() throws Exception {
    driver.createRoot();
    driver.createSmall("Docs/A", bytes("old").array());
    try (var caseInsensitive = new SmbDriver(server.settings(root))) {
      assertThat(caseInsensitive.stat("Docs/A").sizeBytes()).isEqualTo(3);
      for (var name : new String[] {"Docs/a", "docs/A"}) {
        assertFailsWith(DriverError.NotFound.class, () -> caseInsensitive.stat(name));
        assertFailsWith(DriverError.NotFound.class, () -> caseInsensitive.sizeOf(name));
        assertFailsWith(DriverError.NotFound.class, () -> caseInsensitive.openRead(name));
        assertFailsWith(DriverError.NotFound.class, () -> caseInsensitive.flushFile(name));
        assertFailsWith(
            DriverError.NotFound.class,
            () -> caseInsensitive.createAssembling("Docs/new", name, 3));
        assertFailsWith(DriverError.NotFound.class, () -> caseInsensitive.move(name, "elsewhere"));
        assertFailsWith(
            DriverError.CaseConflict.class, () -> caseInsensitive.rewriteSmall(name, new byte[1]));
        assertFailsWith(
            DriverError.CaseConflict.class, () -> caseInsensitive.createReplacing(name, 1));
        assertFailsWith(
            DriverError.CaseConflict.class, () -> caseInsensitive.createAssembling(name, null, 1));
        assertFailsWith(DriverError.AlreadyExists.class, () -> caseInsensitive.createNew(name, 1));
        caseInsensitive.remove(name);
      }
      assertFailsWith(DriverError.NotFound.class, () -> caseInsensitive.list("docs"));
      assertFailsWith(DriverError.NotFound.class, () -> caseInsensitive.list("docs", "", 10));
      assertFailsWith(
          DriverError.CaseConflict.class, () -> caseInsensitive.createDirectory("docs"));
      assertFailsWith(
          DriverError.CaseConflict.class, () -> caseInsensitive.createDirectory("docs/new"));
      assertFailsWith(
          DriverError.CaseConflict.class, () -> caseInsensitive.createReplacing("docs/new", 1));
      assertThat(caseInsensitive.list("")).containsExactly("Docs");
      assertThat(caseInsensitive.list("Docs")).containsExactly("A");
      assertThat(caseInsensitive.readSmall("Docs/A", 10)).isEqualTo(bytes("old").array());
    }
  }

  private void writeOnServer(String name) throws Exception {
    var file = localRoot().resolve(name);
    Files.createDirectories(Objects.requireNonNull(file.getParent()));
    Files.writeString(file, name);
  }

  private static void replace(StorageDriver driver, String name) throws Exception {
    try (var file = driver.createReplacing(name, 3)) {
      file.write(bytes("new"));
      file.publish();
    }
  }

  @Test
  void mangledAndFoldedNamesAreServedAsStored() throws Exception {
    var names =
        List.of(
            "A.txt",
            "CON",
            "DIR/x",
            "REPORT~1.TXT",
            "a.txt",
            "a:b",
            "back\\slash",
            "dir/x",
            "dirs:/in:side",
            "dot.",
            "e\u0301",
            "nul.txt",
            "space ",
            "what?.txt",
            "\u00e9");
    for (var name : names) {
      writeOnServer(name);
    }
    var batch = new DirectoryWalker(driver, "", "").next(100);
    assertThat(batch.unreadable()).isEmpty();
    assertThat(batch.entries())
        .extracting(DirectoryWalker.WalkEntry::cursor)
        .filteredOn(path -> !path.endsWith("/"))
        .isEqualTo(names);

    try (var withoutListing = newDriverForSameRoot()) {
      for (var name : names) {
        assertThat(withoutListing.readSmall(name, 100)).asString(UTF_8).isEqualTo(name);
        replace(withoutListing, name);
        assertThat(localRoot().resolve(name)).hasContent("new");
        withoutListing.remove(name);
        assertThat(localRoot().resolve(name)).doesNotExist();
      }
      // The aliases are still known, and must not become files.
      assertFailsWith(DriverError.InvalidName.class, () -> replace(withoutListing, "a:b"));
      assertFailsWith(DriverError.InvalidName.class, () -> withoutListing.createNew("a:b"));
      assertFailsWith(DriverError.InvalidName.class, () -> withoutListing.createDirectory("a:b"));
    }
    assertThat(driver.list("")).containsExactlyInAnyOrder("DIR", "dir", "dirs:");
  }

  @Test
  void aliasesDenoteNoFile() throws Exception {
    for (var name : List.of("what?.txt", "long file name.text", "long directory/x")) {
      writeOnServer(name);
    }
    for (var alias : List.of("WINC9O~A.TXT", "LKAP90~7", "LVP7XJ~Y")) {
      assertFailsWith(DriverError.NotFound.class, () -> driver.stat(alias));
      assertFailsWith(DriverError.CaseConflict.class, () -> replace(driver, alias));
    }
    assertFailsWith(DriverError.CaseConflict.class, () -> replace(driver, "LVP7XJ~Y/new"));
    driver.remove("WINC9O~A.TXT");
    driver.remove("LKAP90~7");
    assertThat(driver.list("")).hasSize(3);
  }

  @Test
  void unreachableNamesAreReportedAndNotAbsent() throws Exception {
    writeOnServer("a:b");
    writeOnServer("mac\uF025");
    var settings = server.settings("unmangled", root, SambaServer.PASSWORD, DEFAULT_TIMEOUT);
    try (var unmangled = new SmbDriver(settings)) {
      assertThat(unmangled.list("", "", 10).entries())
          .extracting(entry -> entry.kind() + " " + entry.name())
          .containsExactly("UNREADABLE a:b", "OTHER mac\uF025 (unusable name)");
      for (var name : List.of("a:b", "mac?", "mac\uF025")) {
        assertFailsWith(DriverError.CaseConflict.class, () -> unmangled.stat(name));
      }
      assertFailsWith(DriverError.InvalidName.class, () -> unmangled.stat("a?b"));
    }
  }

  @Test
  void mistypedUserDoesNotBecomeGuest() {
    var valid = server.settings("x");
    assertLoginFails(
        DriverError.CredentialRefused.class,
        new SmbSettings(
            valid.host(),
            valid.port(),
            valid.share(),
            "x",
            "mistyped",
            null,
            valid.password(),
            false,
            valid.pool()),
        "user name");
  }

  @Test
  void publishDetectsConcurrentCaseConflict() throws Exception {
    driver.createRoot();
    driver.createDirectory("docs");
    try (var caseInsensitive = new SmbDriver(server.settings(root))) {
      try (var file = caseInsensitive.createReplacing("docs/a", 3)) {
        file.write(bytes("new"));
        driver.createSmall("docs/A", bytes("old").array());
        assertFailsWith(DriverError.CaseConflict.class, file::publish);
      }
      assertThat(caseInsensitive.list("docs")).containsExactly("A");
      assertThat(caseInsensitive.readSmall("docs/A", 10)).isEqualTo(bytes("old").array());
    }
  }

  @Test
  @DisplayName("B2: an unreadable directory is reported and does not hide its siblings")
  void unreadableDirectoryDoesNotHideSiblings() throws Exception {
    driver.createRoot();
    for (var name : List.of("a", "lost+found", "z")) {
      driver.createDirectory(name);
      write(name + "/x", "x");
    }
    for (Path ancestor = localRoot();
        ancestor != null && ancestor.startsWith(directory);
        ancestor = ancestor.getParent()) {
      Files.setPosixFilePermissions(ancestor, PosixFilePermissions.fromString("rwxr-xr-x"));
    }
    Files.setPosixFilePermissions(
        localRoot().resolve("lost+found"), PosixFilePermissions.fromString("rwx------"));
    var settings = server.settings("guarded", root, SambaServer.PASSWORD, DEFAULT_TIMEOUT);
    try (var unprivileged = new SmbDriver(settings)) {
      assertFailsWith(
          DriverError.AccessDenied.class, () -> unprivileged.list("lost+found", "", 10));
      assertFailsWith(DriverError.AccessDenied.class, () -> unprivileged.stat("lost+found/x"));
      Files.setPosixFilePermissions(
          localRoot().resolve("z/x"), PosixFilePermissions.fromString("rw-------"));
      assertThat(unprivileged.stat("z/x").name()).isEqualTo("x");
      Files.setPosixFilePermissions(
          localRoot().resolve("lost+found"), PosixFilePermissions.fromString("rwxr--r--"));
      assertFailsWith(
          DriverError.AccessDenied.class, () -> unprivileged.list("lost+found", "", 10));
      var batch = DirectoryWalker.skippingUnreadable(unprivileged, "", "").next(100);
      assertThat(batch.end()).isTrue();
      assertThat(batch.entries())
          .extracting(DirectoryWalker.WalkEntry::cursor)
          .containsExactly("a/", "a/x", "lost+found/", "z/", "z/x");
      assertThat(batch.unreadable())
          .extracting(DirectoryWalker.UnreadablePath::path)
          .containsExactly("lost+found/");
      assertFailsWith(
          DriverError.AccessDenied.class,
          () -> {
            var walker = new DirectoryWalker(unprivileged, "", "");
            while (!walker.next(100).end()) {
              assertThat(walker).isNotNull();
            }
          });
      var swept =
          new TempFileCleanup(unprivileged, Instant.now(), Set.of(), _ -> false)
              .sweep(Duration.ofMinutes(1), new Random(1));
      assertThat(swept.complete()).isTrue();
      assertThat(swept.unreadable()).isPositive();
    }
  }

  @Test
  void wrongPasswordIsRefusedAndWrongShareIsMisconfiguration() {
    assertLoginFails(
        DriverError.CredentialRefused.class,
        server.settings("data", "x", "s3cr3t-wrong", DEFAULT_TIMEOUT),
        "password");
    assertMisconfigured(
        server.settings("nothing", "x", SambaServer.PASSWORD, DEFAULT_TIMEOUT), "share");
  }

  private static void assertMisconfigured(SmbSettings settings, String expectedMessage) {
    assertLoginFails(DriverError.Misconfigured.class, settings, expectedMessage);
  }

  private static void assertLoginFails(
      Class<? extends DriverError> error, SmbSettings settings, String expectedMessage) {
    long startNanos = System.nanoTime();
    try (var refused = new SmbDriver(settings)) {
      assertThatThrownBy(refused::identity)
          .isInstanceOfSatisfying(
              DriverException.class,
              e -> {
                assertThat(e.error()).isInstanceOf(error);
                assertThat(e).hasMessageContaining(expectedMessage);
                assertThat(StackTraces.render(e)).doesNotContain("s3cr3t", "correct horse");
              });
    }
    assertThat(Duration.ofNanos(System.nanoTime() - startNanos)).isLessThan(MAX_ELAPSED);
    assertThat(settings.toString()).doesNotContain("s3cr3t", "correct horse");
  }

  @Test
  void supportsEncryption() throws Exception {
    driver.createRoot();
    try (var encrypted = new SmbDriver(withEncryption(server.settings(root)))) {
      encrypted.createSmall("x", new byte[] {1, 2, 3});
      assertThat(driver.readSmall("x", 10)).containsExactly(1, 2, 3);
    }
  }

  @Test
  void refusesUnencryptedConnectionWhenEncryptionIsRequested() throws Exception {
    var home = Files.createDirectory(directory.resolve("unencrypted"));
    try (var plain = SambaServer.start(home, "server smb encrypt = off");
        var refused = new SmbDriver(withEncryption(plain.settings("x")))) {
      assertFailsWith(DriverError.Misconfigured.class, refused::createRoot);
    }
  }

  private static SmbSettings withEncryption(SmbSettings plain) {
    return new SmbSettings(
        plain.host(),
        plain.port(),
        plain.share(),
        plain.root(),
        plain.user(),
        plain.domain(),
        new Secret(SambaServer.PASSWORD),
        true,
        plain.pool());
  }

  @Test
  void closedPortIsDisconnected() throws Exception {
    var settings = server.settings("x");
    var closedPort =
        new SmbSettings(
            settings.host(),
            ServerProcess.freePort(),
            settings.share(),
            settings.root(),
            settings.user(),
            null,
            settings.password(),
            false,
            settings.pool());
    try (var unconnected = new SmbDriver(closedPort)) {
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
    var settings = server.settings("data", root, SambaServer.PASSWORD, SHORT_TIMEOUT);
    try (var shortTimeout = new SmbDriver(settings)) {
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

  private static void assertTimesOut(StorageDriver shortTimeout) {
    long startNanos = System.nanoTime();
    assertFailsWith(DriverError.Timeout.class, () -> shortTimeout.sizeOf("x"));
    assertThat(Duration.ofNanos(System.nanoTime() - startNanos)).isLessThan(MAX_ELAPSED);
  }

  @Test
  @DisplayName("B9: writes to a stalled server time out")
  void writesToStalledServerTimeOut() throws Exception {
    driver.createRoot();
    var defaults = server.settings(root);
    var singleConnection =
        new ConnectionPoolSettings(1, SHORT_TIMEOUT, Duration.ofMinutes(5), Duration.ofHours(1));
    var settings =
        new SmbSettings(
            defaults.host(),
            defaults.port(),
            defaults.share(),
            defaults.root(),
            defaults.user(),
            null,
            new Secret(SambaServer.PASSWORD),
            false,
            singleConnection);
    var busy = new SmbDriver(settings);
    var files = new ArrayList<StorageDriver.WriteHandle>();
    for (int i = 0; i < 16; i++) {
      files.add(busy.createNew("w" + i));
    }
    server.process().freeze();
    var writer = new ArrayList<Thread>();
    try {
      for (var file : files) {
        writer.add(
            Thread.ofPlatform()
                .daemon()
                .start(() ->
                    assertThatThrownBy(() -> file.write(ByteBuffer.allocate(4 << 20)))
                        .isInstanceOf(DriverException.class)));
      }
      for (var thread : writer) {
        assertThat(thread.join(MAX_ELAPSED)).isTrue();
      }
    } finally {
      server.process().thaw();
    }
    assertThat(busy.list("")).contains("w0");
    busy.close();
  }

  @Test
  @DisplayName("B9: an SMB 2 server is rejected without leaking threads")
  void rejectsSmb2WithoutLeakingThreads() throws Exception {
    var old = "server min protocol = SMB2_02\nserver max protocol = SMB2_10";
    try (var smb2Server =
            SambaServer.start(Files.createDirectory(directory.resolve("elder")), old);
        var refused = new SmbDriver(smb2Server.settings("x"))) {
      long before = countReaderThreads();
      for (int i = 0; i < 5; i++) {
        assertFailsWith(DriverError.Misconfigured.class, refused::identity);
      }
      await().untilAsserted(() -> assertThat(countReaderThreads()).isLessThanOrEqualTo(before));
    }
  }

  private static long countReaderThreads() {
    return Thread.getAllStackTraces().keySet().stream()
        .filter(thread -> thread.getName().startsWith("Packet Reader"))
        .count();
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
      driver.close();
      assertThat(waiting.join(MAX_ELAPSED)).isTrue();
    } finally {
      server.process().thaw();
    }
  }
}
