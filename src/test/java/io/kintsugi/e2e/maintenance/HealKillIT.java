package io.kintsugi.e2e.maintenance;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.NodeShardFiles;
import io.kintsugi.e2e.support.RunningNode;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collections;
import java.util.Map;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Kills a node during heals. After the restart, its claimed tasks must resume without waiting for
/// their leases to expire (A7, T8).
@ExtendWith(NodeLogs.class)
class HealKillIT {
  private static final int KILLS = Integer.getInteger("kintsugi.kills", 1);
  private static final int OBJECTS = 10;
  private static final int OBJECT_BYTES = 12_000_000;
  private static final int LOST_SHARDS = 2;
  private static final String ENABLE_AUTO_HEAL = "{\"auto_heal_enabled\":true}";
  private static final String BUCKET = "healed";
  private static final long NANOS_PER_MILLI = 1_000_000;

  /// Shorter than a task lease.
  private static final Duration HEAL_TIMEOUT = Duration.ofSeconds(45);

  private interface KillAction {
    void run() throws Exception;
  }

  @TempDir private Path data;

  @Test
  @Tag("long")
  void interruptedHealsResumeImmediately() throws Exception {
    try (var node = RunningNode.start(data)) {
      putObjects(node);
      var disk = new NodeShardFiles(data);
      damage(node, disk, 1);
      node.rest().put("/admin/policy/heal", ENABLE_AUTO_HEAL);
      for (int kill = 0; kill < KILLS; kill++) {
        killDuringHeal(node, node::killJvm, disk);
        node.restart();
        killDuringHeal(node, node::killJvmAndPostgres, disk);
        node.restart();
      }
      long restarted = System.nanoTime();
      node.rest().put("/admin/policy/heal", "{\"max_concurrent_heals\":8}");
      node.rest().awaitFullRedundancy(HEAL_TIMEOUT);
      System.out.printf(
          "%d kills during heals: healed %d ms after the last restart%n",
          2 * KILLS, (System.nanoTime() - restarted) / NANOS_PER_MILLI);
      assertIntact(node);
    }
  }

  @Tag("long")
  @ParameterizedTest
  @ValueSource(
      strings = {
        "run.rebuilt:1",
        "run.written:1",
        "run.flushed:1",
        "run.verified:1",
        "heal.verified:3",
        "move.committing:1",
        "heal.committing:1",
        "move.committed:1",
        "heal.moved:1"
      })
  @DisplayName("T6: a crash during a run of heals or its commit loses no task")
  void batchedHealsSurviveCrash(String point) throws Exception {
    try (var node = RunningNode.start(data)) {
      putObjects(node);
      damage(node, new NodeShardFiles(data), 8);
      node.killJvm();
      assertThat(node.restartWithCrashPoint(point)).isTrue();
      node.rest().put("/admin/policy/heal", ENABLE_AUTO_HEAL);
      assertThat(node.awaitExit(HEAL_TIMEOUT)).isTrue();
      node.restart();
      node.rest().awaitFullRedundancy(HEAL_TIMEOUT);
      assertIntact(node);
    }
  }

  private static void assertIntact(RunningNode node) throws Exception {
    assertThat(node.rest().deepScanIssues()).as("deep scan issues").isEmpty();
    try (var store = new NodeS3Client(node.s3Url())) {
      for (int i = 0; i < OBJECTS; i++) {
        assertThat(store.get(BUCKET, key(i))).isEqualTo(NodeS3Client.randomBytes(i, OBJECT_BYTES));
      }
    }
  }

  private static String key(int number) {
    return "object-" + number;
  }

  private static void putObjects(RunningNode node) throws Exception {
    try (var store = new NodeS3Client(node.s3Url())) {
      store.createBucket(BUCKET);
      for (int i = 0; i < OBJECTS; i++) {
        store.put(BUCKET, key(i), NodeS3Client.randomBytes(i, OBJECT_BYTES));
      }
    }
    node.rest().awaitFullRedundancy();
  }

  /// Deletes shards of every object and scans, with automatic healing disabled.
  private static void damage(RunningNode node, NodeShardFiles disk, int concurrency)
      throws Exception {
    var rest = node.rest();
    rest.put(
        "/admin/policy/heal",
        "{\"auto_heal_enabled\":false,\"max_concurrent_heals\":" + concurrency + "}");
    for (int i = 0; i < OBJECTS; i++) {
      var shards = disk.shards(BUCKET, key(i));
      for (int lost = 0; lost < LOST_SHARDS; lost++) {
        Files.delete(shards.get((i + lost) % shards.size()));
      }
    }
    assertThat(rest.awaitScan(rest.startScan("Quick")).path("issues")).hasSize(OBJECTS);
  }

  private static boolean isHalfWritten(NodeShardFiles disk, Map<Path, Long> before, long shardBytes)
      throws IOException {
    return disk.sizes().entrySet().stream()
        .anyMatch(file -> !before.containsKey(file.getKey()) && file.getValue() < shardBytes / 2);
  }

  /// Suspends the node during the check, and leaves it suspended if a shard is half written.
  private static boolean freezeIfHalfWritten(
      RunningNode node, NodeShardFiles disk, Map<Path, Long> before, long shardBytes)
      throws Exception {
    node.freeze();
    boolean halfWritten = false;
    try {
      halfWritten = isHalfWritten(disk, before, shardBytes);
    } finally {
      if (!halfWritten) {
        node.thaw();
      }
    }
    return halfWritten;
  }

  /// Kills the node while a rebuilt shard is half written.
  private static void killDuringHeal(RunningNode node, KillAction kill, NodeShardFiles disk)
      throws Exception {
    var before = disk.sizes();
    long shardBytes = Collections.max(before.values());
    await("heal in progress")
        .atMost(Duration.ofSeconds(30))
        .pollDelay(Duration.ZERO)
        .pollInterval(Duration.ofMillis(1))
        .ignoreExceptions()
        .until(() ->
            isHalfWritten(disk, before, shardBytes)
                && freezeIfHalfWritten(node, disk, before, shardBytes));
    kill.run();
    var newFiles = disk.sizes();
    newFiles.keySet().removeAll(before.keySet());
    assertThat(newFiles.values())
        .as("sizes of new shards")
        .anyMatch(bytes -> bytes < shardBytes - 8192);
  }
}
