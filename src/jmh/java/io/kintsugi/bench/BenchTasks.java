package io.kintsugi.bench;

import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Executors;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.AtomicInteger;

/// Runs and awaits the blocking steps of a benchmark. Every wait can be interrupted.
final class BenchTasks {
  static final Duration POLL_INTERVAL = Duration.ofMillis(100);
  private static final Duration TIMEOUT = Duration.ofMinutes(15);

  interface Step {
    void run() throws Exception;
  }

  interface Action<T> {
    void accept(T item) throws Exception;
  }

  private BenchTasks() {}

  /// Processes all items at the same time.
  static <T> void forEach(List<T> items, Action<T> action) throws Exception {
    repeat(items.size(), items.size(), index -> action.accept(items.get(index)));
  }

  static List<Duration> repeat(int count, int streams, Action<Integer> action) throws Exception {
    return repeat(count, streams, TIMEOUT, action);
  }

  /// Calls the action with the numbers below `count`, and returns the duration of each call.
  ///
  /// @param limit the time after which no further call starts
  static List<Duration> repeat(int count, int streams, Duration limit, Action<Integer> action)
      throws Exception {
    var next = new AtomicInteger();
    var durations = new ConcurrentLinkedQueue<Duration>();
    long deadlineNanos = System.nanoTime() + limit.toNanos();
    Callable<Void> stream =
        () -> {
          int number;
          while (System.nanoTime() < deadlineNanos && (number = next.getAndIncrement()) < count) {
            long startNanos = System.nanoTime();
            action.accept(number);
            durations.add(Duration.ofNanos(System.nanoTime() - startNanos));
          }
          return null;
        };
    try (var pool = Executors.newFixedThreadPool(streams)) {
      var tasks = Collections.nCopies(streams, stream);
      for (var task : pool.invokeAll(tasks, limit.plus(TIMEOUT).toSeconds(), TimeUnit.SECONDS)) {
        task.get();
      }
    }
    return List.copyOf(durations);
  }

  /// Runs a step that may hang or ignore interrupts, and abandons it in that case.
  static void runWithTimeout(Step step) throws Exception {
    var task = new FutureTask<>(asCallable(step));
    Thread.ofPlatform().daemon().start(task);
    try {
      task.get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
    } finally {
      task.cancel(true);
    }
  }

  private static Callable<Void> asCallable(Step step) {
    return () -> {
      step.run();
      return null;
    };
  }

  /// Returns whether the condition became true within the limit.
  static boolean poll(Duration limit, Callable<Boolean> condition) throws Exception {
    long deadlineNanos = System.nanoTime() + limit.toNanos();
    while (!condition.call()) {
      if (System.nanoTime() > deadlineNanos) {
        return false;
      }
      Thread.sleep(POLL_INTERVAL);
    }
    return true;
  }

  static void await(String event, int seconds, Callable<Boolean> condition) throws Exception {
    if (!poll(Duration.ofSeconds(seconds), condition)) {
      throw new TimeoutException("Gave up waiting for " + event + " after " + seconds + " s");
    }
  }
}
