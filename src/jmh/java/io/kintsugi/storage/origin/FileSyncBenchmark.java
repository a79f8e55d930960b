package io.kintsugi.storage.origin;

import io.kintsugi.contract.origin.OriginFileSyncContract.IndexTrust;
import io.kintsugi.core.delta.ChunkIndexBuilder;
import io.kintsugi.core.delta.ChunkSizes;
import io.kintsugi.core.delta.FastCdcChunker;
import io.vertx.core.Vertx;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Comparator;
import java.util.Locale;
import java.util.Random;

/// Measures chunking throughput relative to memory bandwidth, and the network traffic of syncing a
/// small edit in a large file to real servers.
public final class FileSyncBenchmark {
  private static final int INPUT_BYTES = 256 << 20;
  private static final int ROUNDS = 5;
  private static final int EDIT_BYTES = 4096;

  private FileSyncBenchmark() {}

  private interface Workload {
    long run();
  }

  private interface Edit {
    void apply() throws IOException;
  }

  public static void main(String[] arguments) throws Exception {
    measureChunking();
    long mebibytes = arguments.length > 0 ? Long.parseLong(arguments[0]) : 1024;
    var directory = Files.createTempDirectory("mirror");
    var vertx = Vertx.vertx();
    try (var fixture = new FileSyncFixture(vertx, directory)) {
      measureTraffic(fixture, mebibytes << 20);
    } finally {
      OriginFixture.await(vertx.close());
      deleteRecursively(directory);
    }
  }

  private static void deleteRecursively(Path directory) throws IOException {
    try (var all = Files.walk(directory)) {
      for (var path : all.sorted(Comparator.reverseOrder()).toList()) {
        Files.delete(path);
      }
    }
  }

  private static void measureChunking() {
    var bytes = new byte[INPUT_BYTES];
    new Random(1).nextBytes(bytes);
    var direct = ByteBuffer.allocateDirect(INPUT_BYTES).put(bytes).flip();
    var copy = new byte[INPUT_BYTES];
    var sizes = ChunkSizes.forFileSize(1L << 30);
    System.out.printf(
        Locale.ROOT,
        "java %s, %d MiB, median of %d, GB/s%n",
        Runtime.version(),
        INPUT_BYTES >> 20,
        ROUNDS);
    double read = measureThroughput("memory, read", () -> sum(bytes));
    measureThroughput(
        "memory, copied",
        () -> {
          System.arraycopy(bytes, 0, copy, 0, INPUT_BYTES);
          return copy[INPUT_BYTES - 1];
        });
    double chunked =
        measureThroughput("chunking, array", () -> countChunks(ByteBuffer.wrap(bytes), sizes));
    measureThroughput("chunking, direct", () -> countChunks(direct.duplicate(), sizes));
    measureThroughput("chunking and hashing", () -> buildIndex(ByteBuffer.wrap(bytes), sizes));
    System.out.printf(Locale.ROOT, "chunking / memory read: %.2f%n%n", chunked / read);
  }

  private static long sum(byte[] bytes) {
    long sum = 0;
    for (byte b : bytes) {
      sum += b;
    }
    return sum;
  }

  private static long countChunks(ByteBuffer bytes, ChunkSizes sizes) {
    var chunker = new FastCdcChunker(sizes);
    long count = 0;
    while (bytes.hasRemaining()) {
      count += chunker.findBoundary(bytes) ? 1 : 0;
    }
    return count;
  }

  private static long buildIndex(ByteBuffer bytes, ChunkSizes sizes) {
    var builder = new ChunkIndexBuilder(sizes);
    builder.update(bytes);
    return builder.build().count();
  }

  private static double measureThroughput(String name, Workload task) {
    var seconds = new double[ROUNDS];
    long value = task.run();
    for (int i = 0; i < ROUNDS; i++) {
      long startNanos = System.nanoTime();
      value += task.run();
      seconds[i] = (System.nanoTime() - startNanos) / 1e9;
    }
    Arrays.sort(seconds);
    double speed = INPUT_BYTES / seconds[ROUNDS / 2] / 1e9;
    System.out.printf(Locale.ROOT, "%-20s %6.2f   (%d)%n", name, speed, value);
    return speed;
  }

  private static void measureTraffic(FileSyncFixture fixture, long sizeBytes) throws Exception {
    System.out.printf(
        Locale.ROOT, "%d MiB; sizes in kB; share is network bytes / file size%n", sizeBytes >> 20);
    System.out.printf(
        Locale.ROOT,
        "%-6s %-12s %-8s %10s %9s %9s %9s %9s %8s %7s%n",
        "place",
        "change",
        "outcome",
        "wire",
        "sent",
        "read",
        "checked",
        "recipes",
        "share",
        "seconds");
    fixture.fill(1, sizeBytes);
    for (var kind : FileSyncFixture.KINDS) {
      printRow(fixture, kind, "first copy", () -> {});
      printRow(fixture, kind, "none", () -> {});
      printRow(
          fixture,
          kind,
          "4 KiB",
          () ->
              FileSyncFixture.overwrite(
                  fixture.sourceFile(), sizeBytes / 3, random(kind.hashCode())));
      printRow(
          fixture,
          kind,
          "insertion",
          () -> fixture.insert(sizeBytes / 5, random(kind.hashCode() + 1)));
      if (!kind.equals("s3")) {
        // Editing the S3 server's backing file would not change the object's ETag.
        printRow(
            fixture,
            kind,
            "external",
            () ->
                FileSyncFixture.overwrite(
                    fixture.targetFile(kind), sizeBytes / 2, random(kind.hashCode() + 2)));
      }
    }
  }

  private static byte[] random(long seed) {
    var bytes = new byte[EDIT_BYTES];
    new Random(seed).nextBytes(bytes);
    return bytes;
  }

  private static void printRow(FileSyncFixture fixture, String kind, String change, Edit edit)
      throws Exception {
    edit.apply();
    var measurement = fixture.sync(kind, IndexTrust.BOTH);
    var result = measurement.result();
    System.out.printf(
        Locale.ROOT,
        "%-6s %-12s %-8s %10d %9d %9d %9d %9d %7.3f%% %7.2f%s%n",
        kind,
        change,
        result.outcome(),
        measurement.wireBytes() / 1000,
        result.sentBytes() / 1000,
        result.targetReadBytes() / 1000,
        result.verifiedBytes() / 1000,
        result.indexBytes() / 1000,
        100.0 * measurement.wireBytes() / result.sizeBytes(),
        measurement.seconds(),
        fixture.isEqual(kind) ? "" : "  NOT EQUAL");
  }
}
