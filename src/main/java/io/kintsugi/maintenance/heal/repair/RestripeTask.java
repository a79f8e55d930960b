package io.kintsugi.maintenance.heal.repair;

import io.kintsugi.contract.catalog.CatalogHealContract.HealTask;
import io.kintsugi.contract.model.heal.HealCause;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.object.ObjectContract;
import io.kintsugi.contract.object.ObjectContract.RestripeSegment;
import io.kintsugi.contract.object.ObjectContract.Transition;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.WriteId;
import io.kintsugi.maintenance.heal.backfill.TransitionTargets;
import io.kintsugi.maintenance.heal.throttle.HealThrottle;
import io.vertx.core.Future;
import java.util.HashSet;
import java.util.Set;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/// The restripe step of a [SegmentRepair]: requests that the object service rewrite a segment in
/// its storage class and layout.
///
/// Restriping computes new checksums, which would hide existing corruption permanently. The sources
/// are therefore compared with their manifest hashes first. A transition skips that second read if
/// the MD5 of the data can confirm what it has read.
final class RestripeTask {
  private final RuntimeEnvironment env;
  private final KeyRing keys;
  private final HealThrottle throttle;
  private final BooleanSupplier aborted;
  private final BooleanSupplier paused;
  private final HealTask task;
  private final SegmentShardSet shards;
  private final Set<Integer> verifiedIndexes = new HashSet<>();
  private boolean unneeded;
  private boolean unconfirmed;

  RestripeTask(
      RuntimeEnvironment env,
      KeyRing keys,
      HealThrottle throttle,
      HealTask task,
      SegmentShardSet shards,
      BooleanSupplier aborted,
      BooleanSupplier paused) {
    this.paused = paused;
    this.aborted = aborted;
    this.env = env;
    this.keys = keys;
    this.throttle = throttle;
    this.task = task;
    this.shards = shards;
  }

  /// Returns whether to restripe now. Missing shards are no obstacle, because a smaller pool may
  /// have no place for them. A Replicated segment must be intact, or it would lose replicas.
  ///
  /// A transition for which the class has no room ends its task. It stays pending in the catalog.
  boolean isDue() {
    if (task.cause() != HealCause.RESTRIPE || unneeded || paused.getAsBoolean()) {
      return false;
    }
    return planTransition() != null
        || ((task.transition() == null || hasRetiredKey())
            && (task.strategy() != PlacementStrategy.REPLICATED || shards.isHealthy()));
  }

  private boolean hasRetiredKey() {
    return WriteId.parse(task.segment().writeId()).generation() < keys.generations().trustedFrom();
  }

  /// Returns null if the segment is in its class, or cannot go there now.
  private @Nullable Transition planTransition() {
    var target = task.transition();
    if (target == null) {
      return null;
    }
    var excluded =
        TransitionTargets.findExcluded(shards.origins(), target, task.segment().sizeBytes());
    return excluded == null ? null : new Transition(target.storageClass(), excluded, unconfirmed);
  }

  Future<RepairStep> next() {
    if (shards.healthyCount() < task.segment().layout().k()) {
      return Future.succeededFuture(
          new RepairStep.Retry("too few shards can be read now to restripe the segment"));
    }
    var needed =
        shards.observations().stream()
            .filter(shard -> !isOmitted(shard))
            .map(ShardObservation::index)
            .toList();
    var overBudget = shards.findBudgetObstacle(needed);
    if (overBudget != null) {
      return Future.succeededFuture(new RepairStep.Retry(overBudget));
    }
    var unverified = needed.stream().filter(index -> !verifiedIndexes.contains(index)).toList();
    var transition = planTransition();
    if (!unverified.isEmpty() && (transition == null || transition.sourcesVerified())) {
      verifiedIndexes.addAll(unverified);
      return shards.verifyFully(unverified).map(_ -> new RepairStep.Replan());
    }
    var version = task.versionId();
    if (version == null) {
      return Future.succeededFuture(skip());
    }
    var sources =
        shards.allCopies().stream()
            .filter(copy -> copy.isHealthy() && !isOmitted(copy))
            .map(ShardObservation::location)
            .toList();
    var segment = task.segment().withLocations(sources);
    var permits =
        sources.stream()
            .map(ShardLocation::originId)
            .distinct()
            .map(origin -> throttle.acquireRead(origin, segment.shardBytes()))
            .toList();
    long readable = sources.stream().map(ShardLocation::index).distinct().count();
    var request =
        new RestripeSegment(
            task.bucket(),
            task.key(),
            version,
            segment,
            task.taskId(),
            task.attempt(),
            (int) (shards.healthyCount() - readable),
            transition);
    return Future.all(permits)
        .compose(_ ->
            aborted.getAsBoolean()
                ? Future.succeededFuture(new RepairStep.Replan())
                : restripe(request));
  }

  /// Remote shards are not read if the local ones suffice. Under Replicated, the object service
  /// needs to know all copies.
  private boolean isOmitted(ShardObservation copy) {
    return shards.isRemote(copy)
        && task.strategy() != PlacementStrategy.REPLICATED
        && shards.healthyLocalIndexes().size() >= task.segment().layout().k();
  }

  private Future<RepairStep> restripe(RestripeSegment request) {
    return env.bus()
        .request(ObjectContract.RESTRIPE_SEGMENT, request)
        .map(response ->
            switch (response.outcome()) {
              case RESTRIPED -> new RepairStep.Succeed(null);
              case GONE -> new RepairStep.SegmentDeleted();
              case UNNEEDED -> skip();
              case UNCONFIRMED -> {
                unconfirmed = true;
                yield new RepairStep.Replan();
              }
            });
  }

  /// The segment stays, so any damage to it still has to be handled.
  private RepairStep skip() {
    unneeded = true;
    return new RepairStep.Replan();
  }
}
