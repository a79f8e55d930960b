package io.kintsugi.e2e.maintenance;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.NodeShardFiles;
import io.kintsugi.e2e.support.RunningNode;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.core.sync.RequestBody;

/// Tests that overwritten, deleted, aborted and orphaned data, and nothing else, is deleted after
/// the grace period, even across a crash (T12, E9).
@ExtendWith(NodeLogs.class)
@Tag("smoke")
class GarbageCollectionIT {
  private static final String BUCKET = "kept";
  private static final int PART_BYTES = 5 << 20;
  private static final Duration TIMEOUT = Duration.ofMinutes(2);

  @TempDir private Path data;
  private final Map<String, byte[]> live = new HashMap<>();

  @Test
  void deletesAllGarbageAndKeepsLiveData() throws Exception {
    try (var node =
        RunningNode.start(data, List.of(), "--verticles", writeShortGraceConfig().toString())) {
      try (var store = new NodeS3Client(node.s3Url())) {
        store.createBucket(BUCKET);
        createGarbage(store);
        node.killJvm();
      }
      createOrphans();
      Files.move(originDir(), offlineDir());
      node.restart();
      try (var store = new NodeS3Client(node.s3Url())) {
        put(store, "small-and-alive", 4_000, 7);
        put(store, "large-and-alive", 700_000, 8);
        store.put(BUCKET, "gone-at-last", NodeS3Client.randomBytes(9, 600_000));
        delete(store, "gone-at-last");
        put(store, "overwritten", 900_000, 2);
        delete(store, "deleted");
        restoreStaleOrigin(node);
        node.rest().awaitScan(node.rest().startScan("Quick"));
        await("only live data remains")
            .atMost(TIMEOUT)
            .pollInterval(Duration.ofMillis(200))
            // Files may be deleted during the walk.
            .ignoreExceptions()
            .untilAsserted(this::assertOnlyLiveDataRemains);
        assertThat(node.rest().deepScanIssues()).as("deep scan issues").isEmpty();
        for (var object : live.entrySet()) {
          assertThat(store.get(BUCKET, object.getKey())).isEqualTo(object.getValue());
        }
        assertThat(store.find(BUCKET, "deleted")).isNull();
      }
      assertGcStatsReported(node);
    }
  }

  private Path writeShortGraceConfig() throws IOException {
    var config = new JsonObject(RunningNode.verticlesWithoutAnalytics());
    var verticles = config.getJsonObject("verticles");
    verticles
        .getJsonObject("catalog")
        .put(
            "config",
            new JsonObject()
                .put("graceMillis", 1_200)
                .put("orphanGraceMillis", 1_200)
                .put("leaseMillis", 3_000));
    verticles
        .getJsonObject("gc")
        .put(
            "config",
            new JsonObject()
                .put("periodMillis", 300)
                .put("initialDelayMillis", 100)
                .put("filesPerSecond", 10_000));
    var file = data.resolveSibling(data.getFileName() + "-verticles.json");
    return Files.writeString(file, config.encodePrettily());
  }

  private void put(NodeS3Client store, String key, int bytes, long seed) {
    var body = NodeS3Client.randomBytes(seed, bytes);
    store.put(BUCKET, key, body);
    live.put(key, body);
  }

  private static void delete(NodeS3Client store, String key) {
    store.client().deleteObject(d -> d.bucket(BUCKET).key(key));
  }

  private void createGarbage(NodeS3Client store) {
    put(store, "overwritten", 500_000, 1);
    store.put(BUCKET, "deleted", NodeS3Client.randomBytes(3, 1_500_000));
    for (int i = 0; i < 5; i++) {
      store.put(BUCKET, "small-" + i, NodeS3Client.randomBytes(i, 3_000));
    }
    for (int i = 0; i < 5; i++) {
      delete(store, "small-" + i);
    }
    var upload = store.client().createMultipartUpload(u -> u.bucket(BUCKET).key("aborted"));
    store
        .client()
        .uploadPart(
            p -> p.bucket(BUCKET).key("aborted").uploadId(upload.uploadId()).partNumber(1),
            RequestBody.fromBytes(NodeS3Client.randomBytes(4, PART_BYTES)));
    store
        .client()
        .abortMultipartUpload(a -> a.bucket(BUCKET).key("aborted").uploadId(upload.uploadId()));
  }

