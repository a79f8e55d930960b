package io.kintsugi.bench;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Predicate;
import java.util.stream.IntStream;

/// Measures client p99 latency at half the maximum load, with and without a full-origin heal at the
/// default policy. Latency counts from an operation's scheduled start, to avoid coordinated
/// omission.
public final class ForegroundLatencyBenchmark {
  private static final int CLIENTS = 16;
  private static final int OBJECTS = 256;
  private static final int GET_BYTES = 1 << 20;
  private static final int PUT_BYTES = 256 << 10;
  private static final int PUTS_IN_TEN = 3;
  private static final int STORED_BYTES = 64 << 20;
  private static final int ORIGINS = 8;
  private static final int STORED_SHARD_MIN_BYTES = 8 << 20;
  private static final long WARM_UP_SECONDS = 40;
  private static final long LEAD_SECONDS = 10;
  private static final double MILLI = 1e6;

  private final BenchNode node;
  private final Path data;
  private final AtomicLong keyCounter = new AtomicLong();
  private final byte[] put = new byte[PUT_BYTES];

  private ForegroundLatencyBenchmark(BenchNode node, Path data) {
    this.node = node;
    this.data = data;
    new Random(3).nextBytes(put);
  }

  /// Sorted latencies of one round.
  private record Round(long[] nanos, long[] gets, long[] puts, double perSecond) {
    double millis(double quantile) {
      return millis(nanos, quantile);
    }

    String formatP99ByMethod() {
      return String.format(Locale.ROOT, "%.0f + %.0f", millis(gets, 0.99), millis(puts, 0.99));
    }

    private static double millis(long[] nanos, double quantile) {
      return nanos[(int) Math.min(nanos.length - 1, Math.ceil(quantile * nanos.length))] / MILLI;
    }
  }

  private record Sample(long nanos, boolean put, long due) {}

  /// Arguments: round pairs (default 7), seconds per round (60), GiB to heal (6), an empty
  /// directory.
  public static void main(String[] arguments) throws Exception {
    int pairs = arguments.length > 0 ? Integer.parseInt(arguments[0]) : 7;
    int seconds = arguments.length > 1 ? Integer.parseInt(arguments[1]) : 60;
    int gib = arguments.length > 2 ? Integer.parseInt(arguments[2]) : 6;
    var data =
        arguments.length > 3
            ? Files.createDirectories(Path.of(arguments[3]))
            : Files.createTempDirectory("kintsugi-bench");
    try (var node = BenchNode.start(data)) {
      new ForegroundLatencyBenchmark(node, data).run(pairs, seconds, gib);
    } finally {
      if (arguments.length < 4) {
        BenchNode.remove(data);
      }
    }
  }

  private void run(int pairs, int seconds, int gib) throws Exception {
    fill(gib);
    load(Double.POSITIVE_INFINITY, Math.min(WARM_UP_SECONDS, 2L * seconds));
    double maxRate = load(Double.POSITIVE_INFINITY, seconds / 2).perSecond();
    double targetRate = maxRate / 2;
    System.out.printf(
        Locale.ROOT,
        "at most %.0f operations/s from %d clients; half of it: %.0f%n",
        maxRate,
        CLIENTS,
        targetRate);
    load(targetRate, seconds / 2);
    var ratios = new double[pairs];
    // The first pair warms up the JIT for the heal path.
    for (int pair = -1; pair < pairs; pair++) {
      var baseline = loadWithScan(targetRate, seconds);
      long startNanos = System.nanoTime();
      int broken = breakOrigin(1 + (pair + 1) % ORIGINS);
      var duringHeal = loadWithScan(targetRate, seconds);
      boolean stillHealing = isHealing();
      awaitHealed();
      double healed = (System.nanoTime() - startNanos) / 1e9;
      double ratio = duringHeal.millis(0.99) / baseline.millis(0.99);
      if (pair >= 0) {
        ratios[pair] = ratio;
      }
      System.out.printf(
          Locale.ROOT,
          "%s  p50 %.1f -> %.1f ms  p99 %.1f -> %.1f ms (GET + PUT %s -> %s)  ratio %.2f  %d shards"
              + " healed in %.0f s%s%n",
          pair < 0 ? "warm-up" : "pair " + pair,
          baseline.millis(0.5),
          duringHeal.millis(0.5),
          baseline.millis(0.99),
          duringHeal.millis(0.99),
          baseline.formatP99ByMethod(),
          duringHeal.formatP99ByMethod(),
          ratio,
          broken,
          healed,
          stillHealing ? "" : " (before the round had ended)");
    }
    Arrays.sort(ratios);
    System.out.printf(
        Locale.ROOT,
        "median ratio of p99 %.2f, from %.2f to %.2f%n",
        ratios[pairs / 2],
        ratios[0],
        ratios[pairs - 1]);
  }

