package io.kintsugi.maintenance.heal.repair;

import io.kintsugi.common.shard.ShardHeaders;
import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.Damage;
import io.kintsugi.contract.catalog.CatalogHealContract.ReportDamage;
import io.kintsugi.contract.catalog.CatalogHealContract.ShardMove;
import io.kintsugi.contract.maintenance.HealContract;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.HealPolicy;
import io.kintsugi.contract.model.heal.HealOutcome;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.VerifyDepth;
import io.kintsugi.contract.origin.OutageContract;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.maintenance.heal.backfill.OutageMonitor;
import io.kintsugi.maintenance.heal.backfill.RebalanceCoordinator;
import io.kintsugi.maintenance.heal.repair.HealClaim.RepairOutcome;
import io.kintsugi.maintenance.heal.throttle.DiskTurns;
import io.kintsugi.maintenance.heal.throttle.HealMemoryBudget;
import io.kintsugi.maintenance.heal.throttle.HealThrottle;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Runs one attempt at the heal task of a segment. The methods follow the order of the steps:
///
/// 1. Verify the shards and let [RepairPlan] choose sources and targets.
/// 2. Find an intact footer and a destination for each target.
/// 3. Reconstruct the targets under new names.
/// 4. Read them back.
/// 5. Update their locations by compare-and-set.
/// 6. When no damage is left, run [ExcessReplicaRemover], then [ShardMover] or [RestripeTask].
///
/// A step that changes the observed state of a shard or origin returns to planning. No file is ever
/// overwritten, so a crash leaves only orphans.
///
/// A [RepairPacing] decides when each step runs, and whether the repair may deviate from a single
/// regular pass. Confined to the heal event loop.
public final class SegmentRepair {
  private static final Logger LOG = LoggerFactory.getLogger(SegmentRepair.class);

  /// An attempt may run one reconstruction pass per shard plus this many before it is requeued.
  private static final int EXTRA_PASSES = 3;

  private final RuntimeEnvironment env;
  private final HealThrottle throttle;
  private final KeyRing keys;
  private final HealMemoryBudget memoryBudget;
  private final ShardLocationCommitter committer;

  private final HealClaim claim;
  private final Segment segment;
  private final SegmentShardSet shards;
  private final ExcessReplicaRemover trimmer;
  private final ShardMover mover;
  private final RestripeTask restripe;
  private final Set<Integer> excludedShards = new HashSet<>();
  private final Set<String> failedOrigins = new HashSet<>();
  private final Set<String> destinationOrigins = new HashSet<>();
  private final Map<Integer, ShardObservation> repaired = new TreeMap<>();

  /// The targets that were sent to the catalog.
  private final Set<ShardTarget> submitted = new HashSet<>();

  private final long claimedNanos;
  private HealPolicy policy;
  private RuntimeEnvironment.Timer emergencyTimer = () -> false;
  private long passStartNanos;
  private long queuedNanos;
  private long rebuildNanos;
  private long readBackNanos;
  private int passes;
  private boolean hashSources;
  private @Nullable RepairOutcome abortOutcome;
  private @Nullable ShardReconstructor activeReconstructor;
  private RepairPacing pacing;

  public SegmentRepair(
      RuntimeEnvironment env,
      KeyRing keys,
      HealMemoryBudget memoryBudget,
      OutageMonitor outages,
      RebalanceCoordinator rebalancer,
      ShardLocationCommitter committer,
      HealPolicy policy,
      HealClaim claim) {
    this.env = env;
    throttle = new HealThrottle(env.bus(), () -> isUrgent() || isAborted());
    this.keys = keys;
    this.memoryBudget = memoryBudget;
    this.committer = committer;
    this.policy = policy;
    this.claim = claim;
    segment = claim.task().segment();
    shards = new SegmentShardSet(env, throttle, outages, rebalancer, segment);
    pacing = new ImmediatePacing(claim, shards, committer.batcher());
    trimmer = new ExcessReplicaRemover(outages, rebalancer, claim, shards, committer);
    mover = new ShardMover(outages, rebalancer, claim, shards, trimmer);
    restripe =
        new RestripeTask(
            env,
            keys,
            throttle,
            claim.task(),
            shards,
            this::isAborted,
            () -> this.policy.pausesRestripes());
    claimedNanos = env.nanos();
  }