  /// Simulates a write that crashed before its commit: complete shards with another attempt id.
  private void createOrphans() throws Exception {
    for (var shard : new NodeShardFiles(data).shards(BUCKET, "overwritten")) {
      var name = shard.getFileName().toString();
      int last = name.charAt(name.length() - 1) == 'f' ? 'e' : 'f';
      var other = name.substring(0, name.length() - 1) + (char) last;
      Files.copy(shard, shard.resolveSibling(other));
    }
  }

  private Path originDir() {
    return data.resolve("origins").resolve("disk-3");
  }

  private Path offlineDir() {
    return data.resolveSibling(data.getFileName() + "-disk-3");
  }

  /// The origin missed deletes and overwrites. Their rows must be retained until it returns.
  private void restoreStaleOrigin(RunningNode node) throws Exception {
    var rows = new NodeDatabase(data);
    await("only the offline origin has pending garbage")
        .atMost(TIMEOUT)
        .pollInterval(Duration.ofMillis(200))
        .untilAsserted(() ->
            assertThat(rows.query("SELECT DISTINCT origin_id FROM garbage_shard"))
                .containsExactly("disk-3"));
    assertThat(rows.query("SELECT key FROM version WHERE deleted_seq IS NOT NULL"))
        .contains("deleted", "overwritten");
    try (var remaining = Files.walk(originDir())) {
      assertThat(remaining.filter(Files::isRegularFile))
          .as("files in the recreated directory")
          .isEmpty();
    } catch (java.nio.file.NoSuchFileException e) {
      assertThat(originDir()).doesNotExist();
    }
    if (Files.exists(originDir())) {
      try (var remaining = Files.walk(originDir())) {
        for (var path : remaining.sorted(java.util.Comparator.reverseOrder()).toList()) {
          Files.delete(path);
        }
      }
    }
    Files.move(offlineDir(), originDir());
    assertThat(node.rest().post("/api/v1/origins/disk-3/check", "").path("marker").asText())
        .isEqualTo("ours");
  }

  private void assertOnlyLiveDataRemains() throws Exception {
    var rows = new NodeDatabase(data);
    var expected =
        new TreeSet<>(
            rows.query(
                "SELECT origin_id || '/' || coalesce(container, replace(write_id::text, '-', '')"
                    + " || '.' || lpad(shard_index::text, 2, '0') || '.'"
                    + " || replace(attempt_id::text, '-', '')) FROM location"));
    var found = new TreeSet<String>();
    long bytes = 0;
    try (var paths = Files.walk(data.resolve("origins"))) {
      for (var path : (Iterable<Path>) paths.filter(Files::isRegularFile)::iterator) {
        var relativePath = data.resolve("origins").relativize(path);
        var directory = relativePath.getName(1).toString();
        if (relativePath.getNameCount() > 2 && !directory.equals("journal")) {
          found.add(
              relativePath.getName(0)
                  + "/"
                  + (directory.equals("objects") ? "" : directory + "/")
                  + path.getFileName());
          bytes += directory.equals("packs") ? 0 : Files.size(path);
        }
      }
    }
    assertThat(found).isEqualTo(expected);
    assertThat(rows.query("SELECT sum(length) FROM location WHERE container IS NULL"))
        .containsExactly(Long.toString(bytes));
    assertThat(rows.query("SELECT count(*) FROM segment WHERE NOT live")).containsExactly("0");
    assertThat(rows.query("SELECT count(*) FROM version WHERE deleted_seq IS NOT NULL"))
        .containsExactly("0");
    assertThat(rows.query("SELECT name FROM orphan_candidate")).isEmpty();
  }

  private static void assertGcStatsReported(RunningNode node) throws Exception {
    var stats = node.rest().get("/api/v1/gc");
    long collected = 0;
    for (var origin : stats.path("origins")) {
      assertThat(origin.path("pending_files").asLong()).isZero();
      assertThat(origin.path("quarantined").asLong()).isZero();
      collected += origin.path("collected_bytes").asLong();
    }
    assertThat(collected).isGreaterThan(1_500_000L + 600_000 + PART_BYTES);
    await("metrics")
        .atMost(TIMEOUT)
        .untilAsserted(() ->
            assertThat(node.rest().text("/metrics/prometheus"))
                .containsPattern("(?m)^kintsugi_collected_bytes_total [1-9][0-9.E+]+$")
                .containsPattern("(?m)^kintsugi_quarantine_bytes 0")
                .containsPattern("(?m)^kintsugi_orphans 0"));
    assertThat(node.rest().get("/status/health").at("/subsystems/gc/error_message").isNull())
        .isTrue();
  }
}
