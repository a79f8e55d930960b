package io.kintsugi.storage.origin;

import static io.kintsugi.core.FailureCode.UNAVAILABLE;
import static io.kintsugi.storage.origin.OriginVerticleTest.assertFails;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.tuple;
import static org.awaitility.Awaitility.await;

import io.kintsugi.contract.origin.FileRateLimit;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.contract.origin.OriginFileReadContract.FindFile;
import io.kintsugi.contract.origin.OriginFileReadContract.Fingerprint;
import io.kintsugi.contract.origin.OriginFileReadContract.HashFile;
import io.kintsugi.contract.origin.OriginFileReadContract.ListFileOrigins;
import io.kintsugi.contract.origin.OriginFileReadContract.ListFiles;
import io.kintsugi.contract.origin.OriginHealthContract;
import io.kintsugi.contract.origin.OriginHealthContract.ForceHealth;
import io.kintsugi.contract.origin.OriginHealthContract.GetOriginHealth;
import io.kintsugi.contract.origin.OriginHealthContract.HealthError;
import io.kintsugi.contract.origin.OriginHealthContract.HealthTransition;
import io.kintsugi.contract.origin.OriginHealthContract.OriginHealth;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.TempFileCleanup;
import io.vertx.core.Vertx;
import io.vertx.core.json.JsonObject;
import io.vertx.junit5.VertxExtension;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executors;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Tests that file origins have the same health tracking as shard origins (B4, B6, B9).
@ExtendWith(VertxExtension.class)
class FileOriginHealthTest {
  @TempDir Path directory;
  private OriginFixture fixture;
  private final Map<String, FaultyDriver> drivers = new ConcurrentHashMap<>();

  @BeforeEach
  void setUp(Vertx vertx) throws Exception {
    fixture = new OriginFixture(vertx, directory).origin("nas", "role", "files");
    var files = Files.createDirectories(fixture.root("nas"));
    Files.write(files.resolve("a"), new byte[10]);
    Files.write(files.resolve("b"), new byte[10]);
  }

  private String start() throws Exception {
    return fixture.start(
        path -> drivers.computeIfAbsent(path.toString(), _ -> new FaultyDriver(path)));
  }

  @Test
  void recursiveListingEndsWithItsTimeoutAndDoesNotCountAsFailure() throws Exception {
    Files.createDirectories(fixture.root("nas").resolve("c/d"));
    start();
    var method = OriginFileReadContract.LIST_FILES.at("nas");

    OriginVerticleTest.assertFails(
        FailureCode.UNAVAILABLE,
        () -> fixture.request(method, new ListFiles("", "", 100, true, "", false, 0L, List.of())));

    assertThat(health().operations().failed()).isZero();
    assertThat(
            fixture
                .request(method, new ListFiles("", "", 100, true, "", false, 60_000L, List.of()))
                .files())
        .hasSize(2);
  }

  private FaultyDriver driver() {
    return Objects.requireNonNull(drivers.get(fixture.root("nas").toString()));
  }

  private OriginHealth health() throws Exception {
    return fixture.request(OriginHealthContract.GET_ORIGIN_HEALTH, new GetOriginHealth("nas"));
  }

  private String breaker(String operation) throws Exception {
    return health().breakers().stream()
        .filter(breaker -> breaker.operation().equals(operation))
        .findFirst()
        .orElseThrow()
        .state();
  }

  private OriginState state() throws Exception {
    return fixture
        .request(OriginFileReadContract.LIST_FILE_ORIGINS, new ListFileOrigins())
        .origins()
        .getFirst();
  }

  private Fingerprint find(String path) throws Exception {
    return fixture
        .request(OriginFileReadContract.FIND_FILE.at("nas"), new FindFile(path))
        .fingerprint();
  }

  private byte[] read(String path, Fingerprint fingerprint) throws Exception {
    return fixture.readFile("nas", path, fingerprint, 0, 10);
  }

