package io.kintsugi.storage.tree.write;

import io.kintsugi.common.job.IdlePacer;
import io.kintsugi.contract.metrics.MetricsContract;
import io.kintsugi.core.RuntimeEnvironment;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;

/// Counts writes and deletes in trees.
public final class TreeWriteMetrics {
  private static final Duration PERIOD = Duration.ofSeconds(1);

  private final RuntimeEnvironment env;
  private Map<String, Long> counts = new HashMap<>();

  public TreeWriteMetrics(RuntimeEnvironment env) {
    this.env = env;
    new IdlePacer(env).every(PERIOD, this::publish);
  }

  void recordWrite(long bytes) {
    add("writes_total", 1);
    add("written_bytes_total", bytes);
  }

  void recordFailure() {
    add("writes_failed_total", 1);
  }

  void recordDelete() {
    add("deletes_total", 1);
  }

  /// Counts an intent that was applied to a previously unreachable origin.
  void recordReplay() {
    add("places_caught_up_total", 1);
  }

  private void add(String name, long increment) {
    counts.merge(name, increment, Long::sum);
  }

  private void publish() {
    if (!counts.isEmpty()) {
      var snapshot = counts;
      counts = new HashMap<>();
      env.bus().publish(MetricsContract.USAGE_COUNTED, new MetricsContract.Usage("tree", snapshot));
    }
  }
}
