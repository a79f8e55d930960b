package io.kintsugi.common.health;

import io.kintsugi.contract.catalog.CatalogNodeContract;
import io.kintsugi.contract.catalog.CatalogNodeContract.ListNodeRows;
import io.kintsugi.contract.catalog.CatalogNodeContract.NodeRow;
import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOriginContract.GetCluster;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.contract.node.MemberContract;
import io.kintsugi.contract.node.MemberContract.GetNode;
import io.kintsugi.contract.node.MemberContract.NodeInfo;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.Origins;
import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.contract.origin.OriginFileReadContract.ListFileOrigins;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Tells whether the node can serve object requests, and if not, why.
///
/// Stopping and a fence take effect at once. Any other problem may be a short interruption that all
/// nodes share, so a node that was ready a moment ago stays ready. The journal is ignored, or all
/// nodes would be unready while it moves. Anyone may call the probe, so a reason names no origin,
/// node or path.
public final class ReadinessCheck {
  /// The state of the node.
  ///
  /// @param reason null if the node is ready
  public record Readiness(String status, @Nullable String reason) {
    static final Readiness READY = new Readiness("ready", null);

    public boolean isReady() {
      return reason == null;
    }
  }

  private static final long TIMEOUT_MILLIS = 2_000;
  private static final Duration GRACE_PERIOD = Duration.ofSeconds(5);

  private final RuntimeEnvironment env;
  private long graceEndNanos;

  public ReadinessCheck(RuntimeEnvironment env) {
    this.env = env;
    graceEndNanos = env.nanos();
  }

  public Future<Readiness> check() {
    var bus = env.bus();
    var node = bus.request(MemberContract.GET_NODE, new GetNode(), TIMEOUT_MILLIS);
    var cluster = bus.request(CatalogOriginContract.GET_CLUSTER, new GetCluster(), TIMEOUT_MILLIS);
    var shards = bus.request(OriginContract.LIST_ORIGINS, new ListOrigins(), TIMEOUT_MILLIS);
    var files =
        bus.request(
            OriginFileReadContract.LIST_FILE_ORIGINS, new ListFileOrigins(), TIMEOUT_MILLIS);
    var majority = reachesMajority();
    return Future.join(node, cluster, shards, files, majority)
        .otherwiseEmpty()
        .map(_ -> {
          if (node.succeeded() && node.result().stopping()) {
            return unready("stopping", "the node is finishing its requests");
          }
          if (node.failed()) {
            return unreadyAfterGrace("starting", "the node does not report its state");
          }
          if (!node.result().ready()) {
            return unready("starting", "not all services have started");
          }
          var fenceCode = cluster.succeeded() ? cluster.result().fenceCode() : null;
          if (fenceCode != null) {
            return unready("fenced", describeFence(fenceCode));
          }
          if (cluster.failed() || majority.failed()) {
            return unreadyAfterGrace("unavailable", "the database does not respond");
          }
          if (!majority.result()) {
            return unreadyAfterGrace("unavailable", "fewer than half of the nodes are reachable");
          }
          if (hasProblem(node.result(), "access")) {
            return unready(
                "starting", "the declared set-up is not applied; run 'kintsugi system health'");
          }
          if (!isAnyOnline(shards) && !isAnyOnline(files)) {
            return unreadyAfterGrace("unavailable", "no origin is usable");
          }
          if (hasProblem(node.result(), "origin")) {
            return unready(
                "unavailable", "the node cannot use one of its disks; run 'kintsugi nodes'");
          }
          if (shards.succeeded() && lacksAllDisks(shards.result().origins())) {
            return unreadyAfterGrace(
                "unavailable", "none of the node's disks is in use; run 'kintsugi origins'");
          }
          graceEndNanos = env.nanos() + GRACE_PERIOD.toNanos();
          return Readiness.READY;
        });
  }

  private static String describeFence(String code) {
    return code.equals(FenceCode.UNFOUNDED.label())
        ? "the catalog is unfounded; for a new store, run 'kintsugi cluster found'"
        : "the catalog is fenced (" + code + "); run 'kintsugi system catalog' for details";
  }

  private static boolean isAnyOnline(Future<Origins> list) {
    return list.succeeded() && list.result().origins().stream().anyMatch(OriginState::online);
  }

  private static boolean hasProblem(NodeInfo node, String name) {
    return node.verticles().stream()
        .anyMatch(verticle -> verticle.name().equals(name) && verticle.problem() != null);
  }

  /// Applies only where other nodes can take the requests.
  private boolean lacksAllDisks(List<OriginState> origins) {
    var disks =
        origins.stream()
            .filter(origin -> env.node().equals(origin.attachedNode()))
            .filter(origin -> !origin.flags().contains(OriginState.DISABLED))
            .toList();
    return !disks.isEmpty()
        && disks.stream().noneMatch(OriginState::owned)
        && origins.stream()
            .anyMatch(origin -> origin.node() != null && !env.node().equals(origin.node()));
  }

  private Future<Boolean> reachesMajority() {
    if (!env.bus().isClustered()) {
      return Future.succeededFuture(true);
    }
    return env.bus()
        .request(CatalogNodeContract.LIST_NODE_ROWS, new ListNodeRows(), TIMEOUT_MILLIS)
        .map(nodes ->
            2L * (env.bus().reachablePeers().size() + 1)
                >= nodes.rows().stream().filter(NodeRow::live).count());
  }

  private Readiness unreadyAfterGrace(String status, String reason) {
    return env.nanos() - graceEndNanos < 0 ? Readiness.READY : unready(status, reason);
  }

  private Readiness unready(String status, String reason) {
    graceEndNanos = env.nanos();
    return new Readiness(status, reason);
  }
}
