package io.kintsugi.heal.repair;

import io.kintsugi.common.PlacementHash;
import io.kintsugi.contract.catalog.CatalogHealContract.HealTask;
import io.kintsugi.core.Pure;
import io.kintsugi.format.ErasureGeometry;
import io.kintsugi.format.KeyRing;
import io.kintsugi.format.ShardFooter;
import io.kintsugi.format.WriteId;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// How what a segment lacks is placed: as its bucket says, just as if it were written.
///
/// @param strategy of the bucket; empty: that of the pool
/// @param spread that of its key where the key says where it lies, else a number of its own
/// @param sizeBytes what the strategy goes by; null: what a shard takes
@Pure
public record PlacementConstraints(String strategy, long spread, @Nullable Long sizeBytes) {
  public static final String REPLICATED = "Replicated";
  private static final String BY_KEY = "ConsistentHash";

  /// @param footer of the segment, as it was committed
  static PlacementConstraints of(HealTask task, byte[] footer, KeyRing keys) {
    var segment = task.segment();
    var strategy = Objects.requireNonNullElse(task.strategy(), "");
    long own = WriteId.parse(segment.writeId()).counter();
    boolean small =
        segment.layout().k() == 1 && segment.sizeBytes() <= ErasureGeometry.SMALL_SEGMENT_BYTES;
    return new PlacementConstraints(
        strategy, strategy.equals(BY_KEY) ? ofKey(footer, keys, own) : own, small ? 0L : null);
  }

  /// A completed upload counts its pieces anew; only the manifest tells which number one was
  /// written with.
  private static long ofKey(byte[] footer, KeyRing keys, long otherwise) {
    if (!(ShardFooter.decode(footer, keys) instanceof ShardFooter.Decoded.Ok(var manifest))) {
      return otherwise;
    }
    var draft = manifest.draft();
    var upload = draft.upload();
    int number = draft.segment().ordinal() + (upload == null ? 0 : upload.part());
    return PlacementHash.of(draft.bucket(), draft.key(), number);
  }
}
