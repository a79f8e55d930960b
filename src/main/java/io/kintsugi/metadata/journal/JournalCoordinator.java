package io.kintsugi.metadata.journal;

import io.kintsugi.common.job.PeriodicJob;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.FenceState;
import io.kintsugi.contract.catalog.CatalogJournalContract.GetJournalState;
import io.kintsugi.contract.catalog.CatalogJournalContract.JournalState;
import io.kintsugi.contract.catalog.CatalogJournalContract.SetFence;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.contract.metadata.JournalContract;
import io.kintsugi.contract.metadata.JournalContract.FoundStore;
import io.kintsugi.contract.metadata.JournalContract.GetJournal;
import io.kintsugi.contract.metadata.JournalContract.GetVerdict;
import io.kintsugi.contract.metadata.JournalContract.JournalSynced;
import io.kintsugi.contract.metadata.JournalContract.JournalView;
import io.kintsugi.contract.metadata.JournalContract.PublishMembership;
import io.kintsugi.contract.metadata.JournalContract.RepairJournal;
import io.kintsugi.contract.metadata.JournalContract.StartRebuild;
import io.kintsugi.contract.metadata.JournalContract.StoreFounded;
import io.kintsugi.contract.metadata.JournalContract.SyncJournal;
import io.kintsugi.contract.metadata.JournalContract.Verdict;
import io.kintsugi.contract.metadata.JournalContract.WriterDetected;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.task.RunState;
import io.kintsugi.contract.model.task.SubsystemStatus;
import io.kintsugi.contract.model.task.TaskKind;
import io.kintsugi.contract.node.DatabaseContract;
import io.kintsugi.contract.node.DatabaseContract.DatabaseDamaged;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.CheckOrigin;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.contract.origin.OriginRegistryContract.RestoreOrigins;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.metadata.journal.recovery.CatalogConsistencyResult;
import io.kintsugi.metadata.journal.recovery.CatalogRebuilder;
import io.kintsugi.metadata.journal.recovery.JournalCoverage;
import io.kintsugi.metadata.journal.recovery.JournalDivergenceDetector;
import io.kintsugi.metadata.journal.recovery.JournalInventory;
import io.kintsugi.metadata.journal.recovery.JournalInventoryLoader;
import io.kintsugi.metadata.journal.write.ConcurrentWriterDetector;
import io.kintsugi.metadata.journal.write.JournalAppender;
import io.kintsugi.metadata.journal.write.JournalMaintenance;
import io.kintsugi.metadata.journal.write.JournalPlacementPolicy;
import io.kintsugi.metadata.journal.write.JournalReplicator;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.BiFunction;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Controls the journal's life cycle: compares the catalog with the origins' journals at startup,
/// replicates changes while the two are consistent, and starts rebuilds.
///
/// A catalog that is empty, outdated or diverged is fenced: nothing is served or written until an
/// operator rebuilds it. If the origins are empty too, [FoundingPolicy] decides.
final class JournalCoordinator {
  private static final Logger LOG = LoggerFactory.getLogger(JournalCoordinator.class);

  /// Startup continues after this time even if replication has not caught up.
  private static final Duration CATCH_UP_TIMEOUT = Duration.ofSeconds(15);

  private static final Duration CHECK_RETRY_DELAY = Duration.ofSeconds(1);

  /// How long a rebuild request waits for the comparison that follows a rollback.
  private static final Duration RECHECK_WAIT = Duration.ofSeconds(3);

  /// Lets other nodes learn of a fence, and transactions in progress end.
  private static final Duration FENCE_SETTLE_TIME = Duration.ofSeconds(1);

  /// A run of maintenance may write and verify a snapshot of the whole catalog.
  private static final Duration MAINTENANCE_STALL_LIMIT = Duration.ofHours(6);

  /// How long founding waits for the origins of other nodes to be initialized.
  private static final long INITIALIZATION_WAIT_MILLIS = 15_000;

  private static final Duration FOUNDING_WAIT = Duration.ofSeconds(25);
  private static final Duration BUSY_NODE_WAIT = Duration.ofSeconds(20);

  private final RuntimeEnvironment env;
  private final long epoch;
  private final KeyRing keys;
  private final boolean offline;
  private final JournalDivergenceDetector divergenceDetector;
  private final JournalReplicator replicator;
  private final JournalMaintenance maintenance;
  private final ConcurrentWriterDetector writerDetector;
  private final PeriodicJob maintenanceJob;
  private final PeriodicJob writerCheckJob;
  private final FoundingPolicy founding;
  private final LocalWitness localWitness;

  /// Keeps founding and rebuilding apart from the comparisons that precede them.
  private final KeyedSerialExecutor comparisons = new KeyedSerialExecutor();

