package io.kintsugi.bench;

import com.fasterxml.jackson.databind.JsonNode;
import io.kintsugi.common.sql.PgConnectionConfig;
import io.vertx.core.json.JsonObject;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DriverManager;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicLong;

/// Measures site replication over a [DelayedLink] of 100 Mbit/s, and then MinIO's bucket
/// replication over the same link.
///
/// Both are observed alike: an object has arrived when the second site answers HEAD for it and for
/// all earlier ones. Clients do not use the link. Kintsugi uses TLS, and MinIO does not.
public final class ReplicationBenchmark {
  private static final String USAGE =
      "usage: bin/bench replication [copy[=MIB]] [lag[=SECONDS]] [idle[=SECONDS]] [objects=COUNT]";
  private static final Map<String, Integer> DEFAULTS =
      Map.of("copy", 400, "lag", 60, "idle", 90, "objects", 1_000_000);
  private static final long BITS_PER_SECOND = 100_000_000;
  private static final int WRITES_PER_SECOND = 50;
  private static final int WARM_UP_SECONDS = 10;
  private static final int TIMEOUT_SECONDS = 120;
  private static final String API = "/api/v1/replication";

  /// Empty objects that are equal on both sites. They have no shards, which no comparison reads.
  /// The periodic comparison is moved to them, so that its pages are full.
  private static final String GENERATE =
      """
      SET session_replication_role = replica;
      WITH generated AS (
        INSERT INTO version (version_id, bucket_id, key, seq, size_bytes, etag, headers, metadata,
                             created, segments, part_sizes)
        SELECT lpad(to_hex(n), 32, '0')::uuid, bucket_id, lpad(n::text, 10, '0'), 1,
               0, md5(''), '{}', '{}', '2020-01-01T00:00Z', 0, '{}'
          FROM bucket, generate_series(1, %1$d) n WHERE name = 'idle'
        RETURNING bucket_id, key, version_id, size_bytes, etag, created)
      INSERT INTO object SELECT * FROM generated;
      UPDATE bucket_usage SET objects = objects + %1$d WHERE bucket_id = find_bucket('idle', NULL);
      UPDATE site_position p
         SET position = jsonb_set(p.position::jsonb, '{patrol}', '{"bucket":"idle","after":""}');
      ANALYZE version, object
      """;

  /// @param replicate starts the replication of a bucket, including the objects that it has
  private record Sites(
      String name,
      BenchS3Client primary,
      BenchS3Client replica,
      BenchTasks.Action<String> replicate,
      List<List<ProcessHandle>> processes) {}

  private final Map<String, Integer> parts;
  private final Path directory;

  private ReplicationBenchmark(Map<String, Integer> parts, Path directory) {
    this.parts = parts;
    this.directory = directory;
  }

  /// Runs the parts that the arguments name, or all. The variables `MINIO` and `MC` name the
  /// programs.
  public static void main(String[] arguments) throws Exception {
    var parts = new HashMap<>(Map.of("objects", DEFAULTS.get("objects")));
    for (var argument : arguments) {
      if (!argument.matches("(copy|lag|idle|objects)(=[1-9][0-9]{0,8})?")) {
        System.err.println(USAGE);
        System.exit(2);
      }
      var pair = argument.split("=", 2);
      parts.put(pair[0], pair.length == 2 ? Integer.valueOf(pair[1]) : DEFAULTS.get(pair[0]));
    }
    if (parts.size() == 1) {
      DEFAULTS.forEach(parts::putIfAbsent);
    }
    var directory = Files.createTempDirectory("kintsugi-bench");
    try {
      var benchmark = new ReplicationBenchmark(parts, directory);
      benchmark.runKintsugi();
      if (parts.containsKey("copy") || parts.containsKey("lag")) {
        benchmark.runMinio();
      }
    } finally {
      BenchNode.remove(directory);
    }
  }

  private void runKintsugi() throws Exception {
    try (var primary = startNode("primary");
        var replica = startNode("replica")) {
      var endpoint = primary.s3().withHost(DelayedLink.address()).base();
      var line = DelayedLink.limit(endpoint.getPort(), BITS_PER_SECOND);
      var offer = JsonObject.of("endpoint", endpoint.toString()).encode();
      var invitation = primary.request("POST", API + "/invite", offer).path("invitation").asText();
      BenchTasks.Action<String> join =
          _ -> {
            if (replica.request("GET", API, "").path("role").asText().equals("none")) {
              var request = JsonObject.of("invitation", invitation);
              replica.request("POST", API + "/join", request.encode());
            }
          };
      var processes = List.of(processesOf(primary, "primary"), processesOf(replica, "replica"));
      var sites = new Sites("kintsugi", primary.s3(), replica.s3(), join, processes);
      try {
        measure(sites, "copy", () -> copy(sites));
        measure(sites, "lag", () -> lag(sites));
        measure(sites, "idle", () -> idle(sites, replica, line));
      } catch (TimeoutException e) {
        throw new IllegalStateException("The replica says " + replica.request("GET", API, ""), e);
      }
    }
  }

