package io.kintsugi.gateway.rest.analytics;

import io.kintsugi.contract.analytics.AnalyticsContract;
import io.kintsugi.contract.analytics.AnalyticsContract.ListWorkers;
import io.kintsugi.contract.analytics.AnalyticsContract.ReplicaStatus;
import io.kintsugi.contract.analytics.AnalyticsContract.WorkerList;
import io.kintsugi.contract.analytics.AnalyticsContract.WorkerStatus;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.util.function.ToDoubleFunction;

/// Renders the state of all analytics workers in the Prometheus text format.
public final class WorkerExposition {
  private static final String PREFIX = "kintsugi_analytics_";
  private static final long TIMEOUT_MILLIS = 1_000;

  private final StringBuilder text = new StringBuilder();
  private final WorkerList workers;

  private WorkerExposition(WorkerList workers) {
    this.workers = workers;
  }

  public static Future<String> scrape(RuntimeEnvironment env) {
    return env.bus()
        .request(AnalyticsContract.LIST_WORKERS, new ListWorkers(), TIMEOUT_MILLIS)
        .map(workers -> new WorkerExposition(workers).render());
  }

  private String render() {
    byWorker("node_up", "Whether the worker can store data", one -> one.problem() == null ? 1 : 0);
    workers.missing().stream()
        .filter(id -> workers.live().stream().noneMatch(one -> one.id().equals(id)))
        .forEach(id -> sample("node_up", id, "", 0));
    byWorker(
        "storage_size_bytes", "Size of the database and logs", one -> (double) one.storageBytes());
    byWorker("queries_total", "Queries run", one -> (double) one.counters().queries());
    byWorker(
        "raft_proposals_total", "Batches proposed", one -> (double) one.counters().proposals());
    byWorker(
        "raft_proposal_failures_total",
        "Batches not committed",
        one -> (double) one.counters().proposalFailures());
    byWorker(
        "raft_round_trip_seconds_total",
        "Time from proposal to response",
        one -> one.counters().proposalSeconds());
    byWorker(
        "raft_leader_changes_total",
        "Leader changes seen",
        one -> (double) one.counters().elections());
    byReplica("is_leader", "Whether the replica leads its partition", one -> one.leads() ? 1 : 0);
    byReplica("raft_term", "Current term", one -> (double) one.term());
    byReplica(
        "raft_last_log_index", "Index of the last log entry", one -> (double) one.lastLogIndex());
    return text.toString();
  }

  private void byWorker(String name, String help, ToDoubleFunction<WorkerStatus> value) {
    header(name, help);
    workers.live().forEach(worker -> sample(name, worker.id(), "", value.applyAsDouble(worker)));
  }

  private void byReplica(String name, String help, ToDoubleFunction<ReplicaStatus> value) {
    header(name, help);
    for (var worker : workers.live()) {
      for (var replica : worker.replicas()) {
        sample(
            name,
            worker.id(),
            ",partition=\"" + replica.partition() + "\"",
            value.applyAsDouble(replica));
      }
    }
  }

  private void header(String name, String help) {
    var type = name.endsWith("_total") ? "counter" : "gauge";
    text.append("# HELP %1$s%2$s %3$s\n# TYPE %1$s%2$s %4$s\n".formatted(PREFIX, name, help, type));
  }

  private void sample(String name, String workerId, String labels, double value) {
    text.append("%s%s{worker=\"%s\"%s} %s\n".formatted(PREFIX, name, workerId, labels, value));
  }
}