  private void fill(int gib) throws Exception {
    node.s3().put("/hot", new byte[0]);
    node.s3().put("/stored", new byte[0]);
    var random = new Random(5);
    var body = new byte[GET_BYTES];
    for (int i = 0; i < OBJECTS; i++) {
      random.nextBytes(body);
      node.s3().put("/hot/" + i, body);
    }
    var large = new byte[STORED_BYTES];
    for (int i = 0; i < gib * 16; i++) {
      random.nextBytes(large);
      node.s3().put("/stored/" + i, large);
    }
  }

  /// Runs one round. A quick scan during its lead time finds the damage and starts the heals.
  private Round loadWithScan(double perSecond, long seconds) throws Exception {
    try (var executor = Executors.newSingleThreadExecutor()) {
      var round = executor.submit(() -> load(perSecond, LEAD_SECONDS, seconds));
      node.scan("Quick");
      return round.get();
    }
  }

  private Round load(double perSecond, long seconds) throws Exception {
    return load(perSecond, 0, seconds);
  }

  /// @param perSecond target rate, or infinity for a closed loop
  /// @param leadSeconds unmeasured time at the start
  private Round load(double perSecond, long leadSeconds, long seconds) throws Exception {
    long begin = System.nanoTime();
    long measureFromNanos = begin + TimeUnit.SECONDS.toNanos(leadSeconds);
    long end = measureFromNanos + TimeUnit.SECONDS.toNanos(seconds);
    double gapNanos = perSecond == Double.POSITIVE_INFINITY ? 0 : CLIENTS * 1e9 / perSecond;
    try (var threads = Executors.newFixedThreadPool(CLIENTS)) {
      var clients =
          IntStream.range(0, CLIENTS)
              .mapToObj(
                  client -> (Callable<List<Sample>>) () -> runClient(client, begin, end, gapNanos))
              .toList();
      var all = new ArrayList<Sample>();
      for (var samples : threads.invokeAll(clients)) {
        samples.get().stream()
            .filter(sample -> sample.due() - measureFromNanos >= 0)
            .forEach(all::add);
      }
      double rate = all.size() * 1e9 / (System.nanoTime() - measureFromNanos);
      return new Round(
          sorted(all, _ -> true), sorted(all, d -> !d.put()), sorted(all, Sample::put), rate);
    }
  }

  private static long[] sorted(List<Sample> all, Predicate<Sample> filter) {
    return all.stream().filter(filter).mapToLong(Sample::nanos).sorted().toArray();
  }

  private List<Sample> runClient(int client, long startNanos, long end, double gapNanos)
      throws Exception {
    var random = new Random(client);
    var samples = new ArrayList<Sample>();
    double due = startNanos + gapNanos * random.nextDouble();
    while (true) {
      long from = gapNanos == 0 ? System.nanoTime() : (long) due;
      if (from >= end) {
        return samples;
      }
      long early = from - System.nanoTime();
      if (early > 0) {
        TimeUnit.NANOSECONDS.sleep(early);
      }
      boolean put = operate(random);
      samples.add(new Sample(System.nanoTime() - from, put, from));
      due += gapNanos;
    }
  }

  /// Runs one operation and returns whether it was a PUT.
  private boolean operate(Random random) throws Exception {
    boolean puts = random.nextInt(10) < PUTS_IN_TEN;
    if (puts) {
      // Reuse keys so that the catalog does not grow with the run time.
      node.s3().put("/hot/put-" + keyCounter.getAndIncrement() % 1000, put);
    } else {
      var actual = node.s3().get("/hot/" + random.nextInt(OBJECTS));
      if (actual.length != GET_BYTES) {
        throw new IllegalStateException(actual.length + " bytes came back");
      }
    }
    return puts;
  }

  /// Deletes the large objects' shards from one origin.
  private int breakOrigin(int origin) throws IOException {
    try (var paths = Files.walk(data.resolve("origins/disk-" + origin + "/objects"))) {
      var shards =
          paths
              .filter(path -> Files.isRegularFile(path))
              .filter(path -> path.toFile().length() > STORED_SHARD_MIN_BYTES)
              .toList();
      for (var shard : shards) {
        Files.delete(shard);
      }
      return shards.size();
    }
  }

  private boolean isHealing() throws Exception {
    return !node.request("GET", "/admin/heal", "").path("active").isEmpty();
  }

  private void awaitHealed() throws Exception {
    // There may be short idle gaps between heals.
    for (int idlePolls = 0; idlePolls < 20; idlePolls++) {
      if (isHealing()) {
        idlePolls = 0;
      }
      TimeUnit.MILLISECONDS.sleep(200);
    }
  }
}
