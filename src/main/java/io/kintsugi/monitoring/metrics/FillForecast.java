package io.kintsugi.monitoring.metrics;

import io.kintsugi.contract.analytics.AnalyticsContract;
import io.kintsugi.contract.analytics.AnalyticsContract.AggregateQuery;
import io.kintsugi.contract.analytics.AnalyticsContract.GroupSummary;
import io.kintsugi.contract.analytics.AnalyticsContract.SampleFilter;
import io.kintsugi.contract.analytics.AnalyticsContract.WindowSummary;
import io.kintsugi.core.RuntimeEnvironment;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.MultiGauge;
import io.micrometer.core.instrument.Tags;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/// Estimates when each origin, the pool in each layout, or each node's data directory will be full,
/// from a least-squares line through its hourly usage in the last week.
final class FillForecast {
  /// What is forecast. Its metrics start with the name, and its series are distinguished by
  /// `label`.
  enum Subject {
    ORIGIN("origin"),
    POOL("layout"),
    NODE("node");

    private final String label;

    Subject(String label) {
      this.label = label;
    }

    String metric() {
      return prefix() + "_full_in_seconds";
    }

    private String history() {
      return prefix() + (this == NODE ? "_free_bytes" : "_used_ratio");
    }

    private double free(WindowSummary hour) {
      return this == NODE ? hour.summary().average() : 1 - hour.summary().average();
    }

    private String prefix() {
      return name().toLowerCase(Locale.ROOT);
    }
  }

  /// Reported if the usage does not grow, so that an alert about it resolves.
  static final double HORIZON_SECONDS = (double) Duration.ofDays(365).toSeconds();

  private static final long HOUR_MILLIS = Duration.ofHours(1).toMillis();
  private static final long PERIOD_MILLIS = Duration.ofDays(7).toMillis();

  /// With less history, one large upload would look like a trend.
  private static final int MIN_HOURS = 12;

  private final RuntimeEnvironment env;
  private final Subject subject;
  private final MultiGauge gauge;
  private int consecutiveFailures;
  private Map<String, Long> latest = Map.of();

  FillForecast(RuntimeEnvironment env, MeterRegistry registry, Subject subject) {
    this.subject = subject;
    this.env = env;
    gauge =
        MultiGauge.builder(MetricDefinition.PREFIX + subject.metric())
            .description(
                "Estimated time until the " + subject.prefix() + " is full, at most a year")
            .register(registry);
  }

  /// Without complete history, there is no forecast. Returns false if that happens repeatedly.
  Future<Boolean> refresh() {
    long now = env.clock().millis();
    var filter =
        SampleFilter.of(
            AnalyticsContract.SYSTEM_PREFIX + subject.history(),
            now - PERIOD_MILLIS,
            now,
            Map.of());
    return env.bus()
        .request(
            AnalyticsContract.AGGREGATE,
            new AggregateQuery(filter, List.of(subject.label), HOUR_MILLIS, HOUR_MILLIS, false))
        .andThen(result -> {
          boolean complete = result.succeeded() && !result.result().partial();
          consecutiveFailures = complete ? 0 : consecutiveFailures + 1;
        })
        .map(result -> result.partial() ? List.<GroupSummary>of() : result.aggregates().groups())
        .otherwise(List.of())
        .map(groups -> {
          var rows = new ArrayList<MultiGauge.Row<?>>();
          var secondsByLabel = new HashMap<String, Long>();
          for (var group : groups) {
            var hours = group.windows();
            if (hours.size() >= MIN_HOURS && hours.getLast().endMillis() > now - HOUR_MILLIS) {
              var label = group.labels().getOrDefault(subject.label, "");
              double seconds = secondsUntilFull(subject, hours);
              rows.add(MultiGauge.Row.of(Tags.of(subject.label, label), seconds));
              secondsByLabel.put(label, Math.round(seconds));
            }
          }
          gauge.register(rows, true);
          latest = secondsByLabel;
          return consecutiveFailures < 2;
        });
  }

  /// Returns the seconds until full as of the last refresh, by the subject's label.
  Map<String, Long> latest() {
    return latest;
  }

  static double secondsUntilFull(Subject subject, List<WindowSummary> usage) {
    double meanTime = usage.stream().mapToLong(WindowSummary::startMillis).average().orElseThrow();
    double covariance = 0;
    double variance = 0;
    for (var hour : usage) {
      double seconds = (hour.startMillis() - meanTime) / 1_000;
      covariance -= seconds * subject.free(hour);
      variance += seconds * seconds;
    }
    double free = Math.max(0, subject.free(usage.getLast()));
    return covariance > 0
        ? Math.min(HORIZON_SECONDS, free * variance / covariance)
        : HORIZON_SECONDS;
  }
}
