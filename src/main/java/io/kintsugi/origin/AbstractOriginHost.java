package io.kintsugi.origin;

import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginHealthContract;
import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.origin.config.OriginConfig;
import io.kintsugi.origin.health.HealthOverride;
import io.kintsugi.origin.registry.HostedOrigin;
import io.kintsugi.origin.runtime.MonitoredOrigin;
import io.kintsugi.origin.runtime.OriginContext;
import io.kintsugi.origin.runtime.OriginIoStats;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.VerticleBase;
import java.time.Duration;
import org.jspecify.annotations.Nullable;

/// Base verticle for one origin. Manages its lifecycle and handles the health and statistics
/// requests common to shard and file origins.
abstract class AbstractOriginHost<O extends MonitoredOrigin> extends VerticleBase
    implements HostedOrigin {
  private final OriginConfig settings;
  private final OriginConfig.Member member;
  private final StorageDriver driver;
  private final OriginIoStats tally = new OriginIoStats();
  private @Nullable OriginContext means;
  private @Nullable O served;

  AbstractOriginHost(OriginConfig settings, OriginConfig.Member member, StorageDriver driver) {
    this.settings = settings;
    this.member = member;
    this.driver = driver;
  }

  /// Creates the origin without probing it.
  abstract O make(OriginContext means);

  /// Runs the first probe and registers the role-specific request handlers.
  abstract Future<?> serve(OriginContext means, O origin);

  OriginConfig.Member member() {
    return member;
  }

  OriginIoStats tally() {
    return tally;
  }

  @Override
  public final Future<?> start() {
    var given = OriginContext.of(vertx, context, config(), settings, member, driver);
    means = given;
    var origin = make(given);
    served = origin;
    // Restore the override before the first state is published.
    return new HealthOverride(given.env(), origin)
        .recall()
        .compose(forced ->
            serve(given, origin)
                .compose(_ -> {
                  answer(given, origin, forced);
                  return given.env().bus().registered();
                }));
  }

  private void answer(OriginContext given, O origin, HealthOverride forced) {
    var bus = given.env().bus();
    var id = member.id();
    bus.handle(OriginRegistryContract.COUNT_WORK.at(id), _ -> Future.succeededFuture(tally.work()));
    bus.handle(OriginContract.CHECK_ORIGIN.at(id), _ -> origin.check());
    bus.handle(OriginContract.REPLACE_ORIGIN.at(id), _ -> origin.replace());
    bus.handle(
        OriginHealthContract.GET_ORIGIN_HEALTH.at(id),
        _ -> Future.succeededFuture(origin.health()));
    bus.handle(OriginHealthContract.FORCE_HEALTH.at(id), forced::say);
  }

  @Override
  public Future<?> stop() {
    if (served != null) {
      served.vitals().close();
    }
    if (means != null) {
      means.close();
    }
    return Future.succeededFuture();
  }

  @Override
  public final Future<@Nullable OriginState> apply(OriginDefinition definition) {
    Promise<@Nullable OriginState> applied = Promise.promise();
    var caller = vertx.getOrCreateContext();
    context.runOnContext(_ -> {
      member.become(definition);
      var state = served == null ? null : served.state();
      caller.runOnContext(_ -> applied.complete(state));
      if (served != null) {
        served.check();
      }
    });
    return applied.future();
  }

  @Override
  public final void probeEvery(Duration interval) {
    context.runOnContext(_ -> {
      member.probeEvery(interval);
      if (served != null) {
        served.check();
      }
    });
  }
}
