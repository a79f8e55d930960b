package io.kintsugi.e2e.recovery;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.core.format.JournalFileName;
import io.kintsugi.e2e.support.CommandRunner;
import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeRestClient;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.tool.cli.CliResult;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.core.exception.SdkClientException;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.model.ChecksumAlgorithm;
import software.amazon.awssdk.services.s3.model.ChecksumMode;
import software.amazon.awssdk.services.s3.model.CompletedPart;
import software.amazon.awssdk.services.s3.model.NoSuchKeyException;
import software.amazon.awssdk.services.s3.model.PutObjectRequest;
import software.amazon.awssdk.services.s3.model.S3Exception;

/// Tests that a node whose database is lost or older than its origins fences the catalog and can
/// rebuild it from the origins (G1).
@ExtendWith(NodeLogs.class)
class CatalogRecoveryIT {
  private static final int PART_BYTES = 5 * 1024 * 1024;
  private static final Duration HEAL_TIMEOUT = Duration.ofMinutes(4);
  private static final Duration LOAD_DURATION = Duration.ofSeconds(4);

  @TempDir private Path data;
  @TempDir private Path scratchDir;

  private static final class ExpectedState {
    final Map<String, byte[]> objects = new HashMap<>();
    String uploadId = "";
  }

  @Test
  @DisplayName("G1: all rows are restored after losing the database and two origins under load")
  @Tag("long")
  void rebuildsLostDatabaseFromRemainingOrigins() throws Exception {
    try (var node = RunningNode.start(data)) {
      var expected = populate(node);
      var journalOrigins = node.rest().get("/admin/catalog").path("origins");
      assertThat(journalOrigins).hasSize(3);
      var load = RecoveryWorkload.run(node, LOAD_DURATION);
      node.killJvm();
      load.await();
      var originalRows = CatalogDump.capture(data);
      node.killPostgres();
      remove(data.resolve("postgres"));
      // Remove two of the three journal replicas.
      remove(data.resolve("origins").resolve(journalOrigins.get(0).asText()));
      remove(data.resolve("origins").resolve(journalOrigins.get(1).asText()));
      node.restart();

      assertFenced(node, "lost");
      var dryRun = rebuild(node, "--dry-run");
      assertThat(dryRun.output())
          .contains("Nothing was changed")
          .containsPattern("Unfinished uploads +1\\b");
      assertFenced(node, "lost");

      var result = rebuild(node);
      assertThat(result.exitCode()).as(result.output()).isZero();
      assertThat(result.output()).contains("Catalog restored", "catalog: ready");
      long lastSeq = node.rest().get("/admin/catalog").at("/rebuild/to_seq").asLong();
      originalRows.assertSame(CatalogDump.capture(data), lastSeq);
      load.assertRecovered(node);
      assertRestored(node, expected);
      assertThat(node.rest().get("/admin/policy/scan").path("bandwidth_limit_mbps").asInt())
          .isEqualTo(77);
      // Replace the lost disks so that their shards can be rebuilt.
      for (var origin : List.of(journalOrigins.get(0), journalOrigins.get(1))) {
        Files.createDirectory(data.resolve("origins").resolve(origin.asText()));
        node.rest().post("/api/v1/origins/" + origin.asText() + "/replace", "");
      }
      node.rest().awaitFullRedundancy(HEAL_TIMEOUT);
    }
  }

  @Test
  @DisplayName("G1: unjournaled small objects are recovered from packs")
  @Tag("long")
  void recoversUnjournaledObjectsFromPacks() throws Exception {
    try (var node = RunningNode.start(data)) {
      var load = RecoveryWorkload.runSmallPuts(node, LOAD_DURATION);
      node.killJvm();
      load.await();
      node.killPostgres();
      remove(data.resolve("postgres"));
      remove(data.resolve("origins").resolve("disk-8"));
      node.restart();
      var result = rebuild(node);
      assertThat(result.exitCode()).as(result.output()).isZero();
      var rebuilt = node.rest().get("/admin/catalog").path("rebuild");
      assertThat(rebuilt.path("uncertain")).as(rebuilt.toString()).isNotEmpty();
      load.assertRecovered(node);
      Files.createDirectory(data.resolve("origins").resolve("disk-8"));
      node.rest().post("/api/v1/origins/disk-8/replace", "");
      node.rest().awaitFullRedundancy(HEAL_TIMEOUT);
    }
  }

