package io.kintsugi.monitoring.metrics;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.kintsugi.contract.analytics.Aggregation;
import io.kintsugi.contract.analytics.AnalyticsContract;
import io.kintsugi.contract.analytics.AnalyticsContract.AggregateQuery;
import io.kintsugi.contract.analytics.AnalyticsContract.AggregateResult;
import io.kintsugi.contract.analytics.AnalyticsContract.GroupSummary;
import io.kintsugi.contract.analytics.AnalyticsContract.LatestQuery;
import io.kintsugi.contract.analytics.AnalyticsContract.LatestSamples;
import io.kintsugi.contract.analytics.AnalyticsContract.SampleFilter;
import io.kintsugi.contract.analytics.AnalyticsContract.WindowSummary;
import io.kintsugi.contract.metrics.MetricsContract.QuerySeries;
import io.kintsugi.contract.metrics.MetricsContract.Series;
import io.kintsugi.contract.metrics.MetricsContract.SeriesList;
import io.kintsugi.contract.metrics.MetricsContract.SeriesPoint;
import io.kintsugi.contract.metrics.MetricsContract.SeriesSelector;
import io.kintsugi.contract.metrics.MetricsContract.SeriesValue;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/// Offers the metrics that users store in analytics to queries, charts and alert rules.
final class UserMetrics {
  /// Precedes a key that is also a built-in name. No key contains a colon.
  static final String QUALIFIER = "user:";

  private static final long TIMEOUT_MILLIS = 2_000;
  private static final long STALE_MILLIS = Duration.ofMinutes(5).toMillis();
  private static final int STEPS_PER_WINDOW = 10;
  private static final int MAX_SELECTORS = 1_000;

  private final RuntimeEnvironment env;
  private final Cache<SeriesSelector, List<SeriesValue>> latest =
      Caffeine.newBuilder()
          .maximumSize(MAX_SELECTORS)
          .expireAfterWrite(Duration.ofMinutes(1))
          .build();
  private Set<String> names = Set.of();

  UserMetrics(RuntimeEnvironment env) {
    this.env = env;
  }

  boolean contains(String name) {
    return names.contains(keyOf(name));
  }

  static String keyOf(String name) {
    return name.startsWith(QUALIFIER) ? name.substring(QUALIFIER.length()) : name;
  }

  /// Returns the newest samples in a period that ends now. Never fails: the result is partial if
  /// analytics does not answer, and complete if the node runs without it.
  ///
  /// @param selected names of metrics; empty selects all
  Future<LatestSamples> latest(List<String> selected, long periodMillis) {
    long now = env.clock().millis();
    var keys = selected.stream().map(UserMetrics::keyOf).toList();
    return env.bus()
        .request(
            AnalyticsContract.GET_LATEST_SAMPLES,
            new LatestQuery(keys, now - periodMillis, now + 1))
        .otherwise(cause ->
            new LatestSamples(
                List.of(), 0, !KintsugiException.from(cause).is(FailureCode.UNAVAILABLE)));
  }

  /// Returns the metrics with samples in the last day, or the last known ones if analytics is down.
  Future<Set<String>> refreshNames() {
    var filter =
        SampleFilter.of(
            null, env.clock().millis() - Duration.ofDays(1).toMillis(), Long.MAX_VALUE, Map.of());
    return request(new AggregateQuery(filter, List.of(AnalyticsContract.KEY_LABEL), 0, 0, false))
        .map(result -> {
          var found = new HashSet<>(result.partial() ? names : Set.<String>of());
          result.aggregates().groups().forEach(group -> found.addAll(group.labels().values()));
          names = found;
          return names;
        })
        .otherwise(_ -> names);
  }

  private Future<AggregateResult> request(AggregateQuery query) {
    return env.bus().request(AnalyticsContract.AGGREGATE, query, TIMEOUT_MILLIS);
  }

  private Future<AggregateResult> request(
      String metric, Map<String, String> labels, long periodMillis, int steps) {
    long now = env.clock().millis();
    long step = Math.ceilDiv(periodMillis, steps);
    var filter = SampleFilter.of(keyOf(metric), now - periodMillis, now + 1, labels);
    return request(new AggregateQuery(filter, AggregateQuery.EACH_SERIES, step, step, false));
  }

  Future<SeriesList> query(QuerySeries query) {
    return request(query.metric(), query.labels(), query.periodMillis(), query.maxPoints())
        .map(result -> {
          var groups = result.aggregates().groups();
          return SeriesList.of(
              groups.stream()
                  .map(group -> new Series(group.labels(), points(group.windows(), query.rate())))
                  .toList(),
              result.partial());
        });
  }

  private static List<SeriesPoint> points(List<WindowSummary> windows, boolean rate) {
    var points = new ArrayList<SeriesPoint>();
    for (int i = rate ? 1 : 0; i < windows.size(); i++) {
      var window = windows.get(i);
      double value = rate ? rate(windows.subList(i - 1, i + 1)) : window.summary().average();
      points.add(new SeriesPoint(window.startMillis(), value));
    }
    return points;
  }

  /// Answers from the previous call's result while it refreshes, so that a slow worker does not
  /// delay the other rules. Incomplete data counts as no data.
  Future<List<SeriesValue>> aggregate(SeriesSelector selector) {
    boolean last = selector.aggregation() == Aggregation.LAST;
    var refreshed =
        request(
                selector.metric(),
                selector.labels(),
                last ? STALE_MILLIS : Math.max(1, selector.windowMillis()),
                last ? (int) (STALE_MILLIS / 1_000) : STEPS_PER_WINDOW)
            .map(result ->
                result.aggregates().groups().stream()
                    .map(group ->
                        new SeriesValue(
                            group.labels(), reduce(group, selector.aggregation()), false))
                    .filter(series -> !result.partial() && Double.isFinite(series.value()))
                    .toList())
            .otherwise(List.of())
            .onSuccess(values -> latest.put(selector, values));
    var previous = latest.getIfPresent(selector);
    return previous == null ? refreshed : Future.succeededFuture(previous);
  }

  private static double reduce(GroupSummary series, Aggregation aggregation) {
    return switch (aggregation) {
      case LAST -> series.windows().getLast().summary().average();
      case AVG -> series.summary().average();
      case MIN -> series.summary().min();
      case MAX -> series.summary().max();
      case INCREASE -> increase(series.windows());
      case RATE -> rate(series.windows());
    };
  }

  /// Takes the maximum of each step as a counter's value at its end. NaN without two steps.
  private static double increase(List<WindowSummary> windows) {
    double total = windows.size() < 2 ? Double.NaN : 0;
    for (int i = 1; i < windows.size(); i++) {
      total +=
          SeriesStore.delta(windows.get(i - 1).summary().max(), windows.get(i).summary().max());
    }
    return total;
  }

  private static double rate(List<WindowSummary> windows) {
    return increase(windows)
        * 1_000
        / (windows.getLast().endMillis() - windows.getFirst().endMillis());
  }
}
