package io.kintsugi.heal.repair;

import io.kintsugi.contract.PolicyContract.HealPolicy;
import io.kintsugi.contract.catalog.CatalogHealContract.ShardMove;
import io.kintsugi.contract.model.HealOutcome;
import io.kintsugi.contract.model.Segment;
import io.kintsugi.contract.model.ShardStatus;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.VerifyDepth;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.core.stream.StreamTransport;
import io.kintsugi.heal.backfill.BackfillBlockReason;
import io.kintsugi.heal.queue.HealBackoff;
import io.kintsugi.heal.queue.HealClaim;
import io.kintsugi.heal.queue.HealClaim.RepairOutcome;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Repairs one segment: verifies its shards, reconstructs the damaged ones, reads them back and
/// updates their locations by compare-and-set.
///
/// A repair never overwrites a file, so a crash leaves only orphans. Confined to the heal event
/// loop.
public final class SegmentRepair {
  private static final Logger LOG = LoggerFactory.getLogger(SegmentRepair.class);

  /// An attempt may run one reconstruction pass per shard plus this many before it is requeued.
  private static final int EXTRA_PASSES = 3;

  private final RepairContext context;
  private final RuntimeEnvironment env;
  private final HealPolicy policy;
  private final HealClaim claim;
  private final Segment segment;
  private final SegmentShardSet shards;
  private final ShardLocationCommitter committer;
  private final ExcessReplicaRemover excessRemover;
  private final ShardReadBackVerifier readBackVerifier;
  private final Set<Integer> excludedShards = new HashSet<>();
  private final Set<String> failedOrigins = new HashSet<>();
  private final Map<Integer, ShardObservation> repaired = new TreeMap<>();
  private final long claimedNanos;
  private long queuedNanos;
  private long rebuildNanos;
  private int passes;
  private boolean sourcesRehashed;
  private boolean verifiedForRestripe;
  private @Nullable RepairOutcome abortOutcome;
  private @Nullable ShardReconstructor activeReconstructor;

  public SegmentRepair(RepairContext sharedContext, HealPolicy policy, HealClaim claim) {
    context = claim.isEmergency() ? sharedContext.withoutRateLimit() : sharedContext;
    env = context.env();
    this.policy = policy;
    this.claim = claim;
    segment = claim.task().segment();
    shards = new SegmentShardSet(context, segment);
    committer = new ShardLocationCommitter(context, claim);
    excessRemover = new ExcessReplicaRemover(context, claim, shards, committer);
    readBackVerifier = new ShardReadBackVerifier(env, claim, shards);
    claimedNanos = env.nanos();
  }

  public HealClaim claim() {
    return claim;
  }

  /// Returns the time since the task was claimed.
  public Duration age() {
    return Duration.ofNanos(env.nanos() - claimedNanos);
  }

  /// Runs the repair. Never fails; errors become outcomes.
  public Future<RepairOutcome> run() {
    if (abortOutcome != null) {
      return Future.succeededFuture(abortOutcome);
    }
    queuedNanos = age().toNanos();
    return shards
        .verifyInitially(claim.task())
        .compose(_ -> planAndExecute())
        .otherwise(this::toFailureOutcome);
  }

  /// Stops the repair as soon as possible with the given outcome, unless it completes first.
  public void abort(RepairOutcome outcome) {
    if (abortOutcome == null) {
      abortOutcome = outcome;
    }
    if (activeReconstructor != null) {
      activeReconstructor.abort();
    }
  }

  public boolean isAborted() {
    return abortOutcome != null;
  }

  /// Returns whether a batched commit has already stored the outcome.
  public boolean isRecorded() {
    return committer.isTaskCompleted();
  }

  private RepairOutcome toFailureOutcome(Throwable cause) {
    var failure = KintsugiException.from(cause);
    if (abortOutcome != null) {
      return abortOutcome;
    }
    if (failure.is(FailureCode.INTERNAL_ERROR)) {
      LOG.error("Heal failed unexpectedly task={}", claim.task().taskId(), cause);
    }
    return retryLater(failure.text());
  }

  private RepairOutcome retryLater(String reason) {
    int failures = claim.task().failures() + 1;
    return RepairOutcome.retry(reason, HealBackoff.delayAfter(failures).toMillis(), bytesWritten());
  }

