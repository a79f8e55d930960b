package io.kintsugi.e2e.fault;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.core.format.OriginMarker;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.HashMap;
import java.util.Map;
import java.util.TreeMap;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;

/// Simulates disks that acknowledge fsync but lose the writes on power failure. Acknowledged
/// objects must stay readable and be healed (T17).
@ExtendWith(NodeLogs.class)
@Tag("long")
class LostFsyncIT {
  private static final String BUCKET = "trusted";
  private static final int FILE_BYTES = 1_700_000;
  private static final int SMALL_BYTES = 30_000;
  private static final int SMALL_OBJECTS = 6;
  private static final int LOSS_MODES = 3;

  @TempDir private Path data;
  private final Map<String, byte[]> expected = new HashMap<>();

  @Test
  @DisplayName("T17: writes lost despite fsync are detected and healed")
  void acknowledgedWritesSurviveLostFsync() throws Exception {
    try (var node = RunningNode.start(data)) {
      try (var store = new NodeS3Client(node.s3Url())) {
        store.createBucket(BUCKET);
      }
      // Only one disk right after the writes, since a write needs just k + 1 shards to be
      // acknowledged.
      simulatePowerLoss(node, 1, false, "disk-3");
      // Two disks once redundancy is complete.
      simulatePowerLoss(node, 2, true, "disk-3", "disk-6");
    }
  }

  private void simulatePowerLoss(
      RunningNode node, int round, boolean awaitRedundancy, String... faultyDisks)
      throws Exception {
    var sizesBefore = sizes(faultyDisks);
    try (var store = new NodeS3Client(node.s3Url())) {
      write(store, round);
    }
    if (awaitRedundancy) {
      node.rest().awaitFullRedundancy();
    }
    node.killJvmAndPostgres();
    assertThat(discardWritesSince(sizesBefore, faultyDisks)).as("damaged files").isGreaterThan(2);
    node.restart();
    // Keep read-triggered heals from hiding the damage from the scan.
    node.rest().put("/admin/policy/heal", "{\"auto_heal_enabled\":false}");
    assertReadable(node);
    var scan = node.rest().awaitScan(node.rest().startScan("Deep"));
    assertThat(scan.path("issues")).as("issues found by the scan").isNotEmpty();
    node.rest().put("/admin/policy/heal", "{\"auto_heal_enabled\":true}");
    assertThat(node.rest().deepScanIssues()).as("issues after healing").isEmpty();
    assertReadable(node);
  }

  private void write(NodeS3Client store, int round) {
    put(store, "file-" + round, round, FILE_BYTES);
    put(store, "overwritten", round, FILE_BYTES + round);
    put(store, "overwritten", 10L + round, FILE_BYTES - round);
    for (int i = 0; i < SMALL_OBJECTS; i++) {
      put(store, "small-" + round + "-" + i, i, SMALL_BYTES);
    }
    put(store, "deleted", round, SMALL_BYTES);
    store.client().deleteObject(d -> d.bucket(BUCKET).key("deleted"));
    expected.remove("deleted");
  }

  private void put(NodeS3Client store, String key, long seed, int bytes) {
    var body = NodeS3Client.randomBytes(seed, bytes);
    store.put(BUCKET, key, body);
    expected.put(key, body);
  }

  private void assertReadable(RunningNode node) {
    try (var store = new NodeS3Client(node.s3Url())) {
      for (var object : expected.entrySet()) {
        assertThat(store.get(BUCKET, object.getKey()))
            .as(object.getKey())
            .isEqualTo(object.getValue());
      }
      assertThat(store.find(BUCKET, "deleted")).isNull();
    }
  }

  private Map<Path, Long> sizes(String... disks) throws IOException {
    var sizes = new TreeMap<Path, Long>();
    for (var disk : disks) {
      try (var files = Files.walk(data.resolve("origins").resolve(disk))) {
        for (var file : (Iterable<Path>) files.filter(Files::isRegularFile)::iterator) {
          sizes.put(file, Files.size(file));
        }
      }
    }
    return sizes;
  }

  /// Deletes, halves or empties new files, and truncates existing ones to their previous size.
  private int discardWritesSince(Map<Path, Long> sizesBefore, String... disks) throws IOException {
    int lost = 0;
    for (var file : sizes(disks).entrySet()) {
      var path = file.getKey();
      long before = sizesBefore.getOrDefault(path, 0L);
      if (file.getValue() == before || path.endsWith(OriginMarker.FILE_NAME)) {
        continue;
      }
      if (before == 0 && lost % LOSS_MODES == 0) {
        Files.delete(path);
      } else {
        long remainingBytes = before == 0 && lost % LOSS_MODES == 1 ? file.getValue() / 2 : before;
        try (var channel = FileChannel.open(path, StandardOpenOption.WRITE)) {
          channel.truncate(remainingBytes);
        }
      }
      lost++;
    }
    return lost;
  }
}
