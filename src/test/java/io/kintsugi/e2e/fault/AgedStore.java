package io.kintsugi.e2e.fault;

import static io.kintsugi.testing.generator.GeneratedWrites.BUCKET;
import static io.kintsugi.testing.generator.GeneratedWrites.VERSIONED_BUCKET;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import io.kintsugi.common.sql.TestPostgres;
import io.kintsugi.e2e.support.ExpectedObjects;
import io.kintsugi.e2e.support.ExpectedObjects.Content;
import io.kintsugi.e2e.support.NodeDatabase;
import io.kintsugi.e2e.support.NodeS3Client;
import io.kintsugi.e2e.support.RunningNode;
import io.kintsugi.testing.generator.GeneratedWrites;
import io.kintsugi.testing.generator.StoreGenerator;
import io.kintsugi.testing.generator.StoreShape;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;

/// A node that is sized for 1 GiB, on a store that [StoreGenerator] has made old.
///
/// Scans and heals are stopped, because the generated objects have no shards. Snapshots wait for
/// [#snapshotAfter].
final class AgedStore implements AutoCloseable {
  static final String REAL_BUCKET = "real";
  static final Duration TIMEOUT = Duration.ofHours(3);
  static final List<String> OBJECT_TABLES = List.of("object", "version", "segment", "location");

  private static final List<String> JVM_OPTIONS =
      List.of(
          "-XX:MaxRAM=1g",
          "-Xmx307m",
          "-Djava.library.path=" + Path.of("target/lib").toAbsolutePath());

  private final Path data;
  private final StoreShape shape;
  private final Path verticlesFile;
  private final JsonObject verticles;
  private final RunningNode node;
  private final NodeDatabase database;
  private final ExpectedObjects realObjects = new ExpectedObjects(REAL_BUCKET);

  /// Starts an empty node with the given content of `verticles.json`.
  AgedStore(Path root, StoreShape shape, String verticlesJson) throws IOException {
    this.shape = shape;
    data = root.resolve("data");
    database = new NodeDatabase(data);
    verticles = new JsonObject(verticlesJson);
    verticlesFile = root.resolve("verticles.json");
    var flags =
        List.of("--origins", "" + GeneratedWrites.ORIGINS, "--verticles", verticlesFile.toString());
    setSnapshotBytes(Long.MAX_VALUE);
    configure("metrics", JsonObject.of("sampleMillis", 3_000, "historyMillis", 4_000));
    node = RunningNode.start(data, List.of(), JVM_OPTIONS, flags.toArray(String[]::new));
  }

  RunningNode node() {
    return node;
  }

  /// Creates what the generator builds on.
  void prepare() throws Exception {
    var rest = node.rest();
    for (var bucket : List.of(BUCKET, VERSIONED_BUCKET, REAL_BUCKET)) {
      rest.put("/api/v1/buckets/" + bucket, "{\"layout\": {\"k\": 6, \"m\": 3}}");
    }
    try (var s3 = new NodeS3Client(node.s3Url())) {
      s3.client()
          .putBucketVersioning(
              b -> b.bucket(VERSIONED_BUCKET).versioningConfiguration(c -> c.status("Enabled")));
    }
    rest.awaitScan(rest.startScan("Quick"));
    rest.post("/admin/system/stop", "");
    rest.patch("/api/v1/monitoring/rules/OriginDown", "{\"for\": \"0s\"}");
  }

  /// Stops the node and fills its store.
  void generate() throws Exception {
    database.execute("ALTER SYSTEM SET wal_level = minimal");
    database.execute("ALTER SYSTEM SET max_wal_senders = 0");
    node.terminate();
    configure("metrics", new JsonObject());
    StoreGenerator.generate(data, shape);
  }

  /// Starts the stopped node, and returns how long it took to get ready.
  Duration start() throws Exception {
    long startNanos = System.nanoTime();
    node.restartWithJvmOptions(JVM_OPTIONS);
    var elapsed = Duration.ofNanos(System.nanoTime() - startNanos);
    assertThat(node.rest().get("/admin/catalog").path("state").asText()).isEqualTo("ready");
    return elapsed;
  }

  /// Waits until the node has counted the generated objects and journaled the generated keys.
  void awaitCounted() {
    await("the counters")
        .atMost(TIMEOUT)
        .pollInterval(Duration.ofMillis(500))
        .failFast(() -> !node.isAlive())
        .until(() ->
            queryNumber(
                    "SELECT count(recount_after) + (SELECT count(*) FROM pending_row_change) FROM counter_state")
                == 0);
  }

