package io.kintsugi.e2e.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.kintsugi.common.sql.TestPostgres;
import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeRestClient;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.NodeShardFiles;
import io.kintsugi.e2e.support.RunningNode;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Tests that a restart loses no data or progress (A7), and that startup errors are concise.
@ExtendWith(NodeLogs.class)
class RestartIT {
  /// Enough for several partitions: each holds 256 ids and an object uses nine.
  private static final int OBJECTS = 200;

  private static final int OBJECT_BYTES = 140_000;
  private static final int DAMAGE_INTERVAL = 5;
  private static final int SCANNED_BEFORE_KILL = 25;
  private static final int WRITERS = 8;
  private static final String BUCKET = "cursor";

  /// Event loop stalls under 5 s are attributed to the test machine.
  private static final Pattern PAUSE = Pattern.compile("has been blocked for [2-4][0-9]{3} ms");

  @TempDir private static Path data;
  private static RunningNode node;
  private static String startupLog;

  @TempDir private Path scratchDir;

  @BeforeAll
  static void startNode() {
    node = RunningNode.start(data);
    startupLog = String.join("\n", node.outputLines());
  }

  @AfterAll
  static void stopNode() {
    node.close();
  }

  @Test
  void firstStartLogsNoWarnings() {
    assertThat(startupLog.lines())
        .anyMatch(line -> line.contains(" INFO "))
        .filteredOn(line -> !PAUSE.matcher(line).find())
        .noneMatch(line -> line.contains(" WARN ") || line.contains(" ERROR "));
  }

  @Test
  void firstStartLogsOnlyAFewLines() {
    assertThat(startupLog.lines().filter(line -> line.contains(" INFO ")))
        .hasSizeLessThanOrEqualTo(10)
        .noneMatch(line -> line.contains("=null") || line.contains("unreadable"));
  }

  @Test
  @Tag("long")
  void sigtermStopsQuicklyAndKeepsData() throws Exception {
    var body = NodeS3Client.randomBytes(1, 2_000_000);
    try (var store = new NodeS3Client(node.s3Url())) {
      store.createBucket("kept");
      store.put("kept", "object", body);
    }
    node.rest().put("/admin/policy/scan", "{\"bandwidth_limit_mbps\":77}");
    var scanId = node.rest().startScan("Quick");
    var devices = node.rest().awaitScan(scanId).path("devices");
    assertThat(devices).isNotEmpty();
    assertThat(node.terminate()).isLessThan(Duration.ofSeconds(15));
    assertThat(node.exitCode()).isIn(0, 143);
    assertThat(data.resolve("postgres/data/postmaster.pid")).doesNotExist();

    node.restart();
    try (var store = new NodeS3Client(node.s3Url())) {
      assertThat(store.get("kept", "object")).isEqualTo(body);
    }
    assertThat(node.rest().get("/admin/policy/scan").path("bandwidth_limit_mbps").asInt())
        .isEqualTo(77);
    assertThat(node.rest().scan(scanId).path("devices"))
        .as("A15: device checks")
        .isEqualTo(devices);
    assertThat(node.rest().deepScanIssues()).isEmpty();
  }

  @Test
  @DisplayName(
      "A1: a stopped system serves data, stays stopped across a restart and heals once started")
  @Tag("long")
  void stopSuspendsScansAndHealsUntilStart() throws Exception {
    var body = NodeS3Client.randomBytes(2, 1_000_000);
    assertThat(node.rest().post("/admin/system/stop", "").path("status").asText())
        .isEqualTo("Stopped");
    String scanId;
    String healId;
    try (var store = new NodeS3Client(node.s3Url())) {
      store.createBucket("stopped");
      store.put("stopped", "object", body);
      node.rest().awaitFullRedundancy();
      Files.delete(new NodeShardFiles(data).shards("stopped", "object").getFirst());
      assertThat(store.get("stopped", "object")).isEqualTo(body);
      scanId = node.rest().startScan("Deep");
      healId =
          node.rest()
              .post("/admin/heal/request", "{\"bucket\":\"stopped\",\"object\":\"object\"}")
              .path("heal_request_id")
              .asText();

      node.terminate();
      node.restart();
      // Longer than the intervals at which scans and heals look for work.
      await()
          .during(Duration.ofSeconds(3))
          .atMost(Duration.ofMinutes(1))
          .untilAsserted(() -> {
            assertThat(node.rest().scan(scanId).path("reason").asText())
                .isEqualTo("Waiting for the system to be started");
            assertThat(node.rest().get("/admin/heal/" + healId + "/status").path("status").asText())
                .isEqualTo("Queued");
          });
      assertThat(node.rest().get("/status/health").path("status").asText()).isEqualTo("Stopped");
      try (var restarted = new NodeS3Client(node.s3Url())) {
        assertThat(restarted.get("stopped", "object")).isEqualTo(body);
      }
    } finally {
      node.rest().post("/admin/system/start", "{}");
    }
    assertThat(node.rest().awaitHeal(healId).at("/result/success").asBoolean()).isTrue();
    assertThat(node.rest().awaitScan(scanId).path("complete").asBoolean()).isTrue();
    assertThat(node.rest().deepScanIssues()).isEmpty();
  }

