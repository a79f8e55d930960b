package io.kintsugi.common.health;

import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Lets concurrent callers of a health check share one run of it, so that their number does not
/// multiply the load on the database and the other services. Confined to one event loop.
public final class SharedCheck<T> {
  /// A waiting request stays in memory even if its client has left.
  private static final int MAX_WAITING = 256;

  /// Exceeds the time for which a check waits for a component that hangs.
  private static final long MAX_AGE_NANOS = Duration.ofSeconds(5).toNanos();

  private final RuntimeEnvironment env;
  private @Nullable Future<T> latest;
  private @Nullable Future<T> previous;
  private long previousNanos;
  private int waiting;

  public SharedCheck(RuntimeEnvironment env) {
    this.env = env;
  }

  /// Returns the result of the run in progress, or else starts `check`.
  public Future<T> run(Supplier<Future<T>> check) {
    if (latest == null || latest.isComplete()) {
      var started = check.get();
      latest = started;
      waiting = 1;
      return started.onComplete(_ -> {
        previous = started;
        previousNanos = env.nanos();
      });
    }
    if (waiting < MAX_WAITING) {
      waiting++;
      return latest;
    }
    // A flood must not make the probes of a load balancer fail.
    return previous != null && env.nanos() - previousNanos < MAX_AGE_NANOS
        ? previous
        : Future.failedFuture(
            KintsugiException.unavailable("Too many health checks are waiting. Retry later."));
  }
}
