package io.kintsugi.common.health;

import io.kintsugi.contract.catalog.CatalogDirectoryContract;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.ListUnconfiguredOrigins;
import io.kintsugi.contract.catalog.CatalogNodeContract;
import io.kintsugi.contract.catalog.CatalogNodeContract.ListNodeRows;
import io.kintsugi.contract.catalog.CatalogNodeContract.NodeRow;
import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOriginContract.GetCluster;
import io.kintsugi.contract.maintenance.GcContract;
import io.kintsugi.contract.maintenance.HealContract;
import io.kintsugi.contract.maintenance.ScanContract;
import io.kintsugi.contract.metadata.JournalContract;
import io.kintsugi.contract.metadata.RuntimeSettingsContract;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.GetPolicies;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.Policies;
import io.kintsugi.contract.metrics.MetricsContract;
import io.kintsugi.contract.metrics.MetricsContract.GetSnapshot;
import io.kintsugi.contract.metrics.MetricsContract.MetricValues;
import io.kintsugi.contract.metrics.MetricsContract.QueryMetrics;
import io.kintsugi.contract.model.task.RunState;
import io.kintsugi.contract.model.task.SubsystemStatus;
import io.kintsugi.contract.node.ClusterContract;
import io.kintsugi.contract.node.ClusterContract.AssessMachineLoss;
import io.kintsugi.contract.node.ClusterContract.MachineLossVerdict;
import io.kintsugi.contract.node.DatabaseContract;
import io.kintsugi.contract.node.DatabaseContract.CommitMode;
import io.kintsugi.contract.node.DatabaseContract.DatabaseReport;
import io.kintsugi.contract.node.DatabaseContract.GetDatabaseStatus;
import io.kintsugi.contract.node.MemberContract;
import io.kintsugi.contract.node.MemberContract.GetNode;
import io.kintsugi.contract.node.MemberContract.NodeInfo;
import io.kintsugi.contract.node.MemberContract.ServiceState;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.PlacementRequest;
import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.contract.origin.OriginFileReadContract.ListFileOrigins;
import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.contract.tree.TreeMaintenanceContract;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.RpcMethod;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Determines the health of all components. They are queried in parallel with a short timeout, so
/// that an unresponsive one is reported instead of delaying the result.
///
/// The status endpoints and the alert rules use the same survey, so a reason that is added here or
/// to a subsystem's status also raises an alert.
public final class HealthSurvey {
  private static final long TIMEOUT_MILLIS = 2_000;
  private static final String UNRECOVERABLE = "heal_queue_unrecoverable";
  private static final String CATALOG_FREE = "catalog_free_bytes";
  private static final String COMMITS_BLOCKED = "database_commits_blocked";

  private static final String COMMITS_WAIT =
      "No standby of the database confirms commits, so all writes wait and the state of disks and"
          + " nodes is out of date; run 'kintsugi nodes'";

  /// PostgreSQL can write this much between checkpoints, and shuts down if the disk fills up.
  private static final long MIN_CATALOG_FREE_BYTES = 1L << 30;

  /// The verticles behind the components that a cluster may run without.
  private static final Map<String, String> OPTIONAL_SERVICES =
      Map.of("trees", "tree", "metrics", "metrics");

  private final RuntimeEnvironment env;

  /// The result of a survey.
  ///
  /// @param absent the optional hardware that the host does not have
  /// @param verdict null on a single node
  public record HealthSnapshot(
      List<ComponentHealth> components,
      @Nullable NodeInfo node,
      @Nullable Policies policies,
      List<String> absent,
      @Nullable MachineLossVerdict verdict) {
    public ComponentHealth.Condition worst() {
      return components.stream()
          .map(ComponentHealth::condition)
          .max(Comparator.naturalOrder())
          .orElse(ComponentHealth.Condition.UNKNOWN);
    }

    /// Degradation takes precedence over the configured run state.
    public RunState status() {
      return policies == null || components.stream().anyMatch(ComponentHealth::isImpaired)
          ? RunState.DEGRADED
          : policies.system().status();
    }
  }

