package io.kintsugi.metrics;

import io.kintsugi.contract.MetricsContract;
import io.kintsugi.contract.MetricsContract.MetricValues;
import io.kintsugi.contract.MetricsContract.QueryMetrics;
import io.kintsugi.contract.MetricsContract.Scraped;
import io.kintsugi.contract.model.SubsystemStatus;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.VertxEnvironment;
import io.vertx.core.Future;
import io.vertx.core.VerticleBase;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/// Starts metrics collection and serves Prometheus scrapes and metrics queries on the bus.
public final class MetricsVerticle extends VerticleBase {
  private static final long POLL_MILLIS = 5_000;
  private static final long SAMPLE_MILLIS = 10_000;

  private @Nullable JvmMetrics process;

  @Override
  public Future<?> start() {
    var env = VertxEnvironment.of(vertx, config());
    var poll = Duration.ofMillis(config().getLong("pollMillis", POLL_MILLIS));
    var pause = Duration.ofMillis(config().getLong("sampleMillis", SAMPLE_MILLIS));
    var figures = new JvmMetrics();
    process = figures;
    var history =
        new MetricsHistory(
            Math.toIntExact(MetricsHistory.KEPT.dividedBy(Duration.ofMillis(SAMPLE_MILLIS))));
    var collector = new MetricsCollector(env, poll);
    var bus = env.bus();
    bus.handle(
        MetricsContract.SCRAPE,
        _ -> Future.succeededFuture(new Scraped(collector.write().with(figures.text()))));
    bus.handle(MetricsContract.QUERY_METRICS, query -> query(env, collector, history, query));
    bus.handle(MetricsContract.STATUS, _ -> Future.succeededFuture(status(env, collector)));
    collector.start();
    var directory = config().getString("catalogFolder");
    if (directory != null) {
      var path = Path.of(directory);
      collector.watch(() -> vertx.executeBlocking(() -> Files.getFileStore(path).getUsableSpace()));
    }
    env.every(pause, () -> history.add(env.clock().instant(), collector.sample()));
    return bus.registered();
  }

  private static Future<MetricValues> query(
      RuntimeEnvironment env,
      MetricsCollector collector,
      MetricsHistory history,
      QueryMetrics query) {
    return Future.succeededFuture(
        MetricsResponseBuilder.to(query, collector.sample(), history, env.clock().instant()));
  }

  private static SubsystemStatus status(RuntimeEnvironment env, MetricsCollector collector) {
    var silent = collector.silent();
    return new SubsystemStatus(
        "metrics",
        "Running",
        env.clock().instant(),
        silent.isEmpty() ? null : "Metrics unavailable from: " + String.join(", ", silent));
  }

  @Override
  public Future<?> stop() {
    if (process != null) {
      process.close();
    }
    return Future.succeededFuture();
  }
}
