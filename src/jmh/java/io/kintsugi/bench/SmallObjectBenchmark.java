package io.kintsugi.bench;

import io.vertx.core.json.JsonObject;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Collections;
import java.util.Locale;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;

/// Measures S3 throughput for 4 KiB objects from 32 clients, alternating between a node with packs
/// and a node with one file per replica.
public final class SmallObjectBenchmark {
  private static final int CLIENTS = 32;
  private static final int BODY_BYTES = 4 << 10;
  private static final int ROUNDS = 5;
  private static final int OBJECTS_PER_ROUND = 8_000;

  /// Enough for JIT compilation to finish.
  private static final int WARM_UP_OBJECTS = 60_000;

  /// Origins publish their flush counters once per second.
  private static final long METRICS_DELAY_MILLIS = 1_500;

  private SmallObjectBenchmark() {}

  private interface Operation {
    void run(S3Connection connection, int number) throws Exception;
  }

  /// @param cpuMicros host CPU time per operation, including the clients
  private record RoundResult(double rate, double cpuMicros) {
    @Override
    public String toString() {
      return String.format(Locale.ROOT, "%5.0f op/s, %4.0f us of CPU each", rate, cpuMicros);
    }
  }

  /// Optional argument: a directory on the disk to measure.
  public static void main(String[] arguments) throws Exception {
    var parent =
        Path.of(arguments.length > 0 ? arguments[0] : System.getProperty("java.io.tmpdir"));
    var root = Files.createTempDirectory(parent, "kintsugi-bench");
    System.out.println(
        "durability: three replicas; a PUT is acknowledged after they are flushed and PostgreSQL"
            + " has committed (fsync, synchronous_commit, full_page_writes on)");
    try (var packs = start(root, true);
        var files = start(root, false)) {
      compare(packs, files);
    } finally {
      BenchNode.remove(root);
    }
  }

  private static BenchNode start(Path root, boolean packs) throws Exception {
    var deployment = new JsonObject(Files.readString(Path.of("verticles.json")));
    deployment
        .getJsonObject("verticles")
        .getJsonObject("object")
        .put("config", JsonObject.of("packs", packs));
    var data = Files.createDirectory(root.resolve(packs ? "packs" : "files"));
    var file = Files.writeString(data.resolve("verticles.json"), deployment.encode());
    return BenchNode.start(data, "--verticles", file.toString());
  }

  private static void compare(BenchNode packs, BenchNode files) throws Exception {
    for (var node : new BenchNode[] {packs, files}) {
      node.s3().put("/bench", new byte[0]);
      measurePuts(node, "warm", WARM_UP_OBJECTS);
    }
    var ratios = new double[ROUNDS];
    for (int round = 0; round < ROUNDS; round++) {
      var withFiles = measurePuts(files, "turn-" + round, OBJECTS_PER_ROUND);
      double before = flushes(packs);
      var withPacks = measurePuts(packs, "turn-" + round, OBJECTS_PER_ROUND);
      ratios[round] = withPacks.rate() / withFiles.rate();
      System.out.printf(
          Locale.ROOT,
          "PUT files %s  packs %s, %.3f flushes  ratio %.2f%n",
          withFiles,
          withPacks,
          (flushes(packs) - before) / OBJECTS_PER_ROUND,
          ratios[round]);
    }
    Arrays.sort(ratios);
    System.out.printf(Locale.ROOT, "median ratio %.2f%n", ratios[ROUNDS / 2]);
    measure(packs, WARM_UP_OBJECTS, SmallObjectBenchmark::get);
    System.out.println("GET packs " + measure(packs, OBJECTS_PER_ROUND, SmallObjectBenchmark::get));
  }

  private static void get(S3Connection connection, int number) throws Exception {
    if (connection.get("/bench/warm/" + number) != BODY_BYTES) {
      throw new IllegalStateException("Unexpected length of object " + number);
    }
  }

  private static RoundResult measurePuts(BenchNode node, String directory, int objects)
      throws Exception {
    var body = ByteBuffer.allocate(BODY_BYTES);
    new Random(7).nextBytes(body.array());
    return measure(
        node,
        objects,
        (connection, number) -> connection.put("/bench/" + directory + "/" + number, body, 1));
  }

  private static RoundResult measure(BenchNode node, int objects, Operation operation)
      throws Exception {
    var next = new AtomicInteger();
    Callable<Void> client =
        () -> {
          try (var connection = node.s3().connect()) {
            for (int number = next.getAndIncrement();
                number < objects;
                number = next.getAndIncrement()) {
              operation.run(connection, number);
            }
          }
          return null;
        };
    long startNanos = System.nanoTime();
    long startCpuMicros = HostCpu.busyMicros();
    try (var threads = Executors.newFixedThreadPool(CLIENTS)) {
      for (var future : threads.invokeAll(Collections.nCopies(CLIENTS, client))) {
        future.get();
      }
    }
    return new RoundResult(
        objects * 1e9 / (System.nanoTime() - startNanos),
        (HostCpu.busyMicros() - startCpuMicros) / (double) objects);
  }

  private static double flushes(BenchNode node) throws Exception {
    TimeUnit.MILLISECONDS.sleep(METRICS_DELAY_MILLIS);
    return node.metrics()
        .lines()
        .filter(line -> !line.startsWith("#") && line.contains("flushes"))
        .mapToDouble(line -> Double.parseDouble(line.substring(line.lastIndexOf(' ') + 1)))
        .sum();
  }
}
