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
  record Copy(List<Integer> indexes, @Nullable Map<Integer, OriginState> destinations)
      implements ShardMovePlan {
    public Copy {
      indexes = List.copyOf(indexes);
      destinations = destinations == null ? null : Map.copyOf(destinations);
    }
  }

  record Blocked(String reason) implements ShardMovePlan {}

  record Done() implements ShardMovePlan {}

  /// @param excludedShards shards that verify but failed to read in this attempt
  static ShardMovePlan decide(
      HealClaim claim,
      SegmentShardSet shards,
      Set<Integer> excludedShards,
      boolean nothingMovedYet) {
    if (claim.isRebalance()) {
      boolean mayMove = nothingMovedYet && excludedShards.isEmpty() && !claim.isFullyReplicated();
      var destination = mayMove ? shards.reserveRebalanceMove() : Map.<Integer, OriginState>of();
      return destination.isEmpty()
          ? doneUnlessUnreadable(claim, shards)
          : new Copy(List.copyOf(destination.keySet()), destination);
    }
    if (!claim.isMove()) {
      return new Done();
    }
    var draining = shards.drainingIndexes();
    var readable = draining.stream().filter(index -> !excludedShards.contains(index)).toList();
    if (!readable.isEmpty()) {
      return new Copy(readable, null);
    }
    return shards.hasUnreadableDrainingShard() || !draining.isEmpty()
        ? new Blocked("a shard on the draining origin cannot be read now")
        : doneUnlessUnreadable(claim, shards);
  }

  /// Succeeding would mark a reported, unreadable shard as healthy and retry it without backoff.
  private static ShardMovePlan doneUnlessUnreadable(HealClaim claim, SegmentShardSet shards) {
    var reported = claim.task().knownDamage().stream().map(Damage::attemptId).toList();
    boolean unreadable =
        shards.observations().stream()
            .anyMatch(
                shard -> !shard.isHealthy() && reported.contains(shard.location().attemptId()));
    return unreadable ? new Blocked("a reported shard cannot be read now") : new Done();
  }
}
