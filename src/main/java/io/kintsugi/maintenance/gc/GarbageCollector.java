package io.kintsugi.maintenance.gc;

import static io.kintsugi.core.VirtualThreads.async;

import io.kintsugi.common.job.JobMonitor;
import io.kintsugi.common.job.PeriodicJob;
import io.kintsugi.common.lease.LeaseTerm;
import io.kintsugi.contract.catalog.CatalogGcContract;
import io.kintsugi.contract.catalog.CatalogGcContract.GarbageStats;
import io.kintsugi.contract.catalog.CatalogGcContract.GetGarbageStats;
import io.kintsugi.contract.catalog.CatalogGcContract.OriginGarbageStats;
import io.kintsugi.contract.catalog.CatalogGcContract.RetireSegments;
import io.kintsugi.contract.maintenance.GcContract;
import io.kintsugi.contract.maintenance.GcContract.GcReport;
import io.kintsugi.contract.maintenance.GcContract.OriginGcReport;
import io.kintsugi.contract.maintenance.GcContract.OrphanLimitExceeded;
import io.kintsugi.contract.maintenance.GcContract.RunGc;
import io.kintsugi.contract.maintenance.GcContract.SafeModeState;
import io.kintsugi.contract.maintenance.HealContract;
import io.kintsugi.contract.model.task.TaskKind;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginGcContract;
import io.kintsugi.contract.origin.OriginGcContract.EnsureBallast;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/// Runs periodic garbage collection passes over all origins, one pass at a time.
///
/// It runs on the node that holds the GC lease, and the catalog rejects its requests once the lease
/// has changed hands. A pass retires segments whose grace period has ended, and runs an
/// [OriginGcTask] and pack compaction on each eligible origin. All pending work is stored in the
/// catalog, so a crash loses nothing.
///
/// After a write has found too little space, the pool is *under pressure* for a fixed time. Passes
/// then follow each other closely, unthrottled and with a short grace period. They also follow each
/// other closely for a minute after a write has failed, because freeing a pack takes several.
final class GarbageCollector {
  private static final Logger LOG = LoggerFactory.getLogger(GarbageCollector.class);
  private static final int SEGMENTS_PER_PAGE = 500;

  /// The next pass retires the rest.
  private static final int MAX_RETIRE_PAGES = 1000;

  /// A single failure is usually transient.
  private static final int FAILURES_BEFORE_WARNING = 3;

  /// Coalesces a burst of damage reports into one safe-mode check.
  private static final Duration SAFE_MODE_CHECK_DELAY = Duration.ofSeconds(1);

  /// How long a pass may go without sending a request. Each one times out well before.
  static final Duration STALL_LIMIT = Duration.ofMinutes(30);

  private static final Duration PRESSURE_DURATION = Duration.ofMinutes(5);
  private static final Duration PRESSURE_PERIOD = Duration.ofSeconds(5);
  private static final Duration DUE_GARBAGE_DURATION = Duration.ofMinutes(1);
  private static final Duration DUE_GARBAGE_PERIOD = Duration.ofSeconds(10);

  /// Listing all packs and quarantined files only finds orphans, which are never urgent.
  private static final int PERIODS_PER_INVENTORY = 10;

  /// Stretches the period of an idle node that has no garbage waiting.
  private static final int IDLE_PERIODS = 10;

  /// An origin that bills requests is listed once a day by default.
  private static final int PERIODS_PER_BILLED_INVENTORY = 1440;

  /// Keeps restarts and moves of the lease from costing a listing each.
  private static final int PERIODS_BEFORE_BILLED_INVENTORY = 60;

  /// Keeps a hung disk from delaying the start.
  private static final long BALLAST_WAIT_MILLIS = 2_000;

  private final LeaseTerm env;
  private final int filesPerSecond;
  private final Duration period;
  private final SafeModeCoordinator safeMode;
  private final ClientLoadMonitor clientLoad;
  private final PeriodicJob job;
  private final CompactionScheduler compaction;
  private final Map<String, String> states = new TreeMap<>();
  private final Set<String> overOrphanLimit = new HashSet<>();

  /// Consecutive failed passes, by origin id.
  private final Map<String, FailureStreak> failures = new TreeMap<>();

  private @Nullable Instant lastPass;
  private @Nullable String lastError;
  private long pressureEndNanos;
  private long dueGarbageEndNanos;
  private long nextInventoryNanos;
  private boolean inventoryDue;
  private boolean activeSinceInventory = true;
  private boolean garbageWaiting = true;

