package io.kintsugi.heal.repair;

import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.heal.queue.HealClaim;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// What is to be moved of a segment of which nothing is wrong. Each shard is read from itself
/// alone, every block of it checked, and its row points to the copy only once that was read back.
sealed interface ShardMovePlan {
  /// Bring these elsewhere.
  ///
  /// @param places where each goes; null: wherever there is room
  record Copy(List<Integer> indexes, @Nullable Map<Integer, OriginState> places)
      implements ShardMovePlan {
    public Copy {
      indexes = List.copyOf(indexes);
      places = places == null ? null : Map.copyOf(places);
    }
  }

  /// It cannot be done now.
  record Stuck(String reason) implements ShardMovePlan {}

  record Nothing() implements ShardMovePlan {}

  /// Decides.
  ///
  /// @param distrusted shards that could not be read in this attempt, though nothing is wrong there
  /// @param first nothing was moved in this attempt yet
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
        ? new Stuck("what is to leave cannot be read now")
        : rest(claim, shards);
  }

  /// A good end would call healthy what was reported and cannot be read, and try it again at once.
  private static ShardMovePlan rest(HealClaim claim, SegmentShardSet shards) {
    var reported = claim.task().known().stream().map(Damage::attemptId).toList();
    boolean unread =
        shards.known().stream()
            .anyMatch(
                shard -> !shard.isHealthy() && reported.contains(shard.location().attemptId()));
    return unread ? new Stuck("a shard that was reported cannot be read now") : new Nothing();
  }
}
