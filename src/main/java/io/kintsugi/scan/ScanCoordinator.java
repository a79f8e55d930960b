package io.kintsugi.scan;

import io.kintsugi.contract.PolicyContract;
import io.kintsugi.contract.PolicyContract.GetPolicies;
import io.kintsugi.contract.PolicyContract.Policies;
import io.kintsugi.contract.ScanContract;
import io.kintsugi.contract.ScanContract.ScanEnded;
import io.kintsugi.contract.ScanContract.ScanStatus;
import io.kintsugi.contract.catalog.CatalogScanContract;
import io.kintsugi.contract.catalog.CatalogScanContract.CreateScan;
import io.kintsugi.contract.catalog.CatalogScanContract.ScanRow;
import io.kintsugi.contract.model.Priority;
import io.kintsugi.contract.model.SubsystemStatus;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.Depth;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.scan.task.ScanBandwidthAllocator;
import io.kintsugi.scan.task.ScanCheckpoint;
import io.kintsugi.scan.task.ScanSpec;
import io.kintsugi.scan.task.ScanStateMachine;
import io.kintsugi.scan.task.ScanTask;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Runs all open scans in priority order, within the policy's concurrency and bandwidth limits.
///
/// [ScanStateMachine] decides what each scan does next. This class runs the resulting tasks and
/// saves checkpoints every second. Confined to the scan event loop.
final class ScanCoordinator {
  private static final Logger LOG = LoggerFactory.getLogger(ScanCoordinator.class);
  private static final String NAME = "scanner";
  private static final String STOPPED = "Stopped";
  private static final Duration TICK = Duration.ofSeconds(1);
  private static final Duration FIRST_BACKOFF = Duration.ofMillis(500);
  private static final int BACKOFF_DOUBLINGS_MAX = 6;
  private static final long BYTES_PER_MEGABYTE = 1_000_000;

  /// A non-transient error fails the scan once this many failures have occurred in a row.
  private static final int FAILURES_MAX = 5;

  private static final Comparator<ScanRun> MOST_URGENT_FIRST =
      Comparator.comparing(ScanRun::priority).reversed().thenComparing(ScanRun::created);

  private final RuntimeEnvironment env;
  private final ScanHistory history;
  private final ScanUnitLister itinerary;
  private final AutoScanScheduler unasked;
  private final Map<String, ScanRun> runs = new LinkedHashMap<>();
  private @Nullable Policies policies;
  private @Nullable String lastError;
  private boolean closed;
  private Instant lastCheck;

  ScanCoordinator(RuntimeEnvironment env) {
    this.env = env;
    history = new ScanHistory(env);
    itinerary = new ScanUnitLister(env);
    unasked = new AutoScanScheduler(env, this);
    lastCheck = env.clock().instant();
  }

  void start() {
    env.bus().subscribe(PolicyContract.POLICIES_CHANGED, this::apply);
    env.bus().subscribe(OriginContract.ORIGIN_CHANGED, this::meet);
    env.every(TICK, this::tick);
    load();
  }

  void stop() {
    closed = true;
    runs.values().forEach(ScanRun::breakOff);
  }

  /// Returns null until the policies have been loaded.
  @Nullable Policies policies() {
    return policies;
  }

  @Nullable ScanRun find(String scanId) {
    return runs.get(scanId);
  }

  ScanStatus standing(ScanRow row) {
    var run = runs.get(row.scanId());
    return run == null ? ScanRun.status(row) : run.status();
  }

  SubsystemStatus subsystem() {
    String status = "Idle";
    if (isStopped()) {
      status = STOPPED;
    } else if (runs.values().stream()
        .anyMatch(run -> !(run.tour() instanceof ScanStateMachine.Paused))) {
      status = lastError == null ? "Scanning" : "Failed";
    } else if (!runs.isEmpty()) {
      status = "Paused";
    }
    var wrong = lastError == null ? unasked.heldUp(policies, runs.values()) : lastError;
    return new SubsystemStatus(NAME, status, lastCheck, wrong);
  }

  Future<ScanRun> begin(ScanSpec plan, Priority priority, long objectsTotal) {
    return env.bus()
        .request(CatalogScanContract.CREATE_SCAN, new CreateScan(JsonCodec.text(plan), priority))
        .map(row -> {
          var waiting = new ScanStateMachine.Waiting(ScanCheckpoint.start(objectsTotal));
          var run = runs.computeIfAbsent(row.scanId(), _ -> new ScanRun(env, row, plan, waiting));
          LOG.atInfo()
              .addKeyValue("task", row.scanId())
              .log("Scan created mode={} cause={}", plan.mode(), plan.cause());
          schedule();
          return run;
        })
        .onFailure(_ -> adoptOpen());
  }

