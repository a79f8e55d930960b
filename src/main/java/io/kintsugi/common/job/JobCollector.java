package io.kintsugi.common.job;

import io.kintsugi.contract.catalog.CatalogNodeContract;
import io.kintsugi.contract.catalog.CatalogNodeContract.ListNodeRows;
import io.kintsugi.contract.maintenance.JobContract;
import io.kintsugi.contract.maintenance.JobContract.GetJob;
import io.kintsugi.contract.maintenance.JobContract.JobReport;
import io.kintsugi.contract.model.task.TaskKind;
import io.kintsugi.contract.model.task.TaskKind.Scope;
import io.kintsugi.contract.model.task.TaskState;
import io.kintsugi.contract.model.task.TaskSummary;
import io.kintsugi.contract.node.MemberContract;
import io.kintsugi.contract.node.MemberContract.GetNode;
import io.kintsugi.contract.node.MemberContract.VerticleState;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.Origins;
import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.contract.origin.OriginFileReadContract.ListFileOrigins;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.RpcMethod;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collection;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Asks every periodic job of the cluster for its state.
///
/// The nodes' verticles and the origins determine which jobs should exist. A job that does not
/// respond is reported as unknown, and so is a node or list that would have named more of them.
public final class JobCollector {
  private static final long TIMEOUT_MILLIS = JobContract.GET_JOB.timeoutMillis();

  /// The verticle that stores the metrics history, which is optional.
  private static final String ANALYTICS_SERVICE = "control";

  private final RuntimeEnvironment env;
  private final List<JobReport> reports = new ArrayList<>();
  private final Map<String, Set<String>> servicesByNode = new TreeMap<>();

  private JobCollector(RuntimeEnvironment env) {
    this.env = env;
  }

  /// Returns the reports ordered by kind and id. Never fails.
  public static Future<List<JobReport>> collect(RuntimeEnvironment env) {
    return new JobCollector(env).collect();
  }

  private Future<List<JobReport>> collect() {
    return Future.join(
            listNodes().compose(this::loadServices).compose(_ -> askServiceJobs()), askOriginJobs())
        .map(_ ->
            reports.stream()
                .sorted(
                    Comparator.comparing((JobReport report) -> report.job().kind())
                        .thenComparing(report -> report.job().id()))
                .toList());
  }

  /// Includes the members that are down, but not the former names of a node that runs alone.
  private Future<Set<String>> listNodes() {
    Set<String> names = new TreeSet<>(env.bus().reachablePeers());
    names.add(env.node());
    if (!env.bus().isClustered()) {
      return Future.succeededFuture(names);
    }
    return request(CatalogNodeContract.LIST_NODE_ROWS, new ListNodeRows())
        .onSuccess(registered ->
            registered.rows().stream()
                .filter(row -> row.address() != null)
                .forEach(row -> names.add(row.name())))
        .onFailure(cause -> addUnknown(TaskKind.NODE, null, cause))
        .transform(_ -> Future.succeededFuture(names));
  }

  private Future<?> loadServices(Collection<String> nodes) {
    return awaitAll(
        nodes.stream()
            .map(node ->
                request(MemberContract.GET_NODE.onNode(node), new GetNode())
                    .onSuccess(info ->
                        servicesByNode.put(
                            node,
                            info.verticles().stream()
                                .map(VerticleState::name)
                                .collect(Collectors.toSet())))
                    .onFailure(cause -> addUnknown(TaskKind.NODE, node, cause))));
  }

  private Future<?> askServiceJobs() {
    var services =
        servicesByNode.values().stream().flatMap(Set::stream).collect(Collectors.toSet());
    var requests = new ArrayList<Future<?>>();
    kinds(Scope.CLUSTER)
        .filter(kind -> services.contains(kind.service()))
        .forEach(kind -> requests.add(ask(kind, null)));
    servicesByNode.forEach((node, own) ->
        kinds(Scope.NODE)
            .filter(kind -> own.contains(kind.service()))
            .filter(
                kind -> kind != TaskKind.METRICS_HISTORY || services.contains(ANALYTICS_SERVICE))
            .forEach(kind -> requests.add(ask(kind, node))));
    return awaitAll(requests.stream());
  }

  private Future<?> askOriginJobs() {
    var shardOrigins = request(OriginContract.LIST_ORIGINS, new ListOrigins());
    var fileOrigins = request(OriginFileReadContract.LIST_FILE_ORIGINS, new ListFileOrigins());
    return Future.all(shardOrigins, fileOrigins)
        .onFailure(cause -> kinds(Scope.ORIGIN).forEach(kind -> addUnknown(kind, null, cause)))
        .compose(lists ->
            awaitAll(
                lists.<Origins>list().stream()
                    .flatMap(list -> list.origins().stream())
                    .filter(origin -> !origin.flags().contains(OriginState.DISABLED))
                    .flatMap(origin -> kinds(Scope.ORIGIN).map(kind -> ask(kind, origin.id())))))
        .otherwiseEmpty();
  }

  private static Stream<TaskKind> kinds(Scope scope) {
    return Arrays.stream(TaskKind.values()).filter(kind -> kind.scope() == scope);
  }

  private Future<?> ask(TaskKind kind, @Nullable String subject) {
    return request(JobContract.of(kind, subject), new GetJob())
        .onSuccess(reports::add)
        .onFailure(cause -> addUnknown(kind, subject, cause));
  }

  private void addUnknown(TaskKind kind, @Nullable String subject, Throwable cause) {
    boolean onNode = kind == TaskKind.NODE || kind.scope() == Scope.NODE;
    reports.add(
        new JobReport(unknown(kind, subject, cause).withNode(onNode ? subject : null), List.of()));
  }

  /// Returns the summary of work whose state could not be obtained. It is waiting if the fence of
  /// the catalog was the obstacle.
  public static TaskSummary unknown(TaskKind kind, @Nullable String subject, Throwable cause) {
    var reasonToWait = JobMonitor.reasonToWait(cause);
    if (reasonToWait != null) {
      return TaskSummary.of(kind, subject, TaskState.WAITING, reasonToWait);
    }
    var reason = "no response: " + KintsugiException.from(cause).text();
    return TaskSummary.of(kind, subject, TaskState.UNKNOWN, reason);
  }

  private <Q extends Record, A extends Record> Future<A> request(
      RpcMethod<Q, A> method, Q request) {
    return env.bus().request(method, request, TIMEOUT_MILLIS);
  }

  private static Future<?> awaitAll(Stream<? extends Future<?>> requests) {
    return Future.join(requests.toList()).otherwiseEmpty();
  }
}
