package io.kintsugi.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.regex.Pattern;

/// Measures deep scan throughput. Each round also runs fio with direct I/O on the same files, and
/// `snapraid scrub` on the same data.
public final class ScanBenchmark {
  private static final int OBJECT_BYTES = 64 << 20;
  private static final int ROUNDS = 5;
  private static final double GB = 1e9;

  private ScanBenchmark() {}

  /// Arguments: GiB of objects (default 4), and an empty directory (default temporary).
  public static void main(String[] arguments) throws Exception {
    int gib = arguments.length > 0 ? Integer.parseInt(arguments[0]) : 4;
    var data =
        arguments.length > 1
            ? Files.createDirectories(Path.of(arguments[1]))
            : Files.createTempDirectory("kintsugi-bench");
    var snapraidDir = data.resolveSibling(data.getFileName() + "-snapraid");
    try (var node = BenchNode.start(data)) {
      run(node, data, new Snapraid(Files.createDirectories(snapraidDir)), gib);
    } finally {
      BenchNode.remove(snapraidDir);
      if (arguments.length < 2) {
        BenchNode.remove(data);
      }
    }
  }

  private static void run(BenchNode node, Path data, Snapraid snapraid, int gib) throws Exception {
    node.request("PUT", "/admin/policy/scan", "{\"bandwidth_limit_mbps\":0}");
    node.s3().put("/bench", new byte[0]);
    var body = new byte[OBJECT_BYTES];
    var random = new Random(7);
    for (int i = 0; i < gib * 16; i++) {
      random.nextBytes(body);
      node.s3().put("/bench/" + i, body);
      Files.write(snapraid.file(i), body);
    }
    snapraid.runTimed("sync");
    var files = shards(data);
    var origins = origins(data);
    long bytes = 0;
    for (var file : files) {
      bytes += Files.size(file);
    }
    System.out.printf(Locale.ROOT, "%d shard files, %.2f GB%n", files.size(), bytes / GB);
    var scanRates = new double[ROUNDS];
    var fioRates = new double[ROUNDS];
    var scrubRates = new double[ROUNDS];
    for (int round = -1; round < ROUNDS; round++) {
      long cachedBefore = cachedBytes();
      long startNanos = System.nanoTime();
      var result = node.scan("Deep");
      double rate = bytes / GB / ((System.nanoTime() - startNanos) / 1e9);
      long cached = cachedBytes() - cachedBefore;
      if (!result.path("issues").isEmpty()) {
        throw new IllegalStateException("the scan found " + result.path("issues"));
      }
      double fioRate = fio(origins);
      BenchCommands.dropCaches();
      // SnapRAID reads the same amount of data and parity.
      double scrubRate = bytes / GB / snapraid.runTimed("-p", "full", "scrub");
      if (round >= 0) {
        scanRates[round] = rate;
        fioRates[round] = fioRate;
        scrubRates[round] = scrubRate;
      }
      System.out.printf(
          Locale.ROOT,
          "%s scan %.2f GB/s  fio %.2f GB/s  ratio %.2f  snapraid scrub %.2f GB/s  ratio %.2f"
              + "  page cache %+d MB  node %d MB%n",
          round < 0 ? "warm-up" : "round " + round,
          rate,
          fioRate,
          rate / fioRate,
          scrubRate,
          rate / scrubRate,
          cached >> 20,
          node.residentBytes() >> 20);
    }
    Arrays.sort(scanRates);
    Arrays.sort(fioRates);
    Arrays.sort(scrubRates);
    System.out.printf(
        Locale.ROOT,
        "median: scan %.2f GB/s, fio %.2f GB/s, ratio %.2f, snapraid scrub %.2f GB/s, ratio %.2f%n",
        scanRates[ROUNDS / 2],
        fioRates[ROUNDS / 2],
        scanRates[ROUNDS / 2] / fioRates[ROUNDS / 2],
        scrubRates[ROUNDS / 2],
        scanRates[ROUNDS / 2] / scrubRates[ROUNDS / 2]);
  }

  private static List<Path> shards(Path data) throws IOException {
    try (var paths = Files.walk(data.resolve("origins"))) {
      return paths.filter(path -> Files.isRegularFile(path) && size(path) > 1 << 20).toList();
    }
  }

  private static List<Path> origins(Path data) throws IOException {
    try (var paths = Files.list(data.resolve("origins"))) {
      return paths.sorted().toList();
    }
  }

  private static long size(Path path) {
    return path.toFile().length();
  }

  /// Runs one concurrent reader per origin with 1 MiB reads, and returns GB/s.
  private static double fio(List<Path> origins) throws Exception {
    var command =
        new ArrayList<>(
            List.of(
                "fio",
                "--rw=read",
                "--direct=1",
                "--bs=1M",
                "--ioengine=libaio",
                "--iodepth=8",
                "--file_service_type=sequential",
                "--output-format=terse",
                "--group_reporting",
                "--readonly"));
    for (var origin : origins) {
      command.add("--name=" + origin.getFileName());
      command.add("--opendir=" + origin.resolve("objects"));
    }
    var process = new ProcessBuilder(command).redirectErrorStream(true).start();
    var output = new String(process.getInputStream().readAllBytes());
    if (process.waitFor() != 0) {
      throw new IllegalStateException("fio: " + output);
    }
    var line = output.lines().filter(l -> Pattern.matches("\\d;fio-.*", l)).findFirst();
    // Field 7 of the terse output is the read bandwidth in KiB/s.
    return Long.parseLong(line.orElseThrow().split(";")[6]) * 1024 / GB;
  }

  private static long cachedBytes() throws IOException {
    for (var line : Files.readAllLines(Path.of("/proc/meminfo"))) {
      if (line.startsWith("Cached:")) {
        return Long.parseLong(line.replaceAll("\\D", "")) * 1024;
      }
    }
    throw new IllegalStateException("no Cached in /proc/meminfo");
  }
}
