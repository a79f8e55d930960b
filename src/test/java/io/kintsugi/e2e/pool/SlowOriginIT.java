package io.kintsugi.e2e.pool;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.e2e.support.SimulatedHardware;
import io.kintsugi.e2e.support.SlowSshfsMount;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Tests a node with a FUSE-mounted origin that slows down, hangs and recovers (B4, B6, B9, G3).
@ExtendWith({NodeLogs.class, SimulatedHardware.class})
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class SlowOriginIT {
  private static final String BUCKET = "sick";
  private static final String MOUNTED = "disk-8";
  private static final int OBJECTS = 24;
  private static final int OBJECT_BYTES = 600_000;
  private static final long SLOW_MILLIS = 1_500;

  /// A loose bound; a read that waited for the hung mount would take the full 30 s timeout.
  private static final long MAX_LATENCY_MILLIS = 15_000;

  /// Hedging budget that the two object verticles may have accumulated.
  private static final double HEDGE_BURST = 2 * 8;

  @TempDir private static Path data;
  private static SlowSshfsMount mount;
  private static RunningNode node;
  private static NodeS3Client store;

  @BeforeAll
  static void startNode() throws Exception {
    mount = SlowSshfsMount.mount();
    var toml = new StringBuilder();
    for (int disk = 1; disk <= 8; disk++) {
      var path =
          disk == 8 ? mount.path() : Files.createDirectories(data.resolve("origins/disk-" + disk));
      toml.append("[[origins]]\nid = \"disk-%d\"\npath = \"%s\"\n".formatted(disk, path));
    }
    var file = Files.writeString(data.resolve("kintsugi.toml"), toml);
    node = RunningNode.start(data, "--config", file.toString());
    store = new NodeS3Client(node.s3Url());
    store.createBucket(BUCKET);
    for (int i = 0; i < OBJECTS; i++) {
      store.put(BUCKET, "o" + i, NodeS3Client.randomBytes(i, OBJECT_BYTES));
    }
  }

  @AfterAll
  static void stopNode() {
    store.close();
    node.close();
    mount.close();
  }

  private static JsonNode mountedOrigin() throws Exception {
    return node.rest().get("/api/v1/origins/" + MOUNTED);
  }

  /// Reads all objects `rounds` times and returns the sorted latencies.
  private static long[] read(int rounds) {
    var millis = new ArrayList<Long>();
    for (int round = 0; round < rounds; round++) {
      for (int i = 0; i < OBJECTS; i++) {
        long startNanos = System.nanoTime();
        assertThat(store.get(BUCKET, "o" + i)).isEqualTo(NodeS3Client.randomBytes(i, OBJECT_BYTES));
        millis.add((System.nanoTime() - startNanos) / 1_000_000);
      }
    }
    return millis.stream().mapToLong(Long::longValue).sorted().toArray();
  }

  private static String formatLatencies(String label, long[] millis) {
    return "%s: %d reads, p50 %d ms, p99 %d ms, max %d ms"
        .formatted(
            label,
            millis.length,
            millis[millis.length / 2],
            millis[millis.length * 99 / 100],
            millis[millis.length - 1]);
  }

  private static String metrics() throws Exception {
    return node.rest().text("/metrics/prometheus");
  }

  private static double counter(String text, String name) {
    var line =
        Pattern.compile("^kintsugi_object_" + name + "(?:\\{[^}]*})? (\\S+)$", Pattern.MULTILINE)
            .matcher(text);
    double sum = 0;
    while (line.find()) {
      sum += Double.parseDouble(line.group(1));
    }
    return sum;
  }

  @Test
  @Order(1)
  @DisplayName(
      "G3: reads stay fast with one origin delayed by 1.5 s, using at most 5 % extra reads")
  void hedgedReadsHideSlowOrigin() throws Exception {
    var baseline = read(4);
    double before = counter(metrics(), "shard_reads_total");
    mount.setDelay(SLOW_MILLIS);
    var slow = read(8);
    mount.setDelay(0);
    // Take all counters from one scrape so that they are consistent.
    var text =
        await()
            .atMost(Duration.ofSeconds(60))
            .until(
                SlowOriginIT::metrics,
                scrape ->
                    counter(scrape, "shard_reads_total") >= before + slow.length
                        && counter(scrape, "hedges_won_total") > 0);
    double reads = counter(text, "shard_reads_total") - before;
    double hedged = counter(text, "hedged_reads_total");
    System.err.println(
        formatLatencies("baseline", baseline)
            + "; "
            + formatLatencies("slow", slow)
            + "; shards read %.0f, hedged %.0f, won %.0f, replaced %.0f"
                .formatted(
                    reads,
                    hedged,
                    counter(text, "hedges_won_total"),
                    counter(text, "slow_reads_replaced_total")));
    assertThat(hedged).isPositive().isLessThanOrEqualTo(HEDGE_BURST + 0.05 * (before + reads));
    assertThat(counter(text, "hedges_won_total")).isPositive();
    // Most objects have a shard on the slow origin, yet almost no read may wait for it.
    assertThat(Arrays.stream(slow).filter(millis -> millis >= SLOW_MILLIS).count())
        .isLessThanOrEqualTo(slow.length / 20);
  }

  @Test
  @Order(2)
  @DisplayName("B9: a hung mount is flagged, blocks no other origin and recovers")
  void hungMountIsIsolatedAndRecovers() throws Exception {
    awaitHealth("healthy");
    mount.freeze();
    var frozen = new ArrayList<long[]>(List.of(read(2)));
    // The probe times out after 5 s.
    node.rest().post("/api/v1/origins/" + MOUNTED + "/check", "");
    awaitHealth("unhealthy");
    assertThat(mountedOrigin().path("flags").toString()).contains("hung");
    assertThat(mountedOrigin().path("writable").asBoolean()).isFalse();
    frozen.add(read(2));
    for (int i = 0; i < 4; i++) {
      store.put(BUCKET, "frozen" + i, NodeS3Client.randomBytes(100 + i, OBJECT_BYTES));
      assertThat(store.get(BUCKET, "frozen" + i))
          .isEqualTo(NodeS3Client.randomBytes(100 + i, OBJECT_BYTES));
    }
    System.err.println(
        formatLatencies("freezing", frozen.get(0)) + "; " + formatLatencies("hung", frozen.get(1)));
    assertThat(frozen)
        .allSatisfy(times -> assertThat(times[times.length - 1]).isLessThan(MAX_LATENCY_MILLIS));
    var health = node.rest().get("/api/v1/origins/" + MOUNTED + "/health");
    assertThat(health.at("/work/stuck_threads").asInt())
        .isLessThanOrEqualTo(health.at("/work/threads").asInt());
    // Shorter stalls can be caused by the test machine.
    assertThat(node.logTail())
        .doesNotContainPattern("has been blocked for ([5-9][0-9]{3}|[0-9]{5,}) ms");
    mount.thaw();
    awaitHealth("healthy");
    assertThat(mountedOrigin().path("flags")).isEmpty();
    assertThat(mountedOrigin().path("writable").asBoolean()).isTrue();
    read(1);
    node.rest().awaitFullRedundancy();
  }

  @Test
  @Order(3)
  @DisplayName("B9: a PUT that needs every origin finishes without the hung one")
  void putThatNeedsEveryOriginFinishesWithoutTheHungOne() throws Exception {
    node.rest().put("/api/v1/buckets/tight", "{\"layout\":{\"k\":7,\"m\":1}}");
    var body = NodeS3Client.randomBytes(200, 3_000_000);
    awaitHealth("healthy");
    mount.freeze();
    try {
      store.put("tight", "k", body);

      assertThat(mountedOrigin().path("flags").toString()).contains("stalled");
      assertThat(node.logTail()).contains("Rewriting a segment that missed its quorum");
      assertThat(store.get("tight", "k")).isEqualTo(body);
    } finally {
      mount.thaw();
    }
    awaitHealth("healthy");
    assertThat(store.get("tight", "k")).isEqualTo(body);
  }

  private static void awaitHealth(String health) {
    await(MOUNTED + " is " + health)
        .atMost(Duration.ofSeconds(60))
        .pollInterval(Duration.ofMillis(200))
        .until(() -> mountedOrigin().path("health").asText().equals(health));
  }
}
