package io.kintsugi.e2e.tree;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.common.filesystem.MountTable;
import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.storage.driver.ServerProcess;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import java.util.function.Predicate;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.core.exception.SdkException;
import software.amazon.awssdk.services.s3.model.S3Exception;
import software.amazon.awssdk.services.s3.model.S3Object;

/// Tests that corrupt files in a tree are detected, withheld and repaired from another replica, and
/// that mirroring keeps replicas identical (B2, B10).
@ExtendWith(NodeLogs.class)
class TreeRepairIT {
  private static final String BUCKET = "archive";
  private static final String TREE = "/api/v1/trees/" + BUCKET;
  private static final Duration TIMEOUT = Duration.ofSeconds(90);
  private static final Instant MODIFIED_AT = Instant.parse("2026-01-02T03:04:05Z");
  private static final int LARGE_BYTES = 12_000_000;

  @TempDir private Path temp;

  private static void write(Path file, byte[] bytes) throws Exception {
    Files.createDirectories(Objects.requireNonNull(file.getParent()));
    Files.write(file, bytes);
    Files.setLastModifiedTime(file, FileTime.from(MODIFIED_AT));
  }

  /// Changes a file but not its size, its modification time or the CRC32C of any block.
  private static void corrupt(Path file) throws Exception {
    var time = Files.getLastModifiedTime(file);
    try (var handle = new RandomAccessFile(file.toFile(), "rw")) {
      long offset = handle.length() / 2;
      for (int polynomial : new int[] {0xf1, 0x76, 0xec, 0x05, 0x01}) {
        handle.seek(offset);
        int original = handle.read();
        handle.seek(offset++);
        handle.write(original ^ polynomial);
      }
    }
    Files.setLastModifiedTime(file, time);
  }

  /// A writable tree defaults to mirror mode `heal`.
  private static void putTree(RunningNode node, String mirror) throws Exception {
    var request = mirror.equals("heal") ? "writes\": true" : "mirror\": \"" + mirror + '"';
    var tree =
        node.rest()
            .put(
                TREE,
                """
                {"sources": [{"origin": "one", "priority": 10},
                             {"origin": "two", "path": "copies", "priority": 20}],
                 "%s, "verify": "off", "bandwidth_limit_mbps": 0}
                """
                    .formatted(request));
    assertThat(tree.path("mirror").asText()).isEqualTo(mirror);
    assertThat(tree.path("verify").asText()).isEqualTo("off");
  }

  private static JsonNode maintenanceStatus(RunningNode node) throws Exception {
    return node.rest().get(TREE + "/verify");
  }

  private static JsonNode awaitMaintenance(
      RunningNode node, String label, Predicate<JsonNode> condition) {
    return await(label).atMost(TIMEOUT).until(() -> maintenanceStatus(node), condition);
  }

  /// Runs a verification pass to completion.
  private static JsonNode verify(RunningNode node) throws Exception {
    var response = node.rest().post(TREE + "/verify", "{}");
    var started = response.path("verification").path("started_at").asText();
    return awaitMaintenance(
        node,
        "verification finished",
        maintenance ->
            maintenance.path("verification").path("started_at").asText().equals(started)
                && maintenance.path("verification").path("status").asText().equals("completed"));
  }

  private static String healthError(RunningNode node) throws Exception {
    return node.rest()
        .get("/status/health")
        .path("subsystems")
        .path("trees")
        .path("error_message")
        .asText("");
  }