  @Test
  @DisplayName("B4: a file origin reports its health and keeps an override across restarts")
  void reportsHealthAndPersistsOverride() throws Exception {
    var deployment = start();
    read("a", find("a"));
    fixture.check("nas");
    var health = health();
    assertThat(health.health()).isEqualTo(HealthStatus.HEALTHY);
    assertThat(health.probes().total()).isEqualTo(2);
    assertThat(health.operations().total()).isEqualTo(2);
    assertThat(health.fall()).isEqualTo(1);
    assertThat(health.transitions())
        .extracting(HealthTransition::from, HealthTransition::to)
        .containsExactly(tuple(HealthStatus.UNKNOWN, HealthStatus.HEALTHY));
    assertThat(health.nextProbe()).isBetween(Instant.now(), Instant.now().plusSeconds(36));
    assertThat(state().latencyP50Millis()).isNotEqualTo(10);
    assertThat(state().totalBytes()).isPositive();

    var until = Instant.now().plusSeconds(600);
    fixture.request(
        OriginHealthContract.FORCE_HEALTH, new ForceHealth("nas", HealthStatus.UNHEALTHY, until));
    assertThat(fixture.check("nas").health()).isEqualTo(HealthStatus.UNHEALTHY);
    fixture.stop(deployment);
    start();
    assertThat(state().health()).isEqualTo(HealthStatus.UNHEALTHY);
    assertThat(health().measured()).isEqualTo(HealthStatus.HEALTHY);
    fixture.request(OriginHealthContract.FORCE_HEALTH, new ForceHealth("nas", null, null));
    assertThat(state().health()).isEqualTo(HealthStatus.HEALTHY);
  }

  @Test
  @DisplayName("B3: a root with another identity than the stored one is foreign")
  void storedRootIdentityIsNotReplaced() throws Exception {
    var deployment = start();
    assertThat(fixture.check("nas").marker()).isEqualTo(MarkerState.OURS);
    assertThat(read("a", find("a"))).hasSize(10);
    var key = driver().identity().key();
    assertThat(fixture.roots.get("nas")).isEqualTo(key);
    fixture.stop(deployment);
    fixture.roots.put("nas", key.replace("ino=", "ino=1"));
    start();
    assertThat(fixture.check("nas").marker()).isEqualTo(MarkerState.FOREIGN);
    assertThat(fixture.roots.get("nas")).isEqualTo(key.replace("ino=", "ino=1"));
  }

  @Test
  @DisplayName("B6: read failures open the read breaker while listings continue")
  void readBreakerOpensWithoutBlockingListings() throws Exception {
    // Probes keep succeeding, so only the cooldown after a second ejection delays recovery.
    fixture.with(
        "health",
        new JsonObject()
            .put("local", new JsonObject().put("calmMillis", 3_000).put("recheckMillis", 60_000)));
    start();
    var fingerprint = find("a");
    driver().onRead = new DriverError.Disconnected("a", "the connection broke");
    assertFails(UNAVAILABLE, () -> read("a", fingerprint));
    fixture.checkUntil("nas", HealthStatus.HEALTHY);
    for (int i = 0; i < 5; i++) {
      assertFails(UNAVAILABLE, () -> read("a", fingerprint));
    }
    assertThat(breaker("read")).isEqualTo("open");
    int opened = driver().opened.get();
    assertFails(UNAVAILABLE, () -> read("a", fingerprint));
    assertFails(UNAVAILABLE, () -> find("a"));
    assertThat(driver().opened.get()).isEqualTo(opened);
    assertThat(
            fixture
                .request(
                    OriginFileReadContract.LIST_FILES.at("nas"),
                    new ListFiles("", "", 10, true, "", false, null, List.of()))
                .files())
        .hasSize(2);
    assertThat(breaker("list")).isEqualTo("closed");
    driver().onRead = null;
    assertThat(fixture.checkUntil("nas", HealthStatus.HEALTHY).health())
        .isEqualTo(HealthStatus.HEALTHY);
    assertThat(breaker("read")).isEqualTo("closed");
    assertThat(read("a", fingerprint)).hasSize(10);
  }