  private record OptionalResponse<T>(@Nullable T value) {}

  public HealthSurvey(RuntimeEnvironment env) {
    this.env = env;
  }

  /// Checks the components of `/status/health`. Never fails.
  public Future<HealthSnapshot> check() {
    var scanner = checkSubsystem("scanner", ScanContract.STATUS);
    var gauges =
        tryRequest(
            MetricsContract.QUERY_METRICS,
            new QueryMetrics(
                TIMEOUT_MILLIS, List.of(UNRECOVERABLE, CATALOG_FREE, COMMITS_BLOCKED)));
    var heal =
        checkSubsystem("heal", HealContract.STATUS)
            .compose(component ->
                gauges.map(
                    response -> component.withWarning(unrecoverableWarning(response.value()))));
    var gc = checkSubsystem("gc", GcContract.STATUS);
    var metrics = checkSubsystem("metrics", MetricsContract.STATUS);
    var journal = checkSubsystem("journal", JournalContract.STATUS).map(this::describeJournal);
    var trees = checkSubsystem("trees", TreeMaintenanceContract.STATUS);
    var database = tryRequest(DatabaseContract.GET_STATUS, new GetDatabaseStatus());
    var catalog =
        checkCritical(
                "catalog",
                CatalogOriginContract.GET_CLUSTER,
                new GetCluster(),
                _ -> ComponentHealth.healthy("catalog", env.clock().instant()))
            .compose(component ->
                Future.all(gauges, database)
                    .map(_ ->
                        component
                            .withWarning(
                                blockedCommitsWarning(
                                    gauges.result().value(), database.result().value()))
                            .withWarning(lowSpaceWarning(gauges.result().value()))));
    var files = tryRequest(OriginFileReadContract.LIST_FILE_ORIGINS, new ListFileOrigins());
    var unconfigured =
        tryRequest(
            CatalogDirectoryContract.LIST_UNCONFIGURED_ORIGINS, new ListUnconfiguredOrigins());
    var writeRejection = findWriteRejection();
    var origins =
        checkCritical(
                "origins",
                OriginContract.LIST_ORIGINS,
                new ListOrigins(),
                list -> ComponentHealth.origins(list.origins(), env.clock().instant()))
            .compose(
                shards -> files.map(fileOrigins -> shards.withFileOrigins(fileOrigins.value())))
            .compose(component ->
                Future.all(unconfigured, catalog)
                    .map(_ -> {
                      var found = unconfigured.result().value();
                      return found == null
                          ? component.withWarning(
                              unknownWarning("the list of unconfigured origins", catalog.result()))
                          : component.withUnconfiguredOrigins(found.origins());
                    }))
            .compose(component ->
                writeRejection
                    .map(reason -> component.withWarning(reason.value()))
                    .otherwise(_ ->
                        component.withWarning(
                            unknownWarning("whether the pool accepts writes", component))));
    var node = tryRequest(MemberContract.GET_NODE, new GetNode());
    var policies = tryRequest(RuntimeSettingsContract.GET_POLICIES, new GetPolicies());
    var survey = ServiceSurvey.listAll(env);
    var listedNodes = listMissingNodes();
    var missingNodes = listedNodes.otherwise(List.of());
    var services =
        checkServices(survey, missingNodes, policies)
            .compose(component ->
                catalog.map(source ->
                    component.withWarning(
                        listedNodes.failed()
                            ? unknownWarning("the list of nodes", source)
                            : null)));
    var verdict =
        env.bus().isClustered()
            ? tryRequest(ClusterContract.ASSESS_MACHINE_LOSS, new AssessMachineLoss())
            : Future.succeededFuture(new OptionalResponse<MachineLossVerdict>(null));
    return Future.all(
            List.of(
                scanner, heal, gc, metrics, journal, trees, catalog, origins, node, services,
                verdict))
        .map(_ ->
            new HealthSnapshot(
                Stream.of(
                        scanner.result(),
                        heal.result(),
                        gc.result(),
                        metrics.result(),
                        journal.result(),
                        trees.result(),
                        catalog.result(),
                        origins.result(),
                        services.result(),
                        ComponentHealth.cluster(verdict.result().value(), env.clock().instant()))
                    .filter(Objects::nonNull)
                    .filter(
                        component -> !isLeftOut(component, survey.result(), missingNodes.result()))
                    .toList(),
                node.result().value(),
                policies.result().value(),
                List.of(),
                verdict.result().value()));
  }

