package io.kintsugi.testing;

import io.kintsugi.core.format.ShardHeader;
import io.kintsugi.core.format.StripeLayout;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.zip.CRC32C;

/// Changes shards as a hostile origin can: with valid checksums, but without the cluster key.
public final class BlockForgery {
  private BlockForgery() {}

  /// Flips a bit in the first payload byte of the block at `offset`.
  public static void forgePayload(byte[] file, int offset) {
    file[offset + StripeLayout.BLOCK_HEADER_BYTES] ^= 1;
    updateChecksum(file, offset);
  }

  /// Zeroes the tag of the block at `offset`.
  public static void stripTag(byte[] file, int offset) {
    Arrays.fill(file, offset + 40, offset + StripeLayout.BLOCK_HEADER_BYTES, (byte) 0);
    updateChecksum(file, offset);
  }

  /// Changes the format in the header of a shard file.
  public static void setFormat(byte[] file, int format) {
    var checksum = new CRC32C();
    ByteBuffer.wrap(file).putShort(8, (short) format);
    checksum.update(file, 0, ShardHeader.BYTES - 4);
    ByteBuffer.wrap(file).putInt(ShardHeader.BYTES - 4, (int) checksum.getValue());
  }

  public static void updateChecksum(byte[] file, int offset) {
    var bytes = ByteBuffer.wrap(file);
    var checksum = new CRC32C();
    checksum.update(
        file, offset + 4, StripeLayout.BLOCK_HEADER_BYTES - 4 + bytes.getInt(offset + 36));
    bytes.putInt(offset, (int) checksum.getValue());
  }
}
