package io.kintsugi.heal.repair;

import io.kintsugi.contract.ObjectContract;
import io.kintsugi.contract.ObjectContract.RestripeResult;
import io.kintsugi.contract.ObjectContract.RestripeSegment;
import io.kintsugi.contract.catalog.CatalogHealContract.HealTask;
import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.heal.throttle.HealThrottle;
import io.vertx.core.Future;

/// The restripe step of a [SegmentRepair]: requests that the object service rewrite an intact
/// segment with its bucket's full erasure layout.
final class RestripeTask {
  private final RuntimeEnvironment env;
  private final HealThrottle throttle;
  private final HealTask task;
  private final SegmentShardSet shards;
  private boolean hashesVerified;

  RestripeTask(
      RuntimeEnvironment env, HealThrottle throttle, HealTask task, SegmentShardSet shards) {
    this.env = env;
    this.throttle = throttle;
    this.task = task;
    this.shards = shards;
  }

  Future<RepairStep> next() {
    if (!hashesVerified) {
      // Restriping computes new checksums, which would hide existing corruption permanently.
      hashesVerified = true;
      var all = shards.observations().stream().map(ShardObservation::index).toList();
      return shards.verifyHashes(all).map(_ -> new RepairStep.Replan());
    }
    var version = task.versionId();
    if (version == null) {
      return Future.succeededFuture(new RepairStep.Succeed(null));
    }
    var sources =
        shards.allCopies().stream()
            .filter(ShardObservation::isHealthy)
            .map(ShardObservation::location)
            .toList();
    var segment = task.segment().withLocations(sources);
    var permits =
        sources.stream()
            .map(ShardLocation::originId)
            .distinct()
            .map(origin -> throttle.acquire(origin, segment.shardBytes()))
            .toList();
    var request =
        new RestripeSegment(
            task.bucket(), task.key(), version, segment, task.taskId(), task.attempt());
    return Future.all(permits)
        .compose(_ -> env.bus().request(ObjectContract.RESTRIPE_SEGMENT, request))
        .map(response ->
            response.outcome() == RestripeResult.Outcome.GONE
                ? new RepairStep.SegmentDeleted()
                : new RepairStep.Succeed(null));
  }
}