  private BenchNode startNode(String name) throws Exception {
    var settings =
        Map.of(
            "JAVA_TOOL_OPTIONS", "-XX:MaxRAM=1g",
            "KINTSUGI_TLS", "on",
            "KINTSUGI_TLS_NAMES", DelayedLink.address());
    var data = Files.createDirectory(directory.resolve(name));
    return BenchNode.start("bin/kintsugi", settings, data);
  }

  private Connection connect(String node) throws Exception {
    var uri = Files.readString(directory.resolve(node).resolve("postgres.uri"));
    var address = PgConnectionConfig.parse(uri.strip());
    return DriverManager.getConnection(address.jdbcUrl(), address.user(), address.password());
  }

  /// Returns the node and, unless that is among its descendants, its PostgreSQL.
  private List<ProcessHandle> processesOf(BenchNode node, String name) throws Exception {
    try (var connection = connect(name);
        var statement = connection.createStatement();
        var rows = statement.executeQuery("SELECT pg_backend_pid()")) {
      rows.next();
      var server = ProcessHandle.of(rows.getLong(1)).flatMap(ProcessHandle::parent).orElseThrow();
      return node.process().descendants().anyMatch(server::equals)
          ? List.of(node.process())
          : List.of(node.process(), server);
    }
  }

  private void runMinio() throws Exception {
    var program = System.getenv().getOrDefault("MINIO", "minio");
    try (var primary = new MinioStore(program, directory.resolve("minio-primary"), 1);
        var replica = new MinioStore(program, directory.resolve("minio-replica"), 1)) {
      var source = primary.endpoints().getFirst();
      var target = replica.endpoints().getFirst();
      DelayedLink.limit(target.base().getPort(), BITS_PER_SECOND);
      var distant = target.withHost(DelayedLink.address());
      var aliases = Map.of("MC_HOST_near", aliasOf(source), "MC_HOST_far", aliasOf(distant));
      BenchTasks.Action<String> replicate =
          bucket -> {
            createBucket(target, bucket);
            mcReplicate(aliases, "add", "near/" + bucket, "--remote-bucket", "far/" + bucket);
            // Existing objects would otherwise wait for the scanner.
            var rule = source.call("GET", "/" + bucket, "replication=", "");
            var arn = rule.replaceFirst("(?s).*(arn:minio:replication:[^<]*).*", "$1");
            mcReplicate(aliases, "resync", "start", "near/" + bucket, "--remote-bucket", arn);
          };
      var processes = List.of(primary.servers(), replica.servers());
      var sites = new Sites("minio", source, target, replicate, processes);
      measure(sites, "copy", () -> copy(sites));
      measure(sites, "lag", () -> lag(sites));
    }
  }

  private static String aliasOf(BenchS3Client minio) {
    return "http://%s:%s@%s"
        .formatted(MinioStore.ACCESS_KEY, MinioStore.SECRET_KEY, minio.base().getAuthority());
  }

  private void mcReplicate(Map<String, String> aliases, String... arguments) throws Exception {
    var command = new ArrayList<>(List.of(System.getenv().getOrDefault("MC", "mc"), "--quiet"));
    command.addAll(List.of("--config-dir", directory.resolve("mc").toString(), "replicate"));
    command.addAll(List.of(arguments));
    var builder = new ProcessBuilder(command).inheritIO();
    builder.environment().putAll(aliases);
    if (builder.redirectOutput(ProcessBuilder.Redirect.DISCARD).start().waitFor() != 0) {
      throw new IllegalStateException("mc replicate " + arguments[0] + " failed");
    }
  }

  /// Runs a part if it is selected, and prints its result with the peak memory of each site.
  private void measure(Sites sites, String part, Callable<String> work) throws Exception {
    if (!parts.containsKey(part)) {
      return;
    }
    var peaks = new ArrayList<AtomicLong>();
    try (var sampler = Executors.newSingleThreadScheduledExecutor()) {
      for (var processes : sites.processes()) {
        var peak = new AtomicLong();
        peaks.add(peak);
        Runnable sample =
            () -> peak.accumulateAndGet(ProcessUsage.proportionalBytes(processes), Math::max);
        var _ = sampler.scheduleWithFixedDelay(sample, 0, 2, TimeUnit.SECONDS);
      }
      System.out.printf("%-8s %-4s %s%n", sites.name(), part, work.call());
    }
    System.out.printf(
        "%13s peak memory (PSS): primary %d MiB, replica %d MiB (required: 1024 at most)%n",
        "", peaks.getFirst().get() >> 20, peaks.getLast().get() >> 20);
  }

