package io.kintsugi.common;

import io.kintsugi.contract.ObjectContract;
import io.kintsugi.contract.ObjectContract.LoadReported;
import io.kintsugi.contract.PolicyContract;
import io.kintsugi.contract.PolicyContract.GetPolicies;
import io.kintsugi.contract.PolicyContract.HealPolicy;
import io.kintsugi.contract.PolicyContract.Policies;
import io.kintsugi.core.ByteRateLimiter;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;

/// Limits heals and scans to a fixed rate per origin while clients are busy.
///
/// Clients are busy if the durations of their requests add up to half of the most recent [#WINDOW].
/// Load reports expire, so a lost event cannot leave the throttle on. Confined to one event loop.
public final class BackgroundThrottle {
  private static final Duration WINDOW = Duration.ofSeconds(2);
  private static final long BYTES_PER_MEGABYTE = 1_000_000;

  /// Accounts for the fixed cost of an I/O operation.
  private static final long MIN_COST_BYTES = 65_536;

  private final RuntimeEnvironment env;
  private final Map<String, ByteRateLimiter> limiters = new HashMap<>();
  private long limitMbps = HealPolicy.DEFAULT_THROTTLE_MBPS;
  private boolean policyLoaded;
  private long recentRequestMillis;

  public BackgroundThrottle(RuntimeEnvironment env) {
    this.env = env;
  }

  public void start() {
    env.bus().subscribe(ObjectContract.LOAD_REPORTED, this::onLoadReported);
    env.bus().subscribe(PolicyContract.POLICIES_CHANGED, this::applyPolicies);
  }

  public boolean isActive() {
    return recentRequestMillis >= WINDOW.toMillis() / 2;
  }

  /// Completes when the caller may transfer this many bytes to or from the origin. Never fails.
  public Future<Void> acquire(String originId, long bytes) {
    return limiters
        .computeIfAbsent(originId, _ -> new ByteRateLimiter(env, this::bytesPerSecond))
        .acquire(Math.max(bytes, MIN_COST_BYTES));
  }

  private long bytesPerSecond() {
    return isActive() ? limitMbps * BYTES_PER_MEGABYTE : 0;
  }

  private void onLoadReported(LoadReported load) {
    recentRequestMillis += load.requestMillis();
    env.after(WINDOW, () -> recentRequestMillis -= load.requestMillis());
    // The policy service may not be running yet when the throttle starts.
    if (!policyLoaded) {
      env.bus()
          .request(PolicyContract.GET_POLICIES, new GetPolicies())
          .onSuccess(this::applyPolicies);
    }
  }

  private void applyPolicies(Policies policies) {
    policyLoaded = true;
    limitMbps = policies.heal().effectiveThrottleMbps();
  }
}
