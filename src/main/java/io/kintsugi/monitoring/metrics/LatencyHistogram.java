package io.kintsugi.monitoring.metrics;

import static java.util.Objects.requireNonNull;

import io.kintsugi.contract.metrics.MetricsContract;
import io.kintsugi.core.Pure;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.SortedMap;
import java.util.TreeMap;

/// Records the distribution of the S3 requests' durations, and derives percentiles from it.
///
/// Percentiles cannot be averaged, but the counts of a histogram can be added across nodes and
/// time. The exported buckets are cumulative, so one request changes most of them. The history
/// instead has a counter for each bucket that holds requests of its own, which is far fewer.
@Pure
final class LatencyHistogram {
  static final String TIMER = "s3_request_duration_seconds";
  static final String COUNTER = "s3_requests_by_duration_total";

  /// The label for a bucket's upper bound.
  static final String BOUND = "max_seconds";

  private static final String EXPORTED = MetricDefinition.PREFIX + TIMER + "_bucket";

  private LatencyHistogram() {}

  /// Converts the exported buckets of the timer to counters by operation. Ignores other samples.
  static List<MetricSample> toCounters(List<MetricSample> buckets) {
    var cumulative = new HashMap<String, SortedMap<Double, Double>>();
    for (var bucket : buckets) {
      if (bucket.name().equals(EXPORTED)) {
        var bound = requireNonNull(bucket.labels().get("le")).replace("+Inf", "Infinity");
        cumulative
            .computeIfAbsent(bucket.labels().getOrDefault("operation", ""), _ -> new TreeMap<>())
            .merge(Double.valueOf(bound), bucket.value(), Double::sum);
      }
    }
    return cumulative.entrySet().stream()
        .<MetricSample>mapMulti((operation, counters) -> {
          double below = 0;
          for (var bucket : operation.getValue().entrySet()) {
            if (bucket.getValue() > below) {
              var labels = Map.of("operation", operation.getKey(), BOUND, "" + bucket.getKey());
              counters.accept(new MetricSample(COUNTER, labels, bucket.getValue() - below));
              below = bucket.getValue();
            }
          }
        })
        .toList();
  }

  /// Returns a percentile in seconds, or NaN without requests. Like Prometheus, it assumes that the
  /// requests of a bucket are spread evenly, and gives the last bucket its lower bound.
  ///
  /// @param counts the requests of each bucket, by upper bound
  static double percentile(SortedMap<Double, Double> counts, int percent) {
    double rank = counts.values().stream().mapToDouble(Double::doubleValue).sum() * percent / 100;
    for (var bucket : counts.entrySet()) {
      double count = bucket.getValue();
      if (count > 0 && rank <= count) {
        double upper = bucket.getKey();
        double lower = lowerBound(upper);
        return Double.isInfinite(upper) ? lower : lower + (upper - lower) * rank / count;
      }
      rank -= count;
    }
    return Double.NaN;
  }

  private static double lowerBound(double upperSeconds) {
    return MetricsContract.S3_DURATION_BUCKETS.stream()
        .mapToDouble(bound -> bound.toNanos() / 1e9)
        .filter(seconds -> seconds < upperSeconds)
        .max()
        .orElse(0);
  }
}
