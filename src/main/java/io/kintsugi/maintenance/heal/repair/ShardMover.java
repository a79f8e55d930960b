package io.kintsugi.maintenance.heal.repair;

import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.maintenance.heal.backfill.OutageMonitor;
import io.kintsugi.maintenance.heal.backfill.RebalanceCoordinator;
import io.vertx.core.Future;
import java.util.List;
import java.util.Map;
import java.util.Set;

/// The drain and rebalance steps of a [SegmentRepair]: selects the intact shards to move, and drops
/// replicas that have no origin left to move to. A shard outside its storage class is drained too.
final class ShardMover {
  private final OutageMonitor outages;
  private final RebalanceCoordinator rebalancer;
  private final HealClaim claim;
  private final SegmentShardSet shards;
  private final ExcessReplicaRemover trimmer;

  ShardMover(
      OutageMonitor outages,
      RebalanceCoordinator rebalancer,
      HealClaim claim,
      SegmentShardSet shards,
      ExcessReplicaRemover trimmer) {
    this.outages = outages;
    this.rebalancer = rebalancer;
    this.claim = claim;
    this.shards = shards;
    this.trimmer = trimmer;
  }

  /// @param excludedShards shards that verify but failed to read in this attempt
  RepairStep nextMove(Set<Integer> excludedShards, boolean nothingMovedYet) {
    if (!claim.isRebalance()) {
      return nextDrainMove(excludedShards);
    }
    if (nothingMovedYet && excludedShards.isEmpty() && !claim.isFullyReplicated()) {
      var segment = claim.task().segment();
      var move =
          rebalancer.reserveMove(
              shards.observations(), shards.origins(), segment.shardBytes(), segment.layout().m());
      if (move != null) {
        return new RepairStep.Copy(List.of(move.index()), Map.of(move.index(), move.to()));
      }
    }
    return succeedUnlessUnreadable();
  }

  private RepairStep nextDrainMove(Set<Integer> excludedShards) {
    var draining = shards.observations().stream().filter(this::isDraining).toList();
    if (draining.isEmpty()) {
      draining = findReturning();
    }
    if (draining.isEmpty()) {
      return succeedUnlessUnreadable();
    }
    var readable =
        draining.stream()
            .filter(shard -> shard.isHealthy() && !excludedShards.contains(shard.index()))
            .map(ShardObservation::index)
            .toList();
    return readable.isEmpty()
        ? new RepairStep.Retry("a shard on the draining origin cannot be read now")
        : new RepairStep.Copy(readable, null);
  }

  /// Returns the intact shards outside the segment's class, if one can return or is not needed.
  List<ShardObservation> findReturning() {
    var outside =
        shards.observations().stream()
            .filter(shard -> shard.isHealthy() && isOutsideClass(shard))
            .toList();
    return !outside.isEmpty() && (shards.hasVacancyInClass() || hasEnoughReplicasInClass())
        ? outside
        : List.of();
  }

  private boolean isOutsideClass(ShardObservation copy) {
    return shards.isOutsideClass(copy.location().originId());
  }

  private boolean hasEnoughReplicasInClass() {
    return claim.isFullyReplicated()
        && shards.observations().stream()
                .filter(shard -> shard.isHealthy() && !isOutsideClass(shard))
                .count()
            >= 2;
  }

  /// Succeeding would mark a reported, unreadable shard as healthy and retry it without backoff.
  private RepairStep succeedUnlessUnreadable() {
    var reported = claim.task().knownDamage().stream().map(Damage::attemptId).toList();
    boolean unreadable =
        shards.observations().stream()
            .anyMatch(
                shard -> !shard.isHealthy() && reported.contains(shard.location().attemptId()));
    return unreadable
        ? new RepairStep.Retry("a reported shard cannot be read now")
        : new RepairStep.Succeed(null);
  }

  /// Returns whether a fully replicated segment has a copy on a draining or removed origin.
  boolean hasDepartingReplica() {
    return claim.isFullyReplicated() && shards.allCopies().stream().anyMatch(this::isDeparting);
  }

  Future<RepairStep> dropDepartingReplicas() {
    var departing = shards.allCopies().stream().filter(this::isDeparting).toList();
    var remaining = shards.allCopies().stream().filter(copy -> !isDeparting(copy)).toList();
    var plan =
        ReplicaReleasePlan.decide(departing, remaining, shards.minCopies(), outages::isStable);
    return switch (plan) {
      case ReplicaReleasePlan.Drop(var trims) ->
          trimmer
              .drop(trims)
              .map(allDropped ->
                  allDropped
                      ? new RepairStep.Replan()
                      : new RepairStep.Retry("a replica cannot be dropped yet"));
      case ReplicaReleasePlan.VerifyFirst(var indexes) ->
          shards.verifyFully(indexes).map(_ -> new RepairStep.Replan());
      case ReplicaReleasePlan.Deferred(var reason) ->
          Future.succeededFuture(new RepairStep.Retry(reason));
    };
  }

  private boolean isDraining(ShardObservation copy) {
    return rebalancer.isDraining(copy.location().originId());
  }

  private boolean isDeparting(ShardObservation copy) {
    return isDraining(copy)
        || rebalancer.isRemoved(copy.location().originId())
        || (claim.isMove() && isOutsideClass(copy) && hasEnoughReplicasInClass());
  }
}
