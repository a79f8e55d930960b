package io.kintsugi.metadata.settings;

import static io.kintsugi.core.VirtualThreads.async;

import io.kintsugi.common.verticle.FeatureVerticle;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.metadata.BackupContract;
import io.kintsugi.contract.metadata.RuntimeSettingsContract;
import io.kintsugi.core.VirtualThreads;
import io.vertx.core.Future;
import java.time.Duration;

/// Loads the policies and registers the [RuntimeSettingsContract] handlers.
public final class RuntimeSettingsVerticle extends FeatureVerticle<FeatureVerticle.NoSettings> {
  /// Compensates for lost events from other nodes.
  private static final Duration REFRESH_INTERVAL = Duration.ofSeconds(5);

  @Override
  public Future<?> start() {
    VirtualThreads.requireContext();
    var env = createEnvironment();
    var manager = new RuntimeSettingsManager(env);
    return async(manager::load)
        .compose(_ -> {
          var bus = env.bus();
          bus.subscribe(CatalogJournalContract.FENCE_CHANGED, manager::onFenceChanged);
          bus.subscribe(BackupContract.BACKUP_RESTORED, _ -> async(manager::reload));
          if (bus.isClustered()) {
            bus.subscribe(RuntimeSettingsContract.POLICIES_SAVED, _ -> manager.scheduleRefresh());
            env.every(REFRESH_INTERVAL, manager::scheduleRefresh);
          }
          bus.handle(RuntimeSettingsContract.GET_POLICIES, manager::get);
          bus.handle(RuntimeSettingsContract.CHANGE_SCAN_POLICY, manager::changeScan);
          bus.handle(RuntimeSettingsContract.CHANGE_HEAL_POLICY, manager::changeHeal);
          bus.handle(RuntimeSettingsContract.START_SYSTEM, manager::startSystem);
          bus.handle(RuntimeSettingsContract.STOP_SYSTEM, manager::stopSystem);
          return bus.registered();
        })
        .onSuccess(_ -> manager.publish());
  }
}