  @Test
  @DisplayName("B6: only consecutive errors on different files make an origin unhealthy")
  void errorsOnTwoFilesMakeOriginUnhealthy() throws Exception {
    start();
    var a = find("a");
    var b = find("b");
    driver().badSectorOffset = 5;
    for (int i = 0; i < 10; i++) {
      assertFails(UNAVAILABLE, () -> read("a", a));
    }
    assertThat(state().health()).isEqualTo(HealthStatus.HEALTHY);
    assertThat(breaker("read")).isEqualTo("closed");
    assertThat(health().lastErrors()).extracting(HealthError::operation).contains("read");
    assertFails(UNAVAILABLE, () -> read("b", b));
    assertThat(health().transitions())
        .extracting(HealthTransition::to)
        .contains(HealthStatus.UNHEALTHY);
  }

  @Test
  @DisplayName("B4: an unsupported name is not found and does not affect health")
  void unsupportedNameIsNotFound() throws Exception {
    start();
    for (var letter : List.of("c", "d", "e", "f")) {
      assertFails(FailureCode.NOT_FOUND, () -> find(letter.repeat(300)));
    }
    assertThat(state().health()).isEqualTo(HealthStatus.HEALTHY);
    assertThat(health().lastErrors()).isEmpty();
  }

  @Test
  @DisplayName("B2: unreadable paths are reported and stop neither listing nor sweep")
  void unreadablePathsAreSkippedAndReported() throws Exception {
    var files = fixture.root("nas");
    for (var path : List.of("failed", "locked/.kintsugi-1.part", "locked/x", "z/y")) {
      Files.createDirectories(files.resolve(path).getParent());
      Files.write(files.resolve(path), new byte[1]);
    }
    Files.write(files.resolve("z/.kintsugi-2.part"), new byte[1]);
    start();
    driver().namesWithoutAttributes.add("failed");
    for (var error :
        List.of(
            new DriverError.AccessDenied("locked"),
            new DriverError.Io("locked", "it is broken"),
            new DriverError.InvalidName("locked", "File name too long"))) {
      driver().onDirectory.put("locked", error);
      for (int max : new int[] {1, 2, 100}) {
        var unreadable = new ArrayList<String>();
        assertThat(walk(max, unreadable))
            .as("in pages of %d", max)
            .containsExactly("a", "b", "z/y");
        assertThat(unreadable).contains("failed").doesNotContain("z/");
        assertThat(unreadable).as("reported after %s", error).contains("locked/");
      }
      var after = Instant.now().plusSeconds(3600);
      var swept =
          new TempFileCleanup(driver(), after, Set.of(), _ -> false)
              .sweep(Duration.ofMinutes(1), new Random(1));
      assertThat(swept.unreadable()).isPositive();
      assertThat(swept.complete()).isTrue();
      assertThat(files.resolve("z/.kintsugi-2.part")).doesNotExist();
      assertThat(files.resolve("locked/.kintsugi-1.part")).exists();
    }
    assertThat(fixture.check("nas").health()).isEqualTo(HealthStatus.HEALTHY);
    assertThat(health().lastErrors()).extracting(HealthError::operation).contains("list");
  }

  @Test
  void excludedDirectoriesAreNeitherEnteredNorReported() throws Exception {
    var files = fixture.root("nas");
    for (var path : List.of("in/@eaDir/x", "in/d/@eaDir/x", "in/d/x", "in/locked/x", "in/z.tmp")) {
      Files.createDirectories(files.resolve(path).getParent());
      Files.write(files.resolve(path), new byte[1]);
    }
    Files.createSymbolicLink(files.resolve("in/link"), Path.of("z.tmp"));
    start();
    for (var path : List.of("in/@eaDir", "in/d/@eaDir", "in/locked")) {
      driver().onDirectory.put(path, new DriverError.AccessDenied(path));
    }
    var list = OriginFileReadContract.LIST_FILES.at("nas");
    var exclude = List.of("/locked", "*.tmp");

    for (var after : List.of("", "@eaDir/a")) {
      var page =
          fixture.request(list, new ListFiles("in", after, 9, true, "in", false, null, exclude));
      assertThat(page.files()).extracting(file -> file.path()).containsExactly("d/x");
      assertThat(page.unreadable()).isEmpty();
    }
    assertThat(
            fixture
                .request(list, new ListFiles("in", "", 9, false, "in", false, null, exclude))
                .files())
        .extracting(file -> file.path())
        .containsExactly("d/");
    assertThat(
            fixture
                .request(
                    list, new ListFiles("in/locked", "", 9, false, "in", false, null, List.of()))
                .unreadable())
        .extracting(unreadable -> unreadable.path())
        .containsExactly("");
  }

