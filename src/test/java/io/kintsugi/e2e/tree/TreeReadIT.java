package io.kintsugi.e2e.tree;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.storage.driver.SshServer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.core.exception.SdkException;
import software.amazon.awssdk.services.s3.model.GetObjectResponse;
import software.amazon.awssdk.services.s3.model.ListObjectsV2Response;
import software.amazon.awssdk.services.s3.model.NoSuchKeyException;
import software.amazon.awssdk.services.s3.model.S3Exception;
import software.amazon.awssdk.services.s3.model.S3Object;

/// Reads a tree backed by two directories and an SFTP server, through REST and S3 (B2).
@ExtendWith(NodeLogs.class)
@Tag("smoke")
class TreeReadIT {
  private static final String BUCKET = "family";
  private static final String TREE = "/api/v1/trees/" + BUCKET;
  private static final Duration TIMEOUT = Duration.ofSeconds(60);
  private static final Instant MODIFIED_AT = Instant.parse("2026-01-02T03:04:05Z");
  private static final int LARGE_BYTES = 9_000_000;

  @TempDir private Path temp;

  private static void write(Path file, byte[] bytes, Instant modifiedAt) throws Exception {
    Files.createDirectories(Objects.requireNonNull(file.getParent()));
    Files.write(file, bytes);
    Files.setLastModifiedTime(file, FileTime.from(modifiedAt));
  }

  private static void write(Path file, String text) throws Exception {
    write(file, text.getBytes(java.nio.charset.StandardCharsets.UTF_8), MODIFIED_AT);
  }

  private static void register(RunningNode node, String id, Path directory) throws Exception {
    var created =
        node.rest()
            .post(
                "/api/v1/origins",
                """
                {"id": "%s", "origin_type": "local", "role": "files", "path": "%s"}
                """
                    .formatted(id, directory));
    assertThat(created.path("role").asText()).isEqualTo("files");
    assertThat(created.path("health").asText()).as(created.toString()).isEqualTo("healthy");
    assertThat(created.path("writable").asBoolean()).isFalse();
  }

  private static void registerSftp(RunningNode node, SshServer ssh) throws Exception {
    node.rest()
        .post(
            "/api/v1/origins",
            """
            {"id": "box", "origin_type": "sftp", "role": "files", "host": "127.0.0.1",
             "port": %d, "user": "%s", "path": "%s", "key_file": "%s", "known_hosts": "%s"}
            """
                .formatted(
                    ssh.port(),
                    SshServer.USER,
                    ssh.data(),
                    ssh.file("user"),
                    ssh.file("known_hosts")));
  }

  private static List<String> keys(JsonNode page) {
    var keys = new ArrayList<String>();
    page.path("files").forEach(file -> keys.add(file.path("key").asText()));
    return keys;
  }

  private static ListObjectsV2Response list(NodeS3Client store, @Nullable String prefix) {
    return store
        .client()
        .listObjectsV2(l -> l.bucket(BUCKET).prefix(prefix).delimiter("/").maxKeys(1000));
  }

  private static String header(ListObjectsV2Response page, String name) {
    return page.sdkHttpResponse().firstMatchingHeader(name).orElse("");
  }

  private static JsonNode file(RunningNode node, String key) throws Exception {
    return node.rest().get(TREE + "/file?key=" + key);
  }

  private static void awaitMatchingReplicas(RunningNode node, String key, int copies) {
    await("matching replicas of " + key)
        .atMost(TIMEOUT)
        .until(() -> {
          var found = file(node, key).path("copies");
          int matching = 0;
          for (var copy : found) {
            matching += copy.path("relation").asText().matches("chosen|same") ? 1 : 0;
          }
          return matching == copies;
        });
  }

