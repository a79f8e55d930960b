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

/// The few platform threads that one origin has for itself, so that its hanging stops nobody else.
///
/// Work is asked for on the verticle's context and answered there, at the latest after its
/// deadline. A thread that hangs stays lost until the operating system lets it go; while all hang,
/// new work is refused at once.
public final class OriginIoExecutor {
  private static final Logger LOG = LoggerFactory.getLogger(OriginIoExecutor.class);

  /// Work that waits for a thread; more is refused.
  private static final int MAX_WAITING = 4096;

  private static final long IDLE_SECONDS = 60;

  /// How long an origin that has come back bears what it is given before it is given more.
  static final Duration STEP = Duration.ofSeconds(1);

  /// After so long without an answer somebody should look.
  static final Duration SILENCE = Duration.ofSeconds(5);

  /// Blocking work.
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

  /// @param purpose for which an origin has threads of their own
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

  /// Calls back when work is asked for and nothing has come back for a while, though some was under
  /// way: long before its deadline.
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

  /// Runs work within the usual time.
  public <T> Future<T> run(Work<T> work) {
    return run(deadline, work, _ -> {});
  }

  /// Opens something within the usual time; `late` closes what came after nobody waited for it.
  <T> Future<T> open(Work<T> work, Consumer<T> late) {
    return run(deadline, work, late);
  }

  public <T> Future<T> run(Duration limit, Work<T> work, Consumer<T> late) {
    if (closed) {
      return Future.failedFuture(unavailable("is being stopped"));
    }
    if (isStuck() || waiting >= MAX_WAITING || intake.isTooMuch(waiting, limit)) {
      return Future.failedFuture(unavailable(isStuck() ? "hangs" : "has too much to do"));
    }
    listen();
    var job = new Job<>(work, late);
    waiting++;
    job.timer = env.after(limit, job::expire);
    pool.execute(job);
    return job.promise.future();
  }

  /// Runs work whose end nobody awaits, such as a close; it is never refused.
  public void release(Work<?> work) {
    pool.execute(() -> {
      try {
        work.call();
      } catch (DriverException e) {
        LOG.debug("origin={} release failed: {}", originId, e.fault().text());
      }
    });
  }

  /// The origin was down and is back: whoever waited for it comes now, and is let in by and by.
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

  /// How many threads have been hanging past their deadline.
  public int stuck() {
    return stuck;
  }

  public boolean isStuck() {
    return stuck >= threads;
  }

  /// When the first of those that hang came to.
  public long stuckSinceNanos() {
    return stuckSinceNanos;
  }

  public int threads() {
    return threads;
  }

  public long deadlineNanos() {
    return deadline.toNanos();
  }

  /// Takes no more work; files may still be closed, and threads end as soon as they have nothing to
  /// do.
  public void close() {
    closed = true;
    pool.setKeepAliveTime(1, TimeUnit.MILLISECONDS);
  }

  private KintsugiException unavailable(String why) {
    return KintsugiException.of(
        FailureCode.UNAVAILABLE, "origin " + originId + " " + why, "what", "origin");
  }

  /// One piece of work. `started` alone crosses threads; the rest is the context's.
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
              FailureCode.TIMEOUT, "origin " + originId + " did not answer in time"));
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
