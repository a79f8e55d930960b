package io.kintsugi.e2e.pool;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.NodeShardFiles;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.e2e.support.SlowPut;
import io.kintsugi.e2e.support.SmallDisks;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;
import software.amazon.awssdk.services.s3.model.S3Exception;

/// Fills real file systems, externally and through the node. Acknowledged data must survive, writes
/// that do not fit must be rejected, and service must resume once space is freed (B4, A7).
@ExtendWith(NodeLogs.class)
class FullDiskIT {
  private static final int DISKS = 8;
  private static final int SPARE_DISK = DISKS + 1;
  private static final long DISK_BYTES = 24 << 20;
  private static final long RESERVE_BYTES = 1 << 20;

  /// Half of it fills the first direct write of each shard, so that data reaches the disks.
  private static final int LARGE_BYTES = 28_000_000;

  private static final int SMALL_BYTES = 2_000_000;

  /// More writes than the disks can hold.
  private static final int MAX_ATTEMPTS = 100;

  /// Too small for a shard but enough for the journal, which deletes need.
  private static final int JOURNAL_BYTES = 64 * 1024;

  private static final int PARITY = 2;

  private static final int READS_PER_PHASE = Boolean.getBoolean("kintsugi.long") ? 150 : 40;

  private static final int INSUFFICIENT_STORAGE = 507;
  private static final String BUCKET = "full";
  private static final Duration TIMEOUT = Duration.ofSeconds(60);

  @TempDir private static Path data;
  private static SmallDisks disks;
  private static RunningNode node;

  @BeforeAll
  static void startNode() throws Exception {
    disks = SmallDisks.mount(data.resolve("origins"), SPARE_DISK, DISK_BYTES);
    node = disks.startNode(data, DISKS, RESERVE_BYTES);
    try (var store = new NodeS3Client(node.s3Url())) {
      store.createBucket(BUCKET);
    }
  }

  @AfterAll
  static void stopNode() {
    node.close();
    disks.close();
  }

  private static JsonNode check(int disk) throws Exception {
    return node.rest().post("/api/v1/origins/disk-" + disk + "/check", "");
  }

  private static JsonNode origin(int disk) throws Exception {
    return node.rest().get("/api/v1/origins/disk-" + disk);
  }

  private static void assertFull(JsonNode origin) {
    assertThat(origin.path("writable").asBoolean()).as(origin.toString()).isFalse();
    assertThat(origin.path("health").asText()).isEqualTo("degraded");
    assertThat(origin.path("reason").asText()).startsWith("the backend is full");
  }

  /// Returns the disks that the node reports as full.
  private static List<Integer> fullDisks() throws Exception {
    var full = new ArrayList<Integer>();
    for (int disk = 1; disk <= DISKS; disk++) {
      var origin = origin(disk);
      if (origin.path("reason").asText().startsWith("the backend is full")) {
        assertFull(origin);
        full.add(disk);
      }
    }
    return full;
  }

  private static int slowPut(String key, SlowPut.Action action) throws Exception {
    return SlowPut.put(
        node.s3Url(), BUCKET, key, NodeS3Client.randomBytes(key.hashCode(), LARGE_BYTES), action);
  }

  private static void put(NodeS3Client store, String key) {
    store.put(BUCKET, key, NodeS3Client.randomBytes(key.hashCode(), SMALL_BYTES));
  }

  private static S3Exception assertPutRejected(NodeS3Client store, String key) {
    var rejection = catchThrowableOfType(S3Exception.class, () -> put(store, key));
    assertThat(rejection).as("error for PUT %s", key).isNotNull();
    assertThat(rejection.statusCode()).as(rejection.getMessage()).isEqualTo(INSUFFICIENT_STORAGE);
    assertThat(rejection.awsErrorDetails().errorCode()).isEqualTo("InsufficientStorage");
    return rejection;
  }

