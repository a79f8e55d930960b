package io.kintsugi.metadata.journal;

import io.kintsugi.common.job.IdlePacer;
import io.kintsugi.common.job.PeriodicJob;
import io.kintsugi.common.lease.LeaseTerm;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.FenceState;
import io.kintsugi.contract.catalog.CatalogJournalContract.JournalState;
import io.kintsugi.contract.catalog.CatalogJournalContract.SetFence;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.contract.metadata.JournalContract;
import io.kintsugi.contract.metadata.JournalContract.FoundStore;
import io.kintsugi.contract.metadata.JournalContract.GetVerdict;
import io.kintsugi.contract.metadata.JournalContract.JournalSynced;
import io.kintsugi.contract.metadata.JournalContract.JournalView;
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
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.contract.origin.OriginRegistryContract.RestoreOrigins;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.metadata.journal.FenceStateMachine.Action;
import io.kintsugi.metadata.journal.FenceStateMachine.Comparison;
import io.kintsugi.metadata.journal.FenceStateMachine.Event;
import io.kintsugi.metadata.journal.FenceStateMachine.State;
import io.kintsugi.metadata.journal.recovery.CatalogConsistencyResult;
import io.kintsugi.metadata.journal.recovery.CatalogRebuilder;
import io.kintsugi.metadata.journal.recovery.JournalDivergenceDetector;
import io.kintsugi.metadata.journal.recovery.JournalInventory;
import io.kintsugi.metadata.journal.recovery.JournalInventoryLoader;
import io.kintsugi.metadata.journal.recovery.JournalInventoryLoader.ReadMode;
import io.kintsugi.metadata.journal.recovery.LostCommitSearch;
import io.kintsugi.metadata.journal.write.ConcurrentWriterDetector;
import io.kintsugi.metadata.journal.write.JournalAppender;
import io.kintsugi.metadata.journal.write.JournalMaintenance;
import io.kintsugi.metadata.journal.write.JournalReplicator;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.util.HexFormat;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Runs the journal for one term of its lease. It compares the catalog with the origins' journals,
/// reports what it finds to the [FenceStateMachine], and executes that machine's decisions.
final class JournalCoordinator {
  private static final Logger LOG = LoggerFactory.getLogger(JournalCoordinator.class);

  /// Startup continues after this time even if replication has not caught up.
  private static final Duration CATCH_UP_TIMEOUT = Duration.ofSeconds(15);

  private static final Duration CHECK_RETRY_DELAY = Duration.ofSeconds(1);

  /// How long a rebuild request waits for the comparison that follows a rollback.
  private static final Duration RECHECK_WAIT = Duration.ofSeconds(3);

  /// Lets other nodes learn of a fence, and transactions in progress end.
  private static final Duration FENCE_SETTLE_TIME = Duration.ofSeconds(1);

  /// Polling compensates for lost change events.
  private static final Duration POLL_INTERVAL = Duration.ofSeconds(1);

  private static final Duration IDLE_POLL_INTERVAL = Duration.ofSeconds(10);

  /// A run of maintenance may write and verify a snapshot of the whole catalog.
  private static final Duration MAINTENANCE_STALL_LIMIT = Duration.ofHours(6);

  /// How long founding waits for the origins of other nodes to be initialized.
  private static final long INITIALIZATION_WAIT_MILLIS = 15_000;

  private static final Duration FOUNDING_WAIT = Duration.ofSeconds(25);
  private static final Duration BUSY_NODE_WAIT = Duration.ofSeconds(20);

  private final LeaseTerm env;
  private final KeyRing keys;
  private final FenceStateMachine fence;
  private final JournalDivergenceDetector divergenceDetector;
  private final JournalReplicator replicator;
  private final JournalMaintenance maintenance;
  private final ConcurrentWriterDetector writerDetector;
  private final LostCommitSearch lostCommits;
  private final PeriodicJob maintenanceJob;
  private final PeriodicJob writerCheckJob;
  private final LocalWitness localWitness;
  private final Duration maintenanceInterval;

  /// Keeps founding and rebuilding apart from the comparisons that precede them.
  private final KeyedSerialExecutor comparisons = new KeyedSerialExecutor();

  /// Only [#fire] changes it.
  private State state = new State.Checking();

