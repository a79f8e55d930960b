package io.kintsugi.maintenance.retention;

import io.kintsugi.common.job.PeriodicJob;
import io.kintsugi.common.lease.LeaseTerm;
import io.kintsugi.contract.model.task.TaskSummary;
import io.kintsugi.contract.retention.ExpiryKind;
import io.kintsugi.contract.retention.RetentionContract;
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
import io.kintsugi.contract.retention.RetentionContract.SweepPhase;
import io.kintsugi.contract.retention.RetentionContract.SweepReport;
import io.kintsugi.contract.retention.RetentionContract.SweepState;
import io.kintsugi.contract.retention.RetentionPolicy;
import io.kintsugi.contract.retention.RetentionRule;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.Schedules;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.bus.RpcMethod;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// One pass over buckets and history, which either deletes what has expired or only counts it.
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
  private final boolean dryRun;
  private final long epoch;
  private final Runnable onProgress;
  private final Instant started;
  private final long startedNanos;
  private final Map<ExpiryKind, ExpiryTotal> totals = new EnumMap<>(ExpiryKind.class);
  private final List<ExpiredItem> examples = new ArrayList<>();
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
    this(term, false, term.epoch(), onProgress);
  }

  private RetentionSweep(RuntimeEnvironment env, boolean dryRun, long epoch, Runnable onProgress) {
    this.onProgress = onProgress;
    this.env = env;
    this.dryRun = dryRun;
    this.epoch = epoch;
    started = env.clock().instant();
    startedNanos = env.nanos();
  }

  /// Fails if any step has failed, and with CANCELLED if the sweep was cancelled.
  Future<Void> run() {
    return applySavedPolicies()
        .recover(cause -> recordFailure("policy", cause))
        .compose(_ -> {
          finish();
          return state == SweepState.CANCELLED
              ? Future.failedFuture(KintsugiException.of(FailureCode.CANCELLED, "Sweep cancelled"))
              : PeriodicJob.outcome(error, errorReason);
        });
  }

  TaskSummary.Progress progress() {
    long elapsedSeconds = Duration.between(started, env.clock().instant()).toSeconds();
    return TaskSummary.Progress.estimate(
        bucketsDone, bucketsTotal - bucketsDone, "buckets", elapsedSeconds);
  }

  /// Evaluates a changed policy on the buckets that it would govern.
  static Future<SweepReport> dryRun(RuntimeEnvironment env, ChangeRetentionPolicy change) {
    var sweep = new RetentionSweep(env, true, 0, () -> {});
    var bucket = change.bucket();
    // Nobody receives the report after the caller's timeout.
    var timeout =
        env.after(Duration.ofMillis(RetentionContract.DRY_RUN.timeoutMillis()), sweep::cancel);
    return env.bus()
        .request(RetentionContract.PREVIEW_RETENTION_POLICY, change)
        .compose(policy ->
            bucket == null ? sweep.previewGlobal(policy) : sweep.previewBucket(bucket, policy))
        .andThen(_ -> timeout.cancel())
        .map(_ -> {
          sweep.finish();
          return sweep.report();
        });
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
        examined,
        List.copyOf(totals.values()),
        examples,
        error);
  }

  private Future<Void> applySavedPolicies() {
    return sweepRemainingBuckets(new HashSet<>())
        .compose(_ ->
            expireHistory(
                ExpiryKind.UPLOADS,
                RetentionContract.EXPIRE_IDLE_UPLOADS,
                MAX_UPLOAD_IDLE_TIME.toMillis()));
  }

  /// Repeats until no bucket is left, because rules may be added while the sweep runs.
  private Future<Void> sweepRemainingBuckets(Set<String> swept) {
    return listBuckets()
        .compose(buckets ->
            loadGlobalPolicy()
                .compose(policy -> {
                  var names = new ArrayList<>(buckets.withOwnRules());
                  if (!policy.rules().isEmpty()) {
                    names.addAll(buckets.withGlobalRules());
                  }
                  names.removeAll(swept);
                  swept.addAll(names);
                  return names.isEmpty() || !isRunning()
                      ? sweepHistory(policy)
                      : sweepBuckets(names, null).compose(_ -> sweepRemainingBuckets(swept));
                }));
  }

  private Future<Void> previewGlobal(RetentionPolicy policy) {
    return sweepHistory(policy)
        .compose(_ ->
            expireHistory(
                ExpiryKind.TASKS, RetentionContract.COUNT_EXPIRED_TASKS, policy.tasksMillis()))
        .compose(_ -> listBuckets())
        .compose(buckets -> sweepBuckets(buckets.withGlobalRules(), policy.rules()));
  }

  private Future<Void> previewBucket(String bucket, RetentionPolicy own) {
    var effective = own.rules().isEmpty() ? loadGlobalPolicy() : Future.succeededFuture(own);
    return effective.compose(policy -> sweepBuckets(List.of(bucket), policy.rules()));
  }

  private Future<RetentionPolicy> loadGlobalPolicy() {
    return env.bus().request(RetentionContract.GET_RETENTION_POLICY, new GetRetentionPolicy(null));
  }

  private Future<RetentionBuckets> listBuckets() {
    return env.bus().request(RetentionContract.LIST_RETENTION_BUCKETS, new ListRetentionBuckets());
  }

  private Future<Void> sweepBuckets(
      List<String> buckets, @Nullable List<RetentionRule> dryRunRules) {
    bucketsTotal += buckets.size();
    return SequentialFutures.forEach(
        buckets,
        bucket ->
            SequentialFutures.forEach(
                    List.of(SweepPhase.values()),
                    phase -> {
                      Promise<Void> done = Promise.promise();
                      sweepPage(new ExpirePage(bucket, phase, null, epoch, dryRunRules), done);
                      return done.future();
                    })
                .recover(cause ->
                    KintsugiException.from(cause).is(FailureCode.NOT_FOUND)
                        ? Future.succeededFuture()
                        : recordFailure("bucket " + bucket, cause))
                .onSuccess(_ -> bucketsDone += isRunning() ? 1 : 0));
  }

  private void sweepPage(ExpirePage request, Promise<Void> done) {
    if (dryRun && env.clock().instant().isAfter(started.plus(DRY_RUN_LIMIT))) {
      end(SweepState.TRUNCATED);
    }
    if (Schedules.isInFuture(
        env.clock().instant(), started.plusNanos(env.nanos() - startedNanos))) {
      // The clock has jumped forward, and is checked before the next sweep.
      cancel();
    }
    if (!isRunning()) {
      done.complete();
      return;
    }
    env.bus()
        .request(RetentionContract.EXPIRE_PAGE, request)
        .onFailure(done::fail)
        .onSuccess(page -> {
          addPage(page);
          if (page.next() == null) {
            done.complete();
            return;
          }
          var next =
              new ExpirePage(
                  request.bucket(), request.phase(), page.next(), epoch, request.dryRunRules());
          env.after(dryRun ? Duration.ZERO : PAGE_DELAY, () -> sweepPage(next, done));
        });
  }

  private void addPage(ExpiredPage page) {
    onProgress.run();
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

  private Future<Void> sweepHistory(RetentionPolicy policy) {
    return expireHistory(ExpiryKind.AUDIT, RetentionContract.EXPIRE_AUDIT, policy.auditMillis())
        .compose(_ ->
            expireHistory(
                ExpiryKind.ALERTS, RetentionContract.EXPIRE_ALERTS, policy.alertsMillis()));
  }

  private Future<Void> expireHistory(
      ExpiryKind kind, RpcMethod<ExpireHistory, ExpiredHistory> method, long ageMillis) {
    if (!isRunning()) {
      return Future.succeededFuture();
    }
    return env.bus()
        .request(method, new ExpireHistory(ageMillis, dryRun))
        .onSuccess(expired -> add(kind, expired.count(), 0))
        .<Void>mapEmpty()
        .recover(cause -> recordFailure(kind.name().toLowerCase(Locale.ROOT), cause));
  }

  private Future<Void> recordFailure(String subject, Throwable cause) {
    var text = KintsugiException.from(cause).text();
    if (error == null && isRunning()) {
      error = subject + ": " + text;
      errorReason = KintsugiException.from(cause).reason();
      LOG.warn("Retention step failed subject=\"{}\" error=\"{}\"", subject, text);
    }
    return Future.succeededFuture();
  }

  private void finish() {
    end(error == null ? SweepState.COMPLETED : SweepState.FAILED);
    if (!dryRun && totals.values().stream().anyMatch(total -> total.count() > 0)) {
      LOG.info("Retention sweep ended state={} deleted={}", state, totals.values());
    }
  }

  private void end(SweepState finalState) {
    if (isRunning()) {
      state = finalState;
      ended = env.clock().instant();
    }
  }
}
