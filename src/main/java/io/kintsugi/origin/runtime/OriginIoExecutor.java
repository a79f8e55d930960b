package io.kintsugi.origin.runtime;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.driver.DriverException;
import io.vertx.core.Context;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Runs the blocking I/O of one origin on dedicated platform threads, so that a hung backend cannot
/// affect others.
///
/// Tasks are submitted and completed on the host's context and fail with TIMEOUT at their deadline.
/// A stuck thread is unavailable until its system call returns. While all threads are stuck, new
/// tasks fail immediately.
public final class OriginIoExecutor {
  private static final Logger LOG = LoggerFactory.getLogger(OriginIoExecutor.class);

  private static final int MAX_WAITING = 4096;

  private static final long IDLE_SECONDS = 60;

  /// The time between concurrency increases after an outage.
  static final Duration STEP = Duration.ofSeconds(1);

  /// Pending tasks without any completion for this long count as a stall.
  static final Duration SILENCE = Duration.ofSeconds(5);

  public interface Work<T> {
    T call() throws DriverException;
  }

  private final RuntimeEnvironment env;
  private final Context context;
  private final String originId;
  private final Duration deadline;
  private final int threads;
  private final ThreadPoolExecutor pool;
  private IoAdmissionPolicy intake;
  private int stuck;
  private long stuckSinceNanos;
  private int waiting;
  private long heardNanos;
  private Runnable whenSilent = () -> {};
  private boolean closed;

  /// @param purpose becomes part of the thread names
  public OriginIoExecutor(
      RuntimeEnvironment env,
      Context context,
      String originId,
      String purpose,
      Duration deadline,
      int threads) {
    this.env = env;
    this.context = context;
    this.originId = originId;
    this.deadline = deadline;
    this.threads = threads;
    intake = IoAdmissionPolicy.of(threads);
    var number = new AtomicInteger();
    pool =
        new ThreadPoolExecutor(
            threads,
            threads,
            IDLE_SECONDS,
            TimeUnit.SECONDS,
            new LinkedBlockingQueue<>(),
            task ->
                Thread.ofPlatform()
                    .daemon()
                    .name("origin-" + originId + "-" + purpose + "-" + number.incrementAndGet())
                    .unstarted(task));
    pool.allowCoreThreadTimeOut(true);
  }

  /// Sets the callback for a stall, which is detected on submission and well before tasks time out.
  public void whenSilent(Runnable listener) {
    whenSilent = listener;
  }

  private void listen() {
    long now = env.nanos();
    if (waiting == 0) {
      heardNanos = now;
    } else if (now - heardNanos > SILENCE.toNanos()) {
      heardNanos = now;
      whenSilent.run();
    }
  }

  /// Runs a task with the default timeout.
  public <T> Future<T> run(Work<T> work) {
    return run(deadline, work, _ -> {});
  }

  /// Runs a task with the default timeout. `onLateResult` releases a result that arrives after it.
  <T> Future<T> open(Work<T> work, Consumer<T> late) {
    return run(deadline, work, late);
  }

  public <T> Future<T> run(Duration limit, Work<T> work, Consumer<T> late) {
    if (closed) {
      return Future.failedFuture(unavailable("is shutting down"));
    }
    if (isStuck() || waiting >= MAX_WAITING || intake.isTooMuch(waiting, limit)) {
      return Future.failedFuture(unavailable(isStuck() ? "hangs" : "is overloaded; retry later"));
    }
    listen();
    var job = new Job<>(work, late);
    waiting++;
    job.timer = env.after(limit, job::expire);
    pool.execute(job);
    return job.promise.future();
  }

  /// Runs a task such as a close, without a deadline or admission check.
  public void release(Work<?> work) {
    pool.execute(() -> {
      try {
        work.call();
      } catch (DriverException e) {
        LOG.debug("Cleanup task failed origin={} error={}", originId, e.fault().text());
      }
    });
  }

  /// Drops concurrency to one and ramps it up, so that the backlog does not overload a recovered
  /// origin.
  public void recovered() {
    boolean widens = !intake.isWhole();
    intake = intake.narrow();
    pool.setCorePoolSize(intake.width());
    pool.setMaximumPoolSize(intake.width());
    if (!widens) {
      widenLater();
    }
  }

  private void widenLater() {
    if (!intake.isWhole()) {
      env.after(
          STEP,
          () -> {
            if (closed) {
              return;
            }
            intake = intake.wider();
            pool.setMaximumPoolSize(intake.width());
            pool.setCorePoolSize(intake.width());
            widenLater();
          });
    }
  }

  /// Returns the number of threads that are blocked past their deadline.
  public int stuck() {
    return stuck;
  }

  public boolean isStuck() {
    return stuck >= threads;
  }

  /// Returns when the number of stuck threads last rose from zero.
  public long stuckSinceNanos() {
    return stuckSinceNanos;
  }

  public int threads() {
    return threads;
  }

  public long deadlineNanos() {
    return deadline.toNanos();
  }

  /// Rejects new tasks except cleanup. Threads exit once they are idle.
  public void close() {
    closed = true;
    pool.setKeepAliveTime(1, TimeUnit.MILLISECONDS);
  }

  private KintsugiException unavailable(String why) {
    return KintsugiException.of(
        FailureCode.UNAVAILABLE, "Origin " + originId + " " + why, "what", "origin");
  }

  /// A submitted task. `state` is the only mutable field that is shared between threads.
  private final class Job<T> implements Runnable {
    private final Work<T> work;
    private final Consumer<T> late;
    private final Promise<T> promise = Promise.promise();
    private final AtomicInteger state = new AtomicInteger(WAITING);
    private RuntimeEnvironment.Timer timer = () -> false;
    private boolean counted;

    private static final int WAITING = 0;
    private static final int STARTED = 1;
    private static final int EXPIRED = 2;

    Job(Work<T> work, Consumer<T> late) {
      this.work = work;
      this.late = late;
    }

    @Override
    public void run() {
      if (!state.compareAndSet(WAITING, STARTED)) {
        return;
      }
      long begunNanos = env.nanos();
      try {
        T value = work.call();
        long nanos = env.nanos() - begunNanos;
        context.runOnContext(_ -> succeed(value, nanos));
      } catch (DriverException | RuntimeException | Error e) {
        context.runOnContext(_ -> fail(e));
      }
    }

    private void expire() {
      if (promise.future().isComplete()) {
        return;
      }
      if (state.compareAndSet(WAITING, EXPIRED)) {
        waiting--;
      } else {
        counted = true;
        if (stuck++ == 0) {
          stuckSinceNanos = env.nanos();
        }
      }
      promise.tryFail(
          KintsugiException.of(
              FailureCode.TIMEOUT, "Origin " + originId + " did not respond in time"));
    }

    private void succeed(T value, long nanos) {
      if (!counted) {
        intake = intake.took(nanos);
      }
      end();
      if (!promise.tryComplete(value)) {
        release(() -> {
          late.accept(value);
          return value;
        });
      }
    }

    private void fail(Throwable cause) {
      end();
      promise.tryFail(cause);
    }

    private void end() {
      heardNanos = env.nanos();
      waiting--;
      timer.cancel();
      if (counted) {
        counted = false;
        stuck--;
      }
    }
  }
}