  private long bytesWritten() {
    return repaired.size() * segment.shardBytes();
  }

  private Future<RepairOutcome> planAndExecute() {
    if (abortOutcome != null) {
      return Future.succeededFuture(abortOutcome);
    }
    return switch (RepairPlan.decide(
        segment.layout(), shards.observations(), excludedShards, shards::rank)) {
      case RepairPlan.Healthy() -> trimThen(() -> claim.isRestripe() ? restripe() : moveShards());
      case RepairPlan.Deferred(var reason) -> trimThen(() -> onDeferred(reason));
      case RepairPlan.Unrecoverable(var reason) ->
          Future.succeededFuture(
              new RepairOutcome(
                  HealOutcome.UNRECOVERABLE,
                  null,
                  reason,
                  HealBackoff.UNRECOVERABLE_DELAY.toMillis(),
                  false,
                  bytesWritten()));
      case RepairPlan.VerifyFirst(var indexes) ->
          shards.verifyAll(indexes, verifyDepth()).compose(_ -> planAndExecute());
      case RepairPlan.Rebuild(var sources, var targets) -> rebuild(sources, targets, null);
    };
  }

  private Future<RepairOutcome> moveShards() {
    return switch (ShardMovePlan.decide(claim, shards, excludedShards, repaired.isEmpty())) {
      case ShardMovePlan.Copy(var indexes, var destinations) ->
          rebuild(indexes, indexes, destinations);
      case ShardMovePlan.Blocked(var reason) -> Future.succeededFuture(retryLater(reason));
      case ShardMovePlan.Done() -> succeed(null);
    };
  }

  /// Succeeds despite unreachable shards if none of them was reported and no damage remains.
  private Future<RepairOutcome> onDeferred(String reason) {
    if (claim.isMove()) {
      return moveShards();
    }
    boolean damaged = shards.observations().stream().anyMatch(ShardObservation::isDamaged);
    boolean reportedAreHealthy =
        !claim.isFullCheck()
            && claim.task().knownDamage().stream()
                .allMatch(damage -> shards.get(damage.shardIndex()).isHealthy());
    return damaged || !reportedAreHealthy
        ? Future.succeededFuture(retryLater(reason))
        : succeed(null);
  }

  /// Ends a task that only lacks a destination for shards on out origins. [OutageMonitor] queues it
  /// again when the pool changes.
  private Future<RepairOutcome> onNoSpareDomain() {
    var reason =
        BackfillBlockReason.NO_SPARE_DOMAIN
            + ": no spare failure domain for the shards of out origins";
    return claim.isFullCheck()
        ? Future.succeededFuture(retryLater(reason))
        : trimThen(() -> succeed(reason));
  }

  private HealResultFactory.Timings timings() {
    return new HealResultFactory.Timings(
        age().toNanos() - queuedNanos, rebuildNanos, readBackVerifier.elapsedNanos());
  }

  private Future<RepairOutcome> succeed(@Nullable String reason) {
    var result =
        HealResultFactory.create(
            shards.effectiveLayout(),
            repaired.values(),
            shards.healthyCount(),
            shards.isFullyVerified(),
            timings());
    return Future.succeededFuture(
        new RepairOutcome(
            repaired.isEmpty() ? HealOutcome.HEALTHY : HealOutcome.HEALED,
            result,
            reason,
            0,
            shards.isFullyVerified(),
            bytesWritten()));
  }

  /// Drops excess copies, then continues. A damaged copy that cannot be dropped yet keeps the task
  /// open, because success would clear its damage report.
  private Future<RepairOutcome> trimThen(Supplier<Future<RepairOutcome>> next) {
    return excessRemover
        .dropExcess()
        .compose(damagedCopies ->
            damagedCopies.isEmpty()
                ? next.get()
                : Future.succeededFuture(
                    retryLater("a damaged excess copy cannot be dropped yet")));
  }

  /// Verifies every shard against its manifest hash first. Restriping computes new checksums, which
  /// would hide existing corruption permanently.
  private Future<RepairOutcome> restripe() {
    if (verifiedForRestripe) {
      return new RestripeTask(context, claim, shards.withHealthyLocations())
          .run(() -> succeed(null));
    }
    verifiedForRestripe = true;
    var all = shards.observations().stream().map(ShardObservation::index).toList();
    return shards.verifyAll(all, VerifyDepth.FORENSIC).compose(_ -> planAndExecute());
  }

