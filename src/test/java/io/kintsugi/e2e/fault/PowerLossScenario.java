package io.kintsugi.e2e.fault;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.filesystem.OwnerOnlyFiles;
import io.kintsugi.core.format.WriteId;
import io.kintsugi.e2e.fault.PowerCutDisks.FileSystem;
import io.kintsugi.e2e.support.ExpectedCredentials;
import io.kintsugi.e2e.support.ExpectedObjects;
import io.kintsugi.e2e.support.ExpectedObjects.Content;
import io.kintsugi.e2e.support.ExpectedVersions;
import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeRestClient;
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
import java.util.HashSet;
import java.util.List;
import java.util.Random;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;
import software.amazon.awssdk.core.exception.SdkClientException;

/// Cuts the power of a busy node, and checks the guarantees of [CrashPointsIT] after each cut. See
/// docs/design/fault-testing.md.
@ExtendWith(NodeLogs.class)
class PowerLossScenario {
  private static final int CUTS = Integer.getInteger("kintsugi.power.cuts", 50);
  private static final long SEED = Long.getLong("kintsugi.seed", 1);
  private static final String BUCKET = "power";
  private static final int CLIENTS = 4;
  private static final int SMALL_KEYS = 12;
  private static final int LARGE_KEYS = 3;
  private static final int CUTS_PER_DATABASE_LOSS = 5;
  private static final Duration TIMEOUT = Duration.ofMinutes(3);

  /// What the node has just done when the power fails.
  private enum Trigger {
    WRITE,
    HEAL,
    COLLECTION,
    COMPACTION
  }

  @TempDir private Path directory;
  private final ExpectedObjects objects = new ExpectedObjects(BUCKET);
  private final ExpectedVersions versions = new ExpectedVersions();
  private final ExpectedCredentials credentials = new ExpectedCredentials();
  private final Set<WriteId> damagedAttempts = new HashSet<>();
  private final AtomicInteger acknowledged = new AtomicInteger();
  private boolean rebuilt;

  @ParameterizedTest(name = "database on {0}")
  @EnumSource
  void powerCutLosesNothingThatWasAcknowledged(FileSystem dataFileSystem) throws Exception {
    var random = new Random(2 * SEED + (dataFileSystem == FileSystem.XFS ? 1 : 0));
    try (var disks = new PowerCutDisks(directory, dataFileSystem);
        var node = RunningNode.beginFirstStart(disks.data(), "--verticles", writeVerticles())) {
      node.awaitReady();
      try (var store = new NodeS3Client(node.s3Url())) {
        store.createBucket(BUCKET);
        store.createBucket(ExpectedVersions.BUCKET);
        versions.populate(store.client(), random);
      }
      for (int cut = 1; cut <= Math.ceilDiv(CUTS, FileSystem.values().length); cut++) {
        var trigger = Trigger.values()[(cut - 1) % Trigger.values().length];
        boolean losesDatabase = cut % CUTS_PER_DATABASE_LOSS == 0;
        System.out.printf(
            "%s cut %d after a %s%s: ",
            dataFileSystem, cut, trigger, losesDatabase ? ", database lost" : "");
        cutUnderLoad(disks, node, trigger, random);
        var cutAt = Instant.now();
        long inFlight = objects.unacknowledgedCount();
        restart(node, losesDatabase);
        int orphans = verify(node, cutAt);
        System.out.printf(
            "%d writes acknowledged, %d in flight, %d orphans, verified in %d s%n",
            acknowledged.getAndSet(0),
            inFlight,
            orphans,
            Duration.between(cutAt, Instant.now()).toSeconds());
      }
    }
  }

  /// Garbage is due after a second, but is collected only on request.
  private String writeVerticles() throws IOException {
    var config = new JsonObject(RunningNode.verticlesWithoutAnalytics());
    var verticles = config.getJsonObject("verticles");
    verticles
        .getJsonObject("catalog")
        .put(
            "config",
            JsonObject.of("graceMillis", 1_000, "orphanGraceMillis", 1_000, "leaseMillis", 15_000));
    verticles
        .getJsonObject("gc")
        .put("config", JsonObject.of("initialDelayMillis", 600_000, "periodMillis", 600_000));
    return Files.writeString(directory.resolve("verticles.json"), config.encode()).toString();
  }

  private void cutUnderLoad(PowerCutDisks disks, RunningNode node, Trigger trigger, Random random)
      throws Exception {
    var rest = node.rest();
    var database = new NodeDatabase(disks.data());
    Callable<Long> heals =
        () -> Long.valueOf(database.query("SELECT completed FROM heal_count").getFirst());
    long healsBefore = heals.call();
    try (var store = new NodeS3Client(node.s3Url());
        var threads = Executors.newCachedThreadPool()) {
      if (trigger == Trigger.HEAL) {
        // The clients may replace every other damaged object before the scan reaches it.
        objects.put(store, "untouched", new Content(random.nextLong(), List.of(300_000)));
        damagedAttempts.addAll(ShardDamageInjector.inject(disks.data(), 4));
        disks.syncAll();
      }
      var clients = new ArrayList<Future<?>>();
      for (int client = 0; client < CLIENTS; client++) {
        var prefix = "client-" + client + "/";
        var own = new Random(random.nextLong());
        clients.add(threads.submit(() -> writeUntilCut(store, prefix, own)));
      }
      try {
        int writes = 30 + random.nextInt(50);
        awaitCondition("acknowledged writes", () -> acknowledged.get() >= writes);
        versions.change(store.client(), random);
        credentials.change(node, random);
        switch (trigger) {
          case WRITE -> {}
          case HEAL -> {
            rest.startScan("Deep");
            awaitCondition("a heal", () -> heals.call() > healsBefore);
          }
          case COLLECTION -> collectUntilIncreased(rest, "collected_files");
          case COMPACTION -> collectUntilIncreased(rest, "compacted_records");
        }
        assertThat(clients).as("clients that ended before the cut").noneMatch(Future::isDone);
        disks.cut(node, random);
      } finally {
        node.killJvm();
        for (var client : clients) {
          client.get();
        }
      }
    }
  }

