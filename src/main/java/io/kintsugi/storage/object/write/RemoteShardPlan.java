package io.kintsugi.storage.object.write;

import io.kintsugi.contract.model.bucket.RemoteWriteMode;
import io.kintsugi.contract.origin.OriginContract.OriginRef;
import io.kintsugi.core.Pure;
import io.kintsugi.core.format.ErasureGeometry;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/// Decides what a segment write does with its shards on remote origins.
///
/// @param origins one per shard, in shard order
/// @param quorum the number of shards that must be durable before the commit
/// @param deferred the origins whose shard is uploaded after the commit
/// @param awaited the origins that the write waits for although they are slow
@Pure
public record RemoteShardPlan(
    List<OriginRef> origins, int quorum, Set<String> deferred, Set<String> awaited) {
  /// Treats remote origins like any other.
  static RemoteShardPlan undeferred(ErasureGeometry geometry, List<OriginRef> origins, int quorum) {
    return new RemoteShardPlan(origins.subList(0, geometry.n()), quorum, Set.of(), Set.of());
  }

  /// Defers as many remote shards as the mode and the placement groups of a cluster allow.
  ///
  /// @param minShards a part of the quorum that no mode lowers, or 0
  RemoteShardPlan defer(ErasureGeometry geometry, RemoteWriteMode mode, int minShards) {
    if (mode == RemoteWriteMode.WAIT) {
      return awaitRemote();
    }
    int spare = mode == RemoteWriteMode.DEFER_WITHOUT_SPARE ? 0 : 1;
    int required = Math.max(minShards, geometry.k() + spare);
    var skipped = new HashSet<String>();
    for (var id : remoteIds().reversed()) {
      if (geometry.n() - skipped.size() > required
          && GroupQuorum.of(geometry, quorum, origins)
              .isMetBy(other -> !other.equals(id) && !skipped.contains(other))) {
        skipped.add(id);
      }
    }
    return new RemoteShardPlan(
        origins, Math.min(quorum, geometry.n() - skipped.size()), skipped, Set.of());
  }

  /// Leaves the quorum as it is, so that the failure of a remote origin does not fail the write.
  RemoteShardPlan awaitRemote() {
    return new RemoteShardPlan(origins, quorum, Set.of(), Set.copyOf(remoteIds()));
  }

  private List<String> remoteIds() {
    return origins.stream()
        .filter(origin -> Boolean.TRUE.equals(origin.remote()))
        .map(OriginRef::originId)
        .toList();
  }
}
