package io.kintsugi.maintenance.retention;

import static io.kintsugi.core.VirtualThreads.async;

import io.kintsugi.common.job.ClockGuard;
import io.kintsugi.common.job.PeriodicJob;
import io.kintsugi.common.lease.LeaseTerm;
import io.kintsugi.contract.model.task.TaskSummary;
import io.kintsugi.contract.retention.ExpiryKind;
import io.kintsugi.contract.retention.RetentionContract;
import io.kintsugi.contract.retention.RetentionContract.AbandonedPage;
import io.kintsugi.contract.retention.RetentionContract.ChangeRetentionPolicy;
import io.kintsugi.contract.retention.RetentionContract.ExpireHistory;
import io.kintsugi.contract.retention.RetentionContract.ExpirePage;
import io.kintsugi.contract.retention.RetentionContract.ExpiredHistory;
import io.kintsugi.contract.retention.RetentionContract.ExpiredItem;
import io.kintsugi.contract.retention.RetentionContract.ExpiredPage;
import io.kintsugi.contract.retention.RetentionContract.ExpiryTotal;
import io.kintsugi.contract.retention.RetentionContract.GetRetentionPolicy;
import io.kintsugi.contract.retention.RetentionContract.ListRetentionBuckets;
import io.kintsugi.contract.retention.RetentionContract.RetentionBuckets;
import io.kintsugi.contract.retention.RetentionContract.SweepCursor;
import io.kintsugi.contract.retention.RetentionContract.SweepPhase;
import io.kintsugi.contract.retention.RetentionContract.SweepReport;
import io.kintsugi.contract.retention.RetentionContract.SweepState;
import io.kintsugi.contract.retention.RetentionPolicy;
import io.kintsugi.contract.retention.RetentionRule;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.RpcMethod;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.LongSummaryStatistics;
import java.util.Map;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// One pass over buckets and history, which either deletes what has expired and applies
/// transitions, or only counts both.
///
/// A sweep keeps no durable state. Each page is one catalog transaction, so the next sweep repeats
/// an interrupted one safely. A failure in one bucket does not stop the others.
final class RetentionSweep {
  private static final Logger LOG = LoggerFactory.getLogger(RetentionSweep.class);
  private static final int MAX_EXAMPLES = 100;
  private static final Duration DRY_RUN_LIMIT = Duration.ofSeconds(20);

  /// How long a multipart upload over REST may go without a new part.
  private static final Duration MAX_UPLOAD_IDLE_TIME = Duration.ofDays(1);

  /// Leaves the catalog to clients between the pages of a real sweep.
  private static final Duration PAGE_DELAY = Duration.ofMillis(25);

  private final RuntimeEnvironment env;

  /// Null in a dry run.
  private final @Nullable LeaseTerm term;

  private final boolean dryRun;
  private final long epoch;
  private final Runnable onProgress;
  private final Instant started;
  private final Map<ExpiryKind, ExpiryTotal> totals = new EnumMap<>(ExpiryKind.class);
  private final List<ExpiredItem> examples = new ArrayList<>();
  private final TransitionSweep transitions;
  private SweepState state = SweepState.RUNNING;
  private @Nullable Instant ended;
  private @Nullable String error;
  private @Nullable FailureReason errorReason;
  private int bucketsDone;
  private int bucketsTotal;
  private long examined;

  /// Creates a sweep that applies the saved policies.
  ///
  /// @param onProgress called after every page
  RetentionSweep(LeaseTerm term, Runnable onProgress) {
    this(term, term, onProgress);
  }

  private RetentionSweep(RuntimeEnvironment env, @Nullable LeaseTerm term, Runnable onProgress) {
    this.onProgress = onProgress;
    this.env = env;
    this.term = term;
    dryRun = term == null;
    epoch = term == null ? 0 : term.epoch();
    started = env.clock().instant();
    transitions = new TransitionSweep(env.bus(), this::mayContinue);
  }

  /// Fails if any step has failed, and with CANCELLED if the sweep was cancelled.
  Future<Void> run(boolean abortsUploads) {
    return async(
            () -> {
              if (abortsUploads) {
                visitAbandonedUploads(false, this::addPage);
              }
              applySavedPolicies();
              countAbandonedUploads();
              applyTransitions();
            })
        .transform(result -> {
          if (result.failed()) {
            recordFailure("policy", result.cause());
          }
          finish();
          return state == SweepState.CANCELLED
              ? Future.failedFuture(KintsugiException.cancelled("Sweep cancelled"))
              : PeriodicJob.outcome(error, errorReason);
        });
  }

  TaskSummary.Progress progress() {
    long elapsedSeconds = Duration.between(started, env.clock().instant()).toSeconds();
    return TaskSummary.Progress.estimate(
        bucketsDone, bucketsTotal - bucketsDone, "buckets", elapsedSeconds);
  }

