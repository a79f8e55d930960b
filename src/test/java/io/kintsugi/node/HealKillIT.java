package io.kintsugi.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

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
  private static final String BEGIN = "{\"auto_heal_enabled\":true}";
  private static final String BUCKET = "healed";
  private static final long NANOS_PER_MILLI = 1_000_000;

  /// Shorter than a task lease.
  private static final Duration WHOLE_LIMIT = Duration.ofSeconds(45);

  private interface Kill {
    void now() throws Exception;
  }

  @TempDir private Path data;

  @Test
  void healsThatWereKilledAreTakenUpAtOnceAndEverythingIsWhole() throws Exception {
    try (var node = RunningNode.start(data)) {
      fill(node);
      var disk = new Disk(data);
      damage(node, disk, 1);
      node.rest().put("/admin/policy/heal", BEGIN);
      for (int kill = 0; kill < KILLS; kill++) {
        killAmidHeals(node, node::killJvm, disk);
        node.restart();
        killAmidHeals(node, node::killJvmAndPostgres, disk);
        node.restart();
      }
      long restarted = System.nanoTime();
      node.rest().put("/admin/policy/heal", "{\"max_concurrent_heals\":8}");
      node.rest().awaitWhole(WHOLE_LIMIT);
      System.out.printf(
          "%d kills during heals: healed %d ms after the last restart%n",
          2 * KILLS, (System.nanoTime() - restarted) / NANOS_PER_MILLI);
      assertWhole(node);
    }
  }

  @Tag("long")
  @ParameterizedTest
  @ValueSource(
      strings = {"heal.proven:3", "move.open:1", "settle.open:1", "move.made:1", "heal.moved:1"})
  @DisplayName("T6: a crash during a batched heal commit loses no task")
  void healsThatEndTogetherSurviveADeath(String point) throws Exception {
    try (var node = RunningNode.start(data)) {
      fill(node);
      damage(node, new Disk(data), 8);
      node.killJvm();
      assertThat(node.restartToDie(point)).isTrue();
      node.rest().put("/admin/policy/heal", BEGIN);
      assertThat(node.awaitEnd(WHOLE_LIMIT)).isTrue();
      node.restart();
      node.rest().awaitWhole(WHOLE_LIMIT);
      assertWhole(node);
    }
  }

  private static void assertWhole(RunningNode node) throws Exception {
    assertThat(node.rest().wrong()).as("deep scan issues").isEmpty();
    try (var store = new Store(node.s3Url())) {
      for (int i = 0; i < OBJECTS; i++) {
        assertThat(store.get(BUCKET, key(i))).isEqualTo(Store.bytes(i, OBJECT_BYTES));
      }
    }
  }

  private static String key(int number) {
    return "object-" + number;
  }

  private static void fill(RunningNode node) throws Exception {
    try (var store = new Store(node.s3Url())) {
      store.createBucket(BUCKET);
      for (int i = 0; i < OBJECTS; i++) {
        store.put(BUCKET, key(i), Store.bytes(i, OBJECT_BYTES));
      }
    }
    node.rest().awaitWhole();
  }

  /// Deletes shards of every object and scans, with automatic healing disabled.
  private static void damage(RunningNode node, Disk disk, int atOnce) throws Exception {
    var rest = node.rest();
    rest.put(
        "/admin/policy/heal",
        "{\"auto_heal_enabled\":false,\"max_concurrent_heals\":" + atOnce + "}");
    for (int i = 0; i < OBJECTS; i++) {
      var shards = disk.shards(BUCKET, key(i));
      for (int lost = 0; lost < LOST_SHARDS; lost++) {
        Files.delete(shards.get((i + lost) % shards.size()));
      }
    }
    assertThat(rest.awaitScan(rest.startScan("Quick")).path("issues")).hasSize(OBJECTS);
  }

  private static boolean isHalfWritten(Disk disk, Map<Path, Long> before, long wholeBytes)
      throws IOException {
    return disk.sizes().entrySet().stream()
        .anyMatch(file -> !before.containsKey(file.getKey()) && file.getValue() < wholeBytes / 2);
  }

  /// Suspends the node during the check, and leaves it suspended if a shard is half written.
  private static boolean isCaught(
      RunningNode node, Disk disk, Map<Path, Long> before, long wholeBytes) throws Exception {
    node.freeze();
    boolean caught = false;
    try {
      caught = isHalfWritten(disk, before, wholeBytes);
    } finally {
      if (!caught) {
        node.thaw();
      }
    }
    return caught;
  }

  /// Kills the node while a rebuilt shard is half written.
  private static void killAmidHeals(RunningNode node, Kill kill, Disk disk) throws Exception {
    var before = disk.sizes();
    long wholeBytes = Collections.max(before.values());
    await("heal in progress")
        .atMost(Duration.ofSeconds(30))
        .pollDelay(Duration.ZERO)
        .pollInterval(Duration.ofMillis(1))
        .ignoreExceptions()
        .until(() ->
            isHalfWritten(disk, before, wholeBytes) && isCaught(node, disk, before, wholeBytes));
    kill.now();
    var left = disk.sizes();
    left.keySet().removeAll(before.keySet());
    assertThat(left.values()).as("sizes of new shards").anyMatch(bytes -> bytes < wholeBytes - 8192);
  }
}