  @Test
  @Tag("long")
  void lossOfAllJournalOriginsNeedsAnOperatorOnlyAfterCrash() throws Exception {
    try (var node = RunningNode.start(data)) {
      var sealed = createBucketAndListJournalOrigins(node, "first");
      node.terminate();
      assertThat(data.resolve("journal-witness")).content().contains("\"writers\":[]");
      for (var origin : sealed) {
        remove(origin);
      }
      node.restart();

      var open = createBucketAndListJournalOrigins(node, "second");
      node.killJvm();
      for (var origin : open) {
        remove(origin);
      }
      node.restart();
      assertFenced(node, "unproven");

      var result = rebuild(node, "--accept-gap");
      assertThat(result.exitCode()).as(result.output()).isZero();
      try (var store = new NodeS3Client(node.s3Url())) {
        assertThat(store.client().listBuckets().buckets()).hasSize(2);
      }
    }
  }

  private List<Path> createBucketAndListJournalOrigins(RunningNode node, String bucket)
      throws Exception {
    try (var store = new NodeS3Client(node.s3Url())) {
      store.createBucket(bucket);
    }
    var origins = new ArrayList<Path>();
    node.rest()
        .get("/admin/catalog")
        .path("origins")
        .forEach(id -> origins.add(data.resolve("origins").resolve(id.asText())));
    return origins;
  }

  /// A crash just before the commit leaves what a database leaves that has lost the commit.
  @Test
  @Tag("long")
  void importsWriteWithItsTrailingChecksumIfTheDatabaseMayHaveLostItsCommit() throws Exception {
    var bodies = List.of(NodeS3Client.randomBytes(1, 900_000), NodeS3Client.randomBytes(2, 1000));
    try (var node = RunningNode.start(data, "--origins", "3")) {
      try (var store = new NodeS3Client(node.s3Url())) {
        store.createBucket("photos");
      }
      node.killJvm();
      for (var body : bodies) {
        node.restartWithCrashPoint(CrashPoint.WRITE_DURABLE.externalName() + ":1:serving");
        try (var store = new NodeS3Client(node.s3Url())) {
          var put =
              PutObjectRequest.builder()
                  .bucket("photos")
                  .key("size-" + body.length)
                  .checksumAlgorithm(ChecksumAlgorithm.SHA256)
                  .build();
          assertThatThrownBy(() -> store.client().putObject(put, RequestBody.fromBytes(body)))
              .isInstanceOf(SdkClientException.class);
        }
        assertThat(node.awaitExit(HEAL_TIMEOUT)).isTrue();
        node.killPostgres();
      }
      node.restart();

      try (var store = new NodeS3Client(node.s3Url())) {
        for (var body : bodies) {
          var key = "size-" + body.length;
          assertThat(store.get("photos", key)).isEqualTo(body);
          var head =
              store
                  .client()
                  .headObject(b -> b.bucket("photos").key(key).checksumMode(ChecksumMode.ENABLED));
          assertThat(Base64.getDecoder().decode(head.checksumSHA256()))
              .isEqualTo(MessageDigest.getInstance("SHA-256").digest(body));
        }
      }
      assertThat(node.rest().deepScanIssues()).isEmpty();
      assertThat(new NodeDatabase(data).query("SELECT session_id FROM doubted_session")).isEmpty();
    }
  }

  @Test
  @Tag("smoke")
  void rollsStaleDatabaseForward() throws Exception {
    try (var node = RunningNode.start(data)) {
      try (var store = new NodeS3Client(node.s3Url())) {
        store.createBucket("before");
        store.put("before", "gone", NodeS3Client.randomBytes(1, 1000));
        store.put("before", "kept", NodeS3Client.randomBytes(2, 300_000));
      }
      node.terminate();
      copy(data.resolve("postgres"), scratchDir.resolve("postgres"));
      node.restart();
      var expected = populate(node);
      try (var store = new NodeS3Client(node.s3Url())) {
        store.client().deleteObject(b -> b.bucket("before").key("gone"));
      }
      node.terminate();
      remove(data.resolve("postgres"));
      copy(scratchDir.resolve("postgres"), data.resolve("postgres"));
      RunningNode.forgetDatabase(data);
      node.restart();

      assertFenced(node, "behind");
      var result = rebuild(node);
      assertThat(result.exitCode()).as(result.output()).isZero();
      assertRestored(node, expected);
      try (var store = new NodeS3Client(node.s3Url())) {
        assertThat(store.find("before", "gone")).isNull();
        assertThat(store.get("before", "kept")).isEqualTo(NodeS3Client.randomBytes(2, 300_000));
      }
      assertThat(node.rest().deepScanIssues()).isEmpty();
    }
  }

