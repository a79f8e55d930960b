package io.kintsugi.e2e.maintenance;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.FailingWrites;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.core.exception.SdkException;
import software.amazon.awssdk.core.sync.RequestBody;

/// Tests that failed writes give their space back, with the default grace periods, and that the
/// files of a crashed write stay until an operator releases them.
@ExtendWith(NodeLogs.class)
class FailedWriteSpaceIT {
  private static final String BUCKET = "failing";
  private static final Duration TIMEOUT = Duration.ofSeconds(90);
  private static final byte[] LARGE = NodeS3Client.randomBytes(1, 12 << 20);
  private static final byte[] PACKED = NodeS3Client.randomBytes(2, 100_000);
  private static final byte[] WINNER = NodeS3Client.randomBytes(3, 10);

  /// Less than any one of the failed writes occupies.
  private static final long LIVE_BYTES = 90_000;

  @TempDir private Path data;

  @Test
  void failedWritesLeaveNothingBehind() throws Exception {
    try (var node = RunningNode.start(data, List.of(), "--verticles", writeConfig().toString())) {
      var failing = new FailingWrites(node.s3Url(), BUCKET);
      try (var store = new NodeS3Client(node.s3Url())) {
        store.createBucket(BUCKET);
        // An upload that is still running must not hold back the garbage of later ones.
        failing.loseRace(
            "large",
            LARGE,
            () -> {
              store.put(BUCKET, "large", WINNER);
              abortUpload(store);
              awaitStoredBytesBelow(LIVE_BYTES);
            });
        failing.loseRace("packed", PACKED, () -> store.put(BUCKET, "packed", WINNER));
        failing.cut("large", LARGE);
        failing.sendWrongChecksum("large", LARGE);
        awaitStoredBytesBelow(LIVE_BYTES);
        assertThat(store.get(BUCKET, "large")).isEqualTo(WINNER);
        assertThat(store.get(BUCKET, "packed")).isEqualTo(WINNER);
      }

      node.killJvm();
      assertThat(node.restartWithCrashPoint("write.durable:1")).isTrue();
      try (var store = new NodeS3Client(node.s3Url())) {
        assertThatThrownBy(() -> store.put(BUCKET, "crashed", LARGE))
            .isInstanceOf(SdkException.class);
      }
      assertThat(node.awaitExit(TIMEOUT)).isTrue();
      node.restart();
      node.rest().awaitScan(node.rest().startScan("Quick"));
      assertThat(node.rest().get("/api/v1/gc").findValuesAsText("unreferenced")).contains("1");
      assertThat(storedBytes()).isGreaterThan(LARGE.length);
      node.rest().post("/api/v1/gc/run", "{\"release_orphans\":true}");
      awaitStoredBytesBelow(LIVE_BYTES);
      assertThat(node.rest().deepScanIssues()).isEmpty();
    }
  }

  private static void abortUpload(NodeS3Client store) {
    var client = store.client();
    var id = client.createMultipartUpload(b -> b.bucket(BUCKET).key("parts")).uploadId();
    client.uploadPart(
        b -> b.bucket(BUCKET).key("parts").uploadId(id).partNumber(1),
        RequestBody.fromBytes(LARGE));
    client.abortMultipartUpload(b -> b.bucket(BUCKET).key("parts").uploadId(id));
  }

  /// Shortens only the waits between the steps.
  private Path writeConfig() throws IOException {
    var config = new JsonObject(RunningNode.verticlesWithoutAnalytics());
    var verticles = config.getJsonObject("verticles");
    verticles.getJsonObject("catalog").put("config", new JsonObject().put("leaseMillis", 9_000));
    verticles.getJsonObject("gc").put("config", new JsonObject().put("periodMillis", 1_000));
    var file = data.resolveSibling(data.getFileName() + "-verticles.json");
    return Files.writeString(file, config.encodePrettily());
  }

  private void awaitStoredBytesBelow(long limit) {
    await()
        .atMost(TIMEOUT)
        .pollInterval(Duration.ofMillis(300))
        // Files may be deleted during the walk.
        .ignoreExceptions()
        .untilAsserted(() -> assertThat(storedBytes()).isLessThan(limit));
  }

  private long storedBytes() throws IOException {
    try (var paths = Files.walk(data.resolve("origins"))) {
      return paths
          .filter(path -> Files.isRegularFile(path) && !path.toString().contains("/journal/"))
          .mapToLong(path -> path.toFile().length())
          .sum();
    }
  }
}
