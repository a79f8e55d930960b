package io.kintsugi.e2e.pool;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Kills a node while an origin is being drained (C6).
@ExtendWith(NodeLogs.class)
class DrainCrashIT {
  private static final Duration TIMEOUT = Duration.ofMinutes(2);
  private static final String BUCKET = "moving";
  private static final int OBJECTS = 120;
  private static final int BYTES = 300_000;
  private static final String DRAIN = "/api/v1/origins/disk-3/drain";

  private static final String LOST_SHARD_COUNT =
      "SELECT count(*) FROM lost_shard x JOIN segment s USING (write_id) WHERE s.live";

  private static final String REMAINING_SHARD_COUNT =
      "SELECT count(*) FROM location l JOIN segment s USING (write_id)"
          + " WHERE s.live AND l.origin_id = 'disk-3'";

  @TempDir private static Path data;
  @TempDir private static Path disks;

  private static long count(String sql) throws Exception {
    return Long.parseLong(new NodeDatabase(data).query(sql).getFirst());
  }

  private static String key(int number) {
    return "object/" + number;
  }

  private static void assertAllReadable(NodeS3Client store) {
    for (int i = 0; i < OBJECTS; i++) {
      assertThat(store.find(BUCKET, key(i)))
          .as(key(i))
          .isEqualTo(NodeS3Client.randomBytes(i, BYTES));
    }
  }

  @Test
  @Tag("long")
  @DisplayName("C6: a drain resumes after kill -9 and never reduces redundancy")
  void drainResumesAfterCrash() throws Exception {
    try (var node = RunningNode.start(data)) {
      try (var store = new NodeS3Client(node.s3Url())) {
        store.createBucket(BUCKET);
        for (int i = 0; i < OBJECTS; i++) {
          store.put(BUCKET, key(i), NodeS3Client.randomBytes(i, BYTES));
        }
      }
      node.rest().awaitFullRedundancy();
      node.rest()
          .post(
              "/api/v1/origins",
              "{\"id\":\"disk-9\",\"origin_type\":\"local\",\"path\":\"%s\"}"
                  .formatted(disks.resolve("ninth")));
      long before = count(REMAINING_SHARD_COUNT);
      assertThat(before).isPositive();
      // Slow the drain down so that the kill interrupts it.
      node.rest().put("/admin/policy/heal", "{\"max_concurrent_heals\":1}");
      node.rest().post(DRAIN, "{\"action\":\"start\"}");
      await("some shards moved")
          .atMost(TIMEOUT)
          .pollInterval(Duration.ofMillis(20))
          .until(() -> count(REMAINING_SHARD_COUNT) < before);
      node.killJvm();
      long remaining = count(REMAINING_SHARD_COUNT);
      assertThat(remaining).as("shards remaining at the crash").isPositive();
      assertThat(count(LOST_SHARD_COUNT)).as("lost shards at the crash").isZero();

      node.restart();
      node.rest().put("/admin/policy/heal", "{\"max_concurrent_heals\":8}");
      var lostShardCounts = new ArrayList<Long>();
      await("drain resumed and finished")
          .atMost(TIMEOUT)
          .pollInterval(Duration.ofMillis(100))
          .until(() -> {
            lostShardCounts.add(count(LOST_SHARD_COUNT));
            return node.rest().get(DRAIN).path("state").asText().equals("drained");
          });
      assertThat(lostShardCounts).as("lost shards during the drain").containsOnly(0L);
      assertThat(count(REMAINING_SHARD_COUNT)).isZero();
      try (var store = new NodeS3Client(node.s3Url())) {
        assertAllReadable(store);
        node.rest().delete("/api/v1/origins/disk-3");
        assertAllReadable(store);
      }
    }
  }
}