  /// A7: damages an already scanned partition while the node is down. The resumed scan must not
  /// report that damage or update the partition's verification time.
  @Test
  void scanAndHealsResumeAfterCrash() throws Exception {
    putObjects();
    var rest = node.rest();
    rest.awaitFullRedundancy();
    rest.put("/admin/policy/heal", "{\"auto_heal_enabled\":false}");
    var objects = new TreeMap<>(new NodeShardFiles(data).shards(BUCKET));
    assertThat(objects).hasSize(OBJECTS);
    var broken = new TreeMap<String, Integer>();
    for (int i = 0; i < OBJECTS; i += DAMAGE_INTERVAL) {
      deleteShard(objects, "object-" + i, broken);
    }
    // Scan one partition at a time, slowly.
    rest.put("/admin/policy/scan", "{\"concurrent_scanners\":1,\"bandwidth_limit_mbps\":3}");
    var id = startScan(rest);
    await("scan finished a partition")
        .atMost(Duration.ofSeconds(60))
        .pollInterval(Duration.ofMillis(50))
        .until(() -> readCheckpoint(id).at("/counters/objects").asInt() >= SCANNED_BEFORE_KILL);
    assertThat(scanned(rest.scan(id))).isBetween(1L, OBJECTS - 1L);
    node.killJvm();

    var checkpointPartition = readCheckpoint(id).path("lastUnit").asText();
    var before = verifiedUpTo(checkpointPartition);
    assertThat(before).isNotEmpty();
    deleteShard(
        objects,
        findKeyInPartition(objects, partition -> partition.compareTo(checkpointPartition) > 0),
        broken);
    // Not expected in the results, because this partition was already scanned.
    deleteShard(
        objects,
        findKeyInPartition(objects, partition -> partition.compareTo(checkpointPartition) <= 0),
        new TreeMap<>());
    node.restart();

    var restarted = node.rest();
    assertThat(scanned(restarted.scan(id))).isBetween(1L, OBJECTS - 1L);
    restarted.put("/admin/policy/scan", "{\"concurrent_scanners\":4,\"bandwidth_limit_mbps\":0}");
    assertRestartClosedPreviousWriteSessions();
    var finalStatus = restarted.awaitScan(id);
    assertThat(finalStatus.path("status").asText()).isEqualTo("Completed");
    assertThat(scanned(finalStatus)).isEqualTo(OBJECTS);
    assertThat(verifiedUpTo(checkpointPartition))
        .as("partitions up to %s are not scanned again", checkpointPartition)
        .isEqualTo(before);
    assertThat(missingShardCounts(id)).isEqualTo(broken);

    restarted.put("/admin/policy/heal", "{\"auto_heal_enabled\":true}");
    restarted.awaitScan(startScan(restarted));
    assertThat(restarted.deepScanIssues()).isEmpty();
    assertThat(new NodeShardFiles(data).shards(BUCKET).values())
        .hasSize(OBJECTS)
        .allSatisfy(shards -> assertThat(shards).hasSize(8));
    try (var store = new NodeS3Client(node.s3Url())) {
      assertThat(store.get(BUCKET, "object-1"))
          .isEqualTo(NodeS3Client.randomBytes(1, OBJECT_BYTES));
    }
  }

  private static void putObjects() throws Exception {
    try (var store = new NodeS3Client(node.s3Url());
        var writers = Executors.newFixedThreadPool(WRITERS)) {
      store.createBucket(BUCKET);
      var puts = new ArrayList<Callable<Boolean>>();
      for (int i = 0; i < OBJECTS; i++) {
        int number = i;
        puts.add(() -> {
          store.put(BUCKET, "object-" + number, NodeS3Client.randomBytes(number, OBJECT_BYTES));
          return true;
        });
      }
      for (var put : writers.invokeAll(puts)) {
        assertThat(put.get()).isTrue();
      }
    }
  }

  private static String startScan(NodeRestClient rest) throws Exception {
    var body =
        """
        {"strategy": {"type": "Full", "mode": "Deep", "scope": {"buckets": ["cursor"]}}}\
        """;
    return rest.post("/admin/scan/start", body).get("scan_id").asText();
  }

  private static long scanned(JsonNode scan) {
    return scan.at("/progress/objects_scanned").asLong();
  }

