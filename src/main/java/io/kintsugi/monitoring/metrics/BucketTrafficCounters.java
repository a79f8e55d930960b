package io.kintsugi.monitoring.metrics;

import io.kintsugi.contract.metrics.MetricsContract.BucketTraffic;
import io.kintsugi.core.Pure;
import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/// Counts the traffic of the [SeriesStore#MAX_BUCKETS] busiest buckets and trees.
///
/// A bucket's score is its number of requests, halved by each [#decay]. To take another's place it
/// needs about twice the score, so that series are stable when many buckets are equally busy.
@Pure
final class BucketTrafficCounters {
  /// Bounds the names that may be those of new buckets. A successful request doubles the limit, so
  /// invented names cannot use it up.
  private static final int MAX_UNKNOWN_NAMES = 5_000;

  private final Map<String, Long> scores = new HashMap<>();

  /// Holds the totals of the selected buckets, and what the others had since the last selection.
  private final Map<String, BucketTraffic> totals = new HashMap<>();

  private Set<String> selected = Set.of();

  void add(String bucket, BucketTraffic traffic) {
    boolean exists = scores.computeIfPresent(bucket, (_, sum) -> sum + traffic.requests()) != null;
    boolean succeeded = traffic.requests() > traffic.clientErrors() + traffic.serverErrors();
    if (exists || totals.size() < (succeeded ? 2 : 1) * MAX_UNKNOWN_NAMES) {
      totals.merge(bucket, traffic, BucketTraffic::plus);
    }
  }

  /// Selects the busiest of the buckets that exist, and forgets all other names.
  void select(Set<String> existing) {
    scores.keySet().retainAll(existing);
    existing.forEach(name -> scores.putIfAbsent(name, totalOf(name).requests()));
    selected =
        scores.entrySet().stream()
            .sorted(Comparator.comparingLong(this::rankOf).reversed())
            .limit(SeriesStore.MAX_BUCKETS)
            .map(Map.Entry::getKey)
            .collect(Collectors.toSet());
    totals.keySet().retainAll(selected);
  }

  private long rankOf(Map.Entry<String, Long> score) {
    return selected.contains(score.getKey()) ? (2 * score.getValue()) + 1 : score.getValue();
  }

  void decay() {
    scores.replaceAll((_, score) -> score / 2);
  }

  private BucketTraffic totalOf(String bucket) {
    return totals.getOrDefault(bucket, BucketTraffic.ZERO);
  }

  Map<String, BucketTraffic> snapshot() {
    return selected.stream().collect(Collectors.toMap(name -> name, this::totalOf));
  }
}
