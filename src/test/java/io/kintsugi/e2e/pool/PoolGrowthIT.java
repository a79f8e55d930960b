package io.kintsugi.e2e.pool;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.awaitility.core.ThrowingRunnable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Grows a real node from one disk to three.
@ExtendWith(NodeLogs.class)
@Tag("long")
class PoolGrowthIT {
  private static final String BUCKET = "/api/v1/buckets/photos";
  private static final List<Integer> SIZES = List.of(9_000, 300_000, 2_000_000);

  @TempDir private Path data;

  private static void eventually(ThrowingRunnable assertion) {
    await().atMost(Duration.ofSeconds(90)).ignoreExceptions().untilAsserted(assertion);
  }

  private List<String> layouts() throws Exception {
    return new NodeDatabase(data).query("SELECT k || '+' || m FROM segment WHERE live");
  }

  @Test
  void oldVersionsAreProtectedAfterAPauseAndACrash() throws Exception {
    try (var node = RunningNode.start(data, "--origins", "1")) {
      node.rest().put(BUCKET, "{\"versioning\":\"Enabled\"}");
      try (var store = new NodeS3Client(node.s3Url())) {
        SIZES.forEach(size -> store.put("photos", "key", NodeS3Client.randomBytes(size, size)));
      }
      node.rest().put("/admin/policy/heal", "{\"restripe_paused\":true}");
      for (var id : List.of("b", "c")) {
        node.rest()
            .post(
                "/api/v1/origins",
                "{\"id\":\"%s\",\"origin_type\":\"local\",\"path\":\"%s\"}"
                    .formatted(id, Files.createDirectories(data.resolve("origins/" + id))));
      }
      eventually(() ->
          assertThat(node.rest().get("/api/v1/tasks").path("tasks"))
              .anyMatch(task ->
                  task.path("id").asText().equals("auto/restripe")
                      && task.path("state").asText().equals("paused")
                      && task.at("/progress/remaining").asInt() == SIZES.size()));
      assertThat(layouts()).containsOnly("1+0");

      node.terminate();
      assertThat(node.restartWithCrashPoint(CrashPoint.SHARD_DURABLE.externalName() + ":2"))
          .isTrue();
      node.rest().put("/admin/policy/heal", "{\"restripe_paused\":false}");
      assertThat(node.awaitExit(Duration.ofMinutes(1))).isTrue();
      node.restart();

      eventually(() -> assertThat(layouts()).containsExactlyInAnyOrder("1+1", "2+1", "2+1"));
      assertThat(node.rest().deepScanIssues()).isEmpty();
      assertThat(node.rest().expectError("PUT", BUCKET, "{\"layout\":{\"k\":3,\"m\":0}}", 409))
          .contains("lowers-protection");
      assertThat(node.rest().get(BUCKET).path("layout_mode").asText()).isEqualTo("auto");
    }
  }
}
