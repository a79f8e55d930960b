package io.kintsugi.core.format;

import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;

/// The first 128 bytes of a shard: its identity and the lengths of its blocks and footer.
public record ShardHeader(
    WriteId writeId,
    int index,
    int k,
    int m,
    long segmentBytes,
    int blocks,
    int lastCellBytes,
    int footerBytes) {
  public static final int BYTES = 128;

  /// The format number in the header and in the manifest. Shards with any other are not read.
  public static final int FORMAT = 2;

  public static final int MATRIX = 1;

  private static final byte[] MAGIC = "KTSGSHRD".getBytes(StandardCharsets.US_ASCII);
  private static final int CHECKSUM_OFFSET = 124;
  private static final int RESERVED_OFFSET = 56;
  private static final byte[] ZEROS = new byte[StripeLayout.FILE_HEADER_BYTES];

  public ShardHeader {
    FormatStrings.require(
        isConsistent(index, new ErasureGeometry(k, m), segmentBytes)
            && matchesLayout(
                new StripeLayout(new ErasureGeometry(k, m), segmentBytes), blocks, lastCellBytes)
            && isFooterLength(footerBytes),
        "Inconsistent shard header fields");
  }

  /// The result of decoding a header.
  public sealed interface Decoded {
    record Ok(ShardHeader header) implements Decoded {}

    record Invalid(Problem problem) implements Decoded {}
  }

  /// Why decoding failed. All values except [#UNKNOWN_FORMAT] indicate damage.
  public enum Problem {
    TOO_SHORT,
    BAD_MAGIC,
    BAD_CHECKSUM,
    UNKNOWN_FORMAT,
    BAD_FIELDS
  }

  public static ShardHeader of(WriteId writeId, int index, StripeLayout layout, int footerBytes) {
    return new ShardHeader(
        writeId,
        index,
        layout.geometry().k(),
        layout.geometry().m(),
        layout.segmentBytes(),
        layout.stripes(),
        layout.lastCellBytes(),
        footerBytes);
  }

  public ErasureGeometry geometry() {
    return new ErasureGeometry(k, m);
  }

  public StripeLayout layout() {
    return new StripeLayout(geometry(), segmentBytes);
  }

  /// Returns the size of the complete shard file.
  public long fileBytes() {
    return layout().shardFileBytes(footerBytes);
  }

  /// Returns the header of another shard of the same write.
  public ShardHeader withIndex(int otherIndex) {
    return new ShardHeader(
        writeId, otherIndex, k, m, segmentBytes, blocks, lastCellBytes, footerBytes);
  }

  public byte[] encode() {
    return encodeInto(new byte[BYTES]);
  }

  /// Returns the first 4096 bytes of a shard file: the header followed by zeros.
  public byte[] encodePadded() {
    return encodeInto(new byte[StripeLayout.FILE_HEADER_BYTES]);
  }

  private byte[] encodeInto(byte[] target) {
    var bytes = ByteBuffer.wrap(target);
    bytes.put(MAGIC).putShort((short) FORMAT);
    bytes.put((byte) index).put((byte) k).put((byte) m).put((byte) MATRIX).putShort((short) 0);
    bytes.putLong(writeId.session()).putLong(writeId.counter());
    bytes
        .putLong(segmentBytes)
        .putInt(StripeLayout.PAYLOAD_BYTES)
        .putInt(blocks)
        .putInt(lastCellBytes);
    bytes
        .putInt(footerBytes)
        .putInt(CHECKSUM_OFFSET, ShardFooter.checksum(target, 0, CHECKSUM_OFFSET));
    return target;
  }

  /// Decodes 128 bytes. The padding after them is not checked.
  public static Decoded decode(byte[] source, int offset) {
    if (source.length - offset < BYTES) {
      return new Decoded.Invalid(Problem.TOO_SHORT);
    }
    if (!Arrays.equals(source, offset, offset + MAGIC.length, MAGIC, 0, MAGIC.length)) {
      return new Decoded.Invalid(Problem.BAD_MAGIC);
    }
    var bytes = ByteBuffer.wrap(source, offset, BYTES).slice();
    if (bytes.getInt(CHECKSUM_OFFSET) != ShardFooter.checksum(source, offset, CHECKSUM_OFFSET)) {
      return new Decoded.Invalid(Problem.BAD_CHECKSUM);
    }
    if (bytes.getShort(8) != FORMAT || bytes.get(13) != MATRIX) {
      return new Decoded.Invalid(Problem.UNKNOWN_FORMAT);
    }
    return decodeFields(source, offset, bytes);
  }

  private static Decoded decodeFields(byte[] source, int offset, ByteBuffer bytes) {
    int index = bytes.get(10);
    int k = bytes.get(11);
    int m = bytes.get(12);
    long segmentBytes = bytes.getLong(32);
    int blocks = bytes.getInt(44);
    int lastCellBytes = bytes.getInt(48);
    int footerBytes = bytes.getInt(52);
    boolean valid =
        bytes.getShort(14) == 0
            && bytes.getInt(40) == StripeLayout.PAYLOAD_BYTES
            && firstNonZero(source, offset + RESERVED_OFFSET, CHECKSUM_OFFSET - RESERVED_OFFSET) < 0
            && ErasureGeometry.isValid(k, m)
            && isConsistent(index, new ErasureGeometry(k, m), segmentBytes)
            && matchesLayout(
                new StripeLayout(new ErasureGeometry(k, m), segmentBytes), blocks, lastCellBytes)
            && isFooterLength(footerBytes);
    if (!valid) {
      return new Decoded.Invalid(Problem.BAD_FIELDS);
    }
    var id = WriteId.read(source, offset + 16);
    return new Decoded.Ok(
        new ShardHeader(id, index, k, m, segmentBytes, blocks, lastCellBytes, footerBytes));
  }

  /// Returns the position of the first non-zero byte relative to `offset`, or -1. `length` is at
  /// most 4096.
  static int firstNonZero(byte[] source, int offset, int length) {
    return Arrays.mismatch(source, offset, offset + length, ZEROS, 0, length);
  }

  private static boolean isConsistent(int index, ErasureGeometry geometry, long segmentBytes) {
    return index >= 0 && index < geometry.n() && StripeLayout.isValid(segmentBytes);
  }

  private static boolean matchesLayout(StripeLayout layout, int blocks, int lastCellBytes) {
    return blocks == layout.stripes() && lastCellBytes == layout.lastCellBytes();
  }

  private static boolean isFooterLength(int footerBytes) {
    return footerBytes > ShardFooter.TRAILER_BYTES && footerBytes <= ShardFooter.MAX_BYTES;
  }
}
