package io.kintsugi.heal.repair;

import io.kintsugi.contract.ObjectContract;
import io.kintsugi.contract.ObjectContract.Relaid;
import io.kintsugi.contract.ObjectContract.RelaySegment;
import io.kintsugi.contract.model.Segment;
import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.heal.queue.HealClaim;
import io.kintsugi.heal.queue.HealClaim.End;
import io.vertx.core.Future;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/// Has a sound segment written anew with its bucket's full layout, once it is its turn at all
/// origins that it is read from.
final class RestripeTask {
  private final RepairContext bench;
  private final RuntimeEnvironment env;
  private final HealClaim claim;
  private final Segment segment;

  /// @param segment with the rows that it may be read from
  RestripeTask(RepairContext bench, HealClaim claim, Segment segment) {
    this.bench = bench;
    env = bench.env();
    this.claim = claim;
    this.segment = segment;
  }

  /// @param done what ends the claim if it was done, or need not be
  Future<End> run(Supplier<Future<End>> done) {
    var task = claim.task();
    var version = task.versionId();
    if (version == null) {
      return done.get();
    }
    var turns =
        segment.locations().stream()
            .map(ShardLocation::originId)
            .distinct()
            .map(origin -> bench.turns().take(origin, segment.shardBytes()))
            .collect(Collectors.toList());
    var request =
        new RelaySegment(
            task.bucket(), task.key(), version, segment, task.taskId(), task.attempt());
    return Future.all(turns)
        .compose(_ -> env.bus().request(ObjectContract.RELAY_SEGMENT, request))
        .compose(relaid ->
            relaid.outcome().equals(Relaid.GONE)
                ? Future.succeededFuture(End.of(End.GONE, "the object was overwritten or deleted"))
                : done.get());
  }
}
