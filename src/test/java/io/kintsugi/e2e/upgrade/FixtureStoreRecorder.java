package io.kintsugi.e2e.upgrade;

import static io.kintsugi.e2e.upgrade.FixtureStore.cli;
import static java.util.Objects.requireNonNullElse;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.core.BuildVersion;
import io.kintsugi.core.format.JournalFileName;
import io.kintsugi.core.format.PackName;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.core.format.WriteId;
import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RotationClient;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.e2e.upgrade.FixtureStore.Contents;
import io.kintsugi.e2e.upgrade.FixtureStore.RetainedVersion;
import io.kintsugi.e2e.upgrade.FixtureStore.StoredVersion;
import io.kintsugi.storage.object.support.DataPathConfig;
import io.kintsugi.upgrade.PreviousRelease;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.CompletedPart;
import software.amazon.awssdk.services.s3.model.PutObjectRequest;

/// Writes the [FixtureStore] of this version. Only `bin/record-release` runs it.
///
/// The store has two plain and three encrypted origins. Its data is written in three rounds: one
/// that ends up in a journal snapshot, one in the log after it, and one after a rotation of the
/// cluster key. Encrypted data does not compress, so the large objects stay on the plain origins.
@ExtendWith(NodeLogs.class)
@EnabledIfSystemProperty(named = PreviousRelease.RECORD_PROPERTY, matches = "true")
class FixtureStoreRecorder {
  private static final List<String> PLAIN = List.of("plain-1", "plain-2");
  private static final List<String> ENCRYPTED =
      List.of("encrypted-1", "encrypted-2", "encrypted-3");
  private static final int SEGMENT_BYTES = 1 << 20;
  private static final int PART_BYTES = 5 << 20;

  @TempDir Path temp;
  private FixtureStore store;
  private final List<StoredVersion> versions = new ArrayList<>();
  private final List<RetainedVersion> retained = new ArrayList<>();

  @BeforeEach
  void createStore() {
    store = new FixtureStore(temp.resolve("store"));
  }

  @Test
  void record() throws Exception {
    try (var node = start(List.of(), JsonObject.of());
        var client = new NodeS3Client(node.s3Url())) {
      cli(node, "buckets add large --layout 1+1");
      put(client.client(), "large", "segments", 2 * SEGMENT_BYTES + 300_001, _ -> {});
      upload(client.client(), "large", "parts", null, PART_BYTES, 1_234);
      node.terminate();
    }
    JsonNode key;
    try (var node = start(ENCRYPTED, JsonObject.of());
        var client = new NodeS3Client(node.s3Url())) {
      key = configure(node, client.client());
      writeRound(client.client(), "snapshot");
      deleteAndRestore(node, client.client(), "restored-snapshot");
      put(client.client(), "spread", "snapshot/striped", 131_073, _ -> {});
      node.terminate();
    }
    var logsBeforeSnapshot = listJournalFiles();
    try (var node = start(ENCRYPTED, JsonObject.of("snapshotBytes", 1, "maintenanceMillis", 500))) {
      await()
          .atMost(Duration.ofMinutes(1))
          .until(() -> node.logTail().contains("Journal snapshot written"));
      node.terminate();
    }
    try (var node = start(ENCRYPTED, JsonObject.of());
        var client = new NodeS3Client(node.s3Url())) {
      writeRound(client.client(), "log");
      deleteAndRestore(node, client.client(), "restored-log");
      var rotation = new RotationClient(node);
      assertThat(rotation.confirm(rotation.rotate(store.clusterKey())).code()).isZero();
      rotation.awaitState(state -> assertThat(state.path("old_generations").asInt()).isOne());
      writeRound(client.client(), "rotated");
      put(client.client(), "spread", "rotated/striped", 131_074, _ -> {});
      cli(node, "users add bob --permission monitoring:read");
      cli(node, "tokens add --user bob");
      cli(node, "backup create " + store.backup());
      assertThat(node.rest().deepScanIssues()).isEmpty();
      store.writeContents(
          new Contents(
              versions,
              retained,
              key.required("access_key").asText(),
              key.required("secret_key").asText(),
              FixtureStore.takeInventory(node)));
      assertThat(
              new NodeDatabase(node.data())
                  .query(
                      "SELECT count(*) FROM segment WHERE live GROUP BY owner_id HAVING count(*) > 1"))
          .as("segments of the objects that have several")
          .containsExactlyInAnyOrder("2", "3");
      node.terminate();
    }
    // The next snapshot would remove them too. Without them, a reader must understand the snapshot.
    for (var file : logsBeforeSnapshot) {
      Files.delete(file);
    }
    assertEncryptedOriginsHaveEveryKindOfFile();
    var archive = BuildVersion.TEXT.replace("-SNAPSHOT", "") + ".zip";
    store.pack(Files.createDirectories(FixtureStore.ARCHIVES).resolve(archive));
  }

