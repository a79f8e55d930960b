package io.kintsugi.policy;

import io.kintsugi.common.FeatureVerticle;
import io.kintsugi.contract.BackupContract;
import io.kintsugi.contract.PolicyContract;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.vertx.core.Future;
import java.time.Duration;

/// Loads the policies and registers the [PolicyContract] handlers.
public final class PolicyVerticle extends FeatureVerticle<FeatureVerticle.NoSettings> {
  /// Compensates for lost events from other nodes.
  private static final Duration REFRESH_INTERVAL = Duration.ofSeconds(5);

  @Override
  public Future<?> start() {
    var env = createEnvironment();
    var manager = new PolicyManager(env);
    return manager
        .load()
        .compose(_ -> {
          var bus = env.bus();
          bus.subscribe(CatalogJournalContract.FENCE_CHANGED, manager::onFenceChanged);
          bus.subscribe(BackupContract.BACKUP_RESTORED, _ -> manager.reload());
          if (bus.isClustered()) {
            bus.subscribe(PolicyContract.POLICIES_SAVED, _ -> manager.scheduleRefresh());
            env.every(REFRESH_INTERVAL, manager::scheduleRefresh);
          }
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
