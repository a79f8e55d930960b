package io.kintsugi.bench;

import java.io.IOException;
import java.io.InputStream;
import java.net.http.HttpRequest;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;

/// Uploads, downloads and verifies a 20 GiB object on a node with a 512 MiB heap, sampling its
/// memory use.
public final class HugeObjectBenchmark {
  private static final int GIB = 20;
  private static final int CHUNK_BYTES = 1 << 20;
  private static final int COMPARED_BYTES = 256 << 10;
  private static final long PART_BYTES = 1L << 30;
  private static final long SAMPLE_INTERVAL_MILLIS = 10_000;
  private static final double MB = 1e6;

  private HugeObjectBenchmark() {}

  /// Arguments: object size in GiB (default 20), an empty directory.
  public static void main(String[] arguments) throws Exception {
    int gib = arguments.length > 0 ? Integer.parseInt(arguments[0]) : GIB;
    var data =
        arguments.length > 1
            ? Files.createDirectories(Path.of(arguments[1]))
            : Files.createTempDirectory("kintsugi-bench");
    long size = (long) gib << 30;
    System.out.printf(
        "java %s, an object of %d GiB in parts of 1 GiB as 6+2 on %s, the node with -Xmx512m; each"
            + " part flushed and committed before it is acknowledged%n",
        Runtime.version(), gib, Files.getFileStore(data).type());
    try (var node = BenchNode.startWithHeap("512m", data)) {
      run(node, size);
    } finally {
      if (arguments.length < 2) {
        BenchNode.remove(data);
      }
    }
  }

  private static void run(BenchNode node, long size) throws Exception {
    var chunk = new byte[CHUNK_BYTES];
    new Random(11).nextBytes(chunk);
    node.s3().put("/bench", new byte[0]);
    runWithMemorySampling(
        node,
        "PUT",
        size,
        () ->
            node.s3()
                .putParts("/bench/huge", (int) (size / PART_BYTES), part -> part(chunk, part)));
    runWithMemorySampling(
        node,
        "GET",
        size,
        () -> {
          try (var actual = node.s3().open("/bench/huge")) {
            compare(actual, new RepeatedBytes(chunk, 0, size), size);
          }
        });
    System.out.println("content verified");
  }

  private static HttpRequest.BodyPublisher part(byte[] chunk, int number) {
    long from = (number - 1) * PART_BYTES;
    return HttpRequest.BodyPublishers.fromPublisher(
        HttpRequest.BodyPublishers.ofInputStream(
            () -> new RepeatedBytes(chunk, from, from + PART_BYTES)),
        PART_BYTES);
  }

  private interface Transfer {
    void run() throws Exception;
  }

  private static void runWithMemorySampling(
      BenchNode node, String label, long size, Transfer transfer) throws Exception {
    List<String> heaps = new ArrayList<>();
    List<String> residents = new ArrayList<>();
    long startNanos = System.nanoTime();
    try (var threads = Executors.newSingleThreadScheduledExecutor()) {
      threads.scheduleAtFixedRate(
          () -> {
            try {
              heaps.add(String.valueOf(node.liveHeapBytes() >> 20));
              residents.add(String.valueOf(node.residentBytes() >> 20));
            } catch (Exception e) {
              throw new IllegalStateException(e);
            }
          },
          0,
          SAMPLE_INTERVAL_MILLIS,
          TimeUnit.MILLISECONDS);
      transfer.run();
      threads.shutdownNow();
    }
    double seconds = (System.nanoTime() - startNanos) / 1e9;
    System.out.printf(
        Locale.ROOT,
        "%s %.0f s, %.1f MB/s%n  MiB of live heap after a collection, every %d s: %s%n"
            + "  MiB resident: %s%n",
        label,
        seconds,
        size / MB / seconds,
        SAMPLE_INTERVAL_MILLIS / 1000,
        String.join(" ", heaps),
        String.join(" ", residents));
  }

  private static void compare(InputStream actual, InputStream expected, long size)
      throws IOException {
    var actualChunk = new byte[COMPARED_BYTES];
    long offset = 0;
    while (true) {
      int length = actual.readNBytes(actualChunk, 0, actualChunk.length);
      var expectedChunk = expected.readNBytes(length);
      if (!Arrays.equals(actualChunk, 0, length, expectedChunk, 0, expectedChunk.length)) {
        throw new IllegalStateException("Content differs at offset " + offset);
      }
      offset += length;
      if (length < actualChunk.length) {
        break;
      }
    }
    if (offset != size) {
      throw new IllegalStateException(offset + " bytes came back");
    }
  }
}