  private RunningNode start(List<String> encrypted, JsonObject journalConfig) throws IOException {
    var config = new StringBuilder();
    for (var id : Stream.concat(PLAIN.stream(), encrypted.stream()).toList()) {
      config.append(
          "[[origins]]\nid = '%s'\npath = '%s'\nencrypt_at_rest = %s\n"
              .formatted(id, Files.createDirectories(store.origin(id)), encrypted.contains(id)));
      if (PLAIN.contains(id)) {
        // Only one copy of the journal is then encrypted, along with its preallocated zeros.
        config.append("priority = 1\n");
      }
    }
    var deployment = new JsonObject(RunningNode.verticlesWithoutAnalytics());
    var verticles = deployment.getJsonObject("verticles");
    var dataPath = JsonObject.mapFrom(DataPathConfig.DEFAULT).put("maxSegmentBytes", SEGMENT_BYTES);
    verticles.getJsonObject("object").put("config", JsonObject.of("dataPath", dataPath));
    verticles.getJsonObject("journal").put("config", journalConfig);
    return RunningNode.start(
        temp.resolve("data"),
        "--config",
        write("kintsugi.toml", config.toString()),
        "--verticles",
        write("verticles.json", deployment.encode()));
  }

  private String write(String name, String text) throws IOException {
    return Files.writeString(temp.resolve(name), text).toString();
  }

  /// Returns the new S3 key. Nothing here may expire, because the archive is kept for years.
  private JsonNode configure(RunningNode node, S3Client s3) throws IOException {
    var policy =
        """
        {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "s3:GetObject",
        %s"Resource": "arn:aws:s3:::%s/*"}]}
        """;
    for (var command :
        List.of(
            "buckets add spread --layout 3+2",
            "buckets add versions --layout 3+2",
            "users add ann",
            "users policies set reader " + write("policy.json", policy.formatted("", "large")),
            "users groups add readers --member ann --policy reader",
            "policy scan --set bandwidth_limit_mbps=77",
            "expiry add old --bucket spread --prefix unused/ --set expire_after=30d",
            "alerts channels add ops --type webhook --endpoint http://127.0.0.1:1/hook --enabled=false --secret-file "
                + write("signing.key", "0123456789abcdef"))) {
      cli(node, command);
    }
    s3.putBucketPolicy(b ->
        b.bucket("spread")
            .policy(policy.formatted("\"Principal\": {\"AWS\": \"bob\"}, ", "spread")));
    put(s3, "versions", "document", 10, _ -> {});
    s3.putBucketVersioning(
        b -> b.bucket("versions").versioningConfiguration(v -> v.status("Enabled")));
    s3.putObjectLockConfiguration(
        b -> b.bucket("versions").objectLockConfiguration(c -> c.objectLockEnabled("Enabled")));
    return cli(node, "keys add --user ann --json").json();
  }

  private void writeRound(S3Client s3, String round) {
    put(s3, "spread", round + "/empty", 0, _ -> {});
    put(
        s3,
        "spread",
        round + "/größe",
        1_000,
        b -> b.contentType("image/png").metadata(Map.of("by", "ann")).tagging("color=red"));
    // It has two segments of the streaming cipher.
    put(s3, "spread", round + "/sse-s3", 16_400, b -> b.serverSideEncryption("AES256"));
    put(s3, "spread", round + "/" + FixtureStore.CUSTOMER_KEY_OBJECT, 1_001, _ -> {});
    upload(s3, "spread", round + "/sse-s3-part", "AES256", 1_002);
    var open = round + "/open";
    var id = s3.createMultipartUpload(b -> b.bucket("spread").key(open)).uploadId();
    s3.uploadPart(
        b -> b.bucket("spread").key(open).uploadId(id).partNumber(1), RequestBody.fromString(open));
    s3.putObject(b -> b.bucket("spread").key(round + "/deleted"), RequestBody.fromString(round));
    s3.deleteObject(b -> b.bucket("spread").key(round + "/deleted"));

    put(s3, "versions", "document", 100 + versions.size(), b -> b.objectLockLegalHoldStatus("ON"));
    put(s3, "versions", round + "/hidden", 200, _ -> {});
    s3.deleteObject(b -> b.bucket("versions").key(round + "/hidden"));
  }