  /// A create request that failed may still have been committed.
  private void adoptOpen() {
    history
        .open()
        .onSuccess(this::adopt)
        .onFailure(cause ->
            LOG.atInfo()
                .addKeyValue("code", KintsugiException.from(cause).code())
                .log("Failed to list open scans error={}", KintsugiException.from(cause).text()));
  }

  private void adopt(List<ScanRow> open) {
    open.forEach(this::take);
    schedule();
  }

  ScanRun take(ScanRow row) {
    return runs.computeIfAbsent(row.scanId(), _ -> ScanRun.of(env, row));
  }

  Future<ScanStatus> pause(ScanRun run) {
    run.breakOff();
    run.active(false);
    run.tour(ScanStateMachine.pause(run.tour()));
    schedule();
    return run.save().map(_ -> run.status());
  }

  Future<ScanStatus> resume(ScanRun run) {
    run.tour(ScanStateMachine.resume(run.tour()));
    schedule();
    return run.save().map(_ -> run.status());
  }

  Future<ScanStatus> cancel(ScanRun run) {
    run.breakOff();
    return end(run, ScanStateMachine.CANCELLED, null).map(_ -> run.status());
  }

  private void load() {
    if (closed) {
      return;
    }
    env.bus()
        .request(PolicyContract.GET_POLICIES, new GetPolicies())
        .compose(
            known -> history.open().onSuccess(_ -> policies = policies == null ? known : policies))
        .compose(open -> {
          adopt(open);
          return history.lastWhole();
        })
        .compose(last ->
            env.bus()
                .request(OriginContract.LIST_ORIGINS, new ListOrigins())
                .map(origins -> {
                  unasked.recall(last, origins.origins());
                  return last;
                }))
        .onSuccess(_ -> schedule())
        .onFailure(cause -> {
          LOG.atInfo()
              .addKeyValue("code", KintsugiException.from(cause).code())
              .log("Failed to load scan state, retrying error={}", KintsugiException.from(cause).text());
          env.after(TICK, this::load);
        });
  }

  private void apply(Policies changed) {
    policies = changed;
    if (isStopped()) {
      for (var run : runs.values()) {
        run.breakOff();
        run.active(false);
      }
    }
    schedule();
  }

  private boolean isStopped() {
    return policies != null && policies.system().status().equals(STOPPED);
  }

  private void meet(OriginState origin) {
    if (unasked.meet(origin)) {
      considerUnasked();
    }
  }

  private void tick() {
    if (closed) {
      return;
    }
    for (var run : List.copyOf(runs.values())) {
      run.save().onFailure(cause -> lose(run, cause));
    }
    considerUnasked();
    schedule();
  }

  private void lose(ScanRun run, Throwable cause) {
    if (runs.remove(run.scanId(), run)) {
      run.warn("Scan abandoned", KintsugiException.from(cause));
      run.breakOff();
    }
  }

  private void considerUnasked() {
    var known = policies;
    if (known != null && !isStopped() && !closed) {
      unasked.consider(known, runs.values().stream().map(ScanRun::open).toList());
    }
  }

  /// Starts as many tasks as the limits allow. Called after every state change.
  private void schedule() {
    var known = policies;
    if (known == null || isStopped() || closed) {
      return;
    }
    var urgent = new ArrayList<>(runs.values());
    urgent.sort(MOST_URGENT_FIRST);
    for (var run : urgent) {
      while (startNext(run, known)) {
        lastCheck = env.clock().instant();
      }
    }
  }

  /// Returns whether a task was started.
  private boolean startNext(ScanRun run, Policies known) {
    if (run.isPlanning()) {
      return false;
    }
    return switch (run.tour()) {
      case ScanStateMachine.Waiting(var from) -> {
        plan(run, from, known);
        yield false;
      }
      case ScanStateMachine.Walking walk -> startLook(run, walk, known);
      case ScanStateMachine.Paused _, ScanStateMachine.Ended _ -> false;
    };
  }

  private void plan(ScanRun run, ScanCheckpoint from, Policies known) {
    run.planning(true);
    itinerary
        .plan(run.plan(), from, known.scan().priorityBuckets())
        .onSuccess(walk -> {
          run.planning(false);
          // Discard the plan if the scan was paused or cancelled in the meantime.
          if (run.tour() instanceof ScanStateMachine.Waiting) {
            run.failures(0);
            run.tour(walk);
            run.active(true);
            run.save().onFailure(cause -> lose(run, cause));
            schedule();
          }
        })
        .onFailure(cause -> failed(run, cause));
  }

