package io.kintsugi.common.job;

import io.kintsugi.contract.maintenance.JobContract.JobReport;
import io.kintsugi.contract.model.task.TaskKind;
import io.kintsugi.contract.model.task.TaskSummary;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.RuntimeEnvironment.Timer;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Runs background work on a schedule, one run at a time, and reports its state over the bus.
///
/// ```java
/// new PeriodicJob(term, TaskKind.ALERT_PURGE, this::purge).every(Duration.ofHours(1)).start();
/// ```
///
/// The future of a run is its outcome, so the work must not swallow failures. Work that continues
/// past a failed item ends with [#outcome]. A run that hangs is reported but never abandoned,
/// because a second one could interfere with it.
///
/// The job ends with its verticle, or with its lease if the environment is a lease term. Confined
/// to the environment's context.
public final class PeriodicJob {
  private static final Duration FIRST_RETRY_DELAY = Duration.ofMinutes(1);

  private final RuntimeEnvironment env;
  private final Supplier<Future<?>> work;
  private final JobMonitor monitor;
  private final List<Runnable> stopActions = new ArrayList<>();
  private @Nullable Duration period;
  private @Nullable Duration firstDelay;
  private @Nullable Supplier<Duration> pause;
  private Supplier<TaskSummary.@Nullable Progress> progress = () -> null;
  private Supplier<List<TaskSummary>> parts = List::of;
  private @Nullable IdlePacer pacer;
  private Supplier<Duration> idleDelay = () -> Duration.ZERO;
  private @Nullable Timer nextRun;
  private Future<Void> currentRun = Future.succeededFuture();
  private boolean backoff;
  private boolean catchUp;
  private boolean rerunRequested;
  private boolean stopped;

  public PeriodicJob(RuntimeEnvironment env, TaskKind kind, Supplier<Future<?>> work) {
    this(env, kind, null, work);
  }

  /// @param subject the origin or tree that the job is limited to
  public PeriodicJob(
      RuntimeEnvironment env, TaskKind kind, @Nullable String subject, Supplier<Future<?>> work) {
    this.env = env;
    this.work = work;
    monitor = new JobMonitor(env, kind, subject);
  }

  /// Returns the outcome of a run that cannot do its work for a reason that is intended or is
  /// reported elsewhere. The job is then shown as waiting, and raises no alert.
  public static <T> Future<T> defer(String reason) {
    return Future.failedFuture(deferral(reason));
  }

  /// Returns the failure of [#defer], for sequential code to throw.
  public static RuntimeException deferral(String reason) {
    return new JobMonitor.Deferral(reason);
  }

  /// Returns a failure with the given text, or success if it is null.
  public static Future<Void> outcome(@Nullable String error) {
    return outcome(error, null);
  }

  /// Like [#outcome(String)], but keeps the reason, by which a fenced catalog is recognized.
  public static Future<Void> outcome(@Nullable String error, @Nullable FailureReason reason) {
    return error == null
        ? Future.succeededFuture()
        : Future.failedFuture(KintsugiException.unavailable(error, reason));
  }

  /// Runs at a fixed rate. A run that falls due during another is skipped.
  public PeriodicJob every(Duration newPeriod) {
    period = newPeriod;
    return this;
  }

  /// Makes up for the runs that [#every] would skip, with one run after the current one.
  public PeriodicJob catchingUp() {
    catchUp = true;
    return this;
  }

  /// Repeats a run of [#every] that did not succeed after one minute, doubling the delay with every
  /// failure. Meant for long periods.
  public PeriodicJob withBackoff() {
    backoff = true;
    return this;
  }

  /// Schedules each run when the previous one ends. The first needs [#firstAfter] or [#runNow].
  public PeriodicJob pausing(Supplier<Duration> newPause) {
    pause = newPause;
    return this;
  }

  /// Lets an idle node stretch the time between runs up to the given limit. See [IdlePacer].
  public PeriodicJob whenIdle(Duration limit) {
    return whenIdle(() -> limit);
  }

