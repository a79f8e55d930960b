package io.kintsugi.monitoring.metrics;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import io.kintsugi.common.job.IdlePacer;
import io.kintsugi.common.job.PeriodicJob;
import io.kintsugi.common.verticle.FeatureVerticle;
import io.kintsugi.contract.metrics.MetricsContract;
import io.kintsugi.contract.metrics.MetricsContract.ScrapeResult;
import io.kintsugi.contract.model.task.RunState;
import io.kintsugi.contract.model.task.SubsystemStatus;
import io.kintsugi.contract.model.task.TaskKind;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.diagnostics.ProcessMeters;
import io.kintsugi.monitoring.metrics.collector.HostSampler;
import io.vertx.core.Future;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Starts metrics collection and serves Prometheus scrapes and metrics queries on the bus.
public final class MetricsVerticle extends FeatureVerticle<MetricsVerticle.Settings> {
  /// The sources of the metrics, and how often they are read.
  ///
  /// @param catalogDirectory that of the embedded database, if there is one
  public record Settings(
      @JsonUnwrapped HostSampler.Settings host,
      @Nullable Path catalogDirectory,
      long pollMillis,
      long sampleMillis,
      long snapshotMillis,
      long historyMillis) {
    public Settings(HostSampler.Settings host, @Nullable Path catalogDirectory) {
      this(
          host,
          catalogDirectory,
          /* pollMillis= */ 5_000,
          /* sampleMillis= */ 10_000,
          /* snapshotMillis= */ 30_000,
          /* historyMillis= */ 60_000);
    }
  }

  private static final Logger LOG = LoggerFactory.getLogger(MetricsVerticle.class);

  private static final long FINAL_SAMPLE_SECONDS = 1;
  private static final long FINAL_FLUSH_SECONDS = 2;

  private @Nullable PrometheusExporter exporter;
  private Supplier<Future<?>> storeRest = Future::succeededFuture;
  private Future<?> sampling = Future.succeededFuture();

  @Override
  public Future<?> start() {
    var env = createEnvironment();
    var pollInterval = Duration.ofMillis(settings().pollMillis());
    var sampleInterval = Duration.ofMillis(settings().sampleMillis());
    var collector = new MetricsCollector(env, pollInterval);
    var conditions = new ConditionCollector(env, collector, pollInterval);
    var prometheus = new PrometheusExporter(vertx, collector, conditions);
    exporter = prometheus;
    var samplers = HostSampler.startAll(vertx, env, settings().host());
    prometheus.include(samplers);
    new SnapshotCollector(env, collector, samplers, ProcessMeters.registry(vertx))
        .start(Duration.ofMillis(settings().snapshotMillis()));
    var bus = env.bus();
    bus.subscribe(MetricsContract.USAGE_COUNTED, new UsageCounters(prometheus.registry())::add);
    bus.handle(
        MetricsContract.SCRAPE,
        request -> prometheus.scrape(request.componentHealth()).map(ScrapeResult::new));
    var historyInterval = Duration.ofMillis(settings().historyMillis());
    var recorder = new HistoryRecorder(env);

    var userMetrics = new UserMetrics(env);
    var pacer = new IdlePacer(env);
    new PeriodicJob(
            env,
            TaskKind.METRICS_HISTORY,
            () ->
                (pacer.isIdle() ? recorder.flushLazily() : recorder.flush())
                    .onComplete(_ -> userMetrics.refreshNames()))
        .every(historyInterval)
        .start();
    for (var subject : FillForecast.Subject.values()) {
      var forecast = new FillForecast(env, prometheus.registry(), subject);
      if (subject == FillForecast.Subject.POOL) {
        bus.handle(
            MetricsContract.GET_POOL_FORECAST,
            _ -> Future.succeededFuture(new MetricsContract.PoolForecast(forecast.latest())));
      }
      env.every(
          historyInterval.multipliedBy(5),
          () -> forecast.refresh().onSuccess(known -> conditions.onForecast(subject, known)));
    }
    var store = new SeriesStore(env.clock().millis());
    var history = new HistoryQueryHandler(env, store, historyInterval);
    history.register();
    var series = new SeriesRequestHandler(env, conditions, store, history, userMetrics);
    var increases = new CounterIncreases(env, collector, store, recorder);
    var queries =
        new SystemQueryHandler(
            env.clock(), collector, increases, userMetrics, series::builtInNames);
    bus.handle(MetricsContract.QUERY_METRICS, queries::query);
    bus.handle(MetricsContract.STATUS, _ -> Future.succeededFuture(status(env, collector)));
    collector.start();
    conditions.start();
    series.register();
    pacer.every(sampleInterval, () -> sample(env, prometheus, series, recorder));
    storeRest =
        () ->
            sampling
                .transform(_ -> {
                  sample(env, prometheus, series, recorder);
                  return sampling;
                })
                .timeout(FINAL_SAMPLE_SECONDS, TimeUnit.SECONDS)
                .transform(_ -> recorder.flush().timeout(FINAL_FLUSH_SECONDS, TimeUnit.SECONDS));
    var directory = settings().catalogDirectory();
    if (directory != null) {
      collector.pollCatalogFreeSpace(
          () -> vertx.executeBlocking(() -> Files.getFileStore(directory).getUsableSpace()));
    }

    return bus.registered();
  }

  /// Records the exported series. Skips its turn while the previous one is under way, because the
  /// samples must arrive in order.
  private void sample(
      RuntimeEnvironment env,
      PrometheusExporter prometheus,
      SeriesRequestHandler series,
      HistoryRecorder recorder) {
    if (sampling.isComplete()) {
      sampling =
          prometheus
              .sample(env)
              .onSuccess(samples -> {
                long now = env.clock().millis();
                recorder.record(now, series.record(now, samples));
              })
              .onFailure(cause -> LOG.warn("Metrics not sampled", cause));
    }
  }

  private static SubsystemStatus status(RuntimeEnvironment env, MetricsCollector collector) {
    var unavailable = collector.unavailableSources();
    return new SubsystemStatus(
        "metrics",
        RunState.RUNNING,
        env.clock().instant(),
        unavailable.isEmpty()
            ? null
            : "Metrics unavailable from: " + String.join(", ", unavailable));
  }

  /// Takes a last sample, so that the history keeps what was counted since the previous one.
  @Override
  public Future<?> stop() {
    return storeRest
        .get()
        .otherwiseEmpty()
        .andThen(_ -> {
          if (exporter != null) {
            exporter.close();
          }
        });
  }
}