  private boolean startLook(ScanRun run, ScanStateMachine.Walking walk, Policies known) {
    var step = ScanStateMachine.next(walk, run.plan().maxObjects());
    return switch (step.action()) {
      case ScanStateMachine.Action.Wait() -> false;
      case ScanStateMachine.Action.Finish() -> {
        end(run, ScanStateMachine.COMPLETED, null);
        yield false;
      }
      case ScanStateMachine.Action.Look look -> {
        long share = share(run, walk, known);
        if (share == ScanBandwidthAllocator.NONE) {
          yield false;
        }
        run.tour(step.next());
        look(run, look, share);
        yield true;
      }
    };
  }

  private long share(ScanRun run, ScanStateMachine.Walking walk, Policies known) {
    int running = runs.values().stream().mapToInt(other -> other.looks().size()).sum();
    int free = Math.max(1, known.scan().concurrentScanners()) - running;
    if (free <= 0) {
      return ScanBandwidthAllocator.NONE;
    }
    if (run.plan().depth() == Depth.QUICK) {
      return ScanBandwidthAllocator.UNLIMITED;
    }
    long taken =
        runs.values().stream()
            .flatMap(other -> other.looks().stream())
            .mapToLong(ScanTask::shareBytesPerSecond)
            .sum();
    int waiting = run.plan().maxObjects() == null ? walk.left() : 1;
    long limit = known.scan().bandwidthLimitMbps() * BYTES_PER_MEGABYTE;
    return ScanBandwidthAllocator.share(limit, taken, free, waiting);
  }

  private void look(ScanRun run, ScanStateMachine.Action.Look task, long share) {
    run.active(true);
    var look = ScanTask.of(run.errand(share), task);
    run.looks().add(look);
    look.run()
        .onComplete(outcome -> {
          // An aborted task has already been removed and its unit requeued.
          if (!run.looks().remove(look) || !(run.tour() instanceof ScanStateMachine.Walking walk)) {
            return;
          }
          if (outcome.failed()) {
            run.tour(ScanStateMachine.dropped(walk, task.position()));
            run.planning(true);
            failed(run, outcome.cause());
            return;
          }
          run.failures(0);
          lastError = null;
          run.found(outcome.result().issues());
          run.tour(ScanStateMachine.looked(walk, task.position(), outcome.result().figures()));
          schedule();
        });
  }

  /// Retries transient errors indefinitely with backoff. Other errors eventually fail the scan.
  private void failed(ScanRun run, Throwable cause) {
    var failure = KintsugiException.from(cause);
    boolean away =
        failure.is(FailureCode.UNAVAILABLE)
            || failure.is(FailureCode.TIMEOUT)
            || failure.is(FailureCode.CANCELLED);
    int failures = run.failures(run.failures() + 1);
    lastError = failure.text();
    run.warn("Scan step failed failures=" + failures, failure);
    if (!away && failures >= FAILURES_MAX) {
      run.planning(false);
      run.breakOff();
      end(run, ScanStateMachine.FAILED, failure.text());
      return;
    }
    var delay = FIRST_BACKOFF.multipliedBy(1L << Math.min(failures, BACKOFF_DOUBLINGS_MAX));
    env.after(
        delay,
        () -> {
          run.planning(false);
          schedule();
        });
  }

  private Future<Void> end(ScanRun run, String status, @Nullable String reason) {
    run.active(false);
    run.tour(ScanStateMachine.end(run.tour(), status, reason, run.activeMillis()));
    return run.save().onSuccess(_ -> ended(run, status)).onFailure(cause -> lose(run, cause));
  }

  private void ended(ScanRun run, String status) {
    if (!runs.remove(run.scanId(), run)) {
      return;
    }
    var end = run.status();
    LOG.atInfo()
        .addKeyValue("task", run.scanId())
        .log("Scan ended status={} unreachableOrigins={}", status, end.unreachableOrigins());
    if (status.equals(ScanStateMachine.COMPLETED) && run.plan().isWhole()) {
      unasked.wholeEnded(env.clock().instant());
      lastError = null;
    }
    var event = new ScanEnded(run.scanId(), status, end.progress());
    env.bus().publish(ScanContract.SCAN_ENDED, event);
    schedule();
  }
}
