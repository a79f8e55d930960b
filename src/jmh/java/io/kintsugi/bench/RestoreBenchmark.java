package io.kintsugi.bench;

import static io.kintsugi.bench.MinioBenchmark.print;

import io.kintsugi.common.sql.PgConnectionConfig;
import io.vertx.core.json.JsonObject;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.sql.DriverManager;
import java.sql.Statement;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;

/// Measures restores of small and huge objects, and listings beside many retained versions.
///
/// The small objects are real. The huge objects and the retained versions are generated catalog
/// rows without shards, which neither a restore nor a listing reads.
public final class RestoreBenchmark {
  private static final int CLIENTS = 32;
  private static final int LISTINGS = 50;

  /// Turns each object into one of 2 GiB, with 64 parts of one segment each.
  private static final String ENLARGE =
      """
      INSERT INTO segment (write_id, owner_id, partition_id, ordinal, at_offset, size_bytes, k, m,
                           footer_bytes, footer_sha256, shard_sha256, shard_bytes)
      SELECT lpad(to_hex(v.seq * 64 + n), 32, '0')::uuid, version_id, n, n, n * 2 ^ 25, 2 ^ 25, k, m,
             0, '', '', 0
        FROM version v JOIN bucket USING (bucket_id), generate_series(1, 63) n WHERE name = 'huge';
      UPDATE version v SET size_bytes = 2 ^ 31, segments = 64,
                           part_sizes = array_fill(1::bigint << 25, ARRAY[64])
        FROM bucket b WHERE b.bucket_id = v.bucket_id AND name = 'huge';
      UPDATE object o SET size_bytes = 2 ^ 31
        FROM bucket b WHERE b.bucket_id = o.bucket_id AND name = 'huge';
      UPDATE bucket_usage u SET bytes = objects * 2 ^ 31
        FROM bucket b WHERE b.bucket_id = u.bucket_id AND name = 'huge'
      """;

  private final BenchNode node;
  private final Statement database;
  private final int objects;

  private RestoreBenchmark(BenchNode node, Statement database, int objects) {
    this.node = node;
    this.database = database;
    this.objects = objects;
  }

  /// Arguments: objects per bucket (default 10,000), retained versions (default 1,000,000).
  public static void main(String[] arguments) throws Exception {
    int objects = arguments.length > 0 ? Integer.parseInt(arguments[0]) : 10_000;
    int retained = arguments.length > 1 ? Integer.parseInt(arguments[1]) : 1_000_000;
    var data = Files.createTempDirectory("kintsugi-bench");
    try (var node = BenchNode.start(data)) {
      var address =
          PgConnectionConfig.parse(Files.readString(data.resolve("postgres.uri")).strip());
      try (var connection =
              DriverManager.getConnection(address.jdbcUrl(), address.user(), address.password());
          var statement = connection.createStatement()) {
        // Keeps the generated rows from the triggers that count shards.
        statement.execute("SET session_replication_role = replica");
        new RestoreBenchmark(node, statement, objects).run(retained);
      }
    } finally {
      BenchNode.remove(data);
    }
  }

  private void run(int retained) throws Exception {
    for (var bucket : List.of("small", "huge")) {
      node.request("PUT", "/api/v1/buckets/" + bucket, "{\"soft_delete\":\"7d\"}");
    }
    var empty = Instant.now();
    fill("small");
    fill("huge");
    database.execute(ENLARGE);
    var full = Instant.now();
    for (var bucket : List.of("small", "huge", "small")) {
      restore(bucket, empty, "removed");
      restore(bucket, full, "returned");
    }
    compareListings();
    generateRetained(retained / objects);
    print("small now has %,d more retained versions", retained / objects * objects);
    compareListings();
    long startNanos = System.nanoTime();
    node.request("GET", "/api/v1/buckets/small/history?at=" + full, "");
    print("a page of its history: %.0f ms", (System.nanoTime() - startNanos) / 1e6);
  }

  private void fill(String bucket) throws Exception {
    var body = ByteBuffer.allocateDirect(1024);
    LoadGenerator.RequestSource puts =
        (endpoint, number) ->
            new LoadGenerator.Request(
                endpoint.head("PUT", "/" + bucket + "/" + number, "", body.capacity()),
                body,
                200,
                0);
    LoadGenerator.run(List.of(node.s3()), CLIENTS, puts, objects, Duration.ofDays(1));
  }

  private void restore(String bucket, Instant time, String effect) throws Exception {
    var path = "/api/v1/buckets/" + bucket + "/restores";
    var request = JsonObject.of("to", time.toString(), "remove_newer", true);
    long startNanos = System.nanoTime();
    var restore = node.request("POST", path, request.encode());
    while (restore.path("state").asText().equals("running")) {
      Thread.sleep(BenchTasks.POLL_INTERVAL);
      restore = node.request("GET", path + "/" + restore.path("id").asText(), "");
    }
    double seconds = (System.nanoTime() - startNanos) / 1e9;
    if (restore.path("counts").path(effect).asInt() != objects) {
      throw new IllegalStateException("The restore is incomplete: " + restore);
    }
    print("%-5s %,d objects %-8s %,6.0f per second", bucket, objects, effect, objects / seconds);
  }

  /// Half are earlier versions of the listed keys, and half have keys between those.
  private void generateRetained(int perKey) throws Exception {
    database.execute(
        """
        WITH generated AS (
          INSERT INTO version (version_id, bucket_id, key, seq, size_bytes, etag, headers, metadata,
                               created, segments, part_sizes, deleted_seq)
          SELECT ('1' || lpad(to_hex(row_number() OVER ()), 31, '0'))::uuid, bucket_id,
                 key || CASE WHEN n %% 2 = 0 THEN '' ELSE '.' || n END, -n, 0, '', '{}', '{}',
                 b.created, 0, '{}', 1
            FROM object JOIN bucket b USING (bucket_id), generate_series(1, %d) n WHERE name = 'small'
          RETURNING version_id, bucket_id, key, seq, deleted_seq, created)
        INSERT INTO retained_version (version_id, bucket_id, key, seq, deleted_seq, deleted_at)
        SELECT * FROM generated;
        ANALYZE version, retained_version
        """
            .formatted(perKey));
  }

  /// The buckets take turns, so that changes in the machine's speed affect both.
  private void compareListings() throws Exception {
    for (var query : List.of("list-type=2", "versions=")) {
      var small = new double[LISTINGS];
      var huge = new double[LISTINGS];
      for (int i = 0; i < LISTINGS; i++) {
        small[i] = listMillis("small", query);
        huge[i] = listMillis("huge", query);
      }
      Arrays.sort(small);
      Arrays.sort(huge);
      print(
          "median page of ?%-12s small %.1f ms, huge %.1f ms",
          query, small[LISTINGS / 2], huge[LISTINGS / 2]);
    }
  }

  private double listMillis(String bucket, String query) throws Exception {
    long startNanos = System.nanoTime();
    node.s3().call("GET", "/" + bucket, query, "");
    return (System.nanoTime() - startNanos) / 1e6;
  }
}
