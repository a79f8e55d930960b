package io.kintsugi.e2e.fault;

import static io.kintsugi.testing.generator.GeneratedWrites.BUCKET;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.OutageSimulator;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.testing.generator.GeneratedWrites;
import io.kintsugi.testing.generator.StoreGenerator;
import io.kintsugi.testing.generator.StoreShape;
import io.kintsugi.tool.cli.CliResult;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.StringJoiner;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.locks.LockSupport;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.awaitility.core.ConditionTimeoutException;
import org.awaitility.core.TerminalFailureException;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/// Takes a node with 1 GiB through the life of an old store, and prints what each step costs. A
/// missed limit fails the test only at its end. See docs/design/scaling.md.
@ExtendWith(NodeLogs.class)
class AgedStoreScenario {
  private static final double MAX_PAGE_SECONDS = 2;
  private static final int MAX_BYTES_PER_OBJECT = 3_000;
  private static final int BROWSER_CONNECTIONS = 6;
  private static final int WRITERS = 8;
  private static final Duration RATE_TIME = Duration.ofSeconds(5);

  /// After this time the writers work only for [#RATE_TIME] of each minute, until the snapshot has
  /// ended. Otherwise they would take most of two cores from it.
  private static final Duration FULL_LOAD_TIME = Duration.ofMinutes(2);

  /// Some 5,000 PUTs precede the snapshot, so that most of their code is compiled.
  private static final long WARM_UP_BYTES = Long.getLong("kintsugi.aged.warmUpBytes", 2L << 20);

  /// Any of `snapshot`, `disk`, `kill` and `recover`. Without a snapshot, all changes are replayed.
  private static final String SKIPPED = System.getProperty("kintsugi.aged.skip", "");

  private static final Pattern REDO_TIME =
      Pattern.compile(
          "redo done at .* elapsed: ([0-9.]+) s|checkpoint starting: end-of-recovery(?s:.*?) total=([0-9.]+) s");

  private final List<String> misses = new ArrayList<>();
  private final long beginNanos = System.nanoTime();

  private record TimedRequest(String name, double seconds) {}

  /// The PUTs so far, and the time that all writers have spent in them.
  private record Load(AtomicLong commits, AtomicLong busyNanos) {}

  static Stream<StoreShape> shapes() {
    var names = System.getProperty("kintsugi.aged.stores", "tenants,history,backups,objects");
    int percent = Integer.getInteger("kintsugi.aged.percent", 100);
    return Stream.of(names.split(",", -1)).map(name -> StoreShape.named(name).scaledTo(percent));
  }

  @ParameterizedTest
  @MethodSource("shapes")
  void oldStoreWorksLikeNewOne(StoreShape shape, @TempDir Path root) throws Exception {
    print(shape.toString());
    try (var store = new AgedStore(root, shape, Files.readString(Path.of("verticles.json")))) {
      double emptySeconds = measureEmptyNode(store, shape);
      store.generate();
      print(
          "generated; journal: %,d bytes per copy"
              .formatted(store.journalBytes(/* snapshots= */ false)));
      // It has no limit, because it also journals all generated users and keys.
      print("first start: %.1f s".formatted(toSeconds(store.start())));
      store.awaitCounted();
      print("counted");
      checkSize(store, shape);
      store.checkRequests();
      checkPages(store.node());
      if (!SKIPPED.contains("snapshot")) {
        store.node().terminate();
        store.snapshotAfter(WARM_UP_BYTES);
        checkStart(store, "restart", emptySeconds);
        measureSnapshot(store, shape);
      }
      if (!SKIPPED.contains("disk")) {
        checkFailedDisk(store);
      }
      if (!SKIPPED.contains("kill")) {
        store.checkRequests();
        store.node().killJvmAndPostgres();
        checkStart(store, "restart after a kill", emptySeconds);
        // No code is compiled yet, and the checks of the database and the journal are running.
        checkPages(store.node());
        store.checkRequests();
      }
      if (!SKIPPED.contains("recover")) {
        checkRecovery(store);
      }
      assertThat(store.node().outputLines())
          .filteredOn(line -> line.contains("java.lang.OutOfMemoryError"))
          .isEmpty();
    }
    assertThat(misses).isEmpty();
  }

  private double measureEmptyNode(AgedStore store, StoreShape shape) throws Exception {
    store.prepare();
    store.node().terminate();
    double seconds = toSeconds(store.start());
    print("restart of the empty node: %.1f s".formatted(seconds));
    if (shape.days() > 0) {
      // Only the series that the node has stored get a history.
      try (var s3 = new NodeS3Client(store.node().s3Url())) {
        s3.client().listBuckets();
      }
      var path = "/api/v1/analytics/tags?metric=kintsugi.s3_request_duration_seconds_count";
      await()
          .atMost(Duration.ofMinutes(1))
          .pollInterval(Duration.ofSeconds(1))
          .untilAsserted(() -> assertThat(store.node().rest().text(path)).contains("operation"));
    }
    printHeap(store.node());
    return seconds;
  }

