package io.kintsugi.monitoring.metrics;

import io.kintsugi.contract.metrics.MetricsContract;
import io.kintsugi.contract.metrics.NodeSnapshot.MetricGroup;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Timer;
import java.util.HashMap;
import java.util.TreeMap;
import java.util.concurrent.TimeUnit;

/// Derives the request rate, error rate and mean latency of the last minute from the timers of the
/// REST and S3 gateways. Times are seconds on a monotonic clock.
final class RequestRateWindow {
  private static final long WINDOW_SECONDS = 60;

  private record Totals(long requests, long serverErrors, double millis) {
    Totals plus(Timer timer, String statusLabel) {
      long count = timer.count();
      var status = timer.getId().getTag(statusLabel);
      return new Totals(
          requests + count,
          serverErrors + (status != null && status.startsWith("5") ? count : 0),
          millis + timer.totalTime(TimeUnit.MILLISECONDS));
    }
  }

  private final MeterRegistry registry;
  private final TreeMap<Long, Totals> bySecond = new TreeMap<>();

  RequestRateWindow(MeterRegistry registry, long second) {
    this.registry = registry;
    sample(second);
  }

  /// Remembers the current totals, and forgets those before the last sample that is a minute old.
  void sample(long second) {
    bySecond.putIfAbsent(second, read());
    var baseline = bySecond.floorKey(second - WINDOW_SECONDS);
    if (baseline != null) {
      bySecond.headMap(baseline).clear();
    }
  }

  private Totals read() {
    var totals = new Totals(0, 0, 0);
    for (var timer : registry.find(MetricsContract.S3_REQUEST_TIMER).timers()) {
      totals = totals.plus(timer, "status");
    }
    for (var timer :
        registry.find("vertx.http.server.response.time").tag("server_name", "rest").timers()) {
      totals = totals.plus(timer, "code");
    }
    return totals;
  }

  MetricGroup summarize(long second) {
    sample(second);
    var before = bySecond.firstEntry().getValue();
    var now = read();
    double seconds = (double) Math.max(WINDOW_SECONDS, second - bySecond.firstKey());
    double requests = (double) (now.requests() - before.requests());
    var values = new HashMap<String, Double>();
    values.put("total_requests", (double) now.requests());
    values.put("requests_per_second", requests / seconds);
    if (requests > 0) {
      values.put("error_rate", (now.serverErrors() - before.serverErrors()) / requests);
      values.put("avg_latency_ms", (now.millis() - before.millis()) / requests);
    }
    return MetricGroup.present(values);
  }
}
