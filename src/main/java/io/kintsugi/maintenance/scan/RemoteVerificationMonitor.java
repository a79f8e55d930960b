package io.kintsugi.maintenance.scan;

import io.kintsugi.contract.metadata.RuntimeSettingsContract.ScanPolicy;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.Schedules;
import io.kintsugi.maintenance.scan.plan.RemoteVerificationPlanner;
import java.time.Duration;
import java.time.Instant;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Asks for a scan when segments on remote origins are due and their budgets have room.
///
/// A measurement reads all catalog rows of those origins, so it runs only twice a day, and after a
/// scan that may have changed its result.
final class RemoteVerificationMonitor {
  private static final Logger LOG = LoggerFactory.getLogger(RemoteVerificationMonitor.class);
  private static final Duration CHECK_INTERVAL = Duration.ofHours(12);
  private static final Duration RETRY_DELAY = Duration.ofMinutes(1);

  private final RuntimeEnvironment env;
  private final Runnable onDataDue;
  private Instant nextCheck = Instant.MIN;
  private @Nullable Instant oldest;
  private boolean outdated;

  /// Unreachable during a measurement.
  private Instant restsUntil = Instant.MIN;

  RemoteVerificationMonitor(RuntimeEnvironment env, Runnable onDataDue) {
    this.env = env;
    this.onDataDue = onDataDue;
  }

  /// Returns when the least recently verified remote shard was written or read, or null.
  @Nullable Instant oldest() {
    return oldest;
  }

  /// Refreshes [#oldest] on the next tick, without asking for a scan.
  void invalidate() {
    outdated = true;
  }

  void tick(ScanPolicy policy) {
    var start = env.monotonicNow();
    boolean checkDue = !start.isBefore(nextCheck);
    if (start.isBefore(restsUntil)
        || !(checkDue || outdated)
        || !env.awaitNodeStart().isComplete()) {
      return;
    }
    restsUntil = Instant.MAX;
    outdated = false;
    if (checkDue) {
      nextCheck = env.monotonicNow().plus(CHECK_INTERVAL);
    }
    new RemoteVerificationPlanner(env)
        .plan(policy)
        .onSuccess(plan -> {
          oldest = plan.oldest();
          if (checkDue && !plan.units().isEmpty()) {
            onDataDue.run();
          }
        })
        .onFailure(cause -> {
          nextCheck = env.monotonicNow().plus(RETRY_DELAY);
          LOG.info(
              "Failed to plan remote verification error={}", KintsugiException.from(cause).text());
        })
        .onComplete(_ -> restsUntil = Schedules.afterCostlyRun(start, env.monotonicNow()));
  }
}
