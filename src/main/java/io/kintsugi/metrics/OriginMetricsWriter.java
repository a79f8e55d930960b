package io.kintsugi.metrics;

import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.Pure;
import java.util.Collection;
import java.util.Map;
import java.util.function.ToDoubleFunction;

/// Exports per-origin gauges.
@Pure
final class OriginMetricsWriter {
  private static final double MILLIS_PER_SECOND = 1_000;

  private OriginMetricsWriter() {}

  /// Capacity is unknown before the first probe, and some servers never report it.
  static boolean reportsCapacity(OriginState origin) {
    return origin.totalBytes() > 0 && origin.totalBytes() < Long.MAX_VALUE;
  }

  static void write(PrometheusTextWriter text, Collection<OriginState> origins) {
    each(
        text,
        origins,
        "origin_healthy",
        "1 if the origin is healthy and belongs to this cluster",
        o -> o.health() == HealthStatus.HEALTHY && o.owned() ? 1 : 0);
    each(
        text, origins, "origin_writable", "1 if the origin is writable", o -> o.writable() ? 1 : 0);
    var withCapacity = origins.stream().filter(OriginMetricsWriter::reportsCapacity).toList();
    each(
        text,
        withCapacity,
        "origin_capacity_bytes",
        "Capacity of the origin",
        OriginState::totalBytes);
    each(
        text,
        withCapacity,
        "origin_free_bytes",
        "Free space of the origin",
        OriginState::freeBytes);
    each(
        text,
        origins,
        "origin_latency_p50_seconds",
        "Median latency of recent operations",
        o -> o.latencyP50Millis() / MILLIS_PER_SECOND);
    each(
        text,
        origins,
        "origin_latency_p99_seconds",
        "99th percentile latency of recent operations",
        o -> o.latencyP99Millis() / MILLIS_PER_SECOND);
    each(
        text,
        origins,
        "origin_consecutive_failures",
        "Failures since the last success",
        OriginState::consecutiveFailures);
  }

  private static void each(
      PrometheusTextWriter text,
      Collection<OriginState> origins,
      String name,
      String help,
      ToDoubleFunction<OriginState> value) {
    if (origins.isEmpty()) {
      return;
    }
    text.family(MetricDefinition.PREFIX + name, "gauge", help);
    for (var origin : origins) {
      text.sample(
          Map.of("origin", origin.id(), "kind", origin.kind().label()),
          value.applyAsDouble(origin));
    }
  }
}