  @Test
  @DisplayName("B2, B10: corrupt replicas are detected and repaired, and changes are mirrored")
  void repairsCorruptionAndMirrorsChanges() throws Exception {
    var primary = temp.resolve("one");
    var secondary = temp.resolve("two");
    var film = NodeS3Client.randomBytes(11, LARGE_BYTES);
    write(primary.resolve("films/a.mkv"), film);
    write(secondary.resolve("copies/films/a.mkv"), film);
    write(primary.resolve("single.txt"), "there is no other copy".getBytes(UTF_8));
    try (var node = RunningNode.start(temp.resolve("data"), "--origins", "2");
        var store = new NodeS3Client(node.s3Url())) {
      for (var root : new Path[] {primary, secondary}) {
        node.rest()
            .post(
                "/api/v1/origins",
                "{\"id\": \"%s\", \"origin_type\": \"local\", \"role\": \"files\", \"path\": \"%s\"}"
                    .formatted(root.getFileName(), root));
      }
      putTree(node, "off");
      assertThat(verify(node).path("verification").path("files").asLong()).isEqualTo(3);
      assertThat(healthError(node)).isEmpty();
      assertCorruptionReported(node, store, primary, film);
      assertRepaired(node, store, primary, film);
      assertOnlyReplicaIsUnrepairable(node, store, primary);
      assertReplicasAreMirrored(node, primary, secondary);
      assertCopiesOnOneDiskCountAsOne(node);
      assertNewReplicaStaysPrivate(node, store, primary, secondary);
      assertPlantedFileDoesNotGetEtagOfUpload(node, store, primary, secondary);
      assertEditIsServedOnceItsTimeChanges(store, primary);
      assertUnmountedDiskIsUnknown(node, store, primary);
    }
  }

  private static void assertCopiesOnOneDiskCountAsOne(RunningNode node) throws Exception {
    var tree = node.rest().get("/api/v1/durability/trees").at("/trees/0");
    assertThat(tree.at("/replicas/missing").asInt(-1)).isZero();
    assertThat(tree.at("/replicas/fewest_copies").asInt()).isOne();
    assertThat(tree.at("/finding/code").asText()).isEqualTo("tree-single-copies");
  }

  private static void assertEditIsServedOnceItsTimeChanges(NodeS3Client store, Path primary)
      throws Exception {
    store.put(BUCKET, "vault", NodeS3Client.randomBytes(12, 4_000_000));
    var file = primary.resolve("vault");
    corrupt(file);
    var edited = Files.readAllBytes(file);
    assertThatThrownBy(() -> store.get(BUCKET, "vault")).isInstanceOf(SdkException.class);
    Files.setLastModifiedTime(file, FileTime.from(MODIFIED_AT));
    assertThat(store.get(BUCKET, "vault")).isEqualTo(edited);
  }

  private void assertUnmountedDiskIsUnknown(RunningNode node, NodeS3Client store, Path primary)
      throws Exception {
    var mountPoint = Files.createDirectories(primary.resolve("media/usb"));
    var disk = temp.resolve("usb");
    write(disk.resolve("a.jpg"), new byte[1]);
    whileMounted(
        disk, mountPoint, () -> assertThat(listKeys(store, "")).contains("media/usb/a.jpg"));
    whileMounted(
        Files.createDirectory(temp.resolve("other-usb")),
        mountPoint,
        () -> assertUnavailable(() -> listKeys(store, "media/usb/")));
    assertUnavailable(() -> listKeys(store, ""));
    assertUnavailable(() -> listKeys(store, "media/usb/"));
    assertUnavailable(() -> store.get(BUCKET, "media/usb/a.jpg"));
    assertThat(listKeys(store, "films/")).containsExactly("films/a.mkv");
    Files.delete(mountPoint);
    assertUnavailable(() ->
        store.client().listObjectsV2(list -> list.bucket(BUCKET).prefix("media/").delimiter("/")));
    assertThat(node.rest().get("/api/v1/durability/trees").at("/trees/0/finding").toString())
        .contains("tree-disk-missing");

    node.rest().post("/api/v1/origins/one/replace", "{}");
    assertThat(listKeys(store, "")).contains("films/a.mkv").doesNotContain("media/usb/a.jpg");
  }

