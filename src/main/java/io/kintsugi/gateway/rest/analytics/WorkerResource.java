package io.kintsugi.gateway.rest.analytics;

import io.kintsugi.common.authorization.AccessPolicy;
import io.kintsugi.common.health.ServiceSurvey;
import io.kintsugi.contract.access.Permission;
import io.kintsugi.contract.analytics.AnalyticsContract;
import io.kintsugi.contract.analytics.AnalyticsContract.ListWorkers;
import io.kintsugi.contract.analytics.AnalyticsContract.RemoveWorker;
import io.kintsugi.contract.analytics.AnalyticsContract.ReplicaStatus;
import io.kintsugi.contract.analytics.AnalyticsContract.WorkerList;
import io.kintsugi.contract.analytics.AnalyticsContract.WorkerStatus;
import io.kintsugi.contract.node.MemberContract.ServiceState;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.rest.json.ResponseEnvelope;
import io.kintsugi.gateway.rest.support.AnonymousCheck;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.kintsugi.gateway.rest.support.RestResponse;
import io.kintsugi.gateway.rest.support.RestRoute;
import io.kintsugi.gateway.rest.support.ServiceJsonMapper;
import io.vertx.core.Future;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.TreeMap;

/// REST endpoints for the health and membership of the analytics workers.
public final class WorkerResource {
  private final RuntimeEnvironment env;
  private final boolean standalone;

  /// Creates the endpoints.
  ///
  /// @param standalone whether the process runs only analytics, and so has no `member` verticle
  public WorkerResource(RuntimeEnvironment env, boolean standalone) {
    this.env = env;
    this.standalone = standalone;
  }

  public List<RestRoute> routes() {
    return List.of(
        RestRoute.get("/health", new AnonymousCheck(env, this::health)),
        RestRoute.get("/api/v1/analytics/workers", _ -> workers().map(WorkerResource::list)),
        RestRoute.delete("/api/v1/analytics/workers/{id}", this::remove));
  }

  private Future<WorkerList> workers() {
    return env.bus().request(AnalyticsContract.LIST_WORKERS, new ListWorkers());
  }

  private Future<RestResponse> remove(RestRequest request) {
    var id = request.pathParam("id").replaceFirst("^worker-", "");
    return env.bus()
        .request(AnalyticsContract.REMOVE_WORKER, new RemoveWorker(id))
        .map(_ -> RestResponse.data(JsonObject.of("id", id, "status", "leaving")));
  }

  /// Returns the state of each partition that has a leader with a live majority.
  private static Collection<ReplicaStatus> leaders(WorkerList workers) {
    var running =
        workers.live().stream()
            .filter(one -> !one.replicas().isEmpty())
            .map(WorkerStatus::member)
            .toList();
    var leaders = new TreeMap<Integer, ReplicaStatus>();
    workers.live().stream()
        .flatMap(worker -> worker.replicas().stream())
        .filter(ReplicaStatus::leads)
        .filter(one ->
            2 * one.members().stream().filter(running::contains).count() > one.members().size())
        .sorted(Comparator.comparingLong(ReplicaStatus::term))
        .forEach(replica -> leaders.put(replica.partition(), replica));
    return leaders.values();
  }

  private Future<RestResponse> health(RestRequest request) {
    var workers = workers();
    Future<List<ServiceState>> failed =
        standalone ? Future.succeededFuture(List.of()) : ServiceSurvey.listFailed(env);
    return failed.compose(services ->
        workers
            // Without a control there are no workers to list, and the failed services say why.
            .recover(cause ->
                services.stream().anyMatch(service -> service.name().equals("control"))
                    ? Future.succeededFuture(
                        new WorkerList(env.clock().instant(), List.of(), List.of()))
                    : Future.failedFuture(cause))
            .map(list -> health(request, list, services)));
  }

