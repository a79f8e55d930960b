package io.kintsugi.e2e.pool;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.core.exception.SdkException;

/// Toggles an origin offline and online under client load (B4, B5, B6): three times at 3 s
/// intervals, or every 5 s for 5 minutes with `-Dkintsugi.long=true`.
@ExtendWith(NodeLogs.class)
@Tag("long")
class FlappingOriginIT {
  private static final boolean LONG = Boolean.getBoolean("kintsugi.long");
  private static final Duration FLAP_INTERVAL = Duration.ofSeconds(LONG ? 5 : 3);
  private static final int FLAPS = LONG ? 60 : 3;
  private static final String BUCKET = "flap";
  private static final String ORIGIN = "disk-3";
  private static final int OBJECTS = 16;

  /// One striped size and one packed size.
  private static final int[] SIZES = {600_000, 40_000};

  private static final int READS_PER_WRITE = 10;

  /// A loose bound, which only shows that no request waited for a timeout.
  private static final long MAX_LATENCY_MILLIS = 15_000;

  @TempDir private Path data;
  private final List<String> failures = new ArrayList<>();
  private final List<Long> readMillis = new ArrayList<>();
  private final List<Long> writeMillis = new ArrayList<>();
  private int requestCount;

  private static String key(int number) {
    return "o" + number % OBJECTS;
  }

  private static byte[] body(int number) {
    return NodeS3Client.randomBytes(number % OBJECTS, SIZES[number % SIZES.length]);
  }

  private void sendRequest(NodeS3Client store) {
    int number = requestCount++;
    long startNanos = System.nanoTime();
    boolean write = number % (READS_PER_WRITE + 1) == 0;
    try {
      if (write) {
        store.put(BUCKET, key(number), body(number));
      } else {
        assertThat(store.get(BUCKET, key(number))).isEqualTo(body(number));
      }
    } catch (SdkException e) {
      failures.add((write ? "PUT " : "GET ") + key(number) + ": " + e.getMessage());
    }
    (write ? writeMillis : readMillis).add((System.nanoTime() - startNanos) / 1_000_000);
  }

  private static String formatLatencies(String label, List<Long> millis) {
    millis.sort(null);
    return "%d %s, p50 %d ms, p99 %d ms, max %d ms"
        .formatted(
            millis.size(),
            label,
            millis.get(millis.size() / 2),
            millis.get(millis.size() * 99 / 100),
            millis.getLast());
  }

  @Test
  @DisplayName("A flapping origin causes no client errors and is healed afterwards")
  void flappingOriginCausesNoClientErrors() throws Exception {
    try (var node = RunningNode.start(data);
        var store = new NodeS3Client(node.s3Url())) {
      store.createBucket(BUCKET);
      for (int i = 0; i < OBJECTS; i++) {
        store.put(BUCKET, key(i), body(i));
      }
      flap(node, store);
      System.err.println(
          formatLatencies("reads", readMillis)
              + "; "
              + formatLatencies("writes", writeMillis)
              + "; failed: "
              + failures.size()
              + "; "
              + node.rest().get("/api/v1/origins/" + ORIGIN + "/health").path("transitions"));
      assertThat(failures).isEmpty();
      assertThat(readMillis.getLast()).isLessThan(MAX_LATENCY_MILLIS);
      assertThat(writeMillis.getLast()).isLessThan(MAX_LATENCY_MILLIS);
      awaitHealthy(node);
      assertThat(node.rest().deepScanIssues()).isEmpty();
    }
  }

  private void flap(RunningNode node, NodeS3Client store) throws Exception {
    var originDir = node.data().resolve("origins").resolve(ORIGIN);
    var offlineDir = node.data().resolve(ORIGIN + ".away");
    for (int i = 0; i < FLAPS; i++) {
      if (Files.exists(offlineDir)) {
        Files.move(offlineDir, originDir);
      } else {
        Files.move(originDir, offlineDir);
      }
      long end = System.nanoTime() + FLAP_INTERVAL.toNanos();
      while (System.nanoTime() < end) {
        sendRequest(store);
      }
    }
    if (Files.exists(offlineDir)) {
      Files.move(offlineDir, originDir);
    }
  }

  /// Flap damping delays recovery, hence the long timeout.
  private static void awaitHealthy(RunningNode node) {
    var path = "/api/v1/origins/" + ORIGIN + "/health";
    await()
        .atMost(Duration.ofMinutes(6))
        .pollInterval(Duration.ofMillis(500))
        .until(() -> node.rest().get(path).path("health").asText().equals("healthy"));
  }
}