  private void checkStart(AgedStore store, String name, double emptySeconds) throws Exception {
    var log = store.node().data().resolve("postgres/server.log");
    double before = recoverySeconds(log);
    double seconds = toSeconds(store.start());
    double recovery = Math.max(0, recoverySeconds(log) - before);
    check(
        seconds <= 2 * emptySeconds + recovery,
        "%s: %.1f s, of which PostgreSQL's recovery %.1f s; empty node: %.1f s"
            .formatted(name, seconds, recovery, emptySeconds));
  }

  private static double recoverySeconds(Path log) throws IOException {
    return REDO_TIME
        .matcher(Files.readString(log, StandardCharsets.ISO_8859_1))
        .results()
        .mapToDouble(
            match -> Double.parseDouble(Objects.requireNonNullElse(match.group(1), match.group(2))))
        .sum();
  }

  private void checkSize(AgedStore store, StoreShape shape) throws Exception {
    long segments = store.queryNumber("SELECT count(*) FROM segment");
    long bytes = store.objectTableBytes() / segments;
    check(
        bytes <= MAX_BYTES_PER_OBJECT || shape.backups() > 0,
        "catalog: %,d bytes for each of %,d versions and parts; whole database: %,d bytes"
            .formatted(
                bytes, segments, store.queryNumber("SELECT pg_database_size(current_database())")));
  }

  private void checkPages(RunningNode node) throws Exception {
    var pages = new LinkedHashMap<String, Callable<TimedRequest>>();
    DashboardRequests.ofAllPages()
        .forEach((name, paths) -> pages.put(name, () -> loadPage(node, paths)));
    pages.put("status", () -> runStatus(node));
    var times = new StringJoiner(", ");
    var slowest = new TimedRequest("none", 0);
    for (var page : pages.entrySet()) {
      var load = page.getValue().call();
      if (load.seconds() > MAX_PAGE_SECONDS) {
        miss("%s: %.2f s; slowest: %s".formatted(page.getKey(), load.seconds(), load.name()));
      }
      times.add(String.format(Locale.ROOT, "%s %.2f", page.getKey(), load.seconds()));
      if (load.seconds() > slowest.seconds()) {
        slowest = new TimedRequest(page.getKey(), load.seconds());
      }
    }
    print("slowest page: %s, %.2f s (%s)".formatted(slowest.name(), slowest.seconds(), times));
    printHeap(node);
  }

  /// Returns the time of the whole page, with the name of its slowest request.
  private TimedRequest loadPage(RunningNode node, List<String> paths) throws InterruptedException {
    long startNanos = System.nanoTime();
    var slowest = new TimedRequest("none", 0);
    try (var connections = Executors.newFixedThreadPool(BROWSER_CONNECTIONS)) {
      for (var response :
          paths.stream().map(path -> connections.submit(() -> load(node, path))).toList()) {
        try {
          slowest = response.get().seconds() > slowest.seconds() ? response.get() : slowest;
        } catch (ExecutionException e) {
          miss(e.toString());
        }
      }
    }
    return new TimedRequest(slowest.name(), secondsSince(startNanos));
  }

  private static TimedRequest load(RunningNode node, String path) throws Exception {
    long startNanos = System.nanoTime();
    node.rest().text(path);
    return new TimedRequest(path, secondsSince(startNanos));
  }

  private TimedRequest runStatus(RunningNode node) {
    long startNanos = System.nanoTime();
    var result = CliResult.run(Map.of("KINTSUGI_URL", node.httpUrl()), "status", "--json");
    double seconds = secondsSince(startNanos);
    if (result.out().isEmpty() || !result.json().path("durability").has("objects")) {
      miss("status has no durability report: %s".formatted(result));
    }
    if (result.out().contains("\"input-missing\"")) {
      miss("the verdict lacks an input: %s".formatted(result.json().findPath("safety")));
    }
    return new TimedRequest("status", seconds);
  }

