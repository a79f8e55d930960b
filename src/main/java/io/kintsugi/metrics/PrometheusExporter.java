package io.kintsugi.metrics;

import static io.kintsugi.metrics.MetricDefinition.PREFIX;

import io.kintsugi.contract.NodeSnapshot.GroupState;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.metrics.collector.HostSampler;
import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.Meter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Tag;
import io.micrometer.core.instrument.Tags;
import io.micrometer.core.instrument.binder.jvm.ClassLoaderMetrics;
import io.micrometer.core.instrument.binder.jvm.JvmGcMetrics;
import io.micrometer.core.instrument.binder.jvm.JvmMemoryMetrics;
import io.micrometer.core.instrument.binder.jvm.JvmThreadMetrics;
import io.micrometer.core.instrument.binder.system.FileDescriptorMetrics;
import io.micrometer.core.instrument.binder.system.ProcessorMetrics;
import io.micrometer.core.instrument.binder.system.UptimeMetrics;
import io.micrometer.core.instrument.config.MeterFilter;
import io.micrometer.prometheusmetrics.PrometheusConfig;
import io.micrometer.prometheusmetrics.PrometheusMeterRegistry;
import io.micrometer.prometheusmetrics.PrometheusNamingConvention;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Owns the node's Micrometer registry and renders it for Prometheus.
///
/// JVM meters and [UsageCounters] stay registered. Meters for polled values are replaced on every
/// scrape, so a series disappears when its value becomes unknown or its origin is removed.
final class PrometheusExporter implements AutoCloseable {
  private static final String TEXT_FORMAT = "text/plain; version=0.0.4";

  /// Micrometer's meters whose names `promtool check metrics` rejects.
  private static final Set<String> UNCONVENTIONAL_NAMES =
      Set.of("system.cpu.count", "process.cpu.time");

  private final PrometheusMeterRegistry registry =
      new PrometheusMeterRegistry(PrometheusConfig.DEFAULT);
  private final JvmGcMetrics gcMetrics = new JvmGcMetrics();
  private final List<HostSampler> samplers = new ArrayList<>();
  private final List<Meter> polledMeters = new ArrayList<>();
  private final MetricsCollector collector;
  private final ConditionCollector conditions;

  PrometheusExporter(MetricsCollector collector, ConditionCollector conditions) {
    this.conditions = conditions;
    this.collector = collector;
    registry
        .config()
        .namingConvention(new VerbatimGaugeNames())
        .meterFilter(MeterFilter.deny(id -> UNCONVENTIONAL_NAMES.contains(id.getName())));
    gcMetrics.bindTo(registry);
    new JvmMemoryMetrics().bindTo(registry);
    new JvmThreadMetrics().bindTo(registry);
    new ClassLoaderMetrics().bindTo(registry);
    new ProcessorMetrics().bindTo(registry);
    new FileDescriptorMetrics().bindTo(registry);
    new UptimeMetrics().bindTo(registry);
  }

  void include(List<HostSampler> hostSamplers) {
    samplers.addAll(hostSamplers);
  }

  MeterRegistry registry() {
    return registry;
  }

  String scrape(Map<String, Boolean> componentHealth) {
    polledMeters.forEach(registry::remove);
    polledMeters.clear();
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
    return registry.scrape(TEXT_FORMAT);
  }

  private static List<Tag> tags(Map<String, String> labels) {
    return labels.entrySet().stream().map(e -> Tag.of(e.getKey(), e.getValue())).toList();
  }

  private void register(MetricDefinition metric) {
    var tags = tags(metric.labels());
    switch (metric.kind()) {
      case GAUGE -> gauge(metric.metricName(), metric.help(), tags, collector.get(metric));
      case COUNTER ->
          polledMeters.add(
              FunctionCounter.builder(PREFIX + metric.metricName(), metric, collector::get)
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
    polledMeters.add(
        Gauge.builder(PREFIX + name, () -> value).description(help).tags(tags).register(registry));
  }

  @Override
  public void close() {
    gcMetrics.close();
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
