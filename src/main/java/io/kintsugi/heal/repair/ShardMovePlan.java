package io.kintsugi.heal.repair;

import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.heal.queue.HealClaim;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Decides which intact shards a drain or rebalance task moves. A move copies the shard from its
/// current location, with the same verification as a repair.
sealed interface ShardMovePlan {
  /// Copy these shards to other origins.
  ///
  /// @param destinations origins by shard index, or null to use normal placement
  record Copy(List<Integer> indexes, @Nullable Map<Integer, OriginState> places)
      implements ShardMovePlan {
    public Copy {
      indexes = List.copyOf(indexes);
      places = places == null ? null : Map.copyOf(places);
    }
  }

  record Stuck(String reason) implements ShardMovePlan {}

  record Nothing() implements ShardMovePlan {}

  /// @param excludedShards shards that verify but failed to read in this attempt
  static ShardMovePlan next(
      HealClaim claim, SegmentShardSet shards, Set<Integer> distrusted, boolean first) {
    if (claim.isRebalance()) {
      boolean goes = first && distrusted.isEmpty() && !claim.isEverywhere();
      var place = goes ? shards.evened() : Map.<Integer, OriginState>of();
      return place.isEmpty() ? rest(claim, shards) : new Copy(List.copyOf(place.keySet()), place);
    }
    if (!claim.isMove()) {
      return new Nothing();
    }
    var leaving = shards.leaving();
    var readable = leaving.stream().filter(index -> !distrusted.contains(index)).toList();
    if (!readable.isEmpty()) {
      return new Copy(readable, null);
    }
    return shards.isStuck() || !leaving.isEmpty()
        ? new Stuck("a shard on the draining origin cannot be read now")
        : rest(claim, shards);
  }

  /// Succeeding would mark a reported, unreadable shard as healthy and retry it without backoff.
  private static ShardMovePlan rest(HealClaim claim, SegmentShardSet shards) {
    var reported = claim.task().known().stream().map(Damage::attemptId).toList();
    boolean unread =
        shards.known().stream()
            .anyMatch(
                shard -> !shard.isHealthy() && reported.contains(shard.location().attemptId()));
    return unread ? new Stuck("a reported shard cannot be read now") : new Nothing();
  }
}
