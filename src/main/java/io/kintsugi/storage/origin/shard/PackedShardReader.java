package io.kintsugi.storage.origin.shard;

import io.kintsugi.core.format.PackRecord;
import io.kintsugi.core.format.ShardHeader;
import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import java.nio.ByteBuffer;

/// Presents a pack record as a standalone shard file by inserting the header padding that packs
/// omit. Never reads past the record.
///
/// @param offset the record's position in the pack
/// @param presentBytes the part of the record that exists; less than its size if the pack is
///   truncated
public record PackedShardReader(StorageDriver.ReadHandle pack, long offset, long presentBytes)
    implements StorageDriver.ReadHandle {
  /// Creates a reader limited to the pack's current size. Blocks.
  public static PackedShardReader of(StorageDriver.ReadHandle pack, long offset, long recordBytes)
      throws DriverException {
    long present = Math.clamp(pack.sizeBytes() - offset, 0, recordBytes);
    return new PackedShardReader(pack, offset, present);
  }

  @Override
  public long sizeBytes() {
    return PackRecord.fileBytes(presentBytes);
  }

  @Override
  public int read(ByteBuffer target, long position) throws DriverException {
    int start = target.position();
    int limit = target.limit();
    try {
      long cursor = position;
      while (cursor < sizeBytes() && target.position() < limit) {
        int length = (int) Math.min(regionEnd(cursor) - cursor, limit - target.position());
        target.limit(target.position() + length);
        if (readRegion(target, cursor) < length) {
          break;
        }
        cursor += length;
      }
    } finally {
      target.limit(limit);
    }
    return target.position() - start;
  }

  /// Returns the end of the region that contains the position: header, padding or body.
  private long regionEnd(long cursor) {
    if (cursor < ShardHeader.BYTES) {
      return Math.min(ShardHeader.BYTES, sizeBytes());
    }
    return cursor < StripeLayout.FILE_HEADER_BYTES ? StripeLayout.FILE_HEADER_BYTES : sizeBytes();
  }

  private int readRegion(ByteBuffer target, long cursor) throws DriverException {
    boolean inPadding = cursor >= ShardHeader.BYTES && cursor < StripeLayout.FILE_HEADER_BYTES;
    if (!inPadding) {
      return pack.read(target, offset + PackRecord.toRecordOffset(cursor));
    }
    int length = target.remaining();
    target.put(new byte[length]);
    return length;
  }

  @Override
  public void close() throws DriverException {
    pack.close();
  }
}
