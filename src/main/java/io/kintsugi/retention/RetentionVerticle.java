package io.kintsugi.retention;

import io.kintsugi.common.lease.SingletonRunner;
import io.kintsugi.contract.retention.RetentionContract;
import io.kintsugi.core.VertxEnvironment;
import io.vertx.core.Future;
import io.vertx.core.VerticleBase;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/// Runs retention sweeps on one node of the cluster, and dry runs on any node.
///
/// Configuration:
/// - `periodMillis`: time between sweeps (one hour)
/// - `initialDelayMillis`: delay from taking the lease to the first sweep (five minutes)
public final class RetentionVerticle extends VerticleBase {
  private static final long DEFAULT_PERIOD_MILLIS = 3_600_000;
  private static final long DEFAULT_INITIAL_DELAY_MILLIS = 300_000;

  private @Nullable SingletonRunner runner;

  @Override
  public Future<?> start() {
    var env = VertxEnvironment.of(vertx, config());
    long periodMillis = config().getLong("periodMillis", DEFAULT_PERIOD_MILLIS);
    long initialDelayMillis = config().getLong("initialDelayMillis", DEFAULT_INITIAL_DELAY_MILLIS);
    if (periodMillis < 1 || initialDelayMillis < 1) {
      return Future.failedFuture("retention: periodMillis and initialDelayMillis must be positive");
    }
    env.bus().handle(RetentionContract.DRY_RUN, change -> RetentionSweep.dryRun(env, change));
    runner =
        new SingletonRunner(
            env,
            RetentionContract.LEASE,
            term -> {
              new SweepScheduler(term)
                  .start(Duration.ofMillis(initialDelayMillis), Duration.ofMillis(periodMillis));
              return Future.succeededFuture();
            });
    return runner.start().compose(_ -> env.bus().registered());
  }

  @Override
  public Future<?> stop() {
    return runner == null ? Future.succeededFuture() : runner.stop();
  }
}
