package io.kintsugi.bench;

import io.kintsugi.storage.driver.ExternalS3Server;
import io.kintsugi.storage.driver.SlowHttpProxy;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;

/// Compares three disks and a slow S3 origin (2+2) with the same disks alone (2+1), and counts the
/// requests to S3. The two nodes take turns, so uploads in the background burden both alike.
public final class MixedPoolBenchmark {
  private static final int LARGE_BYTES = 4 << 20;
  private static final int SMALL_BYTES = 4 << 10;
  private static final int SMALL_PER_LARGE = 25;
  private static final long SECONDS_PER_DAY = 86_400;

  private interface Operation {
    void run(BenchS3Client s3, int number) throws Exception;
  }

  private MixedPoolBenchmark() {}

  public static void main(String[] arguments) throws Exception {
    int objects = arguments.length > 0 ? Integer.parseInt(arguments[0]) : 60;
    int idleSeconds = arguments.length > 1 ? Integer.parseInt(arguments[1]) : 1_800;
    var root = Files.createTempDirectory("kintsugi-mixed");
    root.toFile().setExecutable(true, false);
    try (var server = ExternalS3Server.startS3Proxy(Files.createDirectory(root.resolve("s3")));
        var line = new SlowHttpProxy(server.port(), Duration.ofMillis(80), 2_500_000);
        var local = BenchNode.start(Files.createDirectory(root.resolve("a")), "--origins", "3");
        var mixed = BenchNode.start(Files.createDirectory(root.resolve("b")), "--origins", "3")) {
      addCloud(mixed, line);
      local.request("PUT", "/api/v1/buckets/bench", "{}");
      mixed.request("PUT", "/api/v1/buckets/bench", "{}");
      System.out.println("S3 behind 80 ms and 20 Mbit/s up; medians of one request at a time");
      var nodes = List.of(local, mixed);
      measure(nodes, line, "4 MiB", LARGE_BYTES, objects);
      measure(nodes, line, "4 KiB", SMALL_BYTES, objects * SMALL_PER_LARGE);
      line.clear();
      Thread.sleep(Duration.ofSeconds(idleSeconds));
      int idle = line.requests("").size();
      System.out.printf(
          "idle: %d requests in %d s, or %d a day%n",
          idle, idleSeconds, idle * SECONDS_PER_DAY / Math.max(1, idleSeconds));
    } finally {
      BenchNode.remove(root);
    }
  }

  private static void addCloud(BenchNode node, SlowHttpProxy line) throws Exception {
    var definition =
        """
        {"id": "cloud", "origin_type": "s3", "endpoint": "%s", "bucket": "%s", "prefix": "pool",
         "credentials": {"access_key": "%s", "secret_key": "%s"}}
        """
            .formatted(
                line.endpoint(),
                ExternalS3Server.BUCKET,
                ExternalS3Server.ACCESS_KEY,
                ExternalS3Server.SECRET_KEY);
    node.request("POST", "/api/v1/origins", definition);
  }

  private static void measure(
      List<BenchNode> nodes, SlowHttpProxy line, String size, int bytes, int count)
      throws Exception {
    var body = new byte[bytes];
    new Random(bytes).nextBytes(body);
    var prefix = "/bench/" + bytes + "-";
    line.clear();
    compare(nodes, "PUT " + size, count, (s3, number) -> s3.put(prefix + number, body));
    long startNanos = System.nanoTime();
    while (backlogShards(nodes.getLast()) != 0) {
      Thread.sleep(500);
    }
    System.out.printf(
        "  %d objects were uploaded %.0f s later, with %d requests in all%n",
        count, (System.nanoTime() - startNanos) / 1e9, line.requests("").size());
    line.clear();
    compare(nodes, "GET " + size, 3 * count, (s3, number) -> s3.get(prefix + number % count));
    System.out.printf("  %d reads from S3%n", line.requests("GET .*/(objects|packs)/").size());
  }

  private static long backlogShards(BenchNode node) throws Exception {
    return node.request("GET", "/api/v1/durability", "").at("/upload_backlog/shards").asLong(-1);
  }

  /// Discards the first third as warm-up.
  private static void compare(List<BenchNode> nodes, String label, int count, Operation operation)
      throws Exception {
    var nanos = new long[nodes.size()][count];
    for (int number = 0; number < count; number++) {
      for (int turn = 0; turn < nodes.size(); turn++) {
        int node = (number + turn) % nodes.size();
        long startNanos = System.nanoTime();
        operation.run(nodes.get(node).s3(), number);
        nanos[node][number] = System.nanoTime() - startNanos;
      }
    }
    var millis = new ArrayList<Double>();
    for (var samples : nanos) {
      var sorted = Arrays.stream(samples).skip(count / 3).sorted().toArray();
      millis.add(sorted[sorted.length / 2] / 1e6);
    }
    System.out.printf(
        "%-10s disks %7.2f ms  with S3 %7.2f ms  ratio %.2f%n",
        label, millis.getFirst(), millis.getLast(), millis.getLast() / millis.getFirst());
  }
}
