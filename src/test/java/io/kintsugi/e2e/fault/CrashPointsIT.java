package io.kintsugi.e2e.fault;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.sql.TestPostgres;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.e2e.fault.CrashCase.Workload;
import io.kintsugi.e2e.support.CommandRunner;
import io.kintsugi.e2e.support.ExpectedObjects;
import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.OriginFileAudit;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.metadata.catalog.BucketUsageAudit;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.EnumSet;
import java.util.List;
import java.util.Random;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Kills a node at named crash points and restarts it (T5, T6). Acknowledged writes and deletes
/// must persist, unacknowledged ones must be atomic, a deep scan must be clean and no file may
/// leak.
///
/// Runs a seeded sample of `-Dkintsugi.crashes` cases. Use `-Dkintsugi.points=all` for every case,
/// `2/6` for every sixth starting with the second, or a pattern such as `HEAL_FILE@move`.
@ExtendWith(NodeLogs.class)
@Tag("smoke")
class CrashPointsIT {
  private static final String POINTS = System.getProperty("kintsugi.points", "some");
  private static final boolean ALL = !POINTS.equals("some");
  private static final Pattern PART = Pattern.compile("([1-9]\\d*)/([1-9]\\d*)");
  private static final long SEED = Long.getLong("kintsugi.seed", 343);
  private static final int SAMPLE_SIZE = Integer.getInteger("kintsugi.crashes", 2);
  private static final int MAX_STARTUP_HITS = 8;
  private static final int SIGKILL_EXIT_CODE = 128 + 9;
  private static final Duration TIMEOUT = Duration.ofSeconds(90);
  private static final long NANOS_PER_MILLI = 1_000_000;

  @TempDir private Path data;
  private boolean rebuilt;

  @Test
  @DisplayName("T5, T6: writes are atomic and durable at every crash point")
  void crashLosesNoAcknowledgedData() throws Exception {
    // The origins of a storage class stay in the pool, so those rounds come last.
    var cases =
        cases().stream()
            .sorted(Comparator.comparing(each -> each.workload().isTransition()))
            .toList();
    assertThat(cases).isNotEmpty();
    System.out.printf("seed %d: %s%n", SEED, cases);
    writeVerticleConfig(false);
    try (var node = RunningNode.start(data, List.of(), "--verticles", verticles().toString())) {
      try (var store = new NodeS3Client(node.s3Url())) {
        store.createBucket(CrashWorkload.BUCKET);
      }
      var expected = new ExpectedObjects(CrashWorkload.BUCKET);
      for (int round = 0; round < cases.size(); round++) {
        runRound(node, cases.get(round), round, expected);
      }
    }
  }

  @Test
  void everyCrashPointHasCase() {
    var points = EnumSet.copyOf(CrashCase.coveredByOtherTests());
    CrashCase.matrix().forEach(crashCase -> points.add(crashCase.point()));
    assertThat(points).isEqualTo(EnumSet.allOf(CrashPoint.class));
    assertThat(CrashCase.matrix()).doesNotHaveDuplicates();
  }

  private static List<CrashCase> cases() {
    var all = CrashCase.matrix();
    var part = PART.matcher(POINTS);
    if (part.matches()) {
      int first = Integer.parseInt(part.group(1)) - 1;
      int step = Integer.parseInt(part.group(2));
      return IntStream.iterate(first, i -> i < all.size(), i -> i + step)
          .mapToObj(all::get)
          .toList();
    }
    if (ALL) {
      var filter = Pattern.compile(POINTS);
      return all.stream()
          .filter(crashCase -> POINTS.equals("all") || filter.matcher(crashCase.toString()).find())
          .toList();
    }
    var shuffled = new ArrayList<>(all);
    Collections.shuffle(shuffled, new Random(SEED));
    var workloads = EnumSet.noneOf(Workload.class);
    var onePerWorkload =
        shuffled.stream().filter(crashCase -> workloads.add(crashCase.workload())).toList();
    var gcCase =
        onePerWorkload.stream()
            .filter(crashCase -> crashCase.workload().usesGc())
            .findFirst()
            .orElseThrow();
    var others =
        onePerWorkload.stream()
            .filter(crashCase -> !crashCase.workload().usesGc())
            .limit(Math.max(1, SAMPLE_SIZE - 1));
    return Stream.concat(others, Stream.of(gcCase)).limit(SAMPLE_SIZE).toList();
  }

