package io.kintsugi.storage.origin.io;

import io.kintsugi.common.network.ConnectionProgress;
import io.kintsugi.contract.origin.IoClass;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.ProgressCheck;
import io.kintsugi.storage.driver.DriverException;
import io.vertx.core.Context;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Consumer;
import java.util.function.LongConsumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Runs the blocking I/O of one origin on dedicated platform threads, so that a hung backend cannot
/// affect others.
///
/// Tasks are submitted and completed on the host's context and fail with TIMEOUT at their deadline.
/// A stuck thread is unavailable until its system call returns. While all threads are stuck, new
/// tasks fail immediately.
///
/// Network drivers report their [progress][ConnectionProgress]. A deadline starts again when the
/// task makes progress, and when any task advances a slow transfer, because all share its line.
public final class OriginIoExecutor {
  private static final Logger LOG = LoggerFactory.getLogger(OriginIoExecutor.class);

  private static final int MAX_PENDING_TASKS = 4096;

  private static final long IDLE_SECONDS = 60;
  private static final int HELPER_THREADS = 12;

  /// The time between concurrency increases after an outage.
  static final Duration RAMP_UP_INTERVAL = Duration.ofSeconds(1);

  /// Pending tasks without any completion for this long count as a stall.
  static final Duration STALL_THRESHOLD = Duration.ofSeconds(5);

  /// A task is a slow transfer if it has run for this long, at no less than the following rate.
  private static final Duration MIN_TRANSFER_DURATION = Duration.ofSeconds(1);

  private static final int MIN_TRANSFER_BYTES_PER_SECOND = 2 << 10;

  private final RuntimeEnvironment env;
  private final Context context;
  private final String originId;
  private final Duration defaultTimeout;
  private final int threads;
  private final ThreadPoolExecutor pool;
  private final ThreadPoolExecutor helpers;

  /// When each busy thread began its task.
  private final Map<Thread, Long> taskStartNanos = new ConcurrentHashMap<>();

  /// When a slow transfer last made progress.
  private AtomicLong lastTransferNanos;

  private LongConsumer durationListener = _ -> {};
  private volatile DeviceScheduler device;
  private IoAdmissionPolicy admission;
  private int stuckThreads;
  private long stuckSinceNanos;
  private int pendingTasks;
  private long lastProgressNanos;
  private Runnable stallListener = () -> {};
  private boolean closed;

  /// @param purpose becomes part of the thread names
  public OriginIoExecutor(
      RuntimeEnvironment env,
      Context context,
      String originId,
      String purpose,
      Duration defaultTimeout,
      int threads) {
    this.env = env;
    this.context = context;
    this.originId = originId;
    this.defaultTimeout = defaultTimeout;
    this.threads = threads;
    device = new DeviceScheduler(env::nanos);
    admission = IoAdmissionPolicy.of(threads);
    lastTransferNanos = new AtomicLong(env.nanos() - Duration.ofDays(1).toNanos());
    pool = newPool("origin-" + originId + "-" + purpose + "-", threads);
    helpers = newPool("origin-" + originId + "-sync-", HELPER_THREADS);
  }

  private static ThreadPoolExecutor newPool(String namePrefix, int threads) {
    var pool =
        new ThreadPoolExecutor(
            threads,
            threads,
            IDLE_SECONDS,
            TimeUnit.SECONDS,
            new LinkedBlockingQueue<>(),
            Thread.ofPlatform().daemon().name(namePrefix, 1).factory());
    pool.allowCoreThreadTimeOut(true);
    return pool;
  }

  /// Lets a running task make several calls at the same time, on further threads. Blocks until all
  /// have ended, and then throws the first failure.
  public void callConcurrently(List<IoAction> actions) throws DriverException {
    var failures = new ConcurrentLinkedQueue<DriverException>();
    var calls = new ArrayList<CompletableFuture<Void>>();
    for (var action : actions) {
      Runnable call =
          () -> {
            try {
              action.call();
            } catch (DriverException e) {
              failures.add(e);
            }
          };
      calls.add(CompletableFuture.runAsync(call, helpers));
    }
    CompletableFuture.allOf(calls.toArray(CompletableFuture<?>[]::new)).join();
    var first = failures.peek();
    if (first != null) {
      throw first;
    }
  }

  /// Sets the callback for the duration in nanoseconds of each task that succeeds in time.
  public void setDurationListener(LongConsumer listener) {
    durationListener = listener;
  }

  /// Returns the scheduler of the origin's device. May be called on any thread.
  public DeviceScheduler device() {
    return device;
  }

