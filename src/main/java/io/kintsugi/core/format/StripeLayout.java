package io.kintsugi.core.format;

/// Maps the bytes of a segment to stripes, shards and blocks.
///
/// Each stripe holds the next k * 262,016 bytes of the segment; the last may be shorter. A stripe
/// is divided into k equal cells, and cell i is the payload of one block of data shard i.
public record StripeLayout(ErasureGeometry geometry, long segmentBytes) {
  public static final int BLOCK_HEADER_BYTES = 128;
  public static final int BLOCK_BYTES = 262_144;
  public static final int PAYLOAD_BYTES = BLOCK_BYTES - BLOCK_HEADER_BYTES;

  /// Size of the shard header plus its padding in a file or S3 object.
  public static final int FILE_HEADER_BYTES = 4096;

  /// Also bounds the work that a malformed header can cause.
  public static final long MAX_SEGMENT_BYTES = 1L << 40;

  public StripeLayout {
    FormatStrings.require(isValid(segmentBytes), "Segment size must be 0 to 2^40 bytes");
  }

  static boolean isValid(long segmentBytes) {
    return segmentBytes >= 0 && segmentBytes <= MAX_SEGMENT_BYTES;
  }

  /// Returns the number of object bytes in a full stripe.
  public int fullStripeBytes() {
    return geometry.k() * PAYLOAD_BYTES;
  }

  /// Returns the number of stripes, which equals the number of blocks per shard.
  public int stripes() {
    return Math.toIntExact(Math.ceilDiv(segmentBytes, (long) fullStripeBytes()));
  }

  /// Offset of a stripe in its segment.
  public long stripeOffset(int stripe) {
    return (long) stripe * fullStripeBytes();
  }

  /// Returns the number of object bytes in a stripe.
  public int stripeBytes(int stripe) {
    requireStripe(stripe);
    return (int) Math.min(fullStripeBytes(), segmentBytes - stripeOffset(stripe));
  }

  /// Returns the payload size of each block of a stripe.
  public int cellBytes(int stripe) {
    return Math.ceilDiv(stripeBytes(stripe), geometry.k());
  }

  /// Returns the payload size of the last block, or 0 for an empty segment.
  public int lastCellBytes() {
    int stripes = stripes();
    return stripes == 0 ? 0 : cellBytes(stripes - 1);
  }

  /// Returns the number of object bytes in a data shard's cell. The remainder is zero padding.
  public int dataBytes(int stripe, int shard) {
    FormatStrings.require(shard >= 0 && shard < geometry.k(), "Data shard index out of range");
    int cell = cellBytes(stripe);
    return Math.clamp(stripeBytes(stripe) - (long) shard * cell, 0, cell);
  }

  /// Returns the size of a block including its header.
  public int blockBytes(int block) {
    return BLOCK_HEADER_BYTES + cellBytes(block);
  }

  /// Offset of a block in a shard's file.
  public long blockOffset(int block) {
    requireStripe(block);
    return FILE_HEADER_BYTES + (long) block * BLOCK_BYTES;
  }

  /// Returns the total size of one shard's blocks.
  public long shardBlocksBytes() {
    int stripes = stripes();
    return stripes == 0 ? 0 : (stripes - 1L) * BLOCK_BYTES + BLOCK_HEADER_BYTES + lastCellBytes();
  }

  /// Offset of the footer in a shard's file.
  public long footerOffset() {
    return FILE_HEADER_BYTES + shardBlocksBytes();
  }

  public long shardFileBytes(int footerBytes) {
    return footerOffset() + footerBytes;
  }

  public Range range(long offset, long length) {
    return new Range(this, offset, length);
  }

  private void requireStripe(int stripe) {
    if (stripe < 0 || stripe >= stripes()) {
      throw new IndexOutOfBoundsException(
          "Stripe " + stripe + " out of range; count is " + stripes());
    }
  }

  /// A non-empty byte range within a segment, resolved to stripes and shards.
  public record Range(StripeLayout layout, long offset, long length) {
    public Range {
      FormatStrings.require(
          offset >= 0 && length >= 1 && offset <= layout.segmentBytes() - length,
          "Range is empty or outside the segment");
    }

    public int firstStripe() {
      return (int) (offset / layout.fullStripeBytes());
    }

    public int lastStripe() {
      return (int) ((offset + length - 1) / layout.fullStripeBytes());
    }

    /// Returns the start of the range relative to the stripe.
    public int from(int stripe) {
      return Math.clamp(offset - layout.stripeOffset(stripe), 0, layout.stripeBytes(stripe));
    }

    /// Returns the exclusive end of the range relative to the stripe.
    public int to(int stripe) {
      return Math.clamp(
          offset + length - layout.stripeOffset(stripe), 0, layout.stripeBytes(stripe));
    }

    /// Returns the first data shard that the range overlaps in the stripe.
    public int firstShard(int stripe) {
      return from(stripe) / layout.cellBytes(stripe);
    }

    /// Returns the last data shard that the range overlaps in the stripe.
    public int lastShard(int stripe) {
      return (to(stripe) - 1) / layout.cellBytes(stripe);
    }
  }
}
