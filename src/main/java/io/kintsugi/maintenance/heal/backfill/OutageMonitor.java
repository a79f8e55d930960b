package io.kintsugi.maintenance.heal.backfill;

import io.kintsugi.common.job.IdlePacer;
import io.kintsugi.common.job.PeriodicJob;
import io.kintsugi.common.placement.OriginRank;
import io.kintsugi.common.placement.StorageClasses;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOriginContract.ListOriginRows;
import io.kintsugi.contract.catalog.CatalogStorageClassContract;
import io.kintsugi.contract.maintenance.JobContract.JobReport;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.HealPolicy;
import io.kintsugi.contract.model.heal.HealCause;
import io.kintsugi.contract.model.heal.OutageState;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.model.task.TaskKind;
import io.kintsugi.contract.model.task.TaskState;
import io.kintsugi.contract.model.task.TaskSummary;
import io.kintsugi.contract.origin.CatalogOutageContract;
import io.kintsugi.contract.origin.CatalogOutageContract.CandidateOrigin;
import io.kintsugi.contract.origin.CatalogOutageContract.ListOutages;
import io.kintsugi.contract.origin.CatalogOutageContract.MarkLost;
import io.kintsugi.contract.origin.CatalogOutageContract.Outage;
import io.kintsugi.contract.origin.CatalogOutageContract.RecordOutages;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginLifecycle;
import io.kintsugi.contract.origin.OutageContract;
import io.kintsugi.contract.origin.OutageContract.OriginOutage;
import io.kintsugi.contract.origin.OutageContract.OutageReport;
import io.kintsugi.contract.origin.OutageContract.SetLost;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.Schedules;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.maintenance.heal.backfill.OutagePolicy.Availability;
import io.kintsugi.maintenance.heal.backfill.OutagePolicy.Decision;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BooleanSupplier;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Tracks origin outages and stores them in the catalog. Queues rebuilds for the shards of origins
/// that are out, and removal of the excess copies after such an origin returns.
///
/// [OutagePolicy] decides when an origin is down, out or recovered. A sweep is one pass over all
/// segments that queues the resulting heal tasks.
///
/// In a cluster only the planning node does this. The others follow the outages that it stores.
public final class OutageMonitor {
  private static final Logger LOG = LoggerFactory.getLogger(OutageMonitor.class);
  private static final Duration CHECK_INTERVAL = Duration.ofSeconds(2);
  private static final Duration INITIAL_TRIM_DELAY = Duration.ofSeconds(30);
  private static final Duration TRIM_RETRY_INTERVAL = Duration.ofMinutes(10);

  /// Sweeps repeat at this interval even without changes, in case a check missed one.
  private static final Duration MAX_SWEEP_INTERVAL = Duration.ofMinutes(30);

  /// Applies unless the set of out origins has changed.
  private static final Duration MIN_SWEEP_INTERVAL = Duration.ofSeconds(10);

  /// Writers cache a bucket's settings for this long.
  private static final Duration BUCKET_UPDATE_DELAY = Duration.ofSeconds(1);

  /// Exceeds the timeout of the slowest query.
  private static final Duration STALL_LIMIT = Duration.ofHours(1);

  private final RuntimeEnvironment env;
  private final Runnable onTasksQueued;
  private final Predicate<String> removed;
  private final BooleanSupplier planning;
  private final PeriodicJob checks;

  /// Started by the checks, which continue meanwhile.
  private final PeriodicJob sweeps;

  private final BackfillScheduler backfillScheduler;
  private final TransitionScheduler transitions;
  private final LayoutFollower layoutFollower;
  private final BackfillBlockReason blockReason = new BackfillBlockReason();
  private Map<String, Availability> observed = Map.of();
  private Map<String, Outage> storedOutages = Map.of();
  private Map<String, OutageState> states = Map.of();
  private Map<String, OutageState> publishedStates = Map.of();
  private List<OriginState> origins = List.of();
  private @Nullable HealPolicy policy;
  private @Nullable SweepInputs lastSweepInputs;
  private Instant lastSweepAt = Instant.EPOCH;
  private Instant nextSweepAt = Instant.EPOCH;
  private Set<String> sweptOutOrigins = Set.of();
  private boolean trimsDue = true;

  /// The first trim runs shortly after startup, to finish the work of the previous process.
  private Instant nextTrimAt = Instant.MAX;

  private Instant nextRestripeAt = Instant.MAX;

