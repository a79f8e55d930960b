package io.kintsugi.heal.repair;

import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.format.KeyRing;
import io.kintsugi.heal.backfill.OutageMonitor;
import io.kintsugi.heal.backfill.RebalanceCoordinator;
import io.kintsugi.heal.queue.HealCommitBatcher;
import io.kintsugi.heal.queue.HealWriteSession;
import io.kintsugi.heal.throttle.HealMemoryBudget;
import io.kintsugi.heal.throttle.HealRateLimiter;

/// The services shared by all repairs on a node.
public record RepairContext(
    RuntimeEnvironment env,
    HealWriteSession session,
    KeyRing keys,
    HealRateLimiter rateLimiter,
    HealMemoryBudget memoryBudget,
    OutageMonitor outages,
    RebalanceCoordinator rebalancer,
    HealCommitBatcher commitBatcher) {
  RepairContext withoutRateLimit() {
    return new RepairContext(
        env,
        session,
        keys,
        HealRateLimiter.UNLIMITED,
        memoryBudget,
        outages,
        rebalancer,
        commitBatcher);
  }
}