  /// Leaves a revived bucket with a purged, a retained and a shared version. The period does not
  /// end in the archive, because a recovery starts it again.
  private void deleteAndRestore(RunningNode node, S3Client s3, String bucket) {
    cli(node, "buckets add %s --layout 3+2 --soft-delete 30d".formatted(bucket));
    s3.putObject(b -> b.bucket(bucket).key("purged"), RequestBody.fromString(bucket));
    s3.deleteObject(b -> b.bucket(bucket).key("purged"));
    var purge = cli(node, "buckets purge %s --confirm-purge --json".formatted(bucket)).json();
    assertThat(purge.required("purged_versions").asInt()).isOne();

    put(s3, bucket, "shared", 300, _ -> {});
    put(s3, bucket, "retained", 301, _ -> {});
    var time = Instant.now();
    retained.add(new RetainedVersion(versions.removeLast(), time));
    // The restore adds a version like this one, which stays retained.
    retained.add(new RetainedVersion(versions.getLast(), time));
    s3.deleteObject(b -> b.bucket(bucket).key("shared"));
    s3.deleteObject(b -> b.bucket(bucket).key("retained"));
    s3.deleteBucket(b -> b.bucket(bucket));
    cli(node, "buckets restore %s --to %s --key shared".formatted(bucket, time));
  }

  private void put(
      S3Client s3,
      String bucket,
      String key,
      int sizeBytes,
      Consumer<PutObjectRequest.Builder> options) {
    var response =
        s3.putObject(
            b ->
                options.accept(
                    b.bucket(bucket).key(key).overrideConfiguration(FixtureStore.headersFor(key))),
            RequestBody.fromBytes(new StoredVersion(bucket, key, "", sizeBytes).content()));
    versions.add(
        new StoredVersion(
            bucket, key, requireNonNullElse(response.versionId(), "null"), sizeBytes));
  }

  private void upload(
      S3Client s3, String bucket, String key, @Nullable String encryption, int... partBytes) {
    var version = new StoredVersion(bucket, key, "null", IntStream.of(partBytes).sum());
    var content = ByteBuffer.wrap(version.content());
    var id =
        s3.createMultipartUpload(b -> b.bucket(bucket).key(key).serverSideEncryption(encryption))
            .uploadId();
    var parts = new ArrayList<CompletedPart>();
    for (int sizeBytes : partBytes) {
      var part = new byte[sizeBytes];
      content.get(part);
      int number = parts.size() + 1;
      var response =
          s3.uploadPart(
              b -> b.bucket(bucket).key(key).uploadId(id).partNumber(number),
              RequestBody.fromBytes(part));
      parts.add(CompletedPart.builder().partNumber(number).eTag(response.eTag()).build());
    }
    s3.completeMultipartUpload(
        b -> b.bucket(bucket).key(key).uploadId(id).multipartUpload(u -> u.parts(parts)));
    versions.add(version);
  }

  private List<Path> listJournalFiles() throws IOException {
    try (var files = Files.walk(store.root())) {
      return files
          .filter(file -> file.endsWith(JournalFileName.DIRECTORY + "/" + file.getFileName()))
          .filter(file -> JournalFileName.parse(file.getFileName().toString()).isPresent())
          .toList();
    }
  }

  private void assertEncryptedOriginsHaveEveryKindOfFile() throws IOException {
    var kinds = new TreeSet<String>();
    for (var id : ENCRYPTED) {
      try (var files = Files.walk(store.origin(id))) {
        for (var file : files.filter(Files::isRegularFile).toList()) {
          var path = store.origin(id).relativize(file).toString();
          var name = file.getFileName().toString();
          StoragePaths.parse(path)
              .ifPresent(shard -> kinds.add("shard " + shard.writeId().generation()));
          if (path.startsWith(PackName.DIRECTORY)) {
            kinds.add(
                "pack "
                    + WriteId.generationOf(Long.parseLong(name.substring(name.indexOf('-') + 1))));
          }
          JournalFileName.parse(name)
              .ifPresent(journal ->
                  kinds.add(
                      (name.endsWith(".snapshot") ? "snapshot " : "log ") + journal.generation()));
        }
      }
    }
    assertThat(kinds)
        .as("files by key generation")
        .containsExactly("log 0", "log 1", "pack 0", "pack 1", "shard 0", "shard 1", "snapshot 0");
  }
}