  /// A write may skip a slow origin, whose shard is healed shortly afterwards.
  private static void awaitShards(NodeShardFiles shards, String key, int count) {
    await("all shards of " + key)
        .atMost(TIMEOUT)
        .untilAsserted(() -> assertThat(shards.shards(BUCKET, key)).hasSize(count));
  }

  private static void assertIntact(NodeS3Client store, String key, int bytes) {
    assertThat(store.get(BUCKET, key))
        .as(key)
        .isEqualTo(NodeS3Client.randomBytes(key.hashCode(), bytes));
  }

  static List<Integer> freeBytesAtStartup() {
    return Boolean.getBoolean("kintsugi.long") ? List.of(0, 64 * 1024) : List.of(64 * 1024);
  }

  /// Uses a disk of its own, because the running node changes the free space of the others.
  @ParameterizedTest
  @MethodSource("freeBytesAtStartup")
  @DisplayName("A7: startup fails with a clear error when the data disk is full")
  void startupFailsWhenDataDiskIsFull(int freeBytes) throws Exception {
    disks.fill(SPARE_DISK, freeBytes);
    try {
      var dataDir = disks.mountPoint(SPARE_DISK).resolve("node-" + freeBytes).toString();
      // Away from the configuration file, whose origins need the running node's key.
      var work = Files.createTempDirectory(data, "work");
      var result =
          RunningNode.runExpectingFailure(work, disks.commandPrefix(work), "--data", dataDir);
      assertThat(result.exitCode()).isEqualTo(1);
      assertThat(result.lines())
          .anyMatch(line -> line.contains("data directory " + dataDir + " is full"));
    } finally {
      disks.free(SPARE_DISK);
    }
  }

  @Test
  void diskFillingDuringPutLosesOneShardUntilSpaceIsFreed() throws Exception {
    var shards = new NodeShardFiles(disks.hostPath(data));
    try (var store = new NodeS3Client(node.s3Url())) {
      long before = disks.shardBytes(3);
      int status =
          slowPut(
              "slow",
              () -> {
                disks.awaitShardBytesAbove(3, before + 300_000);
                disks.fill(3, 0);
              });
      assertThat(status).isEqualTo(200);
      assertThat(shards.shards(BUCKET, "slow"))
          .hasSize(DISKS - 1)
          .noneMatch(shard -> shard.startsWith(disks.hostPath(3)));
      assertIntact(store, "slow", LARGE_BYTES);
      assertFull(origin(3));
      var openTasksQuery = "SELECT count(*) FROM heal_task WHERE state = 'open'";
      assertThat(new NodeDatabase(data).query(openTasksQuery)).containsExactly("1");

      for (var key : new String[] {"beside-1", "beside-2", "beside-3"}) {
        put(store, key);
        awaitShards(shards, key, DISKS - 1);
        assertThat(shards.shards(BUCKET, key))
            .noneMatch(shard -> shard.startsWith(disks.hostPath(3)));
      }

      disks.free(3);
      assertThat(check(3).path("writable").asBoolean()).isTrue();
      put(store, "after");
      awaitShards(shards, "after", DISKS);
      assertThat(shards.shards(BUCKET, "after"))
          .anyMatch(shard -> shard.startsWith(disks.hostPath(3)));
      var heal =
          node.rest()
              .post("/admin/heal/request", "{\"bucket\":\"full\",\"object\":\"slow\"}")
              .path("heal_request_id")
              .asText();
      assertThat(node.rest().awaitHeal(heal).path("status").asText()).isEqualTo("Completed");
      assertThat(shards.shards(BUCKET, "slow")).hasSize(DISKS);
      await("nothing else to heal")
          .atMost(TIMEOUT)
          .untilAsserted(
              () -> assertThat(new NodeDatabase(data).query(openTasksQuery)).containsExactly("0"));
    }
    assertThat(node.rest().deepScanIssues()).isEmpty();
  }

