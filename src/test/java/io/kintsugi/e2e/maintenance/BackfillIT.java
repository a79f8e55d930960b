package io.kintsugi.e2e.maintenance;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.OutageSimulator;
import io.kintsugi.e2e.support.RunningNode;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Tests that shards on an origin that stays down are rebuilt elsewhere, and that the extra copies
/// are trimmed when it returns.
@ExtendWith(NodeLogs.class)
@Tag("long")
class BackfillIT {
  private static final Duration TIMEOUT = OutageSimulator.TIMEOUT;
  private static final int LARGE_BYTES = 300_000;
  private static final int SMALL_BYTES = 20_000;
  private static final int OBJECTS = 6;
  private static final String BUCKET = "away";
  private static final String WIDE_BUCKET = "wide";

  /// Counts shards that have no copy outside the given origin.
  private static final String SHARDS_WITHOUT_OTHER_COPY =
      """
      SELECT count(*) FROM segment s CROSS JOIN LATERAL generate_series(0, s.k + s.m - 1) AS i
       WHERE s.live AND s.k = %d AND NOT EXISTS (
         SELECT FROM location l WHERE l.write_id = s.write_id AND l.shard_index = i
            AND l.state = 'durable' AND l.origin_id <> '%s')
      """;

  /// Excludes the wide bucket, which has no spare failure domain.
  private static final String SHARDS_ON_DISK_3 =
      "SELECT count(*) FROM location l JOIN segment s USING (write_id)"
          + " WHERE s.live AND s.k <> 6 AND l.origin_id = 'disk-3'";

  private static final String DUPLICATE_SHARDS =
      "SELECT count(*) FROM (SELECT 1 FROM location l JOIN segment s USING (write_id) WHERE s.live"
          + " GROUP BY l.write_id, l.shard_index HAVING count(*) > 1) x";

  @TempDir private static Path data;
  private static RunningNode node;
  private static OutageSimulator outages;

  @BeforeAll
  static void startNode() throws Exception {
    node = RunningNode.start(data);
    outages = new OutageSimulator(node);
    var rest = node.rest();
    rest.put("/api/v1/buckets/" + BUCKET, "{\"layout\":{\"k\":4,\"m\":2}}");
    rest.put("/admin/policy/heal", "{\"rebuild_after\":\"2s\"}");
  }

  @AfterAll
  static void stopNode() {
    node.close();
  }

  private static void put(NodeS3Client store, String bucket) {
    for (int i = 0; i < OBJECTS; i++) {
      store.put(bucket, "large-" + i, NodeS3Client.randomBytes(i, LARGE_BYTES));
      store.put(bucket, "small-" + i, NodeS3Client.randomBytes(100 + i, SMALL_BYTES));
    }
  }

  private static void assertAllReadable(NodeS3Client store, String bucket) {
    for (int i = 0; i < OBJECTS; i++) {
      assertThat(store.get(bucket, "large-" + i))
          .isEqualTo(NodeS3Client.randomBytes(i, LARGE_BYTES));
      assertThat(store.get(bucket, "small-" + i))
          .isEqualTo(NodeS3Client.randomBytes(100 + i, SMALL_BYTES));
    }
  }

  @Test
  @DisplayName(
      "Shards of an out origin are rebuilt in spare domains, serve reads and are trimmed later")
  void backfillsDuringOutageAndTrimsAfterReturn() throws Exception {
    try (var store = new NodeS3Client(node.s3Url())) {
      put(store, BUCKET);
      node.rest().awaitFullRedundancy();
      long lost = outages.count(SHARDS_ON_DISK_3);
      assertThat(lost).isPositive();
      outages.takeOffline("disk-3");
      outages.awaitState("disk-3", "out");
      outages.awaitZero(SHARDS_WITHOUT_OTHER_COPY.formatted(4, "disk-3"));
      outages.awaitZero(SHARDS_WITHOUT_OTHER_COPY.formatted(1, "disk-3"));
      assertThat(outages.count(DUPLICATE_SHARDS)).isEqualTo(lost);
      // Redundancy is restored, so two more origins may fail.
      outages.takeOffline("disk-1");
      outages.takeOffline("disk-2");
      assertAllReadable(store, BUCKET);
      outages.bringOnline("disk-1");
      outages.bringOnline("disk-2");
      outages.bringOnline("disk-3");
      for (var origin : List.of("disk-1", "disk-2", "disk-3")) {
        outages.awaitState(origin, "here");
      }
      outages.awaitZero(DUPLICATE_SHARDS);
      outages.awaitZero("SELECT count(*) FROM heal_task WHERE state = 'open'");
      assertAllReadable(store, BUCKET);
      assertThat(node.rest().deepScanIssues()).isEmpty();
      assertThat(outages.count(SHARDS_ON_DISK_3))
          .as("the original copies are retained")
          .isEqualTo(lost);
    }
  }