  private Future<?> originRecheck = Future.succeededFuture();
  private CatalogConsistencyResult consistency =
      new CatalogConsistencyResult(
          FenceCode.CHECKING, "the consistency check has not run yet", null);
  private @Nullable CatalogRebuilder rebuilder;

  /// Origins whose journals could not be read and that may hold all copies of the latest changes.
  private Set<String> uncheckedOrigins = Set.of();

  /// Incomplete while it is unknown whether a rolled-back catalog has also diverged.
  private Future<Void> rollbackRecheck = Future.succeededFuture();

  /// Overrides the result of every comparison until a rebuild has replaced the catalog's contents.
  private @Nullable CatalogConsistencyResult damage;

  /// What the node's repair of its embedded database is waiting for.
  private @Nullable String repairObstacle;

  /// The states that the node ends by itself. It does not while another node writes to its origins.
  private List<FenceCode> repairedStates = List.of();

  private boolean embeddedDatabase;
  private boolean verdictReached;

  /// Whether the catalog has been in service or was rebuilt, so that it needs no further proof.
  private boolean proven;

  private boolean originsChanged;

  JournalCoordinator(
      RuntimeEnvironment env,
      long epoch,
      KeyRing keys,
      FoundingPolicy founding,
      LocalWitness localWitness,
      long snapshotBytes,
      Duration maintenanceInterval,
      boolean offline) {
    this.founding = founding;
    this.localWitness = localWitness;
    this.offline = offline;
    this.epoch = epoch;
    this.env = env;
    this.keys = keys;
    divergenceDetector = new JournalDivergenceDetector(env, keys);
    replicator = new JournalReplicator(env, keys);
    maintenance =
        new JournalMaintenance(
            env, keys, replicator, localWitness, snapshotBytes, maintenanceInterval);
    writerDetector = new ConcurrentWriterDetector(env, replicator.instanceId());
    maintenanceJob = new PeriodicJob(env, TaskKind.JOURNAL_MAINTENANCE, this::maintain);
    writerCheckJob =
        new PeriodicJob(env, TaskKind.JOURNAL_WRITER_CHECK, this::checkConcurrentWriters);
  }

  void scheduleMaintenance(Duration interval) {
    maintenanceJob.every(interval).stalledAfter(MAINTENANCE_STALL_LIMIT).start();
    writerCheckJob.every(interval).catchingUp().stalledAfter(MAINTENANCE_STALL_LIMIT).start();
  }

  /// Completes when the catalog is in service or has been fenced.
  Future<?> start() {
    // The origins may not show a rollback that a node detected from its own commits.
    return comparisons.submit(() ->
        checkConsistency((fence, result) ->
            env.bus().isClustered() && result.isConsistent() && fence.code() == FenceCode.BEHIND
                ? new CatalogConsistencyResult(fence.code(), fence.reason(), null)
                : result));
  }

  Future<Verdict> verdict(GetVerdict request) {
    var rollbackReason = request.rollbackReason();
    if (rollbackReason != null && consistency.isConsistent()) {
      fenceAfterRollback(rollbackReason);
    }
    var fence = verdictReached ? new FenceState(consistency.code(), consistency.reason()) : null;
    return Future.succeededFuture(new Verdict(env.node(), fence));
  }

  private Future<?> checkConsistency() {
    return checkConsistency((_, result) -> result);
  }

  private Future<?> checkConsistency(
      BiFunction<FenceState, CatalogConsistencyResult, CatalogConsistencyResult> adjustResult) {
    // Record the file sizes first, so that writes the inventory misses are detected later.
    var writerBaseline = writerDetector.check();
    var inventory = new JournalInventoryLoader(env, keys, false).load();
    // Read the state last, so that it includes every inventoried change even if other nodes commit.
    var state =
        inventory.compose(_ ->
            env.bus().request(CatalogJournalContract.GET_JOURNAL_STATE, new GetJournalState()));
    return Future.all(inventory, state, writerBaseline)
        .compose(_ ->
            divergenceDetector
                .compare(state.result(), inventory.result())
                .compose(comparison -> {
                  var result =
                      CatalogConsistencyResult.evaluate(
                          state.result(), inventory.result(), comparison);
                  var fence = state.result().fence();
                  if (!verdictReached && fence.code() == FenceCode.DAMAGED) {
                    damage = new CatalogConsistencyResult(fence.code(), fence.reason(), null);
                  }
                  if (damage != null) {
                    return keepDamaged(damage, state.result(), inventory.result(), result);
                  }
                  var adjusted = adjustResult.apply(state.result().fence(), result);
                  var obstacle =
                      adjusted.isConsistent() && state.result().seq() == 0
                          ? founding.findObstacle(inventory.result().origins())
                          : null;
                  return obstacle == null
                      ? applyIfProven(state.result(), inventory.result(), adjusted)
                      : awaitFounding(obstacle, fence).<Void>mapEmpty();
                }));
  }

