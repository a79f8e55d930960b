package io.kintsugi.bench;

import com.fasterxml.jackson.databind.JsonNode;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.stream.IntStream;

/// Compares incremental, targeted and smart scans with full scans of 4 KiB objects. One million
/// objects take about 16 GB.
public final class ScanStrategyBenchmark {
  private static final int OBJECTS = 1_000_000;
  private static final int WRITERS = 64;
  private static final int TARGETED_ROUNDS = 21;
  private static final double SAMPLE_RATE = 0.1;

  /// About one record in 200, which is too few to put the origin in safe mode.
  private static final int DAMAGE_SPACING_BYTES = 1 << 20;

  private final BenchNode node;
  private final Path data;

  private ScanStrategyBenchmark(BenchNode node, Path data) {
    this.node = node;
    this.data = data;
  }

  /// Arguments: object count (default one million), an empty directory.
  public static void main(String[] arguments) throws Exception {
    int objects = arguments.length > 0 ? Integer.parseInt(arguments[0]) : OBJECTS;
    var data =
        arguments.length > 1
            ? Files.createDirectories(Path.of(arguments[1]))
            : Files.createTempDirectory("kintsugi-bench");
    try (var node = BenchNode.start(data)) {
      new ScanStrategyBenchmark(node, data).run(objects);
    } finally {
      if (arguments.length < 2) {
        BenchNode.remove(data);
      }
    }
  }

  private void run(int objects) throws Exception {
    node.s3().put("/bench", new byte[0]);
    put(0, 1);
    measureTargeted(1);
    put(1, objects);
    measureTargeted(objects);
    var since = Instant.now();
    put(0, objects / 100);
    for (var mode : List.of("Quick", "Normal", "Deep")) {
      double full = seconds(mode, "\"type\":\"Full\"");
      double incremental = seconds(mode, "\"type\":\"Incremental\",\"since\":\"" + since + "\"");
      System.out.printf(
          Locale.ROOT,
          "%s: full %.2f s, incremental after 1 %% change %.2f s (%.1f %%); live heap %d MB%n",
          mode,
          full,
          incremental,
          100 * incremental / full,
          node.liveHeapBytes() / 1_000_000);
    }
    measureSmart();
  }

  private void put(int from, int to) throws Exception {
    var s3 = node.s3();
    var writers =
        IntStream.range(0, WRITERS)
            .<Callable<Void>>mapToObj(writer ->
                () -> {
                  var random = new Random(writer);
                  var body = new byte[4096];
                  for (int n = from + writer; n < to; n += WRITERS) {
                    random.nextBytes(body);
                    s3.put("/bench/object-" + n, body);
                  }
                  return null;
                })
            .toList();
    try (var executor = Executors.newVirtualThreadPerTaskExecutor()) {
      for (var done : executor.invokeAll(writers)) {
        done.get();
      }
    }
  }

  private double seconds(String mode, String strategy) throws Exception {
    long startNanos = System.nanoTime();
    var scan = node.scan(mode, strategy);
    if (!scan.path("complete").asBoolean() || issues(scan) > 0) {
      throw new IllegalStateException("The scan was not clean: " + scan);
    }
    return (System.nanoTime() - startNanos) / 1e9;
  }

  private void measureTargeted(int objects) throws Exception {
    var times = new double[TARGETED_ROUNDS];
    for (int round = 0; round < times.length; round++) {
      times[round] =
          seconds(
              "Deep",
              "\"type\":\"Targeted\",\"targets\":[{\"bucket\":\"bench\",\"object\":\"object-0\"}]");
    }
    Arrays.sort(times);
    System.out.printf(
        Locale.ROOT,
        "targeted, one of %d objects: median %.0f ms%n",
        objects,
        1000 * times[times.length / 2]);
  }

  /// Gives one origin a history of a few healed faults, then damages it evenly. Uniform sampling is
  /// expected to find the sampled share of what a full scan finds.
  private void measureSmart() throws Exception {
    List<Path> packs;
    try (var files = Files.list(data.resolve("origins/disk-1/packs"))) {
      packs = files.sorted().toList();
    }
    damage(packs.getFirst(), DAMAGE_SPACING_BYTES / 4, 8L * DAMAGE_SPACING_BYTES);
    long history = issues(node.scan("Deep"));
    while (issues(node.scan("Deep")) > 0) {
      TimeUnit.SECONDS.sleep(1);
    }
    node.request("PUT", "/admin/policy/heal", "{\"auto_heal_enabled\":false}");
    for (var pack : packs) {
      damage(pack, DAMAGE_SPACING_BYTES / 2, DAMAGE_SPACING_BYTES);
    }
    var smart = node.scan("Deep", "\"type\":\"Smart\",\"sample_rate\":" + SAMPLE_RATE);
    var full = node.scan("Deep");
    double share =
        smart.at("/progress/physical_bytes").asDouble()
            / full.at("/progress/physical_bytes").asDouble();
    System.out.printf(
        Locale.ROOT,
        "smart, after %d earlier faults: read %.1f %% and found %d of %d issues, %.1f times as many as a uniform sample; live heap %d MB%n",
        history,
        100 * share,
        issues(smart),
        issues(full),
        issues(smart) / (share * issues(full)),
        node.liveHeapBytes() / 1_000_000);
  }

  private static long issues(JsonNode scan) {
    return scan.at("/progress/issues_detected").asLong();
  }

  private static void damage(Path pack, long firstOffset, long spacingBytes) throws IOException {
    try (var file = new RandomAccessFile(pack.toFile(), "rw")) {
      for (long offset = firstOffset; offset < file.length(); offset += spacingBytes) {
        file.seek(offset);
        int value = file.read();
        file.seek(offset);
        file.write(value ^ 1);
      }
    }
  }
}