  public void setDevice(DeviceScheduler scheduler) {
    device = scheduler;
  }

  /// Makes the transfers of either executor count for both. Call before the first task.
  public void shareLineWith(OriginIoExecutor other) {
    lastTransferNanos = other.lastTransferNanos;
  }

  /// Returns the time since a slow transfer last made progress.
  public long transferIdleNanos() {
    return Math.max(0, env.nanos() - lastTransferNanos.get());
  }

  /// Returns for how long the oldest task has been running while no slow transfer made progress, or
  /// 0 if all threads are idle.
  public long blockedNanos() {
    long now = env.nanos();
    long oldest = taskStartNanos.values().stream().mapToLong(start -> now - start).max().orElse(0);
    return Math.min(oldest, transferIdleNanos());
  }

  private long beginTask() {
    long now = env.nanos();
    taskStartNanos.put(Thread.currentThread(), now);
    return now;
  }

  private void endTask() {
    taskStartNanos.remove(Thread.currentThread());
  }

  /// Sets the callback for a stall, which is detected on submission and when a thread gets stuck.
  public void setStallListener(Runnable listener) {
    stallListener = listener;
  }

  private void detectStall() {
    long now = env.nanos();
    if (pendingTasks == 0) {
      lastProgressNanos = now;
    } else if (Math.min(now - lastProgressNanos, transferIdleNanos()) > STALL_THRESHOLD.toNanos()) {
      lastProgressNanos = now;
      stallListener.run();
    }
  }

  /// Runs a task with the default timeout.
  public <T> Future<T> run(IoTask<T> task) {
    return run(defaultTimeout, task, _ -> {});
  }

  /// Runs a task with the default timeout. `onLateResult` releases a result that arrives after it.
  public <T> Future<T> run(IoTask<T> task, Consumer<T> onLateResult) {
    return run(defaultTimeout, task, onLateResult);
  }

  /// Runs a task, whose time counts as that of clients. Background work uses an [IoStream].
  public <T> Future<T> run(Duration timeout, IoTask<T> task, Consumer<T> onLateResult) {
    return run(IoClass.CLIENT, timeout, task, onLateResult);
  }

  /// Runs a task without waiting for the scheduler, and charges its time to a class.
  public <T> Future<T> run(IoClass ioClass, IoTask<T> task) {
    return run(ioClass, defaultTimeout, task, _ -> {});
  }

  private <T> Future<T> run(
      IoClass ioClass, Duration timeout, IoTask<T> task, Consumer<T> onLateResult) {
    return submit(
        timeout,
        () -> {
          var scheduler = device;
          var operation = scheduler.begin(ioClass);
          try {
            return task.call();
          } finally {
            scheduler.end(operation, 0);
          }
        },
        onLateResult);
  }

  /// Runs a task that reports to the device's scheduler itself.
  <T> Future<T> runAccounted(IoTask<T> task, Consumer<T> onLateResult) {
    return submit(defaultTimeout, task, onLateResult);
  }

  private <T> Future<T> submit(Duration timeout, IoTask<T> task, Consumer<T> onLateResult) {
    if (closed) {
      return Future.failedFuture(unavailable("is shutting down"));
    }
    if (isStuck()
        || pendingTasks >= MAX_PENDING_TASKS
        || admission.wouldTimeOut(pendingTasks, timeout)) {
      return Future.failedFuture(
          unavailable(isStuck() ? "is not responding" : "is overloaded; retry later"));
    }
    detectStall();
    var job = new Job<>(task, timeout, onLateResult);
    pendingTasks++;
    job.timer = env.after(timeout, job::expire);
    pool.execute(job);
    return job.promise.future();
  }

  /// Runs a task such as a close, without a deadline or admission check.
  public void runCleanup(IoAction task) {
    pool.execute(() -> {
      beginTask();
      try {
        task.call();
      } catch (DriverException e) {
        LOG.debug("Cleanup task failed origin={} error={}", originId, e.error().describe());
      } finally {
        endTask();
      }
    });
  }

  /// Drops concurrency to one and ramps it up, so that the backlog does not overload a recovered
  /// origin.
  public void beginSlowStart() {
    boolean rampingUp = !admission.isAtFullConcurrency();
    admission = admission.slowStart();
    pool.setCorePoolSize(admission.concurrency());
    pool.setMaximumPoolSize(admission.concurrency());
    if (!rampingUp) {
      scheduleRampUp();
    }
  }

  private void scheduleRampUp() {
    if (!admission.isAtFullConcurrency()) {
      env.after(
          RAMP_UP_INTERVAL,
          () -> {
            if (closed) {
              return;
            }
            admission = admission.rampUp();
            pool.setMaximumPoolSize(admission.concurrency());
            pool.setCorePoolSize(admission.concurrency());
            scheduleRampUp();
          });
    }
  }

