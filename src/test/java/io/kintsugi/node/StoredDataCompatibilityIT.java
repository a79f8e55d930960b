package io.kintsugi.node;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.kintsugi.catalog.BucketUsageAudit;
import io.kintsugi.format.StripeLayout;
import io.kintsugi.sql.PgConnectionConfig;
import io.kintsugi.sql.SchemaMigrator;
import io.kintsugi.sql.TestPostgres;
import io.kintsugi.testing.BlockForgery;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.SQLException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.stream.Collectors;
import org.assertj.core.api.SoftAssertions;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.services.s3.S3Client;
import software.amazon.awssdk.services.s3.model.CompletedPart;
import software.amazon.awssdk.services.s3.model.S3Exception;

/// Verifies that data written by an earlier build is still readable. The README next to each
/// fixture describes its content.
@ExtendWith(NodeLogs.class)
class StoredDataCompatibilityIT {
  private static final Path FIXTURE =
      Path.of("src/test/resources/compatibility/schema-21").toAbsolutePath();
  private static final Path SCHEMA_37 = FIXTURE.resolveSibling("schema-37");
  private static final Duration TIMEOUT = Duration.ofMinutes(1);
  private static final List<String> JOURNALED_TABLES =
      List.of(
          "bucket",
          "version",
          "object",
          "segment",
          "location",
          "upload",
          "part",
          "policy",
          "origin",
          "origin_definition",
          "origin_drain",
          "tree",
          "tree_write_intent");

  /// Columns that the journal does not reproduce exactly: surrogate keys and background progress.
  private static final String UNJOURNALED_COLUMNS = "{bucket_id,verified,due,since}";

  /// Forgets the inode numbers of tree roots.
  private static final String FORGET_ROOTS = "DELETE FROM file_root;";

  /// Renews the records of schema 21 that would have expired by now.
  private static final String RENEW =
      """
      UPDATE forced_health SET until_when = now() + interval '1 day';
      UPDATE scan SET ended = now();
      UPDATE heal_request SET ended = now();
      UPDATE tree_verification
         SET body = replace(body::text, '2026-12-25', (current_date - 1)::text)::jsonb
       WHERE current_date > '2026-12-25';
      """;

  @TempDir private Path data;

  private void extract(Path fixture) throws Exception {
    new CommandRunner(data)
        .runChecked("tar", "--no-same-owner", "-xzf", fixture.resolve("data.tar.gz").toString());
  }

  @Test
  void opensWithExistingCatalog() throws Exception {
    extract(FIXTURE);
    var catalog = restoreDump(FORGET_ROOTS + RENEW);
    try (var node = startNode(catalog)) {
      assertResponses(node, "rest-catalog-only.json");
      await("health override loaded")
          .atMost(TIMEOUT)
          .until(() -> node.rest().get("/api/v1/origins/disk-1/health").hasNonNull("forced_until"));
      assertReadableAndWritable(node);
      assertForgedUntaggedShardIsHealedInsteadOfCopied(node, catalog);
    }
  }

  private void assertForgedUntaggedShardIsHealedInsteadOfCopied(
      RunningNode node, PgConnectionConfig catalog) throws Exception {
    try (var store = new NodeS3Client(node.s3Url())) {
      var content = store.get("plain-before", "striped");
      var shard = findUntaggedShard(catalog);
      var original = Files.readAllBytes(shard);
      var forged = original.clone();
      BlockForgery.forgePayload(forged, StripeLayout.FILE_HEADER_BYTES);
      Files.write(shard, forged);

      store
          .client()
          .copyObject(b ->
              b.sourceBucket("plain-before")
                  .sourceKey("striped")
                  .destinationBucket("plain-before")
                  .destinationKey("copy"));

      assertThat(Arrays.mismatch(store.get("plain-before", "copy"), content)).isEqualTo(-1);
      var rest = node.rest();
      var heal =
          rest.post("/admin/heal/request", "{\"bucket\":\"plain-before\",\"object\":\"striped\"}");
      rest.awaitHeal(heal.path("heal_request_id").asText());
      await("shard healed")
          .atMost(TIMEOUT)
          .until(() -> Arrays.equals(Files.readAllBytes(findUntaggedShard(catalog)), original));
    }
  }

