package io.kintsugi.maintenance.heal.repair;

import io.kintsugi.common.placement.OriginRank;
import io.kintsugi.contract.catalog.CatalogHealContract.ShardMove;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardStatus;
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
  record Healthy() implements RepairPlan {}

  /// Verify these shards fully, then decide again.
  record VerifyFirst(List<Integer> indexes) implements RepairPlan {
    public VerifyFirst {
      indexes = List.copyOf(indexes);
    }
  }

  /// Some shards are unavailable; retry later.
  record Deferred(String reason) implements RepairPlan {}

  /// Too many shards are lost, even if all unavailable ones return.
  record Unrecoverable(String reason) implements RepairPlan {}

  /// Prefers healthy shards, then local ones, then fully verified ones, then better-ranked origins,
  /// then data over parity.
  static Comparator<ShardObservation> bestSourceFirst(
      Function<ShardObservation, OriginRank> ranks) {
    return Comparator.comparing((ShardObservation shard) -> !shard.isHealthy())
        .thenComparing(shard -> ranks.apply(shard).remote())
        .thenComparing(shard -> !shard.deep())
        .thenComparing(ranks, OriginRank::compareIgnoringLatency)
        .thenComparingInt(ShardObservation::index);
  }

  /// Decides the next step.
  ///
  /// @param shards one observation per shard index
  /// @param excludedShards shards that verify but failed to read in this attempt; not used as
  ///   sources
  /// @param ranks the read preference of a shard's origin
  static RepairPlan decide(
      ErasureLayout layout,
      Collection<ShardObservation> shards,
      Set<Integer> excludedShards,
      Function<ShardObservation, OriginRank> ranks) {
    var targets = new ArrayList<Integer>();
    var usable = new ArrayList<ShardObservation>();
    var unconfirmed = new ArrayList<Integer>();
    int unavailable = 0;
    int out = 0;
    int footers = 0;
    for (var shard : shards) {
      boolean trusted = !excludedShards.contains(shard.index());
      if (shard.isDamaged()) {
        targets.add(shard.index());
        out += shard.isAbsent() ? 1 : 0;
      } else if (!shard.isHealthy() || !trusted) {
        unavailable++;
      }
      if (shard.status() == ShardStatus.CORRUPT && !shard.deep()) {
        unconfirmed.add(shard.index());
      }
      if (shard.hasUsableBlocks() && trusted) {
        usable.add(shard);
      }
      footers += shard.hasFooter() && trusted ? 1 : 0;
    }
    if (targets.isEmpty()) {
      return unavailable == 0
          ? new Healthy()
          : new Deferred(formatShards(unavailable) + " cannot be read now; no damage was found");
    }
    if (usable.size() >= layout.k() && footers > 0) {
      usable.sort(bestSourceFirst(ranks));
      var sources =
          usable.stream().limit(layout.k()).map(ShardObservation::index).sorted().toList();
      return new Rebuild(sources, targets.stream().sorted().toList());
    }
    // Origins that are out may still return.
    return decideWithTooFewSources(layout, usable.size(), unavailable + out, unconfirmed);
  }

  private static RepairPlan decideWithTooFewSources(
      ErasureLayout layout, int usable, int unavailable, List<Integer> unconfirmed) {
    if (!unconfirmed.isEmpty()) {
      return new VerifyFirst(unconfirmed);
    }
    boolean enoughBlocks = usable >= layout.k();
    var reason =
        enoughBlocks
            ? "no reachable shard has an intact footer; upload the object again if it is still"
                + " readable"
            : "only %d of the %d required shards are readable".formatted(usable, layout.k());
    boolean mayRecover = enoughBlocks ? unavailable > 0 : usable + unavailable >= layout.k();
    return mayRecover
        ? new Deferred(reason + "; " + formatShards(unavailable) + " cannot be read now")
        : new Unrecoverable(reason);
  }

  private static String formatShards(int shards) {
    return shards + (shards == 1 ? " shard" : " shards");
  }

  /// Returns whether the moves finish the repair with nothing else to record: each replaces a file
  /// on the same origin, all other shards are healthy and not duplicated, and the segment was not
  /// fully verified (a full verification must be recorded separately).
  static boolean isCompleteAfter(
      Segment segment, Collection<ShardObservation> shards, List<ShardMove> moves) {
    var others =
        shards.stream()
            .filter(shard -> moves.stream().noneMatch(move -> isInPlace(move, shard)))
            .toList();
    return segment.locations().size() == shards.size()
        && others.size() + moves.size() == shards.size()
        && others.stream().allMatch(ShardObservation::isHealthy)
        && !others.stream().allMatch(ShardObservation::deep);
  }

  private static boolean isInPlace(ShardMove move, ShardObservation shard) {
    var from = shard.location();
    var to = move.location();
    return from.index() == to.index()
        && from.attemptId().equals(move.oldAttemptId())
        && from.originId().equals(to.originId())
        && from.packed() == null
        && to.packed() == null;
  }
}
