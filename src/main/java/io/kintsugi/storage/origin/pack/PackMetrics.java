package io.kintsugi.storage.origin.pack;

import io.kintsugi.contract.metrics.MetricsContract;
import io.kintsugi.contract.metrics.MetricsContract.Usage;
import io.kintsugi.core.RuntimeEnvironment;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;

/// Counts the pack writes of one origin and publishes the increments at most once per second.
final class PackMetrics {
  private static final Duration PUBLISH_DELAY = Duration.ofSeconds(1);

  private final RuntimeEnvironment env;
  private final String labels;
  private Map<String, Long> counts = new HashMap<>();

  PackMetrics(RuntimeEnvironment env, String originId) {
    this.env = env;
    labels = "{origin=\"" + originId + "\"}";
  }

  void recordFlush(int records, long bytes) {
    add("pack_flushes_total", 1);
    add("pack_records_total", records);
    add("pack_bytes_total", bytes);
  }

  /// Counts a pack that was abandoned after a failed write or flush.
  void recordFailure() {
    add("pack_failures_total", 1);
  }

  private void add(String name, long increment) {
    if (counts.isEmpty()) {
      env.after(PUBLISH_DELAY, this::publish);
    }
    counts.merge(name + labels, increment, Long::sum);
  }

  private void publish() {
    var snapshot = counts;
    counts = new HashMap<>();
    env.bus().publish(MetricsContract.USAGE_COUNTED, new Usage("origin", snapshot));
  }
}
