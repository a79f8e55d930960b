package io.kintsugi.heal.repair;

import io.kintsugi.contract.PolicyContract.HealPolicy;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.heal.queue.HealClaim;
import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Limits the duration of a reconstruction pass in an emergency heal.
final class EmergencyHealTimeout {
  private static final Logger LOG = LoggerFactory.getLogger(EmergencyHealTimeout.class);

  private EmergencyHealTimeout() {}

  /// Aborts a slow emergency pass so that the repair can continue with other sources.
  static RuntimeEnvironment.Timer schedule(
      RuntimeEnvironment env,
      HealPolicy policy,
      HealClaim claim,
      ShardReconstructor reconstructor) {
    if (!claim.isEmergency()) {
      return () -> false;
    }
    return env.after(
        Duration.ofMillis(policy.emergencyHealTimeoutMillis()),
        () -> {
          LOG.warn("Emergency heal pass timed out task={}", claim.task().taskId());
          reconstructor.abort();
        });
  }
}
