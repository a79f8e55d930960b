package io.kintsugi.e2e.tree;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.e2e.support.SimulatedHardware;
import io.kintsugi.storage.driver.ExternalS3Server;
import io.kintsugi.storage.driver.SambaServer;
import io.kintsugi.storage.driver.SshServer;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpRequest.BodyPublishers;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.FileTime;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.core.exception.SdkException;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.model.CompletedPart;
import software.amazon.awssdk.services.s3.model.Delete;
import software.amazon.awssdk.services.s3.model.NoSuchKeyException;
import software.amazon.awssdk.services.s3.model.ObjectIdentifier;
import software.amazon.awssdk.services.s3.model.S3Exception;

/// Writes to and deletes from a tree on local, SFTP, SMB and S3 origins, through S3 and REST,
/// during origin outages and node crashes (B2, C3, F2, F6). Outages, crashes, and SMB and S3
/// origins need `-Dkintsugi.long=true`.
@ExtendWith({NodeLogs.class, SimulatedHardware.class})
class TreeWriteIT {
  private static final String BUCKET = "family";
  private static final String TREE = "/api/v1/trees/" + BUCKET;
  private static final Duration TIMEOUT = Duration.ofSeconds(60);
  private static final boolean LONG = Boolean.getBoolean("kintsugi.long");
  private static final int PART_BYTES = 5 << 20;

  @TempDir private Path temp;
  private Path disk;
  private Path archive;

  private void createTree(RunningNode node, String extraSources) throws Exception {
    for (var id : List.of("disk", "old")) {
      node.rest()
          .post(
              "/api/v1/origins",
              "{\"id\":\"%s\",\"origin_type\":\"local\",\"role\":\"files\",\"path\":\"%s\"}"
                  .formatted(id, temp.resolve(id)));
    }
    putTree(node, extraSources);
  }

