package io.kintsugi.e2e.pool;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Adds one origin, then drains and removes another through REST under client load (B1, C6).
@ExtendWith(NodeLogs.class)
class OriginDrainUnderLoadIT {
  private static final Duration TIMEOUT = Duration.ofMinutes(2);
  private static final String BUCKET = "moving";
  private static final int WRITERS = 2;
  private static final int INITIAL_OBJECTS = 40;

  /// Counts only the initial objects, because a write under load may skip a slow origin regardless
  /// of any moves.
  private static final String LOST_SHARD_COUNT =
      "SELECT count(*) FROM lost_shard x JOIN segment s USING (write_id)"
          + " JOIN version v ON v.version_id = s.owner_id"
          + " WHERE s.live AND v.key LIKE 'before/%'";

  @TempDir private static Path data;
  @TempDir private static Path disks;
  private final Map<String, Integer> written = new ConcurrentHashMap<>();
  private final List<String> errors = new CopyOnWriteArrayList<>();
  private final AtomicBoolean stopped = new AtomicBoolean();
  private final AtomicInteger reads = new AtomicInteger();

  private static int size(int number) {
    return number % 3 == 0 ? 20_000 : 700_000;
  }

  private void put(NodeS3Client store, String key, int number) {
    store.put(BUCKET, key, NodeS3Client.randomBytes(key.hashCode(), size(number)));
    written.put(key, size(number));
  }

  private void check(NodeS3Client store, String key) {
    var bytes = store.find(BUCKET, key);
    var expected = NodeS3Client.randomBytes(key.hashCode(), written.getOrDefault(key, 0));
    if (!java.util.Arrays.equals(bytes, expected)) {
      errors.add(key + (bytes == null ? " is missing" : " is corrupt"));
    }
    reads.incrementAndGet();
  }

  private Thread startWriter(RunningNode node, int clientId) {
    return Thread.ofPlatform()
        .start(() -> {
          try (var store = new NodeS3Client(node.s3Url())) {
            for (int i = 0; !stopped.get(); i++) {
              put(store, "lane-%d/%d".formatted(clientId, i), i);
            }
          } catch (RuntimeException e) {
            errors.add("write: " + e);
          }
        });
  }

  private Thread startReader(RunningNode node) {
    return Thread.ofPlatform()
        .start(() -> {
          try (var store = new NodeS3Client(node.s3Url())) {
            while (!stopped.get()) {
              for (var key : new ArrayList<>(written.keySet())) {
                if (!stopped.get()) {
                  check(store, key);
                }
              }
            }
          } catch (RuntimeException e) {
            errors.add("read: " + e);
          }
        });
  }

  private static long count(String sql) throws Exception {
    return Long.parseLong(new NodeDatabase(data).query(sql).getFirst());
  }

  @Test
  @DisplayName("C6: adding and draining origins under load never reduces redundancy")
  @Tag("long")
  void addsAndDrainsOriginsUnderLoad() throws Exception {
    try (var node = RunningNode.start(data);
        var store = new NodeS3Client(node.s3Url())) {
      store.createBucket(BUCKET);
      for (int i = 0; i < INITIAL_OBJECTS; i++) {
        put(store, "before/" + i, i);
      }
      node.rest().awaitFullRedundancy();
      var threads = new ArrayList<Thread>();
      for (int clientId = 0; clientId < WRITERS; clientId++) {
        threads.add(startWriter(node, clientId));
      }
      threads.add(startReader(node));
      var lostShardCounts = new CopyOnWriteArrayList<Long>();
      try {
        var ninth = disks.resolve("ninth");
        var created =
            node.rest()
                .post(
                    "/api/v1/origins",
                    "{\"id\":\"disk-9\",\"origin_type\":\"local\",\"path\":\"%s\",\"cost_per_gb\":0.5}"
                        .formatted(ninth));
        assertThat(created.path("marker").asText()).isEqualTo("ours");
        assertThat(created.path("source").asText()).isEqualTo("runtime");
        await("writes reach the new origin")
            .atMost(TIMEOUT)
            .until(
                () -> node.rest().get("/api/v1/origins/disk-9/stats").path("writes").asLong() > 0);

        var rejection = node.rest().expectError("DELETE", "/api/v1/origins/disk-3", 409);
        assertThat(rejection).contains("segments", "Drain it first");
        node.rest().post("/api/v1/origins/disk-3/drain", "{\"action\":\"start\"}");
        var movedCounts = new ArrayList<Long>();
        await("disk-3 is empty")
            .atMost(TIMEOUT)
            .pollInterval(Duration.ofMillis(10))
            .until(() -> {
              lostShardCounts.add(count(LOST_SHARD_COUNT));
              var drain = node.rest().get("/api/v1/origins/disk-3/drain");
              movedCounts.add(drain.path("moved").asLong());
              return drain.path("state").asText().equals("drained");
            });
        assertThat(movedCounts.getLast()).as("moves are counted: %s", movedCounts).isPositive();
        // A run counts all its moves at once.
        assertThat(movedCounts.stream().distinct().count()).as("progress is seen").isGreaterThan(1);
        assertThat(lostShardCounts).as("lost shards during the drain").containsOnly(0L);

        node.rest().delete("/api/v1/origins/disk-3");
        assertThat(node.rest().get("/api/v1/origins").path("origins"))
            .noneMatch(origin -> origin.path("id").asText().equals("disk-3"));
      } finally {
        stopped.set(true);
        for (var thread : threads) {
          thread.join();
        }
      }
      assertThat(errors).isEmpty();
      assertThat(written).hasSizeGreaterThan(INITIAL_OBJECTS);
      assertThat(reads.get()).isPositive();
      written.keySet().forEach(key -> check(store, key));
      assertThat(errors).isEmpty();
      assertThat(
              count(
                  "SELECT count(*) FROM location l JOIN segment s USING (write_id)"
                      + " WHERE s.live AND l.origin_id = 'disk-3'"))
          .isZero();
      assertThat(node.rest().deepScanIssues()).isEmpty();

      var reAddError =
          node.rest()
              .expectError(
                  "POST",
                  "/api/v1/origins",
                  "{\"id\":\"disk-3\",\"origin_type\":\"local\",\"path\":\"%s\"}"
                      .formatted(disks.resolve("other")),
                  409);
      assertThat(reAddError).contains("removed");
    }
    try (var node = RunningNode.start(data);
        var store = new NodeS3Client(node.s3Url())) {
      var ids = new ArrayList<String>();
      node.rest()
          .get("/api/v1/origins")
          .path("origins")
          .forEach(origin -> ids.add(origin.path("id").asText() + origin.path("marker").asText()));
      assertThat(ids).contains("disk-9ours").noneMatch(id -> id.startsWith("disk-3")).hasSize(8);
      check(store, "before/1");
      assertThat(errors).isEmpty();
      assertThat(Files.exists(disks.resolve("ninth"))).isTrue();
    }
  }
}
