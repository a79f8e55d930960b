package io.kintsugi.bench;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.ToDoubleFunction;

/// Measures the wall and CPU time of `kintsugi status` with and without the class cache, and
/// optionally of another checkout's launcher. The variants alternate, so they see the same load.
///
/// Arguments: `[ROUNDS [OTHER_LAUNCHER]]`.
public final class CliStartupBenchmark {
  private record Timing(double wallSeconds, double cpuSeconds) {}

  private record Variant(String name, String launcher, List<Timing> timings) {
    double median(ToDoubleFunction<Timing> value) {
      return timings.stream().mapToDouble(value).sorted().toArray()[timings.size() / 2];
    }
  }

  private CliStartupBenchmark() {}

  public static void main(String[] args) throws Exception {
    int rounds = args.length > 0 ? Integer.parseInt(args[0]) : 21;
    var directory = Files.createTempDirectory("kintsugi-bench-cli-");
    var uncached = BenchCommands.installWithoutCaches(directory.resolve("release"));
    var variants = new ArrayList<Variant>();
    if (args.length > 1) {
      variants.add(new Variant(args[1], args[1], new ArrayList<>()));
    }
    variants.add(new Variant("without class cache", uncached, new ArrayList<>()));
    variants.add(new Variant("with class cache", "bin/kintsugi", new ArrayList<>()));
    try (var node = BenchNode.start(directory)) {
      for (int round = 0; round < rounds; round++) {
        for (var variant : variants) {
          var environment = Map.of("KINTSUGI_URL", node.httpUrl(), "KINTSUGI_NO_BUILD", "1");
          variant.timings().add(timeStatus(variant.launcher(), environment));
        }
      }
    } finally {
      try (var paths = Files.walk(directory)) {
        paths.sorted(Comparator.reverseOrder()).forEach(path -> path.toFile().delete());
      }
    }
    var first = variants.getFirst();
    for (var variant : variants) {
      double wall = variant.median(Timing::wallSeconds);
      double cpu = variant.median(Timing::cpuSeconds);
      System.out.printf(
          Locale.ROOT,
          "%-32s wall %.2f s (%.2fx)  CPU %.2f s (%.2fx)%n",
          variant.name(),
          wall,
          wall / first.median(Timing::wallSeconds),
          cpu,
          cpu / first.median(Timing::cpuSeconds));
    }
  }

  private static Timing timeStatus(String launcher, Map<String, String> environment)
      throws IOException, InterruptedException {
    var script = "TIMEFORMAT='%R %U %S'; time \"$0\" status >/dev/null";
    var builder = new ProcessBuilder("bash", "-c", script, launcher).redirectErrorStream(true);
    builder.environment().putAll(environment);
    builder.environment().put("LC_ALL", "C.UTF-8");
    var process = builder.start();
    var output = new String(process.getInputStream().readAllBytes(), UTF_8).strip();
    if (process.waitFor() != 0) {
      throw new IllegalStateException(launcher + " failed: " + output);
    }
    var times = output.lines().toList().getLast().split(" ", -1);
    return new Timing(
        Double.parseDouble(times[0]), Double.parseDouble(times[1]) + Double.parseDouble(times[2]));
  }
}
