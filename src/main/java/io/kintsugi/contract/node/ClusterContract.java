package io.kintsugi.contract.node;

import io.kintsugi.contract.catalog.CatalogNodeContract.NodeRow;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.node.DatabaseContract.DatabaseStatus;
import io.kintsugi.contract.node.MemberContract.ServiceState;
import io.kintsugi.contract.origin.DrainAction;
import io.kintsugi.contract.risk.AcceptedRisks;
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

  /// Exists only in a cluster. Responds at once, from observations of the last few seconds.
  public static final RpcMethod<AssessMachineLoss, MachineLossVerdict> ASSESS_MACHINE_LOSS =
      new RpcMethod<>(
              "member.call.assess-machine-loss.v1",
              AssessMachineLoss.class,
              MachineLossVerdict.class)
          .local();

  public record AssessMachineLoss() {}

  /// Whether the cluster survives the loss of any one machine. Ordered from best to worst.
  public enum Survival implements LabeledEnum {
    YES,
    UNKNOWN,
    NO
  }

  /// Something that needs attention, in full sentences. With [Survival#YES] it is a warning.
  public record RiskFinding(Survival survives, String reason, String remedy) {}

  /// The worst of the findings, which are sorted with the worst first.
  ///
  /// @param monitored whether the machines come from `cluster init`. The failover and the proxies
  ///   of other clusters are invisible, so their verdict is never [Survival#YES]
  public record MachineLossVerdict(
      Survival survives, List<RiskFinding> findings, boolean monitored) {
    public MachineLossVerdict {
      findings = List.copyOf(findings);
    }
  }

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
  public record DrainNode(String name, DrainAction action, AcceptedRisks accepted) {}

  /// Removes a stopped node and its disks. Fails with CONFLICT while the node is running, or if a
  /// disk still holds shards and that risk is not accepted. It can be repeated after a failure.
  public record RemoveNode(String name, AcceptedRisks accepted) {}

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