  private static void collectUntilIncreased(NodeRestClient rest, String counter) throws Exception {
    Callable<Long> total =
        () -> rest.get("/api/v1/gc").findValues(counter).stream().mapToLong(n -> n.asLong()).sum();
    long before = total.call();
    awaitCondition(
        counter,
        () -> {
          rest.post("/api/v1/gc/run", "{}");
          return total.call() > before;
        });
  }

  private static void awaitCondition(String what, Callable<Boolean> condition) {
    await(what).atMost(TIMEOUT).pollInterval(Duration.ofMillis(50)).until(condition);
  }

  /// An error response fails the test; only a lost connection ends a client.
  private void writeUntilCut(NodeS3Client store, String prefix, Random random) {
    try {
      while (true) {
        write(store, prefix, random);
        acknowledged.incrementAndGet();
      }
    } catch (SdkClientException e) {
      // The power has failed.
    }
  }

  private void write(NodeS3Client store, String prefix, Random random) {
    var small = prefix + "small-" + random.nextInt(SMALL_KEYS);
    var large = prefix + "large-" + random.nextInt(LARGE_KEYS);
    long seed = random.nextLong();
    int choice = random.nextInt(100);
    if (choice < 55) {
      objects.put(store, small, new Content(seed, List.of(random.nextInt(100_000))));
    } else if (choice < 72) {
      objects.delete(store, choice < 67 ? small : large);
    } else if (choice < 94) {
      objects.put(store, large, new Content(seed, List.of(140_000 + random.nextInt(800_000))));
    } else if (choice < 97) {
      // Shards of this size are written with direct I/O, in chunks of both sizes.
      objects.put(store, large, new Content(seed, List.of(19_500_000)));
    } else {
      objects.multipart(store, large, new Content(seed, List.of(5 << 20, 300_000)));
    }
  }

  /// A power cut alone must never make the node replace its database, which would hide the loss of
  /// commits behind a rebuild from the journal.
  private void restart(RunningNode node, boolean losesDatabase) throws Exception {
    if (losesDatabase) {
      OwnerOnlyFiles.deleteRecursively(node.data().resolve("postgres/data"));
      rebuilt = true;
    }
    node.restart();
    var rest = node.rest();
    await("a catalog in service")
        .atMost(TIMEOUT)
        .ignoreExceptions()
        .untilAsserted(() -> {
          var catalog = rest.get("/admin/catalog");
          assertThat(catalog.path("state").asText()).as("%s", catalog).isEqualTo("ready");
          assertThat(rest.readiness()).contains("\"ready\"");
        });
    try (var entries = Files.list(node.data().resolve("postgres"))) {
      assertThat(entries.map(entry -> entry.getFileName().toString()))
          .as("databases that the node has replaced")
          .noneMatch(name -> name.startsWith("set-aside"));
    }
  }

  /// Scans before it reads, because a read would have a lost shard healed without a trace.
  private int verify(RunningNode node, Instant cutAt) throws Exception {
    var database = new NodeDatabase(node.data());
    var rest = node.rest();
    rest.awaitFullRedundancy(TIMEOUT);
    var stillDamaged = segmentsWithInjectedDamage(database);
    var damage = scanForDamage(rest, database);
    assertThat(damage)
        .as("damage that the test did not inject")
        .allMatch(issue -> stillDamaged.contains(issue.split(" ", 2)[0]));
    if (!damage.isEmpty()) {
      assertThat(scanForDamage(rest, database)).as("damage after the heals").isEmpty();
    }
    try (var store = new NodeS3Client(node.s3Url())) {
      assertThat(objects.findMismatches(store)).as("objects").isEmpty();
      versions.assertMatches(store.client());
    }
    credentials.assertMatches(node);
    assertThat(database.query(BucketUsageAudit.MISMATCHES)).as("usage counters").isEmpty();
    var audit = OriginFileAudit.run(node.data(), cutAt, rebuilt);
    assertThat(audit.leakedFiles()).as("leaked files").isEmpty();
    return audit.orphans();
  }

  /// Returns the write id and description of each issue. Interrupted writes leave orphans.
  private static List<String> scanForDamage(NodeRestClient rest, NodeDatabase database)
      throws Exception {
    rest.deepScanIssues();
    return database.query(
        "SELECT write_id || ' ' || description FROM scan_issue WHERE type NOT ILIKE 'orphan%'"
            + " AND scan_id = (SELECT max(scan_id) FROM scan)");
  }

  private List<String> segmentsWithInjectedDamage(NodeDatabase database) throws Exception {
    return database
        .query(
            "SELECT replace(write_id || ' ' || attempt_id, '-', '') FROM location"
                + " WHERE shard_index = 0")
        .stream()
        .map(row -> row.split(" ", 2))
        .filter(ids -> damagedAttempts.contains(WriteId.parse(ids[1])))
        .map(ids -> ids[0])
        .toList();
  }
}
