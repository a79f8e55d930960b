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
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;

/// Measures the rate of a full-origin heal under a trickle of requests and under saturating load,
/// and its effect on client p99 latency at half the maximum load. Latency counts from an
/// operation's scheduled start, to avoid coordinated omission.
public final class ForegroundLatencyBenchmark {
  private static final int CLIENTS = 16;
  private static final int OBJECTS = 256;
  private static final int GET_BYTES = 1 << 20;
  private static final int PUT_BYTES = 256 << 10;
  private static final int PUTS_IN_TEN = 3;
  private static final int STORED_BYTES = 64 << 20;
  private static final int STORED_SHARD_MIN_BYTES = 8 << 20;
  private static final double TRICKLE_PER_SECOND = 2;
  private static final double SATURATING = Double.POSITIVE_INFINITY;

  /// Unmeasured time in which the node adjusts to a new load.
  private static final long LEAD_MILLIS = 2_500;

  private final BenchNode node;
  private final Path data;
  private final AtomicLong keyCounter = new AtomicLong();
  private final byte[] put = new byte[PUT_BYTES];

  private ForegroundLatencyBenchmark(BenchNode node, Path data) {
    this.node = node;
    this.data = data;
    new Random(3).nextBytes(put);
  }

  private record Measurement(double seconds, double perSecond, double p99Millis) {}

  private record Sample(long nanos, long due) {}

  /// Arguments: rounds (default 5), seconds per baseline (20), GiB stored (6), `throttle_mbps` (the
  /// node's default), an empty directory.
  public static void main(String[] arguments) throws Exception {
    int rounds = arguments.length > 0 ? Integer.parseInt(arguments[0]) : 5;
    int seconds = arguments.length > 1 ? Integer.parseInt(arguments[1]) : 20;
    int gib = arguments.length > 2 ? Integer.parseInt(arguments[2]) : 6;
    var data =
        arguments.length > 4
            ? Files.createDirectories(Path.of(arguments[4]))
            : Files.createTempDirectory("kintsugi-bench");
    try (var node = BenchNode.start(data)) {
      var benchmark = new ForegroundLatencyBenchmark(node, data);
      if (arguments.length > 3) {
        benchmark.setHealPolicy("throttle_mbps", arguments[3]);
      }
      benchmark.run(rounds, seconds, gib);
    } finally {
      if (arguments.length < 5) {
        BenchNode.remove(data);
      }
    }
  }

  private void run(int rounds, int seconds, int gib) throws Exception {
    fill(gib);
    // Warm up the JIT.
    measureHeal(SATURATING);
    measureBaseline(SATURATING, seconds);
    measureHeal(0);
    double halfLoad = measureBaseline(SATURATING, seconds).perSecond() / 2;
    System.out.printf(Locale.ROOT, "half load: %.0f operations/s%n", halfLoad);
    var trickleRatios = new double[rounds];
    var saturatedRatios = new double[rounds];
    var latencyRatios = new double[rounds];
    for (int round = 0; round < rounds; round++) {
      var idle = measureHeal(0);
      var trickle = measureHeal(TRICKLE_PER_SECOND);
      var saturated = measureHeal(SATURATING);
      var baseline = measureBaseline(halfLoad, seconds);
      var half = measureHeal(halfLoad);
      trickleRatios[round] = idle.seconds() / trickle.seconds();
      saturatedRatios[round] = idle.seconds() / saturated.seconds();
      latencyRatios[round] = half.p99Millis() / baseline.p99Millis();
      System.out.printf(
          Locale.ROOT,
          "heal idle %.1f s, trickle %.1f s, saturated %.1f s, half load %.1f s;"
              + " p99 %.1f -> %.1f ms%n",
          idle.seconds(),
          trickle.seconds(),
          saturated.seconds(),
          half.seconds(),
          baseline.p99Millis(),
          half.p99Millis());
    }
    printMedian("heal rate, trickle / idle (target >= 0.8)", trickleRatios);
    printMedian("heal rate, saturated / idle (target >= 0.2)", saturatedRatios);
    printMedian("client p99 at half load, heal / no heal (target <= 2)", latencyRatios);
  }