  @Test
  @Tag("long")
  @DisplayName("G1: the catalog is rebuilt after every original origin was drained and removed")
  void rebuildsAfterAllOriginsWereExchanged() throws Exception {
    var expected = new ExpectedState();
    var disks = Files.createDirectory(scratchDir.resolve("disks"));
    var config = new StringBuilder();
    try (var node = RunningNode.start(data, "--origins", "3")) {
      var rest = node.rest();
      try (var store = new NodeS3Client(node.s3Url())) {
        store.createBucket("photos");
        put(store, expected, "early", NodeS3Client.randomBytes(1, 300_000));
        store.put("photos", "gone", new byte[10]);
        for (var id : List.of("new-1", "new-2", "new-3")) {
          var path = disks.resolve(id);
          rest.post(
              "/api/v1/origins",
              "{\"id\":\"%s\",\"origin_type\":\"local\",\"path\":\"%s\"}".formatted(id, path));
          config.append(
              "[[origins]]\nid = '%s'\norigin_type = 'local'\npath = '%s'\n".formatted(id, path));
        }
        drainAndRemove(rest, List.of("disk-1", "disk-2", "disk-3"));
        store.client().deleteObject(b -> b.bucket("photos").key("gone"));
        put(store, expected, "late", NodeS3Client.randomBytes(2, 1000));
      }
      assertThat(data.resolve("origins/disk-1").resolve(JournalFileName.MEMBERSHIP_PATH))
          .content(StandardCharsets.ISO_8859_1)
          .contains("\"removed\":[\"disk-1\"]");
      node.killJvmAndPostgres();
    }

    // Only the removed origins are configured, and the current ones are not mounted at first.
    remove(data.resolve("postgres"));
    var unmounted = Files.move(disks, scratchDir.resolve("unmounted"));
    try (var node = RunningNode.start(data, "--origins", "3")) {
      assertThat(rebuildOverRest(node).path("error").asText()).contains("new-1", "--accept-gap");
      Files.move(unmounted, disks);
      assertRebuilds(node, expected);
      node.killJvmAndPostgres();
    }

    // Only the current origins exist.
    remove(data.resolve("postgres"));
    remove(data.resolve("origins"));
    var configFile = Files.writeString(scratchDir.resolve("kintsugi.toml"), config);
    try (var node = RunningNode.start(data, "--config", configFile.toString())) {
      assertRebuilds(node, expected);
    }
  }

  private static void drainAndRemove(NodeRestClient rest, List<String> ids) throws Exception {
    for (var id : ids) {
      rest.post("/api/v1/origins/" + id + "/drain", "{}");
    }
    for (var id : ids) {
      var origin = "/api/v1/origins/" + id;
      await(id + " drained")
          .atMost(HEAL_TIMEOUT)
          .until(() -> rest.get(origin + "/drain").path("state").asText().equals("drained"));
      rest.delete(origin);
    }
  }

  private static JsonNode rebuildOverRest(RunningNode node) throws Exception {
    node.rest().post("/admin/catalog/rebuild", "{}");
    return await("rebuild ended")
        .atMost(HEAL_TIMEOUT)
        .until(
            () -> node.rest().get("/admin/catalog").path("rebuild"),
            rebuild -> rebuild.hasNonNull("ended"));
  }

  private static void assertRebuilds(RunningNode node, ExpectedState expected) throws Exception {
    var rebuild = rebuildOverRest(node);
    assertThat(rebuild.path("phase").asText()).as("%s", rebuild).isEqualTo("done");
    try (var store = new NodeS3Client(node.s3Url())) {
      expected.objects.forEach(
          (key, body) -> assertThat(store.get("photos", key)).as(key).isEqualTo(body));
      assertThat(store.find("photos", "gone")).isNull();
    }
  }

  /// Creates every kind of catalog record.
  private static ExpectedState populate(RunningNode node) throws Exception {
    var expected = new ExpectedState();
    try (var store = new NodeS3Client(node.s3Url())) {
      store.createBucket("photos");
      store.createBucket("empty");
      store.createBucket("brief");
      store.client().deleteBucket(b -> b.bucket("brief"));
      for (int i = 0; i < 20; i++) {
        put(store, expected, "photo-" + i, NodeS3Client.randomBytes(i, i * 40_000));
      }
      put(store, expected, "photo-1", NodeS3Client.randomBytes(101, 5_000));
      put(store, expected, "ü/日本 %&", NodeS3Client.randomBytes(102, 900_000));
      store.client().deleteObject(b -> b.bucket("photos").key("photo-2"));
      expected.objects.remove("photo-2");
      multipart(store, expected);
    }
    node.rest().put("/admin/policy/scan", "{\"bandwidth_limit_mbps\":77}");
    return expected;
  }

  private static void put(NodeS3Client store, ExpectedState expected, String key, byte[] body) {
    store.put("photos", key, body);
    expected.objects.put(key, body);
  }

