package io.kintsugi.bench;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.Locale;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;

/// Measures S3 throughput for large and small objects. The baseline writes the same shard files
/// directly to the disk, with an fsync of each file and its directory.
public final class S3Benchmark {
  private static final int LARGE_BYTES = 64 << 20;
  private static final int SMALL_BYTES = 4 << 10;
  private static final int SMALL_CLIENTS = 16;
  private static final int K = 6;
  private static final int M = 2;
  private static final long ROUND_NANOS = TimeUnit.SECONDS.toNanos(10);

  /// Time for JIT compilation to finish.
  private static final long WARM_UP_NANOS = TimeUnit.SECONDS.toNanos(20);

  /// Keeps a fast disk from filling up within a round.
  private static final int MAX_LARGE_PER_CLIENT = 12;

  private static final int MAX_SMALL_PER_CLIENT = 20_000;

  private final Path data;
  private final BenchS3Client s3;
  private final AtomicLong keyCounter = new AtomicLong();

  private S3Benchmark(Path data, BenchS3Client s3) {
    this.data = data;
    this.s3 = s3;
  }

  private interface Operation {
    void run(int client, int number) throws Exception;
  }

  /// Optional argument: an empty directory (default temporary).
  public static void main(String[] arguments) throws Exception {
    var data =
        arguments.length > 0
            ? Files.createDirectories(Path.of(arguments[0]))
            : Files.createTempDirectory("kintsugi-bench");
    try (var node = BenchNode.start(data)) {
      new S3Benchmark(data, node.s3()).run();
    } finally {
      if (arguments.length == 0) {
        BenchNode.remove(data);
      }
    }
  }

  private void run() throws Exception {
    System.out.printf(
        "java %s, %d processors, %s, 8 local origins in one directory, %d+%d%n",
        Runtime.version(),
        Runtime.getRuntime().availableProcessors(),
        Files.getFileStore(data).type(),
        K,
        M);
    System.out.println(
        "durability: a PUT is acknowledged after at least k+1 shards and their directories are"
            + " flushed and PostgreSQL has committed (fsync, synchronous_commit, full_page_writes"
            + " on)");
    s3.put("/bench", new byte[0]);
    var large = random(LARGE_BYTES);
    s3.put("/bench/warm", large);
    if (!Arrays.equals(s3.get("/bench/warm"), large)) {
      throw new IllegalStateException("Downloaded content differs");
    }
    rate(
        2,
        MAX_LARGE_PER_CLIENT,
        WARM_UP_NANOS,
        (client, _) -> {
          s3.put("/bench/warm/" + client, large);
          requireLength(s3.get("/bench/warm"), large.length);
        });
    for (int clients : new int[] {1, 4}) {
      measureLarge(clients, large);
    }
    measureSmall();
  }

  private void measureLarge(int clients, byte[] body) throws Exception {
    double baseline =
        rate(clients, MAX_LARGE_PER_CLIENT, (_, _) -> writeBaseline(K + M, LARGE_BYTES / K))
            * mb(body);
    double put =
        rate(
                clients,
                MAX_LARGE_PER_CLIENT,
                (client, number) -> s3.put(key("large", clients, client, number), body))
            * mb(body);
    double get =
        rate(
                clients,
                MAX_LARGE_PER_CLIENT,
                (_, _) -> requireLength(s3.get("/bench/warm"), body.length))
            * mb(body);
    print("64 MiB", clients, "MB/s", put, get, baseline);
  }

  private void measureSmall() throws Exception {
    var body = random(SMALL_BYTES);
    double baseline =
        rate(SMALL_CLIENTS, MAX_SMALL_PER_CLIENT, (_, _) -> writeBaseline(1 + M, SMALL_BYTES));
    rate(
        SMALL_CLIENTS,
        MAX_SMALL_PER_CLIENT,
        WARM_UP_NANOS,
        (client, number) -> {
          s3.put(key("warm", SMALL_CLIENTS, client, number), body);
          requireLength(s3.get(key("warm", SMALL_CLIENTS, client, number)), body.length);
        });
    double put =
        rate(
            SMALL_CLIENTS,
            MAX_SMALL_PER_CLIENT,
            (client, number) -> s3.put(key("small", SMALL_CLIENTS, client, number), body));
    double get =
        rate(
            SMALL_CLIENTS,
            MAX_SMALL_PER_CLIENT,
            (client, _) ->
                requireLength(s3.get(key("small", SMALL_CLIENTS, client, 0)), body.length));
    print("4 KiB", SMALL_CLIENTS, "op/s", put, get, baseline);
  }

  private static void print(
      String label, int clients, String unit, double put, double get, double baseline) {
    System.out.printf(
        Locale.ROOT,
        "%-6s %2d clients  PUT %8.1f %s  GET %8.1f %s  raw disk %8.1f %s  PUT to raw %.2f%n",
        label,
        clients,
        put,
        unit,
        get,
        unit,
        baseline,
        unit,
        put / baseline);
  }

  private static void requireLength(byte[] actual, int expected) {
    if (actual.length != expected) {
      throw new IllegalStateException(actual.length + " bytes came back");
    }
  }

  private static double mb(byte[] body) {
    return body.length / 1e6;
  }

  private static String key(String kind, int clients, int client, int number) {
    return "/bench/" + kind + "/" + clients + "/" + client + "-" + number;
  }

  /// Returns operations per second across all clients.
  private static double rate(int clients, int perClientMax, Operation operation) throws Exception {
    return rate(clients, perClientMax, ROUND_NANOS, operation);
  }

  private static double rate(int clients, int perClientMax, long roundNanos, Operation operation)
      throws Exception {
    long startNanos = System.nanoTime();
    try (var threads = Executors.newFixedThreadPool(clients)) {
      var tasks =
          IntStream.range(0, clients)
              .mapToObj(client ->
                  (Callable<Integer>)
                      () -> {
                        int number = 0;
                        do {
                          operation.run(client, number++);
                        } while (number < perClientMax
                            && System.nanoTime() - startNanos < roundNanos);
                        return number;
                      })
              .toList();
      int done = 0;
      for (Future<Integer> future : threads.invokeAll(tasks)) {
        done += future.get();
      }
      return done * 1e9 / (System.nanoTime() - startNanos);
    }
  }

  private void writeBaseline(int files, int sizeBytes) throws IOException {
    var directory = Files.createDirectories(data.resolve("floor"));
    var bytes = ByteBuffer.wrap(new byte[sizeBytes]);
    for (int i = 0; i < files; i++) {
      var file = directory.resolve(Long.toString(keyCounter.incrementAndGet()));
      try (var channel =
          FileChannel.open(file, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE)) {
        bytes.clear();
        while (bytes.hasRemaining()) {
          channel.write(bytes);
        }
        channel.force(true);
      }
      try (var channel = FileChannel.open(directory)) {
        channel.force(true);
      }
    }
  }

  private static byte[] random(int length) {
    var bytes = new byte[length];
    new Random(7).nextBytes(bytes);
    return bytes;
  }
}
