package io.kintsugi.bench;

import java.io.InputStream;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;

/// Compares S3 uploads of large objects with `cp` and `sync` of 4/3 as much data (the 6+2
/// overhead), on the same disk and with the same concurrency. Both read their input from memory.
public final class IngestBenchmark {
  private static final int ROUNDS = 3;
  private static final long ROUND_BYTES = 1L << 30;
  private static final int[] CLIENTS = {1, 4};
  private static final long[] SIZES = {64L << 20, 1L << 30};

  private static final int CHUNK_BYTES = 1 << 20;

  private static final double MB = 1e6;

  private final BenchNode node;
  private final Path baselineDir;
  private final byte[] chunk = new byte[CHUNK_BYTES];
  private int keyCounter;

  private IngestBenchmark(BenchNode node, Path baselineDir) {
    this.node = node;
    this.baselineDir = baselineDir;
    new Random(7).nextBytes(chunk);
  }

  /// Optional argument: an empty directory (default temporary).
  public static void main(String[] arguments) throws Exception {
    var root =
        arguments.length > 0
            ? Files.createDirectories(Path.of(arguments[0]))
            : Files.createTempDirectory("kintsugi-bench");
    System.out.printf(
        "java %s, %d processors, %s, 8 local origins in one directory, 6+2%n",
        Runtime.version(),
        Runtime.getRuntime().availableProcessors(),
        Files.getFileStore(root).type());
    System.out.println(
        "durability: a PUT is acknowledged after at least k+1 shards and their directories are"
            + " flushed and PostgreSQL has committed (fsync, synchronous_commit, full_page_writes"
            + " on); cp is followed by sync of its files");
    try (var node = BenchNode.start(Files.createDirectories(root.resolve("node")))) {
      var baselineDir = Files.createDirectories(root.resolve("floor"));
      new IngestBenchmark(node, baselineDir).run();
    } finally {
      if (arguments.length == 0) {
        BenchNode.remove(root);
      }
    }
  }

  private void run() throws Exception {
    node.s3().put("/bench", new byte[0]);
    timePuts(2, SIZES[0], 48);
    System.out.printf(
        Locale.ROOT,
        "CPU time per MB: MD5 %.2f ms, SHA-256 of its shards %.2f ms%n",
        hashMillis("MD5"),
        hashMillis("SHA-256") * 8 / 6);
    for (long size : SIZES) {
      for (int clients : CLIENTS) {
        compare(size, clients);
      }
    }
  }

  /// Returns the best hashing time per MB.
  private double hashMillis(String algorithm) throws Exception {
    var digest = MessageDigest.getInstance(algorithm);
    long bestNanos = Long.MAX_VALUE;
    for (int round = 0; round < 1000; round++) {
      long startNanos = System.nanoTime();
      digest.update(chunk);
      bestNanos = Math.min(bestNanos, System.nanoTime() - startNanos);
    }
    return bestNanos / 1e6 / (CHUNK_BYTES / MB);
  }

  private void compare(long size, int clients) throws Exception {
    int count = (int) Math.max(clients, ROUND_BYTES / size);
    var ours = new double[ROUNDS];
    var baselineRates = new double[ROUNDS];
    var cpu = new double[ROUNDS];
    for (int round = 0; round < ROUNDS; round++) {
      baselineRates[round] = count * size / MB / timeCopies(clients, size, count);
      long busy = HostCpu.busyMicros();
      double seconds = timePuts(clients, size, count);
      ours[round] = count * size / MB / seconds;
      cpu[round] = (HostCpu.busyMicros() - busy) / 1e6 / seconds;
      BenchCommands.run("sync");
    }
    System.out.printf(
        Locale.ROOT,
        "%4d MiB  %d clients  PUT %6.1f MB/s (%s)  cp and sync %6.1f MB/s (%s)  ratio %.2f  %.2f"
            + " processors busy%n",
        size >> 20,
        clients,
        median(ours),
        format(ours),
        median(baselineRates),
        format(baselineRates),
        median(ours) / median(baselineRates),
        median(cpu));
  }

  private static double median(double[] values) {
    var sorted = values.clone();
    Arrays.sort(sorted);
    return sorted[sorted.length / 2];
  }

  private static String format(double[] values) {
    var text = new ArrayList<String>();
    for (double value : values) {
      text.add(String.format(Locale.ROOT, "%.0f", value));
    }
    return String.join(" ", text);
  }

  /// Returns the elapsed seconds.
  private double timePuts(int clients, long size, int count) throws Exception {
    var directory = "/bench/" + keyCounter++ + "/";
    var bytes = ByteBuffer.allocateDirect(CHUNK_BYTES).put(chunk).flip();
    return runConcurrently(
        clients,
        count,
        number -> {
          try (var connection = node.s3().connect()) {
            connection.put(directory + number, bytes, size / CHUNK_BYTES);
          }
        });
  }

  private InputStream body(long size) {
    return new RepeatedBytes(chunk, 0, size);
  }

  private double timeCopies(int clients, long size, int count) throws Exception {
    var sources = new ArrayList<Path>();
    for (int client = 0; client < clients; client++) {
      var source = baselineDir.resolve("source-" + client);
      try (var body = body(size / 3 * 4);
          var file = Files.newOutputStream(source)) {
        body.transferTo(file);
      }
      sources.add(source);
    }
    BenchCommands.run("sync");
    double seconds =
        runConcurrently(
            clients,
            count,
            number -> {
              var copy = baselineDir.resolve("copy-" + number).toString();
              BenchCommands.run("cp", sources.get(number % clients).toString(), copy);
              BenchCommands.run("sync", copy);
            });
    for (int number = 0; number < count; number++) {
      Files.deleteIfExists(baselineDir.resolve("copy-" + number));
    }
    BenchCommands.run("sync");
    return seconds;
  }

  private interface Operation {
    void run(int number) throws Exception;
  }

  private static double runConcurrently(int clients, int count, Operation operation)
      throws Exception {
    long startNanos = System.nanoTime();
    try (var threads = Executors.newFixedThreadPool(clients)) {
      List<Callable<Void>> tasks = new ArrayList<>();
      for (int client = 0; client < clients; client++) {
        int first = client;
        tasks.add(() -> {
          for (int number = first; number < count; number += clients) {
            operation.run(number);
          }
          return null;
        });
      }
      for (var future : threads.invokeAll(tasks)) {
        future.get();
      }
    }
    return (System.nanoTime() - startNanos) / 1e9;
  }
}
