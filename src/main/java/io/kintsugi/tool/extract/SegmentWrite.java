package io.kintsugi.tool.extract;

import io.kintsugi.core.format.ErasureGeometry;
import io.kintsugi.core.format.ShardHeader;
import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.core.format.WriteId;
import java.util.Arrays;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;

/// One erasure-coded write of a segment, and the copies of its shards that the disks hold.
final class SegmentWrite {
  /// Bounds what one disk can make a read try. A disk holds more than one only after repairs.
  private static final int MAX_COPIES_PER_ORIGIN = 32;

  private final WriteId writeId;
  private final int ordinal;
  private final long sizeBytes;
  private final byte k;
  private final byte m;
  private final int footerBytes;
  private ShardCopy[] copies = new ShardCopy[0];
  private short lastOrigin;
  private byte copiesOnLastOrigin;

  /// Describes a write whose shards are yet to be found.
  ///
  /// @param ordinal the position of the segment in its version or part
  SegmentWrite(WriteId writeId, int ordinal, StripeLayout layout, int footerBytes) {
    this.writeId = writeId;
    this.ordinal = ordinal;
    sizeBytes = layout.segmentBytes();
    k = (byte) layout.geometry().k();
    m = (byte) layout.geometry().m();
    this.footerBytes = footerBytes;
  }

  WriteId writeId() {
    return writeId;
  }

  int ordinal() {
    return ordinal;
  }

  long sizeBytes() {
    return sizeBytes;
  }

  /// Returns the header of shard 0 according to the journal or a verified manifest.
  ShardHeader header() {
    return ShardHeader.of(
        writeId, 0, new StripeLayout(new ErasureGeometry(k, m), sizeBytes), footerBytes);
  }

  /// Adds a copy, unless its origin has supplied too many.
  ///
  /// @param origin the number of the origin; origins are scanned one after the other
  void addCopy(int origin, ShardCopy copy) {
    if (origin != lastOrigin) {
      lastOrigin = (short) origin;
      copiesOnLastOrigin = 0;
    }
    if (copy.index() < k + m && copiesOnLastOrigin < MAX_COPIES_PER_ORIGIN) {
      copiesOnLastOrigin++;
      copies = Arrays.copyOf(copies, copies.length + 1);
      copies[copies.length - 1] = copy;
    }
  }

  /// Returns the copies by index, so data shards come first.
  List<ShardCopy> copies() {
    return Stream.of(copies).sorted(Comparator.comparingInt(ShardCopy::index)).toList();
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