  /// A catalog that is in service when the journal moves here has been watched for rollbacks.
  private Future<Void> applyIfProven(
      JournalState catalog, JournalInventory inventory, CatalogConsistencyResult compared) {
    if (!compared.isConsistent() || proven || catalog.seq() == 0 || catalog.fence().isUnfenced()) {
      return applyResult(catalog, inventory, compared).mapEmpty();
    }
    var local = localWitness.find(catalog.clusterId());
    var stored = inventory.newestWitnesses(catalog.clusterId(), local);
    Future<List<PoolMembership>> witnesses =
        stored.isEmpty()
            ? new PoolMembershipStore(env, keys).loadFromCatalog().map(List::of)
            : Future.succeededFuture(stored);
    return witnesses
        .map(newest -> CatalogConsistencyResult.prove(catalog, inventory, newest, local))
        .compose(result ->
            result.code() == FenceCode.UNPROVEN && result.equals(consistency)
                ? Future.succeededFuture()
                : applyResult(catalog, inventory, result).mapEmpty());
  }

  /// Draws a new cluster id, because the catalog may have adopted that of origins that are now
  /// away. A founding that was interrupted keeps its id, because other nodes may be writing it to
  /// their origins.
  private Future<?> awaitFounding(String reason, FenceState fence) {
    if (isUnfounded() || fence.isUnfenced()) {
      return reason.equals(consistency.reason())
          ? Future.succeededFuture()
          : setFence(new CatalogConsistencyResult(FenceCode.UNFOUNDED, reason, null));
    }
    var id = new byte[16];
    env.random().nextBytes(id);
    return setFence(
        new CatalogConsistencyResult(FenceCode.UNFOUNDED, reason, HexFormat.of().formatHex(id)));
  }

  private boolean isUnfounded() {
    return consistency.code() == FenceCode.UNFOUNDED;
  }

  private boolean isAwaitingOrigins() {
    return isUnfounded()
        || (consistency.code() == FenceCode.UNPROVEN
            && (rebuilder == null || rebuilder.hasEnded()));
  }

  /// Notices disks with data that have joined or been mounted since the last comparison.
  private Future<?> recheckAwaitedOrigins() {
    return isAwaitingOrigins() ? checkConsistency() : Future.succeededFuture();
  }

  /// Once the store exists, a slow origin must not make the request time out. The founding ends the
  /// caller's temporary token, and only this response leads to its replacement.
  Future<StoreFounded> found(FoundStore request) {
    boolean existed = consistency.isConsistent();
    var founding = foundAndInitialize(request);
    return waitAtMost(FOUNDING_WAIT, founding)
        .compose(_ ->
            founding.isComplete() || !consistency.isConsistent()
                ? founding
                : describeStore(!existed));
  }

  private Future<StoreFounded> foundAndInitialize(FoundStore request) {
    return comparisons.submit(() ->
        consistency.isConsistent()
            ? describeStore(false)
            : new JournalInventoryLoader(env, keys, false)
                .load()
                .compose(this::checkOrigins)
                .compose(_ -> recheckAwaitedOrigins())
                .compose(_ ->
                    consistency.isConsistent()
                        ? Future.succeededFuture()
                        : foundOnBlankOrigins(request))
                .compose(_ -> describeStore(true)));
  }

  private Future<StoreFounded> describeStore(boolean created) {
    return env.bus()
        .request(CatalogJournalContract.GET_JOURNAL_STATE, new GetJournalState())
        .map(catalog -> new StoreFounded(catalog.clusterId(), created));
  }

  private Future<?> foundOnBlankOrigins(FoundStore request) {
    if (!isUnfounded()) {
      throw foundingRefused(fenceMessage());
    }
    var catalog =
        env.bus().request(CatalogJournalContract.GET_JOURNAL_STATE, new GetJournalState());
    return catalog
        .compose(_ -> awaitReadableOrigins(request, env.nanos() + BUSY_NODE_WAIT.toNanos()))
        .compose(inventory -> {
          var refusal = FoundingPolicy.findRefusal(inventory.origins(), request.force());
          if (refusal != null) {
            throw foundingRefused(refusal);
          }
          LOG.info("Founding a new store clusterId={}", catalog.result().clusterId());
          return applyResult(catalog.result(), inventory, CatalogConsistencyResult.CONSISTENT)
              .compose(_ -> awaitInitialized(inventory));
        });
  }

  /// The origins of a busy node are unreadable for moments, which is no reason to refuse.
  private Future<JournalInventory> awaitReadableOrigins(FoundStore request, long deadlineNanos) {
    return new JournalInventoryLoader(env, keys, false)
        .load()
        .compose(inventory ->
            !request.force()
                    && inventory.origins().stream().anyMatch(this::isUnreadOnOtherNode)
                    && env.nanos() - deadlineNanos < 0
                ? waitAtMost(CHECK_RETRY_DELAY, Promise.promise().future())
                    .compose(_ -> awaitReadableOrigins(request, deadlineNanos))
                : Future.succeededFuture(inventory));
  }