  /// A process with a worker reports that worker's Raft state, and a control that of the leaders.
  private RestResponse health(RestRequest request, WorkerList workers, List<ServiceState> failed) {
    var leaders = leaders(workers);
    var local = workers.live().stream().filter(one -> one.node().equals(env.node())).findFirst();
    int total = workers.live().size() + workers.missing().size();
    long healthy = workers.live().stream().filter(worker -> worker.problem() == null).count();
    boolean allLed = leaders.size() == AnalyticsContract.PARTITIONS;
    boolean usable = !leaders.isEmpty() && local.map(one -> one.problem() == null).orElse(true);
    var json =
        new JsonObject()
            .put(
                "status",
                !usable
                    ? "unhealthy"
                    : allLed && healthy == total && failed.isEmpty() ? "healthy" : "degraded");
    var caller = request.principal();
    if (caller != null && AccessPolicy.allows(caller, Permission.MONITORING_READ)) {
      var uptime = Duration.between(workers.startedAt(), env.clock().instant());
      json.put(
              "uptime",
              uptime.toDays() + "d " + uptime.toHoursPart() + "h " + uptime.toMinutesPart() + "m")
          .put("worker_nodes", JsonObject.of("total", total, "healthy", healthy));
      if (!failed.isEmpty()) {
        json.put("failed_services", ServiceJsonMapper.toJson(failed));
      }
      if (local.isPresent()) {
        json.put("storage", storage(local.get())).put("raft_status", raft(local.get().replicas()));
      } else {
        json.put("raft_status", raft(leaders).put("role", allLed ? "leader" : "candidate"));
      }
    }
    return new RestResponse.RawJson(usable ? RestResponse.OK : RestResponse.UNAVAILABLE, json);
  }

  private static JsonObject storage(WorkerStatus worker) {
    return new JsonObject()
        .put("total_size", formatSize(worker.storageBytes()))
        .put("free_space", formatSize(worker.freeBytes()));
  }

  /// Shows the replica that leads, or else the most advanced one, and then all of them.
  private static JsonObject raft(Collection<ReplicaStatus> replicas) {
    return replicas.stream()
        .max(
            Comparator.comparing(ReplicaStatus::leads)
                .thenComparingLong(ReplicaStatus::lastLogIndex))
        .map(WorkerResource::replica)
        .orElseGet(() -> JsonObject.of("role", "follower", "term", 0, "last_log_index", -1))
        .put("partitions", new JsonArray(replicas.stream().map(WorkerResource::replica).toList()));
  }

  private static JsonObject replica(ReplicaStatus replica) {
    var leader = replica.leader();
    return new JsonObject()
        .put("partition", replica.partition())
        .put("role", replica.role())
        .put("term", replica.term())
        .put("leader_id", leader == null ? null : raftName(leader))
        .put("last_heartbeat", ResponseEnvelope.timeOrNull(replica.lastHeartbeat()))
        .put("last_log_index", replica.lastLogIndex())
        .put("applied_index", replica.appliedIndex())
        .put("snapshot_index", replica.snapshotIndex())
        .put(
            "members",
            new JsonArray(replica.members().stream().map(WorkerResource::raftName).toList()));
  }

  private static String raftName(String member) {
    return "node-" + WorkerStatus.idOf(member);
  }

  private static RestResponse list(WorkerList workers) {
    var list = new JsonArray();
    for (var worker : workers.live()) {
      list.add(
          new JsonObject()
              .put("id", worker.id())
              .put(
                  "status",
                  worker.leaving() ? "leaving" : worker.problem() == null ? "up" : "failed")
              .put("problem", worker.problem())
              .mergeIn(storage(worker))
              .put(
                  "partitions",
                  new JsonArray(worker.replicas().stream().map(WorkerResource::replica).toList())));
    }
    workers.missing().forEach(id -> list.add(JsonObject.of("id", id, "status", "down")));
    return RestResponse.data(JsonObject.of("workers", list));
  }

  static String formatSize(long bytes) {
    return bytes >= 1e9
        ? String.format(Locale.ROOT, "%.1fGB", bytes / 1e9)
        : String.format(Locale.ROOT, "%.1fMB", bytes / 1e6);
  }
}
