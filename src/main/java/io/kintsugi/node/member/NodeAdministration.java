package io.kintsugi.node.member;

import io.kintsugi.common.health.ServiceSurvey;
import io.kintsugi.contract.catalog.CatalogNodeContract;
import io.kintsugi.contract.catalog.CatalogNodeContract.DropNode;
import io.kintsugi.contract.catalog.CatalogNodeContract.ListNodeRows;
import io.kintsugi.contract.catalog.CatalogNodeContract.NodeRow;
import io.kintsugi.contract.node.ClusterContract.DrainNode;
import io.kintsugi.contract.node.ClusterContract.ListNodes;
import io.kintsugi.contract.node.ClusterContract.NodeList;
import io.kintsugi.contract.node.ClusterContract.NodeRemoved;
import io.kintsugi.contract.node.ClusterContract.NodeState;
import io.kintsugi.contract.node.ClusterContract.NodeView;
import io.kintsugi.contract.node.ClusterContract.RemoveNode;
import io.kintsugi.contract.node.DatabaseContract;
import io.kintsugi.contract.node.DatabaseContract.CommitMode;
import io.kintsugi.contract.node.DatabaseContract.DatabaseReport;
import io.kintsugi.contract.node.DatabaseContract.DatabaseStatus;
import io.kintsugi.contract.node.DatabaseContract.GetDatabaseStatus;
import io.kintsugi.contract.node.MemberContract.ServiceState;
import io.kintsugi.contract.origin.DrainAction;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.Origins;
import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.contract.origin.OriginRegistryContract.CheckPoolChange;
import io.kintsugi.contract.origin.OriginRegistryContract.DrainOrigin;
import io.kintsugi.contract.origin.OriginRegistryContract.OriginRemoved;
import io.kintsugi.contract.origin.OriginRegistryContract.RemoveOrigin;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Lists nodes, and drains or removes one by applying the origin operation to each of its disks.
final class NodeAdministration {
  private static final Logger LOG = LoggerFactory.getLogger(NodeAdministration.class);

  private static final long REGISTER_TIMEOUT_MILLIS = 4_000;

  private final RuntimeEnvironment env;

  /// The registered nodes, for when the database does not respond.
  private List<NodeRow> lastRows = List.of();

  NodeAdministration(RuntimeEnvironment env) {
    this.env = env;
  }

  /// Also responds while the database is down, which is when its status matters most.
  Future<NodeList> list(ListNodes request) {
    var register = readRegister();
    var views = describe(register.otherwise(_ -> assumeLastRows()));
    var database =
        env.bus()
            .request(DatabaseContract.GET_STATUS, new GetDatabaseStatus())
            .otherwise(
                new DatabaseReport(
                    new DatabaseStatus(
                        CommitMode.UNKNOWN, "the catalog does not respond", List.of(), null),
                    null));
    return Future.all(views, database)
        .map(_ ->
            new NodeList(
                env.node(),
                env.bus().isClustered(),
                views.result(),
                register.failed(),
                database.result().status()));
  }

  /// Reads the registered nodes and remembers them.
  Future<List<NodeRow>> readRegister() {
    return env.bus()
        .request(CatalogNodeContract.LIST_NODE_ROWS, new ListNodeRows(), REGISTER_TIMEOUT_MILLIS)
        .map(response -> lastRows = response.rows());
  }

  /// Without the database, a node that does not answer is not known to be down.
  private List<NodeRow> assumeLastRows() {
    return lastRows.stream()
        .map(row ->
            new NodeRow(
                row.name(),
                row.address(),
                row.version(),
                row.started(),
                row.lastSeen(),
                /* live= */ true,
                List.of(),
                row.level(),
                row.certificateExpires()))
        .toList();
  }

  private Future<List<NodeView>> describe(Future<List<NodeRow>> rows) {
    var origins = listOrigins();
    var failed = ServiceSurvey.listFailed(env);
    return Future.all(rows, origins, failed)
        .map(_ ->
            rows.result().stream()
                .map(row -> toView(row, origins.result(), failed.result()))
                .toList());
  }

