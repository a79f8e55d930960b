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
  private static final Duration PAUSE_FIRST = Duration.ofMillis(100);
  private static final Duration PAUSE_MAX = Duration.ofSeconds(2);

  private DeadlineRetry() {}

  /// Returns whether the request may have taken effect despite this failure.
  public static boolean isUnknown(KintsugiException failure) {
    return failure.is(FailureCode.TIMEOUT) || failure.is(FailureCode.UNAVAILABLE);
  }

  public static <A> Future<A> whileUnknown(
      RuntimeEnvironment env, long totalMillis, Supplier<Future<A>> request) {
    return whileUnknown(env, totalMillis, () -> true, request);
  }

  /// @param callerWaiting retries stop when this returns false
  public static <A> Future<A> whileUnknown(
      RuntimeEnvironment env,
      long totalMillis,
      BooleanSupplier awaited,
      Supplier<Future<A>> request) {
    long deadlineNanos = env.nanos() + totalMillis * 1_000_000;
    return again(env, deadlineNanos, PAUSE_FIRST, awaited, request);
  }

  private static <A> Future<A> again(
      RuntimeEnvironment env,
      long deadlineNanos,
      Duration pause,
      BooleanSupplier awaited,
      Supplier<Future<A>> request) {
    return request
        .get()
        .recover(cause -> {
          boolean late = env.nanos() + pause.toNanos() - deadlineNanos > 0;
          if (late || !isUnknown(KintsugiException.from(cause))) {
            return Future.failedFuture(cause);
          }
          Promise<A> later = Promise.promise();
          var longer = pause.compareTo(PAUSE_MAX) < 0 ? pause.multipliedBy(2) : PAUSE_MAX;
          env.after(
              pause,
              () -> {
                if (awaited.getAsBoolean()) {
                  again(env, deadlineNanos, longer, awaited, request).onComplete(later);
                } else {
                  later.fail(cause);
                }
              });
          return later.future();
        });
  }
}
