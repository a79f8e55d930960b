package io.kintsugi.monitoring.analytics;

import io.kintsugi.contract.analytics.AnalyticsContract.ReplicaStatus;
import io.kintsugi.contract.analytics.AnalyticsContract.WorkerStatus;
import io.kintsugi.contract.analytics.AnalyticsWorkerContract;
import io.kintsugi.core.RuntimeEnvironment;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/// The workers that have reported recently. The control and each worker keep their own.
final class WorkerDirectory {
  private static final long EXPIRY_NANOS = Duration.ofSeconds(6).toNanos();

  private record Report(WorkerStatus status, long receivedNanos) {}

  /// A replica and the worker that holds it.
  record Placement(WorkerStatus worker, ReplicaStatus replica) {}

  private final RuntimeEnvironment env;
  private final Map<String, Report> reports = new TreeMap<>();

  /// By partition, the replica with the longest log that was ever reported.
  private final Map<Integer, ReplicaStatus> latest = new HashMap<>();

  WorkerDirectory(RuntimeEnvironment env) {
    this.env = env;
    env.bus().subscribe(AnalyticsWorkerContract.WORKER_REPORTED, this::record);
  }

  private void record(WorkerStatus status) {
    reports.values().removeIf(report -> env.nanos() - report.receivedNanos() > EXPIRY_NANOS);
    reports.put(status.member(), new Report(status, env.nanos()));
    for (var replica : status.replicas()) {
      latest.merge(
          replica.partition(),
          replica,
          (old, next) -> next.leads() || next.lastLogIndex() > old.lastLogIndex() ? next : old);
    }
  }

  List<WorkerStatus> live() {
    var peers = env.bus().reachablePeers();
    return reports.values().stream()
        .filter(report -> env.nanos() - report.receivedNanos() <= EXPIRY_NANOS)
        .map(Report::status)
        .filter(status -> status.node().equals(env.node()) || peers.contains(status.node()))
        .filter(status -> !status.leaving() || !status.replicas().isEmpty())
        .toList();
  }

  /// Returns the ids of the partition members that do not report.
  List<String> missing() {
    var live = live().stream().map(WorkerStatus::member).toList();
    return latest.values().stream()
        .flatMap(replica -> replica.members().stream())
        .filter(member -> !live.contains(member))
        .map(WorkerStatus::idOf)
        .distinct()
        .sorted()
        .toList();
  }

  Optional<ReplicaStatus> lastKnown(int partition) {
    return Optional.ofNullable(latest.get(partition));
  }

  /// Returns the live replicas of a partition: the leader first, then the most advanced.
  List<Placement> replicas(int partition) {
    return live().stream()
        .flatMap(
            worker -> worker.replicas().stream().map(replica -> new Placement(worker, replica)))
        .filter(placement -> placement.replica().partition() == partition)
        .sorted(
            Comparator.comparing(
                Placement::replica,
                Comparator.comparing(ReplicaStatus::leads)
                    .thenComparingLong(ReplicaStatus::term)
                    .thenComparingLong(ReplicaStatus::appliedIndex)
                    .reversed()))
        .toList();
  }

  Optional<Placement> leader(int partition) {
    return replicas(partition).stream().filter(one -> one.replica().leads()).findFirst();
  }
}