  private boolean isUnreadOnOtherNode(OriginState origin) {
    return FoundingPolicy.isUnread(origin)
        && origin.node() != null
        && !env.node().equals(origin.node());
  }

  private static KintsugiException foundingRefused(String reason) {
    return KintsugiException.of(
        FailureCode.CONFLICT, "Cannot found a new store: " + reason, FailureReason.CLUSTER);
  }

  /// Other nodes can initialize their origins only once they have learned that the fence is lifted.
  private Future<?> awaitInitialized(JournalInventory inventory) {
    return RetryPolicy.runWithDeadline(
            env,
            INITIALIZATION_WAIT_MILLIS,
            () -> true,
            () ->
                checkOrigins(inventory)
                    .compose(_ -> env.bus().request(OriginContract.LIST_ORIGINS, new ListOrigins()))
                    .<Void>compose(list ->
                        hasMarker(list.origins(), MarkerState.NEW)
                            ? Future.failedFuture(
                                KintsugiException.of(FailureCode.UNAVAILABLE, "Origins are new"))
                            : maintenance.publishMembership()))
        .otherwiseEmpty();
  }

  private static boolean hasMarker(List<OriginState> origins, MarkerState marker) {
    return origins.stream().anyMatch(origin -> origin.marker() == marker);
  }

  /// Fences the catalog if the disks of another store have been mounted over all of its own.
  private Future<?> recheckForeignOrigins() {
    return env.bus()
        .request(OriginContract.LIST_ORIGINS, new ListOrigins())
        .compose(list ->
            hasMarker(list.origins(), MarkerState.FOREIGN)
                    && !hasMarker(list.origins(), MarkerState.OURS)
                ? new JournalInventoryLoader(env, keys, false).load().compose(this::fenceIfForeign)
                : Future.succeededFuture());
  }

  private Future<?> fenceIfForeign(JournalInventory inventory) {
    return env.bus()
        .request(CatalogJournalContract.GET_JOURNAL_STATE, new GetJournalState())
        .compose(catalog -> {
          var result =
              CatalogConsistencyResult.evaluate(
                  catalog,
                  inventory,
                  new CatalogConsistencyResult.HistoryComparison(List.of(), List.of()));
          if (result.code() != FenceCode.OTHER_CLUSTER && result.code() != FenceCode.LOST) {
            return Future.succeededFuture();
          }
          replicator.pause();
          return applyResult(catalog, inventory, result);
        });
  }

  /// Replication continues, so that the changes that can still be read reach the journal.
  void onDamage(DatabaseDamaged event) {
    if (damage == null) {
      damage =
          new CatalogConsistencyResult(
              FenceCode.DAMAGED, "the database is damaged: " + event.damage(), null);
      setFence(damage).onComplete(_ -> LOG.error("CATALOG FENCED reason=\"{}\"", fenceMessage()));
    }
  }

  /// Replicates the changes of a catalog that is damaged but has the journal's history.
  private Future<Void> keepDamaged(
      CatalogConsistencyResult damaged,
      JournalState catalog,
      JournalInventory inventory,
      CatalogConsistencyResult comparison) {
    if (comparison.isConsistent() && !offline) {
      var journals = inventory.journalsOf(catalog.clusterId());
      int copies = JournalPlacementPolicy.targetCopies(catalog.maxParity(), inventory.origins());
      long durableSeq =
          JournalCoverage.durableSeq(catalog.firstRetainedSeq() - 1, journals, copies);
      replicator
          .start(catalog.clusterId(), durableSeq, catalog.maxParity(), copies)
          .onFailure(cause -> LOG.debug("Journal catch-up failed", cause));
    }
    return setFence(damaged)
        .onComplete(_ -> LOG.error("CATALOG FENCED reason=\"{}\"", fenceMessage()))
        .mapEmpty();
  }

  /// Leaves the repair of a damaged database to the node, which replaces it.
  ///
  /// @param states those in which the node rebuilds the catalog without being asked
  void followNodeRepair(List<FenceCode> states) {
    repairedStates = states;
    embeddedDatabase = true;
    env.bus()
        .subscribe(DatabaseContract.REPAIR_REPORTED, status -> repairObstacle = status.obstacle());
  }

