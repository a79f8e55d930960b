package io.kintsugi.e2e.pool;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.e2e.support.SmallDisks;
import io.vertx.core.json.JsonObject;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.core.exception.SdkException;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.model.CompletedPart;
import software.amazon.awssdk.services.s3.model.S3Exception;

/// Tests that deleting objects frees space on full file systems, with the default grace periods.
@ExtendWith(NodeLogs.class)
@Tag("long")
class FullPoolDeleteIT {
  private static final String BUCKET = "full";
  private static final int DISKS = 4;
  private static final long DISK_BYTES = 48 << 20;
  private static final long RESERVE_BYTES = 8 << 20;
  private static final int LARGE_BYTES = 6 << 20;
  private static final int PACKED_BYTES = 100_000;
  private static final int INSUFFICIENT_STORAGE = 507;
  private static final Duration TIMEOUT = Duration.ofSeconds(90);

  @TempDir private Path data;
  private SmallDisks disks;
  private RunningNode node;

  @BeforeEach
  void start() throws Exception {
    var config = new JsonObject(RunningNode.verticlesWithoutAnalytics());
    var verticles = config.getJsonObject("verticles");
    verticles.getJsonObject("catalog").put("config", new JsonObject().put("leaseMillis", 6_000));
    verticles.getJsonObject("gc").put("config", new JsonObject().put("periodMillis", 500));
    var file = Files.writeString(data.resolve("fast-gc.json"), config.encode());
    disks = SmallDisks.mount(data.resolve("origins"), DISKS, DISK_BYTES);
    node = disks.startNode(data, DISKS, RESERVE_BYTES, "--verticles", file.toString());
    try (var store = new NodeS3Client(node.s3Url())) {
      store.createBucket(BUCKET);
    }
  }

  @AfterEach
  void stop() {
    node.close();
    disks.close();
  }

  @Test
  void deletingLargeAndPackedObjectsFreesFullPool() throws Exception {
    try (var store = new NodeS3Client(node.s3Url())) {
      assertThat(tryPut(store, "large", LARGE_BYTES)).isTrue();
      for (int i = 0; i < 40; i++) {
        assertThat(tryPut(store, "packed-" + i, PACKED_BYTES)).isTrue();
      }
      fillDisks(RESERVE_BYTES - (1 << 20));
      assertThat(tryPut(store, "new", LARGE_BYTES)).isFalse();

      delete(store, "large");
      for (int i = 1; i < 40; i++) {
        delete(store, "packed-" + i);
      }

      awaitStoredBytesBelow(4 * PACKED_BYTES);
      await("a write is accepted")
          .atMost(Duration.ofSeconds(5))
          .until(() -> tryPut(store, "new", LARGE_BYTES / 3));
      assertThat(store.get(BUCKET, "packed-0")).isEqualTo(content("packed-0", PACKED_BYTES));
    }
    assertThat(node.rest().deepScanIssues()).isEmpty();
  }

  @Test
  void deleteFreesSpaceAfterRestartWithNoFreeBytes() throws Exception {
    try (var store = new NodeS3Client(node.s3Url())) {
      assertThat(tryPut(store, "large", 4 * LARGE_BYTES)).isTrue();
      assertThat(tryPut(store, "packed", PACKED_BYTES)).isTrue();
    }
    fillDisks(0);
    node.killJvm();
    node.restart();
    try (var store = new NodeS3Client(node.s3Url())) {
      assertThat(tryPut(store, "new", PACKED_BYTES)).isFalse();
      delete(store, "large");
      delete(store, "packed");
      awaitStoredBytesBelow(1);
      awaitBallast();
      assertThat(tryPut(store, "new", LARGE_BYTES / 3)).isTrue();
    }
  }

  @Test
  void concurrentWritesLeaveReserveFree() throws Exception {
    fillDisks(RESERVE_BYTES + LARGE_BYTES);
    try (var store = new NodeS3Client(node.s3Url());
        var clients = Executors.newCachedThreadPool()) {
      var puts = new ArrayList<Callable<Boolean>>();
      for (int i = 0; i < 8; i++) {
        var key = "large-" + i;
        puts.add(() -> tryPut(store, key, LARGE_BYTES));
      }
      clients.invokeAll(puts);
    }
    for (int disk = 1; disk <= DISKS; disk++) {
      assertThat(disks.shardBytes(disk)).isBetween(1L, LARGE_BYTES + RESERVE_BYTES / 2);
    }
  }

