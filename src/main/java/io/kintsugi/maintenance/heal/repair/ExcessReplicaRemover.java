package io.kintsugi.maintenance.heal.repair;

import io.kintsugi.contract.origin.CatalogOutageContract.ShardTrim;
import io.kintsugi.maintenance.heal.backfill.OutageMonitor;
import io.kintsugi.maintenance.heal.backfill.RebalanceCoordinator;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;

/// Removes a segment's excess shard copies from the catalog. Garbage collection deletes the files
/// later.
final class ExcessReplicaRemover {
  private final OutageMonitor outages;
  private final RebalanceCoordinator rebalancer;
  private final HealClaim claim;
  private final SegmentShardSet shards;
  private final ShardLocationCommitter committer;

  ExcessReplicaRemover(
      OutageMonitor outages,
      RebalanceCoordinator rebalancer,
      HealClaim claim,
      SegmentShardSet shards,
      ShardLocationCommitter committer) {
    this.outages = outages;
    this.rebalancer = rebalancer;
    this.claim = claim;
    this.shards = shards;
    this.committer = committer;
  }

  /// Drops the excess copies, then continues with `next`. A damaged copy that cannot be dropped yet
  /// keeps the task open, because success would clear its damage report.
  Future<RepairStep> trimThen(Supplier<Future<RepairStep>> next) {
    var trims = selectTrims(claim.isTrim());
    Future<Boolean> trimmed = trims.isEmpty() ? Future.succeededFuture(true) : drop(trims);
    return trimmed.compose(_ ->
        damagedCopies().isEmpty()
            ? next.get()
            : Future.succeededFuture(
                new RepairStep.Retry("a damaged excess copy cannot be dropped yet")));
  }

  /// Drops duplicated shards so that a missing shard can use their failure domain. Returns whether
  /// placement should be retried.
  Future<Boolean> freeFailureDomain() {
    var duplicated =
        shards.observations().stream()
            .map(ShardObservation::index)
            .filter(index ->
                shards.copies(index).stream().filter(ShardObservation::isHealthy).count() > 1)
            .toList();
    return shards
        .verifyFully(duplicated)
        .compose(_ -> {
          var trims = duplicated.isEmpty() ? List.<ShardTrim>of() : selectTrims(true);
          return trims.isEmpty() ? Future.succeededFuture(false) : drop(trims);
        });
  }

  private List<ShardTrim> selectTrims(boolean includeIntact) {
    var trims = new ArrayList<ShardTrim>();
    for (var shard : shards.observations()) {
      trims.addAll(
          ExcessReplicaPolicy.selectTrims(
              claim.task().segment().writeId(),
              shards.copies(shard.index()),
              includeIntact,
              outages::isStable,
              id -> rebalancer.isDraining(id) || shards.isOutsideClass(id)));
    }
    return trims;
  }

  /// Returns whether the catalog dropped all the given copies.
  Future<Boolean> drop(List<ShardTrim> trims) {
    return committer
        .trim(trims)
        .map(dropped -> {
          trims.stream()
              .filter(trim -> dropped.contains(trim.attemptId()))
              .forEach(trim -> shards.removeCopy(trim.shardIndex(), trim.attemptId()));
          return trims.stream().allMatch(trim -> dropped.contains(trim.attemptId()));
        });
  }

  private List<ShardObservation> damagedCopies() {
    return shards.observations().stream()
        .flatMap(shard ->
            ExcessReplicaPolicy.damagedCopies(shards.copies(shard.index()), claim::isReported)
                .stream())
        .toList();
  }
}
