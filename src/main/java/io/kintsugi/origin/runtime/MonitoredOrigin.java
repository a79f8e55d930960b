package io.kintsugi.origin.runtime;

import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginHealthContract.OriginHealth;
import io.kintsugi.origin.health.OriginHealthTracker;
import io.vertx.core.Future;

/// The health operations common to shard and file origins.
public interface MonitoredOrigin {
  OriginState state();

  OriginHealthTracker healthTracker();

  /// Probes the origin. Concurrent callers share one probe.
  Future<OriginState> check();

  /// Adopts the storage that is currently at the origin's location.
  Future<OriginState> replace();

  default OriginHealth healthReport() {
    return healthTracker().report(state());
  }
}
