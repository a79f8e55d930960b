package io.kintsugi.contract.tree;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.bus.RpcMethod;
import java.util.List;

/// Catalog RPCs for removals that the next owner of a shared origin cannot stop.
public final class CatalogUnfencedRemovalContract {
  /// Fails with UNAVAILABLE unless the node owns the origin. Every later owner sees the removal.
  public static final RpcMethod<UnfencedRemoval, EmptyResponse> BEGIN_UNFENCED_REMOVAL =
      new RpcMethod<>(
          "catalog.call.begin-unfenced-removal.v1", UnfencedRemoval.class, EmptyResponse.class);

  /// Idempotent.
  public static final RpcMethod<UnfencedRemoval, EmptyResponse> END_UNFENCED_REMOVAL =
      new RpcMethod<>(
          "catalog.call.end-unfenced-removal.v1", UnfencedRemoval.class, EmptyResponse.class);

  /// Omits the removals of nodes that have since been restarted or removed.
  public static final RpcMethod<ListUnfencedRemovals, UnfencedRemovals> LIST_UNFENCED_REMOVALS =
      new RpcMethod<>(
          "catalog.call.list-unfenced-removals.v1",
          ListUnfencedRemovals.class,
          UnfencedRemovals.class);

  /// A removal that has begun.
  ///
  /// @param path folded, so that it stands for all names that the share may confuse
  public record UnfencedRemoval(String id, String originId, String path, String node) {}

  public record ListUnfencedRemovals(String originId) {}

  public record UnfencedRemovals(List<UnfencedRemoval> removals) {
    public UnfencedRemovals {
      removals = List.copyOf(removals);
    }
  }

  private CatalogUnfencedRemovalContract() {}
}