  /// Adds the database, the storage and optional hardware, for `/api/v1/health`. Never fails.
  public Future<HealthSnapshot> checkWithHardware() {
    var checked = check();
    var groups = tryRequest(MetricsContract.GET_SNAPSHOT, new GetSnapshot(List.of("scst")));
    var origins = tryRequest(OriginContract.LIST_ORIGINS, new ListOrigins());
    var database =
        checkCritical(
            "database",
            CatalogOriginContract.GET_CLUSTER,
            new GetCluster(),
            _ -> ComponentHealth.healthy("database", env.clock().instant()));
    return Future.all(checked, groups, origins, database)
        .map(_ -> {
          var now = env.clock().instant();
          var scst = ComponentHealth.hardware("scst", groups.result().value(), now);
          var basic = checked.result();
          var all = new ArrayList<>(basic.components());
          boolean blocked =
              all.stream()
                  .map(ComponentHealth::errorMessage)
                  .anyMatch(text -> text != null && text.contains(COMMITS_WAIT));
          all.add(database.result().withWarning(blocked ? COMMITS_WAIT : null));
          all.add(ComponentHealth.storage(origins.result().value(), now));
          // Only the metrics service examines the hardware.
          if (all.stream().anyMatch(component -> component.name().equals("metrics"))) {
            scst.ifPresent(all::add);
          }
          return new HealthSnapshot(
              all,
              basic.node(),
              basic.policies(),
              scst.isEmpty() ? List.of("scst") : List.of(),
              basic.verdict());
        });
  }

  /// Returns why the pool rejects all writes, if it does.
  private Future<OptionalResponse<String>> findWriteRejection() {
    var request = new PlacementRequest(1, List.of(), null, 0, 0, null, null, null);
    return env.bus()
        .request(OriginRegistryContract.EXPLAIN_PLACEMENT, request, TIMEOUT_MILLIS)
        .map(explanation -> new OptionalResponse<String>(explanation.rejectionReason()));
  }

  /// Reports a check that has failed, unless its source is down, which says more.
  private static @Nullable String unknownWarning(String subject, ComponentHealth source) {
    return source.condition() == ComponentHealth.Condition.UNHEALTHY
        ? null
        : subject + " is unknown";
  }

  /// Returns whether a component is silent because no node is configured to run it. That is only
  /// known if every node has listed its verticles.
  private static boolean isLeftOut(
      ComponentHealth component, List<ServiceState> survey, List<String> missingNodes) {
    var verticle = OPTIONAL_SERVICES.get(component.name());
    return verticle != null
        && component.condition() == ComponentHealth.Condition.UNKNOWN
        && missingNodes.isEmpty()
        && survey.stream()
            .noneMatch(service ->
                service.name().equals(verticle)
                    || (service.name().equals("member") && service.problem() != null));
  }

  private Future<ComponentHealth> checkServices(
      Future<List<ServiceState>> survey,
      Future<List<String>> missingNodes,
      Future<OptionalResponse<Policies>> policies) {
    return Future.all(survey, missingNodes, policies)
        .map(_ -> {
          var services = new ArrayList<>(survey.result());
          services.removeIf(service -> service.problem() == null);
          if (policies.result().value() == null) {
            services.add(new ServiceState(env.node(), "settings", "not responding"));
          }
          return ComponentHealth.services(services, missingNodes.result(), env.clock().instant());
        });
  }