  /// Never decreases, so that a shallower check cannot override the finding of a deeper one.
  private VerifyDepth verifyDepth() {
    return verifiedForRestripe || sourcesRehashed ? VerifyDepth.FORENSIC : VerifyDepth.DEEP;
  }

  /// @param destinations origins by target index, or null to use normal placement
  private Future<RepairOutcome> rebuild(
      List<Integer> sources,
      List<Integer> targets,
      @Nullable Map<Integer, OriginState> destinations) {
    if (++passes > segment.layout().shards() + EXTRA_PASSES) {
      return Future.succeededFuture(
          retryLater("the repair did not finish in " + passes + " passes"));
    }
    var footerLocator = new FooterLocator(context, segment, shards);
    return footerLocator
        .find(sources)
        .compose(found ->
            switch (found) {
              case FooterLocator.Found(var footer) ->
                  destinations == null
                      ? placeAndReconstruct(sources, targets, footer.getBytes())
                      : reconstruct(sources, destinations, footer.getBytes());
              case FooterLocator.Suspect(var indexes) when indexes.isEmpty() ->
                  Future.succeededFuture(retryLater("no intact footer is readable"));
              case FooterLocator.Suspect(var indexes) -> recheckSources(indexes);
              case FooterLocator.Rejected(var reason) -> Future.succeededFuture(retryLater(reason));
            });
  }

  /// Verifies shards that failed to read. Those that verify are excluded from this attempt.
  private Future<RepairOutcome> recheckSources(Set<Integer> indexes) {
    return shards
        .verifyAll(indexes, verifyDepth())
        .compose(_ -> {
          indexes.stream()
              .filter(index -> shards.get(index).hasUsableBlocks())
              .forEach(excludedShards::add);
          return planAndExecute();
        });
  }

  private Future<RepairOutcome> placeAndReconstruct(
      List<Integer> sources, List<Integer> targets, byte[] footer) {
    return shards
        .chooseDestinations(
            targets,
            failedOrigins,
            PlacementConstraints.forTask(claim.task(), footer, context.keys()))
        .compose(destinations ->
            destinations.isEmpty()
                ? excessRemover
                    .freeFailureDomain(verifyDepth())
                    .compose(freed -> freed ? planAndExecute() : onNoDestination(targets))
                : reconstruct(sources, destinations, footer));
  }

  private Future<RepairOutcome> onNoDestination(List<Integer> targets) {
    if (claim.isFullyReplicated() && !shards.departingCopies().isEmpty()) {
      return releaseReplicas();
    }
    return !claim.isMove() && targets.stream().allMatch(shards::isOnOutOrigin)
        ? onNoSpareDomain()
        : Future.succeededFuture(
            retryLater("no origin is available for " + targets.size() + " rebuilt shards"));
  }

  private Future<RepairOutcome> releaseReplicas() {
    return switch (shards.planReplicaRelease()) {
      case ReplicaReleasePlan.Drop(var trims) ->
          excessRemover
              .drop(trims)
              .compose(allDropped ->
                  allDropped
                      ? planAndExecute()
                      : Future.succeededFuture(retryLater("a replica cannot be dropped yet")));
      case ReplicaReleasePlan.VerifyFirst(var indexes) ->
          shards.verifyAll(indexes, verifyDepth()).compose(_ -> planAndExecute());
      case ReplicaReleasePlan.Deferred(var reason) -> Future.succeededFuture(retryLater(reason));
    };
  }

