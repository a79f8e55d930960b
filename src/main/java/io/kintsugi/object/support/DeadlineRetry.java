package io.kintsugi.object.support;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;

/// Retries an idempotent request with exponential backoff until its outcome is known or a deadline
/// passes.
public final class DeadlineRetry {
  private static final Duration INITIAL_DELAY = Duration.ofMillis(100);
  private static final Duration MAX_DELAY = Duration.ofSeconds(2);

  private DeadlineRetry() {}

  /// Returns whether the request may have taken effect despite this failure.
  public static boolean isOutcomeUnknown(KintsugiException failure) {
    return failure.is(FailureCode.TIMEOUT) || failure.is(FailureCode.UNAVAILABLE);
  }

  public static <A> Future<A> run(
      RuntimeEnvironment env, long totalMillis, Supplier<Future<A>> request) {
    return run(env, totalMillis, () -> true, request);
  }

  /// @param callerWaiting retries stop when this returns false
  public static <A> Future<A> run(
      RuntimeEnvironment env,
      long totalMillis,
      BooleanSupplier callerWaiting,
      Supplier<Future<A>> request) {
    long deadlineNanos = env.nanos() + totalMillis * 1_000_000;
    return attempt(env, deadlineNanos, INITIAL_DELAY, callerWaiting, request);
  }

  private static <A> Future<A> attempt(
      RuntimeEnvironment env,
      long deadlineNanos,
      Duration delay,
      BooleanSupplier callerWaiting,
      Supplier<Future<A>> request) {
    return request
        .get()
        .recover(cause -> {
          boolean expired = env.nanos() + delay.toNanos() - deadlineNanos > 0;
          if (expired || !isOutcomeUnknown(KintsugiException.from(cause))) {
            return Future.failedFuture(cause);
          }
          Promise<A> retried = Promise.promise();
          var nextDelay = delay.compareTo(MAX_DELAY) < 0 ? delay.multipliedBy(2) : MAX_DELAY;
          env.after(
              delay,
              () -> {
                if (callerWaiting.getAsBoolean()) {
                  attempt(env, deadlineNanos, nextDelay, callerWaiting, request)
                      .onComplete(retried);
                } else {
                  retried.fail(cause);
                }
              });
          return retried.future();
        });
  }
}