  @Test
  @DisplayName("B2: a tree merges three origins, groups duplicates and reports faults")
  void servesOneTreeFromThreeOrigins() throws Exception {
    var disk = temp.resolve("disk");
    var archive = temp.resolve("old");
    var big = NodeS3Client.randomBytes(7, LARGE_BYTES);
    write(disk.resolve("photos/2026/a.jpg"), "the same photo");
    write(disk.resolve("photos/b.jpg"), "only here");
    write(disk.resolve("film.mkv"), big, MODIFIED_AT);
    write(archive.resolve("pictures/photos/2026/a.jpg"), "the same photo");
    write(archive.resolve("pictures/notes.txt"), "an older note");
    Files.createSymbolicLink(disk.resolve("photos/secret"), Path.of("/etc/passwd"));
    Files.createSymbolicLink(disk.resolve("etc"), Path.of("/etc"));
    try (var ssh = SshServer.start(Files.createDirectories(temp.resolve("ssh")))) {
      write(ssh.data().resolve("notes.txt"), "a newer, longer note");
      write(ssh.data().resolve("film.mkv"), big, MODIFIED_AT.plusSeconds(5));
      var data = temp.resolve("data");
      try (var node = RunningNode.start(data, "--origins", "2", "--config", ssh.writeNodeConfig());
          var store = new NodeS3Client(node.s3Url())) {
        register(node, "disk", disk);
        register(node, "old", archive);
        registerSftp(node, ssh);
        createTreeAndCheckValidation(node, data);
        listAndRead(node, store, big);
        assertReadOnly(store);
        assertFailsOverBetweenReplicas(node, store, disk);
        assertCorruptReplicaIsNotServed(node, store, disk);
        assertReadsAreVerified(node, store, ssh.data(), disk);
        assertSurvivesOriginOutage(node, store, ssh, disk, big);
        assertDetectsReplacedDirectory(node, store, archive);
        node.rest().expectError("DELETE", "/api/v1/origins/disk", 409);
        assertThat(node.rest().get("/api/v1/pool").path("backends")).hasSize(2);
      }
      assertThat(Files.exists(disk.resolve("kintsugi-origin.json"))).isFalse();
      assertTreeSurvivesRestart(data);
    }
  }

  private static void createTreeAndCheckValidation(RunningNode node, Path data) throws Exception {
    var rest = node.rest();
    assertThat(
            rest.expectError(
                "POST",
                "/api/v1/origins",
                "{\"id\":\"x\",\"origin_type\":\"local\",\"role\":\"files\",\"path\":\"%s\"}"
                    .formatted(data.resolveSibling("no-such-folder")),
                409))
        .contains("root directory does not exist");
    assertThat(
            rest.expectError(
                "PUT",
                TREE,
                "{\"sources\":[{\"origin\":\"tape\"},{\"origin\":\"disk\",\"path\":\"a/../b\"}]}",
                400))
        .contains("role=files, not tape", "a/../b");
    assertThat(
            rest.expectError(
                "PUT", TREE, "{\"sources\":[{\"origin\":\"old\",\"path\":\"pictuers\"}]}", 400))
        .contains("no directory pictuers");
    rest.put("/api/v1/buckets/shards", "{}");
    rest.expectError("PUT", "/api/v1/trees/shards", "{\"sources\":[{\"origin\":\"disk\"}]}", 409);
    var tree =
        rest.put(
            TREE,
            """
            {"sources": [{"origin": "disk", "priority": 10},
                         {"origin": "old", "path": "pictures", "priority": 20},
                         {"origin": "box", "priority": 5}], "conflicts": "priority"}
            """);
    assertThat(tree.path("sources")).hasSize(3);
    assertThat(rest.get("/api/v1/trees").path("trees")).hasSize(1);
    rest.expectError("PUT", "/api/v1/buckets/" + BUCKET, "{}", 409);
    rest.expectError("POST", "/api/v1/origins/disk/drain", "{}", 409);
  }

  private static void listAndRead(RunningNode node, NodeS3Client store, byte[] big)
      throws Exception {
    var page = node.rest().get(TREE + "/files");
    assertThat(keys(page))
        .containsExactly("film.mkv", "notes.txt", "photos/2026/a.jpg", "photos/b.jpg");
    assertThat(page.path("complete").asBoolean()).isTrue();
    awaitMatchingReplicas(node, "photos/2026/a.jpg", 2);
    assertThat(file(node, "notes.txt").path("copies").get(1).path("relation").asText())
        .isEqualTo("differs");
    var listed = list(store, null);
    assertThat(listed.contents())
        .extracting(S3Object::key)
        .containsExactly("film.mkv", "notes.txt");
    assertThat(listed.commonPrefixes()).extracting(p -> p.prefix()).containsExactly("photos/");
    assertThat(header(listed, "x-kintsugi-complete")).isEqualTo("true");
    assertThat(list(store, "photos/").contents())
        .extracting(S3Object::key)
        .containsExactly("photos/b.jpg");
    assertThat(store.client().listBuckets().buckets())
        .extracting(b -> b.name())
        .contains(BUCKET, "shards");
    assertThat(store.get(BUCKET, "notes.txt")).asString().isEqualTo("a newer, longer note");
    assertThat(store.get(BUCKET, "film.mkv")).isEqualTo(big);
    var part =
        store
            .client()
            .getObjectAsBytes(g -> g.bucket(BUCKET).key("film.mkv").range("bytes=5000000-5000099"));
    assertThat(part.asByteArray()).isEqualTo(Arrays.copyOfRange(big, 5_000_000, 5_000_100));
    var head = store.client().headObject(h -> h.bucket(BUCKET).key("photos/b.jpg"));
    assertThat(head.contentLength()).isEqualTo(9);
    assertThat(head.lastModified()).isEqualTo(MODIFIED_AT);
    assertThatThrownBy(() ->
            store
                .client()
                .getObjectAsBytes(
                    g -> g.bucket(BUCKET).key("photos/b.jpg").ifMatch("something else")))
        .isInstanceOfSatisfying(S3Exception.class, e -> assertThat(e.statusCode()).isEqualTo(412));
    for (var key : List.of("photos/secret", "etc/passwd", "../disk/film.mkv", "nothing")) {
      assertThatThrownBy(() -> store.get(BUCKET, key))
          .as(key)
          .isInstanceOf(NoSuchKeyException.class);
    }
  }