  private Future<RepairOutcome> reconstruct(
      List<Integer> sources, Map<Integer, OriginState> destinations, byte[] footer) {
    if (abortOutcome != null) {
      return Future.succeededFuture(abortOutcome);
    }
    var header = FooterLocator.header(segment, 0);
    var reservation = context.memoryBudget().reserve(sources.size() + destinations.size());
    int windowBytes =
        context.rateLimiter().isUnlimited()
            ? reservation.windowBytes()
            : StreamTransport.SHARD_WINDOW_BYTES;
    var readers = SourceShardReader.openAll(context, shards, header, sources, windowBytes);
    var targets = ShardTarget.openAll(context, shards, header, destinations, claim.owner());
    long startNanos = env.nanos();
    var reconstructor =
        new ShardReconstructor(
            env,
            header,
            readers,
            targets,
            footer,
            segment.shardSha256(),
            () -> context.rateLimiter().isUnlimited() ? reservation.blocks() : 1);
    activeReconstructor = reconstructor;
    var emergencyTimer = EmergencyHealTimeout.schedule(env, policy, claim, reconstructor);
    return reconstructor
        .run()
        .onComplete(_ -> context.memoryBudget().release(reservation))
        .compose(outcome -> {
          emergencyTimer.cancel();
          activeReconstructor = null;
          rebuildNanos += env.nanos() - startNanos;
          return verifyRebuilt(sources, targets, outcome);
        })
        .onComplete(_ ->
            targets.forEach(target -> context.session().release(target.location().attemptId())));
  }

  private Future<RepairOutcome> verifyRebuilt(
      List<Integer> sources, List<ShardTarget> targets, ShardReconstructor.Outcome outcome) {
    if (abortOutcome != null) {
      return Future.succeededFuture(abortOutcome);
    }
    targets.stream()
        .filter(target -> outcome.failedTargets().contains(target.index()))
        .forEach(target -> failedOrigins.add(target.location().originId()));
    if (!outcome.badSources().isEmpty()) {
      return recheckSources(outcome.badSources());
    }
    if (!outcome.mismatched().isEmpty()) {
      return onChecksumMismatch(sources, outcome);
    }
    CrashPoint.HEAL_BUILT.hit();
    var written = outcome.written();
    return policy.healVerificationRequired()
        ? readBackVerifier.verify(written, failedOrigins::add).compose(this::commit)
        : commit(written);
  }

  /// Valid blocks with a wrong shard hash mean that a source was written incorrectly. Rehashes the
  /// sources to identify it; if none is identified, nothing is committed.
  private Future<RepairOutcome> onChecksumMismatch(
      List<Integer> sources, ShardReconstructor.Outcome outcome) {
    LOG.error(
        "Rebuilt shards do not match the manifest hashes task={} writeId={} shards={}",
        claim.task().taskId(),
        segment.writeId(),
        outcome.mismatched());
    if (sourcesRehashed) {
      return Future.succeededFuture(
          retryLater("the rebuilt shards do not match the manifest hashes"));
    }
    sourcesRehashed = true;
    return shards.verifyAll(sources, VerifyDepth.FORENSIC).compose(_ -> planAndExecute());
  }

  private Future<RepairOutcome> commit(List<ShardTarget> verified) {
    if (abortOutcome != null) {
      return Future.succeededFuture(abortOutcome);
    }
    if (verified.isEmpty()) {
      return planAndExecute();
    }
    CrashPoint.HEAL_PROVEN.hit();
    var moves =
        verified.stream()
            .map(target ->
                new ShardMove(shards.replacedAttemptId(target.index()), target.location()))
            .toList();
    return repaired.isEmpty()
        ? committer.commitBatched(
            shards, moves, timings(), () -> commitIndividually(verified, moves))
        : commitIndividually(verified, moves);
  }

  private Future<RepairOutcome> commitIndividually(
      List<ShardTarget> verified, List<ShardMove> moves) {
    return committer
        .commit(moves)
        .compose(moved -> {
          CrashPoint.HEAL_MOVED.hit();
          for (var target : verified) {
            if (moved.movedIndexes().contains(target.index())) {
              repaired.put(target.index(), shards.get(target.index()));
              boolean wasReadBack = policy.healVerificationRequired();
              shards.recordRepair(
                  ShardObservation.of(target.location(), ShardStatus.HEALTHY, wasReadBack, ""));
            }
          }
          return moved.movedIndexes().size() == verified.size()
              ? planAndExecute()
              : onCommitConflict();
        })
        .recover(committer::onCommitFailure);
  }

  /// The compare-and-set failed because the segment was deleted or its shards were moved.
  private Future<RepairOutcome> onCommitConflict() {
    return committer
        .segmentExists()
        .map(alive ->
            alive
                ? retryLater("the shard locations were changed concurrently")
                : RepairOutcome.of(HealOutcome.GONE, "the object was overwritten or deleted"));
  }
}
