package io.kintsugi.heal.repair;

import io.kintsugi.contract.catalog.CatalogOutageContract.Trim;
import io.kintsugi.contract.origin.OriginContract.Depth;
import io.kintsugi.heal.queue.HealClaim;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.List;

/// What is there more than once of a segment.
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

  /// Drops what is there twice and not needed.
  ///
  /// @return damaged copies that are left beside sound ones
  Future<List<ShardObservation>> drop() {
    var trims = spare(claim.isSurplus());
    return trims.isEmpty() ? Future.succeededFuture(damaged()) : drop(trims).map(_ -> damaged());
  }

  /// Drops one of what is there twice for a shard that is there nowhere and finds no place.
  ///
  /// @return whether there may be one now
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

  /// @param sound also what is sound beside another that is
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

  /// Drops these.
  ///
  /// @return whether the catalog dropped all of them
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