  /// Completes one upload and leaves another open with one part.
  private static void multipart(NodeS3Client store, ExpectedState expected) {
    var client = store.client();
    var first = NodeS3Client.randomBytes(201, PART_BYTES);
    var second = NodeS3Client.randomBytes(202, 1_234_567);
    var uploadId = client.createMultipartUpload(b -> b.bucket("photos").key("film")).uploadId();
    var etag1 = uploadPart(store, "film", uploadId, 1, first);
    var etag2 = uploadPart(store, "film", uploadId, 2, second);
    complete(store, "film", uploadId, etag1, etag2);
    var film = new byte[first.length + second.length];
    System.arraycopy(first, 0, film, 0, first.length);
    System.arraycopy(second, 0, film, first.length, second.length);
    expected.objects.put("film", film);
    expected.uploadId =
        client.createMultipartUpload(b -> b.bucket("photos").key("open")).uploadId();
    uploadPart(store, "open", expected.uploadId, 1, first);
  }

  private static void complete(NodeS3Client store, String key, String uploadId, String... etags) {
    var parts = new ArrayList<CompletedPart>();
    for (var etag : etags) {
      parts.add(CompletedPart.builder().partNumber(parts.size() + 1).eTag(etag).build());
    }
    store
        .client()
        .completeMultipartUpload(b ->
            b.bucket("photos").key(key).uploadId(uploadId).multipartUpload(u -> u.parts(parts)));
  }

  private static String uploadPart(
      NodeS3Client store, String key, String uploadId, int number, byte[] body) {
    return store
        .client()
        .uploadPart(
            b -> b.bucket("photos").key(key).uploadId(uploadId).partNumber(number),
            RequestBody.fromBytes(body))
        .eTag();
  }

  /// Asserts that objects are intact, deletes are preserved and the open upload can be completed.
  private static void assertRestored(RunningNode node, ExpectedState expected) {
    try (var store = new NodeS3Client(node.s3Url())) {
      assertThat(store.client().listBuckets().buckets().stream().map(b -> b.name()))
          .contains("photos", "empty")
          .doesNotContain("brief");
      expected.objects.forEach(
          (key, body) -> assertThat(store.get("photos", key)).as(key).isEqualTo(body));
      var listed =
          store.client().listObjectsV2(b -> b.bucket("photos")).contents().stream()
              .map(object -> object.key())
              .toList();
      assertThat(listed).containsExactlyInAnyOrderElementsOf(expected.objects.keySet());
      var parts =
          store
              .client()
              .listParts(b -> b.bucket("photos").key("open").uploadId(expected.uploadId))
              .parts();
      assertThat(parts).hasSize(1);
      complete(store, "open", expected.uploadId, parts.getFirst().eTag());
      assertThat(store.get("photos", "open")).isEqualTo(NodeS3Client.randomBytes(201, PART_BYTES));
      store.put("photos", "new", NodeS3Client.randomBytes(300, 4096));
      assertThat(store.get("photos", "new")).isEqualTo(NodeS3Client.randomBytes(300, 4096));
    }
  }

  private static void assertFenced(RunningNode node, String state) throws Exception {
    var catalog = node.rest().get("/admin/catalog");
    assertThat(catalog.path("state").asText()).isEqualTo(state);
    var health = node.rest().get("/status/health");
    assertThat(health.path("status").asText()).isEqualTo("Degraded");
    assertThat(health.at("/subsystems/journal/error_message").asText())
        .contains(state, "rebuild-catalog");
    try (var store = new NodeS3Client(node.s3Url())) {
      assertThatThrownBy(() -> store.createBucket("another"))
          .isInstanceOfSatisfying(
              S3Exception.class,
              error -> {
                assertThat(error.statusCode()).isEqualTo(503);
                assertThat(error.getMessage()).contains("catalog is fenced");
              });
      assertThatThrownBy(() -> store.put("photos", "x", new byte[10]))
          .isInstanceOfSatisfying(
              S3Exception.class, error -> assertThat(error.statusCode()).isEqualTo(503));
      // NoSuchKey would be wrong, because the object may exist.
      assertThatThrownBy(() -> store.get("photos", "photo-3"))
          .isInstanceOf(S3Exception.class)
          .isNotInstanceOf(NoSuchKeyException.class);
    }
  }

  private CommandRunner.Result rebuild(RunningNode node, String... flags) throws Exception {
    var args = new ArrayList<>(List.of("rebuild-catalog", "--url", node.httpUrl()));
    args.addAll(List.of(flags));
    var cli = CliResult.run(Map.of(), args.toArray(String[]::new));
    var result = new CommandRunner.Result(cli.code(), cli.out() + cli.err());
    if (flags.length == 0) {
      await("catalog fence lifted")
          .atMost(Duration.ofSeconds(20))
          .until(() -> node.rest().get("/admin/catalog").path("state").asText().equals("ready"));
    }
    return result;
  }

  private static void remove(Path directory) throws IOException {
    try (var paths = Files.walk(directory)) {
      for (var path : paths.sorted(Comparator.reverseOrder()).toList()) {
        Files.delete(path);
      }
    }
  }

  private void copy(Path from, Path to) throws Exception {
    new CommandRunner(scratchDir).runChecked("cp", "-a", from.toString(), to.toString());
  }
}