  /// The segments that lacked their bucket's layout in the last sweep.
  private long pendingRestripes;

  /// For each out origin, the independent failures in its storage class.
  private Map<String, Integer> neededCounts = Map.of();

  /// Whether `neededCounts` matches the current set of out origins.
  private boolean neededCountValid;

  private boolean loaded;
  private boolean following;

  /// The state a sweep depends on. A change triggers another sweep.
  private record SweepInputs(
      Set<String> outOrigins,
      Map<String, String> classesOfUsable,
      long rebuildAfterMillis,
      boolean restripesPaused) {}

  /// @param removed matches origins that were removed from the pool
  /// @param planning whether this node currently plans for the cluster
  public OutageMonitor(
      RuntimeEnvironment env,
      Runnable onTasksQueued,
      Predicate<String> removed,
      BooleanSupplier planning) {
    this.planning = planning;
    this.env = env;
    this.onTasksQueued = onTasksQueued;
    this.removed = removed;
    checks = new PeriodicJob(env, TaskKind.OUTAGE_CHECK, this::check).stalledAfter(STALL_LIMIT);
    sweeps =
        new PeriodicJob(
                env, TaskKind.BACKFILL, () -> queueRestripes().onSuccess(_ -> onTasksQueued.run()))
            .stalledAfter(STALL_LIMIT);
    transitions = new TransitionScheduler(env, onTasksQueued);
    layoutFollower = new LayoutFollower(env, planning);
    backfillScheduler = new BackfillScheduler(env, this::continueSweep);
  }

  /// A sweep of a large store takes long, and the repairs of a failed disk must not wait for it.
  private void continueSweep() {
    sweeps.monitor().recordProgress();
    if (sweeps.isStopped() || !outOrigins().equals(sweptOutOrigins)) {
      lastSweepInputs = null;
      throw KintsugiException.cancelled("The sweep was superseded");
    }
  }

  /// Reports the sweeps for as long as this node plans.
  public void serveSweepState(MessageBus plannerBus) {
    sweeps.monitor().serve(plannerBus, () -> new JobReport(sweeps.summary(), waitingRestripes()));
  }

  /// Paused restripes and blocked transitions are not in the heal queue, so only the planner knows
  /// of them.
  public List<TaskSummary> waitingRestripes() {
    return isRestripePaused()
        ? List.of(
            TaskSummary.of(TaskKind.RESTRIPE, null, TaskState.PAUSED, null)
                .withId(HealCause.RESTRIPE.taskId())
                .withProgress(new TaskSummary.Progress(null, pendingRestripes, "segments", null)))
        : transitions.waiting();
  }

  private boolean isRestripePaused() {
    return policy != null && policy.pausesRestripes();
  }

  public void start() {
    nextTrimAt = env.monotonicNow().plus(INITIAL_TRIM_DELAY);
    env.bus()
        .subscribe(
            CatalogContract.LAYOUT_CHANGED,
            _ -> scheduleRestripes(env.monotonicNow().plus(BUCKET_UPDATE_DELAY)));
    env.bus()
        .subscribe(
            CatalogStorageClassContract.STORAGE_CLASSES_CHANGED,
            _ -> scheduleRestripes(env.monotonicNow().plus(BUCKET_UPDATE_DELAY)));
    // A rebuild forgets the pending transitions.
    env.bus()
        .subscribe(
            CatalogJournalContract.FENCE_CHANGED, _ -> scheduleRestripes(env.monotonicNow()));
    checks.every(CHECK_INTERVAL).whenIdle(IdlePacer.IDLE_INTERVAL).start();
    env.bus()
        .subscribe(
            OutageContract.OUTAGES_CHANGED,
            _ -> {
              if (following) {
                checkOrigins();
              }
            });
    checkOrigins();
  }

  public void close() {
    checks.stop();
    sweeps.stop();
    layoutFollower.reset();
  }

  public void applyPolicy(HealPolicy changed) {
    policy = changed;
    checkOrigins();
  }

  /// Returns whether shards on the origin should be rebuilt elsewhere. This is false when more
  /// origins of its storage class are out than the layout's parity covers.
  public boolean isOut(String originId, ErasureLayout layout) {
    var state = states.get(originId);
    return neededCountValid
        && state != null
        && state.isOut()
        && neededCounts.getOrDefault(originId, Integer.MAX_VALUE) <= layout.m();
  }

  /// Returns whether the origin has no ongoing outage, including the stabilization period.
  public boolean isStable(String originId) {
    return loaded && !storedOutages.containsKey(originId);
  }

