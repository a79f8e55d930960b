package io.kintsugi.format;

import java.nio.ByteBuffer;
import java.util.zip.CRC32C;

/// Encodes and verifies the blocks of a shard. A block is a 64-byte header that identifies its
/// write, shard and position, followed by the payload. One CRC32C covers both.
public final class ShardBlock {
  private static final int MAGIC = 0x4B54424B; // KTBK
  private static final int MAGIC_AT = 4;
  private static final int NUMBER_AT = 8;
  private static final int WRITE_ID_AT = 16;
  private static final int INDEX_AT = 32;
  private static final int K_AT = 33;
  private static final int M_AT = 34;
  private static final int PAYLOAD_BYTES_AT = 36;
  private static final int UNNAMED_AT = 40;

  private ShardBlock() {}

  /// The result of verifying a block. Only [#GOOD] blocks may be served.
  public enum Verdict {
    GOOD,
    BAD_MAGIC,
    BAD_CHECKSUM,
    WRONG_LENGTH,
    WRONG_WRITE,
    WRONG_INDEX,
    WRONG_GEOMETRY,
    WRONG_NUMBER,
    BAD_UNNAMED
  }

  /// Writes the block header at `offset`. The payload must already be at `offset + 64`.
  public static void encodeHead(
      byte[] buffer,
      int offset,
      WriteId writeId,
      int index,
      int k,
      int m,
      long blockNumber,
      int payloadBytes) {
    var head = ByteBuffer.wrap(buffer, offset, StripeLayout.HEAD_BYTES);
    putFields(head, writeId, index, k, m, blockNumber, payloadBytes);
    head.putInt(
        offset, checksum(ByteBuffer.wrap(buffer, offset, StripeLayout.HEAD_BYTES + payloadBytes)));
  }

  /// Writes the header of a block whose payload is not available yet.
  ///
  /// @return the running checksum; update it with the payload and pass it to [#seal]
  public static CRC32C begin(byte[] block, ShardHeader header, int blockNumber) {
    int payloadBytes = header.striping().cellBytes(blockNumber);
    putFields(
        ByteBuffer.wrap(block),
        header.writeId(),
        header.index(),
        header.k(),
        header.m(),
        blockNumber,
        payloadBytes);
    var sum = new CRC32C();
    sum.update(block, MAGIC_AT, StripeLayout.HEAD_BYTES - MAGIC_AT);
    return sum;
  }

  /// Stores the final checksum in a block started with [#begin].
  public static void seal(byte[] block, CRC32C sum) {
    ByteBuffer.wrap(block).putInt((int) sum.getValue());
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
  public static Verdict verify(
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

  private static Verdict verify(
      ByteBuffer block,
      WriteId writeId,
      int index,
      int k,
      int m,
      long blockNumber,
      int payloadBytes) {
    if (block.remaining() != StripeLayout.HEAD_BYTES + payloadBytes) {
      return Verdict.WRONG_LENGTH;
    }
    var head = block.slice();
    if (head.getInt(MAGIC_AT) != MAGIC) {
      return Verdict.BAD_MAGIC;
    }
    if (head.getInt(0) != checksum(block)) {
      return Verdict.BAD_CHECKSUM;
    }
    if (head.getLong(WRITE_ID_AT) != writeId.session()
        || head.getLong(WRITE_ID_AT + Long.BYTES) != writeId.counter()) {
      return Verdict.WRONG_WRITE;
    }
    if (head.get(INDEX_AT) != index) {
      return Verdict.WRONG_INDEX;
    }
    if (head.get(K_AT) != k || head.get(M_AT) != m) {
      return Verdict.WRONG_GEOMETRY;
    }
    if (head.getLong(NUMBER_AT) != blockNumber) {
      return Verdict.WRONG_NUMBER;
    }
    if (head.getInt(PAYLOAD_BYTES_AT) != payloadBytes) {
      return Verdict.WRONG_LENGTH;
    }
    return unnamedAreZero(head) ? Verdict.GOOD : Verdict.BAD_UNNAMED;
  }

  /// Verifies a block of the shard described by `header`.
  public static Verdict verify(
      byte[] buffer, int offset, int length, ShardHeader header, int blockNumber) {
    return verify(ByteBuffer.wrap(buffer, offset, length), header, blockNumber);
  }

  /// Verifies the buffer's remaining bytes without changing its position.
  public static Verdict verify(ByteBuffer block, ShardHeader header, int blockNumber) {
    int payload = header.striping().cellBytes(blockNumber);
    return verify(
        block, header.writeId(), header.index(), header.k(), header.m(), blockNumber, payload);
  }

  private static boolean unnamedAreZero(ByteBuffer head) {
    return head.get(M_AT + 1) == 0
        && head.getLong(UNNAMED_AT) == 0
        && head.getLong(UNNAMED_AT + 8) == 0
        && head.getLong(UNNAMED_AT + 16) == 0;
  }

  private static int checksum(ByteBuffer block) {
    var sum = new CRC32C();
    sum.update(block.slice().position(MAGIC_AT));
    return (int) sum.getValue();
  }
}
