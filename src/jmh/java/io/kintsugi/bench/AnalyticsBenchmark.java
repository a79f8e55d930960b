package io.kintsugi.bench;

import static org.awaitility.Awaitility.await;

import io.kintsugi.contract.analytics.AnalyticsContract;
import io.kintsugi.contract.analytics.AnalyticsContract.AggregateQuery;
import io.kintsugi.contract.analytics.AnalyticsContract.Ingest;
import io.kintsugi.contract.analytics.AnalyticsContract.ListWorkers;
import io.kintsugi.contract.analytics.AnalyticsContract.Sample;
import io.kintsugi.contract.analytics.AnalyticsContract.SampleFilter;
import io.kintsugi.testing.InProcessCluster;
import io.kintsugi.testing.TestBusClient;
import io.kintsugi.testing.TestVerticles;
import io.vertx.core.Vertx;
import io.vertx.core.json.JsonObject;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.DriverManager;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.stream.IntStream;
import org.duckdb.DuckDBConnection;

/// Compares analytics with bare DuckDB: batched ingest with one and three replicas, and p95 by
/// host.
///
/// Batches enter at the control's bus call, without HTTP. The replicas share this JVM and one disk.
/// Arguments: the number of samples, by default 10 million.
public final class AnalyticsBenchmark {
  private static final int BATCH_SAMPLES = 10_000;
  private static final int BATCHES_IN_FLIGHT = 4;
  private static final int QUERY_ROUNDS = 5;
  private static final List<Map<String, String>> HOSTS =
      IntStream.range(0, 50).mapToObj(i -> Map.of("host", "host-" + i)).toList();

  private record Result(double samplesPerSecond, double queryMillis) {}

  private AnalyticsBenchmark() {}

  public static void main(String[] args) throws Exception {
    int batches =
        Math.ceilDiv(args.length > 0 ? Integer.parseInt(args[0]) : 10_000_000, BATCH_SAMPLES);
    var directory = Files.createTempDirectory(Path.of("target"), "analytics-bench");
    try {
      var bare = bare(directory.resolve("bare.duckdb"), batches);
      print("bare DuckDB", bare, bare);
      print("1 replica", replicated(directory.resolve("one"), 1, batches), bare);
      print("3 replicas", replicated(directory.resolve("three"), 3, batches), bare);
    } finally {
      try (var files = Files.walk(directory)) {
        files.sorted(Comparator.reverseOrder()).forEach(file -> file.toFile().delete());
      }
    }
  }

  private static void print(String name, Result result, Result bare) {
    System.out.printf(
        "%-12s ingest %,10.0f samples/s (%.2fx)   p95 by host %6.0f ms (%.2fx)%n",
        name,
        result.samplesPerSecond(),
        result.samplesPerSecond() / bare.samplesPerSecond(),
        result.queryMillis(),
        result.queryMillis() / bare.queryMillis());
  }

  private static List<Sample> batch(int index) {
    var random = new Random(index);
    return IntStream.range(0, BATCH_SAMPLES)
        .mapToObj(i ->
            new Sample(
                "latency",
                Math.exp(random.nextGaussian()),
                (long) index * BATCH_SAMPLES + i,
                HOSTS.get(i % HOSTS.size())))
        .toList();
  }

  private static Result bare(Path file, int batches) throws Exception {
    try (var database = (DuckDBConnection) DriverManager.getConnection("jdbc:duckdb:" + file);
        var sql = database.createStatement()) {
      sql.execute("CREATE TABLE samples (metric INTEGER, host VARCHAR, ts BIGINT, value DOUBLE)");
      long start = System.nanoTime();
      try (var rows = database.createAppender("main", "samples")) {
        for (int i = 0; i < batches; i++) {
          for (var sample : batch(i)) {
            rows.beginRow().append(1).append(sample.tags().get("host"));
            rows.append(sample.epochMillis()).append(sample.value()).endRow();
          }
          rows.flush();
        }
      }
      return finish(
          start,
          batches,
          () -> sql.execute("SELECT host, quantile_disc(value, 0.95) FROM samples GROUP BY host"));
    }
  }

  private static Result replicated(Path directory, int workers, int batches) throws Exception {
    try (var cluster = new InProcessCluster()) {
      var nodes = new ArrayList<Vertx>();
      for (int id = 1; id <= workers; id++) {

        nodes.add(cluster.addNode("worker-" + id));
        if (id == 1) {
          nodes
              .getFirst()
              .deployVerticle(TestVerticles.control("worker-1", directory.resolve("founder")))
              .await();
        }
        nodes
            .getLast()
            .deployVerticle(
                TestVerticles.worker("worker-" + id, directory.resolve("" + id), new JsonObject()))
            .await();
      }
      var client = TestBusClient.deploy(nodes.getFirst());
      await()
          .atMost(Duration.ofMinutes(2))
          .during(Duration.ofSeconds(3))
          .until(() ->
              client.request(AnalyticsContract.LIST_WORKERS, new ListWorkers()).live().stream()
                      .flatMap(worker -> worker.replicas().stream())
                      .filter(replica -> replica.leads() && replica.members().size() == workers)
                      .count()
                  == AnalyticsContract.PARTITIONS);
      long start = System.nanoTime();
      try (var senders = Executors.newFixedThreadPool(BATCHES_IN_FLIGHT)) {
        IntStream.range(0, batches)
            .mapToObj(i ->
                CompletableFuture.runAsync(
                    () -> client.request(AnalyticsContract.INGEST, new Ingest("" + i, batch(i))),
                    senders))
            .toList()
            .forEach(CompletableFuture::join);
      }
      var query =
          new AggregateQuery(
              SampleFilter.of("latency", 0, Long.MAX_VALUE, Map.of()), List.of("host"), 0, 0, true);
      return finish(start, batches, () -> client.request(AnalyticsContract.AGGREGATE, query));
    }
  }

  /// Ends the ingest measurement and takes the median time of the query.
  private static Result finish(long startNanos, int batches, Callable<?> query) throws Exception {
    double samplesPerSecond = 1e9 * batches * BATCH_SAMPLES / (System.nanoTime() - startNanos);
    var millis = new double[QUERY_ROUNDS];
    for (int round = 0; round < QUERY_ROUNDS; round++) {
      long start = System.nanoTime();
      query.call();
      millis[round] = (System.nanoTime() - start) / 1e6;
    }
    Arrays.sort(millis);
    return new Result(samplesPerSecond, millis[QUERY_ROUNDS / 2]);
  }
}
