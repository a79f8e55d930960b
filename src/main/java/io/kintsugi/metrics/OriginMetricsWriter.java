package io.kintsugi.metrics;

import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.Pure;
import java.util.Collection;
import java.util.Map;
import java.util.function.ToDoubleFunction;

/// The figures that each origin has for itself.
@Pure
final class OriginMetricsWriter {
  private static final double MILLIS_PER_SECOND = 1_000;

  private OriginMetricsWriter() {}

  /// Some servers do not tell how much room there is, and nobody knows before the first look.
  static boolean tellsRoom(OriginState origin) {
    return origin.totalBytes() > 0 && origin.totalBytes() < Long.MAX_VALUE;
  }

  static void write(PrometheusTextWriter text, Collection<OriginState> origins) {
    each(
        text,
        origins,
        "origin_healthy",
        "1 if the origin is healthy and its marker is ours",
        o -> o.health().equals("healthy") && o.marker().equals("ours") ? 1 : 0);
    each(
        text,
        origins,
        "origin_writable",
        "1 if the origin can be written",
        o -> o.writable() ? 1 : 0);
    var told = origins.stream().filter(OriginMetricsWriter::tellsRoom).toList();
    each(text, told, "origin_capacity_bytes", "Size of the origin", OriginState::totalBytes);
    each(text, told, "origin_free_bytes", "Free space of the origin", OriginState::freeBytes);
    each(
        text,
        origins,
        "origin_latency_p50_seconds",
        "Median time of the last operations",
        o -> o.latencyP50Millis() / MILLIS_PER_SECOND);
    each(
        text,
        origins,
        "origin_latency_p99_seconds",
        "99th percentile of the time of the last operations",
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
          Map.of("origin", origin.id(), "kind", origin.kind()), value.applyAsDouble(origin));
    }
  }
}
