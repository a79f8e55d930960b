package io.kintsugi.scan;

import io.kintsugi.contract.ScanContract.ScanStatus;
import io.kintsugi.contract.catalog.CatalogScanContract;
import io.kintsugi.contract.catalog.CatalogScanContract.FindScan;
import io.kintsugi.contract.catalog.CatalogScanContract.Issue;
import io.kintsugi.contract.catalog.CatalogScanContract.SaveScan;
import io.kintsugi.contract.catalog.CatalogScanContract.ScanRow;
import io.kintsugi.contract.model.Priority;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.scan.task.CommitWatermarkCache;
import io.kintsugi.scan.task.ScanCheckpoint;
import io.kintsugi.scan.task.ScanEstimator;
import io.kintsugi.scan.task.ScanSpec;
import io.kintsugi.scan.task.ScanStateMachine;
import io.kintsugi.scan.task.ScanTask;
import io.kintsugi.scan.task.ScanTaskContext;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// The in-memory state of one open scan: its state machine, running tasks and unsaved progress.
final class ScanRun {
  private static final Logger LOG = LoggerFactory.getLogger(ScanRun.class);
  private static final Duration SAVE_AGAIN = Duration.ofSeconds(1);

  private final RuntimeEnvironment env;
  private final String scanId;
  private final ScanSpec plan;
  private final Priority priority;
  private final Instant created;
  private final CommitWatermarkCache horizon;
  private final Set<ScanTask> looks = new LinkedHashSet<>();
  private final List<Issue> unsavedIssues = new ArrayList<>();
  private ScanStateMachine tour;
  private long version;
  private long activeMillis;
  private long activeSinceNanos;
  private boolean active;
  private boolean changed;
  private boolean planning;
  private int failures;
  private @Nullable Future<Void> saving;

  ScanRun(RuntimeEnvironment env, ScanRow row, ScanSpec plan, ScanStateMachine tour) {
    this.env = env;
    scanId = row.scanId();
    priority = row.priority();
    created = row.created();
    horizon = new CommitWatermarkCache(env);
    version = row.version();
    this.plan = plan;
    this.tour = tour;
    activeMillis = ScanStateMachine.bookmark(tour, 0).activeMillis();
  }

  static ScanRun of(RuntimeEnvironment env, ScanRow row) {
    var from = bookmark(row);
    var waiting = new ScanStateMachine.Waiting(from);
    boolean paused = row.status().equals(ScanStateMachine.PAUSED);
    return new ScanRun(
        env, row, plan(row), paused ? new ScanStateMachine.Paused(waiting) : waiting);
  }

  static ScanSpec plan(ScanRow row) {
    return JsonCodec.decode(row.definitionJson(), ScanSpec.class);
  }

  static ScanCheckpoint bookmark(ScanRow row) {
    var state = row.stateJson();
    return state == null ? ScanCheckpoint.START : JsonCodec.decode(state, ScanCheckpoint.class);
  }

  /// Returns the status of a scan that is not loaded in this process.
  static ScanStatus status(ScanRow row) {
    var plan = plan(row);
    var at = bookmark(row);
    boolean completed = row.status().equals(ScanStateMachine.COMPLETED);
    return new ScanStatus(
        row.scanId(),
        plan.strategy(),
        plan.mode(),
        row.priority(),
        row.status(),
        ScanEstimator.progress(
            at.figures(), at.fraction(), at.objectsTotal(), at.activeMillis(), completed),
        row.created(),
        row.ended(),
        at.reason(),
        at.figures().unreachableOrigins());
  }

  String scanId() {
    return scanId;
  }

  AutoScanPolicy.Open open() {
    boolean fresh = tour instanceof ScanStateMachine.Waiting(var from) && !from.begun();
    return new AutoScanPolicy.Open(plan, fresh);
  }

  void warn(String what, KintsugiException failure) {
    LOG.atWarn()
        .addKeyValue("task", scanId)
        .addKeyValue("code", failure.code())
        .log("{}: {}", what, failure.text());
  }

  ScanTaskContext errand(long shareBytesPerSecond) {
    return new ScanTaskContext(env, scanId, plan, shareBytesPerSecond, horizon, this::found);
  }

  ScanSpec plan() {
    return plan;
  }

  Priority priority() {
    return priority;
  }

  Instant created() {
    return created;
  }

  ScanStateMachine tour() {
    return tour;
  }

