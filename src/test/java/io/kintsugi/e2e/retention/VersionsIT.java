package io.kintsugi.e2e.retention;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.kintsugi.e2e.support.ExternalS3Clients;
import io.kintsugi.e2e.support.NodeLogs;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.NodeShardFiles;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.e2e.support.SharedNode;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.core.sync.RequestBody;
import software.amazon.awssdk.services.s3.model.NoSuchKeyException;
import software.amazon.awssdk.services.s3.model.ObjectIdentifier;
import software.amazon.awssdk.services.s3.model.ObjectVersion;
import software.amazon.awssdk.services.s3.model.S3Exception;

/// Tests that noncurrent object versions are retained, listed, scanned and healed (F6).
@ExtendWith(NodeLogs.class)
class VersionsIT {
  private static final ObjectMapper JSON = new ObjectMapper();
  private static final int LARGE_BYTES = 1_000_000;

  private static RunningNode node;

  @TempDir private Path workDir;

  @BeforeAll
  static void useSharedNode() throws Exception {
    node = SharedNode.get();
  }

  private static void createBucket(NodeS3Client store, String bucket) throws Exception {
    store.createBucket(bucket);
    var response = node.rest().put("/api/v1/buckets/" + bucket, "{\"versioning\":\"Enabled\"}");
    assertThat(response.path("versioning").asText()).isEqualTo("Enabled");
  }

  private static String put(NodeS3Client store, String bucket, byte[] body) {
    return store
        .client()
        .putObject(b -> b.bucket(bucket).key("k"), RequestBody.fromBytes(body))
        .versionId();
  }

  private static byte[] get(NodeS3Client store, String bucket, String version) {
    return store
        .client()
        .getObjectAsBytes(b -> b.bucket(bucket).key("k").versionId(version))
        .asByteArray();
  }

  @Test
  void forcedDeleteRemovesEveryPageOfVersionsAndSoftDeleteRetainsThem() throws Exception {
    try (var store = new NodeS3Client(node.s3Url())) {
      var s3 = store.client();
      createBucket(store, "forced");
      node.rest().put("/api/v1/buckets/forced", "{\"soft_delete\":\"1d\"}");
      for (var key : List.of("k", "k", "k-2", "k/last", "k2")) {
        s3.putObject(b -> b.bucket("forced").key(key), RequestBody.fromString("x"));
      }
      var markers =
          IntStream.range(0, 1000)
              .mapToObj(i -> ObjectIdentifier.builder().key("k/" + i).build())
              .toList();
      s3.deleteObjects(b -> b.bucket("forced").delete(d -> d.objects(markers)));
      assertThat(s3.listObjectVersions(b -> b.bucket("forced")).isTruncated()).isTrue();

      for (var key : List.of("k", "k".repeat(1024))) {
        s3.deleteObject(b ->
            b.bucket("forced")
                .key(key)
                .overrideConfiguration(c -> c.putHeader("x-minio-force-delete", "true")));
      }

      var left = s3.listObjectVersions(b -> b.bucket("forced"));
      assertThat(left.versions()).extracting(ObjectVersion::key).containsExactly("k-2", "k2");
      assertThat(left.deleteMarkers()).isEmpty();
      assertThat(node.rest().get("/api/v1/buckets/forced").at("/usage/retained_bytes").asInt())
          .isEqualTo(3);
    }
  }