  /// Returns the number of threads that are blocked past their deadline.
  public int stuckThreads() {
    return stuckThreads;
  }

  public boolean isStuck() {
    return stuckThreads >= threads;
  }

  /// Returns when the number of stuck threads last rose from zero.
  public long stuckSinceNanos() {
    return stuckSinceNanos;
  }

  public int threads() {
    return threads;
  }

  public long timeoutNanos() {
    return defaultTimeout.toNanos();
  }

  boolean isClosed() {
    return closed;
  }

  /// Rejects new tasks except cleanup. Threads exit once they are idle.
  public void close() {
    closed = true;
    pool.setKeepAliveTime(1, TimeUnit.MILLISECONDS);
    helpers.setKeepAliveTime(1, TimeUnit.MILLISECONDS);
  }

  private KintsugiException unavailable(String reason) {
    return KintsugiException.unavailable("Origin " + originId + " " + reason, FailureReason.ORIGIN);
  }

  /// A submitted task. Of its mutable fields, only `state` and `progressNanos` are shared between
  /// threads.
  private final class Job<T> implements Runnable {
    private final IoTask<T> task;
    private final Consumer<T> onLateResult;
    private final Promise<T> promise = Promise.promise();
    private final AtomicInteger state = new AtomicInteger(WAITING);
    private RuntimeEnvironment.Timer timer = () -> false;
    private boolean countedAsStuck;
    private final Duration timeout;
    private final long submittedNanos = env.nanos();
    private volatile long progressNanos = submittedNanos;
    private long movedBytes;

    private static final int WAITING = 0;
    private static final int STARTED = 1;
    private static final int EXPIRED = 2;

    Job(IoTask<T> task, Duration timeout, Consumer<T> onLateResult) {
      this.timeout = timeout;
      this.task = task;
      this.onLateResult = onLateResult;
    }

    @Override
    public void run() {
      if (!state.compareAndSet(WAITING, STARTED)) {
        return;
      }
      long startNanos = beginTask();
      try {
        T value = ConnectionProgress.observe(bytes -> onProgress(startNanos, bytes), task::call);
        long nanos = env.nanos() - startNanos;
        context.runOnContext(_ -> succeed(value, nanos));
      } catch (DriverException | RuntimeException | Error e) {
        context.runOnContext(_ -> fail(e));
      } finally {
        endTask();
      }
    }

    private void onProgress(long startNanos, long bytes) {
      long now = env.nanos();
      progressNanos = now;
      movedBytes += bytes;
      var duration = Duration.ofNanos(now - startNanos);
      if (duration.compareTo(MIN_TRANSFER_DURATION) > 0
          && movedBytes >= duration.toSeconds() * MIN_TRANSFER_BYTES_PER_SECOND) {
        lastTransferNanos.set(now);
      }
    }

    private void expire() {
      if (promise.future().isComplete()) {
        return;
      }
      long now = env.nanos();
      long idleNanos = Math.min(now - progressNanos, transferIdleNanos());
      long ageNanos = now - submittedNanos;
      if (idleNanos < Math.min(ageNanos, timeout.toNanos())
          && ageNanos < ProgressCheck.MAX_WAIT.toNanos()) {
        timer = env.after(timeout.minusNanos(idleNanos), this::expire);
        return;
      }
      if (state.compareAndSet(WAITING, EXPIRED)) {
        pendingTasks--;
        // The queue of a hung origin would retain the data of the task.
        pool.remove(this);
      } else {
        countedAsStuck = true;
        if (stuckThreads++ == 0) {
          stuckSinceNanos = env.nanos();
          stallListener.run();
        }
      }
      promise.tryFail(
          KintsugiException.of(
              FailureCode.TIMEOUT, "Origin " + originId + " did not respond in time"));
    }

    private void succeed(T value, long nanos) {
      if (!countedAsStuck) {
        admission = admission.recordDuration(Math.min(nanos, transferIdleNanos()));
        durationListener.accept(nanos);
      }
      end();
      if (!promise.tryComplete(value)) {
        runCleanup(() -> onLateResult.accept(value));
      }
    }

    private void fail(Throwable cause) {
      end();
      promise.tryFail(cause);
    }

    private void end() {
      lastProgressNanos = env.nanos();
      pendingTasks--;
      timer.cancel();
      if (countedAsStuck) {
        countedAsStuck = false;
        stuckThreads--;
      }
    }
  }
}