  private long nextBilledInventoryNanos;
  private boolean billedInventoryDue;
  private boolean safeModeCheckScheduled;

  private record FailureStreak(int count, String reason) {}

  GarbageCollector(
      LeaseTerm env, int filesPerSecond, Duration period, CompactionScheduler compaction) {
    this.env = env;
    this.filesPerSecond = filesPerSecond;
    this.period = period;
    this.compaction = compaction;
    clientLoad = new ClientLoadMonitor(env);
    safeMode = new SafeModeCoordinator(env);
    job = new PeriodicJob(env, TaskKind.GC, () -> runPass(null));
    pressureEndNanos = env.nanos();
    dueGarbageEndNanos = env.nanos();
    nextInventoryNanos = env.nanos();
    nextBilledInventoryNanos = env.nanos() + PERIODS_BEFORE_BILLED_INVENTORY * period.toNanos();
  }

  /// Completes after the stored safe-mode states have been sent to the origins.
  Future<Void> start(Duration initialDelay) {
    env.bus().subscribe(HealContract.DAMAGE_REPORTED, _ -> scheduleSafeModeCheck());
    env.bus().subscribe(OriginContract.SPACE_EXHAUSTED, _ -> onSpaceExhausted());
    env.bus().subscribe(GcContract.GARBAGE_DUE, _ -> onGarbageDue());
    job.firstAfter(initialDelay)
        .pausing(this::nextPassDelay)
        .whenIdle(this::idlePassDelay)
        .stalledAfter(STALL_LIMIT)
        .start();
    compaction.start();
    clientLoad.start();
    return async(safeMode::syncOrigins)
        .onFailure(cause ->
            LOG.atLevel(
                    KintsugiException.from(cause).is(FailureReason.CATALOG)
                        ? Level.DEBUG
                        : Level.WARN)
                .log("Failed to load safe-mode states error={}", cause.getMessage()))
        .otherwiseEmpty()
        .compose(_ -> async(this::ensureBallast).otherwiseEmpty());
  }

  /// Gives the disks of a new store their ballast before clients write. Passes repeat what fails.
  private void ensureBallast() {
    var writes = new ArrayList<Future<?>>();
    var listOrigins = OriginContract.LIST_ORIGINS.withTimeoutMillis(BALLAST_WAIT_MILLIS);
    for (var origin : env.bus().call(listOrigins, new ListOrigins()).origins()) {
      var incarnation = origin.incarnation();
      if (origin.owned() && origin.writable() && !origin.remote() && incarnation != null) {
        var method = OriginGcContract.ENSURE_BALLAST.withTimeoutMillis(BALLAST_WAIT_MILLIS);
        writes.add(env.bus().request(method.at(origin.id()), new EnsureBallast(incarnation)));
      }
    }
    Future.join(writes).await();
  }

  Future<?> stop() {
    job.stop();
    return compaction.close();
  }

  private void onSpaceExhausted() {
    boolean wasUnderPressure = isUnderPressure();
    pressureEndNanos = env.nanos() + PRESSURE_DURATION.toNanos();
    if (!wasUnderPressure) {
      LOG.info("Pool is short of space, collecting garbage early");
      job.runNow();
    }
  }

  private boolean isUnderPressure() {
    return env.nanos() - pressureEndNanos < 0;
  }

  private void onGarbageDue() {
    boolean wasDue = isGarbageDue();
    dueGarbageEndNanos = env.nanos() + DUE_GARBAGE_DURATION.toNanos();
    if (!wasDue) {
      job.runNow();
    }
  }

  private boolean isGarbageDue() {
    return env.nanos() - dueGarbageEndNanos < 0;
  }

  private Duration nextPassDelay() {
    var delay = isUnderPressure() ? PRESSURE_PERIOD : isGarbageDue() ? DUE_GARBAGE_PERIOD : period;
    return delay.compareTo(period) < 0 ? delay : period;
  }

  private Duration idlePassDelay() {
    return garbageWaiting || isGarbageDue() || originFailure() != null
        ? nextPassDelay()
        : period.multipliedBy(IDLE_PERIODS);
  }