  private Future<?> applyResult(
      JournalState catalog, JournalInventory inventory, CatalogConsistencyResult result) {
    consistency = result;
    proven |= result.isConsistent();
    if (offline && result.isConsistent()) {
      return Future.succeededFuture();
    }
    uncheckedOrigins =
        result.isConsistent() && catalog.seq() > 0
            ? findUncheckedOrigins(catalog, inventory)
            : Set.of();
    if (!uncheckedOrigins.isEmpty()) {
      LOG.warn(
          "Cannot confirm that the catalog is current until more origins respond origins={}",
          uncheckedOrigins);
    }
    inventory.rejections().forEach(detail -> LOG.warn("Journal data rejected detail={}", detail));
    if (!result.isConsistent()) {
      LOG.error(
          "CATALOG FENCED, nothing is written or served code={} reason=\"{}\"",
          result.code(),
          offline ? result.reason() : describeFence());
    }
    return setFence(result)
        .compose(_ ->
            result.isConsistent()
                ? startReplication(catalog, inventory)
                : Future.succeededFuture());
  }

  private static Set<String> findUncheckedOrigins(
      JournalState catalog, JournalInventory inventory) {
    var origins =
        inventory.journals().stream().map(JournalInventory.OriginJournal::origin).toList();
    return inventory.uncheckedOrigins(
        catalog.clusterId(), JournalPlacementPolicy.targetCopies(catalog.maxParity(), origins));
  }

  Future<?> setFence(CatalogConsistencyResult verdict) {
    var result = damage == null ? verdict : damage;
    verdictReached = true;
    consistency = result;
    return env.bus()
        .request(
            CatalogJournalContract.SET_FENCE,
            new SetFence(result.code(), result.reason(), result.clusterId()));
  }

  /// Rechecks the origins that were waiting for the catalog and replicates its outstanding changes.
  Future<?> startReplication(JournalState catalog, JournalInventory inventory) {
    long floor = catalog.firstRetainedSeq() - 1;
    var origins =
        inventory.journals().stream().map(JournalInventory.OriginJournal::origin).toList();
    int copies = JournalPlacementPolicy.targetCopies(catalog.maxParity(), origins);
    long durableSeq =
        JournalCoverage.durableSeq(floor, inventory.journalsOf(catalog.clusterId()), copies);
    maintenance.resume(inventory.journalsOf(catalog.clusterId()));
    return checkOrigins(inventory)
        .compose(_ -> {
          var caughtUp =
              replicator.start(catalog.clusterId(), durableSeq, catalog.maxParity(), copies);
          if (floor
              > JournalCoverage.durableSnapshotSeq(
                  inventory.journalsOf(catalog.clusterId()), copies)) {
            replicator.markUnderReplicated();
          }
          caughtUp.onFailure(cause ->
              LOG.warn("Journal catch-up failed error={}", KintsugiException.from(cause).text()));
          return waitAtMost(
              CATCH_UP_TIMEOUT, caughtUp.compose(_ -> maintenance.publishMembership()));
        })
        .onSuccess(_ ->
            LOG.info(
                "Journal replication started fromSeq={} durableSeq={} copies={} origins={}",
                durableSeq,
                replicator.durableSeq(),
                replicator.targetCopies(),
                replicator.appenders().stream().map(JournalAppender::originId).toList()));
  }

  private Future<?> waitAtMost(Duration limit, Future<?> work) {
    var promise = Promise.<Void>promise();
    var timer = env.after(limit, promise::tryComplete);
    work.onComplete(_ -> {
      timer.cancel();
      promise.tryComplete();
    });
    return promise.future();
  }

  Future<?> checkOrigins(JournalInventory inventory) {
    var checks =
        inventory.journals().stream()
            .map(journal ->
                env.bus()
                    .request(OriginContract.CHECK_ORIGIN, new CheckOrigin(journal.origin().id()))
                    .onFailure(cause ->
                        LOG.warn(
                            "Origin check failed origin={} error={}",
                            journal.origin().id(),
                            KintsugiException.from(cause).text())))
            .toList();
    return checks.isEmpty() ? Future.succeededFuture() : Future.join(checks).otherwiseEmpty();
  }

  /// Replicates changes for which no caller requests a sync.
  void onChangesCommitted() {
    if (consistency.isConsistent() && !replicator.isGathering()) {
      replicator.sync().compose(_ -> maintenance.announceWriters()).onFailure(this::onSyncFailure);
    }
  }

  /// Fences the catalog if it lacks changes that were already journaled, which means that it was
  /// rolled back while in use. The recheck only determines whether it has also diverged.
  private void onSyncFailure(Throwable cause) {
    var failure = KintsugiException.from(cause);
    if (!consistency.isConsistent() || !failure.is(FailureReason.CATALOG_BEHIND)) {
      LOG.debug("Journal sync failed", cause);
      return;
    }
    fenceAfterRollback(failure.text());
  }

  /// Every node learns the state BEHIND at once, so that it outlasts a move of the journal.
  private void fenceAfterRollback(String reason) {
    replicator.pause();
    var behind = new CatalogConsistencyResult(FenceCode.BEHIND, reason, null);
    var rechecked = Promise.<Void>promise();
    rollbackRecheck = rechecked.future();
    setFence(behind).onComplete(_ -> recheckAfterRollback(behind, rechecked));
  }