  /// The time includes the commands that set replication up.
  private String copy(Sites sites) throws Exception {
    int objects = parts.get("copy");
    var content = randomBytes(1 << 20);
    createBucket(sites.primary(), "copy");
    BenchTasks.repeat(objects, 8, number -> sites.primary().put(path("copy", number), content));
    long startNanos = System.nanoTime();
    sites.replicate().accept("copy");
    for (int number = 0; number < objects; number++) {
      awaitArrival(sites, "copy", number);
    }
    double seconds = (System.nanoTime() - startNanos) / 1e9;
    if (!Arrays.equals(sites.replica().get(path("copy", objects - 1)), content)) {
      throw new IllegalStateException("The copy differs from its original");
    }
    return String.format(
        Locale.ROOT,
        "%d x 1 MiB in %.1f s: %.0f %% of the line (target: 80)",
        objects,
        seconds,
        100.0 * objects * content.length * Byte.SIZE / seconds / BITS_PER_SECOND);
  }

  /// Writes start on schedule, and the lag of each begins when it is acknowledged.
  private String lag(Sites sites) throws Exception {
    prepare(sites, "lag");
    var content = randomBytes(4 << 10);
    int skipped = WARM_UP_SECONDS * WRITES_PER_SECOND;
    var lags = new double[skipped + parts.get("lag") * WRITES_PER_SECOND];
    var acknowledged = new ArrayList<Future<Long>>();
    long startNanos = System.nanoTime();
    try (var writers = Executors.newScheduledThreadPool(WRITES_PER_SECOND)) {
      for (int i = 0; i < lags.length; i++) {
        var path = path("lag", i + 1);
        Callable<Long> write =
            () -> {
              sites.primary().put(path, content);
              return System.nanoTime();
            };
        long delayMillis = i * 1_000L / WRITES_PER_SECOND;
        acknowledged.add(writers.schedule(write, delayMillis, TimeUnit.MILLISECONDS));
      }
      for (int i = 0; i < lags.length; i++) {
        long writtenNanos = acknowledged.get(i).get();
        awaitArrival(sites, "lag", i + 1);
        lags[i] = (System.nanoTime() - writtenNanos) / 1e9;
      }
    }
    var sorted = Arrays.stream(lags).skip(skipped).sorted().toArray();
    return String.format(
        Locale.ROOT,
        "%.1f writes of 4 KiB a second: median %.2f s, p99 %.2f s (required: below 5), max %.2f s",
        lags.length * 1e9 / (acknowledged.getLast().get() - startNanos),
        sorted[sorted.length / 2],
        sorted[sorted.length * 99 / 100],
        sorted[sorted.length - 1]);
  }

  /// The replica is paused while the catalogs are filled, so that it sees no difference.
  private String idle(Sites sites, BenchNode replica, DelayedLink.Line line) throws Exception {
    prepare(sites, "idle");
    Callable<JsonNode> status = () -> replica.request("GET", API, "");
    BenchTasks.await("the replica", TIMEOUT_SECONDS, () -> isInStep(status.call()));
    replica.request("POST", API + "/pause", "{}");
    BenchTasks.forEach(
        List.of("primary", "replica"),
        node -> {
          try (var connection = connect(node);
              var statement = connection.createStatement()) {
            statement.execute(GENERATE.formatted(parts.get("objects")));
          }
        });
    replica.request("POST", API + "/resume", "{}");
    Thread.sleep(Duration.ofSeconds(5));
    BenchTasks.await("the replica", TIMEOUT_SECONDS, () -> isInStep(status.call()));
    long requests = line.requests();
    long bytes = line.bytes();
    Thread.sleep(Duration.ofSeconds(parts.get("idle")));
    double minutes = parts.get("idle") / 60.0;
    if (!isInStep(status.call())) {
      throw new IllegalStateException("The replica is not idle: " + status.call());
    }
    return String.format(
        Locale.ROOT,
        "%,d objects: %.1f requests and TLS handshakes a minute, with %.0f KiB",
        parts.get("objects"),
        (line.requests() - requests) / minutes,
        (line.bytes() - bytes) / minutes / 1024);
  }

  private static boolean isInStep(JsonNode status) {
    return status.hasNonNull("complete_up_to")
        && !status.hasNonNull("problem")
        && !status.path("comparing").asBoolean()
        && status.path("backlog").asLong() == 0;
  }

  private static void prepare(Sites sites, String bucket) throws Exception {
    createBucket(sites.primary(), bucket);
    sites.replicate().accept(bucket);
    sites.primary().put(path(bucket, 0), new byte[1]);
    awaitArrival(sites, bucket, 0);
  }

  /// MinIO replicates only buckets with versioning.
  private static void createBucket(BenchS3Client s3, String bucket) throws Exception {
    s3.put("/" + bucket, new byte[0]);
    var enabled = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>";
    s3.configure("/" + bucket, "versioning", enabled);
  }

  private static void awaitArrival(Sites sites, String bucket, int number) throws Exception {
    var path = path(bucket, number);
    BenchTasks.await(path, TIMEOUT_SECONDS, () -> sites.replica().exists(path));
  }

  private static String path(String bucket, int number) {
    return "/%s/object-%07d".formatted(bucket, number);
  }

  private static byte[] randomBytes(int length) {
    var bytes = new byte[length];
    new Random(1).nextBytes(bytes);
    return bytes;
  }
}
