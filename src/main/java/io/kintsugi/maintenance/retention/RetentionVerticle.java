package io.kintsugi.maintenance.retention;

import static io.kintsugi.core.VirtualThreads.async;

import io.kintsugi.common.lease.SingletonRunner;
import io.kintsugi.common.verticle.FeatureVerticle;
import io.kintsugi.contract.retention.RetentionContract;
import io.kintsugi.core.VirtualThreads;
import io.vertx.core.Future;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/// Runs sweeps, restores, moves and overflows on one node of the cluster, and dry runs of sweeps on
/// any node.
public final class RetentionVerticle extends FeatureVerticle<RetentionVerticle.Settings> {
  /// The timing of the sweeps.
  ///
  /// @param initialDelayMillis the delay from taking the lease to the first sweep
  public record Settings(long periodMillis, long initialDelayMillis) {
    public Settings {
      if (periodMillis < 1 || initialDelayMillis < 1) {
        throw new IllegalArgumentException("periodMillis and initialDelayMillis must be positive");
      }
    }

    public Settings() {
      this(/* periodMillis= */ 3_600_000, /* initialDelayMillis= */ 300_000);
    }
  }

  private @Nullable SingletonRunner runner;

  @Override
  public Future<?> start() {
    VirtualThreads.requireContext();
    var env = createEnvironment();
    var initialDelay = Duration.ofMillis(settings().initialDelayMillis());
    var period = Duration.ofMillis(settings().periodMillis());
    env.bus()
        .handle(
            RetentionContract.DRY_RUN, change -> async(() -> RetentionSweep.dryRun(env, change)));
    env.bus()
        .handle(
            RetentionContract.CONFIRM_DATE,
            request -> async(() -> DateConfirmation.confirm(env, request)));
    runner =
        new SingletonRunner(
            env,
            RetentionContract.LEASE,
            term -> {
              new SweepScheduler(term).start(initialDelay, period);
              new BucketRestoreRunner(term).start();
              new ObjectMoveRunner(term).start();
              new OverflowRunner(term).start();
              return Future.succeededFuture();
            });
    return runner.start().compose(_ -> env.bus().registered());
  }

  @Override
  public Future<?> stop() {
    return runner == null ? Future.succeededFuture() : runner.stop();
  }
}