  private static void putTree(RunningNode node, String extraSources) throws Exception {
    node.rest()
        .put(
            TREE,
            """
            {"sources": [{"origin": "disk", "priority": 10},
                         {"origin": "old", "path": "pictures", "priority": 20}%s],
             "writes": true, "replication_factor": 2}
            """
                .formatted(extraSources));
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

  @BeforeEach
  void makeDirectories() throws Exception {
    disk = Files.createDirectories(temp.resolve("disk"));
    archive = Files.createDirectories(temp.resolve("old/pictures"));
  }

  private static void write(Path file, String text, Instant modifiedAt) throws Exception {
    Files.createDirectories(Objects.requireNonNull(file.getParent()));
    Files.writeString(file, text);
    Files.setLastModifiedTime(file, FileTime.from(modifiedAt));
  }

  private static void assertS3Error(int status, String code, ThrowingCallable call) {
    assertThatThrownBy(call)
        .isInstanceOfSatisfying(
            S3Exception.class,
            e -> {
              assertThat(e.statusCode()).as(e.getMessage()).isEqualTo(status);
              assertThat(e.awsErrorDetails().errorCode()).isEqualTo(code);
            });
  }

  private static List<String> names(Path directory) throws Exception {
    try (var all = Files.walk(directory)) {
      return all.filter(Files::isRegularFile)
          .map(path -> directory.relativize(path).toString())
          .sorted()
          .toList();
    }
  }

  @Test
  @DisplayName("B2, C3, F6: files are written, overwritten, copied and deleted on real origins")
  void writesAndDeletesFiles() throws Exception {
    try (var ssh = SshServer.start(Files.createDirectories(temp.resolve("ssh")));
        var node =
            RunningNode.start(
                temp.resolve("data"), "--origins", "2", "--config", ssh.writeNodeConfig());
        var store = new NodeS3Client(node.s3Url())) {
      registerSftp(node, ssh);
      createTree(node, ", {\"origin\": \"box\", \"priority\": 5}");
      assertThat(
              node.rest()
                  .expectError(
                      "PUT",
                      "/api/v1/trees/another",
                      "{\"sources\":[{\"origin\":\"disk\",\"path\":\"films\"}],\"mirror\":\"heal\"}",
                      409))
          .contains("\"CONFLICT\"", "\"tree-overlap\"", "\"hint\"", BUCKET);
      assertWritesPlainFiles(store, ssh);
      assertRejectedWritesLeaveNoFiles(store, ssh);
      assertMultipartUpload(store, ssh);
      assertCopiesBetweenBuckets(node, store, ssh);
      assertRestOperations(node, ssh);
      if (LONG) {
        assertReplayAfterSftpOutage(node, store, ssh);
        assertWritesToSmbAndS3(node, store);
      }
    }
  }

  private void assertWritesPlainFiles(NodeS3Client store, SshServer ssh) throws Exception {
    var big = NodeS3Client.randomBytes(3, 9_000_000);
    store.put(BUCKET, "films/a.mkv", big);
    assertThat(Files.readAllBytes(ssh.data().resolve("films/a.mkv"))).isEqualTo(big);
    assertThat(Files.readAllBytes(disk.resolve("films/a.mkv"))).isEqualTo(big);
    assertThat(names(archive)).isEmpty();
    assertThat(store.get(BUCKET, "films/a.mkv")).isEqualTo(big);
    write(archive.resolve("note"), "an old one", Instant.now().minusSeconds(1000));
    store.put(BUCKET, "note", "new".getBytes(UTF_8));
    assertThat(archive.resolve("note")).hasContent("new");
    assertThat(ssh.data().resolve("note")).hasContent("new");
    store.put(BUCKET, "empty", new byte[0]);
    assertThat(disk.resolve("empty")).isEmptyFile();
    assertThat(store.get(BUCKET, "empty")).isEmpty();
  }

  private void assertRejectedWritesLeaveNoFiles(NodeS3Client store, SshServer ssh)
      throws Exception {
    var before = names(disk);
    var beforeOnSftp = names(ssh.data());
    assertS3Error(
        400,
        "BadDigest",
        () ->
            store
                .client()
                .putObject(
                    p -> p.bucket(BUCKET).key("bad").contentMD5("1B2M2Y8AsgTpgAmY7PhCfg=="),
                    RequestBody.fromString("other bytes")));
    assertS3Error(
        412,
        "PreconditionFailed",
        () ->
            store
                .client()
                .putObject(
                    p -> p.bucket(BUCKET).key("note").ifNoneMatch("*"),
                    RequestBody.fromString("x")));
    assertS3Error(409, "ParentIsFile", () -> store.put(BUCKET, "note/below", new byte[1]));
    assertS3Error(409, "KeyIsFolder", () -> store.put(BUCKET, "films", new byte[1]));
    assertS3Error(400, "InvalidArgument", () -> store.put(BUCKET, "folder/", new byte[1]));
    assertS3Error(400, "InvalidArgument", () -> store.put(BUCKET, "a//b", new byte[1]));
    await("temporary files deleted")
        .atMost(TIMEOUT)
        // Files may be deleted during the walk.
        .ignoreExceptions()
        .until(() -> names(disk).equals(before) && names(ssh.data()).equals(beforeOnSftp));
    assertThat(store.get(BUCKET, "note")).asString().isEqualTo("new");
  }

  private void assertMultipartUpload(NodeS3Client store, SshServer ssh) throws Exception {
    var content = NodeS3Client.randomBytes(4, PART_BYTES + 1_000_000);
    var client = store.client();
    var id = client.createMultipartUpload(c -> c.bucket(BUCKET).key("parts")).uploadId();
    var parts = new java.util.ArrayList<CompletedPart>();
    for (int i = 0; i < 2; i++) {
      int number = i + 1;
      var bytes = Arrays.copyOfRange(content, i * PART_BYTES, i == 0 ? PART_BYTES : content.length);
      var etag =
          client
              .uploadPart(
                  p -> p.bucket(BUCKET).key("parts").uploadId(id).partNumber(number),
                  RequestBody.fromBytes(bytes))
              .eTag();
      parts.add(CompletedPart.builder().partNumber(number).eTag(etag).build());
    }
    assertThat(client.listParts(l -> l.bucket(BUCKET).key("parts").uploadId(id)).parts())
        .hasSize(2);
    assertThat(disk.resolve("parts")).doesNotExist();
    client.completeMultipartUpload(
        c -> c.bucket(BUCKET).key("parts").uploadId(id).multipartUpload(m -> m.parts(parts)));
    assertThat(Files.readAllBytes(disk.resolve("parts"))).isEqualTo(content);
    assertThat(Files.readAllBytes(ssh.data().resolve("parts"))).isEqualTo(content);
    var other = client.createMultipartUpload(c -> c.bucket(BUCKET).key("parts")).uploadId();
    client.abortMultipartUpload(a -> a.bucket(BUCKET).key("parts").uploadId(other));
  }

  private void assertCopiesBetweenBuckets(RunningNode node, NodeS3Client store, SshServer ssh)
      throws Exception {
    node.rest().put("/api/v1/buckets/shards", "{}");
    var client = store.client();
    client.copyObject(c ->
        c.sourceBucket(BUCKET)
            .sourceKey("films/a.mkv")
            .destinationBucket("shards")
            .destinationKey("out"));
    var film = store.get(BUCKET, "films/a.mkv");
    assertThat(store.get("shards", "out")).isEqualTo(film);
    client.copyObject(c ->
        c.sourceBucket("shards")
            .sourceKey("out")
            .destinationBucket(BUCKET)
            .destinationKey("in/b.mkv"));
    assertThat(ssh.data().resolve("in/b.mkv")).hasSameBinaryContentAs(disk.resolve("films/a.mkv"));
    client.copyObject(c ->
        c.sourceBucket(BUCKET).sourceKey("note").destinationBucket(BUCKET).destinationKey("note2"));
    assertThat(disk.resolve("note2")).hasContent("new");
    client.deleteObjects(d ->
        d.bucket(BUCKET)
            .delete(
                Delete.builder()
                    .objects(
                        ObjectIdentifier.builder().key("in/b.mkv").build(),
                        ObjectIdentifier.builder().key("note2").build(),
                        ObjectIdentifier.builder().key("never").build())
                    .build()));
    assertThat(disk.resolve("note2")).doesNotExist();
    assertThat(ssh.data().resolve("in/b.mkv")).doesNotExist();
    assertThatThrownBy(() -> store.get(BUCKET, "note2")).isInstanceOf(NoSuchKeyException.class);
  }

  private static HttpResponse<byte[]> http(
      RunningNode node, String method, String key, byte[] body, String... headers)
      throws Exception {
    try (var http = HttpClient.newHttpClient()) {
      var request =
          HttpRequest.newBuilder(URI.create(node.httpUrl() + TREE + "/content?key=" + key))
              .method(
                  method,
                  body.length == 0 ? BodyPublishers.noBody() : BodyPublishers.ofByteArray(body));
      if (headers.length > 0) {
        request.headers(headers);
      }
      return http.send(request.build(), BodyHandlers.ofByteArray());
    }
  }

  private void assertRestOperations(RunningNode node, SshServer ssh) throws Exception {
    var bytes = NodeS3Client.randomBytes(5, 5_000_000);
    var created = http(node, "PUT", "rest/x", bytes);
    assertThat(created.statusCode()).as(new String(created.body(), UTF_8)).isEqualTo(201);
    assertThat(new String(created.body(), UTF_8)).contains("\"copies_written\":2");
    assertThat(Files.readAllBytes(ssh.data().resolve("rest/x"))).isEqualTo(bytes);
    assertThat(http(node, "GET", "rest/x", new byte[0]).body()).isEqualTo(bytes);
    var part = http(node, "GET", "rest/x", new byte[0], "Range", "bytes=4000000-4000009");
    assertThat(part.statusCode()).isEqualTo(206);
    assertThat(part.headers().firstValue("Content-Range"))
        .hasValue("bytes 4000000-4000009/5000000");
    assertThat(part.body()).isEqualTo(Arrays.copyOfRange(bytes, 4_000_000, 4_000_010));
    assertThat(http(node, "HEAD", "rest/x", new byte[0]).headers().firstValue("Content-Length"))
        .hasValue("5000000");
    assertThat(http(node, "PUT", "rest/x", new byte[9], "If-None-Match", "*").statusCode())
        .isEqualTo(412);
    var deleted = http(node, "DELETE", "rest/x", new byte[0]);
    assertThat(new String(deleted.body(), UTF_8)).contains("\"deleted\":true");
    assertThat(http(node, "GET", "rest/x", new byte[0]).statusCode()).isEqualTo(404);
    assertThat(disk.resolve("rest/x")).doesNotExist();
  }

  private void assertReplayAfterSftpOutage(RunningNode node, NodeS3Client store, SshServer ssh)
      throws Exception {
    for (var key : List.of("over", "deleted", "theirs")) {
      store.put(BUCKET, key, "first".getBytes(UTF_8));
      assertThat(ssh.data().resolve(key)).hasContent("first");
    }
    ssh.kill();
    await("SFTP outage detected")
        .atMost(TIMEOUT)
        .until(() -> !node.rest().get(TREE + "/files").path("complete").asBoolean());
    store.put(BUCKET, "over", "second".getBytes(UTF_8));
    store.client().deleteObject(d -> d.bucket(BUCKET).key("deleted"));
    store.client().deleteObject(d -> d.bucket(BUCKET).key("theirs"));
    assertThatThrownBy(() -> store.get(BUCKET, "deleted")).isInstanceOf(NoSuchKeyException.class);
    assertThat(node.rest().get(TREE + "/pending").path("pending")).hasSize(3);
    write(ssh.data().resolve("theirs"), "external edit", Instant.now().plusSeconds(100));
    ssh.restart();
    await("SFTP origin recovered")
        .atMost(TIMEOUT)
        .until(() -> {
          // The returning origin must never expose stale files.
          assertThat(store.find(BUCKET, "over")).asString().isEqualTo("second");
          var page = node.rest().get(TREE + "/files");
          assertThat(page.path("files").toString()).doesNotContain("\"deleted\"");
          return page.path("complete").asBoolean();
        });
    // A replay that was attempted too early backs off for a minute.
    await("pending writes replayed")
        .atMost(TIMEOUT.multipliedBy(3))
        .until(() -> node.rest().get(TREE + "/pending").path("pending").isEmpty());
    assertThat(ssh.data().resolve("over")).hasContent("second");
    assertThat(ssh.data().resolve("deleted")).doesNotExist();
    assertThat(ssh.data().resolve("theirs")).hasContent("external edit");
    assertThat(store.get(BUCKET, "theirs")).asString().isEqualTo("external edit");
  }

  private static void registerSmbAndS3(RunningNode node, SambaServer samba, ExternalS3Server s3)
      throws Exception {
    node.rest()
        .post(
            "/api/v1/origins",
            """
            {"id": "nas", "origin_type": "smb", "role": "files", "host": "127.0.0.1", "port": %d,
             "share": "data", "user": "%s", "path": "root", "credentials": {"password": "%s"}}
            """
                .formatted(samba.port(), SshServer.USER, SambaServer.PASSWORD));
    node.rest()
        .post(
            "/api/v1/origins",
            """
            {"id": "far", "origin_type": "s3", "role": "files", "endpoint": "%s", "bucket": "%s",
             "path_style": true, "credentials": {"access_key": "%s", "secret_key": "%s"}}
            """
                .formatted(
                    s3.endpoint(),
                    ExternalS3Server.BUCKET,
                    ExternalS3Server.ACCESS_KEY,
                    ExternalS3Server.SECRET_KEY));
  }

  private void assertWritesToSmbAndS3(RunningNode node, NodeS3Client store) throws Exception {
    try (var samba = SambaServer.start(Files.createDirectories(temp.resolve("smb")));
        var s3 = ExternalS3Server.startS3Proxy(Files.createDirectories(temp.resolve("s3")))) {
      var nas = Files.createDirectory(samba.data().resolve("root"));
      // The root must exist before the origin can be added.
      Files.writeString(s3.bucketDirectory().resolve(".kintsugi"), "root");
      registerSmbAndS3(node, samba, s3);
      putTree(
          node, ", {\"origin\": \"nas\", \"priority\": 1}, {\"origin\": \"far\", \"priority\": 2}");
      var film = NodeS3Client.randomBytes(6, 9_000_000);
      for (var key : List.of("far/a.mkv", "late", "gone")) {
        store.put(BUCKET, key, film);
        assertThat(Files.readAllBytes(nas.resolve(key))).isEqualTo(film);
        assertThat(Files.readAllBytes(s3.bucketDirectory().resolve(key))).isEqualTo(film);
        assertThat(disk.resolve(key)).doesNotExist();
      }
      assertThat(store.get(BUCKET, "far/a.mkv")).isEqualTo(film);
      assertS3Error(409, "KeyIsFolder", () -> store.put(BUCKET, "far", new byte[1]));
      store.client().deleteObject(d -> d.bucket(BUCKET).key("far/a.mkv"));
      assertThatThrownBy(() -> store.get(BUCKET, "far/a.mkv"))
          .isInstanceOf(NoSuchKeyException.class);
      assertThat(names(nas)).containsExactly("gone", "late");
      assertReplayAfterSmbOutage(node, store, samba);
      assertThat(names(nas)).containsExactly("late");
      assertThat(s3.bucketDirectory().resolve("late")).hasContent("second");
      assertThat(s3.bucketDirectory().resolve("gone")).doesNotExist();
    }
  }

  private void assertReplayAfterSmbOutage(RunningNode node, NodeS3Client store, SambaServer samba)
      throws Exception {
    samba.kill();
    store.client().deleteObject(d -> d.bucket(BUCKET).key("gone"));
    await("write fails over")
        .atMost(TIMEOUT)
        .ignoreExceptions()
        .until(() -> {
          store.put(BUCKET, "late", "second".getBytes(UTF_8));
          return true;
        });
    samba.restart();
    // A replay that was attempted too early backs off for a minute.
    await("pending writes replayed")
        .atMost(TIMEOUT.multipliedBy(3))
        .until(() -> node.rest().get(TREE + "/pending").path("pending").isEmpty());
    var replayed = samba.data().resolve("root/late");
    assertThat(replayed).hasContent("second");
    assertThat(Files.getLastModifiedTime(replayed).toMillis())
        .as("modification time of the source replica")
        .isEqualTo(Files.getLastModifiedTime(disk.resolve("late")).toMillis());
  }

  @Test
  @DisplayName("T5: a crash during PUT or DELETE leaves either the old or the new file")
  @Tag("long")
  void crashLeavesOldOrNewFile() throws Exception {
    var data = temp.resolve("data");
    var first = NodeS3Client.randomBytes(1, 400_000);
    var second = NodeS3Client.randomBytes(2, 500_000);
    try (var node = RunningNode.start(data, "--origins", "2")) {
      createTree(node, "");
      for (var point :
          List.of("tree.sealed", "tree.write.recorded", "tree.published", "tree.delete.recorded")) {
        try (var store = new NodeS3Client(node.s3Url())) {
          await("origins are healthy")
              .atMost(TIMEOUT)
              .until(() -> node.rest().get(TREE + "/files").path("complete").asBoolean());
          store.put(BUCKET, point, first);
        }
        node.killJvm();
        assertThat(node.restartWithCrashPoint(point + ":1")).isTrue();
        triggerCrash(node, point, second);
        node.restart();
        assertConsistentAfterCrash(node, point, first, second);
      }
    }
  }

  private static void triggerCrash(RunningNode node, String point, byte[] second) throws Exception {
    try (var store = new NodeS3Client(node.s3Url())) {
      await("origins are healthy")
          .atMost(TIMEOUT)
          .until(() -> node.rest().get(TREE + "/files").path("complete").asBoolean());
      assertThatThrownBy(
              () -> {
                if (point.equals("tree.delete.recorded")) {
                  store.client().deleteObject(d -> d.bucket(BUCKET).key(point));
                } else {
                  store.put(BUCKET, point, second);
                }
              })
          .isInstanceOf(SdkException.class);
    }
    await("node exited").atMost(TIMEOUT).until(() -> !node.isAlive());
  }

  private static boolean tryPut(NodeS3Client store, String key, byte[] bytes) {
    try {
      store.put(BUCKET, key, bytes);
      return true;
    } catch (S3Exception e) {
      assertThat(e.statusCode()).as(e.getMessage()).isEqualTo(409);
      return false;
    }
  }

  private void assertConsistentAfterCrash(
      RunningNode node, String point, byte[] first, byte[] second) throws Exception {
    try (var store = new NodeS3Client(node.s3Url())) {
      await("origins are healthy")
          .atMost(TIMEOUT)
          .until(() -> node.rest().get(TREE + "/files").path("complete").asBoolean());
      var found = store.find(BUCKET, point);
      switch (point) {
        case "tree.delete.recorded" ->
            assertThat(found).as("the delete intent was recorded").isNull();
        case "tree.published" -> assertThat(found).as("a replica was published").isEqualTo(second);
        default -> assertThat(found).isEqualTo(first);
      }
      for (var directory : List.of(disk, archive)) {
        var file = directory.resolve(point);
        assertThat(Files.readAllBytes(file))
            .satisfiesAnyOf(
                bytes -> assertThat(bytes).isEqualTo(first),
                bytes -> assertThat(bytes).isEqualTo(second));
      }
      assertThat(node.rest().get(TREE + "/files").toString()).doesNotContain(".part");
      if (!point.equals("tree.delete.recorded")) {
        assertThat(store.get(BUCKET, point)).as("repeated read").isEqualTo(found);
      }
      await("key is writable before the crashed writer's lease expires")
          .atMost(TIMEOUT)
          .until(() -> tryPut(store, point, first));
    }
  }
}
