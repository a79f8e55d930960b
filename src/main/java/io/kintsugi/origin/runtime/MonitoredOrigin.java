package io.kintsugi.origin.runtime;

import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginHealthContract.OriginHealth;
import io.kintsugi.origin.health.OriginHealthTracker;
import io.vertx.core.Future;

/// One origin as its host looks after it, whatever lies there.
public interface MonitoredOrigin {
  OriginState state();

  OriginHealthTracker vitals();

  /// Probes now; a probe under way serves all who ask meanwhile.
  Future<OriginState> check();

  /// Takes what stands there now for what is meant.
  Future<OriginState> replace();

  /// All figures of its health.
  default OriginHealth health() {
    return vitals().report(state());
  }
}