  private List<String> walk(int max, List<String> unreadable) throws Exception {
    var found = new ArrayList<String>();
    @Nullable String after = "";
    while (after != null) {
      var page =
          fixture.request(
              OriginFileReadContract.LIST_FILES.at("nas"),
              new ListFiles("", after, max, true, "", false, null, List.of()));
      page.files().forEach(file -> found.add(file.path()));
      page.unreadable().forEach(entry -> unreadable.add(entry.path()));
      after = page.next();
    }
    return found;
  }

  @Test
  @DisplayName("B2: hashing stops at the caller's timeout")
  void hashingStopsAtTimeout() throws Exception {
    try (var file = new RandomAccessFile(fixture.root("nas").resolve("long").toFile(), "rw")) {
      file.setLength(200L << 20);
    }
    for (var name : List.of("a", "long")) {
      // Avoid the wait for recently modified files.
      Files.setLastModifiedTime(
          fixture.root("nas").resolve(name), FileTime.from(Instant.now().minusSeconds(3600)));
    }
    start();
    var fingerprint = find("long");
    driver().readDelayMillis = 200;
    assertFails(
        FailureCode.TIMEOUT,
        () ->
            fixture.request(
                OriginFileReadContract.HASH_FILE.at("nas"),
                new HashFile("long", "", fingerprint, FileRateLimit.NONE, 1_000)));
    driver().awaitClosedReads(1);
    assertThat(driver().reads.get()).isBetween(1, 10);
    driver().readDelayMillis = 0;
    driver().onRead = new DriverError.Io("a", "Input/output error");
    assertThatThrownBy(() ->
            fixture.request(
                OriginFileReadContract.HASH_FILE.at("nas"),
                new HashFile("a", "", find("a"), FileRateLimit.NONE, 60_000)))
        .satisfies(thrown ->
            assertThat(KintsugiException.from(thrown).details())
                .containsEntry("what", "file-unreadable")
                .containsKey(OriginFileReadContract.IO_ERROR));
  }

  @Test
  @DisplayName("B9: a hung file origin fails fast and recovers")
  void hungOriginFailsFastAndRecovers() throws Exception {
    fixture.with("checkTimeoutMillis", 2_000);
    fixture.with(
        "health", new JsonObject().put("local", new JsonObject().put("recheckMillis", 100)));
    start();
    var fingerprint = find("a");
    var frozen = new CountDownLatch(1);
    driver().hangOnSmall = frozen;
    assertThat(fixture.check("nas").health()).isEqualTo(HealthStatus.UNHEALTHY);
    assertThat(state().flags()).contains(OriginState.HUNG);
    int opened = driver().opened.get();
    assertFails(UNAVAILABLE, () -> read("a", fingerprint));
    assertFails(UNAVAILABLE, () -> find("a"));
    assertThat(driver().opened.get()).isEqualTo(opened);
    driver().hangOnSmall = null;
    frozen.countDown();
    assertThat(fixture.checkUntil("nas", HealthStatus.HEALTHY).flags())
        .doesNotContain(OriginState.HUNG);
    assertThat(read("a", fingerprint)).hasSize(10);
  }

  @Test
  @DisplayName("B9: a file origin that keeps a writer waiting is flagged until it makes progress")
  void confirmsStallUntilItThaws() throws Exception {
    start();
    var fingerprint = find("a");
    var frozen = new CountDownLatch(1);
    driver().hangOnRead = frozen;
    try (var executor = Executors.newSingleThreadExecutor()) {
      var _ = executor.submit(() -> read("a", fingerprint));
      driver().awaitHanging();

      var verdict =
          fixture.request(
              OriginContract.CHECK_STALL.at("nas"), new OriginContract.CheckOrigin("nas"));
      var flags = state().flags();
      frozen.countDown();

      assertThat(verdict.stalled()).isTrue();
      assertThat(flags).containsExactly(OriginState.STALLED);
    }
    await().until(() -> !state().stalled());
  }
}
