package io.kintsugi.storage.origin.registry;

import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.storage.origin.config.OriginConfig;
import io.vertx.core.Deployable;
import io.vertx.core.Future;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/// The interface through which the registry reconfigures an origin's verticle from another context.
public interface HostedOrigin extends Deployable {
  /// Applies a new definition. Completes on the caller's context with the resulting state, or null
  /// if the origin has not started.
  Future<@Nullable OriginState> updateDefinition(OriginDefinition definition);

  /// A draining origin keeps no file open without need, so that its disk can be unmounted.
  void setDraining(boolean draining);

  void setProbeInterval(Duration interval);

  /// Applies the probe timeout and health thresholds of the feature's configuration.
  void reconfigure(OriginConfig config);
}
