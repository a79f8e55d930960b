package io.kintsugi.e2e.pool;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.core.format.Cid;
import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeRestClient;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.OutageSimulator;
import io.kintsugi.e2e.support.RunningNode;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.services.s3.model.S3Exception;

/// Tests pool statistics, placement strategies and read routing on a real node (B1, B3, B6, C1 to
/// C5).
@ExtendWith(NodeLogs.class)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class PoolIT {
  private static final Duration TIMEOUT = Duration.ofSeconds(60);
  private static final byte[] EMPTY_BODY = {};
  private static final int DISKS = 5;
  private static final int LARGE = 400_000;
  private static final int SMALL = 9_000;

  @TempDir private static Path data;
  private static RunningNode node;
  private static NodeS3Client store;
  private static NodeRestClient rest;

  @BeforeAll
  static void startNode() {
    node = RunningNode.start(data, "--origins", Integer.toString(DISKS));
    store = new NodeS3Client(node.s3Url());
    rest = node.rest();
  }

  @AfterAll
  static void stopNode() {
    store.close();
    node.close();
  }

  private static void createBucket(String name, String strategy, int k, int m) throws Exception {
    rest.put(
        "/api/v1/buckets/" + name,
        "{\"strategy\":\"%s\",\"layout\":{\"k\":%d,\"m\":%d}}".formatted(strategy, k, m));
  }

  /// Returns the origin of each shard, ordered by shard index.
  private static List<String> shardOrigins(String bucket, String key) throws Exception {
    return new NodeDatabase(data)
        .query(
            "SELECT l.origin_id FROM location l JOIN segment s USING (write_id)"
                + " JOIN version v ON v.version_id = s.owner_id JOIN bucket b USING (bucket_id)"
                + " WHERE s.live AND l.state = 'durable' AND b.name = '%s' AND v.key = '%s'"
                    .formatted(bucket, key)
                + " ORDER BY l.shard_index");
  }

  private static void patchOrigin(String origin, String body) throws Exception {
    rest.patch("/api/v1/origins/" + origin, body);
  }

  private static HttpResponse<byte[]> call(String method, String cid, byte[] body)
      throws Exception {
    var request =
        HttpRequest.newBuilder(URI.create(node.httpUrl() + "/api/v1/blocks/" + cid))
            .method(method, BodyPublishers.ofByteArray(body))
            .build();
    try (var http = HttpClient.newHttpClient()) {
      return http.send(request, BodyHandlers.ofByteArray());
    }
  }

  @Test
  @Order(1)
  @DisplayName("test_pool_stats")
  void reportsPoolStatistics() throws Exception {
    var before = rest.get("/api/v1/pool/stats");
    assertThat(before.path("total_backends").asInt()).isEqualTo(DISKS);
    assertThat(before.path("healthy_backends").asInt()).isEqualTo(DISKS);
    patchOrigin("disk-1", "{\"capacity\":\"1GB\",\"cost_per_gb\":0.023}");
    var stats = rest.get("/api/v1/origins/disk-1/stats");
    assertThat(stats.path("capacity").asLong()).isEqualTo(1_000_000_000);
    var pool = rest.get("/api/v1/pool/stats");
    assertThat(pool.path("avg_cost_per_gb").asDouble()).isEqualTo(0.023 / DISKS);
    long measured = before.path("total_capacity").asLong();
    assertThat(pool.path("total_capacity").asLong()).isLessThan(measured);
    patchOrigin("disk-1", "{\"capacity\":0,\"cost_per_gb\":0}");
    assertDefaults(rest.get("/api/v1/pool"));
  }

  private static void assertDefaults(JsonNode pool) {
    assertThat(pool.path("strategy").asText()).isEqualTo("RoundRobin");
    assertThat(pool.path("replication_factor").asInt()).isEqualTo(1);
    assertThat(pool.path("health_check_interval_seconds").asInt()).isEqualTo(30);
    assertThat(pool.path("auto_failover").asBoolean()).isTrue();
    assertThat(pool.path("min_healthy_backends").asInt()).isEqualTo(1);
    var backend = pool.path("backends").get(1);
    assertThat(backend.path("priority").asInt()).isEqualTo(100);
    assertThat(backend.path("capacity").asLong()).isZero();
    assertThat(backend.path("cost_per_gb").asDouble()).isZero();
    assertThat(backend.path("size_threshold").isNull()).isTrue();
    assertThat(backend.path("healthy").asBoolean()).isTrue();
    assertThat(backend.path("read_enabled").asBoolean()).isTrue();
    assertThat(backend.path("write_enabled").asBoolean()).isTrue();
    assertThat(backend.path("used").asLong()).isZero();
  }

  @Test
  @Order(2)
  @DisplayName("test_pool_basic")
  void blockRoundTrips() throws Exception {
    var bytes = "test data".getBytes(StandardCharsets.UTF_8);
    var cid = Cid.of(ByteBuffer.wrap(bytes)).toBase32();
    assertThat(call("HEAD", cid, EMPTY_BODY).statusCode()).isEqualTo(404);
    assertThat(call("PUT", cid, bytes).statusCode()).isEqualTo(201);
    assertThat(call("HEAD", cid, EMPTY_BODY).statusCode()).isEqualTo(200);
    assertThat(call("GET", cid, EMPTY_BODY).body()).isEqualTo(bytes);
    assertThat(rest.get("/api/v1/pool/stats").path("total_writes").asLong()).isPositive();
  }

  @Test
  @Order(3)
  @DisplayName("test_pool_replicated")
  void replicatedStrategyWritesToEveryOrigin() throws Exception {
    createBucket("everywhere", "Replicated", 3, 2);
    var all = new String[] {"disk-1", "disk-2", "disk-3", "disk-4", "disk-5"};
    for (int size : new int[] {SMALL, LARGE}) {
      store.put("everywhere", "k" + size, NodeS3Client.randomBytes(size, size));
      // A slow disk receives its replica shortly afterwards.
      await("a replica on every origin")
          .atMost(TIMEOUT)
          .untilAsserted(() ->
              assertThat(shardOrigins("everywhere", "k" + size)).containsExactlyInAnyOrder(all));
    }
    var outages = new OutageSimulator(node);
    for (int disk = 2; disk <= DISKS; disk++) {
      outages.takeOffline("disk-" + disk);
    }
    for (int size : new int[] {SMALL, LARGE}) {
      assertThat(store.get("everywhere", "k" + size))
          .isEqualTo(NodeS3Client.randomBytes(size, size));
    }
    rest.patch("/api/v1/pool?accept_risk=writes-stop", "{\"replication_factor\":3}");
    outages.bringOnline("disk-2");
    for (int size : new int[] {SMALL, LARGE}) {
      assertThat(expectPutRejected("everywhere", size)).contains("3 durable replicas are required");
    }
    outages.bringOnline("disk-3");
    store.put("everywhere", "three", NodeS3Client.randomBytes(3, LARGE));
    assertThat(shardOrigins("everywhere", "three"))
        .containsExactlyInAnyOrder("disk-1", "disk-2", "disk-3");
    outages.bringOnline("disk-4");
    outages.bringOnline("disk-5");
    rest.patch("/api/v1/pool", "{\"replication_factor\":1}");
    assertThat(rest.deepScanIssues()).isEmpty();
  }

  private static String expectPutRejected(String bucket, int size) {
    try {
      store.put(bucket, "refused", NodeS3Client.randomBytes(size, size));
    } catch (S3Exception e) {
      assertThat(e.statusCode()).isEqualTo(503);
      return String.valueOf(e.getMessage());
    }
    throw new AssertionError("The write was accepted");
  }

  @Test
  @Order(4)
  @DisplayName("C1: ConsistentHash placement is stable and only moves keys to a new origin")
  void consistentHashPlacementIsStable() throws Exception {
    createBucket("by-key", "ConsistentHash", 1, 1);
    int keys = 30;
    var before = new ArrayList<List<String>>();
    for (int i = 0; i < keys; i++) {
      before.add(put("by-key", i));
    }
    assertThat(new HashSet<>(before)).as("distinct placements").hasSizeGreaterThan(DISKS);
    for (int i = 0; i < keys; i++) {
      assertThat(put("by-key", i)).isEqualTo(before.get(i));
    }
    var created =
        rest.post(
            "/api/v1/origins",
            "{\"id\":\"disk-6\",\"origin_type\":\"local\",\"path\":\"%s\"}"
                .formatted(data.resolve("origins/disk-6")));
    assertThat(created.path("id").asText()).isEqualTo("disk-6");
    int moved = 0;
    for (int i = 0; i < keys; i++) {
      var current = put("by-key", i);
      var stayed = new ArrayList<>(current);
      if (stayed.remove("disk-6")) {
        moved++;
      }
      assertThat(before.get(i)).containsAll(stayed);
    }
    assertThat(moved).as("keys with a copy on the new disk").isBetween(1, keys - 10);
  }

  private static List<String> put(String bucket, int number) throws Exception {
    int size = number % 2 == 0 ? SMALL : LARGE;
    store.put(bucket, "key-" + number, NodeS3Client.randomBytes(number, size));
    return shardOrigins(bucket, "key-" + number);
  }

  @Test
  @Order(5)
  @DisplayName("test_route_by_priority")
  void readsPreferHighestPriority() throws Exception {
    createBucket("first", "RoundRobin", 1, 1);
    patchOrigin("disk-1", "{\"priority\":1}");
    patchOrigin("disk-2", "{\"priority\":2}");
    store.put("first", "k", NodeS3Client.randomBytes(1, LARGE));
    assertThat(shardOrigins("first", "k")).containsExactlyInAnyOrder("disk-1", "disk-2");
    awaitReadsFrom("disk-1", "disk-2");
  }

  @Test
  @Order(6)
  @DisplayName("test_select_skips_unhealthy")
  void readsSkipUnhealthyOrigin() throws Exception {
    rest.post("/api/v1/origins/disk-1/health", "{\"state\":\"unhealthy\",\"for\":\"10m\"}");
    awaitReadsFrom("disk-2", "disk-1");
    rest.post("/api/v1/origins/disk-1/health", "{\"state\":\"measured\"}");
  }

  /// Origin state reaches the read path asynchronously.
  private static void awaitReadsFrom(String origin, String other) {
    await("reads from " + origin)
        .atMost(TIMEOUT)
        .untilAsserted(() -> {
          long originReads = reads(origin);
          long otherReads = reads(other);
          for (int i = 0; i < 5; i++) {
            assertThat(store.get("first", "k")).isEqualTo(NodeS3Client.randomBytes(1, LARGE));
          }
          assertThat(reads(origin) - originReads).isGreaterThanOrEqualTo(5);
          assertThat(reads(other) - otherReads).isZero();
        });
  }

  private static long reads(String origin) throws Exception {
    return rest.get("/api/v1/origins/" + origin + "/stats").path("reads").asLong();
  }

  @Test
  @Order(7)
  @DisplayName("test_failover_to_backup")
  void readsFailOverToBackup() throws Exception {
    var outages = new OutageSimulator(node);
    Files.move(outages.originDir("disk-1"), data.resolve("disk-1.away"));
    assertThat(store.get("first", "k")).isEqualTo(NodeS3Client.randomBytes(1, LARGE));
    outages.bringOnline("disk-1");
    assertThat(store.get("first", "k")).isEqualTo(NodeS3Client.randomBytes(1, LARGE));
  }

  private static final String[] REPLICATED_KEYS = {"k" + SMALL, "k" + LARGE, "three"};

  @Test
  @Order(8)
  @DisplayName("C1: existing replicated objects are copied to a new origin")
  void replicatesExistingObjectsToNewOrigin() throws Exception {
    // Otherwise origins that were down are not used for five minutes.
    rest.put("/admin/policy/heal", "{\"rebuild_after\":\"1s\"}");
    for (var key : REPLICATED_KEYS) {
      await(key + " on all disks")
          .atMost(TIMEOUT)
          .pollInterval(Duration.ofMillis(100))
          .untilAsserted(() -> assertThat(shardOrigins("everywhere", key)).hasSize(DISKS + 1));
    }
    assertIntact();
  }

  private static void assertIntact() {
    assertThat(store.get("everywhere", "k" + SMALL))
        .isEqualTo(NodeS3Client.randomBytes(SMALL, SMALL));
    assertThat(store.get("everywhere", "k" + LARGE))
        .isEqualTo(NodeS3Client.randomBytes(LARGE, LARGE));
    assertThat(store.get("everywhere", "three")).isEqualTo(NodeS3Client.randomBytes(3, LARGE));
  }

  @Test
  @Order(9)
  @DisplayName("C6, C3: a drain drops surplus replicas but never goes below replication_factor")
  void drainRespectsReplicationFactor() throws Exception {
    rest.patch("/api/v1/pool?accept_risk=writes-stop", "{\"replication_factor\":6}");
    rest.post("/api/v1/origins/disk-6/drain?accept_risk=writes-stop", "{\"action\":\"start\"}");
    await("only replicated segments remain")
        .atMost(TIMEOUT)
        .pollInterval(Duration.ofMillis(100))
        .untilAsserted(() -> {
          var drain = rest.get("/api/v1/origins/disk-6/drain");
          assertThat(drain.path("segments_left").asInt()).isEqualTo(REPLICATED_KEYS.length);
        });
    rest.patch("/api/v1/pool", "{\"replication_factor\":5}");
    await("disk-6 is empty")
        .atMost(TIMEOUT)
        .pollInterval(Duration.ofMillis(100))
        .until(() ->
            rest.get("/api/v1/origins/disk-6/drain").path("state").asText().equals("drained"));
    for (var key : REPLICATED_KEYS) {
      assertThat(shardOrigins("everywhere", key)).hasSize(DISKS).doesNotContain("disk-6");
    }
    assertThat(rest.delete("/api/v1/origins/disk-6").path("segments_lost").asLong()).isZero();
    assertIntact();
    assertThat(rest.deepScanIssues()).isEmpty();
  }
}
