package io.kintsugi.tool.extract;

import com.fasterxml.jackson.annotation.JsonFormat;
import io.kintsugi.core.format.ErasureGeometry;
import io.kintsugi.core.format.ShardHeader;
import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.core.format.WriteId;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;

/// One erasure-coded write of a segment, and the copies of its shards that the disks hold.
///
/// @param ordinal the position of the segment in its version or part
/// @param copies by index, so data shards come first
@JsonFormat(shape = JsonFormat.Shape.ARRAY)
record SegmentWrite(
    WriteId writeId,
    int ordinal,
    long sizeBytes,
    int k,
    int m,
    int footerBytes,
    List<ShardCopy> copies) {
  /// Bounds what one disk can make a read try. A disk holds more than one only after repairs.
  private static final int MAX_COPIES_PER_ORIGIN = 32;

  /// Describes a write whose shards are yet to be found.
  static SegmentWrite of(WriteId writeId, int ordinal, StripeLayout layout, int footerBytes) {
    var code = layout.geometry();
    return new SegmentWrite(
        writeId, ordinal, layout.segmentBytes(), code.k(), code.m(), footerBytes, List.of());
  }

  /// Returns the header of shard 0 according to the journal or a verified manifest.
  ShardHeader header() {
    return ShardHeader.of(
        writeId, 0, new StripeLayout(new ErasureGeometry(k, m), sizeBytes), footerBytes);
  }

  /// Adds a copy, unless its origin has supplied too many.
  SegmentWrite withCopy(ShardCopy copy) {
    long onOrigin = copies.stream().filter(other -> other.origin() == copy.origin()).count();
    if (copy.index() >= k + m || onOrigin >= MAX_COPIES_PER_ORIGIN) {
      return this;
    }
    var all = new ArrayList<>(copies);
    all.add(copy);
    all.sort(Comparator.comparingInt(ShardCopy::index));
    return new SegmentWrite(writeId, ordinal, sizeBytes, k, m, footerBytes, all);
  }

  /// Returns how many more shards were found than a read needs; negative if too few.
  int spareShards() {
    int indexes = 0;
    for (var copy : copies) {
      indexes |= 1 << copy.index();
    }
    return Integer.bitCount(indexes) - k;
  }
}
