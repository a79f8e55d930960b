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
    OriginConfig settings,
    OriginConfig.Member member,
    StorageDriver driver,
    OriginIoExecutor threads,
    OriginIoExecutor probes,
    HealthThresholds rules,
    CircuitBreakerGroup breakers) {
  /// Creates the resources. Must be called on the context of the origin's host.
  public static OriginContext of(
      Vertx vertx,
      Context context,
      JsonObject config,
      OriginConfig settings,
      OriginConfig.Member member,
      StorageDriver driver) {
    var env = VertxEnvironment.of(vertx, config);
    var id = member.id();
    var deadline = settings.operationTimeout();
    var rules = HealthThresholds.parse(config, member.kind());
    return new OriginContext(
        env,
        settings,
        member,
        driver,
        new OriginIoExecutor(env, context, id, "work", deadline, settings.threads()),
        new OriginIoExecutor(env, context, id, "probe", deadline, 1),
        rules,
        new CircuitBreakerGroup(vertx, env, id, rules.slow()));
  }

  /// Closes the driver asynchronously and stops the threads once they are idle.
  public void close() {
    threads.release(() -> {
      driver.close();
      return true;
    });
    threads.close();
    probes.close();
  }
}
