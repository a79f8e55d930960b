package io.kintsugi.heal.backfill;

import io.kintsugi.common.OriginRank;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginRegistryContract.Usage;
import io.kintsugi.core.Pure;
import io.kintsugi.heal.repair.ShardObservation;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/// The bytes that would have to move between origins to equalize their utilization.
///
/// Utilization is live bytes divided by capacity. Uncollected garbage counts as free space;
/// otherwise a move would not show until the GC grace period had passed.
///
/// @param excess bytes above the fair share, by origin id
/// @param deficit bytes below the fair share, by origin id
@Pure
public record PoolImbalance(Map<String, Long> excess, Map<String, Long> lack) {
  static final PoolImbalance EVEN = new PoolImbalance(Map.of(), Map.of());

  /// An origin within this fraction of its fair share counts as balanced.
  private static final double TOLERANCE = 0.05;

  private static final long TOLERANCE_BYTES = 64 << 10;

  public PoolImbalance {
    excess = Map.copyOf(excess);
    lack = Map.copyOf(lack);
  }

  /// A shard index and its destination.
  public record Move(int index, OriginState to) {}

  /// @param targetOriginId the only origin to bring to its fair share, or null for all
  static PoolImbalance of(
      Collection<OriginState> origins, Map<String, Usage> usage, @Nullable String towards) {
    double live = 0;
    double size = 0;
    var taking = origins.stream().filter(OriginRank::takesShards).toList();
    for (var origin : taking) {
      live += use(usage, origin).liveBytes();
      size += size(usage, origin);
    }
    var excess = new HashMap<String, Long>();
    var lack = new HashMap<String, Long>();
    for (var origin : taking) {
      double due = size == 0 ? 0 : live / size * size(usage, origin);
      double over = use(usage, origin).liveBytes() - due;
      if (Math.abs(over) > Math.max(TOLERANCE_BYTES, due * TOLERANCE)) {
        (over > 0 ? excess : lack).put(origin.id(), (long) Math.abs(over));
      }
    }
    if (towards != null) {
      (excess.containsKey(towards) ? excess : lack).keySet().retainAll(java.util.Set.of(towards));
    }
    return excess.isEmpty() || lack.isEmpty() ? EVEN : new PoolImbalance(excess, lack);
  }

  private static Usage use(Map<String, Usage> usage, OriginState origin) {
    return usage.getOrDefault(origin.id(), Usage.NONE);
  }

  private static double size(Map<String, Usage> usage, OriginState origin) {
    return (double) use(usage, origin).usedBytes() + origin.freeBytes();
  }

  boolean isEven() {
    return excess.isEmpty();
  }

  /// Chooses a move from the origin with the largest excess to the one with the largest deficit
  /// that keeps the shards in distinct failure domains. Returns null if no move helps.
  @Nullable Move choose(
      Collection<ShardObservation> shards, Collection<OriginState> origins, long bytes) {
    return shards.stream()
        .filter(shard -> shard.isHealthy() && excess(shard) > 0 && excess(shard) * 2 >= bytes)
        .sorted(Comparator.comparing(this::excess, Comparator.reverseOrder()))
        .flatMap(from -> move(from, shards, origins, bytes).stream())
        .findFirst()
        .orElse(null);
  }

  private Optional<Move> move(
      ShardObservation from,
      Collection<ShardObservation> shards,
      Collection<OriginState> origins,
      long bytes) {
    var taken = new HashSet<String>();
    for (var origin : origins) {
      if (shards.stream().anyMatch(s -> !s.equals(from) && lies(s, origin))) {
        taken.add(origin.domain());
      }
    }
    return origins.stream()
        .filter(origin -> !taken.contains(origin.domain()) && OriginRank.takesShards(origin))
        .filter(origin -> lack.getOrDefault(origin.id(), 0L) * 2 >= Math.max(1, bytes))
        .max(Comparator.comparingLong(origin -> lack.getOrDefault(origin.id(), 0L)))
        .map(to -> new Move(from.index(), to));
  }

  private static boolean lies(ShardObservation shard, OriginState origin) {
    return shard.location().originId().equals(origin.id());
  }

  private long excess(ShardObservation shard) {
    return excess.getOrDefault(shard.location().originId(), 0L);
  }

  PoolImbalance less(String from, String to, long bytes) {
    var over = new HashMap<>(excess);
    var under = new HashMap<>(lack);
    over.computeIfPresent(from, (_, left) -> Math.max(0, left - bytes));
    under.computeIfPresent(to, (_, left) -> Math.max(0, left - bytes));
    return new PoolImbalance(over, under);
  }
}
