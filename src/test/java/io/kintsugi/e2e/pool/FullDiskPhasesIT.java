package io.kintsugi.e2e.pool;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.e2e.support.ExpectedObjects;
import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.NodeShardFiles;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.e2e.support.SmallDisks;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.core.exception.SdkException;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.model.CompletedPart;
import software.amazon.awssdk.services.s3.model.S3Exception;

/// Fills disks during multipart uploads, heals, journal writes and pack writes (T8). Each operation
/// must fail or wait without losing acknowledged data, and resume once space is freed.
@ExtendWith(NodeLogs.class)
@Tag("long")
class FullDiskPhasesIT {
  /// More changes than fit in the journal's preallocated space.
  private static final int MAX_CHANGES = 4000;

  private static final int DISKS = 8;
  private static final long DISK_BYTES = 16 << 20;
  private static final long RESERVE_BYTES = 1 << 20;
  private static final int FILE_BYTES = 2_000_000;
  private static final int PART_BYTES = 5 * 1024 * 1024;
  private static final int PACKED_BYTES = 30_000;

  /// Too small for a shard but enough for the journal.
  private static final int JOURNAL_BYTES = 64 * 1024;

  /// More writes than the disks can hold.
  private static final int MAX_ATTEMPTS = 100;

  private static final int PARITY = 2;
  private static final int INSUFFICIENT_STORAGE = 507;
  private static final int SIGKILL_EXIT_CODE = 128 + 9;
  private static final String BUCKET = "full";

  @TempDir private static Path data;
  private static SmallDisks disks;
  private static RunningNode node;