  private void scheduleSafeModeCheck() {
    if (safeModeCheckScheduled) {
      return;
    }
    safeModeCheckScheduled = true;
    env.after(
        SAFE_MODE_CHECK_DELAY,
        () -> {
          safeModeCheckScheduled = false;
          async(safeMode::checkAll)
              .onFailure(cause ->
                  LOG.warn(
                      "Safe-mode check failed error={}", KintsugiException.from(cause).text()));
        });
  }

  /// A release waits for a running pass, so that it is not lost.
  void startManualPass(RunGc request) {
    if (request.releaseOrphans() && job.isRunning()) {
      job.awaitRun().onComplete(_ -> startManualPass(request));
      return;
    }
    job.runNow(() -> runPass(request));
    if (request.releaseOrphans()) {
      onGarbageDue();
    }
  }

  /// Fails if the pass has failed as a whole or on any origin.
  ///
  /// @param manual null unless an operator started the pass, which then examines all packs
  private Future<Void> runPass(@Nullable RunGc manual) {
    var options = manual == null ? new RunGc(null, false) : manual;
    return async(() -> collect(options, manual != null))
        .andThen(result -> {
          compaction.onPassEnded();
          lastPass = env.clock().instant();
          garbageWaiting |= result.failed();
          boolean failed =
              result.failed()
                  && (manual != null || JobMonitor.reasonToWait(result.cause()) == null);
          lastError = failed ? KintsugiException.from(result.cause()).text() : null;
          if (lastError != null) {
            LOG.warn("GC pass failed error={}", lastError);
          }
        })
        .compose(_ -> PeriodicJob.outcome(originFailure()));
  }

  private @Nullable String originFailure() {
    return failures.entrySet().stream()
        .filter(failure -> !overOrphanLimit.contains(failure.getKey()))
        .map(failure -> failure.getKey() + ": " + failure.getValue().reason())
        .findFirst()
        .orElse(null);
  }

  private void collect(RunGc options, boolean manual) {
    safeMode.checkAll();
    compaction.onPassStarted(manual, isUnderPressure());
    // An idle node creates no files, and listing them again could wake its disks.
    activeSinceInventory |= !job.isNodeIdle();
    inventoryDue = manual || (activeSinceInventory && env.nanos() - nextInventoryNanos >= 0);
    if (inventoryDue) {
      activeSinceInventory = !job.isNodeIdle();
      nextInventoryNanos = env.nanos() + PERIODS_PER_INVENTORY * period.toNanos();
    }
    billedInventoryDue =
        manual
            || (inventoryDue && isUnderPressure())
            || env.nanos() - nextBilledInventoryNanos >= 0;
    if (billedInventoryDue) {
      nextBilledInventoryNanos = env.nanos() + PERIODS_PER_BILLED_INVENTORY * period.toNanos();
    }
    retireSegments();
    var stats = env.bus().request(CatalogGcContract.GET_GARBAGE_STATS, new GetGarbageStats());
    var origins = env.bus().request(OriginContract.LIST_ORIGINS, new ListOrigins());
    Future.all(stats, origins).await();
    collectOrigins(stats.result(), origins.result().byId(), options);
  }

  /// Called before each step of a pass, which shows that it is making progress.
  private boolean shouldContinue() {
    job.monitor().recordProgress();
    compaction.recordProgress();
    return !job.isStopped() && env.isHeld();
  }

  private void retireSegments() {
    int pagesLeft = MAX_RETIRE_PAGES;
    boolean more;
    do {
      var request = new RetireSegments(env.epoch(), SEGMENTS_PER_PAGE, isUnderPressure());
      more = env.bus().call(CatalogGcContract.RETIRE_SEGMENTS, request).more();
    } while (more && --pagesLeft > 0 && shouldContinue());
  }

