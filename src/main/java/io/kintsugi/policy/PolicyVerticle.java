package io.kintsugi.policy;

import io.kintsugi.contract.PolicyContract;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.core.VertxEnvironment;
import io.vertx.core.Future;
import io.vertx.core.VerticleBase;

/// Loads the policies and registers the [PolicyContract] handlers.
public final class PolicyVerticle extends VerticleBase {
  @Override
  public Future<?> start() {
    var env = VertxEnvironment.of(vertx, config());
    var keeper = new PolicyManager(env);
    return keeper
        .load()
        .compose(_ -> {
          var bus = env.bus();
          bus.subscribe(CatalogJournalContract.GUARD_MOVED, keeper::guardMoved);
          bus.handle(PolicyContract.GET_POLICIES, keeper::get);
          bus.handle(PolicyContract.CHANGE_SCAN_POLICY, keeper::changeScan);
          bus.handle(PolicyContract.CHANGE_HEAL_POLICY, keeper::changeHeal);
          bus.handle(PolicyContract.START_SYSTEM, keeper::startSystem);
          bus.handle(PolicyContract.STOP_SYSTEM, keeper::stopSystem);
          return bus.registered();
        })
        .onSuccess(_ -> keeper.publish());
  }
}