  private FenceRemedy remedy;
  private Future<?> originRecheck = Future.succeededFuture();
  private @Nullable CatalogRebuilder rebuilder;

  /// Origins whose journals could not be read and that may hold all copies of the latest changes.
  private Set<String> uncheckedOrigins = Set.of();

  /// Incomplete while the catalog is compared after a rollback or a refused rebuild. No rebuild may
  /// start meanwhile, because the comparison can change or lift the fence.
  private Future<?> recheck = Future.succeededFuture();

  private boolean originsChanged;

  JournalCoordinator(
      LeaseTerm env, KeyRing keys, LocalWitness localWitness, JournalVerticle.Settings settings) {
    this.env = env;
    this.keys = keys;
    this.localWitness = localWitness;
    var founding =
        new FoundingPolicy(settings.clustered(), settings.keyExisted(), settings.foundingDoubt());
    fence = new FenceStateMachine(settings.offline(), founding);
    var repaired = settings.repairedStates();
    remedy = new FenceRemedy(repaired != null, repaired == null ? List.of() : repaired, null);
    divergenceDetector = new JournalDivergenceDetector(env, keys);
    replicator = new JournalReplicator(env, keys);
    maintenanceInterval = Duration.ofMillis(settings.tuning().maintenanceMillis());
    long snapshotBytes = settings.tuning().snapshotBytes();
    maintenance =
        new JournalMaintenance(
            env,
            keys,
            replicator,
            localWitness,
            snapshotBytes,
            maintenanceInterval,
            this::compareWhole);
    writerDetector = new ConcurrentWriterDetector(env, replicator.instanceId());
    lostCommits = new LostCommitSearch(env, keys);
    maintenanceJob = new PeriodicJob(env, TaskKind.JOURNAL_MAINTENANCE, this::maintain);
    writerCheckJob =
        new PeriodicJob(env, TaskKind.JOURNAL_WRITER_CHECK, this::checkConcurrentWriters);
  }

  /// Completes when the catalog is in service or has been fenced.
  Future<?> start() {
    env.onEnd(() -> fire(new Event.LeaseLost()));
    var bus = env.bus();
    var done = new EmptyResponse();
    bus.handle(JournalContract.SYNC, this::sync);
    bus.handle(JournalContract.REPAIR, _ -> maintenance.repair().map(done));
    bus.handle(JournalContract.PURGE, r -> maintenance.purgeBefore(r.generation()).map(done));
    bus.handle(JournalContract.PUBLISH_MEMBERSHIP, _ -> publishMembership().map(done));
    bus.handle(JournalContract.GET_JOURNAL, _ -> Future.succeededFuture(view()));
    bus.handle(JournalContract.START_REBUILD, this::rebuild);
    bus.handle(JournalContract.FOUND_STORE, this::found);
    bus.handle(JournalContract.GET_VERDICT, this::verdict);
    bus.handle(JournalContract.STATUS, _ -> Future.succeededFuture(status()));
    bus.subscribe(DatabaseContract.DAMAGED, event -> fire(new Event.DamageFound(event.damage())));
    if (remedy.embeddedDatabase()) {
      bus.subscribe(
          DatabaseContract.REPAIR_REPORTED,
          status -> remedy = new FenceRemedy(true, remedy.repairedStates(), status.obstacle()));
    }
    if (!fence.offline()) {
      bus.subscribe(CatalogJournalContract.CHANGES_AVAILABLE, _ -> onChangesCommitted());
      bus.subscribe(OriginContract.ORIGIN_CHANGED, _ -> originsChanged = true);
      new IdlePacer(env).every(POLL_INTERVAL, IDLE_POLL_INTERVAL, this::poll);
      maintenanceJob.every(maintenanceInterval).stalledAfter(MAINTENANCE_STALL_LIMIT).start();
      writerCheckJob
          .every(maintenanceInterval)
          .catchingUp()
          .stalledAfter(MAINTENANCE_STALL_LIMIT)
          .start();
    }
    Function<Comparison, Event> started = result -> new Event.Started(result, bus.isClustered());
    return bus.registered().compose(_ -> comparisons.submit(() -> compareAll(started)));
  }

  /// Changes the state and starts the actions. Returns the result of the last one.
  private Future<?> fire(Event event) {
    var transition = fence.apply(state, event);
    state = transition.next();
    Future<?> result = Future.succeededFuture();
    for (var action : transition.actions()) {
      result = execute(action, result);
    }
    return result;
  }