  private void recheckAfterRollback(CatalogConsistencyResult fallback, Promise<Void> rechecked) {
    checkConsistency((_, result) -> result.isConsistent() ? fallback : result)
        .onSuccess(_ -> rechecked.complete())
        .onFailure(cause -> {
          LOG.warn(
              "Catalog consistency check failed, retrying error={}",
              KintsugiException.from(cause).text());
          env.after(CHECK_RETRY_DELAY, () -> recheckAfterRollback(fallback, rechecked));
        });
  }

  /// An origin that was down at startup may reveal that the catalog is outdated.
  private Future<Void> recheckLateOrigins() {
    if (uncheckedOrigins.isEmpty()) {
      return Future.<Void>succeededFuture();
    }
    return env.bus()
        .request(OriginContract.LIST_ORIGINS, new ListOrigins())
        .onSuccess(list ->
            // An origin that was removed will never respond.
            uncheckedOrigins =
                list.origins().stream()
                    .map(OriginState::id)
                    .filter(uncheckedOrigins::contains)
                    .collect(Collectors.toSet()))
        .compose(list ->
            list.origins().stream().anyMatch(this::isLateOriginAvailable)
                ? new JournalInventoryLoader(env, keys, false)
                    .load()
                    .compose(this::recheckLateOrigins)
                : Future.<Void>succeededFuture());
  }

  /// Another writer with the same history shares this database and is accepted.
  private Future<?> checkConcurrentWriters() {
    if (!consistency.isConsistent()) {
      return PeriodicJob.defer(fenceMessage());
    }
    return writerDetector
        .check()
        .compose(origins ->
            origins.isEmpty()
                ? Future.succeededFuture()
                : new JournalInventoryLoader(env, keys, false)
                    .load()
                    .compose(all ->
                        compareConcurrentWriter(
                            all.withoutInstance(replicator.instanceId()).restrictTo(origins))));
  }

  private Future<?> compareConcurrentWriter(JournalInventory inventory) {
    return env.bus()
        .request(CatalogJournalContract.GET_JOURNAL_STATE, new GetJournalState())
        .compose(catalog ->
            divergenceDetector
                .compare(catalog, inventory)
                .compose(comparison -> {
                  var result = CatalogConsistencyResult.evaluate(catalog, inventory, comparison);
                  if (result.isConsistent() || !consistency.isConsistent()) {
                    writerDetector.acknowledge(inventory.respondingOrigins());
                    return Future.succeededFuture();
                  }
                  replicator.pause();
                  repairedStates = List.of();
                  env.bus().publish(JournalContract.WRITER_DETECTED, new WriterDetected());
                  return applyResult(catalog, inventory, result.withConcurrentWriterWarning());
                }));
  }

  private boolean isLateOriginAvailable(OriginState origin) {
    return uncheckedOrigins.contains(origin.id()) && origin.owned();
  }

  /// Reads the catalog state after the inventory, so that it includes every inventoried change.
  private Future<Void> recheckLateOrigins(JournalInventory fullInventory) {
    return env.bus()
        .request(CatalogJournalContract.GET_JOURNAL_STATE, new GetJournalState())
        .compose(catalog ->
            recheckLateOrigins(catalog, fullInventory.withoutInstance(replicator.instanceId())));
  }

  private Future<Void> recheckLateOrigins(JournalState catalog, JournalInventory inventory) {
    var lateInventory = inventory.restrictTo(uncheckedOrigins);
    var stillUnchecked = new TreeSet<>(findUncheckedOrigins(catalog, inventory));
    stillUnchecked.retainAll(uncheckedOrigins);
    if (lateInventory.lastSeq(catalog.clusterId()) == 0) {
      uncheckedOrigins = stillUnchecked;
      return Future.<Void>succeededFuture();
    }
    return divergenceDetector
        .compare(catalog, lateInventory)
        .compose(comparison -> {
          var result = CatalogConsistencyResult.evaluate(catalog, lateInventory, comparison);
          if (!consistency.isConsistent()) {
            return Future.<Void>succeededFuture();
          }
          if (result.isConsistent()) {
            uncheckedOrigins = stillUnchecked;
            LOG.info(
                "Catalog is consistent with the origins that returned uncheckedOrigins={}",
                stillUnchecked);
            return Future.<Void>succeededFuture();
          }
          replicator.pause();
          return applyResult(catalog, lateInventory, result).<Void>mapEmpty();
        });
  }

  void onOriginChanged() {
    originsChanged = true;
  }