  Set<ScanTask> looks() {
    return looks;
  }

  boolean isPlanning() {
    return planning;
  }

  void planning(boolean now) {
    planning = now;
  }

  int failures(int now) {
    failures = now;
    return failures;
  }

  int failures() {
    return failures;
  }

  void tour(ScanStateMachine next) {
    tour = next;
    changed = true;
  }

  /// Starts or stops the stopwatch that excludes paused time.
  void active(boolean now) {
    activeMillis = activeMillis();
    activeSinceNanos = env.nanos();
    active = now;
  }

  long activeMillis() {
    long since = active ? (env.nanos() - activeSinceNanos) / 1_000_000 : 0;
    return activeMillis + since;
  }

  void found(List<Issue> issues) {
    unsavedIssues.addAll(issues);
    changed = true;
  }

  /// Cancels all running tasks and requeues their units.
  void breakOff() {
    var broken = List.copyOf(looks);
    looks.clear();
    tour = ScanStateMachine.still(tour);
    broken.forEach(ScanTask::cancel);
  }

  ScanStatus status() {
    var at = ScanStateMachine.bookmark(tour, activeMillis());
    var inner = tour instanceof ScanStateMachine.Paused(var of) ? of : tour;
    var figures = inner instanceof ScanStateMachine.Walking walk ? walk.found() : at.figures();
    double fraction = at.fraction();
    if (inner instanceof ScanStateMachine.Walking walk) {
      double running = looks.stream().mapToDouble(ScanTask::fraction).sum();
      fraction += running / Math.max(1, walk.leaves().size());
    }
    var word = word();
    return new ScanStatus(
        scanId,
        plan.strategy(),
        plan.mode(),
        priority,
        word,
        ScanEstimator.progress(
            figures,
            fraction,
            at.objectsTotal(),
            activeMillis(),
            word.equals(ScanStateMachine.COMPLETED)),
        created,
        null,
        at.reason(),
        figures.unreachableOrigins());
  }

  /// Hides a final status until it is saved. Otherwise a client could miss unsaved issues or see
  /// the status revert after a crash.
  private String word() {
    return tour instanceof ScanStateMachine.Ended && !isSaved()
        ? ScanStateMachine.SCANNING
        : ScanStateMachine.word(tour);
  }

  private boolean isSaved() {
    return !changed && unsavedIssues.isEmpty() && saving == null;
  }

  /// Saves the checkpoint and new issues, one request at a time. Retries transient errors; fails if
  /// the scan was changed or deleted concurrently.
  Future<Void> save() {
    var running = saving;
    if (running != null) {
      return running.compose(_ -> save());
    }
    if (!changed && unsavedIssues.isEmpty()) {
      return Future.succeededFuture();
    }
    changed = false;
    var issues = List.copyOf(unsavedIssues);
    var state = JsonCodec.text(ScanStateMachine.bookmark(tour, activeMillis()));
    var request = new SaveScan(scanId, version, ScanStateMachine.word(tour), state, issues);
    var saved =
        env.bus()
            .request(CatalogScanContract.SAVE_SCAN, request)
            .<Void>map(row -> {
              version = row.version();
              unsavedIssues.subList(0, issues.size()).clear();
              return null;
            });
    saving = saved;
    return saved
        .onComplete(_ -> saving = null)
        .recover(cause -> {
          changed = true;
          return recover(KintsugiException.from(cause), state);
        });
  }

  private Future<Void> recover(KintsugiException failure, String state) {
    if (failure.is(FailureCode.NOT_FOUND)) {
      return Future.failedFuture(failure);
    }
    warn("Failed to save scan", failure);
    if (failure.is(FailureCode.CONFLICT) || failure.is(FailureCode.TIMEOUT)) {
      return env.bus()
          .request(CatalogScanContract.FIND_SCAN, new FindScan(scanId))
          .compose(row -> adopt(row, state, failure));
    }
    return again();
  }

  /// Resolves a save with an unknown result by comparing the stored checkpoint.
  private Future<Void> adopt(ScanRow row, String state, KintsugiException failure) {
    boolean ours = state.equals(row.stateJson());
    if (!ours && row.version() != version) {
      return Future.failedFuture(failure);
    }
    version = row.version();
    return again();
  }

  private Future<Void> again() {
    var promise = Promise.<Void>promise();
    env.after(SAVE_AGAIN, () -> save().onComplete(promise));
    return promise.future();
  }
}