  public OutageReport report() {
    var outages = new ArrayList<OriginOutage>();
    new TreeMap<>(states)
        .forEach((id, state) -> {
          var outage = storedOutages.get(id);
          if (outage != null) {
            var rebuildAt =
                state == OutageState.DOWN && policy != null
                    ? OutagePolicy.rebuildTime(policy, outage, observed.get(id))
                    : null;
            outages.add(new OriginOutage(id, state, outage.since(), rebuildAt));
          }
        });
    return new OutageReport(
        outages,
        blockReason.code(),
        blockReason.segments(),
        blockReason.message(),
        env.clock().instant());
  }

  /// Describes a blocked backfill or origins missing from the configuration; null if there is
  /// neither.
  public @Nullable String problem() {
    var blockMessage = blockReason.message();
    if (blockMessage != null || origins.isEmpty()) {
      return blockMessage;
    }
    var unconfigured = new TreeSet<>(observed.keySet());
    origins.forEach(origin -> unconfigured.remove(origin.id()));
    unconfigured.removeIf(removed);
    return unconfigured.isEmpty()
        ? null
        : "origins that hold shards are missing from the configuration: "
            + String.join(", ", unconfigured);
  }

  public Future<OutageReport> setLost(SetLost request) {
    return checkOrigins()
        .compose(_ -> {
          var id = request.originId();
          var availability = observed.get(id);
          if (availability == null && !storedOutages.containsKey(id)) {
            throw KintsugiException.notFound(
                "Origin " + id + " does not exist", FailureReason.ORIGIN);
          }
          if (request.lost() && availability != null && availability.up()) {
            throw KintsugiException.conflict(
                "Cannot mark origin %1$s as lost: it is responding. Drain it instead ('kintsugi origins drain %1$s')."
                    .formatted(id),
                FailureReason.ORIGIN);
          }
          return env.bus()
              .request(
                  CatalogOutageContract.MARK_LOST,
                  new MarkLost(id, request.lost(), env.clock().instant()));
        })
        .compose(rows -> {
          cacheOutages(rows);
          LOG.info("Lost mark changed origin={} lost={}", request.originId(), request.lost());
          return checkOrigins();
        })
        .map(_ -> report());
  }

  /// Checks all origins. Never fails; the next check retries.
  Future<Void> checkOrigins() {
    return checks.runNow();
  }

  private Future<Void> check() {
    if (policy == null) {
      return PeriodicJob.defer("the heal policy has not been loaded");
    }
    return planning.getAsBoolean() ? plan() : followPlanner();
  }

  private Future<Void> plan() {
    if (following) {
      following = false;
      loaded = false;
      lastSweepInputs = null;
      trimsDue = true;
    }
    return (loaded ? Future.<Void>succeededFuture() : loadState())
        .compose(_ -> env.bus().request(OriginContract.LIST_ORIGINS, new ListOrigins()))
        .compose(response -> classifyOrigins(response.origins()));
  }

  private Future<Void> followPlanner() {
    if (!following) {
      following = true;
      layoutFollower.reset();
      neededCountValid = false;
      observed = Map.of();
      blockReason.update(BackfillScheduler.RebuildCounts.NONE, List.of());
    }
    var list = env.bus().request(OriginContract.LIST_ORIGINS, new ListOrigins());
    return list.compose(
            _ -> env.bus().request(CatalogOutageContract.LIST_OUTAGES, new ListOutages()))
        .compose(rows -> {
          var previouslyOut = outOrigins();
          origins = list.result().origins();
          cacheOutages(rows);
          loaded = true;
          states = OutagePolicy.storedStates(storedOutages.values());
          var out = outOrigins();
          neededCountValid &= out.equals(previouslyOut);
          return neededCountValid || out.isEmpty()
              ? Future.succeededFuture()
              : backfillScheduler
                  .countNeeded(List.copyOf(out), origins)
                  .onSuccess(this::onNeededCount)
                  .mapEmpty();
        });
  }

  private void onNeededCount(BackfillScheduler.NeededCounts needed) {
    neededCounts = needed.inClass();
    neededCountValid = true;
  }

  private Set<String> outOrigins() {
    var out = new TreeSet<String>();
    states.forEach((id, state) -> {
      if (state.isOut()) {
        out.add(id);
      }
    });
    return out;
  }

