package io.kintsugi.monitoring.metrics;

import static io.kintsugi.monitoring.metrics.MetricDefinition.PREFIX;

import io.kintsugi.contract.metrics.NodeSnapshot.GroupState;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.diagnostics.ProcessMeters;
import io.kintsugi.monitoring.metrics.collector.HostSampler;
import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.Meter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tag;
import io.micrometer.core.instrument.Tags;
import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import io.micrometer.prometheusmetrics.PrometheusNamingConvention;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Renders the node's metrics for Prometheus: its own registry, followed by the [ProcessMeters].
///
/// [UsageCounters] stay registered. Meters for polled values are replaced on every scrape, so a
/// series disappears when its value becomes unknown or its origin is removed. A scrape reads those
/// values on the event loop, and registers and renders them on a worker thread.
final class PrometheusExporter implements AutoCloseable {
  private static final String TEXT_FORMAT = "text/plain; version=0.0.4";

  private final Vertx vertx;
  private final PrometheusMeterRegistry registry =
      new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);
  private final List<HostSampler> samplers = new ArrayList<>();
  private final List<Supplier<Meter>> readings = new ArrayList<>();
  private final MetricsCollector collector;
  private final ConditionCollector conditions;

  /// Guarded by `this`.
  private final List<Meter> polledMeters = new ArrayList<>();

  PrometheusExporter(Vertx vertx, MetricsCollector collector, ConditionCollector conditions) {
    this.conditions = conditions;
    this.collector = collector;
    this.vertx = vertx;
    registry.config().namingConvention(new VerbatimGaugeNames());
  }

  void include(List<HostSampler> hostSamplers) {
    samplers.addAll(hostSamplers);
  }

  MeterRegistry registry() {
    return registry;
  }

  Future<String> scrape(Map<String, Boolean> componentHealth) {
    var buckets = collector.bucketSeries();
    return scrapeMeters(componentHealth)
        .compose(text -> vertx.executeBlocking(() -> text + buckets.render(), false))
        .map(Objects::requireNonNull);
  }

  /// Returns the current value of every series.
  Future<List<MetricSample>> sample(RuntimeEnvironment env) {
    var buckets = collector.bucketSeries();
    return scrapeMeters(Map.of())
        .compose(text ->
            env.compute(() -> {
              List<MetricSample> samples = new ArrayList<>(ExpositionParser.parse(text));
              samples.addAll(buckets.sample());
              return samples;
            }));
  }

  private Future<String> scrapeMeters(Map<String, Boolean> componentHealth) {
    readings.clear();
    samplers.forEach(this::register);
    for (var metric : MetricDefinition.values()) {
      if (collector.isKnown(metric)) {
        register(metric);
      }
    }
    collector.origins().forEach(this::register);
    conditions.collect(
        (gauge, labels, value) -> gauge(gauge.metricName(), gauge.help(), tags(labels), value));
    componentHealth.forEach((name, healthy) ->
        gauge(
            "part_healthy",
            "1 if the component is healthy",
            Tags.of("part", name),
            healthy ? 1 : 0));
    var current = List.copyOf(readings);
    return vertx
        .executeBlocking(() -> render(current), false)
        .compose(text -> ProcessMeters.scrape(vertx).map(process -> text + process));
  }

  private synchronized String render(List<Supplier<Meter>> current) {
    polledMeters.forEach(registry::remove);
    polledMeters.clear();
    current.forEach(reading -> polledMeters.add(reading.get()));
    return registry.scrape(TEXT_FORMAT);
  }

  private static List<Tag> tags(Map<String, String> labels) {
    return labels.entrySet().stream().map(e -> Tag.of(e.getKey(), e.getValue())).toList();
  }

  private void register(MetricDefinition metric) {
    var tags = tags(metric.labels());
    double value = collector.get(metric);
    switch (metric.kind()) {
      case GAUGE -> gauge(metric.metricName(), metric.help(), tags, value);
      case COUNTER ->
          readings.add(() ->
              FunctionCounter.builder(PREFIX + metric.metricName(), metric, _ -> value)
                  .description(metric.help())
                  .tags(tags)
                  .register(registry));
    }
  }

  private void register(HostSampler sampler) {
    var state = sampler.state();
    if (state == null) {
      return;
    }
    var tags = Tags.of("collector", sampler.name());
    boolean succeeded = state != GroupState.UNKNOWN;
    gauge("collector_success", "1 if the collector could read its source", tags, succeeded ? 1 : 0);
    if (succeeded) {
      gauge(
          "collector_present",
          "1 if the host has the collector's hardware",
          tags,
          state == GroupState.PRESENT ? 1 : 0);
    }
    sampler
        .values()
        .forEach((metric, value) -> gauge(metric.metricName(), metric.help(), Tags.empty(), value));
  }

  private void register(OriginState origin) {
    var tags = Tags.of("origin", origin.id(), "kind", origin.kind().toString());
    int healthy = MetricsCollector.isHealthy(origin) ? 1 : 0;
    double p50 = origin.latencyP50Millis() / 1000.0;
    double p99 = origin.latencyP99Millis() / 1000.0;
    int failures = origin.consecutiveFailures();
    gauge("origin_healthy", "1 if the origin is healthy and its marker is valid", tags, healthy);
    gauge("origin_writable", "1 if the origin is writable", tags, origin.writable() ? 1 : 0);
    gauge("origin_latency_p50_seconds", "Median latency of recent operations", tags, p50);
    gauge("origin_latency_p99_seconds", "99th percentile latency of recent operations", tags, p99);
    gauge("origin_consecutive_failures", "Failures since the last success", tags, failures);
    if (origin.reportsCapacity()) {
      gauge("origin_capacity_bytes", "Capacity of the origin", tags, origin.totalBytes());
      gauge("origin_free_bytes", "Free space of the origin", tags, origin.freeBytes());
    }
  }

  private void gauge(String name, String help, Iterable<Tag> tags, Number value) {
    readings.add(() ->
        Gauge.builder(PREFIX + name, () -> value).description(help).tags(tags).register(registry));
  }

  @Override
  public void close() {
    registry.close();
  }

  /// Keeps gauge names such as `kintsugi_objects_total`, whose suffix Micrometer would strip.
  private static final class VerbatimGaugeNames extends PrometheusNamingConvention {
    @Override
    public String name(String name, Meter.Type type, @Nullable String baseUnit) {
      boolean verbatim = type == Meter.Type.GAUGE && name.startsWith(PREFIX);
      return verbatim ? name : super.name(name, type, baseUnit);
    }
  }
}
