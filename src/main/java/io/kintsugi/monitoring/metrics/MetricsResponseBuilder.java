package io.kintsugi.monitoring.metrics;

import io.kintsugi.contract.metrics.MetricsContract.MetricValue;
import io.kintsugi.contract.metrics.MetricsContract.MetricValues;
import io.kintsugi.contract.metrics.MetricsContract.QueryMetrics;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;

/// Evaluates a metrics query against the current values and the [MetricsHistory].
@Pure
final class MetricsResponseBuilder {
  private MetricsResponseBuilder() {}

  static MetricValues build(
      QueryMetrics query, double[] currentValues, MetricsHistory history, Instant end) {
    long retentionMillis = MetricsHistory.RETENTION.toMillis();
    if (query.periodMillis() < 1 || query.periodMillis() > retentionMillis) {
      throw invalid("period", "must be from 1ms to 400d, the metrics retention period");
    }
    var start = end.minus(Duration.ofMillis(query.periodMillis()));
    var values = new ArrayList<MetricValue>();
    for (var metric : resolveNames(query.metrics())) {
      double latest = currentValues[metric.slot()];
      if (Double.isNaN(latest)) {
        continue;
      }
      double value =
          switch (metric.kind()) {
            case GAUGE ->
                metric == MetricDefinition.HEAL_SUCCESS_RATE
                    ? healSuccessRate(currentValues, history, start)
                    : latest;
            case COUNTER -> history.increase(metric, start, latest);
          };
      values.add(new MetricValue(metric.metricName(), value, metric.unit(), metric.labels()));
    }
    return new MetricValues(start, end, values);
  }

  /// Covers only the queried period, because a lifetime rate would hide recent failures.
  private static double healSuccessRate(
      double[] currentValues, MetricsHistory history, Instant start) {
    double healed =
        history.increase(
            MetricDefinition.HEALS_COMPLETED,
            start,
            currentValues[MetricDefinition.HEALS_COMPLETED.slot()]);
    double failed =
        history.increase(
            MetricDefinition.HEALS_FAILED,
            start,
            currentValues[MetricDefinition.HEALS_FAILED.slot()]);
    return healed + failed == 0 ? 1 : healed / (healed + failed);
  }

  private static Iterable<MetricDefinition> resolveNames(List<String> names) {
    if (names.isEmpty()) {
      return Arrays.asList(MetricDefinition.values());
    }
    var selected = new LinkedHashSet<MetricDefinition>();
    var unknown = new ArrayList<String>();
    for (var name : names) {
      MetricDefinition.findByName(name).ifPresentOrElse(selected::addAll, () -> unknown.add(name));
    }
    if (unknown.isEmpty()) {
      return selected;
    }
    throw unknownNames(unknown);
  }

  static KintsugiException unknownNames(List<String> unknown) {
    return invalid(
        "metrics",
        "contains unknown names: "
            + String.join(", ", unknown)
            + "; expected the key of a recent user metric or any of: "
            + String.join(", ", MetricDefinition.names()));
  }

  private static KintsugiException invalid(String field, String message) {
    return new KintsugiException(
        FailureCode.VALIDATION_ERROR, field + " " + message, Map.of(field, message));
  }
}