  private Future<Void> loadState() {
    return env.bus()
        .request(CatalogOutageContract.LIST_OUTAGES, new ListOutages())
        .compose(rows -> {
          cacheOutages(rows);
          return env.bus().request(CatalogOriginContract.LIST_ORIGIN_ROWS, new ListOriginRows());
        })
        .map(rows -> {
          // Start with all origins down, so that those missing from the configuration stay down.
          var now = env.clock().instant();
          var all = new HashMap<String, Availability>();
          for (var row : rows.rows()) {
            if (row.state() == OriginLifecycle.READY) {
              all.put(row.originId(), new Availability(false, now));
            }
          }
          observed = all;
          loaded = true;
          return null;
        });
  }

  private void cacheOutages(CatalogOutageContract.OutageList rows) {
    storedOutages = new HashMap<>();
    rows.outages().forEach(outage -> storedOutages.put(outage.originId(), outage));
  }

  private Future<Void> classifyOrigins(List<OriginState> currentOrigins) {
    origins = currentOrigins;
    storedOutages = new HashMap<>(storedOutages);
    storedOutages.keySet().removeIf(removed);
    var now = env.clock().instant();
    var upByOrigin = new HashMap<String, Boolean>();
    observed.keySet().stream().filter(removed.negate()).forEach(id -> upByOrigin.put(id, false));
    currentOrigins.stream()
        .filter(origin -> isEnrolled(origin) || storedOutages.containsKey(origin.id()))
        .forEach(origin -> upByOrigin.put(origin.id(), isUp(origin)));
    observed = OutagePolicy.updateAvailability(observed, upByOrigin, now);
    var currentPolicy = policy;
    if (currentPolicy == null) {
      return Future.succeededFuture();
    }
    var decision = OutagePolicy.decide(currentPolicy, observed, storedOutages, now);
    if (!decision.differsFrom(storedOutages)) {
      applyDecision(decision, currentPolicy);
      return Future.succeededFuture();
    }
    return env.bus()
        .request(
            CatalogOutageContract.RECORD_OUTAGES,
            new RecordOutages(decision.ongoing(), decision.recovered()))
        .map(rows -> {
          cacheOutages(rows);
          if (!decision.recovered().isEmpty()) {
            trimsDue = true;
            nextTrimAt = env.monotonicNow();
          }
          applyDecision(decision, currentPolicy);
          return null;
        });
  }

  /// An origin that never had this cluster's marker holds no shards.
  private static boolean isEnrolled(OriginState origin) {
    return origin.incarnation() != null;
  }

  /// An origin is up if it is readable, even if it rejects writes.
  private static boolean isUp(OriginState origin) {
    return origin.online();
  }

  private void applyDecision(Decision decision, HealPolicy currentPolicy) {
    states = decision.states();
    var reportable = new TreeMap<String, OutageState>();
    // Treat RETURNING as down so that a flapping origin publishes only one event.
    states.forEach((id, state) ->
        reportable.put(id, state == OutageState.RETURNING ? OutageState.DOWN : state));
    if (!reportable.equals(publishedStates)) {
      LOG.info("Origin outages changed states={}", reportable);
      publishedStates = reportable;
      publish();
    }
    layoutFollower.observe(
        StorageClasses.originsOf(StorageClass.STANDARD, origins),
        storedOutages.keySet().stream()
            .anyMatch(id -> OutagePolicy.classOf(id, origins).equals(StorageClass.STANDARD)));
    if (!currentPolicy.pausesRestripes() && env.awaitNodeStart().isComplete()) {
      transitions.queueNext(origins, this::isUsable);
    }
    sweepIfDue(currentPolicy);
  }

  private void publish() {
    env.bus().publish(OutageContract.OUTAGES_CHANGED, report());
  }