  @BeforeAll
  static void startNode() throws Exception {
    disks = SmallDisks.mount(data.resolve("origins"), DISKS, DISK_BYTES);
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

  private static void put(NodeS3Client store, String key) {
    store.put(BUCKET, key, NodeS3Client.randomBytes(key.hashCode(), FILE_BYTES));
  }

  private static void assertIntact(NodeS3Client store, String key) {
    assertThat(store.get(BUCKET, key))
        .as(key)
        .isEqualTo(NodeS3Client.randomBytes(key.hashCode(), FILE_BYTES));
  }

  private static void fillEach(long leaveBytes) throws Exception {
    for (int disk = 1; disk <= DISKS; disk++) {
      disks.fill(disk, leaveBytes);
      check(disk);
    }
  }

  private static void freeEach() throws Exception {
    for (int disk = 1; disk <= DISKS; disk++) {
      disks.free(disk);
      check(disk);
    }
  }

  @Test
  @DisplayName("T8: a part is rejected on full disks and the upload resumes once space is freed")
  void multipartUploadResumesAfterSpaceIsFreed() throws Exception {
    try (var store = new NodeS3Client(node.s3Url())) {
      var s3 = store.client();
      var first = NodeS3Client.randomBytes(1, PART_BYTES);
      var second = NodeS3Client.randomBytes(2, 300_000);
      var id = s3.createMultipartUpload(b -> b.bucket(BUCKET).key("parts")).uploadId();
      var etags = new ArrayList<CompletedPart>();
      etags.add(uploadPart(store, id, 1, first));
      fillEach(JOURNAL_BYTES);
      assertThatThrownBy(() -> uploadPart(store, id, 2, second))
          .isInstanceOfSatisfying(
              S3Exception.class, e -> assertThat(e.statusCode()).isEqualTo(INSUFFICIENT_STORAGE));
      assertThat(s3.listParts(b -> b.bucket(BUCKET).key("parts").uploadId(id)).parts()).hasSize(1);
      freeEach();
      etags.add(uploadPart(store, id, 2, second));
      // Completion copies no data, so it only needs journal space.
      fillEach(JOURNAL_BYTES);
      s3.completeMultipartUpload(
          b -> b.bucket(BUCKET).key("parts").uploadId(id).multipartUpload(u -> u.parts(etags)));
      var content = store.get(BUCKET, "parts");
      assertThat(Arrays.copyOf(content, PART_BYTES)).isEqualTo(first);
      assertThat(Arrays.copyOfRange(content, PART_BYTES, content.length)).isEqualTo(second);
      freeEach();
    }
    assertThat(node.rest().deepScanIssues()).isEmpty();
  }

  private static CompletedPart uploadPart(
      NodeS3Client store, String upload, int number, byte[] body) {
    var etag =
        store
            .client()
            .uploadPart(
                b -> b.bucket(BUCKET).key("parts").uploadId(upload).partNumber(number),
                RequestBody.fromBytes(body))
            .eTag();
    return CompletedPart.builder().partNumber(number).eTag(etag).build();
  }

  @Test
  @DisplayName("T8: a heal waits for space without blocking other heals")
  void healWaitsForSpaceWithoutBlockingOthers() throws Exception {
    var shards = new NodeShardFiles(disks.hostPath(data));
    try (var store = new NodeS3Client(node.s3Url())) {
      put(store, "waits");
      put(store, "goes-on");
      node.rest().awaitFullRedundancy();
      Files.delete(shardOn(shards, "waits", 1));
      Files.delete(shardOn(shards, "goes-on", 2));
      disks.fill(1, 0);
      check(1);
      node.rest().awaitScan(node.rest().startScan("Quick"));
      await("heal on the disk with free space")
          .atMost(Duration.ofSeconds(30))
          .until(() -> shards.shards(BUCKET, "goes-on").size() == DISKS);
      assertThat(shards.shards(BUCKET, "waits")).hasSize(DISKS - 1);
      var openTasksQuery =
          "SELECT state || ' ' || (failures > 0) FROM heal_task WHERE state = 'open'";
      await("failed heal attempt")
          .atMost(Duration.ofSeconds(30))
          .untilAsserted(() ->
              assertThat(new NodeDatabase(data).query(openTasksQuery))
                  .containsExactly("open true"));
      assertIntact(store, "waits");
      disks.free(1);
      check(1);
      node.rest().awaitFullRedundancy();
      assertThat(shards.shards(BUCKET, "waits")).hasSize(DISKS);
      assertIntact(store, "waits");
      assertIntact(store, "goes-on");
    }
    assertThat(node.rest().deepScanIssues()).isEmpty();
  }

  private static Path shardOn(NodeShardFiles shards, String key, int disk) throws Exception {
    return shards.shards(BUCKET, key).stream()
        .filter(shard -> shard.startsWith(disks.hostPath(disk)))
        .findFirst()
        .orElseThrow();
  }

  @Test
  @DisplayName("T8: the journal moves off full disks, and changes fail when all are full")
  void journalMovesOffFullDisks() throws Exception {
    try (var store = new NodeS3Client(node.s3Url())) {
      var before = awaitJournalOrigins();
      for (var origin : before) {
        disks.fill(diskNumber(origin), 0);
      }
      // The journal uses up its preallocated space before it moves.
      for (int i = 0; i < MAX_CHANGES && !Collections.disjoint(journalOrigins(), before); i += 40) {
        makeJournaledChanges(40);
      }
      assertThat(awaitJournalOrigins()).doesNotContainAnyElementsOf(before);
      for (int disk = 1; disk <= DISKS; disk++) {
        disks.fill(disk, 0);
      }
      assertThatThrownBy(() -> makeJournaledChanges(MAX_CHANGES))
          .hasMessageContaining("\"what\":\"journal\"");
      freeEach();
      makeJournaledChanges(1);
      awaitJournalOrigins();
      var health = node.rest().get("/status/health").at("/subsystems/journal/status").asText();
      assertThat(health).isEqualTo("Running");
      put(store, "journalled");
      assertIntact(store, "journalled");
    }
    assertThat(node.rest().deepScanIssues()).isEmpty();
  }

  private static List<String> journalOrigins() throws Exception {
    var ids = new ArrayList<String>();
    node.rest().get("/admin/catalog").path("origins").forEach(id -> ids.add(id.asText()));
    return ids;
  }

  /// Waits until the journal is fully replicated and returns its origins.
  private static List<String> awaitJournalOrigins() {
    return await("journal fully replicated")
        .atMost(Duration.ofSeconds(60))
        .until(FullDiskPhasesIT::journalOrigins, ids -> ids.size() == PARITY + 1);
  }

  private static int diskNumber(String origin) {
    return Integer.parseInt(origin.replace("disk-", ""));
  }

  /// Each change writes a few hundred bytes to the journal and no shards.
  private static void makeJournaledChanges(int count) throws Exception {
    for (int i = 0; i < count; i++) {
      node.rest().put("/api/v1/buckets/" + BUCKET, "{\"class\":\"important\"}");
    }
  }

  @Test
  @DisplayName("T8: packed writes fail over from a full disk and are rejected when all are full")
  void packedWritesFailOverFromFullDisk() throws Exception {
    try (var store = new NodeS3Client(node.s3Url())) {
      putPacked(store, "packed-before-", 20);
      disks.fill(4, 0);
      putPacked(store, "packed-beside-", 40);
      fillEach(JOURNAL_BYTES);
      assertThatThrownBy(
              () -> store.put(BUCKET, "packed-full", NodeS3Client.randomBytes(1, PACKED_BYTES)))
          .isInstanceOfSatisfying(
              S3Exception.class, e -> assertThat(e.statusCode()).isEqualTo(INSUFFICIENT_STORAGE));
      assertThat(store.find(BUCKET, "packed-full")).isNull();
      freeEach();
      putPacked(store, "packed-after-", 20);
      assertPacked(store, "packed-before-", 20);
      assertPacked(store, "packed-beside-", 40);
    }
    assertThat(node.rest().deepScanIssues()).isEmpty();
  }

  private static void putPacked(NodeS3Client store, String prefix, int count) {
    for (int i = 0; i < count; i++) {
      store.put(BUCKET, prefix + i, NodeS3Client.randomBytes(i, PACKED_BYTES));
    }
    assertPacked(store, prefix, count);
  }

  private static void assertPacked(NodeS3Client store, String prefix, int count) {
    for (int i = 0; i < count; i++) {
      assertThat(store.get(BUCKET, prefix + i))
          .isEqualTo(NodeS3Client.randomBytes(i, PACKED_BYTES));
    }
  }

  @Test
  @DisplayName("T5: a crash after a failed pack write loses no acknowledged data")
  void crashAfterFailedPackWriteLosesNothing() throws Exception {
    var expected = new ExpectedObjects(BUCKET);
    node.killJvm();
    assertThat(node.restartWithCrashPoint(CrashPoint.PACK_FAILED.externalName())).isTrue();
    try (var store = new NodeS3Client(node.s3Url())) {
      // Open a pack on every disk.
      putPacked(store, "poisoned/", 40);
      disks.fill(5, 0);
      for (int i = 0; i < MAX_ATTEMPTS && node.isAlive(); i++) {
        var content = new ExpectedObjects.Content(i, List.of(PACKED_BYTES));
        expected.recordRequest("poisoned-" + i, content);
        store.put(BUCKET, "poisoned-" + i, content.bytes());
        expected.recordAcknowledged("poisoned-" + i, content);
      }
    } catch (SdkException e) {
      assertThat(node.awaitExit(Duration.ofSeconds(20))).isTrue();
    }
    assertThat(node.exitCode()).isEqualTo(SIGKILL_EXIT_CODE);
    disks.free(5);
    node.restart();
    try (var store = new NodeS3Client(node.s3Url())) {
      assertThat(expected.findMismatches(store, "poisoned-")).isEmpty();
    }
    assertThat(node.rest().deepScanIssues()).isEmpty();
  }
}
