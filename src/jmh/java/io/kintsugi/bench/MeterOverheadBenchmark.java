package io.kintsugi.bench;

import io.kintsugi.bench.LoadGenerator.Request;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;

/// Measures what the meters of Vert.x and of the S3 gateway add to the CPU time of a 4 KiB GET.
///
/// Two nodes, one with the meters turned off, take turns in short rounds, so that they see the same
/// machine load. The time of the JIT compilers, which outlasts the warm-up, is not counted. Given
/// the launcher of another build, it compares with that build instead, and both have their meters.
public final class MeterOverheadBenchmark {
  private static final String LAUNCHER = "bin/kintsugi";
  private static final String OBJECT = "/bench/object";
  private static final int OBJECT_BYTES = 4 << 10;
  private static final int CLIENTS = 32;

  /// A count rather than a time, so that both nodes are equally warm.
  private static final int GETS_PER_TURN = 4_000;

  private static final Duration MAX_TURN = Duration.ofMinutes(1);
  private static final int DEFAULT_ROUNDS = 20;
  private static final int DEFAULT_WARM_UP_ROUNDS = 20;

  private MeterOverheadBenchmark() {}

  public static void main(String[] args) throws Exception {
    int rounds = args.length > 0 ? Integer.parseInt(args[0]) : DEFAULT_ROUNDS;
    int warmUpRounds = args.length > 1 ? Integer.parseInt(args[1]) : DEFAULT_WARM_UP_ROUNDS;
    boolean otherBuild = args.length > 2;
    var root = Files.createTempDirectory("kintsugi-bench-meters-");
    try (var off = start(otherBuild ? args[2] : LAUNCHER, root.resolve("off"), !otherBuild);
        var on = start(LAUNCHER, root.resolve("on"), false)) {
      if (off.metrics().contains("\nvertx_") != otherBuild || !on.metrics().contains("\nvertx_")) {
        throw new IllegalStateException("The meters of Vert.x are not on or off as requested");
      }
      for (int i = 0; i < warmUpRounds; i++) {
        cpuMicrosPerGet(off);
        cpuMicrosPerGet(on);
      }
      compare(off, on, rounds);
    } finally {
      BenchNode.remove(root);
    }
  }

  private static BenchNode start(String launcher, Path data, boolean disabled) throws Exception {
    // A compiler thread that exits would take its CPU time out of the sum.
    var options = "-XX:-UseDynamicNumberOfCompilerThreads -Dkintsugi.meters.disabled=" + disabled;
    var environment = Map.of("KINTSUGI_HEAP", "1g", "JAVA_TOOL_OPTIONS", options);
    var node = BenchNode.start(launcher, environment, Files.createDirectory(data));
    try {
      var content = new byte[OBJECT_BYTES];
      new Random(1).nextBytes(content);
      node.request("PUT", "/api/v1/buckets/bench", "{}");
      node.s3().put(OBJECT, content);
      return node;
    } catch (Exception e) {
      node.close();
      throw e;
    }
  }

  private static void compare(BenchNode off, BenchNode on, int rounds) throws Exception {
    var without = new double[rounds];
    var with = new double[rounds];
    var percent = new double[rounds];
    for (int i = 0; i < rounds; i++) {
      if (i % 2 == 0) {
        without[i] = cpuMicrosPerGet(off);
        with[i] = cpuMicrosPerGet(on);
      } else {
        with[i] = cpuMicrosPerGet(on);
        without[i] = cpuMicrosPerGet(off);
      }
      percent[i] = 100 * (with[i] / without[i] - 1);
    }
    List.of(without, with, percent).forEach(Arrays::sort);
    System.out.printf(
        Locale.ROOT,
        "CPU time of the node per 4 KiB GET, median of %d rounds with %d clients%n"
            + "baseline       %7.1f us%n"
            + "this build     %7.1f us%n"
            + "overhead       %+7.1f %% (quartiles %+.1f and %+.1f; target for meters: under 5 %%)%n",
        rounds,
        CLIENTS,
        without[rounds / 2],
        with[rounds / 2],
        percent[rounds / 2],
        percent[rounds / 4],
        percent[rounds * 3 / 4]);
  }

  private static double cpuMicrosPerGet(BenchNode node) throws Exception {
    var head = node.s3().head("GET", OBJECT, "", 0);
    var get = new Request(head, ByteBuffer.allocateDirect(0), 200, OBJECT_BYTES);
    long before = cpuMicros(node);
    var latencies =
        LoadGenerator.run(List.of(node.s3()), CLIENTS, (_, _) -> get, GETS_PER_TURN, MAX_TURN);
    return (cpuMicros(node) - before) / (double) latencies.length;
  }

  private static long cpuMicros(BenchNode node) throws IOException {
    return node.cpuMicros() - ProcessUsage.compilerMicros(node.process());
  }
}