  /// Like [#whenIdle(Duration)]. With [#pausing], the limit is read at the end of each run.
  public PeriodicJob whenIdle(Supplier<Duration> limit) {
    idleDelay = limit;
    pacer = new IdlePacer(env);
    stopActions.add(pacer::close);
    return this;
  }

  /// Returns whether the node is idle. Requires [#whenIdle].
  public boolean isNodeIdle() {
    return pacer != null && pacer.isIdle();
  }

  public PeriodicJob firstAfter(Duration delay) {
    firstDelay = delay;
    return this;
  }

  /// See [JobMonitor#stalledAfter].
  public PeriodicJob stalledAfter(Duration limit) {
    monitor.stalledAfter(limit);
    return this;
  }

  /// Reports the given progress while a run lasts.
  public PeriodicJob withProgress(Supplier<TaskSummary.@Nullable Progress> newProgress) {
    progress = newProgress;
    return this;
  }

  /// Reports the given tasks along with the job.
  public PeriodicJob withParts(Supplier<List<TaskSummary>> newParts) {
    parts = newParts;
    return this;
  }

  /// Starts the timers and answers requests for the job's state. A job that is only ever run on
  /// demand and is reported as a part of another needs no start.
  public PeriodicJob start() {
    stopActions.add(monitor.serve(env.bus(), () -> new JobReport(summary(), parts.get()))::cancel);
    if (firstDelay != null) {
      scheduleRun(firstDelay);
    }
    if (period != null) {
      Runnable run = catchUp ? this::runAgain : this::runNow;
      var timer =
          pacer == null ? env.every(period, run) : pacer.every(period, idleDelay.get(), run);
      stopActions.add(timer::cancel);
    }
    return this;
  }

  /// Prevents further runs. The current one continues; it can check [#isStopped].
  public void stop() {
    stopped = true;
    cancelNextRun();
    stopActions.forEach(Runnable::run);
    stopActions.clear();
  }

  public boolean isStopped() {
    return stopped;
  }

  public boolean isRunning() {
    return monitor.isRunning();
  }

  public JobMonitor monitor() {
    return monitor;
  }

  public TaskSummary summary() {
    return monitor.summary().withProgress(isRunning() ? progress.get() : null);
  }

  /// Starts a run unless one is in progress. Completes when that run ends, and never fails.
  public Future<Void> runNow() {
    return runNow(work);
  }

  /// Like [#runNow()], with a variant of the usual work.
  public Future<Void> runNow(Supplier<Future<?>> variant) {
    if (stopped || isRunning()) {
      return currentRun;
    }
    cancelNextRun();
    Promise<Void> ended = Promise.promise();
    currentRun = ended.future();
    monitor.recordStart();
    attempt(variant)
        .onComplete(result -> {
          monitor.recordEnd(result.cause());
          onRunEnded(result.succeeded());
          ended.complete();
        });
    return ended.future();
  }

  /// Completes when the current run has ended, or at once if there is none. Never fails.
  public Future<Void> awaitRun() {
    return currentRun;
  }

  /// Starts a run now or, since one in progress may have missed the caller's change, after it.
  public void runAgain() {
    if (isRunning()) {
      rerunRequested = true;
    } else {
      runNow();
    }
  }

  private static Future<?> attempt(Supplier<Future<?>> work) {
    try {
      return work.get();
    } catch (RuntimeException e) {
      return Future.failedFuture(e);
    }
  }

  private void onRunEnded(boolean succeeded) {
    if (stopped) {
      return;
    }
    if (rerunRequested) {
      rerunRequested = false;
      runNow();
    } else if (pause != null) {
      scheduleRun(pause.get());
    } else if (backoff && !succeeded && period != null) {
      int doublings = Math.max(0, monitor.consecutiveFailures() - 1);
      scheduleRun(RetryPolicy.exponentialDelay(FIRST_RETRY_DELAY, doublings, period));
    }
  }

  private void scheduleRun(Duration delay) {
    cancelNextRun();
    nextRun =
        pacer == null || pause == null
            ? env.after(delay, this::runNow)
            : pacer.after(delay, idleDelay.get(), this::runNow);
  }

  private void cancelNextRun() {
    if (nextRun != null) {
      nextRun.cancel();
      nextRun = null;
    }
  }
}
