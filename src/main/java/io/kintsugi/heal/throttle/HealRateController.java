package io.kintsugi.heal.throttle;

import io.kintsugi.contract.ObjectContract;
import io.kintsugi.contract.ObjectContract.LoadReported;
import io.kintsugi.core.RuntimeEnvironment;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.function.BooleanSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Feeds client load reports into [AdaptiveHealRate] and applies the result to the heal rate
/// limiter.
public final class HealRateController {
  private static final Logger LOG = LoggerFactory.getLogger(HealRateController.class);
  private static final Duration PERIOD = Duration.ofSeconds(1);

  /// Each worker adds read-ahead and flushes. The second keeps a long heal from blocking an urgent
  /// one.
  private static final int MAX_WORKERS_UNDER_LOAD = 2;

  private final RuntimeEnvironment env;
  private final BooleanSupplier healing;
  private final PerOriginTokenBucket tokenBucket;

  /// The latest report from each source in the current period.
  private final Map<String, LoadReported> reports = new HashMap<>();

  private AdaptiveHealRate rate = AdaptiveHealRate.INITIAL;

  /// @param healing whether any heal is running
  public HealRateController(RuntimeEnvironment env, BooleanSupplier healing) {
    this.env = env;
    this.healing = healing;
    tokenBucket = new PerOriginTokenBucket(env);
  }

  public void start() {
    env.bus().subscribe(ObjectContract.LOAD_REPORTED, this::onLoadReported);
    env.every(PERIOD, this::updateRate);
  }

  public HealRateLimiter rateLimiter() {
    return tokenBucket;
  }

  public int workerLimit(int configuredLimit) {
    return rate.isBounded() ? Math.min(configuredLimit, MAX_WORKERS_UNDER_LOAD) : configuredLimit;
  }

  private void onLoadReported(LoadReported load) {
    reports.put(load.source(), load);
    if (load.inFlight() > 0 && !rate.isBounded()) {
      applyRate(rate.onClientActivity(), load.p99Millis());
    }
  }

  private void updateRate() {
    var load = AdaptiveHealRate.Load.NONE;
    for (var report : reports.values()) {
      load =
          new AdaptiveHealRate.Load(
              load.inFlight() + report.inFlight(),
              load.operations() + report.operations(),
              Math.max(load.p50Millis(), report.p50Millis()),
              Math.max(load.p99Millis(), report.p99Millis()));
    }
    reports.clear();
    applyRate(rate.next(load, healing.getAsBoolean()), load.p99Millis());
  }

  private void applyRate(AdaptiveHealRate next, double p99Millis) {
    var before = rate;
    rate = next;
    tokenBucket.setRate(rate.bytesPerSecond());
    if (healing.getAsBoolean() && before.isBounded() != rate.isBounded()) {
      LOG.info("Heal throttling changed throttled={} p99Millis={}", rate.isBounded(), p99Millis);
    }
    if (rate.backingOff() && !before.backingOff()) {
      LOG.info(
          "Heal rate reduced because of client latency fromBytesPerSecond={} toBytesPerSecond={}"
              + " p50={} p99={}",
          before.bytesPerSecond(),
          rate.bytesPerSecond(),
          rate.p50(),
          rate.p99());
    }
    LOG.debug("pace={}", rate);
  }
}