  /// From the next start on, a snapshot is due once the journal has grown by about this much.
  void snapshotAfter(long bytes) throws IOException {
    setSnapshotBytes(journalBytes(/* snapshots= */ false) + bytes);
  }

  private void setSnapshotBytes(long bytes) throws IOException {
    configure("journal", JsonObject.of("snapshotBytes", bytes, "maintenanceMillis", 3_000));
  }

  private void configure(String verticle, JsonObject config) throws IOException {
    verticles.getJsonObject("verticles").getJsonObject(verticle).put("config", config);
    Files.writeString(verticlesFile, verticles.encode());
  }

  /// Returns the size of one copy of the change files or of the snapshots.
  long journalBytes(boolean snapshots) throws IOException {
    return StoreGenerator.journalFiles(data, snapshots).stream()
            .mapToLong(file -> file.toFile().length())
            .sum()
        / StoreGenerator.JOURNAL_COPIES;
  }

  /// Writes real objects, reads all that were ever written, and looks up generated ones.
  void checkRequests() {
    try (var s3 = new NodeS3Client(node.s3Url())) {
      int round = realObjects.size();
      realObjects.put(s3, round + "/small", new Content(round, List.of(1_000)));
      realObjects.put(s3, round + "/large", new Content(round, List.of(1_000_000)));
      realObjects.multipart(s3, round + "/multipart", new Content(round, List.of(300_000)));
      realObjects.put(s3, round + "/deleted", new Content(round, List.of(10)));
      realObjects.delete(s3, round + "/deleted");
      assertThat(realObjects.findMismatches(s3)).isEmpty();

      var listed = s3.client().listObjectsV2(b -> b.bucket(BUCKET)).contents();
      assertThat(listed)
          .hasSizeGreaterThanOrEqualTo(Math.min(1_000, shape.objects() + shape.backups()));
      for (var object : listed.stream().limit(3).toList()) {
        assertThat(s3.client().headObject(b -> b.bucket(BUCKET).key(object.key())).contentLength())
            .isEqualTo(object.size());
      }
      assertThat(s3.client().listObjectVersions(b -> b.bucket(VERSIONED_BUCKET)).versions())
          .hasSize(Math.min(1_000, shape.versions()));
    }
    if (shape.tenants() > 0) {
      var name = StoreGenerator.tenantName(shape.tenants() - 1);
      var key = AwsBasicCredentials.create(name, StoreGenerator.TENANT_SECRET);
      try (var s3 = new NodeS3Client(node.s3Url(), StaticCredentialsProvider.create(key))) {
        s3.put(name, "real-" + realObjects.size(), new byte[1]);
        assertThat(s3.client().listBuckets().buckets()).hasSize(1);
      }
    }
  }

  /// Stops the node, deletes its database and runs `kintsugi recover`. Returns how long that took.
  Duration recover() throws Exception {
    node.terminate();
    TestPostgres.remove(data.resolve("postgres"));
    var arguments = new ArrayList<String>();
    try (var origins = Files.list(data.resolve("origins"))) {
      origins.map(Path::toString).sorted().forEach(arguments::add);
    }
    long startNanos = System.nanoTime();
    var result = RunningNode.recover(data, arguments, JVM_OPTIONS.toArray(String[]::new));
    result.lines().forEach(System.out::println);
    assertThat(result.exitCode()).as("exit code of recover").isZero();
    return Duration.ofNanos(System.nanoTime() - startNanos);
  }

  /// Counts the rows that a recovery must restore. Garbage is left out, since it may be collected.
  Map<String, Long> countRows() throws Exception {
    var counts = new LinkedHashMap<String, Long>();
    for (var rows :
        List.of(
            "bucket WHERE quota_bytes > 0",
            "object",
            "version WHERE deleted_seq IS NULL",
            "segment WHERE live",
            "location WHERE write_id NOT IN (SELECT write_id FROM segment WHERE NOT live)",
            "upload",
            "access.app_user",
            "access.credential")) {
      counts.put(rows.split(" ", 2)[0], queryNumber("SELECT count(*) FROM " + rows));
    }
    return counts;
  }

  /// Returns the size of the tables that have rows for each object, with their indexes.
  long objectTableBytes() throws Exception {
    return queryNumber(
        "SELECT sum(pg_total_relation_size(t)) FROM unnest('{%s,counted_owner,counted_segment,upload}'::regclass[]) t"
            .formatted(String.join(",", OBJECT_TABLES)));
  }

  long queryNumber(String sql) throws Exception {
    return Long.parseLong(database.query(sql).getFirst());
  }

  @Override
  public void close() {
    node.close();
  }
}
