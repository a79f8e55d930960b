package io.kintsugi.heal.repair;

import io.kintsugi.contract.catalog.CatalogOutageContract.ShardTrim;
import io.kintsugi.contract.origin.OriginContract.VerifyDepth;
import io.kintsugi.heal.queue.HealClaim;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.List;

/// Removes a segment's excess shard copies from the catalog. Garbage collection deletes the files
/// later.
final class ExcessReplicaRemover {
  private final RepairContext context;
  private final HealClaim claim;
  private final SegmentShardSet shards;
  private final ShardLocationCommitter committer;

  ExcessReplicaRemover(
      RepairContext context,
      HealClaim claim,
      SegmentShardSet shards,
      ShardLocationCommitter committer) {
    this.context = context;
    this.claim = claim;
    this.shards = shards;
    this.committer = committer;
  }

  /// Drops the excess copies and returns the damaged ones that could not be dropped yet.
  Future<List<ShardObservation>> dropExcess() {
    var trims = selectTrims(claim.isTrim());
    return trims.isEmpty()
        ? Future.succeededFuture(damagedCopies())
        : drop(trims).map(_ -> damagedCopies());
  }

  /// Drops duplicated shards so that a missing shard can use their failure domain. Returns whether
  /// placement should be retried.
  Future<Boolean> freeFailureDomain(VerifyDepth depth) {
    var duplicated =
        shards.observations().stream()
            .map(ShardObservation::index)
            .filter(index ->
                shards.copies(index).stream().filter(ShardObservation::isHealthy).count() > 1)
            .toList();
    return shards
        .verifyAll(duplicated, depth)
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
              context.outages()::isStable,
              context.rebalancer()::isDraining));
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