  private void runRound(RunningNode node, CrashCase crashCase, int round, ExpectedObjects expected)
      throws Exception {
    long startNanos = System.nanoTime();
    CrashRound load =
        switch (crashCase.workload()) {
          case MOVE -> new MoveCrashWorkload(round, node);
          case Workload workload when workload.isTransition() ->
              new TransitionCrashWorkload(workload, round, node);
          case Workload workload when workload.usesSoftDelete() ->
              new SoftDeleteCrashWorkload(crashCase, round, node, () -> awaitGcComplete(node));
          default -> new CrashWorkload(crashCase.workload(), round, expected);
        };
    try (var store = new NodeS3Client(node.s3Url())) {
      load.prepare(store);
    }
    node.killJvm();
    load.damage(data);
    writeVerticleConfig(crashCase.workload().usesGc());
    runUntilCrash(node, crashCase, load);
    var crashedAt = Instant.now();
    long unacknowledged = expected.unacknowledgedCount();
    long killed = System.nanoTime();
    load.damageAfterCrash(data);
    if (crashCase.losesCatalog()) {
      loseCatalog(node);
    }
    node.restart();
    if (crashCase.losesCatalog()) {
      rebuilt = true;
      rebuild(node);
    }
    long serving = System.nanoTime();
    if (crashCase.workload().usesGc()) {
      awaitGcComplete(node);
    }
    load.resume(node);
    int orphans = verify(node, crashCase, expected, crashedAt);
    try (var store = new NodeS3Client(node.s3Url())) {
      load.cleanUp(store);
    }
    System.out.printf(
        "%s: killed after %d ms, %d of %d objects unacknowledged, serving %d ms later, verified in"
            + " %d ms, %d orphans%n",
        crashCase,
        (killed - startNanos) / NANOS_PER_MILLI,
        unacknowledged,
        expected.size(),
        (serving - killed) / NANOS_PER_MILLI,
        (System.nanoTime() - serving) / NANOS_PER_MILLI,
        orphans);
  }

  /// Startup also hits some points. When cases are selected explicitly, those crashes are exercised
  /// first.
  private static void runUntilCrash(RunningNode node, CrashCase crashCase, CrashRound load)
      throws Exception {
    for (int skippedHits = 0; skippedHits < MAX_STARTUP_HITS; skippedHits++) {
      var armed =
          ALL
              ? crashCase.skipHits(skippedHits).toPropertyValue()
              : crashCase.toPropertyValue() + ":serving";
      if (node.restartWithCrashPoint(armed)) {
        load.run(node);
      }
      assertThat(node.awaitExit(TIMEOUT)).as("node reached %s", crashCase).isTrue();
      assertThat(node.exitCode()).as("exit code at %s", crashCase).isEqualTo(SIGKILL_EXIT_CODE);
      if (load.hasStarted()) {
        return;
      }
    }
    throw new AssertionError("The node always crashed during startup, never in " + crashCase);
  }

  private void loseCatalog(RunningNode node) throws Exception {
    node.killPostgres();
    new CommandRunner(data).runChecked("rm", "-r", data.resolve("postgres").toString());
    TestPostgres.installTemplate(data);
    RunningNode.forgetDatabase(data);
  }

  private static void rebuild(RunningNode node) throws Exception {
    assertThat(node.rest().get("/admin/catalog").path("state").asText()).isEqualTo("lost");
    node.rest().post("/admin/catalog/rebuild", "{}");
    await("catalog fence lifted")
        .atMost(Duration.ofSeconds(60))
        .until(() -> node.rest().get("/admin/catalog").path("state").asText().equals("ready"));
  }