  /// An action starts at once, unless it uses the result of the `previous` one.
  private Future<?> execute(Action action, Future<?> previous) {
    return switch (action) {
      case Action.Announce(var verdict, var newClusterId) -> setFence(verdict, newClusterId);
      case Action.NoteComparison(var comparison) -> run(() -> noteComparison(comparison));
      case Action.ReadWitnesses(var comparison) -> readWitnesses(comparison);
      case Action.Recheck() -> compareAll(Event.Rechecked::new);
      case Action.RecheckRollback(var behind) -> {
        var rechecked = Promise.<Void>promise();
        recheck = rechecked.future();
        yield previous.onComplete(_ -> recheckRollback(behind, rechecked));
      }
      case Action.StartReplication(var comparison) ->
          previous.compose(_ -> startReplication(comparison));
      case Action.SalvageChanges(var comparison) ->
          catchUp(comparison).onFailure(cause -> LOG.debug("Journal catch-up failed", cause));
      case Action.PauseReplication() -> run(replicator::pause);
      case Action.LogDamage() ->
          previous.onComplete(_ -> LOG.error("CATALOG FENCED reason=\"{}\"", fenceMessage()));
      case Action.AcceptWriter(var originIds) -> run(() -> writerDetector.acknowledge(originIds));
      case Action.ReportWriter() -> run(this::reportWriter);
      case Action.FlushJournal() ->
          previous
              .compose(_ -> env.timer(FENCE_SETTLE_TIME))
              .compose(_ -> env.waitAtMost(CATCH_UP_TIMEOUT, replicator.sync()))
              .onComplete(_ -> replicator.pause());
      case Action.AwaitComparisons() -> comparisons.submit(Future::succeededFuture);
      case Action.Rebuild rebuild -> run(() -> runRebuild(rebuild, previous));
      case Action.ReplaceDatabase(var request) -> {
        rebuilder = null;
        yield env.bus().request(DatabaseContract.REPLACE, request);
      }
    };
  }

  private static Future<?> run(Runnable action) {
    action.run();
    return Future.succeededFuture();
  }

  private Future<?> setFence(CatalogConsistencyResult verdict, boolean newClusterId) {
    var clusterId = verdict.clusterId();
    if (newClusterId) {
      var id = new byte[16];
      env.random().nextBytes(id);
      clusterId = HexFormat.of().formatHex(id);
    }
    var request = new SetFence(verdict.code(), verdict.reason(), clusterId);
    return env.bus().request(CatalogJournalContract.SET_FENCE, request);
  }

  /// Compares the catalog with all origins, and reports the result as the given event.
  private Future<?> compareAll(Function<Comparison, Event> toEvent) {
    // Record the file sizes first, so that writes the inventory misses are detected later.
    var writerBaseline = writerDetector.check();
    return inspectOrigins((catalog, inventory) ->
        writerBaseline
            .compose(_ -> compare(catalog, inventory))
            .compose(comparison -> fire(toEvent.apply(comparison))));
  }

  /// Files that the start has skipped can reveal as much as an origin that was down.
  private Future<?> compareWhole(JournalState catalog, JournalInventory inventory) {
    return compare(catalog, inventory).compose(all -> fire(new Event.LateOriginsCompared(all)));
  }

  private Future<Comparison> compare(JournalState catalog, JournalInventory inventory) {
    return divergenceDetector
        .compare(catalog, inventory)
        .map(histories -> CatalogConsistencyResult.evaluate(catalog, inventory, histories))
        .map(result -> new Comparison(catalog, inventory, result));
  }

  private Future<?> readWitnesses(Comparison comparison) {
    var catalog = comparison.catalog();
    var local = localWitness.find(catalog.clusterId());
    var stored = comparison.inventory().newestWitnesses(catalog.clusterId(), local);
    Future<List<PoolMembership>> witnesses =
        stored.isEmpty()
            ? new PoolMembershipStore(env, keys).loadFromCatalog().map(List::of)
            : Future.succeededFuture(stored);
    return witnesses
        .map(newest ->
            CatalogConsistencyResult.prove(catalog, comparison.inventory(), newest, local))
        .compose(result -> fire(new Event.WitnessesRead(comparison.with(result))));
  }