  private Future<List<OriginState>> listOrigins() {
    return env.bus().request(OriginContract.LIST_ORIGINS, new ListOrigins()).map(Origins::origins);
  }

  private NodeView toView(NodeRow row, List<OriginState> allOrigins, List<ServiceState> allFailed) {
    var failed = allFailed.stream().filter(service -> row.name().equals(service.node())).toList();
    var origins = allOrigins.stream().filter(origin -> row.name().equals(origin.node())).toList();
    return new NodeView(
        row,
        stateOf(row, failed),
        origins.stream().map(OriginState::id).toList(),
        (int) origins.stream().filter(OriginState::online).count(),
        (int) origins.stream().filter(NodeAdministration::isDraining).count(),
        failed);
  }

  private NodeState stateOf(NodeRow row, List<ServiceState> failed) {
    if (row.name().equals(env.node()) || env.bus().reachablePeers().contains(row.name())) {
      return failed.isEmpty() ? NodeState.UP : NodeState.DEGRADED;
    }
    return row.live() ? NodeState.UNREACHABLE : NodeState.DOWN;
  }

  private static boolean isDraining(OriginState origin) {
    return origin.flags().contains(OriginState.DRAINING);
  }

  private Future<NodeView> find(String name) {
    return describe(readRegister())
        .map(nodes ->
            nodes.stream()
                .filter(node -> node.row().name().equals(name))
                .findFirst()
                .orElseThrow(() ->
                    KintsugiException.notFound(
                        "Node " + name + " does not exist", FailureReason.NODE)));
  }

  private Future<List<OriginState>> listDisks(String node) {
    return listOrigins()
        .map(all -> all.stream().filter(origin -> node.equals(origin.attachedNode())).toList());
  }

  /// Skips disks to which the action does not apply, so that a partly applied one can be repeated.
  Future<NodeView> drain(DrainNode request) {
    boolean starting = request.action() == DrainAction.START;
    return find(request.name())
        .compose(_ -> listDisks(request.name()))
        .compose(disks ->
            starting ? requireDrainable(request, disks).map(disks) : Future.succeededFuture(disks))
        .compose(disks ->
            SequentialFutures.forEach(
                disks.stream().filter(disk -> isDraining(disk) != starting).toList(),
                disk ->
                    env.bus()
                        .request(
                            OriginRegistryContract.DRAIN_ORIGIN,
                            new DrainOrigin(disk.id(), request.action(), request.accepted()))
                        .mapEmpty()))
        .compose(_ -> find(request.name()));
  }

  /// Judges the disks together, so that a refusal does not leave some of them draining.
  private Future<?> requireDrainable(DrainNode request, List<OriginState> disks) {
    var ids = disks.stream().map(OriginState::id).toList();
    var action = "drain node " + request.name();
    return env.bus()
        .request(
            OriginRegistryContract.CHECK_POOL_CHANGE,
            new CheckPoolChange(action, List.of(), ids, List.of(), null, request.accepted()));
  }

  Future<NodeRemoved> remove(RemoveNode request) {
    var name = request.name();
    var removed = new ArrayList<OriginRemoved>();
    return find(name)
        .compose(node -> {
          if (node.state() != NodeState.DOWN) {
            throw KintsugiException.conflict(
                "Cannot remove node " + name + ": it is running. Drain and stop it first.",
                FailureReason.NODE);
          }
          return listDisks(name);
        })
        .compose(disks ->
            SequentialFutures.forEach(
                disks,
                disk ->
                    env.bus()
                        .request(
                            OriginRegistryContract.REMOVE_ORIGIN,
                            new RemoveOrigin(disk.id(), request.accepted()))
                        .onSuccess(removed::add)
                        .mapEmpty()))
        .compose(_ -> env.bus().request(CatalogNodeContract.DROP_NODE, new DropNode(name)))
        .map(_ -> {
          var origins = removed.stream().map(OriginRemoved::originId).toList();
          LOG.warn("Node removed node={} origins={}", name, origins);
          return new NodeRemoved(
              name, origins, removed.stream().mapToLong(OriginRemoved::segments).sum());
        });
  }
}