  private void whileMounted(Path disk, Path mountPoint, Runnable check) throws Exception {
    var rclone =
        ServerProcess.start(
            temp.resolve("rclone.log"),
            "/usr/bin/rclone",
            "mount",
            "--config=" + temp.resolve("none"),
            disk.toString(),
            mountPoint.toString());
    try {
      rclone.await("nothing is mounted at " + mountPoint, () -> MountTable.isMounted(mountPoint));
      check.run();
    } finally {
      ServerProcess.run("", "/usr/bin/fusermount", "-u", "-z", mountPoint.toString());
      rclone.kill();
    }
  }

  private static List<String> listKeys(NodeS3Client store, String prefix) {
    var page = store.client().listObjectsV2(list -> list.bucket(BUCKET).prefix(prefix));
    return page.contents().stream().map(S3Object::key).toList();
  }

  private static void assertUnavailable(ThrowingCallable request) {
    assertThatThrownBy(request)
        .isInstanceOfSatisfying(S3Exception.class, e -> assertThat(e.statusCode()).isEqualTo(503));
  }

  private void assertPlantedFileDoesNotGetEtagOfUpload(
      RunningNode node, NodeS3Client store, Path primary, Path secondary) throws Exception {
    putTree(node, "heal");
    store.put(BUCKET, "order", "pay to 1111".getBytes(UTF_8));
    var etag = store.client().headObject(head -> head.bucket(BUCKET).key("order")).eTag();
    var planted = Files.writeString(secondary.resolve("copies/order"), "pay to 6666");
    Files.setLastModifiedTime(planted, Files.getLastModifiedTime(primary.resolve("order")));
    Files.delete(primary.resolve("order"));
    // As on a source that the upload did not go to.
    new NodeDatabase(temp.resolve("data"))
        .execute("DELETE FROM tree_file WHERE path = 'copies/order'");
    assertThatThrownBy(() ->
            store.client().getObjectAsBytes(get -> get.bucket(BUCKET).key("order").ifMatch(etag)))
        .isInstanceOf(S3Exception.class);
  }

  private static void assertCorruptionReported(
      RunningNode node, NodeS3Client store, Path primary, byte[] film) throws Exception {
    corrupt(primary.resolve("films/a.mkv"));
    verify(node);
    var status =
        awaitMaintenance(
            node, "corruption reported", maintenance -> maintenance.path("corrupt").size() == 1);
    assertThat(status.path("corrupt").get(0).path("origin").asText()).isEqualTo("one");
    assertThat(healthError(node)).contains("1 corrupt", "one:films/a.mkv");
    assertThat(store.get(BUCKET, "films/a.mkv")).isEqualTo(film);
  }

  private static void assertRepaired(
      RunningNode node, NodeS3Client store, Path primary, byte[] film) throws Exception {
    var corruptBytes = Files.readAllBytes(primary.resolve("films/a.mkv"));
    putTree(node, "heal");
    verify(node);
    // The test's write has changed the ctime, as an edit would.
    awaitMaintenance(
        node,
        "decision requested",
        maintenance -> maintenance.at("/corrupt/0/status").asText().equals("undecided"));
    assertThat(Files.readAllBytes(primary.resolve("films/a.mkv"))).isEqualTo(corruptBytes);
    assertThatThrownBy(() -> store.get(BUCKET, "films/a.mkv")).hasMessageContaining("mark-corrupt");
    node.rest().post(TREE + "/mark-corrupt?key=films/a.mkv", "{}");
    awaitMaintenance(
        node, "replica repaired", maintenance -> maintenance.path("corrupt").isEmpty());
    assertThat(Files.readAllBytes(primary.resolve("films/a.mkv"))).isEqualTo(film);
    assertThat(healthError(node)).isEmpty();
    assertThat(store.get(BUCKET, "films/a.mkv")).isEqualTo(film);
    try (var quarantined = Files.list(primary.resolve(".kintsugi-quarantine"))) {
      assertThat(Files.readAllBytes(quarantined.findFirst().orElseThrow())).isEqualTo(corruptBytes);
    }
    var keys = node.rest().get(TREE + "/files").path("files");
    assertThat(keys)
        .extracting(file -> file.path("key").asText())
        .containsExactly("films/a.mkv", "single.txt");
  }