  /// Runs the repair. Never fails; errors become outcomes.
  public Future<RepairOutcome> run() {
    return abortOutcome == null ? run(pacing) : Future.succeededFuture(abortOutcome);
  }

  /// Like [#run()], but may also end as [RepairRun#DROPPED_OUT].
  Future<RepairOutcome> run(RepairPacing chosenPacing) {
    pacing = chosenPacing;
    queuedNanos = age().toNanos();
    return pacing.start(this::planAndExecute).recover(this::onFailure);
  }

  private Future<RepairOutcome> planAndExecute() {
    if (abortOutcome != null) {
      return Future.succeededFuture(abortOutcome);
    }
    var plan =
        RepairPlan.decide(segment.layout(), shards.observations(), excludedShards, shards::rank);
    if (shards.restsOnUncheckedShard(plan)) {
      return dropOut();
    }
    return switch (plan) {
      case RepairPlan.Rebuild(var sources, var targets) -> rebuild(sources, targets, null);
      case RepairPlan.VerifyFirst(var indexes) ->
          shards.verifyFully(indexes).compose(_ -> planAndExecute());
      case RepairPlan.Healthy() -> trimmer.trimThen(this::onHealthy).compose(this::execute);
      case RepairPlan.Deferred(var reason) ->
          trimmer
              .trimThen(() ->
                  restripe.isDue() ? restripe.next() : Future.succeededFuture(onDeferred(reason)))
              .compose(this::execute);
      case RepairPlan.Unrecoverable(var reason) ->
          recordDamage()
              .compose(
                  _ -> requeue(HealOutcome.UNRECOVERABLE, reason, HealBackoff.UNRECOVERABLE_DELAY));
    };
  }

  /// @param destinations origins by target index, or null to use normal placement
  private Future<RepairOutcome> rebuild(
      List<Integer> sources,
      List<Integer> targets,
      @Nullable Map<Integer, OriginState> destinations) {
    return deviateIf(
        passes > 0 || claim.isRestripe(), () -> startPass(sources, targets, destinations));
  }

  private Future<RepairOutcome> startPass(
      List<Integer> sources,
      List<Integer> targets,
      @Nullable Map<Integer, OriginState> destinations) {
    if (++passes > segment.layout().shards() + EXTRA_PASSES) {
      return retryLater("the repair did not finish in " + passes + " passes");
    }
    var overBudget = shards.findBudgetObstacle(sources);
    if (overBudget != null) {
      return retryLater(overBudget);
    }
    var locator = new FooterLocator(env, keys, segment, shards);
    if (pacing.ordersDiskAccess() && !PlacementConstraints.needsFooter(claim.task())) {
      var constraints = PlacementConstraints.forTask(claim.task());
      return place(sources, targets, destinations, constraints, locator::readAfterBlocks);
    }
    return locator
        .find(sources)
        .compose(found ->
            switch (found) {
              case FooterLocator.Found(var buffer) -> {
                var footer = buffer.getBytes();
                yield place(
                    sources,
                    targets,
                    destinations,
                    PlacementConstraints.forTask(claim.task(), footer, keys),
                    pacing.ordersDiskAccess()
                        ? locator::readAfterBlocks
                        : _ -> Future.succeededFuture(footer));
              }
              case FooterLocator.Suspect(var indexes) when indexes.isEmpty() ->
                  retryLater("no intact footer is readable");
              case FooterLocator.Suspect(var indexes) -> recheckSources(indexes);
              case FooterLocator.Rejected(var reason) -> retryLater(reason);
            });
  }