  /// Returns shard 0 of `plain-before/striped`.
  private Path findUntaggedShard(PgConnectionConfig catalog) throws Exception {
    var names =
        select(
            catalog,
            """
            SELECT replace(write_id || '.00.' || attempt_id, '-', '')
              FROM bucket JOIN object USING (bucket_id) JOIN segment ON owner_id = version_id
              JOIN location USING (write_id)
             WHERE name = 'plain-before' AND key = 'striped' AND shard_index = 0 AND format = 1
            """);
    try (var paths = Files.walk(data.resolve("origins"))) {
      return paths
          .filter(path -> names.contains(path.getFileName().toString()))
          .findAny()
          .orElseThrow();
    }
  }

  @Test
  void rebuildsCatalogFromOriginsAlone() throws Exception {
    extract(FIXTURE);
    var original = restoreDump(FORGET_ROOTS + RENEW);
    SchemaMigrator.migrate(original);
    var rebuilt = TestPostgres.freshCatalog();
    try (var node = startNode(rebuilt)) {
      rebuild(node.rest());

      var softly = new SoftAssertions();
      for (var table : JOURNALED_TABLES) {
        softly
            .assertThat(selectAll(rebuilt, table))
            .as(table)
            .isNotEmpty()
            .containsExactlyInAnyOrderElementsOf(selectAll(original, table));
      }
      softly.assertAll();
      assertThat(select(original, BucketUsageAudit.MISMATCHES)).as("migrated usage").isEmpty();
      assertThat(select(rebuilt, BucketUsageAudit.MISMATCHES)).as("rebuilt usage").isEmpty();
      // Deleting garbage is not journaled, so replay also lists shards that are already gone.
      assertThat(selectAll(rebuilt, "garbage_shard"))
          .containsAll(selectAll(original, "garbage_shard"));
      assertReadableAndWritable(node);
      assertRewritesUntaggedDataOnRequest(node);
    }
  }

  private static void rebuild(NodeRestClient rest) throws Exception {
    assertThat(rest.get("/admin/catalog").path("state").asText()).isEqualTo("lost");
    rest.post("/admin/catalog/rebuild", "{}");
    await("catalog rebuilt")
        .atMost(TIMEOUT)
        .untilAsserted(() -> {
          var catalog = rest.get("/admin/catalog");
          assertThat(catalog.path("state").asText()).as("%s", catalog).isEqualTo("ready");
        });
  }

  @Test
  @Tag("long")
  void rebuildsSchema37FromOriginsAlone() throws Exception {
    extract(SCHEMA_37);
    var original = restoreDump(FORGET_ROOTS);
    SchemaMigrator.migrate(original);
    var rebuilt = TestPostgres.freshCatalog();
    try (var node = startNode(rebuilt);
        var store = new NodeS3Client(node.s3Url())) {
      rebuild(node.rest());

      for (var table :
          List.of(
              "bucket",
              "bucket_document",
              "version",
              "object",
              "segment",
              "location",
              "upload",
              "part",
              "policy",
              "tree",
              "tree_object")) {
        assertThat(selectAll(rebuilt, table))
            .as(table)
            .isNotEmpty()
            .containsExactlyInAnyOrderElementsOf(selectAll(original, table));
      }
      assertThat(select(rebuilt, BucketUsageAudit.MISMATCHES)).as("rebuilt usage").isEmpty();
      awaitOriginsHealthy(node.rest(), "files-before", "files-after");
      assertThat(readInventory(node, store.client()))
          .containsExactlyInAnyOrderElementsOf(
              Files.readAllLines(SCHEMA_37.resolve("objects.tsv")));
    }
  }

  @Test
  void upgradeFromSchema37JournalsUsersCredentialsAndAlertSettings() throws Exception {
    extract(SCHEMA_37);
    var original = restoreDump(FORGET_ROOTS);
    var saved = new HashMap<String, JsonNode>();
    try (var node = startNode(original)) {
      // Creating a bucket waits until the journal has every earlier change.
      node.rest().post("/api/v1/users", "{\"name\":\"bob\"}");
      node.rest().put("/api/v1/buckets/upgraded", "{}");
      for (var path :
          List.of(
              "/api/v1/users", "/api/v1/keys", "/api/v1/tokens", "/api/v1/monitoring/channels")) {
        saved.put(path, node.rest().get(path));
      }
    }
    var rebuilt = TestPostgres.freshCatalog();
    try (var node = startNode(rebuilt)) {
      var rest = node.rest();
      rebuild(rest);

      for (var before : saved.entrySet()) {
        for (var field : List.of("id", "name")) {
          assertThat(rest.get(before.getKey()).findValuesAsText(field))
              .as(before.getKey())
              .containsExactlyInAnyOrderElementsOf(before.getValue().findValuesAsText(field));
        }
      }
      assertThat(rest.get("/api/v1/monitoring/channels").findValuesAsText("name")).contains("ops");
      assertThat(rest.get("/api/v1/monitoring/rules").findValuesAsText("name")).contains("busy");
      var credentials = new ObjectMapper().readTree(SCHEMA_37.resolve("credentials.json").toFile());
      assertThat(readWithKey(node, credentials.path("key"))).hasSize(300_001);
      assertThatThrownBy(() -> readWithKey(node, credentials.path("revoked")))
          .isInstanceOfSatisfying(
              S3Exception.class, e -> assertThat(e.statusCode()).isEqualTo(403));
    }
  }

