package io.kintsugi.object.read;

import io.kintsugi.common.OriginRank;
import io.kintsugi.contract.MetricsContract;
import io.kintsugi.contract.MetricsContract.Usage;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.object.support.OriginStateCache;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;

/// Tracks the read latency of each origin and the token budget for hedged reads.
public final class HedgedReadController {
  private static final Duration PERIOD = Duration.ofSeconds(1);

  private static final long LATE_NANOS_MIN = 20_000_000;

  /// Caps the hedge delay relative to other origins, so that a consistently slow origin is still
  /// hedged.
  private static final long SIBLINGS = 3;

  private static final long FRESH_NANOS = 100_000_000;

  private final RuntimeEnvironment env;
  private final OriginStateCache origins;
  private final long slowNanos;
  private final Map<String, ReadLatencyTracker> times = new HashMap<>();
  private final Map<String, Long> counts = new HashMap<>();
  private long siblingsKnown;
  private long siblingsAtNanos;
  private double tokens = HedgeDecision.SAVED_MAX;

  /// @param slowNanos the upper bound of the hedge delay
  public HedgedReadController(RuntimeEnvironment env, OriginStateCache origins, long slowNanos) {
    this.env = env;
    this.origins = origins;
    this.slowNanos = slowNanos;
  }

  public void start() {
    env.every(PERIOD, this::publish);
  }

  private void publish() {
    if (!counts.isEmpty()) {
      env.bus().publish(MetricsContract.USAGE, new Usage("object", Map.copyOf(counts)));
      counts.clear();
    }
  }

  private void count(String what) {
    counts.merge(what, 1L, Long::sum);
  }

  void asked() {
    tokens = Math.min(HedgeDecision.SAVED_MAX, tokens + HedgeDecision.SHARE);
    count("shard_reads_total");
  }

  /// Records the time until a shard's first block arrived or its read was abandoned.
  void took(String originId, long nanos, boolean late) {
    times.computeIfAbsent(originId, _ -> new ReadLatencyTracker()).took(nanos, late, env.nanos());
  }

  /// Returns the time after which a read is late: the origin's p95, capped by the peer limit.
  long lateNanos(String originId) {
    long siblings = siblingsNanos();
    if (siblings == 0) {
      return slowNanos;
    }
    var own = times.get(originId);
    long usual = own == null || !own.isMeasured() ? siblings : Math.min(own.p95Nanos(), siblings);
    return Math.clamp(usual, Math.min(LATE_NANOS_MIN, slowNanos), slowNanos);
  }

  /// Returns three times the median p95 of all origins, or 0 without measurements.
  private long siblingsNanos() {
    long now = env.nanos();
    if (siblingsKnown == 0 || now - siblingsAtNanos > FRESH_NANOS) {
      long[] all =
          times.values().stream()
              .filter(ReadLatencyTracker::isMeasured)
              .mapToLong(ReadLatencyTracker::p95Nanos)
              .sorted()
              .toArray();
      siblingsKnown = all.length == 0 ? 0 : SIBLINGS * all[all.length / 2];
      siblingsAtNanos = now;
    }
    return siblingsKnown;
  }

  /// Returns the origin's rank, demoted if its recent reads were slow.
  OriginRank rank(String originId) {
    var rank = OriginRank.of(origins.find(originId));
    return dawdles(originId) ? rank.dawdling() : rank;
  }

  /// Returns whether the origin was late so often that it should be a last resort.
  boolean dawdles(String originId) {
    var own = times.get(originId);
    return own != null && own.dawdles(env.nanos());
  }

  HedgeDecision decide(int k, int waiting, int asked) {
    var all = origins.ids();
    int ill = (int) all.stream().filter(id -> rank(id).tier() != OriginRank.Tier.HEALTHY).count();
    var hedge = HedgeDecision.decide(k, waiting, asked, ill, all.size(), tokens);
    if (hedge != HedgeDecision.READ_ANOTHER) {
      count("hedges_refused_total{why=\"" + hedge.name() + "\"}");
    }
    return hedge;
  }

  void hedged(int shards) {
    tokens -= shards;
    counts.merge("hedged_reads_total", (long) shards, Long::sum);
  }

  /// Counts reads that replace very slow ones. These do not consume the budget.
  void replaced(int shards) {
    counts.merge("slow_reads_replaced_total", (long) shards, Long::sum);
  }

  void won() {
    count("hedges_won_total");
  }
}
