package io.kintsugi.storage.object.read;

import io.kintsugi.common.job.CounterBatcher;
import io.kintsugi.common.placement.OriginRank;
import io.kintsugi.contract.origin.OriginContract.CachedStripe;
import io.kintsugi.contract.origin.OriginContract.ReadCachedStripe;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.storage.object.support.OriginStateCache;
import io.vertx.core.AsyncResult;
import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Tracks the read latency of each origin and the token budget for hedged reads.
public final class HedgedReadController {
  private static final long MIN_HEDGE_DELAY_NANOS = 20_000_000;

  /// Caps the hedge delay relative to other origins, so that a consistently slow origin is still
  /// hedged.
  private static final long PEER_LATENCY_FACTOR = 3;

  private static final long PEER_LIMIT_TTL_NANOS = 100_000_000;

  private final RuntimeEnvironment env;
  private final OriginStateCache origins;
  private final long slowNanos;
  private final Map<String, ReadLatencyTracker> latencies = new HashMap<>();
  private @Nullable CounterBatcher<Long> counters;
  private long cachedPeerLimitNanos;
  private long peerLimitComputedNanos;
  private double tokens = HedgeDecision.MAX_TOKENS;

  /// @param slowNanos the upper bound of the hedge delay
  public HedgedReadController(RuntimeEnvironment env, OriginStateCache origins, long slowNanos) {
    this.env = env;
    this.origins = origins;
    this.slowNanos = slowNanos;
  }

  /// Starts reporting the reads as metrics.
  public void start() {
    counters = CounterBatcher.forUsage(env, "object");
  }

  long slowNanos() {
    return slowNanos;
  }

  private void increment(String metric, long count) {
    if (counters != null) {
      counters.add(metric, count);
    }
  }

  void recordRead() {
    tokens = Math.min(HedgeDecision.MAX_TOKENS, tokens + HedgeDecision.TOKENS_PER_READ);
    increment("shard_reads_total", 1);
  }

  /// Counts a request for cached stripes. One that waited for its disks also shows their latency,
  /// of which the streams would otherwise know nothing when they have to hedge.
  void recordCachedRead(
      ReadCachedStripe request, AsyncResult<CachedStripe> response, long startNanos) {
    if (response.failed()) {
      increment("cached_reads_total{result=\"error\"}", 1);
    } else if (response.result().cells().isEmpty()) {
      increment("cached_reads_total{result=\"miss\"}", 1);
    } else if (response.result().loaded()) {
      increment("cached_reads_total{result=\"loaded\"}", 1);
      for (var cell : request.cells()) {
        recordLatency(cell.location().originId(), env.nanos() - startNanos, false);
      }
    } else {
      increment("cached_reads_total{result=\"hit\"}", 1);
    }
  }

  /// Records the time until a shard's first block arrived or its read was abandoned.
  void recordLatency(String originId, long nanos, boolean late) {
    latencies
        .computeIfAbsent(originId, _ -> new ReadLatencyTracker())
        .recordSample(nanos, late, env.nanos());
  }

  /// Returns the time after which a read is late: the origin's p95, capped by the peer limit.
  long hedgeDelayNanos(String originId) {
    long peerLimit = peerLimitNanos();
    if (peerLimit == 0) {
      return slowNanos;
    }
    var tracker = latencies.get(originId);
    long expectedNanos =
        tracker == null || !tracker.hasEnoughSamples()
            ? peerLimit
            : Math.min(tracker.p95Nanos(), peerLimit);
    return Math.clamp(expectedNanos, Math.min(MIN_HEDGE_DELAY_NANOS, slowNanos), slowNanos);
  }

  /// Returns three times the median p95 of all origins, or 0 without measurements.
  private long peerLimitNanos() {
    long now = env.nanos();
    if (cachedPeerLimitNanos == 0 || now - peerLimitComputedNanos > PEER_LIMIT_TTL_NANOS) {
      long[] p95s =
          latencies.values().stream()
              .filter(ReadLatencyTracker::hasEnoughSamples)
              .mapToLong(ReadLatencyTracker::p95Nanos)
              .sorted()
              .toArray();
      cachedPeerLimitNanos = p95s.length == 0 ? 0 : PEER_LATENCY_FACTOR * p95s[p95s.length / 2];
      peerLimitComputedNanos = now;
    }
    return cachedPeerLimitNanos;
  }

  /// Returns the origin's rank, demoted if its recent reads were slow.
  OriginRank rank(String originId) {
    var rank = OriginRank.of(origins.find(originId));
    return isSlow(originId) ? rank.demoted() : rank;
  }

  /// Returns whether the origin was late so often that it should be a last resort.
  boolean isSlow(String originId) {
    var tracker = latencies.get(originId);
    return tracker != null && tracker.isSlow(env.nanos());
  }

  boolean isStalled(String originId) {
    var origin = origins.find(originId);
    return origin != null && origin.stalled();
  }

  boolean isOnOtherNode(String originId) {
    var origin = origins.find(originId);
    return origin != null && origin.node() != null && !env.node().equals(origin.node());
  }

  /// Returns whether both origins are reached through the same other node of a cluster.
  boolean shareRemoteNode(String originId, String otherOriginId) {
    var first = origins.find(originId);
    var second = origins.find(otherOriginId);
    var node = first == null ? null : first.node();
    return node != null && !node.equals(env.node()) && second != null && node.equals(second.node());
  }

  HedgeDecision decide(int k, int pendingReads, int requestedReads) {
    var originIds = origins.ids();
    int impairedOrigins =
        (int) originIds.stream().filter(id -> rank(id).tier() != OriginRank.Tier.HEALTHY).count();
    var decision =
        HedgeDecision.decide(
            k, pendingReads, requestedReads, impairedOrigins, originIds.size(), tokens);
    if (decision != HedgeDecision.READ_ANOTHER) {
      increment("hedges_refused_total{why=\"" + decision.name() + "\"}", 1);
    }
    return decision;
  }

  void recordHedges(int shards) {
    tokens -= shards;
    increment("hedged_reads_total", shards);
  }

  /// Counts reads that replace very slow ones. These do not consume the budget.
  void recordReplacements(int shards) {
    increment("slow_reads_replaced_total", shards);
  }

  void recordHedgeWon() {
    increment("hedges_won_total", 1);
  }
}
