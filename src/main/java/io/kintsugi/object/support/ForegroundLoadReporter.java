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
  public static final long SHORT_BYTES = 1 << 20;

  private static final Duration PERIOD = Duration.ofSeconds(1);
  private static final double NANOS_PER_MILLI = 1e6;

  /// Further samples within one period overwrite the oldest.
  private static final int SAMPLES_MAX = 4_096;

  private final RuntimeEnvironment env;
  private final String source;
  private final long[] nanos = new long[SAMPLES_MAX];
  private int operations;
  private int inFlight;
  private boolean told;

  public ForegroundLoadReporter(RuntimeEnvironment env) {
    this.env = env;
    source = env.node() + "/" + Long.toHexString(env.random().nextLong());
  }

  public void start() {
    env.every(PERIOD, this::report);
  }

  /// Wraps a handler to count its in-flight requests and time those that match `isTimed`.
  public <Q, A> Function<Q, Future<A>> timing(Function<Q, Future<A>> work, Predicate<Q> counts) {
    return request -> {
      long beganNanos = env.nanos();
      inFlight++;
      if (!told) {
        told = true;
        publish(new long[0]);
      }
      return work.apply(request)
          .onComplete(_ -> {
            inFlight--;
            if (counts.test(request)) {
              nanos[operations++ % SAMPLES_MAX] = env.nanos() - beganNanos;
            }
          });
    };
  }

  private void report() {
    boolean idle = operations == 0 && inFlight == 0;
    if (!idle || told) {
      var sorted = Arrays.copyOf(nanos, Math.min(operations, SAMPLES_MAX));
      Arrays.sort(sorted);
      publish(sorted);
    }
    told = !idle;
    operations = 0;
  }

  private void publish(long[] sorted) {
    env.bus()
        .publish(
            ObjectContract.LOAD_REPORTED,
            new LoadReported(
                source, inFlight, operations, millis(sorted, 0.50), millis(sorted, 0.99)));
  }

  private static double millis(long[] sorted, double part) {
    return sorted.length == 0
        ? 0
        : sorted[(int) Math.ceil(part * sorted.length) - 1] / NANOS_PER_MILLI;
  }
}
