package io.kintsugi.gateway.rest.support;

import io.kintsugi.common.placement.PoolTopology;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.model.bucket.RemoteWriteMode;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.core.Pure;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Explains what a bucket's layout and [RemoteWriteMode] mean for its writes in the present pool.
@Pure
public final class RemoteWriteAdvice {
  private RemoteWriteAdvice() {}

  /// Returns null unless the pool has both local and remote origins. Placement groups and the
  /// Replicated strategy have quorums of their own, for which there is no advice either.
  public static @Nullable String describe(Bucket bucket, List<OriginState> pool) {
    var origins =
        pool.stream()
            .filter(origin -> !origin.flags().contains(OriginState.DRAINING))
            .filter(origin -> !origin.flags().contains(OriginState.DISABLED))
            .toList();
    var remote = origins.stream().filter(OriginState::remote).map(OriginState::id).toList();
    long local =
        origins.stream().filter(o -> !o.remote()).map(OriginState::domain).distinct().count();
    if (remote.isEmpty()
        || local == 0
        || bucket.strategy() == PlacementStrategy.REPLICATED
        || PoolTopology.of(pool).hasGroups()) {
      return null;
    }
    var names = String.join(", ", remote);
    var layout = bucket.layout();
    var mode = bucket.remoteWritePolicy().mode();
    if (layout.m() <= 1 && local >= layout.shards()) {
      return "Layout %s fits the local origins, which are preferred to %s."
          .formatted(layout, names);
    }
    if (mode == RemoteWriteMode.WAIT) {
      return "Writes wait for their shards on %s.".formatted(names);
    }
    if (local > layout.k()) {
      return ("Writes are acknowledged once they have a spare shard on local origins. Shards for %s"
              + " are uploaded afterwards.")
          .formatted(names);
    }
    if (local < layout.k() || layout.m() == 0) {
      return "Writes wait for %s, because layout %s needs more than the local origins."
          .formatted(names, layout);
    }
    if (mode == RemoteWriteMode.DEFER_WITHOUT_SPARE) {
      return ("Writes are acknowledged WITHOUT a spare shard. Until its shard is on %s, a new object"
              + " is lost if one local origin fails.")
          .formatted(names);
    }
    return ("Writes wait for %s, because layout %s leaves no spare shard on local origins. To write"
            + " at local speed, add a local origin%s, or set remote writes to defer-without-spare"
            + " and accept that a failed disk loses what is not uploaded yet.")
        .formatted(
            names,
            layout,
            local > 1 ? ", use layout %d+%d".formatted(local - 1, layout.m() + 1) : "");
  }
}