  @Test
  void healsNoncurrentVersions() throws Exception {
    try (var store = new NodeS3Client(node.s3Url())) {
      createBucket(store, "old-ones");
      var bodies = new ArrayList<byte[]>();
      var ids = new ArrayList<String>();
      for (int i = 0; i < 3; i++) {
        bodies.add(NodeS3Client.randomBytes(40 + i, LARGE_BYTES));
        ids.add(put(store, "old-ones", bodies.get(i)));
      }
      store.client().deleteObject(b -> b.bucket("old-ones").key("k"));
      node.rest().awaitFullRedundancy();
      assertThat(durability("old-ones").path("objects").asInt()).isEqualTo(3);
      assertThat(durability("old-ones").path("bytes").asInt()).isEqualTo(3 * LARGE_BYTES);

      for (int i : new int[] {0, 1}) {
        breakTwoShards(ids.get(i));
      }
      assertThat(deepScanIssues("old-ones"))
          .extracting(issue -> issue.path("version_id").asText())
          .contains(ids.get(0), ids.get(1))
          .doesNotContain(ids.get(2));
      node.rest().awaitFullRedundancy();
      assertThat(deepScanIssues("old-ones")).isEmpty();
      for (int i = 0; i < 3; i++) {
        assertThat(get(store, "old-ones", ids.get(i))).isEqualTo(bodies.get(i));
        assertThat(shards(ids.get(i))).as("version %s", i).hasSize(8);
      }
      assertThatThrownBy(() -> store.get("old-ones", "k")).isInstanceOf(NoSuchKeyException.class);
    }
  }

  private static JsonNode deepScanIssues(String bucket) throws Exception {
    var request =
        """
        {"strategy": {"type": "Full", "mode": "Deep", "scope": {"buckets": ["%s"]}}}
        """
            .formatted(bucket);
    var started = node.rest().post("/admin/scan/start", request);
    var scan = node.rest().awaitScan(started.path("scan_id").asText());
    assertThat(scan.path("status").asText()).isEqualTo("Completed");
    return scan.path("issues");
  }

  private static JsonNode durability(String bucket) throws Exception {
    for (var entry : node.rest().get("/api/v1/durability").path("buckets")) {
      if (entry.path("bucket").asText().equals(bucket)) {
        return entry;
      }
    }
    throw new AssertionError("No durability entry for " + bucket);
  }

  /// Returns a version's shard files. Its only segment has the version's id.
  private static List<Path> shards(String version) throws Exception {
    return new NodeShardFiles(node.data())
        .shards("old-ones", "k").stream()
            .filter(path -> path.getFileName().toString().startsWith(version + "."))
            .toList();
  }

  /// Deletes one shard and corrupts another.
  private static void breakTwoShards(String version) throws Exception {
    var shards = shards(version);
    assertThat(shards).hasSize(8);
    Files.delete(shards.get(1));
    var bytes = Files.readAllBytes(shards.get(6));
    bytes[bytes.length / 2] ^= 0x20;
    Files.write(shards.get(6), bytes);
  }

  @Test
  void awsSdkPermanentlyDeletesOnlyGivenVersion() throws Exception {
    try (var store = new NodeS3Client(node.s3Url())) {
      var s3 = store.client();
      createBucket(store, "sdk-versions");
      var first = put(store, "sdk-versions", NodeS3Client.randomBytes(1, 1_000));
      var second = put(store, "sdk-versions", NodeS3Client.randomBytes(2, 300_000));
      var marker = s3.deleteObject(b -> b.bucket("sdk-versions").key("k")).versionId();
      assertThatThrownBy(
              () -> s3.headObject(b -> b.bucket("sdk-versions").key("k").versionId(marker)))
          .isInstanceOfSatisfying(
              S3Exception.class, e -> assertThat(e.statusCode()).isEqualTo(405));
      s3.copyObject(b ->
          b.sourceBucket("sdk-versions")
              .sourceKey("k")
              .sourceVersionId(first)
              .destinationBucket("sdk-versions")
              .destinationKey("k"));
      assertThat(store.get("sdk-versions", "k")).isEqualTo(NodeS3Client.randomBytes(1, 1_000));
      assertThatThrownBy(() -> s3.deleteBucket(b -> b.bucket("sdk-versions")))
          .isInstanceOfSatisfying(
              S3Exception.class,
              e -> assertThat(e.awsErrorDetails().errorCode()).isEqualTo("BucketNotEmpty"));

      s3.deleteObject(b -> b.bucket("sdk-versions").key("k").versionId(first));
      assertThatThrownBy(() -> get(store, "sdk-versions", first))
          .isInstanceOfSatisfying(
              S3Exception.class,
              e -> assertThat(e.awsErrorDetails().errorCode()).isEqualTo("NoSuchVersion"));
      assertThat(get(store, "sdk-versions", second))
          .isEqualTo(NodeS3Client.randomBytes(2, 300_000));
      var listed = s3.listObjectVersionsPaginator(b -> b.bucket("sdk-versions").maxKeys(1));
      listed.stream()
          .forEach(page -> {
            page.versions()
                .forEach(v ->
                    s3.deleteObject(
                        b -> b.bucket("sdk-versions").key("k").versionId(v.versionId())));
            page.deleteMarkers()
                .forEach(m ->
                    s3.deleteObject(
                        b -> b.bucket("sdk-versions").key("k").versionId(m.versionId())));
          });
      s3.deleteBucket(b -> b.bucket("sdk-versions"));
    }
  }