  private void measureSnapshot(AgedStore store, StoreShape shape) throws Exception {
    if (countSnapshots(store) > 0) {
      print("snapshot: written after the first start, as happens with many journal files");
      return;
    }
    var load = new Load(new AtomicLong(), new AtomicLong());
    long startNanos = System.nanoTime();
    var stopped = new AtomicBoolean();
    try (var s3 = new NodeS3Client(store.node().s3Url());
        var threads = Executors.newCachedThreadPool()) {
      Runnable writer =
          () -> {
            while (!stopped.get()) {
              long putNanos = System.nanoTime();
              var elapsed = Duration.ofNanos(putNanos - startNanos);
              if (elapsed.compareTo(FULL_LOAD_TIME) > 0
                  && elapsed.toSecondsPart() >= RATE_TIME.toSeconds()
                  && countSnapshots(store) == 0) {
                LockSupport.parkNanos(Duration.ofMillis(250).toNanos());
                continue;
              }
              var neighbor =
                  GeneratedWrites.objectKey(
                      ThreadLocalRandom.current().nextInt(shape.objects() + 1));
              s3.put(BUCKET, neighbor + "." + load.commits().incrementAndGet(), new byte[1024]);
              load.busyNanos().addAndGet(System.nanoTime() - putNanos);
            }
          };
      var writers =
          CompletableFuture.anyOf(
              Stream.generate(() -> CompletableFuture.runAsync(writer, threads))
                  .limit(WRITERS)
                  .toArray(CompletableFuture<?>[]::new));
      try {
        compareCommitRates(store, load, writers);
      } catch (TerminalFailureException e) {
        miss("a PUT has failed: %s".formatted(writers));
      } finally {
        stopped.set(true);
      }
    }
    printHeap(store.node());
  }

  /// The rates are not limited, because on few cores they mostly show the snapshot's CPU time.
  private void compareCommitRates(AgedStore store, Load load, Future<?> writers) throws Exception {
    var polling =
        await("the snapshot")
            .atMost(AgedStore.TIMEOUT)
            .pollInterval(Duration.ofMillis(250))
            .failFast(writers::isDone);
    polling.until(() -> store.journalBytes(/* snapshots= */ true) > 0);
    long startNanos = System.nanoTime();
    double during = measureRate(load, () -> polling.until(() -> countSnapshots(store) > 0));
    double seconds = secondsSince(startNanos);
    double after = measureRate(load, () -> polling.during(RATE_TIME).until(() -> true));
    print(
        "snapshot: %.0f s, %,d bytes per copy; PUTs per second: %.0f during, %.0f just after"
            .formatted(seconds, store.journalBytes(/* snapshots= */ true), during, after));
  }

  private static long countSnapshots(AgedStore store) {
    return store.node().outputLines().stream()
        .filter(line -> line.contains("Journal snapshot written"))
        .count();
  }

  private static double measureRate(Load load, Runnable wait) {
    long commits = load.commits().get();
    long busyNanos = load.busyNanos().get();
    wait.run();
    double seconds = (double) (load.busyNanos().get() - busyNanos) / 1e9 / WRITERS;
    return (double) (load.commits().get() - commits) / seconds;
  }

  /// The disk has a copy of the journal, which the node must replace meanwhile.
  private void checkFailedDisk(AgedStore store) throws Exception {
    var node = store.node();
    var disk = StoreGenerator.journalOrigins(node.data()).getFirst().toFile().getName();
    var outages = new OutageSimulator(node);
    long startNanos = System.nanoTime();
    outages.takeOffline(disk);
    store.checkRequests();
    try {
      await()
          .atMost(Duration.ofMinutes(1))
          .pollInterval(Duration.ofMillis(500))
          .until(() ->
              node.rest()
                  .get("/api/v1/monitoring/alerts?state=firing")
                  .findValuesAsText("rule")
                  .contains("OriginDown"));
      print("failed disk: OriginDown after %.0f s".formatted(secondsSince(startNanos)));
    } catch (ConditionTimeoutException e) {
      miss("failed disk: no OriginDown after %.0f s".formatted(secondsSince(startNanos)));
    }
    checkPages(node);
    outages.bringOnline(disk);
  }

  private void checkRecovery(AgedStore store) throws Exception {
    var rows = store.countRows();
    double seconds = toSeconds(store.recover());
    print(
        "recover: %.0f s, or %.1f minutes per million versions and parts (target: 2)"
            .formatted(
                seconds,
                seconds / 60 * 1e6 / Objects.requireNonNull(rows.get("segment")).doubleValue()));
    print("start after the recovery: %.1f s".formatted(toSeconds(store.start())));
    assertThat(store.countRows()).isEqualTo(rows);
    store.checkRequests();
    print("all rows and real objects are back: %s".formatted(rows));
  }

  private void printHeap(RunningNode node) throws Exception {
    print("heap after a collection: %d MiB".formatted(node.heapBytes() >> 20));
  }

  private void check(boolean met, String figure) {
    if (met) {
      print(figure);
    } else {
      miss(figure);
    }
  }

  private void miss(String figure) {
    print("MISSED " + figure);
    misses.add(figure);
  }

  private void print(String figure) {
    System.out.printf("aged %5.0f s  %s%n", secondsSince(beginNanos), figure);
  }

  private static double secondsSince(long startNanos) {
    return (double) (System.nanoTime() - startNanos) / 1e9;
  }

  private static double toSeconds(Duration duration) {
    return (double) duration.toMillis() / 1e3;
  }
}
