package io.kintsugi.common.job;

import io.kintsugi.contract.metrics.MetricsContract;
import io.kintsugi.contract.metrics.MetricsContract.BucketTraffic;
import io.kintsugi.contract.metrics.MetricsContract.TrafficByBucket;
import io.kintsugi.contract.metrics.MetricsContract.Usage;
import io.kintsugi.core.RuntimeEnvironment;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.function.BinaryOperator;
import java.util.function.Consumer;

/// Sums increments by name and publishes them a second after the first, so that counting costs no
/// message. Confined to the environment's context.
public final class CounterBatcher<V> {
  private final RuntimeEnvironment env;
  private final BinaryOperator<V> sum;
  private final Consumer<Map<String, V>> publisher;
  private Map<String, V> unpublished = new HashMap<>();

  private CounterBatcher(
      RuntimeEnvironment env, BinaryOperator<V> sum, Consumer<Map<String, V>> publisher) {
    this.env = env;
    this.sum = sum;
    this.publisher = publisher;
  }

  /// Counts by series; see [Usage].
  public static CounterBatcher<Long> forUsage(RuntimeEnvironment env, String source) {
    return new CounterBatcher<>(
        env,
        Long::sum,
        sums -> env.bus().publish(MetricsContract.USAGE_COUNTED, new Usage(source, sums)));
  }

  public static CounterBatcher<BucketTraffic> forBuckets(RuntimeEnvironment env) {
    return new CounterBatcher<>(
        env,
        BucketTraffic::plus,
        sums -> env.bus().publish(MetricsContract.TRAFFIC_COUNTED, new TrafficByBucket(sums)));
  }

  public void add(String name, V increment) {
    if (unpublished.isEmpty()) {
      env.after(Duration.ofSeconds(1), this::publish);
    }
    unpublished.merge(name, increment, sum);
  }

  private void publish() {
    var sums = unpublished;
    unpublished = new HashMap<>();
    publisher.accept(sums);
  }
}
