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

/// Requests that the object service rewrite an intact segment with its bucket's full erasure
/// layout, subject to the heal rate limit of each source origin.
final class RestripeTask {
  private final RepairContext bench;
  private final RuntimeEnvironment env;
  private final HealClaim claim;
  private final Segment segment;

  /// @param segment the segment, restricted to the locations that may be read
  RestripeTask(RepairContext bench, HealClaim claim, Segment segment) {
    this.bench = bench;
    env = bench.env();
    this.claim = claim;
    this.segment = segment;
  }

  /// @param onSuccess supplies the outcome if the restripe succeeds or is unnecessary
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
