package io.kintsugi.e2e.pool;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Adds, updates, rebalances and removes origins through REST under client load (B1, C6).
///
/// With `-Dkintsugi.long=true` it applies more load, also drains and replaces an origin, and
/// rebalances about twenty shards. A rebalance rarely finishes while clients write.
@ExtendWith(NodeLogs.class)
@Tag("smoke")
class PoolMembershipIT {
  private static final boolean LONG = Boolean.getBoolean("kintsugi.long");
  private static final Duration TIMEOUT = Duration.ofMinutes(3);
  private static final String BUCKET = "members";
  private static final int INITIAL_OBJECTS = LONG ? 40 : 16;
  private static final int READS = LONG ? 1_000 : 10;
  private static final int WRITES = LONG ? 200 : 3;

  /// Counts only the initial objects, because a write under load may skip a slow origin regardless
  /// of any moves.
  private static final String LOST_SHARD_COUNT =
      "SELECT count(*) FROM lost_shard x JOIN segment s USING (write_id)"
          + " JOIN version v ON v.version_id = s.owner_id"
          + " WHERE s.live AND v.key LIKE 'before/%'";

  private static final String SHARDS_ON_ORIGIN =
      "SELECT count(*) FROM location l JOIN segment s USING (write_id)"
          + " WHERE s.live AND l.state = 'durable' AND l.origin_id = '%s'";

  @TempDir private static Path data;
  @TempDir private static Path disks;
  private RunningNode node;
  private ClientTraffic traffic;

  @BeforeEach
  void start() {
    node = RunningNode.start(data);
    traffic = new ClientTraffic(node, BUCKET, 30, 20_000, 700_000, 300_000);
  }

  @AfterEach
  void stop() {
    traffic.close();
    node.close();
  }

  private static long count(String sql) throws Exception {
    return Long.parseLong(new NodeDatabase(data).query(sql).getFirst());
  }

  private JsonNode get(String path) throws Exception {
    return node.rest().get(path);
  }

  private String placementReason(String origin) throws Exception {
    for (var entry : get("/api/v1/pool/explain?count=6").path("origins")) {
      if (entry.path("id").asText().equals(origin)) {
        return entry.path("reason").asText();
      }
    }
    return "unknown";
  }

  @Test
  @DisplayName("C6: origins are added, updated, rebalanced, replaced and removed under load")
  void membershipChangesUnderLoad() throws Exception {
    try (var store = new NodeS3Client(node.s3Url())) {
      node.rest().put("/api/v1/buckets/" + BUCKET, "{\"layout\":{\"k\":4,\"m\":2}}");
      traffic.prepare(store, INITIAL_OBJECTS);
      node.rest().awaitFullRedundancy();
      traffic.start(LONG ? 2 : 1, 1);
      traffic.await(READS, WRITES);
      traffic.endPhase("baseline");
      add();
      change();
      rebalance();
      if (LONG) {
        drain();
        replace();
      }
      removeByForce();
      traffic.stopAndVerify(store);
      assertThat(node.rest().deepScanIssues()).isEmpty();
    }
  }

  private void add() throws Exception {
    var created =
        node.rest()
            .post(
                "/api/v1/origins",
                "{\"id\":\"disk-9\",\"origin_type\":\"local\",\"path\":\"%s\"}"
                    .formatted(disks.resolve("ninth")));
    assertThat(created.path("marker").asText()).isEqualTo("ours");
    await("writes reach the new origin")
        .atMost(TIMEOUT)
        .until(() -> count(SHARDS_ON_ORIGIN.formatted("disk-9")) > 0);
    traffic.await(READS, WRITES);
    traffic.endPhase("disk-9 added");
  }

  private void change() throws Exception {
    node.rest().patch("/api/v1/origins/disk-9", "{\"write_enabled\":false}");
    assertThat(placementReason("disk-9")).isEqualTo("not_writable");
    traffic.await(READS, WRITES);
    node.rest().patch("/api/v1/origins/disk-9", "{\"write_enabled\":true,\"cost_per_gb\":0.1}");
    assertThat(placementReason("disk-9")).isIn("chosen", "not_needed");
    traffic.endPhase("disk-9 writes disabled and enabled");
  }

  private void rebalance() throws Exception {
    node.rest().post("/api/v1/pool/rebalance", "{\"action\":\"start\"}");
    await("shards move")
        .atMost(TIMEOUT)
        .pollInterval(Duration.ofMillis(100))
        .until(() -> {
          assertThat(count(LOST_SHARD_COUNT)).as("lost shards during the rebalance").isZero();
          var status = get("/api/v1/pool").path("rebalance");
          return LONG
              ? status.path("fill").has("disk-9") && hasProgressed(status)
              : moved(status) > 0;
        });
    traffic.await(READS, WRITES);
    assertThat(moved(get("/api/v1/pool").path("rebalance"))).isPositive();
    node.rest().post("/api/v1/pool/rebalance", "{\"action\":\"cancel\"}");
    traffic.endPhase("rebalanced");
  }

  private static long moved(JsonNode rebalance) {
    return rebalance.path("moved").asLong();
  }

  private static boolean hasProgressed(JsonNode rebalance) {
    return rebalance.path("state").asText().equals("done") || moved(rebalance) > 20;
  }

  private void drain() throws Exception {
    node.rest().post("/api/v1/origins/disk-3/drain", "{\"action\":\"start\"}");
    await("disk-3 is empty")
        .atMost(TIMEOUT)
        .pollInterval(Duration.ofMillis(100))
        .until(() -> {
          assertThat(count(LOST_SHARD_COUNT)).as("lost shards during the drain").isZero();
          return get("/api/v1/origins/disk-3/drain").path("state").asText().equals("drained");
        });
    node.rest().delete("/api/v1/origins/disk-3");
    traffic.endPhase("disk-3 drained and removed");
  }

  /// Replaces a failed disk with an empty one.
  private void replace() throws Exception {
    var originDir = data.resolve("origins/disk-5");
    Files.move(originDir, data.resolve("disk-5.dead"));
    Files.createDirectory(originDir);
    var blank = node.rest().post("/api/v1/origins/disk-5/check", "");
    assertThat(blank.path("marker").asText()).isEqualTo("blank");
    var replaced = node.rest().post("/api/v1/origins/disk-5/replace", "");
    assertThat(replaced.path("marker").asText()).isEqualTo("ours");
    awaitNoLostShards();
    traffic.await(READS, WRITES);
    traffic.endPhase("disk-5 dead and replaced");
    assertThat(count(SHARDS_ON_ORIGIN.formatted("disk-5"))).isPositive();
  }

  private void removeByForce() throws Exception {
    Files.move(data.resolve("origins/disk-4"), data.resolve("disk-4.dead"));
    var rejection = node.rest().expectError("DELETE", "/api/v1/origins/disk-4", 409);
    assertThat(rejection).contains("Drain it first", "lower-protection");
    var removed = node.rest().delete("/api/v1/origins/disk-4?force=true");
    assertThat(removed.path("segments_lost").asLong()).isPositive();
    awaitNoLostShards();
    traffic.await(READS, WRITES);
    traffic.endPhase("disk-4 dead and removed by force");
    assertThat(get("/api/v1/origins").path("origins"))
        .noneMatch(origin -> origin.path("id").asText().equals("disk-4"));
  }

  private static void awaitNoLostShards() {
    await("redundancy restored")
        .atMost(TIMEOUT)
        .pollInterval(Duration.ofMillis(200))
        .until(() -> count(LOST_SHARD_COUNT) == 0);
  }
}
