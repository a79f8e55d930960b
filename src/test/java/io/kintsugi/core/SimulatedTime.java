package io.kintsugi.core;

import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.core.stream.StreamTransport;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Comparator;
import java.util.PriorityQueue;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/// An environment with a manually advanced clock. The bus, streams and compute pool come from an
/// optional delegate.
public final class SimulatedTime implements RuntimeEnvironment {
  private static final Instant START = Instant.parse("2026-01-01T00:00:00Z");

  private final @Nullable RuntimeEnvironment delegate;
  private final RandomGenerator random = new Random(1);
  private final PriorityQueue<ScheduledTask> scheduledTasks =
      new PriorityQueue<>(
          Comparator.comparingLong((ScheduledTask scheduled) -> scheduled.atNanos)
              .thenComparingLong(scheduled -> scheduled.sequence));
  private long nowNanos;
  private long nextSequence;

  private static final class ScheduledTask {
    final long atNanos;
    final long sequence;
    final Runnable task;

    ScheduledTask(long atNanos, long sequence, Runnable task) {
      this.atNanos = atNanos;
      this.sequence = sequence;
      this.task = task;
    }
  }

  public SimulatedTime(@Nullable RuntimeEnvironment delegate) {
    this.delegate = delegate;
  }

  /// Advances the clock and runs the tasks that become due.
  public void advance(Duration time) {
    long until = nowNanos + time.toNanos();
    for (var next = scheduledTasks.peek();
        next != null && next.atNanos <= until;
        next = scheduledTasks.peek()) {
      scheduledTasks.remove();
      nowNanos = next.atNanos;
      next.task.run();
    }
    nowNanos = until;
  }

  private RuntimeEnvironment delegate() {
    if (delegate == null) {
      throw new AssertionError("SimulatedTime has no delegate environment");
    }
    return delegate;
  }

  @Override
  public MessageBus bus() {
    return delegate().bus();
  }

  @Override
  public StreamTransport streams() {
    return delegate().streams();
  }

  @Override
  public InstantSource clock() {
    return () -> START.plusNanos(nowNanos);
  }

  @Override
  public long nanos() {
    return nowNanos;
  }

  @Override
  public RandomGenerator random() {
    return random;
  }

  @Override
  public String node() {
    return "node-1";
  }

  @Override
  public @Nullable String processId() {
    return null;
  }

  @Override
  public Timer after(Duration delay, Runnable task) {
    var scheduled = new ScheduledTask(nowNanos + delay.toNanos(), nextSequence++, task);
    scheduledTasks.add(scheduled);
    return () -> scheduledTasks.remove(scheduled);
  }

  @Override
  public Timer every(Duration period, Runnable task) {
    var latest = new Timer[1];
    latest[0] = after(period, () -> reschedule(period, task, latest));
    return () -> latest[0].cancel();
  }

  private void reschedule(Duration period, Runnable task, Timer[] latest) {
    latest[0] = after(period, () -> reschedule(period, task, latest));
    task.run();
  }

  @Override
  public <T> Future<T> compute(Callable<T> work) {
    return delegate().compute(work);
  }
}
