package io.kintsugi.common.job;

import io.kintsugi.contract.maintenance.JobContract;
import io.kintsugi.contract.maintenance.JobContract.JobReport;
import io.kintsugi.contract.model.task.TaskKind;
import io.kintsugi.contract.model.task.TaskState;
import io.kintsugi.contract.model.task.TaskSummary;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.MessageBus;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Records the outcomes of a job's runs and derives its [TaskState]. Every [PeriodicJob] has one.
/// Work that runs as a step of another job can use one directly.
///
/// The state depends on runs, not on the time since the last success. A long period, a restart or a
/// move to another node therefore never makes a job look unhealthy.
public final class JobMonitor {
  private static final Logger LOG = LoggerFactory.getLogger(JobMonitor.class);

  /// Fewer failures in a row are usually transient.
  private static final int FAILURE_THRESHOLD = 3;

  private static final Duration DEFAULT_STALL_LIMIT = Duration.ofMinutes(15);

  /// The outcome of a run that had to leave its work for later. See [PeriodicJob#defer].
  static final class Deferral extends RuntimeException {
    private static final long serialVersionUID = 1;

    Deferral(String reason) {
      super(reason, null, false, false);
    }
  }

  private final RuntimeEnvironment env;
  private final TaskKind kind;
  private final @Nullable String subject;
  private Duration stallLimit = DEFAULT_STALL_LIMIT;
  private @Nullable Instant lastRun;
  private @Nullable Instant lastSuccess;
  private @Nullable String lastError;
  private @Nullable String deferralReason;
  private int consecutiveFailures;
  private long lastProgressNanos;
  private boolean running;

  /// @param subject the origin or tree that the job is limited to, or null
  public JobMonitor(RuntimeEnvironment env, TaskKind kind, @Nullable String subject) {
    this.env = env;
    this.kind = kind;
    this.subject = kind.scope() == TaskKind.Scope.NODE ? env.node() : subject;
  }

  /// Sets how long a run may last without calling [#recordProgress]. The default is 15 minutes.
  public JobMonitor stalledAfter(Duration limit) {
    stallLimit = limit;
    return this;
  }

  /// Serves [JobContract#GET_JOB] until the bus's verticle or lease term ends.
  public MessageBus.Registration serve(MessageBus bus) {
    return serve(bus, () -> new JobReport(summary(), List.of()));
  }

  public MessageBus.Registration serve(MessageBus bus, Supplier<JobReport> report) {
    return bus.handle(JobContract.of(kind, subject), _ -> Future.succeededFuture(report.get()));
  }

  public boolean isRunning() {
    return running;
  }

  int consecutiveFailures() {
    return consecutiveFailures;
  }

  public void recordStart() {
    running = true;
    lastRun = env.clock().instant();
    recordProgress();
  }

  public void recordProgress() {
    lastProgressNanos = env.nanos();
  }

  /// Ends the run. One that was deferred, met the catalog fence or failed with CANCELLED is neither
  /// a success nor a failure.
  ///
  /// @param cause null if the run succeeded
  public void recordEnd(@Nullable Throwable cause) {
    running = false;
    deferralReason = cause == null ? null : reasonToWait(cause);
    if (cause == null) {
      recordSuccess();
    } else if (deferralReason == null && !KintsugiException.from(cause).is(FailureCode.CANCELLED)) {
      recordFailure(KintsugiException.from(cause));
    }
  }

  /// Returns why the work has to wait, or null if the cause is a failure. A fenced catalog has an
  /// alert of its own.
  public static @Nullable String reasonToWait(Throwable cause) {
    if (cause instanceof Deferral) {
      return cause.getMessage();
    }
    var failure = KintsugiException.from(cause);
    boolean fenced = failure.is(FailureReason.CATALOG) || failure.is(FailureReason.CATALOG_BEHIND);
    return fenced && failure.is(FailureCode.UNAVAILABLE) ? failure.text() : null;
  }

  private void recordSuccess() {
    if (consecutiveFailures >= FAILURE_THRESHOLD) {
      LOG.info("Job recovered task={} failures={}", summary().id(), consecutiveFailures);
    }
    lastSuccess = env.clock().instant();
    lastError = null;
    consecutiveFailures = 0;
  }

  private void recordFailure(KintsugiException failure) {
    lastError = failure.text();
    consecutiveFailures++;
    if (consecutiveFailures == FAILURE_THRESHOLD) {
      LOG.warn(
          "Job keeps failing task={} error=\"{}\"", summary().id(), lastError, failure.getCause());
    } else {
      LOG.debug("Job failed task={} failures={}", summary().id(), consecutiveFailures, failure);
    }
  }

  public TaskSummary summary() {
    var state = state();
    var reason =
        switch (state) {
          case STALLED -> "no progress for more than " + stallLimit.toMinutes() + " minutes";
          case WAITING -> deferralReason;
          default -> lastError;
        };
    return TaskSummary.of(kind, subject, state, reason)
        .withNode(env.node())
        .withRuns(new TaskSummary.Runs(lastRun, lastSuccess, lastError, consecutiveFailures));
  }

  /// A job stays failing during its next attempt, so that an alert does not flap.
  private TaskState state() {
    if (running && env.nanos() - lastProgressNanos > stallLimit.toNanos()) {
      return TaskState.STALLED;
    }
    if (deferralReason == null && consecutiveFailures >= FAILURE_THRESHOLD) {
      return TaskState.FAILING;
    }
    if (running) {
      return TaskState.RUNNING;
    }
    return deferralReason == null ? TaskState.IDLE : TaskState.WAITING;
  }
}