  private static byte[] readWithKey(RunningNode node, JsonNode key) throws Exception {
    var provider =
        StaticCredentialsProvider.create(
            AwsBasicCredentials.create(
                key.path("access_key").asText(), key.path("secret_key").asText()));
    try (var store = new NodeS3Client(node.s3Url())) {
      return store
          .client()
          .getObjectAsBytes(b ->
              b.bucket("plain-before")
                  .key("striped")
                  .overrideConfiguration(c -> c.credentialsProvider(provider)))
          .asByteArray();
    }
  }

  private static void assertRewritesUntaggedDataOnRequest(RunningNode node) throws Exception {
    var rest = node.rest();
    assertThat(rest.get("/api/v1/durability").path("warnings").toString())
        .contains("plain-before", "rewrite_untagged=true");
    try (var store = new NodeS3Client(node.s3Url())) {
      var before = readVersions(store.client(), "plain-before");
      rest.put("/admin/policy/heal", "{\"rewrite_untagged\":true}");
      await("all data tagged")
          .atMost(TIMEOUT)
          .pollInterval(Duration.ofMillis(500))
          .untilAsserted(() -> {
            var report = rest.get("/api/v1/durability");
            assertThat(report.findValuesAsText("untagged_bytes"))
                .as("%s", report)
                .containsOnly("0");
          });
      assertThat(readVersions(store.client(), "plain-before")).isEqualTo(before);
    }
  }

  private RunningNode startNode(PgConnectionConfig catalog) {
    return RunningNode.start(data, "--config", "kintsugi.toml", "--postgres", catalog.revealUri());
  }

  private PgConnectionConfig restoreDump(String adjustments) throws Exception {
    var database = TestPostgres.freshDatabase();
    try (var connection = connect(database);
        var statement = connection.createStatement()) {
      statement.execute(Files.readString(data.resolve("catalog.sql")));
      statement.execute("RESET search_path");
      statement.execute(adjustments);
    }
    return database;
  }

  private static Connection connect(PgConnectionConfig database) throws SQLException {
    return DriverManager.getConnection(database.jdbcUrl(), database.user(), database.password());
  }

  /// Leaves out nulls, because a replay stores null for the members that a document did not have
  /// yet.
  private static List<String> selectAll(PgConnectionConfig database, String table)
      throws SQLException {
    return select(
        database,
        "SELECT jsonb_strip_nulls(to_jsonb(r) - '%s'::text[]) FROM %s r"
            .formatted(UNJOURNALED_COLUMNS, table));
  }

  private static List<String> select(PgConnectionConfig database, String query)
      throws SQLException {
    try (var connection = connect(database);
        var statement = connection.createStatement();
        var result = statement.executeQuery(query)) {
      var rows = new ArrayList<String>();
      while (result.next()) {
        rows.add(result.getString(1));
      }
      return rows;
    }
  }

  private static void assertReadableAndWritable(RunningNode node) throws Exception {
    assertResponses(node, "rest-journaled.json");
    awaitOriginsHealthy(
        node.rest(), "disk-before", "disk-after", "files-before", "files-after", "spare-before");
    try (var store = new NodeS3Client(node.s3Url())) {
      assertThat(readInventory(node, store.client()))
          .containsExactlyInAnyOrderElementsOf(Files.readAllLines(FIXTURE.resolve("objects.tsv")));
      assertThat(node.rest().deepScanIssues()).as("issues found by a deep scan").isEmpty();

      var content = NodeS3Client.randomBytes(1, 200_000);
      for (var bucket : List.of("plain-before", "tree-before")) {
        store.put(bucket, "new", content);
        assertThat(store.get(bucket, "new")).isEqualTo(content);
      }
    }
  }