  @Test
  @Tag("long")
  void awsCliListsOverwrittenAndDeletedVersions() throws Exception {
    var clients = new ExternalS3Clients(node, workDir);
    var target = List.of("--bucket", "cli-versions", "--key", "a b");
    try (var store = new NodeS3Client(node.s3Url())) {
      store.createBucket("cli-versions");
      clients.aws(
          "s3api",
          "put-bucket-versioning",
          "--bucket=cli-versions",
          "--versioning-configuration",
          "Status=Enabled");
      store.put("cli-versions", "a b", "one".getBytes(StandardCharsets.UTF_8));
      store.put("cli-versions", "a b", "two".getBytes(StandardCharsets.UTF_8));
      var deleted = JSON.readTree(clients.aws(api("delete-object", target)));
      assertThat(deleted.path("DeleteMarker").asBoolean()).isTrue();
      var listed =
          JSON.readTree(clients.aws("s3api", "list-object-versions", "--bucket=cli-versions"));
      assertThat(listed.path("Versions")).hasSize(2);
      assertThat(listed.at("/DeleteMarkers/0/VersionId")).isEqualTo(deleted.path("VersionId"));
      var first = listed.at("/Versions/1/VersionId").asText();
      var file = workDir.resolve("one");
      clients.aws(api("get-object", target, "--version-id", first, file.toString()));
      assertThat(file).hasContent("one");
      clients.aws(api("delete-object", target, "--version-id", deleted.path("VersionId").asText()));
      assertThat(store.get("cli-versions", "a b")).asString().isEqualTo("two");
    }
  }

  private static String[] api(String call, List<String> object, String... extraArgs) {
    var args = new ArrayList<>(List.of("s3api", call));
    args.addAll(object);
    args.addAll(List.of(extraArgs));
    return args.toArray(String[]::new);
  }

  @Test
  void rcloneEnablesVersioningAndCleansUp() throws Exception {
    var clients = new ExternalS3Clients(node, workDir);
    try (var store = new NodeS3Client(node.s3Url())) {
      store.createBucket("rclone-versions");
      var target = "kintsugi:rclone-versions";
      assertThat(clients.rclone("backend", "versioning", target)).contains("Unversioned");
      assertThat(clients.rclone("backend", "versioning", target, "Enabled")).contains("Enabled");
      store.put("rclone-versions", "file.txt", "one".getBytes(StandardCharsets.UTF_8));
      store.put("rclone-versions", "file.txt", "second".getBytes(StandardCharsets.UTF_8));
      assertThat(clients.rclone("lsf", target).lines()).containsExactly("file.txt");
      var versions = clients.rclone("lsf", "--s3-versions", target).lines().toList();
      assertThat(versions).hasSize(2).contains("file.txt");
      var old = versions.stream().filter(name -> name.contains("-v")).findFirst().orElseThrow();
      assertThat(clients.rclone("cat", "--s3-versions", target + "/" + old)).isEqualTo("one");
      clients.rclone("backend", "cleanup-hidden", target);
      assertThat(clients.rclone("lsf", "--s3-versions", target).lines())
          .containsExactly("file.txt");
      assertThat(store.get("rclone-versions", "file.txt")).asString().isEqualTo("second");
    }
  }
}
