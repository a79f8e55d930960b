package io.kintsugi.e2e.pool;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.NodeShardFiles;
import io.kintsugi.e2e.support.RunningNode;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Tests external deletion of shards from a watched origin (B8).
@ExtendWith(NodeLogs.class)
class WatchedOriginIT {
  private static final Duration TIMEOUT = Duration.ofMinutes(1);
  private static final String BUCKET = "photos";

  @TempDir private static Path data;

  /// Excludes files of abandoned writes.
  private static List<Path> shards() throws Exception {
    var watched = data.resolve("origins/disk-1");
    return new NodeShardFiles(data)
        .shards(BUCKET).values().stream()
            .flatMap(List::stream)
            .filter(shard -> shard.startsWith(watched))
            .toList();
  }

  @Test
  @DisplayName("B8: an externally deleted shard is healed without a scan or read")
  void healsExternallyDeletedShards() throws Exception {
    try (var node = RunningNode.start(data);
        var store = new NodeS3Client(node.s3Url())) {
      node.rest().patch("/api/v1/origins/disk-1", "{\"watch\":\"true\"}");
      store.createBucket(BUCKET);
      for (int i = 0; i < 10; i++) {
        store.put(BUCKET, "photo-" + i, NodeS3Client.randomBytes(i, 500_000));
      }
      node.rest().awaitFullRedundancy();
      var before = shards();
      assertThat(before).isNotEmpty();
      for (var shard : before) {
        Files.delete(shard);
      }
      await("all shards rebuilt").atMost(TIMEOUT).until(() -> shards().size() >= before.size());
      assertThat(node.rest().get("/admin/scan").path("scans")).isEmpty();
      node.rest().patch("/api/v1/origins/disk-1", "{\"watch\":\"false\"}");
    }
  }
}
