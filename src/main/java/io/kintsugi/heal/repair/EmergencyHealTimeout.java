package io.kintsugi.heal.repair;

import io.kintsugi.contract.PolicyContract.HealPolicy;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.heal.queue.HealClaim;
import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// What is different where a heal cannot wait.
final class EmergencyHealTimeout {
  private static final Logger LOG = LoggerFactory.getLogger(EmergencyHealTimeout.class);

  private EmergencyHealTimeout() {}

  /// In an emergency a pass that takes too long is broken off, and goes on with other sources.
  static RuntimeEnvironment.Timer brake(
      RuntimeEnvironment env, HealPolicy policy, HealClaim claim, ShardReconstructor work) {
    if (!claim.isEmergency()) {
      return () -> false;
    }
    return env.after(
        Duration.ofMillis(policy.emergencyHealTimeoutMillis()),
        () -> {
          LOG.warn("task={} emergency pass took too long", claim.task().taskId());
          work.breakOff();
        });
  }
}