  /// Evaluates a changed policy on the buckets that it would govern.
  static SweepReport dryRun(RuntimeEnvironment env, ChangeRetentionPolicy change) {
    var sweep = new RetentionSweep(env, null, () -> {});
    // Nobody receives the report after the caller's timeout.
    var timeout =
        env.after(Duration.ofMillis(RetentionContract.DRY_RUN.timeoutMillis()), sweep::cancel);
    try {
      sweep.preview(change);
    } finally {
      timeout.cancel();
    }
    sweep.finish();
    return sweep.report();
  }

  /// Evaluates the saved rules as if the date were confirmed.
  static SweepReport previewByDate(RuntimeEnvironment env) {
    var sweep = new RetentionSweep(env, null, () -> {});
    var buckets = sweep.listBuckets();
    var global = sweep.loadGlobalPolicy().rules();
    var method = RetentionContract.PREVIEW_PAGE_BY_DATE;
    if (!global.isEmpty()) {
      sweep.sweepBuckets(method, buckets.withGlobalRules(), global);
    }
    for (var bucket : buckets.withOwnRules()) {
      if (sweep.mayContinue()) {
        var own = new GetRetentionPolicy(bucket);
        var rules = env.bus().call(RetentionContract.GET_RETENTION_POLICY, own).rules();
        sweep.sweepBuckets(method, List.of(bucket), rules);
      }
    }
    sweep.finish();
    return sweep.report();
  }

  static SweepReport listAbandonedUploads(RuntimeEnvironment env) {
    var sweep = new RetentionSweep(env, null, () -> {});
    sweep.visitAbandonedUploads(true, sweep::addPage);
    sweep.finish();
    return sweep.report();
  }

  boolean isRunning() {
    return state == SweepState.RUNNING;
  }

  /// Stops after the current page.
  void cancel() {
    end(SweepState.CANCELLED);
  }

  SweepReport report() {
    return new SweepReport(
        state,
        started,
        ended,
        bucketsDone,
        bucketsTotal,
        examined + transitions.examined(),
        List.copyOf(totals.values()),
        examples,
        transitions.moves(),
        transitions.warnings(),
        error);
  }

  private void applySavedPolicies() {
    var swept = new HashSet<String>();
    // Repeats until no bucket is left, because rules may be added while the sweep runs.
    while (true) {
      var buckets = listBuckets();
      var policy = loadGlobalPolicy();
      var names = new ArrayList<>(buckets.withOwnRules());
      if (!policy.rules().isEmpty()) {
        names.addAll(buckets.withGlobalRules());
      }
      names.removeAll(swept);
      swept.addAll(names);
      if (names.isEmpty() || !isRunning()) {
        sweepHistory(policy);
        break;
      }
      sweepBuckets(names, null);
    }
    expireHistory(
        ExpiryKind.UPLOADS, RetentionContract.EXPIRE_IDLE_UPLOADS, MAX_UPLOAD_IDLE_TIME.toMillis());
  }

  /// Comes last, so that nothing moves which the sweep has deleted.
  private void applyTransitions() {
    if (term == null || !isRunning()) {
      return;
    }
    for (var bucket : transitions.listBuckets()) {
      try {
        transitions.apply(bucket, epoch, this::pause);
        onProgress.run();
      } catch (KintsugiException e) {
        recordFailure("transitions of bucket " + bucket.label(), e);
      }
    }
  }

  private void pause() {
    onProgress.run();
    if (term != null) {
      term.sleep(PAGE_DELAY);
    }
  }

  private void preview(ChangeRetentionPolicy change) {
    var policy = env.bus().call(RetentionContract.PREVIEW_RETENTION_POLICY, change);
    var bucket = change.bucket();
    if (policy.hasTransitions()) {
      transitions.check(change);
    }
    if (bucket == null) {
      sweepHistory(policy);
      expireHistory(ExpiryKind.TASKS, RetentionContract.COUNT_EXPIRED_TASKS, policy.tasksMillis());
      previewBuckets(listBuckets().withGlobalRules(), policy);
    } else {
      var effective = policy.rules().isEmpty() ? loadGlobalPolicy() : policy;
      previewBuckets(List.of(bucket), effective);
    }
  }

  private void previewBuckets(List<String> buckets, RetentionPolicy policy) {
    sweepBuckets(buckets, policy.rules());
    if (policy.hasTransitions()) {
      buckets.forEach(bucket -> transitions.preview(bucket, policy));
    }
  }

  private RetentionPolicy loadGlobalPolicy() {
    return env.bus().call(RetentionContract.GET_RETENTION_POLICY, new GetRetentionPolicy(null));
  }

  private RetentionBuckets listBuckets() {
    return env.bus().call(RetentionContract.LIST_RETENTION_BUCKETS, new ListRetentionBuckets());
  }

  private void sweepBuckets(List<String> buckets, @Nullable List<RetentionRule> dryRunRules) {
    sweepBuckets(RetentionContract.EXPIRE_PAGE, buckets, dryRunRules);
  }

