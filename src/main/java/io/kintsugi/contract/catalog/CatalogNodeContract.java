package io.kintsugi.contract.catalog;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.bus.RpcMethod;
import java.lang.module.ModuleDescriptor.Version;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Catalog RPCs for the register of nodes. They are idempotent. Renewing and listing work while the
/// catalog is fenced.
public final class CatalogNodeContract {
  /// A node that has not renewed its registration for this long is no longer live.
  public static final int NODE_EXPIRY_SECONDS = 10;

  /// The same limit for an idle node that owns its database.
  public static final int IDLE_NODE_EXPIRY_SECONDS = 120;

  public static final RpcMethod<RenewNode, EmptyResponse> RENEW_NODE =
      new RpcMethod<>("catalog.call.renew-node.v1", RenewNode.class, EmptyResponse.class, 2_000)
          .local();
  public static final RpcMethod<ListNodeRows, NodeRows> LIST_NODE_ROWS =
      new RpcMethod<>("catalog.call.list-node-rows.v1", ListNodeRows.class, NodeRows.class);
  public static final RpcMethod<DropNode, EmptyResponse> DROP_NODE =
      new RpcMethod<>("catalog.call.drop-node.v1", DropNode.class, EmptyResponse.class, 30_000);

  /// Journals the nodes of a cluster and their disks, and lists again those that a rebuilt database
  /// knows only from the journal.
  public static final RpcMethod<RecordNodes, EmptyResponse> RECORD_NODES =
      new RpcMethod<>("catalog.call.record-nodes.v1", RecordNodes.class, EmptyResponse.class);

  public record RecordNodes() {}

  /// Renews a registration. Fails with CONFLICT if the node was removed or a later process has
  /// registered under its name.
  ///
  /// @param running false when the node is stopping
  /// @param idle true to stay live for [#IDLE_NODE_EXPIRY_SECONDS]
  public record RenewNode(String name, long generation, boolean running, @Nullable Boolean idle) {}

  public record ListNodeRows() {}

  /// A registered node.
  ///
  /// @param address the cluster address, or null for a single node
  /// @param live whether the node is running and has renewed its registration in time
  /// @param leases the names of the leases that it holds
  /// @param level the compatibility level of its build; null if only the journal knows the node
  /// @param certificateExpires when its bus certificate expires, if it has one and has said so
  public record NodeRow(
      String name,
      @Nullable String address,
      String version,
      Instant started,
      Instant lastSeen,
      boolean live,
      List<String> leases,
      @Nullable Integer level,
      @Nullable Instant certificateExpires) {
    public NodeRow {
      leases = List.copyOf(leases);
    }

    /// Returns whether this node runs an older build than `other`, or did when it stopped.
    public boolean isOlderThan(NodeRow other) {
      if (level != null && other.level != null && !level.equals(other.level)) {
        return level < other.level;
      }
      return Version.parse(version).compareTo(Version.parse(other.version)) < 0;
    }
  }

  public record NodeRows(List<NodeRow> rows) {
    public NodeRows {
      rows = List.copyOf(rows);
    }
  }

  /// Deletes a node's registration. Fails with CONFLICT while the node is live.
  public record DropNode(String name) {}

  private CatalogNodeContract() {}
}