  @Test
  void readOfCollectedObjectIsAbortedWithoutReportingDamage() throws Exception {
    try (var store = new NodeS3Client(node.s3Url())) {
      var expected = putMultipart(store, "parts", 10);
      var received = new ByteArrayOutputStream();
      try (var body = store.client().getObject(b -> b.bucket(BUCKET).key("parts"))) {
        fillDisks(RESERVE_BYTES);
        assertThat(tryPut(store, "new", PACKED_BYTES)).isFalse();
        delete(store, "parts");
        awaitStoredBytesBelow(1);
        assertThatThrownBy(() -> body.transferTo(received))
            .isInstanceOfAny(IOException.class, SdkException.class);
      }
      assertThat(received.toByteArray()).isEqualTo(Arrays.copyOf(expected, received.size()));
    }
    assertThat(new NodeDatabase(data).query("SELECT task_id FROM heal_task WHERE state = 'open'"))
        .isEmpty();
  }

  private static byte[] putMultipart(NodeS3Client store, String key, int partCount) {
    var s3 = store.client();
    var id = s3.createMultipartUpload(b -> b.bucket(BUCKET).key(key)).uploadId();
    var all = new ByteArrayOutputStream();
    var parts = new ArrayList<CompletedPart>();
    while (parts.size() < partCount) {
      int number = parts.size() + 1;
      var bytes = content(key + number, LARGE_BYTES);
      all.writeBytes(bytes);
      var part =
          s3.uploadPart(
              b -> b.bucket(BUCKET).key(key).uploadId(id).partNumber(number),
              RequestBody.fromBytes(bytes));
      parts.add(CompletedPart.builder().partNumber(number).eTag(part.eTag()).build());
    }
    s3.completeMultipartUpload(
        b -> b.bucket(BUCKET).key(key).uploadId(id).multipartUpload(u -> u.parts(parts)));
    return all.toByteArray();
  }

  private static byte[] content(String key, int bytes) {
    return NodeS3Client.randomBytes(key.hashCode(), bytes);
  }

  /// Returns false if the pool is full.
  private static boolean tryPut(NodeS3Client store, String key, int bytes) {
    try {
      store.put(BUCKET, key, content(key, bytes));
      return true;
    } catch (S3Exception e) {
      assertThat(e.statusCode()).as(e.getMessage()).isEqualTo(INSUFFICIENT_STORAGE);
      return false;
    }
  }

  private static void delete(NodeS3Client store, String key) {
    store.client().deleteObject(b -> b.bucket(BUCKET).key(key));
  }

  private void fillDisks(long leaveBytes) throws Exception {
    awaitBallast();
    for (int disk = 1; disk <= DISKS; disk++) {
      disks.fill(disk, leaveBytes);
      node.rest().post("/api/v1/origins/disk-" + disk + "/check", "");
    }
  }

  private void awaitBallast() {
    for (int disk = 1; disk <= DISKS; disk++) {
      var ballast = disks.hostPath(disk).resolve("journal/ballast");
      await("ballast")
          .atMost(TIMEOUT)
          .untilAsserted(() -> assertThat(ballast).hasSize(RESERVE_BYTES / 16));
    }
  }

  private void awaitStoredBytesBelow(long bytes) {
    await("space is freed")
        .atMost(TIMEOUT)
        // Files may be deleted during the walk.
        .ignoreExceptions()
        .untilAsserted(() -> assertThat(storedBytes()).isLessThan(bytes));
  }

  private long storedBytes() throws IOException {
    var root = disks.hostPath(data.resolve("origins"));
    var directories = List.of("objects", "packs", "quarantine");
    try (var paths = Files.walk(root)) {
      return paths
          .filter(Files::isRegularFile)
          .filter(path -> directories.contains(root.relativize(path).getName(1).toString()))
          .mapToLong(path -> path.toFile().length())
          .sum();
    }
  }
}
