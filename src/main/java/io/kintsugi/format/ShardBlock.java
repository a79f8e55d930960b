package io.kintsugi.format;

import java.nio.ByteBuffer;
import java.util.zip.CRC32C;

/// Encodes and verifies the blocks of a shard. A block is a 64-byte header that identifies its
/// write, shard and position, followed by the payload. One CRC32C covers both.
public final class ShardBlock {
  private static final int MAGIC = 0x4B54424B; // KTBK
  private static final int MAGIC_OFFSET = 4;
  private static final int NUMBER_OFFSET = 8;
  private static final int WRITE_ID_OFFSET = 16;
  private static final int INDEX_OFFSET = 32;
  private static final int K_OFFSET = 33;
  private static final int M_OFFSET = 34;
  private static final int PAYLOAD_LENGTH_OFFSET = 36;
  private static final int RESERVED_OFFSET = 40;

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
    BAD_RESERVED
  }

  /// Writes the block header at `offset`. The payload must already be at `offset + 64`.
  public static void encodeHeader(
      byte[] buffer,
      int offset,
      WriteId writeId,
      int index,
      int k,
      int m,
      long blockNumber,
      int payloadBytes) {
    var head = ByteBuffer.wrap(buffer, offset, StripeLayout.BLOCK_HEADER_BYTES);
    putFields(head, writeId, index, k, m, blockNumber, payloadBytes);
    head.putInt(
        offset,
        checksum(ByteBuffer.wrap(buffer, offset, StripeLayout.BLOCK_HEADER_BYTES + payloadBytes)));
  }

  /// Writes the header of a block whose payload is not available yet.
  ///
  /// @return the running checksum; update it with the payload and pass it to [#seal]
  public static CRC32C begin(byte[] block, ShardHeader header, int blockNumber) {
    int payloadBytes = header.layout().cellBytes(blockNumber);
    putFields(
        ByteBuffer.wrap(block),
        header.writeId(),
        header.index(),
        header.k(),
        header.m(),
        blockNumber,
        payloadBytes);
    var checksum = new CRC32C();
    checksum.update(block, MAGIC_OFFSET, StripeLayout.BLOCK_HEADER_BYTES - MAGIC_OFFSET);
    return checksum;
  }

  /// Stores the final checksum in a block started with [#begin].
  public static void seal(byte[] block, CRC32C checksum) {
    ByteBuffer.wrap(block).putInt((int) checksum.getValue());
  }

  private static void putFields(
      ByteBuffer head,
      WriteId writeId,
      int index,
      int k,
      int m,
      long blockNumber,
      int payloadBytes) {
    head.putInt(0).putInt(MAGIC).putLong(blockNumber);
    head.putLong(writeId.session()).putLong(writeId.counter());
    head.put((byte) index).put((byte) k).put((byte) m).put((byte) 0).putInt(payloadBytes);
    head.putLong(0).putLong(0).putLong(0);
  }

  /// Verifies a block's checksum and compares its header with the expected values.
  public static BlockStatus verify(
      byte[] buffer,
      int offset,
      int length,
      WriteId writeId,
      int index,
      int k,
      int m,
      long blockNumber,
      int payloadBytes) {
    var block = ByteBuffer.wrap(buffer, offset, length);
    return verify(block, writeId, index, k, m, blockNumber, payloadBytes);
  }

  /// Verifies the buffer's remaining bytes without changing its position.
  public static BlockStatus verify(
      ByteBuffer block,
      WriteId writeId,
      int index,
      int k,
      int m,
      long blockNumber,
      int payloadBytes) {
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
    if (head.getLong(WRITE_ID_OFFSET) != writeId.session()
        || head.getLong(WRITE_ID_OFFSET + Long.BYTES) != writeId.counter()) {
      return BlockStatus.WRONG_WRITE;
    }
    if (head.get(INDEX_OFFSET) != index) {
      return BlockStatus.WRONG_INDEX;
    }
    if (head.get(K_OFFSET) != k || head.get(M_OFFSET) != m) {
      return BlockStatus.WRONG_GEOMETRY;
    }
    if (head.getLong(NUMBER_OFFSET) != blockNumber) {
      return BlockStatus.WRONG_NUMBER;
    }
    if (head.getInt(PAYLOAD_LENGTH_OFFSET) != payloadBytes) {
      return BlockStatus.WRONG_LENGTH;
    }
    return isReservedZero(head) ? BlockStatus.GOOD : BlockStatus.BAD_RESERVED;
  }

  /// Verifies a block of the shard described by `header`.
  public static BlockStatus verify(
      byte[] buffer, int offset, int length, ShardHeader header, int blockNumber) {
    return verify(ByteBuffer.wrap(buffer, offset, length), header, blockNumber);
  }

  /// Verifies the buffer's remaining bytes without changing its position.
  public static BlockStatus verify(ByteBuffer block, ShardHeader header, int blockNumber) {
    int payload = header.layout().cellBytes(blockNumber);
    return verify(
        block, header.writeId(), header.index(), header.k(), header.m(), blockNumber, payload);
  }

  private static boolean isReservedZero(ByteBuffer head) {
    return head.get(M_OFFSET + 1) == 0
        && head.getLong(RESERVED_OFFSET) == 0
        && head.getLong(RESERVED_OFFSET + 8) == 0
        && head.getLong(RESERVED_OFFSET + 16) == 0;
  }

  private static int checksum(ByteBuffer block) {
    var checksum = new CRC32C();
    checksum.update(block.slice().position(MAGIC_OFFSET));
    return (int) checksum.getValue();
  }
}