  @Test
  @DisplayName("C2: a full disk is reported and skipped without client errors")
  void fullDiskCausesNoClientErrors() throws Exception {
    try (var store = new NodeS3Client(node.s3Url());
        var clients = new ClientTraffic(node, BUCKET, 10, 150_000, 20_000)) {
      clients.prepare(store, 6);
      clients.start(1, 2);
      clients.await(READS_PER_PHASE, READS_PER_PHASE / 10);
      clients.endPhase("baseline");
      disks.fill(5, 0);
      clients.await(READS_PER_PHASE, READS_PER_PHASE / 10);
      clients.endPhase("a full disk");
      // A write may be acknowledged before its last shard fails.
      await("origin reported as full").atMost(TIMEOUT).untilAsserted(() -> assertFull(origin(5)));
      disks.free(5);
      assertThat(check(5).path("writable").asBoolean()).isTrue();
      clients.await(READS_PER_PHASE, READS_PER_PHASE / 10);
      clients.endPhase("space freed");
      clients.stopAndVerify(store);
    }
    assertThat(node.rest().deepScanIssues()).isEmpty();
  }

  @Test
  void rejectsWritesAndKeepsDataWhenAllDisksAreFull() throws Exception {
    try (var store = new NodeS3Client(node.s3Url())) {
      for (int disk = 1; disk <= DISKS; disk++) {
        disks.fill(disk, RESERVE_BYTES + 2_500_000);
        check(disk);
      }
      var stored = putUntilRefused(store);
      assertThat(stored).hasSizeBetween(3, MAX_ATTEMPTS - 1);
      for (int disk = 1; disk <= DISKS; disk++) {
        disks.fill(disk, JOURNAL_BYTES);
        assertFull(check(disk));
      }
      assertPutRejected(store, "refused");
      assertThat(store.find(BUCKET, "refused")).isNull();
      stored.forEach((key, bytes) -> assertIntact(store, key, bytes));
      // A delete must be journaled before it is acknowledged; the journal reserves space for that.
      for (int i = 0; i < 50; i++) {
        store.client().deleteObject(b -> b.bucket(BUCKET).key("kept-0"));
      }
      stored.remove("kept-0");

      for (int disk = 1; disk <= DISKS; disk++) {
        disks.free(disk);
        check(disk);
      }
      int status = slowPut("broken-off", FullDiskIT::fillAll);
      assertThat(status).isEqualTo(INSUFFICIENT_STORAGE);
      assertThat(store.find(BUCKET, "broken-off")).isNull();
      // Once the quorum is unreachable, the remaining shard writes are cancelled.
      assertThat(fullDisks()).hasSizeGreaterThanOrEqualTo(PARITY);
      stored.forEach((key, bytes) -> assertIntact(store, key, bytes));

      for (int disk = 1; disk <= DISKS; disk++) {
        disks.free(disk);
        check(disk);
      }
      put(store, "again");
      stored.put("again", SMALL_BYTES);
      stored.forEach((key, bytes) -> assertIntact(store, key, bytes));
    }
    assertThat(node.rest().deepScanIssues()).isEmpty();
  }

  private static Map<String, Integer> putUntilRefused(NodeS3Client store) {
    var stored = new LinkedHashMap<String, Integer>();
    for (int i = 0; i < MAX_ATTEMPTS; i++) {
      var key = "kept-" + i;
      try {
        put(store, key);
        stored.put(key, SMALL_BYTES);
      } catch (S3Exception e) {
        assertThat(e.statusCode()).as(e.getMessage()).isEqualTo(INSUFFICIENT_STORAGE);
        assertThat(store.find(BUCKET, key)).isNull();
        return stored;
      }
    }
    throw new AssertionError("The disks never filled up");
  }

  private static void fillAll() throws Exception {
    for (int disk = 1; disk <= DISKS; disk++) {
      disks.awaitShardBytesAbove(disk, 300_000);
    }
    for (int disk = 1; disk <= DISKS; disk++) {
      disks.fill(disk, 0);
    }
  }
}
