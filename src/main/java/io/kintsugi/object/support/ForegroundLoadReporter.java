package io.kintsugi.object.support;

import io.kintsugi.contract.ObjectContract;
import io.kintsugi.contract.ObjectContract.LoadReported;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.Arrays;
import java.util.function.Function;
import java.util.function.Predicate;

/// Publishes the latency of client requests so that background work can yield. It reports as soon
/// as the instance becomes active, then every second until it is idle.
public final class ForegroundLoadReporter {
  /// Larger uploads are not timed, because their duration depends on the client.
  public static final long MAX_TIMED_BODY_BYTES = 1 << 20;

  private static final Duration PERIOD = Duration.ofSeconds(1);
  private static final double NANOS_PER_MILLI = 1e6;

  /// Further samples within one period overwrite the oldest.
  private static final int MAX_SAMPLES = 4_096;

  private final RuntimeEnvironment env;
  private final String source;
  private final long[] samplesNanos = new long[MAX_SAMPLES];
  private int operations;
  private int inFlight;
  private boolean reportedActive;

  public ForegroundLoadReporter(RuntimeEnvironment env) {
    this.env = env;
    source = env.node() + "/" + Long.toHexString(env.random().nextLong());
  }

  public void start() {
    env.every(PERIOD, this::report);
  }

  /// Wraps a handler to count its in-flight requests and time those that match `isTimed`.
  public <Q, A> Function<Q, Future<A>> instrument(
      Function<Q, Future<A>> handler, Predicate<Q> isTimed) {
    return request -> {
      long startNanos = env.nanos();
      inFlight++;
      if (!reportedActive) {
        reportedActive = true;
        publish(new long[0]);
      }
      return handler
          .apply(request)
          .onComplete(_ -> {
            inFlight--;
            if (isTimed.test(request)) {
              samplesNanos[operations++ % MAX_SAMPLES] = env.nanos() - startNanos;
            }
          });
    };
  }

  private void report() {
    boolean idle = operations == 0 && inFlight == 0;
    if (!idle || reportedActive) {
      var sorted = Arrays.copyOf(samplesNanos, Math.min(operations, MAX_SAMPLES));
      Arrays.sort(sorted);
      publish(sorted);
    }
    reportedActive = !idle;
    operations = 0;
  }

  private void publish(long[] sorted) {
    env.bus()
        .publish(
            ObjectContract.LOAD_REPORTED,
            new LoadReported(
                source,
                inFlight,
                operations,
                quantileMillis(sorted, 0.50),
                quantileMillis(sorted, 0.99)));
  }

  private static double quantileMillis(long[] sorted, double quantile) {
    return sorted.length == 0
        ? 0
        : sorted[(int) Math.ceil(quantile * sorted.length) - 1] / NANOS_PER_MILLI;
  }
}