  private Future<RepairOutcome> place(
      List<Integer> sources,
      List<Integer> targets,
      @Nullable Map<Integer, OriginState> destinations,
      PlacementConstraints constraints,
      ShardReconstructor.FooterSource footer) {
    if (destinations != null) {
      return reconstruct(sources, destinations, footer);
    }
    return shards
        .chooseDestinations(targets, failedOrigins, constraints)
        .compose(chosen ->
            chosen.isEmpty()
                ? pacing.deviate(() -> makeRoom(targets))
                : reconstruct(sources, chosen, footer));
  }

  private Future<RepairOutcome> reconstruct(
      List<Integer> sources,
      Map<Integer, OriginState> destinations,
      ShardReconstructor.FooterSource footer) {
    return pacing.readSources(
        sources, destinations.values(), () -> transfer(sources, destinations, footer));
  }

  private Future<RepairOutcome> transfer(
      List<Integer> sources,
      Map<Integer, OriginState> destinations,
      ShardReconstructor.FooterSource footer) {
    if (abortOutcome != null) {
      return Future.succeededFuture(abortOutcome);
    }
    destinations.values().forEach(origin -> destinationOrigins.add(origin.id()));
    var header = ShardHeaders.of(segment, 0);
    var key = keys.forWrite(header.writeId());
    boolean ordered = pacing.ordersDiskAccess();
    boolean exclusive = ordered && segment.shardBytes() >= DiskTurns.EXCLUSIVE_BYTES;
    var memory = memoryBudget.reserve(sources.size() + destinations.size(), exclusive);
    int windowBytes = memory.windowBytes();
    var readers = SourceShardReader.openAll(env, shards, header, sources, windowBytes, ordered);
    var writeIds = claim.session().reserve();
    var targets = ShardTarget.openAll(env, shards, header, destinations, claim.session(), pacing);
    passStartNanos = env.nanos();
    var reconstructor =
        new ShardReconstructor(
            env,
            header,
            key,
            readers,
            targets,
            footer,
            segment.shardSha256(),
            hashSources,
            // Long waits for a low bandwidth limit would let the streams time out.
            isPacedRemotely(sources, destinations) ? 1 : memory.stripesPerStep(),
            throttle,
            pacing);
    activeReconstructor = reconstructor;
    emergencyTimer = startEmergencyTimer(reconstructor);
    return reconstructor
        .run()
        .onComplete(_ -> memoryBudget.release(memory))
        .compose(outcome -> {
          emergencyTimer.cancel();
          activeReconstructor = null;
          rebuildNanos += env.nanos() - passStartNanos;
          return deviateIf(
              outcome.written().size() < targets.size(),
              () -> verifyRebuilt(sources, targets, outcome));
        })
        .onComplete(result -> {
          writeIds.release();
          // A commit with an unknown outcome can still take effect, unless the segment is deleted.
          boolean deleted = result.succeeded() && result.result().kind() == HealOutcome.GONE;
          committer.discard(
              writeIds,
              targets.stream().filter(target -> deleted || !submitted.contains(target)).toList());
        });
  }

  private boolean isPacedRemotely(List<Integer> sources, Map<Integer, OriginState> destinations) {
    return !isUrgent()
        && Stream.concat(shards.originsOf(sources), destinations.values().stream())
            .anyMatch(OriginState::remote);
  }

  private Future<RepairOutcome> verifyRebuilt(
      List<Integer> sources, List<ShardTarget> targets, ShardReconstructor.Outcome outcome) {
    if (abortOutcome != null) {
      return Future.succeededFuture(abortOutcome);
    }
    shards.onSourcesRead();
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
    // Like any first write of a shard, an upload is not read back.
    boolean uploaded = written.stream().allMatch(t -> shards.get(t.index()).location().deferred());
    return policy.healVerificationRequired() && !uploaded
        ? readBack(written).compose(verified -> commit(verified, true))
        : commit(written, false);
  }

