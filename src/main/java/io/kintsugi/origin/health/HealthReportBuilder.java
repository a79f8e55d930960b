package io.kintsugi.origin.health;

import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginHealthContract.OperationStats;
import io.kintsugi.contract.origin.OriginHealthContract.OriginHealth;
import io.kintsugi.origin.runtime.OriginIoExecutor;

/// Assembles the detailed health report of an origin.
final class HealthReportBuilder {
  private HealthReportBuilder() {}

  static OriginHealth build(
      OriginState state,
      HealthMonitor monitor,
      LatencyWindow latency,
      OriginIoExecutor executor,
      CircuitBreakerGroup breakers) {
    var health = monitor.health();
    return new OriginHealth(
        state.id(),
        state.health(),
        health.status(),
        monitor.forcedUntil(),
        state.flags(),
        state.reason(),
        health.failures(),
        health.successes(),
        monitor.thresholds().fall(),
        monitor.thresholds().rise(),
        health.ejections(),
        monitor.ejectedUntil(),
        monitor.nextProbe(),
        monitor.probeStats(),
        operationStats(latency, executor, monitor),
        monitor.errors(),
        monitor.transitions(),
        breakers.stats());
  }

  private static OperationStats operationStats(
      LatencyWindow latency, OriginIoExecutor executor, HealthMonitor monitor) {
    return new OperationStats(
        latency.count(),
        monitor.operationFailures(),
        latency.slowCount(),
        latency.samples(),
        latency.percentileMillis(0.5),
        latency.percentileMillis(0.95),
        latency.percentileMillis(0.99),
        executor.threads(),
        executor.stuckThreads());
  }
}
