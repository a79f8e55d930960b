package io.kintsugi.common;

import io.kintsugi.contract.HealContract;
import io.kintsugi.contract.HealContract.ThrottledOrigins;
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
import java.util.List;
import java.util.Map;

/// Limits heals and scans to a fixed rate per origin while clients are busy.
///
/// Clients are busy if the durations of their requests add up to half of the most recent [#WINDOW].
/// Load reports expire, so a lost event cannot leave the throttle on. Confined to one event loop.
///
/// Any node can heal any origin. Throttles that call [#shareWithOtherNodes] announce the origins
/// that they use, and each takes an equal part of an origin's rate.
public final class BackgroundThrottle {
  private static final Duration WINDOW = Duration.ofSeconds(2);
  private static final long BYTES_PER_MEGABYTE = 1_000_000;

  /// Accounts for the fixed cost of an I/O operation.
  private static final long MIN_COST_BYTES = 65_536;

  private static final Duration ANNOUNCE_INTERVAL = Duration.ofSeconds(1);
  private static final Duration ANNOUNCEMENT_LIFETIME = Duration.ofSeconds(3);

  private final RuntimeEnvironment env;

  /// The number of waiting transfers by origin. An entry stays until it has been announced.
  private final Map<String, Integer> transfers = new HashMap<>();

  private final Map<String, ThrottledOrigins> announcementsByNode = new HashMap<>();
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

  public void shareWithOtherNodes() {
    env.bus().subscribe(HealContract.ORIGINS_THROTTLED, this::onOriginsThrottled);
    env.every(ANNOUNCE_INTERVAL, this::announce);
  }

  private void announce() {
    if (!transfers.isEmpty()) {
      var event = new ThrottledOrigins(env.node(), List.copyOf(transfers.keySet()), env.nanos());
      env.bus().publish(HealContract.ORIGINS_THROTTLED, event);
      transfers.values().removeIf(waiting -> waiting == 0);
    }
  }

  private void onOriginsThrottled(ThrottledOrigins event) {
    if (!event.node().equals(env.node())) {
      announcementsByNode.put(event.node(), event);
      env.after(ANNOUNCEMENT_LIFETIME, () -> announcementsByNode.remove(event.node(), event));
    }
  }

  public boolean isActive() {
    return recentRequestMillis >= WINDOW.toMillis() / 2;
  }

  /// Completes when the caller may transfer this many bytes to or from the origin. Never fails.
  public Future<Void> acquire(String originId, long bytes) {
    transfers.merge(originId, 1, Integer::sum);
    return limiters
        .computeIfAbsent(originId, _ -> new ByteRateLimiter(env, () -> bytesPerSecond(originId)))
        .acquire(Math.max(bytes, MIN_COST_BYTES))
        .onComplete(_ -> transfers.merge(originId, -1, Integer::sum));
  }

  private long bytesPerSecond(String originId) {
    long otherNodes =
        announcementsByNode.values().stream()
            .filter(event -> event.originIds().contains(originId))
            .count();
    return isActive() ? limitMbps * BYTES_PER_MEGABYTE / (1 + otherNodes) : 0;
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
