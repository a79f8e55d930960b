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
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Shrinks the pool, changes layouts and swaps disks on a real node.
@ExtendWith(NodeLogs.class)
@Tag("long")
class PoolReshapeIT {
  private static final String BUCKET = "moving";
  private static final List<Integer> SIZES = List.of(0, 9_000, 300_000, 2_000_000);

  @TempDir private Path data;

  private RunningNode node;

  @BeforeEach
  void start() {
    node = RunningNode.start(data);
    try (var store = new NodeS3Client(node.s3Url())) {
      store.createBucket(BUCKET);
      SIZES.forEach(size -> store.put(BUCKET, "k" + size, NodeS3Client.randomBytes(size, size)));
    }
    node.rest().awaitFullRedundancy();
  }

  @AfterEach
  void stop() {
    node.close();
  }

  private static void eventually(ThrowingRunnable assertion) {
    await().atMost(Duration.ofSeconds(90)).ignoreExceptions().untilAsserted(assertion);
  }

  private void assertIntact() {
    try (var store = new NodeS3Client(node.s3Url())) {
      for (int size : SIZES) {
        assertThat(store.get(BUCKET, "k" + size)).isEqualTo(NodeS3Client.randomBytes(size, size));
      }
    }
  }

  private void setLayout(int k, int m) throws Exception {
    node.rest()
        .put("/api/v1/buckets/" + BUCKET, "{\"layout\":{\"k\":%d,\"m\":%d}}".formatted(k, m));
  }

  private void awaitLayouts(String... layouts) {
    eventually(() ->
        assertThat(new NodeDatabase(data).query("SELECT k || '+' || m FROM segment WHERE live"))
            .hasSameSizeAs(SIZES)
            .containsOnly(layouts));
  }

  private Path disk(int number) {
    return data.resolve("origins/disk-" + number);
  }

  private static String origin(int number) {
    return "/api/v1/origins/disk-" + number;
  }

  @Test
  void blockedDrainFinishesAfterSuggestedLayoutChange() throws Exception {
    var rest = node.rest();
    assertThat(rest.get("/api/v1/durability").at("/shared_devices/0/origins")).hasSize(8);
    for (int i = 1; i <= 4; i++) {
      var drain = rest.post(origin(i) + "/drain", "{}");
      assertThat(drain.path("state").asText()).isEqualTo("blocked");
      assertThat(drain.path("blocked_reason").asText())
          .contains("kintsugi buckets set moving --layout %d+2".formatted(6 - i));
    }
    rest.put("/admin/policy/heal", "{\"auto_heal_enabled\":false}");
    setLayout(2, 2);
    assertThat(rest.get(origin(1) + "/drain").path("blocked_reason").asText())
        .contains("auto_heal_enabled=true")
        .doesNotContain("--layout");
    rest.put("/admin/policy/heal", "{\"auto_heal_enabled\":true}");
    for (int i = 1; i <= 4; i++) {
      var drain = origin(i) + "/drain";
      eventually(() -> assertThat(rest.get(drain).path("state").asText()).isEqualTo("drained"));
      assertThat(rest.get(drain).path("moved").asInt()).isGreaterThanOrEqualTo(2);
      rest.delete(origin(i));
    }
    awaitLayouts("1+2", "2+2");
    assertIntact();
    assertThat(rest.put("/api/v1/buckets/later", "{}").at("/layout/k").asInt()).isEqualTo(2);
  }

  @Test
  void narrowerLayoutRestoresRedundancyAfterDiskIsLost() throws Exception {
    node.rest().delete(origin(1) + "?force=true");
    eventually(() ->
        assertThat(new NodeDatabase(data).query("SELECT task_id FROM heal_task WHERE failures > 0"))
            .isNotEmpty());
    setLayout(4, 3);
    awaitLayouts("1+3", "4+3");
    node.rest().awaitFullRedundancy();
    assertIntact();
  }

  @Test
  void layoutChangeResumesAfterCrash() throws Exception {
    node.terminate();
    assertThat(node.restartWithCrashPoint(CrashPoint.SHARD_DURABLE.externalName() + ":3")).isTrue();
    setLayout(2, 3);
    assertThat(node.awaitExit(Duration.ofMinutes(1))).isTrue();
    node.restart();
    assertIntact();
    awaitLayouts("1+3", "2+3");
    node.rest().awaitFullRedundancy();
    assertIntact();
    assertThat(node.rest().deepScanIssues()).isEmpty();
  }

  @Test
  void nodeStartsWithEveryDiskAtAnotherPath() throws Exception {
    node.terminate();
    for (int i = 1; i <= 8; i++) {
      Files.move(disk(i), disk(i - 1));
    }
    Files.move(disk(0), disk(8));
    node.restart();
    eventually(this::assertIntact);
    node.rest().awaitFullRedundancy();
    setLayout(2, 2);
  }
}
