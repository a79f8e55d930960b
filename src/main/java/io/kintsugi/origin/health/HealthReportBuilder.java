package io.kintsugi.origin.health;

import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginHealthContract.OriginHealth;
import io.kintsugi.contract.origin.OriginHealthContract.Work;
import io.kintsugi.origin.runtime.OriginIoExecutor;

/// Assembles the detailed health report of an origin.
final class HealthReportBuilder {
  private HealthReportBuilder() {}

  static OriginHealth of(
      OriginState state,
      HealthMonitor monitor,
      LatencyWindow latency,
      OriginIoExecutor threads,
      CircuitBreakerGroup breakers) {
    var health = monitor.health();
    return new OriginHealth(
        state.id(),
        state.health(),
        health.word().word(),
        monitor.forcedUntil(),
        state.flags(),
        state.reason(),
        health.failures(),
        health.successes(),
        monitor.rules().fall(),
        monitor.rules().rise(),
        health.ejections(),
        monitor.ejectedUntil(),
        monitor.nextProbe(),
        monitor.probes(),
        work(latency, threads, monitor),
        monitor.errors(),
        monitor.transitions(),
        breakers.states());
  }

  private static Work work(LatencyWindow latency, OriginIoExecutor threads, HealthMonitor monitor) {
    return new Work(
        latency.count(),
        monitor.workFailures(),
        latency.slow(),
        latency.samples(),
        latency.millis(0.5),
        latency.millis(0.95),
        latency.millis(0.99),
        threads.threads(),
        threads.stuck());
  }
}
