package io.kintsugi.bench;

import io.kintsugi.e2e.support.SlowSshfsMount;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Random;
import java.util.regex.Pattern;

/// Measures GET latency while one of eight origins, a FUSE mount, is healthy, delayed by 1.5 s,
/// frozen and thawed.
public final class HedgedReadBenchmark {
  private static final int OBJECTS = 100;
  private static final int OBJECT_BYTES = 1_000_000;
  private static final int WARM_UP_ROUNDS = 15;
  private static final long SLOW_MILLIS = 1_500;

  private HedgedReadBenchmark() {}

  public static void main(String[] arguments) throws Exception {
    int rounds = arguments.length > 0 ? Integer.parseInt(arguments[0]) : 10;
    var data = Files.createTempDirectory("kintsugi-hedge");
    try (var mount = SlowSshfsMount.mount();
        var node = BenchNode.start(data, "--config", config(data, mount).toString())) {
      node.s3().put("/hedge", new byte[0]);
      for (int i = 0; i < OBJECTS; i++) {
        var body = new byte[OBJECT_BYTES];
        new Random(i).nextBytes(body);
        node.s3().put("/hedge/o" + i, body);
      }
      for (int i = 0; i < WARM_UP_ROUNDS; i++) {
        read(node, 1);
      }
      System.out.printf(
          "%d GETs of %d bytes a line, one at a time, 6+2 over 8 origins%n",
          rounds * OBJECTS, OBJECT_BYTES);
      long baseline = measure(node, "baseline", rounds);
      mount.setDelay(SLOW_MILLIS);
      long slow = measure(node, "one slow by " + SLOW_MILLIS + " ms", rounds);
      mount.setDelay(0);
      baseline = Math.min(baseline, measure(node, "recovered", rounds));
      mount.freeze();
      measure(node, "one frozen", rounds);
      mount.thaw();
      measure(node, "thawed", rounds);
      System.out.printf(
          "p99 slow / p99 baseline (best of before and after): %.2f%n", (double) slow / baseline);
    }
  }

  private static Path config(Path data, SlowSshfsMount mount) throws Exception {
    var toml = new StringBuilder();
    for (int disk = 1; disk <= 8; disk++) {
      var path =
          disk == 8 ? mount.path() : Files.createDirectories(data.resolve("origins/disk-" + disk));
      toml.append("[[origins]]\nid = \"disk-%d\"\npath = \"%s\"\n".formatted(disk, path));
    }
    return Files.writeString(data.resolve("kintsugi.toml"), toml);
  }

  /// Prints one result line and returns the p99 in microseconds.
  private static long measure(BenchNode node, String label, int rounds) throws Exception {
    long reads = readCounter(node, "shard_reads_total");
    long hedged = readCounter(node, "hedged_reads_total");
    long won = readCounter(node, "hedges_won_total");
    long replaced = readCounter(node, "slow_reads_replaced_total");
    var micros = read(node, rounds);
    Thread.sleep(2_500);
    reads = readCounter(node, "shard_reads_total") - reads;
    hedged = readCounter(node, "hedged_reads_total") - hedged;
    System.out.printf(
        "%-20s p50 %7.1f ms  p95 %7.1f ms  p99 %7.1f ms  max %7.1f ms  shards read %d, hedged %d"
            + " (%.2f %%), won %d, replaced %d%n",
        label,
        millis(micros, 0.5),
        millis(micros, 0.95),
        millis(micros, 0.99),
        millis(micros, 1),
        reads,
        hedged,
        100.0 * hedged / Math.max(1, reads),
        readCounter(node, "hedges_won_total") - won,
        readCounter(node, "slow_reads_replaced_total") - replaced);
    return micros[(int) Math.ceil(0.99 * micros.length) - 1];
  }

  private static double millis(long[] micros, double quantile) {
    return micros[(int) Math.ceil(quantile * micros.length) - 1] / 1_000.0;
  }

  private static long[] read(BenchNode node, int rounds) throws Exception {
    var micros = new long[rounds * OBJECTS];
    for (int i = 0; i < micros.length; i++) {
      long startNanos = System.nanoTime();
      if (node.s3().get("/hedge/o" + i % OBJECTS).length != OBJECT_BYTES) {
        throw new IllegalStateException("Unexpected object length");
      }
      micros[i] = (System.nanoTime() - startNanos) / 1_000;
    }
    Arrays.sort(micros);
    return micros;
  }

  private static long readCounter(BenchNode node, String name) throws Exception {
    var line =
        Pattern.compile("^kintsugi_object_" + name + "(?:\\{[^}]*})? (\\S+)$", Pattern.MULTILINE)
            .matcher(node.metrics());
    return line.find() ? (long) Double.parseDouble(line.group(1)) : 0;
  }
}
