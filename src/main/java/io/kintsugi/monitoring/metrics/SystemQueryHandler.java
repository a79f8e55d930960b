package io.kintsugi.monitoring.metrics;

import io.kintsugi.contract.analytics.AnalyticsContract.LatestSamples;
import io.kintsugi.contract.metrics.MetricsContract.MetricValue;
import io.kintsugi.contract.metrics.MetricsContract.MetricValues;
import io.kintsugi.contract.metrics.MetricsContract.QueryMetrics;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;

/// Answers `GET /metrics/system` with the built-in metrics, followed by those that users store.
final class SystemQueryHandler {
  private final Function<QueryMetrics, Future<MetricValues>> builtIn;
  private final UserMetrics userMetrics;
  private final Supplier<Predicate<String>> takenNames;

  /// @param takenNames matches the built-in names of the series history, such as condition gauges
  SystemQueryHandler(
      Function<QueryMetrics, Future<MetricValues>> builtIn,
      UserMetrics userMetrics,
      Supplier<Predicate<String>> takenNames) {
    this.takenNames = takenNames;
    this.builtIn = builtIn;
    this.userMetrics = userMetrics;
  }

  Future<MetricValues> query(QueryMetrics query) {
    var builtInNames = query.metrics().stream().filter(SystemQueryHandler::isBuiltIn).toList();
    var userNames = query.metrics().stream().filter(name -> !isBuiltIn(name)).toList();
    var own = builtIn.apply(new QueryMetrics(query.periodMillis(), builtInNames));
    if (userNames.isEmpty() && !builtInNames.isEmpty()) {
      return own;
    }
    boolean onlyUser = builtInNames.isEmpty() && !userNames.isEmpty();
    return userMetrics
        .latest(userNames, query.periodMillis())
        .compose(latest -> requireKnown(userNames, latest).map(latest))
        .compose(latest ->
            own.map(result -> {
              var values = new ArrayList<>(onlyUser ? List.of() : result.metrics());
              values.addAll(toValues(latest));
              return new MetricValues(result.start(), result.end(), values);
            }));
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
      throw KintsugiException.of(
          FailureCode.UNAVAILABLE,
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
              : Future.failedFuture(MetricsResponseBuilder.unknownNames(unknown));
        });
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
