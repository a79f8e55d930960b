package io.kintsugi.testing;

import io.kintsugi.contract.metadata.RuntimeSettingsContract;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.HealPolicy;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.Policies;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.ScanPolicy;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.SystemState;
import io.kintsugi.contract.model.scan.ScanMode;
import io.kintsugi.contract.model.scan.ScanSchedule;
import io.kintsugi.contract.model.task.RunState;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;

/// Serves scan and heal policies that tests can change.
public final class FakeRuntimeSettings {
  public volatile ScanPolicy scan =
      new ScanPolicy(
          1,
          ScanMode.NORMAL,
          Duration.ofDays(100_000).toMillis(),
          0,
          0,
          null,
          true,
          List.of(),
          List.of(),
          Map.of(),
          ScanSchedule.AUTO);
  public volatile HealPolicy heal =
      new HealPolicy(1, 8, 300_000, true, true, Map.of(), 8, 100, null, null, null, false);
  public volatile RunState status = RunState.RUNNING;

  public volatile int eventBufferSize = 1000;
  public volatile int maxConcurrentOperations = 100;

  public Policies policies() {
    return new Policies(
        scan,
        heal,
        new SystemState(
            1, "system-1", status, Instant.EPOCH, eventBufferSize, maxConcurrentOperations));
  }

  public void register(RuntimeEnvironment env) {
    env.bus().handle(RuntimeSettingsContract.GET_POLICIES, _ -> Future.succeededFuture(policies()));
  }

  public void publish(RuntimeEnvironment env) {
    env.bus().publish(RuntimeSettingsContract.POLICIES_CHANGED, policies());
  }
}