  private static void printMedian(String label, double[] ratios) {
    Arrays.sort(ratios);
    System.out.printf(
        Locale.ROOT,
        "%s: %.2f (%.2f to %.2f)%n",
        label,
        ratios[ratios.length / 2],
        ratios[0],
        ratios[ratios.length - 1]);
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

  private Measurement measureBaseline(double perSecond, int seconds) throws Exception {
    return measure(
        perSecond,
        () -> {
          TimeUnit.SECONDS.sleep(seconds);
          return null;
        });
  }

  /// Queues the damage first, so that the scan is not part of the measurement.
  private Measurement measureHeal(double perSecond) throws Exception {
    setHealPolicy("auto_heal_enabled", false);
    breakOrigin();
    node.scan("Quick");
    if (!hasHeals("Queued")) {
      throw new IllegalStateException("The scan queued no heals");
    }
    return measure(
        perSecond,
        () -> {
          setHealPolicy("auto_heal_enabled", true);
          // A task can be claimed or released between two requests.
          while (hasHeals("Running") || hasHeals("Queued") || hasHeals("Running")) {
            TimeUnit.MILLISECONDS.sleep(100);
          }
          return null;
        });
  }

  /// Runs `action` under client load and measures the operations that were due in the meantime.
  private Measurement measure(double perSecond, Callable<?> action) throws Exception {
    var stop = new CountDownLatch(1);
    try (var threads = Executors.newFixedThreadPool(CLIENTS)) {
      var clients =
          IntStream.range(0, perSecond == 0 ? 0 : CLIENTS)
              .mapToObj(client -> threads.submit(() -> runClient(client, perSecond, stop)))
              .toList();
      TimeUnit.MILLISECONDS.sleep(LEAD_MILLIS);
      long startNanos = System.nanoTime();
      try {
        action.call();
      } finally {
        stop.countDown();
      }
      double seconds = (System.nanoTime() - startNanos) / 1e9;
      var samples = new ArrayList<Sample>();
      for (var client : clients) {
        samples.addAll(client.get());
      }
      var nanos =
          samples.stream()
              .filter(sample -> sample.due() >= startNanos)
              .mapToLong(Sample::nanos)
              .sorted()
              .toArray();
      double p99Millis = nanos.length == 0 ? Double.NaN : nanos[nanos.length * 99 / 100] / 1e6;
      return new Measurement(seconds, nanos.length / seconds, p99Millis);
    }
  }

  private List<Sample> runClient(int client, double perSecond, CountDownLatch stop)
      throws Exception {
    var random = new Random(client);
    var samples = new ArrayList<Sample>();
    long gapNanos = (long) (CLIENTS * 1e9 / perSecond);
    long due = System.nanoTime() + gapNanos * client / CLIENTS;
    while (!stop.await(due - System.nanoTime(), TimeUnit.NANOSECONDS)) {
      operate(random);
      samples.add(new Sample(System.nanoTime() - due, due));
      due = gapNanos == 0 ? System.nanoTime() : due + gapNanos;
    }
    return samples;
  }

  private void operate(Random random) throws Exception {
    if (random.nextInt(10) < PUTS_IN_TEN) {
      // Reuse keys so that the catalog does not grow with the run time.
      node.s3().put("/hot/put-" + keyCounter.getAndIncrement() % 1000, put);
    } else {
      var actual = node.s3().get("/hot/" + random.nextInt(OBJECTS));
      if (actual.length != GET_BYTES) {
        throw new IllegalStateException(actual.length + " bytes came back");
      }
    }
  }

  /// Deletes the large objects' shards from one origin.
  private void breakOrigin() throws IOException {
    try (var paths = Files.walk(data.resolve("origins/disk-1/objects"))) {
      var shards =
          paths
              .filter(path -> Files.isRegularFile(path))
              .filter(path -> path.toFile().length() > STORED_SHARD_MIN_BYTES)
              .toList();
      for (var shard : shards) {
        Files.delete(shard);
      }
    }
  }

  private boolean hasHeals(String status) throws Exception {
    return !node.request("GET", "/admin/heal?limit=1&status=" + status, "")
        .path("automatic")
        .isEmpty();
  }

  private void setHealPolicy(String field, Object value) throws Exception {
    node.request("PUT", "/admin/policy/heal", "{\"" + field + "\":" + value + "}");
  }
}