  private Future<List<String>> listMissingNodes() {
    if (!env.bus().isClustered()) {
      return Future.succeededFuture(List.of());
    }
    return env.bus()
        .request(CatalogNodeContract.LIST_NODE_ROWS, new ListNodeRows(), TIMEOUT_MILLIS)
        .map(nodes ->
            nodes.rows().stream()
                // A row without an address is a former name of a node that ran alone.
                .filter(node -> node.address() != null)
                .map(NodeRow::name)
                .filter(
                    name -> !name.equals(env.node()) && !env.bus().reachablePeers().contains(name))
                .toList());
  }

  /// A journal that is moving degrades a cluster, but a load balancer must keep sending requests.
  private ComponentHealth describeJournal(ComponentHealth journal) {
    return env.bus().isClustered() && journal.condition() == ComponentHealth.Condition.UNKNOWN
        ? new ComponentHealth(
            journal.name(),
            RunState.FAILED,
            ComponentHealth.Condition.DEGRADED,
            journal.lastCheck(),
            "no reachable node runs the journal: PUTs do not need it and are journaled later;"
                + " deletes, multipart uploads and bucket changes wait")
        : journal.asCritical();
  }

  /// An idle healer does not imply health: it may have given up on some segments.
  private static @Nullable String unrecoverableWarning(@Nullable MetricValues metrics) {
    long segments = metricValue(metrics, UNRECOVERABLE, 0);
    return segments == 0
        ? null
        : "%d segments have lost more shards than can be rebuilt; run a scan to list the affected objects"
            .formatted(segments);
  }

  /// Reads still work, so the node stays ready. The gauge covers a survey that is slow because a
  /// host has vanished.
  private static @Nullable String blockedCommitsWarning(
      @Nullable MetricValues metrics, @Nullable DatabaseReport report) {
    var status = report == null ? null : report.status();
    boolean blocked =
        status == null
            ? metricValue(metrics, COMMITS_BLOCKED, 0) != 0
            : status.commits() == CommitMode.BLOCKED;
    return blocked ? COMMITS_WAIT : null;
  }

  private static @Nullable String lowSpaceWarning(@Nullable MetricValues metrics) {
    long free = metricValue(metrics, CATALOG_FREE, MIN_CATALOG_FREE_BYTES);
    return free >= MIN_CATALOG_FREE_BYTES
        ? null
        : "The catalog disk has only %d MB left; the database stops when it is full"
            .formatted(free / 1_000_000);
  }

  private static long metricValue(@Nullable MetricValues metrics, String name, long defaultValue) {
    return metrics == null
        ? defaultValue
        : metrics.metrics().stream()
            .filter(metric -> metric.name().equals(name))
            .mapToLong(metric -> (long) metric.value())
            .findFirst()
            .orElse(defaultValue);
  }

  private Future<ComponentHealth> checkSubsystem(
      String name, RpcMethod<SubsystemStatus.GetStatus, SubsystemStatus> call) {
    return env.bus()
        .request(call, new SubsystemStatus.GetStatus(), TIMEOUT_MILLIS)
        .map(subsystem -> ComponentHealth.of(name, subsystem))
        .otherwise(cause ->
            ComponentHealth.unresponsive(
                name, KintsugiException.from(cause), false, env.clock().instant()));
  }

  private <Q extends Record, A extends Record> Future<ComponentHealth> checkCritical(
      String name, RpcMethod<Q, A> call, Q request, Function<A, ComponentHealth> toHealth) {
    return env.bus()
        .request(call, request, TIMEOUT_MILLIS)
        .map(toHealth)
        .otherwise(cause ->
            ComponentHealth.unresponsive(
                name, KintsugiException.from(cause), true, env.clock().instant()));
  }

  private <Q extends Record, A extends Record> Future<OptionalResponse<A>> tryRequest(
      RpcMethod<Q, A> call, Q request) {
    return env.bus()
        .request(call, request, TIMEOUT_MILLIS)
        .map(response -> new OptionalResponse<A>(response))
        .otherwise(_ -> new OptionalResponse<A>(null));
  }
}
