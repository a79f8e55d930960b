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
    var manager = new PolicyManager(env);
    return manager
        .load()
        .compose(_ -> {
          var bus = env.bus();
          bus.subscribe(CatalogJournalContract.FENCE_CHANGED, manager::onFenceChanged);
          bus.handle(PolicyContract.GET_POLICIES, manager::get);
          bus.handle(PolicyContract.CHANGE_SCAN_POLICY, manager::changeScan);
          bus.handle(PolicyContract.CHANGE_HEAL_POLICY, manager::changeHeal);
          bus.handle(PolicyContract.START_SYSTEM, manager::startSystem);
          bus.handle(PolicyContract.STOP_SYSTEM, manager::stopSystem);
          return bus.registered();
        })
        .onSuccess(_ -> manager.publish());
  }
}
