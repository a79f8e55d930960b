package io.kintsugi.core.format;

import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.util.zip.CRC32C;
import org.jspecify.annotations.Nullable;

/// Encodes and verifies the blocks of a shard. A block is a 128-byte header that identifies its
/// write, shard and position, followed by the payload.
///
/// A CRC32C over both detects accidental damage without a key. The header also has a
/// [tag][BlockTagger] for each *piece* of 64 KiB, which an origin cannot compute, so a short range
/// needs only its own pieces. Tags are deterministic, so a heal reproduces the original bytes.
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
  private static final int TAG_BYTES = BlockTagger.TAG_BYTES;
  private static final int HEADER_BYTES = StripeLayout.BLOCK_HEADER_BYTES;
  private static final int PIECE_BYTES = 64 * 1024;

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

  /// Writes the block header at `offset`. The payload must already follow it, and must be
  /// authentic, because the tags vouch for it.
  public static void encodeHeader(
      byte[] buffer, int offset, ShardHeader header, int blockNumber, ClusterKey key) {
    int payloadBytes = header.layout().cellBytes(blockNumber);
    var block = ByteBuffer.wrap(buffer, offset, HEADER_BYTES + payloadBytes).slice();
    block.put(MAGIC_OFFSET, fields(header, blockNumber));
    block.put(TAG_OFFSET, tags(payload(block), 0, header, blockNumber, key));
    block.putInt(0, checksum(block));
  }

  /// Verifies every one of the buffer's remaining bytes, without changing its position.
  public static BlockStatus verify(
      ByteBuffer block, ShardHeader header, int blockNumber, ClusterKey key) {
    var status = verifyChecksum(block, header, blockNumber);
    return status != BlockStatus.GOOD || hasTags(block, header, blockNumber, key)
        ? status
        : BlockStatus.NOT_AUTHENTIC;
  }

  /// Returns whether the header has the tags of the payload, and zeros after them.
  static boolean hasTags(ByteBuffer block, ShardHeader header, int blockNumber, ClusterKey key) {
    var stored = new byte[HEADER_BYTES - TAG_OFFSET];
    block.get(block.position() + TAG_OFFSET, stored);
    return MessageDigest.isEqual(tags(payload(block), 0, header, blockNumber, key), stored);
  }

  /// Verifies the payload bytes `from` (inclusive) to `to` (exclusive) of a whole block. The
  /// checksum is computed only to explain a failure.
  public static BlockStatus verifyRange(
      ByteBuffer block, ShardHeader header, int blockNumber, ClusterKey key, int from, int to) {
    int payloadBytes = header.layout().cellBytes(blockNumber);
    if (block.remaining() != HEADER_BYTES + payloadBytes) {
      return BlockStatus.WRONG_LENGTH;
    }
    int start = pieceStart(from);
    var pieces = payload(block).slice(start, pieceEnd(to, payloadBytes) - start);
    return isAuthentic(block, pieces, start, header, blockNumber, key)
        ? BlockStatus.GOOD
        : verify(block, header, blockNumber, key);
  }

  /// Returns whether whole pieces of a block are those that were written.
  ///
  /// @param head begins with the block's header
  /// @param start the offset of `pieces` in the payload, a result of [#pieceStart]
  public static boolean isAuthentic(
      ByteBuffer head,
      ByteBuffer pieces,
      int start,
      ShardHeader header,
      int blockNumber,
      ClusterKey key) {
    if (verifyFields(head, header, blockNumber) != BlockStatus.GOOD) {
      return false;
    }
    var stored = new byte[HEADER_BYTES - TAG_OFFSET];
    int first = start / PIECE_BYTES * TAG_BYTES;
    int lengthBytes = Math.ceilDiv(pieces.remaining(), PIECE_BYTES) * TAG_BYTES;
    head.get(head.position() + TAG_OFFSET + first, stored, first, lengthBytes);
    return MessageDigest.isEqual(tags(pieces, start, header, blockNumber, key), stored);
  }

  /// Returns where the piece with this offset of the payload starts.
  public static int pieceStart(int offset) {
    return offset - offset % PIECE_BYTES;
  }

  /// Rounds an exclusive end in the payload up to the end of its piece.
  public static int pieceEnd(int end, int payloadBytes) {
    return Math.min(payloadBytes, Math.ceilDiv(end, PIECE_BYTES) * PIECE_BYTES);
  }

  /// Verifies the checksum and the header fields, which does not detect a forgery.
  public static BlockStatus verifyChecksum(ByteBuffer block, ShardHeader header, int blockNumber) {
    if (block.remaining() != header.layout().blockBytes(blockNumber)) {
      return BlockStatus.WRONG_LENGTH;
    }
    var head = block.slice();
    return head.getInt(MAGIC_OFFSET) == MAGIC && head.getInt(0) != checksum(block)
        ? BlockStatus.BAD_CHECKSUM
        : verifyFields(block, header, blockNumber);
  }

  /// Verifies that the header at the buffer's position names the expected block.
  private static BlockStatus verifyFields(ByteBuffer block, ShardHeader header, int blockNumber) {
    var head = block.slice();
    if (head.getInt(MAGIC_OFFSET) != MAGIC) {
      return BlockStatus.BAD_MAGIC;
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
    if (head.getInt(PAYLOAD_LENGTH_OFFSET) != header.layout().cellBytes(blockNumber)) {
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

  private static byte[] fields(ShardHeader header, int blockNumber) {
    var fields = ByteBuffer.allocate(TAG_OFFSET - MAGIC_OFFSET).putInt(MAGIC).putLong(blockNumber);
    fields.putLong(header.writeId().session()).putLong(header.writeId().counter());
    fields.put((byte) header.index()).put((byte) header.k()).put((byte) header.m()).put((byte) 0);
    return fields.putInt(header.layout().cellBytes(blockNumber)).array();
  }

  private static ByteBuffer payload(ByteBuffer block) {
    return block.slice(block.position() + HEADER_BYTES, block.remaining() - HEADER_BYTES);
  }

  /// Returns the end of a header, with the tags of these pieces and zeros in place of the others.
  private static byte[] tags(
      ByteBuffer pieces, int start, ShardHeader header, int blockNumber, ClusterKey key) {
    var tagger = BlockTagger.of(key);
    var fields = fields(header, blockNumber);
    var tags = new byte[HEADER_BYTES - TAG_OFFSET];
    for (int offset = 0; offset < pieces.remaining(); offset += PIECE_BYTES) {
      int piece = (start + offset) / PIECE_BYTES;
      var data =
          pieces.slice(
              pieces.position() + offset, Math.min(PIECE_BYTES, pieces.remaining() - offset));
      var tag = tagger.tag(header, blockNumber, fields, piece, data);
      System.arraycopy(tag, 0, tags, piece * TAG_BYTES, TAG_BYTES);
    }
    return tags;
  }

  private static int checksum(ByteBuffer block) {
    var checksum = new CRC32C();
    checksum.update(block.slice().position(MAGIC_OFFSET));
    return (int) checksum.getValue();
  }
}
