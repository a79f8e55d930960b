package io.kintsugi.heal.repair;

import io.kintsugi.common.OriginRank;
import io.kintsugi.contract.catalog.CatalogHealContract.Move;
import io.kintsugi.contract.model.ErasureLayout;
import io.kintsugi.contract.model.Segment;
import io.kintsugi.contract.model.ShardStatus;
import io.kintsugi.core.Pure;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.function.Function;

/// The next step of a segment repair, decided from the observed state of its shards.
@Pure
sealed interface RepairPlan {
  /// Rebuild `targets` from `sources`. A shard with only a damaged header or footer can be in both.
  record Rebuild(List<Integer> sources, List<Integer> targets) implements RepairPlan {
    public Rebuild {
      sources = List.copyOf(sources);
      targets = List.copyOf(targets);
    }
  }

  /// All shards are reachable and undamaged.
  record NothingWrong() implements RepairPlan {}

  /// Verify these shards fully, then decide again.
  record LookFirst(List<Integer> indexes) implements RepairPlan {
    public LookFirst {
      indexes = List.copyOf(indexes);
    }
  }

  /// Some shards are unavailable; retry later.
  record NotNow(String reason) implements RepairPlan {}

  /// Too many shards are lost, even if all unavailable ones return.
  record Unrecoverable(String reason) implements RepairPlan {}

  /// Prefers healthy shards, then fully verified ones, then better-ranked origins, then data over
  /// parity.
  private static Comparator<ShardObservation> bestSourceFirst(
      Function<ShardObservation, OriginRank> ranks) {
    return Comparator.comparing((ShardObservation shard) -> !shard.isHealthy())
        .thenComparing(shard -> !shard.deep())
        .thenComparing(ranks, OriginRank::compareGrade)
        .thenComparingInt(ShardObservation::index);
  }

  /// Decides with all origins ranked equally.
  static RepairPlan of(
      ErasureLayout layout, Collection<ShardObservation> shards, Set<Integer> distrusted) {
    return of(layout, shards, distrusted, _ -> OriginRank.of(null));
  }

  /// Decides the next step.
  ///
  /// @param shards one observation per shard index
  /// @param excludedShards shards that verify but failed to read in this attempt; not used as
  ///     sources
  /// @param ranks the read preference of a shard's origin
  static RepairPlan of(
      ErasureLayout layout,
      Collection<ShardObservation> shards,
      Set<Integer> distrusted,
      Function<ShardObservation, OriginRank> ranks) {
    var targets = new ArrayList<Integer>();
    var usable = new ArrayList<ShardObservation>();
    var unclear = new ArrayList<Integer>();
    int away = 0;
    int absent = 0;
    int footers = 0;
    for (var shard : shards) {
      boolean trusted = !distrusted.contains(shard.index());
      if (shard.isDamaged()) {
        targets.add(shard.index());
        absent += shard.isAbsent() ? 1 : 0;
      } else if (!shard.isHealthy() || !trusted) {
        away++;
      }
      if (shard.evidence() == ShardStatus.CORRUPT && !shard.deep()) {
        unclear.add(shard.index());
      }
      if (shard.hasBlocks() && trusted) {
        usable.add(shard);
      }
      footers += shard.hasFooter() && trusted ? 1 : 0;
    }
    if (targets.isEmpty()) {
      return away == 0
          ? new NothingWrong()
          : new NotNow(count(away) + " cannot be read now; no damage was found");
    }
    if (usable.size() >= layout.k() && footers > 0) {
      usable.sort(bestSourceFirst(ranks));
      var sources =
          usable.stream().limit(layout.k()).map(ShardObservation::index).sorted().toList();
      return new Rebuild(sources, targets.stream().sorted().toList());
    }
    // Origins that are out may still return.
    return shortage(layout, usable.size(), away + absent, unclear);
  }

  private static RepairPlan shortage(
      ErasureLayout layout, int usable, int away, List<Integer> unclear) {
    if (!unclear.isEmpty()) {
      return new LookFirst(unclear);
    }
    boolean blocks = usable >= layout.k();
    var reason =
        blocks
            ? "no reachable shard has an intact footer; upload the object again if it is still readable"
            : "only %d of the %d required shards are readable".formatted(usable, layout.k());
    boolean hope = blocks ? away > 0 : usable + away >= layout.k();
    return hope
        ? new NotNow(reason + "; " + count(away) + " cannot be read now")
        : new Unrecoverable(reason);
  }

  private static String count(int shards) {
    return shards + (shards == 1 ? " shard" : " shards");
  }

  /// Returns whether the moves finish the repair with nothing else to record: each replaces a file
  /// on the same origin, all other shards are healthy and not duplicated, and the segment was not
  /// fully verified (a full verification must be recorded separately).
  static boolean isWholeAfter(
      Segment segment, Collection<ShardObservation> shards, List<Move> moves) {
    var others =
        shards.stream()
            .filter(shard -> moves.stream().noneMatch(move -> isInPlace(move, shard)))
            .toList();
    return segment.locations().size() == shards.size()
        && others.size() + moves.size() == shards.size()
        && others.stream().allMatch(ShardObservation::isHealthy)
        && !others.stream().allMatch(ShardObservation::deep);
  }

  private static boolean isInPlace(Move move, ShardObservation shard) {
    var from = shard.location();
    var to = move.location();
    return from.index() == to.index()
        && from.attemptId().equals(move.oldAttemptId())
        && from.originId().equals(to.originId())
        && from.packed() == null
        && to.packed() == null;
  }
}
