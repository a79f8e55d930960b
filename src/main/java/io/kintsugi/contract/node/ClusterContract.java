package io.kintsugi.contract.node;

import io.kintsugi.contract.catalog.CatalogNodeContract.NodeRow;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.node.DatabaseContract.DatabaseStatus;
import io.kintsugi.contract.node.MemberContract.ServiceState;
import io.kintsugi.contract.origin.DrainAction;
import io.kintsugi.core.bus.RpcMethod;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Bus API for administering the nodes of a cluster. An unknown node fails with NOT_FOUND.
public final class ClusterContract {
  public static final RpcMethod<ListNodes, NodeList> LIST_NODES =
      new RpcMethod<>("member.call.list-nodes.v1", ListNodes.class, NodeList.class);
  public static final RpcMethod<DrainNode, NodeView> DRAIN_NODE =
      new RpcMethod<>("member.call.drain-node.v1", DrainNode.class, NodeView.class, 90_000);
  public static final RpcMethod<RemoveNode, NodeRemoved> REMOVE_NODE =
      new RpcMethod<>("member.call.remove-node.v1", RemoveNode.class, NodeRemoved.class, 300_000);

  public enum NodeState implements LabeledEnum {
    UP,
    /// Answers, but one of its services does not work.
    DEGRADED,
    /// Renews its registration in the database, but does not answer the reporting node.
    UNREACHABLE,
    DOWN
  }

  public record ListNodes() {}

  /// A node and the shard origins that it hosts.
  ///
  /// @param originsUp how many of the origins are online
  /// @param originsDraining how many of the origins are being drained or have been
  public record NodeView(
      NodeRow row,
      NodeState state,
      List<String> origins,
      int originsUp,
      int originsDraining,
      List<ServiceState> failedServices) {
    public NodeView {
      origins = List.copyOf(origins);
      failedServices = List.copyOf(failedServices);
    }
  }

  /// The nodes as seen by the node named `self`.
  ///
  /// @param stale whether the register of nodes could not be read. The list then has the nodes that
  ///   were registered last, without their leases
  /// @param database null for the embedded database
  public record NodeList(
      String self,
      boolean clustered,
      List<NodeView> nodes,
      @Nullable Boolean stale,
      @Nullable DatabaseStatus database) {
    public NodeList {
      nodes = List.copyOf(nodes);
    }
  }

  /// Applies a drain action to every disk of a node. Shared origins move to another node instead.
  public record DrainNode(String name, DrainAction action) {}

  /// Removes a stopped node and its disks. Fails with CONFLICT while the node is running, or if a
  /// disk still holds shards and `force` is not set. It can be repeated after a failure.
  public record RemoveNode(String name, boolean force) {}

  /// The result of [RemoveNode].
  ///
  /// @param shardsLost the number of shards that were on the removed origins
  public record NodeRemoved(String name, List<String> origins, long shardsLost) {
    public NodeRemoved {
      origins = List.copyOf(origins);
    }
  }

  private ClusterContract() {}
}