  /// Starts maintenance early if an origin has changed, for example because it is being drained.
  void poll() {
    onChangesCommitted();
    if (isAwaitingOrigins() && originRecheck.isComplete()) {
      originRecheck =
          comparisons
              .submit(this::recheckAwaitedOrigins)
              .onFailure(cause -> LOG.debug("Catalog consistency check failed", cause));
    }
    if (originsChanged) {
      // A new origin's first listing is what later ones are compared with.
      writerCheckJob.runNow();
      maintenanceJob.runNow();
    }
  }

  private Future<Void> maintain() {
    if (!consistency.isConsistent()) {
      return PeriodicJob.defer(fenceMessage());
    }
    originsChanged = false;
    return recheckLateOrigins()
        .compose(_ -> recheckForeignOrigins())
        .compose(_ ->
            consistency.isConsistent() ? maintenance.run() : PeriodicJob.defer(fenceMessage()));
  }

  Future<EmptyResponse> repair(RepairJournal request) {
    return maintenance.repair().map(new EmptyResponse());
  }

  Future<EmptyResponse> purge(JournalContract.PurgeJournal request) {
    return maintenance.purgeBefore(request.generation()).map(new EmptyResponse());
  }

  Future<EmptyResponse> publishMembership(PublishMembership request) {
    return replicator
        .syncAcrossNodes()
        .compose(_ -> maintenance.publishMembership())
        .map(new EmptyResponse());
  }

  Future<JournalSynced> sync(SyncJournal request) {
    return (request.oneNodeSuffices() ? replicator.sync() : replicator.syncAcrossNodes())
        .compose(seq -> tellWitnesses(request, seq).map(new JournalSynced(seq)));
  }

  private Future<?> tellWitnesses(SyncJournal request, long seq) {
    if (!consistency.isConsistent()) {
      return Future.succeededFuture();
    }
    if (Boolean.TRUE.equals(request.seal())) {
      replicator.seal();
    }
    if (!request.witnessed()) {
      return maintenance.announceWriters();
    }
    var updated = waitAtMost(JournalMaintenance.WITNESS_WAIT, maintenance.updateWitnesses(seq));
    return maintenance.announceWriters().compose(_ -> updated);
  }

  void stop() {
    replicator.pause();
  }

  Future<JournalView> view(GetJournal request) {
    return Future.succeededFuture(view());
  }

  private JournalView view() {
    var running = rebuilder;
    var remedy = findRemedy();
    return new JournalView(
        consistency.code(),
        remedy == null ? consistency.reason() : consistency.reason() + "; " + remedy,
        replicator.durableSeq(),
        replicator.targetCopies(),
        replicator.appenders().stream().map(JournalAppender::originId).toList(),
        replicator.warning(),
        running == null ? null : running.view());
  }

  Future<JournalView> rebuild(StartRebuild request) {
    return waitAtMost(RECHECK_WAIT, rollbackRecheck).compose(_ -> startRebuild(request));
  }

  private Future<JournalView> startRebuild(StartRebuild request) {
    var running = rebuilder;
    if (running != null && !running.hasEnded()) {
      throw KintsugiException.of(
          FailureCode.CONFLICT, "A catalog rebuild is already running", FailureReason.REBUILD);
    }
    if (!request.dryRun() && embeddedDatabase && damage != null) {
      rebuilder = null;
      return env.bus().request(DatabaseContract.REPLACE, request).map(_ -> view());
    }
    if (!request.dryRun()) {
      requireRebuildable(request);
    }
    var newRebuilder = new CatalogRebuilder(env, epoch, keys, localWitness, request);
    rebuilder = newRebuilder;
    boolean inUse = !request.dryRun() && consistency.isConsistent();
    Future<?> prepared =
        !request.dryRun() && (inUse || damage != null)
            ? flushForRebuild()
            : comparisons.submit(Future::succeededFuture);
    prepared
        .transform(_ ->
            newRebuilder.run(() -> {
              if (request.fromEmpty()) {
                damage = null;
              }
              return activateRebuiltCatalog();
            }))
        // A refusal has changed nothing, so the catalog can return to service.
        .recover(cause ->
            inUse
                ? checkConsistency().transform(_ -> Future.<Void>failedFuture(cause))
                : Future.<Void>failedFuture(cause))
        .onFailure(cause ->
            LOG.error(
                "Catalog rebuild failed error={}", KintsugiException.from(cause).text(), cause));
    return Future.succeededFuture(view());
  }

  /// Fences the catalog, and journals what it has committed before it is discarded.
  private Future<?> flushForRebuild() {
    return setFence(
            new CatalogConsistencyResult(FenceCode.REBUILDING, "a rebuild was requested", null))
        .compose(_ -> waitAtMost(FENCE_SETTLE_TIME, Promise.promise().future()))
        .compose(_ -> waitAtMost(CATCH_UP_TIMEOUT, replicator.sync()))
        .onComplete(_ -> replicator.pause());
  }