  private void collectOrigins(
      GarbageStats garbage, Map<String, OriginState> origins, RunGc options) {
    garbageWaiting =
        garbage.deadSegments() > 0
            || garbage.purgeSoon()
            || garbage.origins().stream().anyMatch(stats -> stats.garbageShards() > 0);
    var originIds = new HashSet<String>();
    garbage.origins().forEach(stats -> originIds.add(stats.originId()));
    List.of(states.keySet(), overOrphanLimit, failures.keySet())
        .forEach(ids -> ids.retainAll(originIds));
    var tasks = new ArrayList<Future<Void>>();
    for (var stats : garbage.origins()) {
      var id = stats.originId();
      var eligibility = GcEligibility.evaluate(origins.get(id), stats, options);
      switch (eligibility) {
        case GcEligibility.Ineligible(var reason) -> {
          failures.remove(id);
          states.put(id, "skipped: " + reason);
        }
        case GcEligibility.TooManyOrphans exceeded -> onOrphanLimitExceeded(id, exceeded);
        case GcEligibility.Eligible(var incarnation) -> {
          overOrphanLimit.remove(id);
          var origin = Objects.requireNonNull(origins.get(id));
          var context =
              new GcTaskContext(
                  env,
                  incarnation,
                  origin.remote(),
                  origin.encrypted(),
                  env.epoch(),
                  this::shouldContinue,
                  this::isUnderPressure,
                  clientLoad::isBusy);
          tasks.add(
              async(() ->
                  collectOrigin(id, origin.billsRequests(), context, options.releaseOrphans())));
        }
      }
    }
    Future.join(tasks).await();
  }

  private void onOrphanLimitExceeded(String id, GcEligibility.TooManyOrphans exceeded) {
    states.put(id, "skipped: " + exceeded.reason(id));
    if (overOrphanLimit.add(id)) {
      LOG.warn("GC suspended origin={} reason={}", id, exceeded.reason(id));
      env.bus()
          .publish(
              GcContract.ORPHAN_LIMIT_EXCEEDED,
              new OrphanLimitExceeded(id, exceeded.orphans(), exceeded.referencedFiles()));
    }
  }

  /// Never fails, so that one origin does not affect the others.
  private void collectOrigin(
      String id, boolean billsRequests, GcTaskContext context, boolean releaseOrphans) {
    states.put(id, "running");
    var task =
        new OriginGcTask(
            filesPerSecond, id, context, pack -> compaction.onRecordReleased(id, pack));
    try {
      task.run(billsRequests ? billedInventoryDue : inventoryDue, releaseOrphans);
      if (billsRequests) {
        compaction.run(id, context, billedInventoryDue);
      } else {
        compaction.run(id, context);
      }
      failures.remove(id);
      states.put(id, "done");
    } catch (RuntimeException e) {
      recordFailure(id, KintsugiException.from(e).text());
    }
    if (task.freedFiles() > 0) {
      LOG.info(
          "Garbage collected origin={} files={} bytes={}",
          id,
          task.freedFiles(),
          task.freedBytes());
    }
  }

  private void recordFailure(String id, String reason) {
    int count = failures.getOrDefault(id, new FailureStreak(0, reason)).count() + 1;
    failures.put(id, new FailureStreak(count, reason));
    states.put(id, "failed: " + reason);
    if (count == FAILURES_BEFORE_WARNING) {
      LOG.warn("GC keeps failing origin={} error={}", id, reason);
    }
  }

  SafeModeState leaveSafeMode(String originId, boolean force) {
    return safeMode.tryLeave(originId, force);
  }

  GcReport report() {
    var stats = env.bus().call(CatalogGcContract.GET_GARBAGE_STATS, new GetGarbageStats());
    return new GcReport(
        isRunning(),
        lastPass,
        stats.graceMillis(),
        stats.deadSegments(),
        stats.origins().stream().map(this::originReport).toList());
  }

  private OriginGcReport originReport(OriginGarbageStats stats) {
    return new OriginGcReport(
        stats.originId(),
        states.getOrDefault(stats.originId(), "pending"),
        stats.garbageShards(),
        stats.garbageBytes(),
        stats.unreferenced(),
        stats.orphans(),
        stats.quarantined(),
        stats.quarantinedBytes(),
        stats.collectedFiles(),
        stats.collectedBytes(),
        stats.safeModeReason(),
        compaction.stats(stats.originId()));
  }

  boolean isRunning() {
    return job.isRunning();
  }

  /// Returns the conditions that need an operator's attention.
  List<String> problems() {
    var problems = new ArrayList<String>();
    safeMode
        .safeModeReasons()
        .forEach((id, reason) -> problems.add(id + " is in safe mode: " + reason));
    overOrphanLimit.stream()
        .sorted()
        .forEach(
            id -> problems.add(id + " is " + states.getOrDefault(id, "over the orphan limit")));
    failures.forEach((id, streak) -> {
      if (streak.count() >= FAILURES_BEFORE_WARNING) {
        problems.add("GC keeps failing on " + id + ": " + streak.reason());
      }
    });
    if (lastError != null) {
      problems.add("the last GC pass failed: " + lastError);
    }
    return problems;
  }
}