  private void sweepIfDue(HealPolicy currentPolicy) {
    if (sweeps.isRunning() || !env.awaitNodeStart().isComplete()) {
      return;
    }
    var outOrigins = outOrigins();
    sweptOutOrigins = outOrigins;
    var usable = new HashMap<String, String>();
    origins.stream()
        .filter(this::isUsable)
        .forEach(origin -> usable.put(origin.id(), origin.storageClass()));
    var inputs =
        new SweepInputs(
            outOrigins,
            usable,
            currentPolicy.effectiveRebuildAfterMillis(),
            currentPolicy.pausesRestripes());
    var last = lastSweepInputs;
    neededCountValid &= last != null && last.outOrigins().equals(outOrigins);
    var now = env.monotonicNow();
    boolean periodicDue = !now.isBefore(nextSweepAt);
    boolean urgent =
        last == null
            || !last.outOrigins().equals(outOrigins)
            || last.restripesPaused() != inputs.restripesPaused();
    boolean changed =
        !inputs.equals(last) && (urgent || !now.isBefore(lastSweepAt.plus(MIN_SWEEP_INTERVAL)));
    if (changed || periodicDue || isTrimDue(now, outOrigins)) {
      sweeps.runNow(() ->
          sweep(inputs)
              .onSuccess(_ -> {
                lastSweepInputs = inputs;
                lastSweepAt = env.monotonicNow();
                nextSweepAt = Schedules.afterCostlyRun(now, lastSweepAt).plus(MAX_SWEEP_INTERVAL);
                onTasksQueued.run();
              }));
    } else if (!now.isBefore(nextRestripeAt)) {
      sweeps.runNow();
    }
  }

  /// Requires stability, so that a flapping origin does not trigger a sweep on every transition.
  private boolean isUsable(OriginState origin) {
    return OriginRank.acceptsShards(origin)
        && isStable(origin.id())
        && !origin.flags().contains(OriginState.DRAINING);
  }

  /// Excess copies are kept while any origin is out.
  private boolean isTrimDue(Instant now, Set<String> outOrigins) {
    return trimsDue && outOrigins.isEmpty() && !now.isBefore(nextTrimAt);
  }

  private Future<Void> sweep(SweepInputs inputs) {
    boolean trimDue = isTrimDue(env.monotonicNow(), inputs.outOrigins());
    return queueRebuilds(inputs)
        .compose(_ -> trimDue ? queueTrims() : Future.succeededFuture())
        .compose(_ -> queueRestripes());
  }

  /// Repeats while segments are pending or an origin is draining, because a sweep misses segments
  /// that are being written or have another task.
  private Future<Void> queueRestripes() {
    nextRestripeAt = Instant.MAX;
    var start = env.monotonicNow();
    boolean paused = isRestripePaused();
    return backfillScheduler
        .queueRestripes(origins, this::isUsable, paused)
        .onSuccess(pending -> pendingRestripes = pending)
        .andThen(pending -> {
          boolean draining =
              origins.stream().anyMatch(origin -> origin.flags().contains(OriginState.DRAINING));
          if (pending.failed() || (!paused && (pending.result() > 0 || draining))) {
            scheduleRestripes(
                Schedules.afterCostlyRun(start, env.monotonicNow()).plus(MIN_SWEEP_INTERVAL));
          }
        })
        .mapEmpty();
  }

  private void scheduleRestripes(Instant at) {
    if (at.isBefore(nextRestripeAt)) {
      nextRestripeAt = at;
    }
  }

  private Future<Void> queueRebuilds(SweepInputs inputs) {
    if (inputs.outOrigins().isEmpty()) {
      updateBlockReason(BackfillScheduler.RebuildCounts.NONE, List.of());
      return Future.succeededFuture();
    }
    // A rebuilt shard may go to any storage class.
    var candidates =
        origins.stream()
            .filter(OutageMonitor::isUp)
            .map(origin ->
                new CandidateOrigin(
                    origin.id(), origin.domain(), OriginRank.acceptsShards(origin), null, null))
            .toList();
    var outOrigins = List.copyOf(inputs.outOrigins());
    return backfillScheduler
        .queueRebuilds(outOrigins, origins, candidates, this::onNeededCount)
        .map(counts -> {
          updateBlockReason(counts, outOrigins);
          return null;
        });
  }

  private Future<Void> queueTrims() {
    return backfillScheduler
        .queueTrims()
        .map(counts -> {
          // Damaged segments were skipped; trim them after they have been healed.
          trimsDue = counts.skipped() > 0;
          nextTrimAt = env.monotonicNow().plus(TRIM_RETRY_INTERVAL);
          if (counts.queued() > 0) {
            LOG.info("Queued removal of excess shard copies segments={}", counts.queued());
          }
          return null;
        });
  }

  private void updateBlockReason(BackfillScheduler.RebuildCounts counts, List<String> outOrigins) {
    if (counts.queued() > 0) {
      LOG.info("Queued backfill segments={} outOrigins={}", counts.queued(), outOrigins);
    }
    if (blockReason.update(counts, outOrigins)) {
      var message = blockReason.message();
      if (message == null) {
        LOG.info("Backfill is no longer blocked");
      } else {
        LOG.warn("{}", message);
      }
      publish();
    }
  }
}
