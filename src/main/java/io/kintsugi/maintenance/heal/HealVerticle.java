package io.kintsugi.maintenance.heal;

import io.kintsugi.common.lease.SingletonRunner;
import io.kintsugi.common.verticle.FeatureVerticle;
import io.kintsugi.contract.maintenance.HealContract;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.maintenance.heal.repair.ShardInspector;
import io.vertx.core.Future;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/// Starts the heal service. Every node repairs shards, but only one plans: it records outages and
/// queues rebuilds and moves.
public final class HealVerticle extends FeatureVerticle<HealVerticle.Settings> {
  /// Names the file of the cluster key, which authenticates shard manifests.
  public record Settings(Path keyFile) {}

  private @Nullable HealScheduler scheduler;
  private @Nullable SingletonRunner planner;

  @Override
  public Future<?> start() {
    return loadKeys(settings().keyFile()).compose(this::start);
  }

  private Future<Void> start(KeyRing keys) {
    var env = createEnvironment();

    var newScheduler = new HealScheduler(env, keys, () -> planner != null && planner.isActive());
    scheduler = newScheduler;
    env.bus().handle(HealContract.INSPECT_SEGMENT, new ShardInspector(env.bus())::inspect);
    var requests = new HealRequestHandler(env, newScheduler);
    requests.register();
    planner =
        new SingletonRunner(env, "heal-planner", term -> requests.registerPlanning(term.bus()));
    return planner
        .start()
        .compose(_ -> {
          newScheduler.start();
          return env.bus().registered();
        });
  }

  @Override
  public Future<?> stop() {
    return scheduler == null || planner == null
        ? Future.succeededFuture()
        : Future.join(scheduler.stop(), planner.stop());
  }
}
