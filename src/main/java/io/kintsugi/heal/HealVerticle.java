package io.kintsugi.heal;

import io.kintsugi.common.lease.SingletonRunner;
import io.kintsugi.contract.HealContract;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.format.ClusterKey;
import io.kintsugi.format.KeyRing;
import io.kintsugi.heal.repair.ShardInspector;
import io.vertx.core.Future;
import io.vertx.core.VerticleBase;
import org.jspecify.annotations.Nullable;

/// Starts the heal service. Every node repairs shards, but only one plans: it records outages and
/// queues rebuilds and moves.
///
/// The configuration supplies the cluster `keyFile`, used to authenticate shard manifests, and the
/// process instance id, which lets a restarted node take over its previous claims immediately.
public final class HealVerticle extends VerticleBase {
  private @Nullable HealScheduler scheduler;
  private @Nullable SingletonRunner planner;

  @Override
  public Future<?> start() {
    var keyFile = config().getString("keyFile");
    if (keyFile == null) {
      return Future.failedFuture("heal: keyFile is not configured");
    }
    return vertx
        .fileSystem()
        .readFile(keyFile)
        .compose(text -> start(ClusterKey.parse(text.toString().strip())));
  }

  private Future<Void> start(ClusterKey key) {
    var env = VertxEnvironment.of(vertx, config());

    var newScheduler =
        new HealScheduler(env, KeyRing.of(key), () -> planner != null && planner.isActive());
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