  @Test
  @DisplayName("Shards of an out origin are rebuilt even if it can still read them")
  void backfillsUnhealthyOriginThatStillReads() throws Exception {
    var rest = node.rest();
    var health = "/api/v1/origins/disk-3/health";
    try (var store = new NodeS3Client(node.s3Url())) {
      put(store, BUCKET);
      rest.awaitFullRedundancy();
      assertThat(outages.count(SHARDS_ON_DISK_3)).isPositive();

      rest.post(health, "{\"state\":\"unhealthy\",\"for\":\"1h\"}");
      outages.awaitState("disk-3", "out");
      outages.awaitZero(SHARDS_WITHOUT_OTHER_COPY.formatted(4, "disk-3"));
      outages.awaitZero(SHARDS_WITHOUT_OTHER_COPY.formatted(1, "disk-3"));

      rest.post(health, "{\"state\":\"measured\"}");
      outages.awaitState("disk-3", "here");
      outages.awaitZero("SELECT count(*) FROM heal_task WHERE state = 'open'");
      assertAllReadable(store, BUCKET);
      assertThat(rest.deepScanIssues()).isEmpty();
    }
  }

  @Test
  @DisplayName("An origin marked lost is rebuilt immediately, or NO_SPARE_DOMAIN is reported")
  void reportsMissingSpareDomain() throws Exception {
    var rest = node.rest();
    rest.put("/admin/policy/heal", "{\"rebuild_after\":\"never\"}");
    try (var store = new NodeS3Client(node.s3Url())) {
      store.createBucket(WIDE_BUCKET);
      store.put(WIDE_BUCKET, "k", NodeS3Client.randomBytes(9, LARGE_BYTES));
      rest.awaitFullRedundancy();
      outages.takeOffline("disk-5");
      outages.awaitState("disk-5", "down");
      rest.post("/api/v1/origins/disk-5/mark-lost", "");
      outages.awaitState("disk-5", "lost");
      await("health error raised")
          .atMost(TIMEOUT)
          .untilAsserted(() -> {
            var health = rest.get("/status/health").at("/subsystems/heal");
            assertThat(health.path("error_message").asText()).startsWith("NO_SPARE_DOMAIN");
          });
      assertThat(rest.get("/api/v1/outages").path("blocked_by").asText())
          .isEqualTo("NO_SPARE_DOMAIN");
      assertThat(rest.get("/status/health").path("status").asText()).isEqualTo("Degraded");
      assertThat(store.get(WIDE_BUCKET, "k")).isEqualTo(NodeS3Client.randomBytes(9, LARGE_BYTES));
      assertThat(outages.count(SHARDS_WITHOUT_OTHER_COPY.formatted(6, "disk-5"))).isEqualTo(1);
      outages.bringOnline("disk-5");
      rest.put("/admin/policy/heal", "{\"rebuild_after\":\"1s\"}");
      outages.awaitState("disk-5", "here");
      await("health error cleared")
          .atMost(TIMEOUT)
          .untilAsserted(() ->
              assertThat(rest.get("/status/health").at("/subsystems/heal/error_message").isNull())
                  .isTrue());
      assertThat(List.of(rest.deepScanIssues())).containsExactly(List.of());
    }
    rest.put("/admin/policy/heal", "{\"rebuild_after\":\"2s\"}");
  }
}
