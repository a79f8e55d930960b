package io.kintsugi.heal.repair;

import io.kintsugi.contract.catalog.CatalogOutageContract.Trim;
import io.kintsugi.contract.origin.OriginContract.Depth;
import io.kintsugi.heal.queue.HealClaim;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.List;

/// Removes a segment's excess shard copies from the catalog. Garbage collection deletes the files
/// later.
final class ExcessReplicaRemover {
  private final RepairContext bench;
  private final HealClaim claim;
  private final SegmentShardSet shards;
  private final ShardLocationCommitter moving;

  ExcessReplicaRemover(
      RepairContext bench, HealClaim claim, SegmentShardSet shards, ShardLocationCommitter moving) {
    this.bench = bench;
    this.claim = claim;
    this.shards = shards;
    this.moving = moving;
  }

  /// Drops the excess copies and returns the damaged ones that could not be dropped yet.
  Future<List<ShardObservation>> drop() {
    var trims = spare(claim.isSurplus());
    return trims.isEmpty() ? Future.succeededFuture(damaged()) : drop(trims).map(_ -> damaged());
  }

  /// Drops duplicated shards so that a missing shard can use their failure domain. Returns whether
  /// placement should be retried.
  Future<Boolean> makeRoom(Depth depth) {
    var twice =
        shards.known().stream()
            .map(ShardObservation::index)
            .filter(index ->
                shards.copies(index).stream().filter(ShardObservation::isHealthy).count() > 1)
            .toList();
    return shards
        .lookAll(twice, depth)
        .compose(_ -> {
          var trims = twice.isEmpty() ? List.<Trim>of() : spare(true);
          return trims.isEmpty() ? Future.succeededFuture(false) : drop(trims);
        });
  }

  private List<Trim> spare(boolean sound) {
    var trims = new ArrayList<Trim>();
    for (var shard : shards.known()) {
      trims.addAll(
          ExcessReplicaPolicy.of(
              claim.task().segment().writeId(),
              shards.copies(shard.index()),
              sound,
              bench.absences()::isSettled,
              bench.relocations()::isLeaving));
    }
    return trims;
  }

  /// Returns whether the catalog dropped all the given copies.
  Future<Boolean> drop(List<Trim> trims) {
    return moving
        .trim(trims)
        .map(dropped -> {
          trims.stream()
              .filter(trim -> dropped.contains(trim.attemptId()))
              .forEach(trim -> shards.forget(trim.shardIndex(), trim.attemptId()));
          return trims.stream().allMatch(trim -> dropped.contains(trim.attemptId()));
        });
  }

  private List<ShardObservation> damaged() {
    return shards.known().stream()
        .flatMap(shard ->
            ExcessReplicaPolicy.damaged(shards.copies(shard.index()), claim::isReported).stream())
        .toList();
  }
}