  private void noteComparison(Comparison comparison) {
    var result = comparison.result();
    var inventory = comparison.inventory();
    uncheckedOrigins =
        result.isConsistent() && comparison.catalog().seq() > 0
            ? inventory.uncheckedOrigins(comparison.catalog())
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
          fence.offline() ? result.reason() : remedy.describe(result));
    }
  }

  /// Rechecks the origins that were waiting for the catalog and replicates its outstanding changes.
  private Future<?> startReplication(Comparison comparison) {
    var catalog = comparison.catalog();
    var inventory = comparison.inventory();
    maintenance.resume(catalog, inventory);
    return JournalRequests.checkOrigins(env, inventory.origins())
        .compose(_ -> {
          var caughtUp = catchUp(comparison);
          caughtUp.onFailure(cause ->
              LOG.warn("Journal catch-up failed error={}", KintsugiException.from(cause).text()));
          return env.waitAtMost(
              CATCH_UP_TIMEOUT,
              caughtUp
                  .compose(_ -> maintenance.publishMembership())
                  .eventually(lostCommits::runIfDue));
        })
        .onSuccess(_ ->
            LOG.debug(
                "Journal replication started fromSeq={} durableSeq={} copies={} origins={}",
                inventory.durableSeq(catalog),
                replicator.durableSeq(),
                replicator.targetCopies(),
                replicator.appenders().stream().map(JournalAppender::originId).toList()));
  }

  private Future<Long> catchUp(Comparison comparison) {
    var catalog = comparison.catalog();
    int copies = comparison.inventory().targetCopies(catalog);
    long durableSeq = comparison.inventory().durableSeq(catalog);
    return replicator.start(catalog.clusterId(), durableSeq, catalog.maxParity(), copies);
  }

  private Future<Verdict> verdict(GetVerdict request) {
    if (request.rollbackReason() != null) {
      fire(new Event.RolledBack(request.rollbackReason()));
    }
    var current = new FenceState(state.verdict().code(), state.verdict().reason());
    return Future.succeededFuture(
        new Verdict(env.node(), state.announced() instanceof State.Checking ? null : current));
  }

  /// Replicates changes for which no caller requests a sync.
  private void onChangesCommitted() {
    if (state.isConsistent() && !replicator.isGathering()) {
      replicator.sync().compose(_ -> maintenance.announceWriters()).onFailure(this::onSyncFailure);
    }
  }

  private void onSyncFailure(Throwable cause) {
    LOG.debug("Journal sync failed", cause);
    var failure = KintsugiException.from(cause);
    if (failure.is(FailureReason.CATALOG_BEHIND)) {
      fire(new Event.RolledBack(failure.text()));
    }
  }

  private void recheckRollback(CatalogConsistencyResult behind, Promise<Void> rechecked) {
    compareAll(comparison -> new Event.RollbackRechecked(comparison, behind))
        .onSuccess(_ -> rechecked.complete())
        .onFailure(cause -> {
          LOG.warn(
              "Catalog consistency check failed, retrying error={}",
              KintsugiException.from(cause).text());
          env.after(CHECK_RETRY_DELAY, () -> recheckRollback(behind, rechecked));
        });
  }

  /// Starts maintenance early if an origin has changed, for example because it is being drained.
  private void poll() {
    onChangesCommitted();
    if (isAwaitingOrigins() && originRecheck.isComplete()) {
      originRecheck =
          comparisons
              .submit(this::recheckAwaitedOrigins)
              .onFailure(cause -> LOG.debug("Catalog consistency check failed", cause));
    }
    // An origin that returns is compared with the change log.
    if (state.isConsistent() && uncheckedOrigins.isEmpty()) {
      maintenance.trimChangeLog();
    }
    if (originsChanged) {
      // A new origin's first listing is what later ones are compared with.
      writerCheckJob.runNow();
      maintenanceJob.runNow();
    }
  }

  private boolean isAwaitingOrigins() {
    var code = state.verdict().code();
    return code == FenceCode.UNFOUNDED || (code == FenceCode.UNPROVEN && !isRebuildRunning());
  }

  /// Notices disks with data that have joined or been mounted since the last comparison.
  private Future<?> recheckAwaitedOrigins() {
    return isAwaitingOrigins() ? compareAll(Event.Rechecked::new) : Future.succeededFuture();
  }

  private Future<Void> maintain() {
    if (!state.isConsistent()) {
      return PeriodicJob.defer(fenceMessage());
    }
    originsChanged = false;
    lostCommits.runIfDue();
    return recheckLateOrigins()
        .compose(_ -> recheckForeignOrigins())
        .compose(_ -> state.isConsistent() ? maintenance.run() : PeriodicJob.defer(fenceMessage()))
        .compose(_ -> PeriodicJob.outcome(lostCommits.problem()));
  }

  /// An origin that was down at startup may reveal that the catalog is outdated.
  private Future<?> recheckLateOrigins() {
    if (uncheckedOrigins.isEmpty()) {
      return Future.succeededFuture();
    }
    return JournalRequests.listOrigins(env)
        .compose(origins -> {
          // An origin that was removed will never respond.
          var late = origins.stream().filter(o -> uncheckedOrigins.contains(o.id())).toList();
          uncheckedOrigins = late.stream().map(OriginState::id).collect(Collectors.toSet());
          return late.stream().anyMatch(OriginState::owned)
              ? inspectOrigins(this::compareLateOrigins)
              : Future.succeededFuture();
        });
  }

  private Future<?> inspectOrigins(BiFunction<JournalState, JournalInventory, Future<?>> check) {
    return inspectOrigins(ReadMode.END, check);
  }

  /// Reads the catalog state after the inventory, so that it includes every inventoried change. The
  /// journal's end does not show whether a catalog that is behind it has also forked.
  private Future<?> inspectOrigins(
      ReadMode mode, BiFunction<JournalState, JournalInventory, Future<?>> check) {
    var loaded = new JournalInventoryLoader(env, keys).load(mode);
    return loaded
        .compose(_ -> JournalRequests.catalogState(env))
        .compose(catalog -> {
          var inventory = loaded.result();
          boolean behind =
              catalog.seq() > 0 && inventory.lastSeq(catalog.clusterId()) > catalog.seq();
          return mode == ReadMode.END && inventory.isPartial() && behind && !catalog.rebuilding()
              ? inspectOrigins(ReadMode.CHANGES, check).mapEmpty()
              : check.apply(catalog, inventory).mapEmpty();
        });
  }

  private Future<?> compareLateOrigins(JournalState catalog, JournalInventory all) {
    var inventory = all.withoutInstance(replicator.instanceId());
    var late = inventory.restrictTo(uncheckedOrigins);
    var stillUnchecked = new TreeSet<>(inventory.uncheckedOrigins(catalog));
    stillUnchecked.retainAll(uncheckedOrigins);
    if (late.lastSeq(catalog.clusterId()) == 0) {
      uncheckedOrigins = stillUnchecked;
      return Future.succeededFuture();
    }
    return compare(catalog, late)
        .compose(comparison -> {
          if (state.isConsistent() && comparison.result().isConsistent()) {
            uncheckedOrigins = stillUnchecked;
            LOG.info(
                "Catalog is consistent with the origins that returned uncheckedOrigins={}",
                stillUnchecked);
          }
          return fire(new Event.LateOriginsCompared(comparison));
        });
  }

  /// Notices if the disks of another store have been mounted over all of the catalog's own.
  private Future<?> recheckForeignOrigins() {
    return JournalRequests.listOrigins(env)
        .compose(origins ->
            hasMarker(origins, MarkerState.FOREIGN) && !hasMarker(origins, MarkerState.OURS)
                ? inspectOrigins(this::compareForeignOrigins)
                : Future.succeededFuture());
  }

  private Future<?> compareForeignOrigins(JournalState catalog, JournalInventory inventory) {
    var none = new CatalogConsistencyResult.HistoryComparison(List.of(), List.of());
    var result = CatalogConsistencyResult.evaluate(catalog, inventory, none);
    return fire(new Event.ForeignOriginsCompared(new Comparison(catalog, inventory, result)));
  }

  private static boolean hasMarker(List<OriginState> origins, MarkerState marker) {
    return origins.stream().anyMatch(origin -> origin.marker() == marker);
  }

  private Future<?> checkConcurrentWriters() {
    if (!state.isConsistent()) {
      return PeriodicJob.defer(fenceMessage());
    }
    return writerDetector
        .check()
        .compose(ids -> ids.isEmpty() ? Future.succeededFuture() : compareWriter(ids));
  }

  private Future<?> compareWriter(Set<String> originIds) {
    return inspectOrigins((catalog, all) ->
        compare(catalog, all.withoutInstance(replicator.instanceId()).restrictTo(originIds))
            .compose(comparison -> fire(new Event.WriterCompared(comparison))));
  }

  /// The node does not rebuild by itself while another node writes to its origins.
  private void reportWriter() {
    remedy = new FenceRemedy(remedy.embeddedDatabase(), List.of(), remedy.obstacle());
    env.bus().publish(JournalContract.WRITER_DETECTED, new WriterDetected());
  }

  /// Once the store exists, a slow origin must not make the request time out. The founding ends the
  /// caller's temporary token, and only this response leads to its replacement.
  private Future<StoreFounded> found(FoundStore request) {
    boolean existed = state.isConsistent();
    var founding = comparisons.submit(() -> foundAndInitialize(request));
    return env.waitAtMost(FOUNDING_WAIT, founding)
        .compose(_ ->
            founding.isComplete() || !state.isConsistent() ? founding : describeStore(!existed));
  }

  private Future<StoreFounded> foundAndInitialize(FoundStore request) {
    if (state.isConsistent()) {
      return describeStore(false);
    }
    return JournalInventoryLoader.loadEnd(env, keys)
        .compose(inventory -> JournalRequests.checkOrigins(env, inventory.origins()))
        .compose(_ -> recheckAwaitedOrigins())
        .compose(
            _ -> state.isConsistent() ? Future.succeededFuture() : foundOnBlankOrigins(request))
        .compose(_ -> describeStore(true));
  }

  private Future<StoreFounded> describeStore(boolean created) {
    return JournalRequests.catalogState(env)
        .map(catalog -> new StoreFounded(catalog.clusterId(), created));
  }

  private Future<?> foundOnBlankOrigins(FoundStore request) {
    if (state.verdict().code() != FenceCode.UNFOUNDED) {
      throw foundingRefused(fenceMessage());
    }
    var catalog = JournalRequests.catalogState(env);
    return catalog
        .compose(_ -> awaitReadableOrigins(request, env.nanos() + BUSY_NODE_WAIT.toNanos()))
        .compose(inventory -> {
          var refusal = FoundingPolicy.findRefusal(inventory.origins(), request.force());
          if (refusal != null) {
            throw foundingRefused(refusal);
          }
          LOG.info("Founding a new store clusterId={}", catalog.result().clusterId());
          return fire(new Event.Founded(catalog.result(), inventory))
              .compose(_ -> awaitInitialized(inventory));
        });
  }

  /// The origins of a busy node are unreadable for moments, which is no reason to refuse.
  private Future<JournalInventory> awaitReadableOrigins(FoundStore request, long deadlineNanos) {
    return JournalInventoryLoader.loadEnd(env, keys)
        .compose(inventory ->
            !request.force()
                    && inventory.origins().stream().anyMatch(this::isUnreadOnOtherNode)
                    && env.nanos() - deadlineNanos < 0
                ? env.timer(CHECK_RETRY_DELAY)
                    .compose(_ -> awaitReadableOrigins(request, deadlineNanos))
                : Future.succeededFuture(inventory));
  }

  private boolean isUnreadOnOtherNode(OriginState origin) {
    return FoundingPolicy.isUnread(origin)
        && origin.node() != null
        && !env.node().equals(origin.node());
  }

  private static KintsugiException foundingRefused(String reason) {
    return KintsugiException.conflict("Cannot found a new store: " + reason, FailureReason.CLUSTER);
  }

  /// Other nodes can initialize their origins only once they have learned that the fence is lifted.
  private Future<?> awaitInitialized(JournalInventory inventory) {
    Supplier<Future<Void>> attempt =
        () ->
            JournalRequests.checkOrigins(env, inventory.origins())
                .compose(_ -> JournalRequests.listOrigins(env))
                .compose(origins ->
                    hasMarker(origins, MarkerState.NEW)
                        ? PeriodicJob.outcome("Origins are new")
                        : maintenance.publishMembership());
    return RetryPolicy.runWithDeadline(env, INITIALIZATION_WAIT_MILLIS, () -> true, attempt)
        .otherwiseEmpty();
  }

  private Future<JournalView> rebuild(StartRebuild request) {
    return env.waitAtMost(RECHECK_WAIT, recheck)
        .compose(_ -> {
          if (isRebuildRunning()) {
            throw KintsugiException.conflict(
                "A catalog rebuild is already running", FailureReason.REBUILD);
          }
          return fire(new Event.RebuildRequested(request, !recheck.isComplete(), remedy));
        })
        .map(_ -> view());
  }

  private boolean isRebuildRunning() {
    return rebuilder != null && !rebuilder.hasEnded();
  }

  private void runRebuild(Action.Rebuild action, Future<?> prepared) {
    var started = new CatalogRebuilder(env, keys, localWitness, action.request());
    rebuilder = started;
    prepared
        .transform(_ -> started.run(() -> activateRebuiltCatalog(action.request())))
        // A refusal has changed nothing, so the catalog can return to service.
        .recover(cause -> {
          if (!action.inUse()) {
            return Future.<Void>failedFuture(cause);
          }
          recheck = compareAll(Event.Rechecked::new);
          return recheck.transform(_ -> Future.<Void>failedFuture(cause));
        })
        .onFailure(cause ->
            LOG.error(
                "Catalog rebuild failed error={}", KintsugiException.from(cause).text(), cause));
  }

  private Future<?> activateRebuiltCatalog(StartRebuild request) {
    return fire(new Event.Rebuilt(request.fromEmpty()))
        .compose(_ ->
            state.isConsistent()
                ? restoreOrigins()
                : Future.failedFuture(
                    KintsugiException.conflict("The rebuild is incomplete: " + fenceMessage())));
  }

  /// A failure does not fail the rebuild, because the origin feature keeps trying and reports it.
  /// An offline rebuild leaves the catalog fenced, and the origins to the next start.
  private Future<?> restoreOrigins() {
    if (fence.offline()) {
      return Future.succeededFuture();
    }
    return env.bus()
        .request(OriginRegistryContract.RESTORE_ORIGINS, new RestoreOrigins())
        .onFailure(cause ->
            LOG.warn("Origins not restored yet error={}", KintsugiException.from(cause).text()))
        .otherwiseEmpty();
  }

  private Future<Void> publishMembership() {
    return replicator.syncAcrossNodes().compose(_ -> maintenance.publishMembership());
  }

  private Future<JournalSynced> sync(SyncJournal request) {
    var synced = replicator.sync(request.committed());
    return (request.oneNodeSuffices() ? synced : synced.compose(replicator::requireSpread))
        .compose(seq -> tellWitnesses(request, seq).map(new JournalSynced(seq)));
  }

  private Future<?> tellWitnesses(SyncJournal request, long seq) {
    if (!state.isConsistent()) {
      return Future.succeededFuture();
    }
    if (Boolean.TRUE.equals(request.seal())) {
      replicator.seal();
    }
    if (!request.witnessed()) {
      return maintenance.announceWriters();
    }
    var updated = env.waitAtMost(JournalMaintenance.WITNESS_WAIT, maintenance.updateWitnesses(seq));
    return maintenance.announceWriters().compose(_ -> updated);
  }

  private JournalView view() {
    var verdict = state.verdict();
    var repair = remedy.findRepair(verdict);
    return new JournalView(
        verdict.code(),
        repair == null ? verdict.reason() : verdict.reason() + "; " + repair,
        replicator.durableSeq(),
        replicator.targetCopies(),
        replicator.appenders().stream().map(JournalAppender::originId).toList(),
        replicator.warning() == null && state.isConsistent() && !maintenance.isVerified()
            ? "the older journal files have not been verified yet"
            : replicator.warning(),
        rebuilder == null ? null : rebuilder.view());
  }

  private SubsystemStatus status() {
    var now = env.clock().instant();
    return state.isConsistent()
        ? new SubsystemStatus("journal", RunState.RUNNING, now, warning())
        : new SubsystemStatus("journal", RunState.FAILED, now, fenceMessage());
  }

  private @Nullable String warning() {
    return uncheckedOrigins.isEmpty()
        ? replicator.warning()
        : "cannot confirm that the catalog is current until these origins respond: "
            + String.join(", ", uncheckedOrigins.stream().sorted().toList());
  }

  private String fenceMessage() {
    return remedy.fenceMessage(state.verdict());
  }
}
