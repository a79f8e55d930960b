package io.kintsugi.metrics;

import io.kintsugi.contract.analytics.AnalyticsContract;
import io.kintsugi.contract.analytics.AnalyticsContract.AggregateQuery;
import io.kintsugi.contract.analytics.AnalyticsContract.GroupSummary;
import io.kintsugi.contract.analytics.AnalyticsContract.SampleFilter;
import io.kintsugi.contract.analytics.AnalyticsContract.WindowSummary;
import io.kintsugi.core.RuntimeEnvironment;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.MultiGauge;
import io.micrometer.core.instrument.Tags;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/// Estimates when each origin will be full, from a least-squares line through its hourly usage in
/// the last week.
final class FillForecast {
  static final String METRIC = "origin_full_in_seconds";

  /// Reported for an origin that does not grow, so that an alert about it resolves.
  static final double HORIZON_SECONDS = (double) Duration.ofDays(365).toSeconds();

  private static final long HOUR_MILLIS = Duration.ofHours(1).toMillis();
  private static final long PERIOD_MILLIS = Duration.ofDays(7).toMillis();

  /// With less history, one large upload would look like a trend.
  private static final int MIN_HOURS = 12;

  private final RuntimeEnvironment env;
  private final MultiGauge gauge;

  FillForecast(RuntimeEnvironment env, MeterRegistry registry) {
    this.env = env;
    gauge =
        MultiGauge.builder(MetricDefinition.PREFIX + METRIC)
            .description("Estimated time until the origin is full, at most a year")
            .register(registry);
  }

  /// Without complete history, there is no forecast.
  void refresh() {
    long now = env.clock().millis();
    var filter =
        SampleFilter.of(
            AnalyticsContract.SYSTEM_PREFIX + "origin_used_ratio",
            now - PERIOD_MILLIS,
            now,
            Map.of());
    env.bus()
        .request(
            AnalyticsContract.AGGREGATE,
            new AggregateQuery(filter, List.of("origin"), HOUR_MILLIS, HOUR_MILLIS, false))
        .map(result -> result.partial() ? List.<GroupSummary>of() : result.aggregates().groups())
        .otherwise(List.of())
        .onSuccess(origins -> {
          var rows = new ArrayList<MultiGauge.Row<?>>();
          for (var origin : origins) {
            var hours = origin.windows();
            if (hours.size() >= MIN_HOURS && hours.getLast().endMillis() > now - HOUR_MILLIS) {
              rows.add(
                  MultiGauge.Row.of(
                      Tags.of("origin", origin.labels().getOrDefault("origin", "")),
                      secondsUntilFull(hours)));
            }
          }
          gauge.register(rows, true);
        });
  }

  static double secondsUntilFull(List<WindowSummary> usage) {
    double meanTime = usage.stream().mapToLong(WindowSummary::startMillis).average().orElseThrow();
    double covariance = 0;
    double variance = 0;
    for (var hour : usage) {
      double seconds = (hour.startMillis() - meanTime) / 1_000;
      covariance += seconds * hour.summary().average();
      variance += seconds * seconds;
    }
    double free = Math.max(0, 1 - usage.getLast().summary().average());
    return covariance > 0
        ? Math.min(HORIZON_SECONDS, free * variance / covariance)
        : HORIZON_SECONDS;
  }
}
