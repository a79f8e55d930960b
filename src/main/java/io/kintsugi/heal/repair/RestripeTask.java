package io.kintsugi.heal.repair;

import io.kintsugi.contract.ObjectContract;
import io.kintsugi.contract.ObjectContract.RestripeSegment;
import io.kintsugi.contract.catalog.CatalogHealContract.HealTask;
import io.kintsugi.contract.model.HealCause;
import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.heal.throttle.HealThrottle;
import io.vertx.core.Future;
import java.util.function.BooleanSupplier;

/// The restripe step of a [SegmentRepair]: requests that the object service rewrite a segment in
/// its bucket's layout, reading only shards that match their manifest hashes.
final class RestripeTask {
  private final RuntimeEnvironment env;
  private final HealThrottle throttle;
  private final BooleanSupplier aborted;
  private final HealTask task;
  private final SegmentShardSet shards;
  private boolean hashesVerified;
  private boolean unneeded;

  RestripeTask(
      RuntimeEnvironment env,
      HealThrottle throttle,
      HealTask task,
      SegmentShardSet shards,
      BooleanSupplier aborted) {
    this.aborted = aborted;
    this.env = env;
    this.throttle = throttle;
    this.task = task;
    this.shards = shards;
  }

  /// Returns whether to restripe now. Missing shards are no obstacle, because a smaller pool may
  /// have no place for them. A Replicated segment must be intact, or it would lose replicas.
  boolean isDue() {
    return task.cause() == HealCause.RESTRIPE
        && !unneeded
        && (task.strategy() != PlacementStrategy.REPLICATED || shards.isHealthy());
  }

  Future<RepairStep> next() {
    if (shards.healthyCount() < task.segment().layout().k()) {
      return Future.succeededFuture(
          new RepairStep.Retry("too few shards can be read now to restripe the segment"));
    }
    var overBudget =
        shards.findBudgetObstacle(
            shards.observations().stream().map(ShardObservation::index).toList());
    if (overBudget != null) {
      return Future.succeededFuture(new RepairStep.Retry(overBudget));
    }
    if (!hashesVerified) {
      // Restriping computes new checksums, which would hide existing corruption permanently.
      hashesVerified = true;
      var all = shards.observations().stream().map(ShardObservation::index).toList();
      return shards.verifyFully(all).map(_ -> new RepairStep.Replan());
    }
    var version = task.versionId();
    if (version == null) {
      return Future.succeededFuture(skip());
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
            .map(origin -> throttle.acquireRead(origin, segment.shardBytes()))
            .toList();
    var request =
        new RestripeSegment(
            task.bucket(), task.key(), version, segment, task.taskId(), task.attempt());
    return Future.all(permits)
        .compose(_ ->
            aborted.getAsBoolean()
                ? Future.succeededFuture(new RepairStep.Replan())
                : restripe(request));
  }

  private Future<RepairStep> restripe(RestripeSegment request) {
    return env.bus()
        .request(ObjectContract.RESTRIPE_SEGMENT, request)
        .map(response ->
            switch (response.outcome()) {
              case RESTRIPED -> new RepairStep.Succeed(null);
              case GONE -> new RepairStep.SegmentDeleted();
              case UNNEEDED -> skip();
            });
  }

  /// The segment stays, so any damage to it still has to be handled.
  private RepairStep skip() {
    unneeded = true;
    return new RepairStep.Replan();
  }
}