  /// Returns the lines of `objects.tsv`. Completes the open uploads in order to read them.
  private static List<String> readInventory(RunningNode node, S3Client s3) throws Exception {
    var inventory = new ArrayList<String>();
    for (var bucket : s3.listBuckets().buckets()) {
      if (bucket.name().startsWith("tree")) {
        inventory.addAll(readFiles(node.rest(), s3, bucket.name()));
      } else {
        inventory.addAll(readVersions(s3, bucket.name()));
        inventory.addAll(completeUploads(s3, bucket.name()));
      }
    }
    return inventory;
  }

  private static void awaitOriginsHealthy(NodeRestClient rest, String... ids) {
    for (var id : ids) {
      await(id + " healthy")
          .atMost(TIMEOUT)
          .until(() -> rest.get("/api/v1/origins/" + id).path("healthy").asBoolean());
    }
  }

  /// Lists through REST, because S3 refuses to list a tree with an offline source.
  private static List<String> readFiles(NodeRestClient rest, S3Client s3, String bucket)
      throws Exception {
    var lines = new ArrayList<String>();
    for (var file : rest.get("/api/v1/trees/" + bucket + "/files").path("files")) {
      var key = file.path("key").asText();
      lines.add(tsv("file", bucket, key, download(s3, bucket, key, null)));
    }
    return lines;
  }

  private static List<String> readVersions(S3Client s3, String bucket) throws Exception {
    var lines = new ArrayList<String>();
    var listing = s3.listObjectVersions(b -> b.bucket(bucket));
    for (var v : listing.versions()) {
      var content = download(s3, bucket, v.key(), v.versionId());
      lines.add(tsv("version", bucket, v.key(), v.versionId(), v.isLatest(), v.eTag(), content));
    }
    for (var marker : listing.deleteMarkers()) {
      lines.add(tsv("marker", bucket, marker.key(), marker.versionId(), marker.isLatest()));
    }
    return lines;
  }

  private static List<String> completeUploads(S3Client s3, String bucket) throws Exception {
    var lines = new ArrayList<String>();
    for (var upload : s3.listMultipartUploads(b -> b.bucket(bucket)).uploads()) {
      var key = upload.key();
      var id = upload.uploadId();
      var parts =
          s3.listParts(b -> b.bucket(bucket).key(key).uploadId(id)).parts().stream()
              .map(p -> CompletedPart.builder().partNumber(p.partNumber()).eTag(p.eTag()).build())
              .toList();
      s3.completeMultipartUpload(
          b -> b.bucket(bucket).key(key).uploadId(id).multipartUpload(u -> u.parts(parts)));
      lines.add(tsv("upload", bucket, key, id, download(s3, bucket, key, null)));
    }
    return lines;
  }

  /// Returns the content hash and metadata of an object in the format of `objects.tsv`.
  private static String download(S3Client s3, String bucket, String key, @Nullable String versionId)
      throws Exception {
    var object = s3.getObjectAsBytes(b -> b.bucket(bucket).key(key).versionId(versionId));
    var response = object.response();
    return tsv(
        HexFormat.of().formatHex(MessageDigest.getInstance("SHA-256").digest(object.asByteArray())),
        response.contentType(),
        String.valueOf(response.cacheControl()),
        response.metadata().getOrDefault("owner", "null"));
  }

  private static String tsv(Object... fields) {
    return Arrays.stream(fields).map(String::valueOf).collect(Collectors.joining("\t"));
  }

  private static void assertResponses(RunningNode node, String file) throws Exception {
    var rest = node.rest();
    for (var entry : new ObjectMapper().readTree(FIXTURE.resolve(file).toFile()).properties()) {
      // Components load their state asynchronously once the catalog is available.
      await()
          .pollDelay(Duration.ZERO)
          .atMost(TIMEOUT)
          .untilAsserted(
              () -> assertContains(entry.getKey(), rest.get(entry.getKey()), entry.getValue()));
    }
  }

  /// Compares JSON recursively, allowing fields that were added after the fixture was written.
  private static void assertContains(String path, JsonNode actual, JsonNode expected) {
    if (expected.isObject()) {
      for (var field : expected.properties()) {
        assertContains(path + "." + field.getKey(), actual.path(field.getKey()), field.getValue());
      }
    } else if (expected.isArray()) {
      assertThat(actual.size()).as("size of %s", path).isEqualTo(expected.size());
      for (int i = 0; i < expected.size(); i++) {
        assertContains(path + "[" + i + "]", actual.path(i), expected.path(i));
      }
    } else {
      assertThat(actual.toString()).as(path).isEqualTo(expected.toString());
    }
  }
}
