package io.kintsugi.core;

import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.util.List;
import java.util.function.Supplier;

/// Retries transient failures on a fixed schedule, which keeps client latency predictable. Only one
/// layer may retry a given operation, so that retries do not multiply.
public final class RetryPolicy {
  /// The delays before the first, second and third retry.
  public static final List<Duration> DELAYS =
      List.of(Duration.ofMillis(100), Duration.ofMillis(500), Duration.ofMillis(2_000));

  private RetryPolicy() {}

  /// Returns whether the failure is transient. Missing, rejected or corrupt data and full disks are
  /// not.
  public static boolean isRetryable(KintsugiException failure) {
    return failure.is(FailureCode.UNAVAILABLE) || failure.is(FailureCode.TIMEOUT);
  }

  /// Runs the operation and retries it once per entry of `delays` while it fails transiently.
  public static <T> Future<T> run(
      RuntimeEnvironment env, List<Duration> delays, Supplier<Future<T>> operation) {
    return attempt(operation)
        .recover(cause -> {
          if (delays.isEmpty() || !isRetryable(KintsugiException.from(cause))) {
            return Future.failedFuture(cause);
          }
          Promise<T> retried = Promise.promise();
          var remainingDelays = delays.subList(1, delays.size());
          env.after(
              delays.getFirst(), () -> run(env, remainingDelays, operation).onComplete(retried));
          return retried.future();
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