  private static void assertReadOnly(NodeS3Client store) {
    assertThatThrownBy(() -> store.put(BUCKET, "new.txt", new byte[10]))
        .isInstanceOfSatisfying(
            S3Exception.class,
            e -> assertThat(e.awsErrorDetails().errorCode()).isEqualTo("AccessDenied"));
    assertThatThrownBy(() -> store.client().deleteObject(d -> d.bucket(BUCKET).key("film.mkv")))
        .isInstanceOf(S3Exception.class);
    // A repeated CreateBucket succeeds, but the tree must not turn into an empty bucket.
    store.createBucket(BUCKET);
    assertThat(store.get(BUCKET, "photos/b.jpg")).asString().isEqualTo("only here");
  }

  private static void assertFailsOverBetweenReplicas(
      RunningNode node, NodeS3Client store, Path disk) throws Exception {
    var key = "photos/2026/a.jpg";
    assertThat(servedFrom(store, key)).isEqualTo("disk");
    Files.delete(disk.resolve(key));
    assertThat(servedFrom(store, key)).isEqualTo("old");
    assertThat(keys(node.rest().get(TREE + "/files?prefix=photos/2026/"))).containsExactly(key);
    write(disk.resolve(key), "the same photo");
    // Size and modification time match the deleted file, but the replica must be verified again.
    awaitMatchingReplicas(node, key, 2);
    assertThat(servedFrom(store, key)).isEqualTo("disk");
  }

  /// The write keeps size and modification time, so it may be an edit or damage.
  private static void assertCorruptReplicaIsNotServed(
      RunningNode node, NodeS3Client store, Path disk) throws Exception {
    var key = "photos/2026/a.jpg";
    awaitMatchingReplicas(node, key, 2);
    write(disk.resolve(key), "the sane photo");
    assertThatThrownBy(() -> store.get(BUCKET, key)).hasMessageContaining("mark-corrupt");
    await("mismatch recorded")
        .atMost(TIMEOUT)
        .until(() -> node.rest().get(TREE + "/verify").path("corrupt").size() == 1);
    assertThatThrownBy(() -> store.get(BUCKET, key)).hasMessageContaining("mark-corrupt");
    node.rest().post(TREE + "/mark-corrupt?key=" + key, "{}");
    assertThat(servedFrom(store, key)).isEqualTo("old");
    write(disk.resolve(key), "the same photo");
    awaitMatchingReplicas(node, key, 2);
  }

  /// SFTP reports no change time, so only the content reveals this corruption.
  private static void assertReadsAreVerified(
      RunningNode node, NodeS3Client store, Path sftp, Path disk) throws Exception {
    var good = NodeS3Client.randomBytes(8, 1_000_000);
    var bad = good.clone();
    bad[700_000] ^= 1;
    for (var key : List.of("whole", "range", "alone")) {
      write(sftp.resolve(key), good, MODIFIED_AT);
      write(disk.resolve(key), good, MODIFIED_AT);
      awaitMatchingReplicas(node, key, 2);
      assertThat(servedFrom(store, key)).isEqualTo("box");
      write(sftp.resolve(key), bad, MODIFIED_AT);
    }
    Files.delete(disk.resolve("alone"));

    assertThat(store.get(BUCKET, "whole")).isEqualTo(good);
    var part =
        store
            .client()
            .getObjectAsBytes(g -> g.bucket(BUCKET).key("range").range("bytes=699990-799999"));
    assertThat(part.asByteArray()).isEqualTo(Arrays.copyOfRange(good, 699_990, 800_000));
    assertThatThrownBy(() -> store.get(BUCKET, "alone")).isInstanceOf(SdkException.class);
    await("corruption recorded")
        .atMost(TIMEOUT)
        .until(() -> node.rest().get(TREE + "/verify").path("corrupt").size() == 3);
  }

  private static String servedFrom(NodeS3Client store, String key) {
    GetObjectResponse response =
        store.client().getObjectAsBytes(g -> g.bucket(BUCKET).key(key)).response();
    return response.sdkHttpResponse().firstMatchingHeader("x-kintsugi-served-from").orElse("");
  }