  private static JsonNode readCheckpoint(String scanId) throws Exception {
    var number = scanId.substring("scan-".length());
    var state =
        new NodeDatabase(data)
            .query("SELECT coalesce(state, '{}') FROM scan WHERE scan_id = " + number)
            .getFirst();
    return new ObjectMapper().readTree(state);
  }

  /// Returns the deep verification times, per origin, of the partitions up to the given one.
  private static List<String> verifiedUpTo(String partition) throws Exception {
    return new NodeDatabase(data)
        .query(
            "SELECT partition_id || ' ' || origin_id || ' ' || at FROM coverage WHERE depth ="
                + " 'deep' AND partition_id <= "
                + Integer.parseInt(partition, 16)
                + " ORDER BY partition_id, origin_id");
  }

  /// Deletes one shard of an object and counts it in `broken`.
  private static void deleteShard(
      Map<String, List<Path>> objects, String key, Map<String, Integer> broken) throws Exception {
    Files.delete(objects.getOrDefault(key, List.of()).removeFirst());
    broken.merge(key, 1, Integer::sum);
  }

  private static String findKeyInPartition(
      Map<String, List<Path>> objects, Predicate<String> filter) {
    return objects.entrySet().stream()
        .filter(object -> filter.test(NodeShardFiles.partition(object.getValue().getFirst())))
        .map(Map.Entry::getKey)
        .findFirst()
        .orElseThrow();
  }

  /// Returns the number of missing shards that the scan reported per object.
  private static Map<String, Integer> missingShardCounts(String scanId) throws Exception {
    var number = scanId.substring("scan-".length());
    var missing = new TreeMap<String, Integer>();
    for (var row :
        new NodeDatabase(data)
            .query(
                "SELECT object || ' ' || substring(description FROM '[0-9]+') FROM scan_issue"
                    + " WHERE description LIKE 'Missing%' AND scan_id = "
                    + number)) {
      var fields = row.split(" ", -1);
      missing.merge(fields[0], Integer.parseInt(fields[1]), Integer::sum);
    }
    return missing;
  }

  private static void assertRestartClosedPreviousWriteSessions() throws Exception {
    try (var store = new NodeS3Client(node.s3Url())) {
      store.createBucket("lives");
      store.put("lives", "after", NodeS3Client.randomBytes(2, 300_000));
    }
    assertThat(
            new NodeDatabase(data)
                .query(
                    "SELECT count(DISTINCT process_instance_id) FROM write_session"
                        + " WHERE closed IS NULL AND holder LIKE '%/object'"))
        .containsExactly("1");
  }

  @Test
  void reportsUnknownFlag() throws Exception {
    var result =
        RunningNode.runExpectingFailure(scratchDir, "--data", data.toString(), "--no-such-flag");
    assertThat(result.exitCode()).isEqualTo(2);
    assertOneLine(result, "--no-such-flag");
  }

  @Test
  void reportsUnknownConfigKey() throws Exception {
    Files.writeString(scratchDir.resolve("kintsugi.toml"), "[server]\nhttp_prot = 1\n");
    var result = RunningNode.runExpectingFailure(scratchDir, "--data", data.toString());
    assertThat(result.exitCode()).isEqualTo(1);
    assertOneLine(result, "http_prot");
  }

  @Test
  @Tag("long")
  void reportsPortInUse() throws Exception {
    var fresh = scratchDir.resolve("data");
    TestPostgres.installTemplate(fresh);
    try (var taken = new ServerSocket(0, 1, InetAddress.ofLiteral("127.0.0.1"))) {
      var port = Integer.toString(taken.getLocalPort());
      var result =
          RunningNode.runExpectingFailure(
              scratchDir, "--data", fresh.toString(), "--http-port", port, "--s3-port", "0");
      assertThat(result.exitCode()).isEqualTo(1);
      assertOneLine(result, port);
      assertThat(fresh.resolve("postgres/data/postmaster.pid")).doesNotExist();
    }
  }

  @Test
  void reportsDataDirectoryInUse() throws Exception {
    var result =
        RunningNode.runExpectingFailure(
            scratchDir, "--data", data.toString(), "--http-port", "0", "--s3-port", "0");
    assertThat(result.exitCode()).isEqualTo(1);
    assertOneLine(result, data.getFileName().toString());
    assertThat(node.rest().get("/status/health").path("version").asText()).isNotEmpty();
  }

  /// Asserts a single error line and no stack trace. Log lines are ignored.
  private static void assertOneLine(RunningNode.ExitResult result, String expectedText) {
    var errorLines = result.lines().stream().filter(line -> line.startsWith("kintsugi: ")).toList();
    assertThat(errorLines)
        .as(String.join("\n", result.lines()))
        .singleElement()
        .asString()
        .contains(expectedText);
    assertThat(result.lines()).noneMatch(line -> line.startsWith("\tat "));
  }
}