  private Path verticles() {
    return data.resolveSibling(data.getFileName() + "-verticles.json");
  }

  /// GC workloads get a one-second grace period and no scheduled passes.
  private void writeVerticleConfig(boolean usesGc) throws IOException {
    var config = new JsonObject(RunningNode.verticlesWithoutAnalytics());
    if (usesGc) {
      var verticles = config.getJsonObject("verticles");
      verticles
          .getJsonObject("catalog")
          .put(
              "config",
              new JsonObject()
                  .put("graceMillis", 1_000)
                  .put("orphanGraceMillis", 1_000)
                  .put("leaseMillis", 5_000));
      verticles
          .getJsonObject("gc")
          .put(
              "config",
              new JsonObject()
                  .put("initialDelayMillis", 600_000)
                  .put("filesPerSecond", 10_000)
                  .put("recordsPerSecond", 10_000));
    }
    Files.writeString(verticles(), config.encodePrettily());
  }

  /// Triggers GC until no garbage or quarantined file remains.
  private void awaitGcComplete(RunningNode node) {
    await("GC complete")
        .atMost(TIMEOUT)
        .pollInterval(Duration.ofMillis(200))
        .ignoreExceptions()
        .untilAsserted(() -> {
          var rows = new NodeDatabase(data);
          // The holds of a copy that was killed would last five minutes. No read is running now.
          rows.execute("DELETE FROM read_hold");
          node.rest().post("/api/v1/gc/run", "{}");
          assertThat(rows.query("SELECT count(*) FROM segment WHERE NOT live")).containsOnly("0");
          assertThat(rows.query("SELECT origin_id FROM garbage_shard")).isEmpty();
          assertThat(rows.query("SELECT version_id FROM version_tombstone")).isEmpty();
          assertThat(rows.query("SELECT name FROM orphan_candidate WHERE state <> 'seen'"))
              .isEmpty();
          assertThat(quarantined()).isEmpty();
        });
  }

  /// With the short grace period, the files of an earlier crash become orphans as soon as their
  /// session is closed, which may be after the last GC pass. A later pass must then delete them.
  /// Returns at once if a scan finds anything else.
  private List<String> scanAfterOrphansAreGone(RunningNode node) {
    return await("orphans deleted")
        .atMost(TIMEOUT.multipliedBy(3))
        .pollDelay(Duration.ZERO)
        .until(
            () -> {
              awaitGcComplete(node);
              return node.rest().deepScanIssues();
            },
            issues ->
                issues.isEmpty() || !issues.stream().allMatch(i -> i.contains("OrphanShards")));
  }

  private List<Path> quarantined() throws IOException {
    try (var paths = Files.walk(data.resolve("origins"))) {
      return paths
          .filter(path -> path.toString().contains("/quarantine/"))
          .filter(Files::isRegularFile)
          .toList();
    }
  }

  private int verify(
      RunningNode node, CrashCase crashCase, ExpectedObjects expected, Instant crashedAt)
      throws Exception {
    try (var store = new NodeS3Client(node.s3Url())) {
      assertThat(expected.findMismatches(store)).as("objects after %s", crashCase).isEmpty();
    }
    var issues =
        crashCase.workload().usesGc()
            ? scanAfterOrphansAreGone(node)
            : node.rest().deepScanIssues();
    assertThat(issues).as("deep scan issues after %s", crashCase).isEmpty();
    assertThat(new NodeDatabase(data).query(BucketUsageAudit.MISMATCHES))
        .as("usage counters after %s", crashCase)
        .isEmpty();
    var audit = OriginFileAudit.run(data, crashedAt, rebuilt);
    assertThat(audit.leakedFiles()).as("leaked files after %s", crashCase).isEmpty();
    return audit.orphans();
  }
}