  private static void assertOnlyReplicaIsUnrepairable(
      RunningNode node, NodeS3Client store, Path primary) throws Exception {
    corrupt(primary.resolve("single.txt"));
    assertThatThrownBy(() ->
            store
                .client()
                .getObjectAsBytes(get -> get.bucket(BUCKET).key("single.txt").range("bytes=8-18")))
        .isInstanceOf(S3Exception.class);
    verify(node);
    var status =
        awaitMaintenance(
            node,
            "replica reported as unrepairable",
            maintenance ->
                maintenance
                    .path("corrupt")
                    .path(0)
                    .path("status")
                    .asText()
                    .equals("unrecoverable"));
    assertThat(status.path("corrupt").get(0).path("path").asText()).isEqualTo("single.txt");
    assertThat(healthError(node)).contains("unrecoverable");
    assertThatThrownBy(() -> store.get(BUCKET, "single.txt")).isInstanceOf(S3Exception.class);
    Files.delete(primary.resolve("single.txt"));
    verify(node);
    awaitMaintenance(node, "report cleared", maintenance -> maintenance.path("corrupt").isEmpty());
  }

  private static void assertReplicasAreMirrored(RunningNode node, Path primary, Path secondary)
      throws Exception {
    var source = primary.resolve("films/a.mkv");
    var copy = secondary.resolve("copies/films/a.mkv");
    try (var handle = new RandomAccessFile(source.toFile(), "rw")) {
      handle.seek(LARGE_BYTES / 3);
      handle.write(new byte[4096]);
    }
    write(primary.resolve("new/b.txt"), "new".getBytes(UTF_8));
    putTree(node, "equal");
    var status =
        awaitMaintenance(
            node,
            "mirroring finished",
            maintenance ->
                maintenance.path("mirroring").path("status").asText().equals("completed")
                    && maintenance.path("mirroring").path("copies_made").asLong() == 2);
    var pass = status.path("mirroring");
    assertThat(pass.path("failed").asLong()).isZero();
    assertThat(Files.mismatch(source, copy)).isEqualTo(-1);
    assertThat(secondary.resolve("copies/new/b.txt")).hasContent("new");
    assertThat(pass.path("bytes").asLong()).isEqualTo(LARGE_BYTES + 3);
    assertThat(pass.path("bytes_sent").asLong())
        .as("bytes written for a change of 4 KiB in %d", LARGE_BYTES)
        .isBetween(4096L, LARGE_BYTES / 10L);
    assertThat(verify(node).path("verification").path("corrupt").asLong()).isZero();
  }

  private static void assertNewReplicaStaysPrivate(
      RunningNode node, NodeS3Client store, Path primary, Path secondary) throws Exception {
    putTree(node, "heal");
    write(primary.resolve("home/key"), new byte[1]);
    Files.setAttribute(primary.resolve("home"), "unix:mode", 0750);
    Files.setAttribute(primary.resolve("home/key"), "unix:mode", 04640);

    store.put(BUCKET, "home/key", new byte[2]);

    for (var home : List.of(primary.resolve("home"), secondary.resolve("copies/home"))) {
      assertThat(Files.getAttribute(home, "unix:mode")).isEqualTo(040750);
      assertThat(Files.getAttribute(home.resolve("key"), "unix:mode")).isEqualTo(0100640);
    }

    store
        .client()
        .copyObject(copy ->
            copy.sourceBucket(BUCKET)
                .sourceKey("home/key")
                .destinationBucket(BUCKET)
                .destinationKey("renamed"));
    for (var renamed : List.of(primary.resolve("renamed"), secondary.resolve("copies/renamed"))) {
      assertThat(Files.getAttribute(renamed, "unix:mode")).isEqualTo(0100640);
    }
  }
}
