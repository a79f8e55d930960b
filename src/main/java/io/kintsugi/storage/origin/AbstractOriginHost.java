package io.kintsugi.storage.origin;

import io.kintsugi.common.verticle.FeatureVerticle;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.StallVerdict;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginHealthContract;
import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.core.bus.ProgressCheck;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.origin.config.OriginConfig;
import io.kintsugi.storage.origin.health.HealthThresholds;
import io.kintsugi.storage.origin.registry.HostedOrigin;
import io.kintsugi.storage.origin.runtime.AbstractOrigin;
import io.kintsugi.storage.origin.runtime.HealthOverride;
import io.kintsugi.storage.origin.runtime.OriginIoStats;
import io.kintsugi.storage.origin.runtime.ShardOrigin;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/// Base verticle for one origin. Manages its lifecycle and handles the health and statistics
/// requests common to shard and file origins.
abstract class AbstractOriginHost<O extends AbstractOrigin> extends FeatureVerticle<OriginConfig>
    implements HostedOrigin {
  private final OriginConfig.LiveConfig liveConfig;
  private final StorageDriver driver;
  private final OriginIoStats ioStats = new OriginIoStats();

  private @Nullable O hostedOrigin;

  AbstractOriginHost(OriginConfig.LiveConfig liveConfig, StorageDriver driver) {
    this.liveConfig = liveConfig;
    this.driver = driver;
  }

  /// Creates the origin without probing it.
  abstract O createOrigin(OriginConfig config, StorageDriver driver);

  /// Runs the first probe and registers the role-specific request handlers.
  abstract Future<?> startOrigin(O origin);

  OriginConfig.LiveConfig liveConfig() {
    return liveConfig;
  }

  OriginIoStats ioStats() {
    return ioStats;
  }

  @Override
  public final Future<?> start() {
    var origin = createOrigin(settings(), driver);
    hostedOrigin = origin;
    origin.startMeter();
    ioStats.setMeter(origin.traffic());
    // Restore the override before the first state is published.
    return new HealthOverride(origin.env(), origin)
        .restore()
        .compose(healthOverride ->
            startOrigin(origin)
                .compose(_ -> {
                  registerCommonHandlers(origin, healthOverride);
                  return origin.env().bus().registered();
                }));
  }

  private void registerCommonHandlers(O origin, HealthOverride healthOverride) {
    var bus = origin.env().bus();
    var id = liveConfig.id();
    bus.handle(
        OriginRegistryContract.GET_IO_COUNTERS.at(id),
        _ -> Future.succeededFuture(ioStats.snapshot()));
    bus.handle(
        OriginRegistryContract.GET_TRAFFIC.at(id),
        _ -> Future.succeededFuture(origin.traffic().report()));
    bus.handle(
        OriginContract.CHECK_ORIGIN.at(id),
        request -> {
          if (request.byOperator()) {
            driver.requestLoginRetry();
            return origin.inspect();
          }
          return origin.checkAfresh();
        });
    bus.handle(
        OriginContract.CHECK_STALL.at(id),
        _ -> origin.healthTracker().checkWriteStall().map(StallVerdict::new));
    bus.handle(
        ProgressCheck.GET_PROGRESS.at(id),
        _ ->
            Future.succeededFuture(
                new ProgressCheck.TransferProgress(
                    origin.ioExecutor().transferIdleNanos() / 1_000_000)));
    bus.handle(OriginContract.REPLACE_ORIGIN.at(id), request -> origin.replace(request.accepted()));
    bus.handle(
        OriginHealthContract.GET_ORIGIN_HEALTH.at(id),
        _ -> Future.succeededFuture(origin.healthReport()));
    bus.handle(OriginHealthContract.FORCE_HEALTH.at(id), healthOverride::set);
  }

  @Override
  public Future<?> stop() {
    if (hostedOrigin == null) {
      return Future.succeededFuture();
    }
    hostedOrigin.close();
    return hostedOrigin.traffic().sync();
  }

  @Override
  public final Future<@Nullable OriginState> updateDefinition(OriginDefinition definition) {
    Promise<@Nullable OriginState> applied = Promise.promise();
    var caller = vertx.getOrCreateContext();
    context.runOnContext(_ -> {
      liveConfig.update(definition);
      if (hostedOrigin != null) {
        hostedOrigin.onStateChanged();
      }
      var state = hostedOrigin == null ? null : hostedOrigin.state();
      caller.runOnContext(_ -> applied.complete(state));
      if (hostedOrigin != null) {
        hostedOrigin.traffic().sync();
        hostedOrigin.check();
      }
    });
    return applied.future();
  }

  @Override
  public final void reconfigure(OriginConfig config) {
    context.runOnContext(_ -> {
      liveConfig.setProbeTimeout(config.checkTimeout());
      if (hostedOrigin != null) {
        hostedOrigin.healthTracker().setThresholds(HealthThresholds.of(config, liveConfig.kind()));
      }
    });
  }

  @Override
  public final void setDraining(boolean draining) {
    context.runOnContext(_ -> {
      if (hostedOrigin instanceof ShardOrigin shardOrigin) {
        shardOrigin.setDraining(draining);
      }
    });
  }

  @Override
  public final void setProbeInterval(Duration interval) {
    context.runOnContext(_ -> {
      liveConfig.setProbeInterval(interval);
      if (hostedOrigin != null) {
        hostedOrigin.check();
      }
    });
  }
}
