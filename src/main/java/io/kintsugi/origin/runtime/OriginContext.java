package io.kintsugi.origin.runtime;

import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.origin.config.OriginConfig;
import io.kintsugi.origin.health.CircuitBreakerGroup;
import io.kintsugi.origin.health.HealthThresholds;
import io.vertx.core.Context;
import io.vertx.core.Vertx;
import io.vertx.core.json.JsonObject;

/// The resources of one running origin: driver, executors, circuit breakers and configuration.
///
/// @param probeExecutor separate from `ioExecutor`, so that a busy origin does not fail its probes
public record OriginContext(
    RuntimeEnvironment env,
    OriginConfig originConfig,
    OriginConfig.LiveConfig liveConfig,
    StorageDriver driver,
    OriginIoExecutor ioExecutor,
    OriginIoExecutor probeExecutor,
    HealthThresholds thresholds,
    CircuitBreakerGroup breakers) {
  /// Creates the resources. Must be called on the context of the origin's host.
  public static OriginContext create(
      Vertx vertx,
      Context context,
      JsonObject config,
      OriginConfig originConfig,
      OriginConfig.LiveConfig liveConfig,
      StorageDriver driver) {
    var env = VertxEnvironment.of(vertx, config);
    var id = liveConfig.id();
    var timeout = originConfig.operationTimeout();
    var thresholds = HealthThresholds.parse(config, liveConfig.kind());
    return new OriginContext(
        env,
        originConfig,
        liveConfig,
        driver,
        new OriginIoExecutor(env, context, id, "work", timeout, originConfig.threads()),
        new OriginIoExecutor(env, context, id, "probe", timeout, 1),
        thresholds,
        new CircuitBreakerGroup(vertx, env, id, thresholds.slowThreshold()));
  }

  /// Closes the driver asynchronously and stops the threads once they are idle.
  public void close() {
    ioExecutor.runCleanup(() -> {
      driver.close();
      return true;
    });
    ioExecutor.close();
    probeExecutor.close();
  }
}
