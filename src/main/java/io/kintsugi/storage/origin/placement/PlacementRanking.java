package io.kintsugi.storage.origin.placement;

import io.kintsugi.common.placement.PoolTopology;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.PlacementRequest;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.core.Pure;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeSet;
import java.util.zip.CRC32C;

/// Orders eligible origins by health, then priority, then the strategy's criterion. Ties rotate
/// with the request's seed. ConsistentHash uses only its score, and SizeBased compares the size
/// tier first.
///
/// @param byHealth false if failover is disabled, so that an unhealthy origin keeps its position
@Pure
record PlacementRanking(
    Map<String, OriginDefinition> definitions,
    PlacementRequest request,
    PlacementStrategy strategy,
    boolean byHealth) {
  private static final double LOAD_STEPS = 20;

  /// One in this many placements ignores latency, to sample the other origins.
  private static final int EXPLORATION_PERIOD = 64;

  /// The number of hash bits that are converted to a fraction.
  private static final int MANTISSA_BITS = 53;

  List<OriginState> order(List<OriginState> eligible) {
    var sorted = new ArrayList<>(eligible);
    sorted.sort(Comparator.comparing(OriginState::id));
    if (PoolTopology.countNodes(sorted) > 1) {
      interleaveNodes(sorted);
    }
    rotate(sorted, request.seed());
    var order =
        Comparator.comparing((OriginState o) -> byHealth ? o.health() : HealthStatus.HEALTHY)
            .thenComparingInt(OriginState::priority);
    sorted.sort(
        switch (strategy) {
          case ROUND_ROBIN, REPLICATED -> order;
          case SIZE_BASED -> {
            var tiers = tiers(eligible);
            yield Comparator.comparingInt((OriginState o) -> tierDistance(tiers, o))
                .thenComparing(order);
          }
          case LEAST_LOADED -> order.thenComparingLong(this::loadStep);
          case COST_AWARE -> order.thenComparingDouble(this::cost);
          case LATENCY_AWARE ->
              isExploring() ? order : order.thenComparingDouble(OriginState::latencyP50Millis);
          case CONSISTENT_HASH -> Comparator.comparingDouble(this::score).reversed();
        });
    return sorted;
  }

  /// Alternates between the nodes, so that the rotation reaches all disks of a node equally often.
  private static void interleaveNodes(List<OriginState> origins) {
    var countsByNode = new HashMap<String, Integer>();
    var positions = new HashMap<String, Integer>();
    for (var origin : origins) {
      positions.put(
          origin.id(), countsByNode.merge(String.valueOf(origin.attachedNode()), 1, Integer::sum));
    }
    origins.sort(Comparator.comparingInt(origin -> positions.getOrDefault(origin.id(), 0)));
  }

  /// Returns the strategy's criterion for an origin in human-readable form.
  String describeRank(OriginState origin) {
    return switch (strategy) {
      case ROUND_ROBIN, REPLICATED -> "priority " + origin.priority();
      case SIZE_BASED -> "size_threshold " + threshold(origin);
      case LEAST_LOADED -> String.format(Locale.ROOT, "load %.1f %%", 100 * utilization(origin));
      case COST_AWARE -> String.format(Locale.ROOT, "cost_per_gb %s", cost(origin));
      case LATENCY_AWARE -> String.format(Locale.ROOT, "p50 %.1f ms", origin.latencyP50Millis());
      case CONSISTENT_HASH -> String.format(Locale.ROOT, "score %.6f", score(origin));
    };
  }

  private boolean isExploring() {
    return Math.floorMod(hash("explore", request.seed()), (long) EXPLORATION_PERIOD) == 0;
  }

  private long reserveBytes(OriginState origin) {
    var definition = definitions.get(origin.id());
    return definition == null ? PlacementPolicy.RESERVE_BYTES : definition.reserveBytes();
  }

  /// Returns the fraction of capacity that is used or reserved.
  private double utilization(OriginState origin) {
    double used = (double) origin.totalBytes() - origin.freeBytes() + reserveBytes(origin);
    return Math.min(1, used / Math.max(1, origin.totalBytes()));
  }

  private long loadStep(OriginState origin) {
    return (long) (utilization(origin) * LOAD_STEPS);
  }

  private double cost(OriginState origin) {
    var definition = definitions.get(origin.id());
    return definition == null ? 0 : definition.costPerGb();
  }

  private long threshold(OriginState origin) {
    var definition = definitions.get(origin.id());
    var threshold = definition == null ? null : definition.sizeThresholdBytes();
    return threshold == null ? 0 : threshold;
  }

  private List<Long> tiers(List<OriginState> eligible) {
    var tiers = new TreeSet<Long>();
    eligible.forEach(origin -> tiers.add(threshold(origin)));
    return List.copyOf(tiers);
  }

  /// Ranks an origin's tier by its distance from the shard's tier. The larger tier wins a tie.
  private int tierDistance(List<Long> tiers, OriginState origin) {
    var sizeHint = request.sizeBytes();
    long size = sizeHint == null ? request.shardBytes() : sizeHint;
    int matchingTier = 0;
    for (int i = 0; i < tiers.size(); i++) {
      if (tiers.get(i) <= size) {
        matchingTier = i;
      }
    }
    int difference = tiers.indexOf(threshold(origin)) - matchingTier;
    return difference >= 0 ? 2 * difference : -2 * difference + 1;
  }

  /// Returns the rendezvous score, with which an origin wins keys in proportion to its weight.
  private double score(OriginState origin) {
    var definition = definitions.get(origin.id());
    double weight = definition == null ? 1 : definition.weight();
    double uniform =
        ((hash(origin.id(), request.seed()) >>> (64 - MANTISSA_BITS)) + 0.5)
            / (1L << MANTISSA_BITS);
    return -weight / Math.log(uniform);
  }

  static long hash(String originId, long seed) {
    var checksum = new CRC32C();
    checksum.update(originId.getBytes(StandardCharsets.UTF_8));
    long z = seed ^ (checksum.getValue() * 0x9E3779B97F4A7C15L);
    z = (z ^ (z >>> 30)) * 0xBF58476D1CE4E5B9L;
    z = (z ^ (z >>> 27)) * 0x94D049BB133111EBL;
    return z ^ (z >>> 31);
  }

  static void rotate(List<?> list, long seed) {
    if (!list.isEmpty()) {
      Collections.rotate(list, (int) -Math.floorMod(seed, (long) list.size()));
    }
  }
}