  private void sweepBuckets(
      RpcMethod<ExpirePage, ExpiredPage> method,
      List<String> buckets,
      @Nullable List<RetentionRule> dryRunRules) {
    bucketsTotal += buckets.size();
    for (var bucket : buckets) {
      try {
        for (var phase : SweepPhase.values()) {
          forEachPage(
              method,
              after -> new ExpirePage(bucket, phase, after, epoch, dryRunRules),
              this::addPage);
        }
      } catch (RuntimeException e) {
        if (!KintsugiException.from(e).is(FailureCode.NOT_FOUND)) {
          recordFailure("bucket " + bucket, e);
        }
      }
      bucketsDone += isRunning() ? 1 : 0;
    }
  }

  private void countAbandonedUploads() {
    var sizes = new LongSummaryStatistics();
    visitAbandonedUploads(true, page -> page.items().forEach(one -> sizes.accept(one.sizeBytes())));
    if (isRunning()) {
      var total = new ExpiryTotal(ExpiryKind.UPLOADS, sizes.getCount(), sizes.getSum());
      env.bus().publish(RetentionContract.ABANDONED_UPLOADS_COUNTED, total);
    }
  }

  private void visitAbandonedUploads(boolean keep, Consumer<ExpiredPage> action) {
    forEachPage(
        RetentionContract.EXPIRE_ABANDONED_PAGE, after -> new AbandonedPage(after, keep), action);
  }

  private <Q extends Record> void forEachPage(
      RpcMethod<Q, ExpiredPage> method,
      Function<@Nullable SweepCursor, Q> request,
      Consumer<ExpiredPage> action) {
    SweepCursor cursor = null;
    while (mayContinue()) {
      var page = env.bus().call(method, request.apply(cursor));
      onProgress.run();
      action.accept(page);
      cursor = page.next();
      if (cursor == null) {
        return;
      }
      if (term != null) {
        term.sleep(PAGE_DELAY);
      }
    }
  }

  private boolean mayContinue() {
    if (dryRun && env.clock().instant().isAfter(started.plus(DRY_RUN_LIMIT))) {
      end(SweepState.TRUNCATED);
    }
    return isRunning();
  }

  private void addPage(ExpiredPage page) {
    examined += page.examined();
    for (var item : page.items()) {
      add(item.kind(), 1, item.sizeBytes());
      if (dryRun && examples.size() < MAX_EXAMPLES) {
        examples.add(item);
      }
    }
  }

  private void add(ExpiryKind kind, long count, long sizeBytes) {
    totals.merge(
        kind,
        new ExpiryTotal(kind, count, sizeBytes),
        (sum, _) -> new ExpiryTotal(kind, sum.count() + count, sum.sizeBytes() + sizeBytes));
  }

  private void sweepHistory(RetentionPolicy policy) {
    expireHistory(ExpiryKind.AUDIT, RetentionContract.EXPIRE_AUDIT, policy.auditMillis());
    expireHistory(ExpiryKind.ALERTS, RetentionContract.EXPIRE_ALERTS, policy.alertsMillis());
  }

  private void expireHistory(
      ExpiryKind kind, RpcMethod<ExpireHistory, ExpiredHistory> method, long ageMillis) {
    try {
      while (mayContinue()) {
        // Only the catalog knows the trusted time. The other features count from the date.
        boolean byDate = kind == ExpiryKind.AUDIT || kind == ExpiryKind.ALERTS;
        long lagMillis = byDate ? ClockGuard.measureLag(env).await().toMillis() : 0;
        var request = new ExpireHistory(ageMillis + lagMillis, dryRun);
        long count = env.bus().call(method, request).count();
        add(kind, count, 0);
        if (term == null || count < ExpireHistory.BATCH_SIZE) {
          return;
        }
        onProgress.run();
        term.sleep(PAGE_DELAY);
      }
    } catch (KintsugiException e) {
      recordFailure(kind.name().toLowerCase(Locale.ROOT), e);
    }
  }

  private void recordFailure(String subject, Throwable cause) {
    var text = KintsugiException.from(cause).text();
    if (error == null && isRunning()) {
      error = subject + ": " + text;
      errorReason = KintsugiException.from(cause).reason();
      LOG.warn("Retention step failed subject=\"{}\" error=\"{}\"", subject, text);
    }
  }

  private void finish() {
    // The job repeats a sweep for which the catalog was not ready.
    var unfinished =
        !dryRun && errorReason == FailureReason.CATALOG ? SweepState.IDLE : SweepState.FAILED;
    end(error == null ? SweepState.COMPLETED : unfinished);
    if (!dryRun && totals.values().stream().anyMatch(total -> total.count() > 0)) {
      LOG.info("Expiry sweep ended state={} deleted={}", state, totals.values());
    }
    if (!dryRun && !transitions.moves().isEmpty()) {
      LOG.info("Transitions assigned moves={}", transitions.moves());
    }
  }

  private void end(SweepState finalState) {
    if (isRunning()) {
      state = finalState;
      ended = env.clock().instant();
    }
  }
}
