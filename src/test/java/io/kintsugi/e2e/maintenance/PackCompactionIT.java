package io.kintsugi.e2e.maintenance;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Tests that sparse packs are compacted during writes and deletes, and that their space is
/// reclaimed after the grace period, even across a crash (T13, E9).
@ExtendWith(NodeLogs.class)
class PackCompactionIT {
  private static final String BUCKET = "kept";
  private static final int OBJECTS = 240;
  private static final Duration TIMEOUT = Duration.ofMinutes(2);

  @TempDir private Path data;
  private final Map<String, byte[]> live = new HashMap<>();

  @Test
  @Tag("long")
  void reclaimsSparsePacksAndKeepsLiveData() throws Exception {
    try (var node =
        RunningNode.start(data, List.of(), "--verticles", writeShortGraceConfig().toString())) {
      try (var store = new NodeS3Client(node.s3Url())) {
        store.createBucket(BUCKET);
        for (int i = 0; i < OBJECTS; i++) {
          put(store, i, i);
        }
      }
      node.killJvm();
      var oldPacks = packs();
      long before = bytes();
      node.restart();
      try (var store = new NodeS3Client(node.s3Url())) {
        for (int i = 0; i < OBJECTS; i++) {
          if (i % 5 != 0) {
            delete(store, i);
          }
        }
        await("compaction has moved some records")
            .atMost(TIMEOUT)
            .until(() -> countLiveRecords(oldPacks) < OBJECTS * 3 / 6);
      }
      node.killJvm();
      node.restart();
      try (var store = new NodeS3Client(node.s3Url())) {
        for (int i = 0; i < OBJECTS; i += 40) {
          put(store, i, 1000 + i);
          delete(store, i + 20);
        }
        await("all unreferenced packs are deleted")
            .atMost(TIMEOUT)
            .pollInterval(Duration.ofMillis(200))
            // Files may be deleted during the walk.
            .ignoreExceptions()
            .untilAsserted(() -> {
              assertThat(packs()).doesNotContainAnyElementsOf(oldPacks);
              assertOnlyLiveDataRemains();
            });
        assertThat(bytes()).isLessThan(before / 2);
        assertThat(node.rest().deepScanIssues()).as("deep scan issues").isEmpty();
        for (var object : live.entrySet()) {
          assertThat(store.get(BUCKET, object.getKey())).isEqualTo(object.getValue());
        }
      }
      long compacted = 0;
      for (var origin : node.rest().get("/api/v1/gc").path("origins")) {
        compacted += origin.path("compacted_records").asLong();
      }
      assertThat(compacted).isPositive();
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
                .put("graceMillis", 1_500)
                .put("orphanGraceMillis", 1_500)
                .put("leaseMillis", 3_000));
    verticles
        .getJsonObject("gc")
        .put(
            "config",
            new JsonObject()
                .put("periodMillis", 200)
                .put("initialDelayMillis", 100)
                .put("filesPerSecond", 10_000)
                .put("compactPeriodMillis", 100)
                .put("recordsPerSecond", 5));
    var file = data.resolveSibling(data.getFileName() + "-verticles.json");
    return Files.writeString(file, config.encodePrettily());
  }

  private void put(NodeS3Client store, int number, long seed) {
    var body = NodeS3Client.randomBytes(seed, 2_000 + number);
    store.put(BUCKET, "o" + number, body);
    live.put("o" + number, body);
  }

  private void delete(NodeS3Client store, int number) {
    store.client().deleteObject(d -> d.bucket(BUCKET).key("o" + number));
    live.remove("o" + number);
  }

  private long countLiveRecords(Set<String> packs) throws Exception {
    var names =
        packs.stream().map(pack -> "'packs/" + pack + "'").collect(Collectors.joining(", "));
    return Long.parseLong(
        new NodeDatabase(data)
            .query(
                "SELECT count(*) FROM location JOIN segment USING (write_id) WHERE live"
                    + " AND container IN ("
                    + names
                    + ")")
            .getFirst());
  }

  /// Returns the pack names on all origins, including quarantined packs.
  private Set<String> packs() throws IOException {
    var names = new TreeSet<String>();
    for (var path : files()) {
      names.add(path.getFileName().toString());
    }
    return names;
  }

  private long bytes() throws IOException {
    long bytes = 0;
    for (var path : files()) {
      bytes += Files.size(path);
    }
    return bytes;
  }

  private List<Path> files() throws IOException {
    try (var paths = Files.walk(data.resolve("origins"))) {
      return paths
          .filter(Files::isRegularFile)
          .filter(path -> {
            var directory = path.getName(path.getNameCount() - 2).toString();
            return directory.equals("packs") || directory.equals("quarantine");
          })
          .toList();
    }
  }

  private void assertOnlyLiveDataRemains() throws Exception {
    var rows = new NodeDatabase(data);
    assertThat(rows.query("SELECT count(*) FROM garbage_shard")).containsExactly("0");
    assertThat(rows.query("SELECT count(*) FROM segment WHERE NOT live")).containsExactly("0");
    assertThat(rows.query("SELECT count(*) FROM version WHERE deleted_seq IS NOT NULL"))
        .containsExactly("0");
    var referenced =
        new TreeSet<>(
            rows.query("SELECT DISTINCT substr(container, 7) FROM location WHERE container > ''"));
    assertThat(packs()).isEqualTo(referenced);
  }
}
