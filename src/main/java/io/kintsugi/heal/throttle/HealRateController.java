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
  private static final int BESIDE_OTHERS = 2;

  private final RuntimeEnvironment env;
  private final BooleanSupplier healing;
  private final PerOriginTokenBucket throttle;

  /// The latest report from each source in the current period.
  private final Map<String, LoadReported> reports = new HashMap<>();

  private AdaptiveHealRate pace = AdaptiveHealRate.START;

  /// @param healing whether any heal is running
  public HealRateController(RuntimeEnvironment env, BooleanSupplier healing) {
    this.env = env;
    this.healing = healing;
    throttle = new PerOriginTokenBucket(env);
  }

  public void start() {
    env.bus().subscribe(ObjectContract.LOAD_REPORTED, this::hear);
    env.every(PERIOD, this::look);
  }

  public HealRateLimiter turns() {
    return throttle;
  }

  public int workers(int mostAtOnce) {
    return pace.isBounded() ? Math.min(mostAtOnce, BESIDE_OTHERS) : mostAtOnce;
  }

  private void hear(LoadReported load) {
    reports.put(load.source(), load);
    if (load.inFlight() > 0 && !pace.isBounded()) {
      set(pace.woken(), load.p99Millis());
    }
  }

  private void look() {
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
    set(pace.next(load, healing.getAsBoolean()), load.p99Millis());
  }

  private void set(AdaptiveHealRate next, double p99Millis) {
    var before = pace;
    pace = next;
    throttle.setRate(pace.bytesPerSecond());
    if (healing.getAsBoolean() && before.isBounded() != pace.isBounded()) {
      LOG.info("Heal throttling changed throttled={} p99Millis={}", pace.isBounded(), p99Millis);
    }
    if (pace.yielding() && !before.yielding()) {
      LOG.info(
          "Heal rate reduced because of client latency fromBytesPerSecond={} toBytesPerSecond={} p50={} p99={}",
          before.bytesPerSecond(),
          pace.bytesPerSecond(),
          pace.usual(),
          pace.slowest());
    }
    LOG.debug("pace={}", pace);
  }
}
