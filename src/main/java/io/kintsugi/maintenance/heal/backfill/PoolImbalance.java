package io.kintsugi.maintenance.heal.backfill;

import io.kintsugi.common.placement.OriginRank;
import io.kintsugi.common.placement.PoolTopology;
import io.kintsugi.common.placement.StorageClasses;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.SpaceUsage;
import io.kintsugi.core.Pure;
import io.kintsugi.maintenance.heal.repair.ShardObservation;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// The bytes that would have to move between origins to equalize their utilization. Each storage
/// class is levelled by itself.
///
/// Utilization is live bytes divided by capacity. Uncollected garbage counts as free space;
/// otherwise a move would not show until the GC grace period had passed.
///
/// @param excess bytes above the fair share, by origin id
/// @param deficit bytes below the fair share, by origin id
@Pure
public record PoolImbalance(Map<String, Long> excess, Map<String, Long> deficit) {
  static final PoolImbalance BALANCED = new PoolImbalance(Map.of(), Map.of());

  /// An origin within this fraction of its fair share counts as balanced.
  private static final double TOLERANCE = 0.05;

  private static final long TOLERANCE_BYTES = 64 << 10;

  public PoolImbalance {
    excess = Map.copyOf(excess);
    deficit = Map.copyOf(deficit);
  }

  /// A shard index and its destination.
  public record Move(int index, OriginState to) {}

  /// @param targetOriginId the only origin to bring to its fair share, or null for all
  static PoolImbalance compute(
      Collection<OriginState> origins,
      Map<String, SpaceUsage> usage,
      @Nullable String targetOriginId) {
    var excess = new HashMap<String, Long>();
    var deficit = new HashMap<String, Long>();
    for (var members :
        origins.stream().collect(Collectors.groupingBy(OriginState::storageClass)).values()) {
      if (targetOriginId == null
          || members.stream().anyMatch(origin -> origin.id().equals(targetOriginId))) {
        var inClass = computeInClass(members, usage, targetOriginId);
        excess.putAll(inClass.excess);
        deficit.putAll(inClass.deficit);
      }
    }
    return new PoolImbalance(excess, deficit);
  }

  private static PoolImbalance computeInClass(
      Collection<OriginState> origins,
      Map<String, SpaceUsage> usage,
      @Nullable String targetOriginId) {
    double totalLiveBytes = 0;
    double totalCapacity = 0;
    // The fair share of a cloud without a capacity would be everything.
    var writable =
        origins.stream()
            .filter(OriginRank::acceptsShards)
            .filter(origin -> !origin.remote() || origin.reportsCapacity())
            .toList();
    for (var origin : writable) {
      totalLiveBytes += usageOf(usage, origin).liveBytes();
      totalCapacity += capacityBytes(usage, origin);
    }
    var excess = new HashMap<String, Long>();
    var deficit = new HashMap<String, Long>();
    for (var origin : writable) {
      double fairShare =
          totalCapacity == 0 ? 0 : totalLiveBytes / totalCapacity * capacityBytes(usage, origin);
      double surplus = usageOf(usage, origin).liveBytes() - fairShare;
      if (Math.abs(surplus) > Math.max(TOLERANCE_BYTES, fairShare * TOLERANCE)) {
        (surplus > 0 ? excess : deficit).put(origin.id(), (long) Math.abs(surplus));
      }
    }
    if (targetOriginId != null) {
      (excess.containsKey(targetOriginId) ? excess : deficit)
          .keySet()
          .retainAll(java.util.Set.of(targetOriginId));
    }
    return excess.isEmpty() || deficit.isEmpty() ? BALANCED : new PoolImbalance(excess, deficit);
  }

  private static SpaceUsage usageOf(Map<String, SpaceUsage> usage, OriginState origin) {
    return usage.getOrDefault(origin.id(), SpaceUsage.NONE);
  }

  private static double capacityBytes(Map<String, SpaceUsage> usage, OriginState origin) {
    return (double) usageOf(usage, origin).usedBytes() + origin.freeBytes();
  }

  boolean isBalanced() {
    return excess.isEmpty();
  }

  /// Chooses a move from the origin with the largest excess to the one with the largest deficit
  /// that keeps the shards in distinct failure domains and at most `parity` in a placement group.
  /// Returns null if no move helps.
  @Nullable Move chooseMove(
      Collection<ShardObservation> shards,
      Collection<OriginState> origins,
      long bytes,
      int parity) {
    return shards.stream()
        .filter(shard -> shard.isHealthy() && excess(shard) > 0 && excess(shard) * 2 >= bytes)
        .sorted(Comparator.comparing(this::excess, Comparator.reverseOrder()))
        .flatMap(from -> findMove(from, shards, origins, bytes, parity).stream())
        .findFirst()
        .orElse(null);
  }

  private Optional<Move> findMove(
      ShardObservation from,
      Collection<ShardObservation> shards,
      Collection<OriginState> origins,
      long bytes,
      int parity) {
    var occupiedDomains = new HashSet<String>();
    for (var origin : origins) {
      if (shards.stream().anyMatch(s -> !s.equals(from) && isStoredOn(s, origin))) {
        occupiedDomains.add(origin.domain());
      }
    }
    var pool = List.copyOf(origins);
    var members =
        StorageClasses.originsOf(OutagePolicy.classOf(from.location().originId(), pool), pool);
    var topology = PoolTopology.of(members);
    var holders =
        shards.stream()
            .filter(shard -> !shard.equals(from))
            .map(shard -> shard.location().originId())
            .toList();
    var domains = topology.failureDomains();
    int neighbors = domains.countInDomainOf(from.location().originId(), holders);
    boolean mayBeRemote = mayBeRemote(from, shards, origins, parity);
    return members.stream()
        .filter(origin -> mayBeRemote || !origin.remote())
        .filter(origin ->
            origin.canFlush() && domains.countInDomainOf(origin.id(), holders) <= neighbors)
        .filter(origin -> parity == 0 || topology.countInGroupOf(origin.id(), holders) < parity)
        .filter(origin ->
            !occupiedDomains.contains(origin.domain()) && OriginRank.acceptsShards(origin))
        .filter(origin -> deficit.getOrDefault(origin.id(), 0L) * 2 >= Math.max(1, bytes))
        .max(Comparator.comparingLong(origin -> deficit.getOrDefault(origin.id(), 0L)))
        .map(to -> new Move(from.index(), to));
  }

  /// Only parity moves from a local origin to a remote one, and only if a local spare shard
  /// remains.
  private static boolean mayBeRemote(
      ShardObservation moved,
      Collection<ShardObservation> shards,
      Collection<OriginState> origins,
      int parity) {
    var remoteShards =
        shards.stream()
            .filter(shard -> origins.stream().anyMatch(o -> o.remote() && isStoredOn(shard, o)))
            .toList();
    return remoteShards.contains(moved)
        || (moved.index() >= shards.size() - parity && remoteShards.size() + 1 < parity);
  }

  private static boolean isStoredOn(ShardObservation shard, OriginState origin) {
    return shard.location().originId().equals(origin.id());
  }

  private long excess(ShardObservation shard) {
    return excess.getOrDefault(shard.location().originId(), 0L);
  }

  PoolImbalance afterMove(String from, String to, long bytes) {
    var newExcess = new HashMap<>(excess);
    var newDeficit = new HashMap<>(deficit);
    newExcess.computeIfPresent(from, (_, remaining) -> Math.max(0, remaining - bytes));
    newDeficit.computeIfPresent(to, (_, remaining) -> Math.max(0, remaining - bytes));
    return new PoolImbalance(newExcess, newDeficit);
  }
}