  /// Returns the targets whose stored bytes match the manifest hash.
  private Future<List<ShardTarget>> readBack(List<ShardTarget> written) {
    long startNanos = env.nanos();
    var verified = new ArrayList<ShardTarget>();
    var checks = new ArrayList<Future<?>>();
    for (var target : written) {
      checks.add(
          readBack(target.location())
              .onSuccess(observation -> {
                if (observation.isHealthy()) {
                  verified.add(target);
                } else {
                  LOG.warn(
                      "Read-back verification failed task={} origin={} status={} detail={}",
                      claim.task().taskId(),
                      target.location().originId(),
                      observation.status(),
                      observation.detail());
                  failedOrigins.add(target.location().originId());
                }
              }));
    }
    return Future.all(checks)
        .map(_ -> {
          readBackNanos += Math.max(1, env.nanos() - startNanos);
          return verified;
        });
  }

  private Future<ShardObservation> readBack(ShardLocation location) {
    return pacing.readBack(
        location.originId(),
        () ->
            isAborted()
                ? Future.failedFuture(KintsugiException.cancelled("The heal was aborted"))
                : shards.verify(location, VerifyDepth.DEEP));
  }

  private Future<RepairOutcome> commit(List<ShardTarget> verified, boolean wasReadBack) {
    return deviateIf(!failedOrigins.isEmpty(), () -> submit(verified, wasReadBack));
  }

  private Future<RepairOutcome> submit(List<ShardTarget> verified, boolean wasReadBack) {
    if (abortOutcome != null) {
      return Future.succeededFuture(abortOutcome);
    }
    if (verified.isEmpty()) {
      return planAndExecute();
    }
    CrashPoint.HEAL_VERIFIED.hit();
    submitted.addAll(verified);
    var moves =
        verified.stream()
            .map(target ->
                new ShardMove(shards.replacedAttemptId(target.index()), target.location()))
            .toList();
    return repaired.isEmpty() && !claim.isUpload()
        ? committer.commitBatched(
            shards,
            moves,
            timings(),
            pacing,
            () -> commitIndividually(verified, moves, wasReadBack))
        : commitIndividually(verified, moves, wasReadBack);
  }

