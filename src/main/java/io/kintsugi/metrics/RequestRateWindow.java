package io.kintsugi.metrics;

import io.kintsugi.contract.MetricsContract.Usage;
import io.kintsugi.contract.NodeSnapshot.MetricGroup;
import io.kintsugi.core.Pure;
import java.util.HashMap;
import java.util.TreeMap;

/// Derives the request rate, error rate and mean latency of the last minute from the counters that
/// the REST and S3 gateways publish.
@Pure
final class RequestRateWindow {
  private static final long WINDOW_SECONDS = 60;

  private record Counts(long requests, long serverErrors, long millis) {
    static final Counts NONE = new Counts(0, 0, 0);

    Counts plus(Counts other) {
      return new Counts(
          requests + other.requests, serverErrors + other.serverErrors, millis + other.millis);
    }
  }

  private final TreeMap<Long, Counts> bySecond = new TreeMap<>();
  private long totalRequests;

  /// Records an event that arrived at `second` on a monotonic clock.
  void add(Usage usage, long second) {
    if (!usage.source().equals("rest") && !usage.source().equals("s3")) {
      return;
    }
    usage
        .increments()
        .forEach((series, increment) -> {
          if (series.startsWith("requests_total{")) {
            totalRequests += increment;
            bySecond.merge(
                second,
                new Counts(increment, series.contains("\"5xx\"") ? increment : 0, 0),
                Counts::plus);
          } else if (series.startsWith("request_duration_millis_total{")) {
            bySecond.merge(second, new Counts(0, 0, increment), Counts::plus);
          }
        });
    expire(second);
  }

  MetricGroup summarize(long second) {
    expire(second);
    var recent = bySecond.values().stream().reduce(Counts.NONE, Counts::plus);
    var values = new HashMap<String, Double>();
    values.put("total_requests", (double) totalRequests);
    values.put("requests_per_second", recent.requests() / (double) WINDOW_SECONDS);
    if (recent.requests() > 0) {
      values.put("error_rate", recent.serverErrors() / (double) recent.requests());
      values.put("avg_latency_ms", recent.millis() / (double) recent.requests());
    }
    return MetricGroup.present(values);
  }

  private void expire(long second) {
    bySecond.headMap(second - WINDOW_SECONDS, true).clear();
  }
}
