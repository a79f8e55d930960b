package io.kintsugi.core;

import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.core.stream.StreamTransport;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.time.temporal.ChronoUnit;
import java.util.concurrent.Callable;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/// Gives a feature access to the bus, byte streams, clocks, timers, randomness and the compute
/// pool. Production code has one instance per verticle instance; tests substitute simulated time.
public interface RuntimeEnvironment {
  MessageBus bus();

  StreamTransport streams();

  InstantSource clock();

  /// Returns monotonic time in nanoseconds, for measuring durations.
  long nanos();

  /// Returns [#nanos] as an instant, for deadlines in memory that a step of the clock must not
  /// move. It is always far after the epoch, and means nothing to [#clock] or to another process.
  default Instant monotonicNow() {
    return Instant.EPOCH.plus(ChronoUnit.MILLENNIA.getDuration()).plusNanos(nanos());
  }

  RandomGenerator random();

  /// The name of this node, such as `node-1`.
  String node();

  /// Returns a random id that changes with every process start, or null if none is configured.
  @Nullable String processId();

  /// Runs the task once on this verticle's context.
  Timer after(Duration delay, Runnable task);

  /// Runs the task periodically on this verticle's context until it is cancelled.
  Timer every(Duration period, Runnable task);

  /// Completes on this verticle's context after the delay.
  default Future<Void> timer(Duration delay) {
    Promise<Void> elapsed = Promise.promise();
    after(delay, elapsed::complete);
    return elapsed.future();
  }

  /// Succeeds when the work has ended, even with a failure, or when the time is up.
  default Future<Void> waitAtMost(Duration limit, Future<?> work) {
    Promise<Void> done = Promise.promise();
    var timer = after(limit, done::tryComplete);
    work.onComplete(_ -> {
      timer.cancel();
      done.tryComplete();
    });
    return done.future();
  }

  /// Completes on this verticle's context once the node has started. Work that reads the whole
  /// store waits for that, or it would take the processors and disks from the start.
  default Future<Void> awaitNodeStart() {
    return Future.succeededFuture();
  }

  /// Runs CPU-bound work of more than about 100 microseconds (hashing, erasure coding) off the
  /// event loop and completes on this verticle's context. The work must not block on I/O.
  <T> Future<T> compute(Callable<T> work);

  /// A handle to a scheduled task.
  interface Timer {
    /// Cancels the task and returns whether it was still scheduled.
    boolean cancel();
  }
}
