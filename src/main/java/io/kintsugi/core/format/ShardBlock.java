package io.kintsugi.core.format;

import io.kintsugi.core.format.ClusterKey.Purpose;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.util.Arrays;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/// Encodes and verifies the blocks of a shard. A block is a 64-byte header that identifies its
/// write, shard and position, followed by the payload.
///
/// A CRC32C over both detects accidental damage. The header ends in a tag that an origin cannot
/// compute: HMAC-SHA-256 of the header fields and the payload, truncated to 192 bits. The tag is
/// deterministic, so a heal reproduces the original bytes.
public final class ShardBlock {
  private static final int MAGIC = 0x4B54424B; // KTBK
  private static final int MAGIC_OFFSET = 4;
  private static final int NUMBER_OFFSET = 8;
  private static final int WRITE_ID_OFFSET = 16;
  private static final int INDEX_OFFSET = 32;
  private static final int K_OFFSET = 33;
  private static final int M_OFFSET = 34;
  private static final int PAYLOAD_LENGTH_OFFSET = 36;
  private static final int TAG_OFFSET = 40;
  private static final int TAG_BYTES = 24;

  private ShardBlock() {}

  /// The result of verifying a block. Only [#GOOD] blocks may be served.
  public enum BlockStatus {
    GOOD,
    BAD_MAGIC,
    BAD_CHECKSUM,
    WRONG_LENGTH,
    WRONG_WRITE,
    WRONG_INDEX,
    WRONG_GEOMETRY,
    WRONG_NUMBER,
    BAD_RESERVED,
    /// The checksum matches, but the block is not the one that was written.
    NOT_AUTHENTIC
  }

  /// Writes the block header at `offset`. The payload must already be at `offset + 64`, and must be
  /// authentic, because the tag vouches for it.
  public static void encodeHeader(
      byte[] buffer, int offset, ShardHeader header, int blockNumber, ClusterKey key) {
    int payloadBytes = header.layout().cellBytes(blockNumber);
    var block =
        ByteBuffer.wrap(buffer, offset, StripeLayout.BLOCK_HEADER_BYTES + payloadBytes).slice();
    block.putInt(0).putInt(MAGIC).putLong(blockNumber);
    block.putLong(header.writeId().session()).putLong(header.writeId().counter());
    block.put((byte) header.index()).put((byte) header.k()).put((byte) header.m()).put((byte) 0);
    block.putInt(payloadBytes).rewind();
    block.put(TAG_OFFSET, tag(block, key));
    block.putInt(0, checksum(block));
  }

  /// Verifies the buffer's remaining bytes, including the tag, without changing its position.
  public static BlockStatus verify(
      ByteBuffer block, ShardHeader header, int blockNumber, ClusterKey key) {
    var status = verifyChecksum(block, header, blockNumber);
    if (status != BlockStatus.GOOD) {
      return status;
    }
    var bytes = block.slice();
    var stored = new byte[TAG_BYTES];
    bytes.get(TAG_OFFSET, stored);
    return MessageDigest.isEqual(tag(bytes, key), stored) ? status : BlockStatus.NOT_AUTHENTIC;
  }

  /// Verifies the checksum and the header fields, but not the tag. This detects a forgery only
  /// together with the shard's SHA-256.
  public static BlockStatus verifyChecksum(ByteBuffer block, ShardHeader header, int blockNumber) {
    int payloadBytes = header.layout().cellBytes(blockNumber);
    if (block.remaining() != StripeLayout.BLOCK_HEADER_BYTES + payloadBytes) {
      return BlockStatus.WRONG_LENGTH;
    }
    var head = block.slice();
    if (head.getInt(MAGIC_OFFSET) != MAGIC) {
      return BlockStatus.BAD_MAGIC;
    }
    if (head.getInt(0) != checksum(block)) {
      return BlockStatus.BAD_CHECKSUM;
    }
    if (head.getLong(WRITE_ID_OFFSET) != header.writeId().session()
        || head.getLong(WRITE_ID_OFFSET + Long.BYTES) != header.writeId().counter()) {
      return BlockStatus.WRONG_WRITE;
    }
    if (head.get(INDEX_OFFSET) != header.index()) {
      return BlockStatus.WRONG_INDEX;
    }
    if (head.get(K_OFFSET) != header.k() || head.get(M_OFFSET) != header.m()) {
      return BlockStatus.WRONG_GEOMETRY;
    }
    if (head.getLong(NUMBER_OFFSET) != blockNumber) {
      return BlockStatus.WRONG_NUMBER;
    }
    if (head.getInt(PAYLOAD_LENGTH_OFFSET) != payloadBytes) {
      return BlockStatus.WRONG_LENGTH;
    }
    return head.get(M_OFFSET + 1) == 0 ? BlockStatus.GOOD : BlockStatus.BAD_RESERVED;
  }

  /// The shard that a block claims to belong to.
  public record Owner(WriteId writeId, int index) {}

  /// Identifies a shard whose header is damaged. Returns null unless the header of a block with
  /// number 0 is at `offset`. Nothing is verified.
  public static @Nullable Owner ownerOfFirstBlock(byte[] source, int offset) {
    var bytes = ByteBuffer.wrap(source);
    return source.length - offset >= StripeLayout.BLOCK_HEADER_BYTES
            && bytes.getInt(offset + MAGIC_OFFSET) == MAGIC
            && bytes.getLong(offset + NUMBER_OFFSET) == 0
        ? new Owner(
            WriteId.read(source, offset + WRITE_ID_OFFSET),
            Byte.toUnsignedInt(source[offset + INDEX_OFFSET]))
        : null;
  }

  /// @param block starts at index 0
  private static byte[] tag(ByteBuffer block, ClusterKey key) {
    var mac = key.newMac(Purpose.BLOCK);
    mac.update(block.slice(MAGIC_OFFSET, TAG_OFFSET - MAGIC_OFFSET));
    mac.update(block.duplicate().position(StripeLayout.BLOCK_HEADER_BYTES));
    return Arrays.copyOf(mac.doFinal(), TAG_BYTES);
  }

  private static int checksum(ByteBuffer block) {
    var checksum = new CRC32C();
    checksum.update(block.slice().position(MAGIC_OFFSET));
    return (int) checksum.getValue();
  }
}