  private Future<RepairOutcome> commitIndividually(
      List<ShardTarget> verified, List<ShardMove> moves, boolean wasReadBack) {
    return pacing
        .commitAlone(() -> committer.commit(moves))
        .compose(moved -> {
          CrashPoint.HEAL_MOVED.hit();
          for (var target : verified) {
            if (moved.movedIndexes().contains(target.index())) {
              repaired.put(target.index(), shards.get(target.index()));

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

  private Future<RepairStep> onHealthy() {
    if (restripe.isDue()) {
      return restripe.next();
    }
    // Such a shard does not count as redundancy, although it has just been verified.
    var stranded = shards.strandedIndexes();
    if (!stranded.isEmpty()) {
      return Future.succeededFuture(new RepairStep.Copy(stranded, null));
    }
    // A trim can free the place of a shard that was rebuilt outside its class.
    boolean moves =
        claim.isMove()
            || (segment.locations().size() > shards.allCopies().size()
                && !claim.isFullyReplicated()
                && !mover.findReturning().isEmpty());
    return Future.succeededFuture(
        moves ? mover.nextMove(excludedShards, repaired.isEmpty()) : new RepairStep.Succeed(null));
  }

  private Future<RepairOutcome> execute(RepairStep step) {
    return switch (step) {
      case RepairStep.Replan() -> planAndExecute();
      case RepairStep.Copy(var indexes, var destinations) ->
          rebuild(chooseSourcesOfCopy(indexes), indexes, destinations);
      case RepairStep.Retry(var reason) -> retryLater(reason);
      case RepairStep.Succeed(var remark) -> succeed(remark);
      case RepairStep.SegmentDeleted() -> segmentDeleted();
    };
  }

  /// A shard that leaves a remote origin is decoded from local ones instead of being downloaded.
  private List<Integer> chooseSourcesOfCopy(List<Integer> indexes) {
    int k = segment.layout().k();
    var local =
        shards.healthyLocalIndexes().stream()
            .filter(index -> !excludedShards.contains(index))
            .limit(k)
            .toList();
    return local.size() == k && indexes.stream().map(shards::get).anyMatch(shards::isRemote)
        ? local
        : indexes;
  }

  // Deviations from the normal path

  private Future<RepairOutcome> deviateIf(boolean irregular, Supplier<Future<RepairOutcome>> step) {
    return irregular ? pacing.deviate(step) : step.get();
  }

  private Future<RepairOutcome> makeRoom(List<Integer> targets) {
    return trimmer
        .freeFailureDomain()
        .compose(freed -> freed ? planAndExecute() : onNoDestination(targets));
  }

  /// Succeeds despite unreachable shards if none of them was reported and no damage remains.
  private RepairStep onDeferred(String reason) {
    if (claim.isMove()) {
      return mover.nextMove(excludedShards, repaired.isEmpty());
    }
    boolean damaged = shards.observations().stream().anyMatch(ShardObservation::isDamaged);
    boolean reportedAreHealthy =
        !claim.isFullCheck()
            && claim.task().knownDamage().stream()
                .allMatch(damage -> shards.get(damage.shardIndex()).isHealthy());
    return damaged || !reportedAreHealthy
        ? new RepairStep.Retry(reason)
        : new RepairStep.Succeed(null);
  }

  /// Verifies shards that failed to read. Those that verify are excluded from this attempt.
  private Future<RepairOutcome> recheckSources(Set<Integer> indexes) {
    return pacing.deviate(() ->
        shards
            .verifyFully(indexes)
            .compose(_ -> {
              indexes.stream()
                  .filter(index -> shards.get(index).hasUsableBlocks())
                  .forEach(excludedShards::add);
              return planAndExecute();
            }));
  }

  private Future<RepairOutcome> onNoDestination(List<Integer> targets) {
    if (restripe.isDue()) {
      return restripe.next().compose(this::execute);
    }
    if (mover.hasDepartingReplica()) {
      return mover.dropDepartingReplicas().compose(this::execute);
    }
    if (claim.isMove()) {
      return retryLater("no origin is available for " + targets.size() + " moved shards");
    }
    if (!targets.stream().allMatch(shards::isOnOutOrigin)) {
      return retryLater(
          "%s: no origin is available for %d rebuilt shards"
              .formatted(OutageContract.NO_SPARE_DOMAIN, targets.size()));
    }
    // A backfill task ends here. OutageMonitor queues it again when the pool changes.
    var reason =
        OutageContract.NO_SPARE_DOMAIN
            + ": no spare failure domain for the shards of origins that are marked out";
    return claim.isFullCheck()
        ? retryLater(reason)
        : trimmer
            .trimThen(() -> Future.succeededFuture(new RepairStep.Succeed(reason)))
            .compose(this::execute);
  }

  /// Aborts a slow emergency pass so that the repair can continue with other sources.
  private RuntimeEnvironment.Timer startEmergencyTimer(ShardReconstructor reconstructor) {
    if (!claim.isEmergency()) {
      return () -> false;
    }
    long elapsedMillis = Duration.ofNanos(env.nanos() - passStartNanos).toMillis();
    return env.after(
        Duration.ofMillis(Math.max(0, policy.emergencyHealTimeoutMillis() - elapsedMillis)),
        () -> {
          LOG.warn("Emergency heal pass timed out task={}", claim.task().taskId());
          env.bus()
              .publish(
                  HealContract.EMERGENCY_TIMED_OUT,
                  new HealContract.EmergencyTimedOut(claim.task().taskId(), env.clock().instant()));
          reconstructor.abort();
        });
  }

  /// Valid blocks with a wrong shard hash mean that a source was forged or written incorrectly.
  /// Verifying the sources usually identifies it. Later passes also hash what they read, because an
  /// origin can return different bytes to each reader.
  private Future<RepairOutcome> onChecksumMismatch(
      List<Integer> sources, ShardReconstructor.Outcome outcome) {
    LOG.error(
        "Rebuilt shards do not match the manifest hashes task={} writeId={} shards={}",
        claim.task().taskId(),
        segment.writeId(),
        outcome.mismatched());
    if (hashSources) {
      return retryLater("the rebuilt shards do not match the manifest hashes");
    }
    hashSources = true;
    return shards.verifyFully(sources).compose(_ -> planAndExecute());
  }

  /// Stores the damage that only this attempt has seen. Otherwise the durability report and its
  /// alerts would count an unrecoverable segment as readable.
  private Future<?> recordDamage() {
    var damages =
        shards.observations().stream()
            .filter(shard -> shard.isDamaged() && !shard.isAbsent() && !claim.isReported(shard))
            .map(shard ->
                new Damage(
                    segment.writeId(),
                    shard.index(),
                    shard.location().attemptId(),
                    shard.location().originId(),
                    shard.status(),
                    shard.manifestOnly(),
                    shard.detail()))
            .toList();
    return damages.isEmpty()
        ? Future.succeededFuture()
        : env.bus()
            .request(
                CatalogHealContract.REPORT_DAMAGE,
                new ReportDamage(damages, claim.task().cause(), null, claim.task().priority()));
  }

  /// The compare-and-set failed because the segment was deleted or its shards were moved.
  private Future<RepairOutcome> onCommitConflict() {
    return committer
        .segmentExists()
        .compose(exists ->
            exists
                ? retryLater("the shard locations were changed concurrently")
                : segmentDeleted());
  }

  private Future<RepairOutcome> onFailure(Throwable cause) {
    var failure = KintsugiException.from(cause);
    if (abortOutcome != null) {
      return Future.succeededFuture(abortOutcome);
    }
    if (failure.is(FailureCode.INTERNAL_ERROR)) {
      LOG.error("Heal failed unexpectedly task={}", claim.task().taskId(), cause);
    }
    return retryLater(failure.text());
  }

  // Outcomes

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

  Future<RepairOutcome> dropOut() {
    return Future.succeededFuture(abortOutcome == null ? RepairRun.DROPPED_OUT : abortOutcome);
  }

  private Future<RepairOutcome> retryLater(String reason) {
    return requeue(HealOutcome.RETRY, reason, HealBackoff.delayAfter(claim.task().failures() + 1));
  }

  private Future<RepairOutcome> requeue(HealOutcome kind, String reason, Duration delay) {
    return Future.succeededFuture(
        new RepairOutcome(kind, null, reason, delay.toMillis(), false, bytesWritten()));
  }

  private static Future<RepairOutcome> segmentDeleted() {
    return Future.succeededFuture(
        RepairOutcome.of(HealOutcome.GONE, "the object was overwritten or deleted"));
  }

  private long bytesWritten() {
    return repaired.size() * segment.shardBytes();
  }

  private HealResultFactory.Timings timings() {
    return new HealResultFactory.Timings(
        age().toNanos() - queuedNanos, rebuildNanos, readBackNanos);
  }

  // Control by the scheduler

  public HealClaim claim() {
    return claim;
  }

  SegmentShardSet shards() {
    return shards;
  }

  /// Applies a changed policy to the remaining steps and to the timeout of the running pass.
  public void applyPolicy(HealPolicy changed) {
    policy = changed;
    if (activeReconstructor != null && emergencyTimer.cancel()) {
      emergencyTimer = startEmergencyTimer(activeReconstructor);
    }
  }

  /// Returns whether the repair must not be throttled, which can change as it finds more damage.
  public boolean isUrgent() {
    return claim.isEmergency() || shards.hasLostAllRedundancy(claim.task());
  }

  /// Returns the time since the task was claimed.
  public Duration age() {
    return Duration.ofNanos(env.nanos() - claimedNanos);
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

  /// Gives the task back if it uses the origin, so that the next attempt plans without it.
  public void onOriginStalled(String originId) {
    if (shards.hasCopyOn(originId) || destinationOrigins.contains(originId)) {
      abort(RepairOutcome.of(HealOutcome.INTERRUPTED, "origin " + originId + " has stalled"));
      shards.abandonVerifications(originId);
    }
  }

  public boolean isInRun() {
    return pacing instanceof RepairRun.Member;
  }

  public boolean isAborted() {
    return abortOutcome != null;
  }

  /// Returns whether a batched commit has already stored the outcome.
  public boolean isRecorded() {
    return committer.isTaskCompleted();
  }
}
