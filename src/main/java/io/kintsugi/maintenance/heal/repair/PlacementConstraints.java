package io.kintsugi.maintenance.heal.repair;

import io.kintsugi.common.placement.PlacementHash;
import io.kintsugi.contract.catalog.CatalogHealContract.HealTask;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.core.Pure;
import io.kintsugi.core.format.ErasureGeometry;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.core.format.ShardFooter;
import io.kintsugi.core.format.WriteId;
import org.jspecify.annotations.Nullable;

/// Placement parameters that make rebuilt shards follow the same rules as the original write.
///
/// @param strategy the bucket's strategy, or null for the pool default
/// @param spread the key hash under ConsistentHash, otherwise the write counter
/// @param sizeBytes the size that the strategy considers, or null for the shard size
@Pure
public record PlacementConstraints(
    @Nullable PlacementStrategy strategy, long spread, @Nullable Long sizeBytes) {

  /// Returns whether the placement depends on the object's key, which only the footer holds.
  static boolean needsFooter(HealTask task) {
    return task.strategy() == PlacementStrategy.CONSISTENT_HASH;
  }

  /// Returns the constraints of a task that [needs no footer][#needsFooter].
  static PlacementConstraints forTask(HealTask task) {
    return withSpread(task, writeCounter(task));
  }

  /// @param footer the segment's committed footer
  static PlacementConstraints forTask(HealTask task, byte[] footer, KeyRing keys) {
    return needsFooter(task)
        ? withSpread(task, hashObjectKey(footer, keys, writeCounter(task)))
        : forTask(task);
  }

  private static long writeCounter(HealTask task) {
    return WriteId.parse(task.segment().writeId()).placementSeed();
  }

  private static PlacementConstraints withSpread(HealTask task, long spread) {
    var segment = task.segment();
    boolean small =
        segment.layout().k() == 1 && segment.sizeBytes() <= ErasureGeometry.SMALL_SEGMENT_BYTES;
    return new PlacementConstraints(task.strategy(), spread, small ? 0L : null);
  }

  /// Completing a multipart upload renumbers its segments, so the original number must come from
  /// the manifest.
  private static long hashObjectKey(byte[] footer, KeyRing keys, long fallback) {
    if (!(ShardFooter.decode(footer, keys) instanceof ShardFooter.Decoded.Ok(var manifest))) {
      return fallback;
    }
    return PlacementHash.of(manifest.draft());
  }
}
