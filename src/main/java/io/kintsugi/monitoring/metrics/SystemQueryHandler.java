package io.kintsugi.monitoring.metrics;

import io.kintsugi.contract.analytics.AnalyticsContract.LatestSamples;
import io.kintsugi.contract.metrics.MetricsContract.MetricValue;
import io.kintsugi.contract.metrics.MetricsContract.MetricValues;
import io.kintsugi.contract.metrics.MetricsContract.QueryMetrics;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.Future;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import java.util.function.Supplier;

/// Answers `GET /metrics/system` with the built-in metrics, followed by those that users store.
final class SystemQueryHandler {
  private final InstantSource clock;
  private final MetricsCollector collector;
  private final CounterIncreases increases;
  private final UserMetrics userMetrics;
  private final Supplier<Predicate<String>> takenNames;

  /// @param takenNames matches the built-in names of the series history, such as condition gauges
  SystemQueryHandler(
      InstantSource clock,
      MetricsCollector collector,
      CounterIncreases increases,
      UserMetrics userMetrics,
      Supplier<Predicate<String>> takenNames) {
    this.clock = clock;
    this.collector = collector;
    this.increases = increases;
    this.userMetrics = userMetrics;
    this.takenNames = takenNames;
  }

  Future<MetricValues> query(QueryMetrics query) {
    HistoryQueryHandler.requireValidPeriod(query.periodMillis());
    boolean all = query.metrics().isEmpty();
    var own = queryBuiltIn(all ? MetricDefinition.names() : query.metrics(), query.periodMillis());
    var userNames = query.metrics().stream().filter(name -> !isBuiltIn(name)).toList();
    if (!all && userNames.isEmpty()) {
      return own;
    }
    return userMetrics
        .latest(userNames, query.periodMillis())
        .compose(latest -> requireKnown(userNames, latest).map(latest))
        .compose(latest ->
            own.map(result -> {
              var values = new ArrayList<>(result.metrics());
              values.addAll(toValues(latest));
              return new MetricValues(result.start(), result.end(), values);
            }));
  }

  /// Ignores other names, and omits the metrics whose source is unavailable.
  private Future<MetricValues> queryBuiltIn(List<String> names, long periodMillis) {
    var metrics =
        names.stream()
            .flatMap(name -> MetricDefinition.findByName(name).orElse(List.of()).stream())
            .distinct()
            .filter(collector::isKnown)
            .toList();
    var counters = new HashSet<>(metrics);
    counters.removeIf(metric -> metric.kind() != MetricDefinition.Kind.COUNTER);
    if (metrics.contains(MetricDefinition.HEAL_SUCCESS_RATE)) {
      counters.addAll(List.of(MetricDefinition.HEALS_COMPLETED, MetricDefinition.HEALS_FAILED));
    }
    var end = clock.instant();
    return increases
        .since(end.minusMillis(periodMillis), counters)
        .map(totals ->
            new MetricValues(
                totals.start(),
                end,
                metrics.stream()
                    .filter(collector::isKnown)
                    .map(metric -> toValue(metric, totals))
                    .toList()));
  }

  private MetricValue toValue(MetricDefinition metric, CounterIncreases.Totals totals) {
    double value =
        metric.kind() == MetricDefinition.Kind.COUNTER ? totals.of(metric) : collector.get(metric);
    if (metric == MetricDefinition.HEAL_SUCCESS_RATE) {
      // Covers only the period, because a lifetime rate would hide recent failures.
      double healed = totals.of(MetricDefinition.HEALS_COMPLETED);
      double attempts = healed + totals.of(MetricDefinition.HEALS_FAILED);
      value = attempts == 0 ? 1 : healed / attempts;
    }
    return new MetricValue(metric.metricName(), value, metric.unit(), metric.labels());
  }

  private static boolean isBuiltIn(String name) {
    return MetricDefinition.findByName(name).isPresent();
  }

  /// A metric without samples in the period is known if it has some in the last day.
  private Future<?> requireKnown(List<String> names, LatestSamples latest) {
    var found = Set.copyOf(latest.samples().stream().map(sample -> sample.key()).toList());
    var missing = names.stream().filter(name -> !found.contains(UserMetrics.keyOf(name))).toList();
    if (missing.isEmpty()) {
      return Future.succeededFuture();
    }
    if (latest.partial()) {
      throw KintsugiException.unavailable(
          "Cannot look up "
              + String.join(", ", missing)
              + ": analytics is unavailable. Retry shortly.",
          FailureReason.RAFT);
    }
    return userMetrics
        .refreshNames()
        .compose(_ -> {
          var unknown = missing.stream().filter(name -> !userMetrics.contains(name)).toList();
          return unknown.isEmpty()
              ? Future.succeededFuture()
              : Future.failedFuture(unknownNames(unknown));
        });
  }

  private static KintsugiException unknownNames(List<String> names) {
    var problem =
        "contains unknown names: %s; expected the key of a recent user metric or any of: %s"
            .formatted(String.join(", ", names), String.join(", ", MetricDefinition.names()));
    return KintsugiException.of(
        FailureCode.VALIDATION_ERROR, "metrics " + problem, "metrics", problem);
  }

  private List<MetricValue> toValues(LatestSamples latest) {
    var isTaken = takenNames.get();
    var values = new ArrayList<MetricValue>();
    for (var sample : latest.samples()) {
      var key = sample.key();
      boolean taken =
          isBuiltIn(key) || isTaken.test(key) || key.equals(LatestSamples.OMITTED_METRIC);
      values.add(
          new MetricValue(
              taken ? UserMetrics.QUALIFIER + key : key, sample.value(), "", sample.tags()));
    }
    if (latest.omittedSeries() > 0) {
      values.add(
          new MetricValue(
              LatestSamples.OMITTED_METRIC, (double) latest.omittedSeries(), "count", Map.of()));
    }
    return values;
  }
}