  private static void assertSurvivesOriginOutage(
      RunningNode node, NodeS3Client store, SshServer ssh, Path disk, byte[] big) throws Exception {
    awaitMatchingReplicas(node, "film.mkv", 2);
    assertThat(servedFrom(store, "film.mkv")).isEqualTo("box");
    write(disk.resolve("new.mkv"), big, MODIFIED_AT);
    write(ssh.data().resolve("new.mkv"), big, MODIFIED_AT);
    try (var stream = store.client().getObject(g -> g.bucket(BUCKET).key("film.mkv"));
        var unverified = store.client().getObject(g -> g.bucket(BUCKET).key("new.mkv"))) {
      var first = stream.readNBytes(100_000);
      assertThat(unverified.readNBytes(100_000)).isEqualTo(first);
      ssh.kill();
      assertThat(first).isEqualTo(Arrays.copyOf(big, 100_000));
      assertThat(stream.readAllBytes()).isEqualTo(Arrays.copyOfRange(big, 100_000, LARGE_BYTES));
      assertThat(unverified.readAllBytes())
          .isEqualTo(Arrays.copyOfRange(big, 100_000, LARGE_BYTES));
    }
    assertThat(store.get(BUCKET, "film.mkv")).isEqualTo(big);
    assertThatThrownBy(() -> list(store, null))
        .hasMessageContainingAll("box", "--partial-listings")
        .isInstanceOfSatisfying(S3Exception.class, e -> assertThat(e.statusCode()).isEqualTo(503));
    var sources = node.rest().get(TREE).path("sources");
    node.rest().put(TREE, "{\"sources\": %s, \"partial_listings\": true}".formatted(sources));
    var page = list(store, null);
    assertThat(header(page, "x-kintsugi-complete")).isEqualTo("false");
    assertThat(header(page, "x-kintsugi-unreachable-origins")).isEqualTo("box");
    assertThat(
            node.rest()
                .get(TREE + "/files")
                .path("unreachable_origins")
                .get(0)
                .path("origin")
                .asText())
        .isEqualTo("box");
    assertThatThrownBy(() -> store.get(BUCKET, "nothing"))
        .isInstanceOfSatisfying(S3Exception.class, e -> assertThat(e.statusCode()).isEqualTo(503));
    ssh.restart();
    await("SFTP origin recovered")
        .atMost(TIMEOUT)
        .until(() -> node.rest().get(TREE + "/files").path("complete").asBoolean());
    // Listings may recover before file lookups do.
    await("lookup returns NoSuchKey")
        .atMost(TIMEOUT)
        .untilAsserted(() ->
            assertThatThrownBy(() -> store.get(BUCKET, "nothing"))
                .isInstanceOf(NoSuchKeyException.class));
  }

  /// Simulates an unmounted disk that exposes its empty mount point.
  private static void assertDetectsReplacedDirectory(
      RunningNode node, NodeS3Client store, Path archive) throws Exception {
    var offlineDir = archive.resolveSibling("away");
    Files.move(archive, offlineDir);
    Files.createDirectory(archive);
    var page = list(store, "photos/2026/");
    assertThat(header(page, "x-kintsugi-unreachable-origins")).isEqualTo("old");
    assertThat(node.rest().post("/api/v1/origins/old/check", "").path("marker").asText())
        .isEqualTo("foreign");
    Files.delete(archive);
    Files.move(offlineDir, archive);
    awaitComplete(node);
    Files.move(archive.resolve("pictures"), offlineDir);
    var listing = node.rest().get(TREE + "/files");
    assertThat(listing.path("complete").asBoolean()).isFalse();
    assertThat(listing.path("unreachable_origins").toString())
        .contains("old", "no directory pictures");
    assertThat(header(list(store, null), "x-kintsugi-unreachable-origins")).isEqualTo("old");
    Files.move(offlineDir, archive.resolve("pictures"));
    awaitComplete(node);
  }

  private static void awaitComplete(RunningNode node) {
    await("listing is complete")
        .atMost(TIMEOUT)
        .until(() -> node.rest().get(TREE + "/files").path("complete").asBoolean());
  }

  private static void assertTreeSurvivesRestart(Path data) throws Exception {
    try (var node = RunningNode.start(data, "--origins", "2");
        var store = new NodeS3Client(node.s3Url())) {
      await("listing is complete")
          .atMost(TIMEOUT)
          .until(() -> node.rest().get(TREE + "/files").path("complete").asBoolean());
      assertThat(store.get(BUCKET, "photos/b.jpg")).asString().isEqualTo("only here");
      node.rest().delete(TREE);
      node.rest().expectError("GET", TREE, 404);
      node.rest().put("/api/v1/buckets/" + BUCKET, "{}");
    }
  }
}