  private Future<?> activateRebuiltCatalog() {
    proven = true;
    return checkConsistency()
        .compose(_ ->
            consistency.isConsistent()
                ? restoreOrigins()
                : Future.failedFuture(
                    KintsugiException.of(
                        FailureCode.CONFLICT, "The rebuild is incomplete: " + fenceMessage())));
  }

  /// A failure does not fail the rebuild, because the origin feature keeps trying and reports it.
  /// An offline rebuild leaves the catalog fenced, and the origins to the next start.
  private Future<?> restoreOrigins() {
    if (offline) {
      return Future.succeededFuture();
    }
    return env.bus()
        .request(OriginRegistryContract.RESTORE_ORIGINS, new RestoreOrigins())
        .onFailure(cause ->
            LOG.warn("Origins not restored yet error={}", KintsugiException.from(cause).text()))
        .otherwiseEmpty();
  }

  private void requireRebuildable(StartRebuild request) {
    if (!rollbackRecheck.isComplete()) {
      throw KintsugiException.of(
          FailureCode.CONFLICT,
          "Cannot rebuild yet: the catalog is still being compared with the origins. Try again"
              + " shortly. It is fenced because of this: "
              + consistency.reason(),
          FailureReason.REBUILD);
    }
    switch (consistency.code()) {
      case LOST, BEHIND, REBUILDING -> {}
      case FORKED -> {
        if (!request.fromEmpty() && request.discardJournals().isEmpty()) {
          throw KintsugiException.of(
              FailureCode.CONFLICT,
              "Cannot rebuild: the catalog is forked: " + consistency.reason(),
              FailureReason.CATALOG_FORKED);
        }
      }
      case UNPROVEN -> {
        if (!request.acceptGap()) {
          throw KintsugiException.of(
              FailureCode.CONFLICT, "Cannot rebuild: " + fenceMessage(), FailureReason.JOURNAL_GAP);
        }
      }
      case DAMAGED -> {
        if (!request.fromEmpty()) {
          throw KintsugiException.of(
              FailureCode.CONFLICT, "Cannot rebuild: " + fenceMessage(), FailureReason.REBUILD);
        }
      }
      case READY -> {
        if (!request.fromEmpty()) {
          throw KintsugiException.of(
              FailureCode.CONFLICT,
              "There is nothing to rebuild: the catalog is in use and has every change found on the"
                  + " reachable origins. If you distrust its contents, use --from-empty.",
              FailureReason.CATALOG_CONSISTENT);
        }
      }
      case UNFOUNDED ->
          throw KintsugiException.of(
              FailureCode.CONFLICT,
              "Cannot rebuild: " + consistency.reason(),
              FailureReason.JOURNAL);
      default ->
          throw KintsugiException.of(
              FailureCode.CONFLICT,
              "Cannot rebuild the catalog in state " + consistency.code(),
              FailureReason.DETAIL_NAME,
              consistency.code().label());
    }
  }

  Future<SubsystemStatus> status(SubsystemStatus.GetStatus request) {
    var problem = consistency.isConsistent() ? warning() : fenceMessage();
    return Future.succeededFuture(
        new SubsystemStatus(
            "journal",
            consistency.isConsistent() ? RunState.RUNNING : RunState.FAILED,
            env.clock().instant(),
            problem));
  }

  private @Nullable String warning() {
    return uncheckedOrigins.isEmpty()
        ? replicator.warning()
        : "cannot confirm that the catalog is current until these origins respond: "
            + String.join(", ", uncheckedOrigins.stream().sorted().toList());
  }

  /// Returns what will or must be done about a database that is being repaired, or null.
  private @Nullable String findRemedy() {
    if (repairObstacle != null && !consistency.isConsistent()) {
      return repairObstacle;
    }
    if (consistency.code() != FenceCode.DAMAGED) {
      return null;
    }
    return embeddedDatabase
        ? "the node replaces it and rebuilds the catalog by itself"
        : "check its server's storage, then run 'kintsugi rebuild-catalog --from-empty'. If the damage returns, restart with a new, empty database and rebuild that";
  }

  private String fenceMessage() {
    return "the catalog is fenced (" + consistency.code() + "): " + describeFence();
  }

  /// Returns the reason for the fence, followed by what ends it.
  private String describeFence() {
    var text = String.valueOf(consistency.reason());
    var remedy = findRemedy();
    if (remedy != null) {
      return text + "; " + remedy;
    }
    if (repairedStates.contains(consistency.code())) {
      return text + "; the node rebuilds the catalog by itself";
    }
    return List.of(FenceCode.LOST, FenceCode.BEHIND, FenceCode.REBUILDING)
            .contains(consistency.code())
        ? text + "; run 'kintsugi rebuild-catalog'"
        : text;
  }
}
