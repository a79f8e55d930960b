package io.kintsugi.core;

import io.vertx.core.Future;
import java.time.Duration;
import java.util.List;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Retries transient failures on a fixed schedule, which keeps client latency predictable. Only one
/// layer may retry a given operation, so that retries do not multiply.
public final class RetryPolicy {
  /// The delays before the first, second and third retry.
  public static final List<Duration> DELAYS =
      List.of(Duration.ofMillis(100), Duration.ofMillis(500), Duration.ofMillis(2_000));

  /// The delays of [#runWithDeadline]. The last one repeats.
  private static final List<Integer> DEADLINE_DELAYS_MILLIS =
      List.of(100, 200, 400, 800, 1_600, 3_200, 2_000);

  private static final int MAX_DOUBLINGS = 20;

  private interface Schedule {
    /// Returns the delay after the given number of retries, or null to stop.
    @Nullable Duration nextDelay(int retries);
  }

  private RetryPolicy() {}

  /// Returns whether the failure is transient. Missing, rejected or corrupt data and full disks are
  /// not. After a transient failure, it is unknown whether the request took effect.
  public static boolean isRetryable(KintsugiException failure) {
    return failure.is(FailureCode.UNAVAILABLE) || failure.is(FailureCode.TIMEOUT);
  }

  /// Runs the operation and retries it once per entry of `delays` while it fails transiently.
  public static <T> Future<T> run(
      RuntimeEnvironment env, List<Duration> delays, Supplier<Future<T>> operation) {
    return retry(env, n -> n < delays.size() ? delays.get(n) : null, 0, () -> true, operation);
  }

  /// Retries an idempotent operation with backoff until its outcome is known, the deadline would
  /// pass or `callerWaiting` returns false.
  public static <T> Future<T> runWithDeadline(
      RuntimeEnvironment env,
      long totalMillis,
      BooleanSupplier callerWaiting,
      Supplier<Future<T>> operation) {
    long deadlineNanos = env.nanos() + totalMillis * 1_000_000;
    Schedule schedule =
        n -> {
          var delay =
              Duration.ofMillis(
                  DEADLINE_DELAYS_MILLIS.get(Math.min(n, DEADLINE_DELAYS_MILLIS.size() - 1)));
          return env.nanos() + delay.toNanos() - deadlineNanos > 0 ? null : delay;
        };
    return retry(env, schedule, 0, callerWaiting, operation);
  }

  /// Returns `initial` doubled `doublings` times and capped at `max`, for callers that schedule
  /// their own retries.
  public static Duration exponentialDelay(Duration initial, int doublings, Duration max) {
    var delay = initial.multipliedBy(1L << Math.min(doublings, MAX_DOUBLINGS));
    return delay.compareTo(max) < 0 ? delay : max;
  }

  private static <T> Future<T> retry(
      RuntimeEnvironment env,
      Schedule schedule,
      int retries,
      BooleanSupplier callerWaiting,
      Supplier<Future<T>> operation) {
    return attempt(operation)
        .recover(cause -> {
          var delay = schedule.nextDelay(retries);
          if (delay == null || !isRetryable(KintsugiException.from(cause))) {
            return Future.failedFuture(cause);
          }
          return env.timer(delay)
              .compose(_ ->
                  callerWaiting.getAsBoolean()
                      ? retry(env, schedule, retries + 1, callerWaiting, operation)
                      : Future.failedFuture(cause));
        });
  }

  private static <T> Future<T> attempt(Supplier<Future<T>> operation) {
    try {
      return operation.get();
    } catch (KintsugiException e) {
      return Future.failedFuture(e);
    }
  }
}
