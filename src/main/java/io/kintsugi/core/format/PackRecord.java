package io.kintsugi.core.format;

import org.jspecify.annotations.Nullable;

/// Computes sizes and offsets for a shard stored as a record in a pack.
///
/// A record has the same header, blocks and footer as a shard file, but omits the padding after the
/// header. Records start at multiples of 64 bytes, with zeros between them.
public final class PackRecord {
  public static final int ALIGN_BYTES = 64;

  /// Larger than any real pack or shard, yet small enough that additions cannot overflow.
  private static final long MAX_BYTES = 1L << 48;

  /// The header padding that a shard file has and a record omits.
  public static final int GAP_BYTES = StripeLayout.FILE_HEADER_BYTES - ShardHeader.BYTES;

  private PackRecord() {}

  public static long recordBytes(ShardHeader header) {
    return header.fileBytes() - GAP_BYTES;
  }

  /// Converts a record length to the length of the equivalent shard file.
  public static long fileBytes(long recordBytes) {
    return recordBytes < ShardHeader.BYTES ? recordBytes : recordBytes + GAP_BYTES;
  }

  /// Converts an offset in a shard file, which must be outside the padding, to a record offset.
  public static long toRecordOffset(long fileOffset) {
    boolean inGap = fileOffset >= ShardHeader.BYTES && fileOffset < StripeLayout.FILE_HEADER_BYTES;
    FormatStrings.require(!inGap, "Offset is within the header padding, which packs do not store");
    return fileOffset < ShardHeader.BYTES ? fileOffset : fileOffset - GAP_BYTES;
  }

  /// Rounds up to the next offset at which a record may start.
  public static long alignUp(long offset) {
    return (offset + ALIGN_BYTES - 1) & -ALIGN_BYTES;
  }

  public static boolean isValidRange(long offset, long recordBytes) {
    return offset >= 0
        && offset <= MAX_BYTES
        && offset % ALIGN_BYTES == 0
        && recordBytes > 0
        && recordBytes <= MAX_BYTES;
  }

  /// Checks a record's header against the shard name and the record length.
  ///
  /// @param head the first 128 bytes of the record, or all of it if it is shorter
  /// @return a description of the mismatch, or null if there is none
  public static @Nullable String validate(
      StoragePaths.ShardName name, byte[] head, long recordBytes) {
    return switch (ShardHeader.decode(head, 0)) {
      case ShardHeader.Decoded.Invalid(var problem) ->
          "invalid header: " + ShardDefect.ofHeader(problem).description();
      case ShardHeader.Decoded.Ok(var header) -> {
        if (!header.writeId().equals(name.writeId())) {
          yield "header belongs to another write, " + header.writeId();
        }
        if (header.index() != name.index()) {
          yield "header has another index, " + header.index();
        }
        long expectedBytes = recordBytes(header);
        yield expectedBytes == recordBytes
            ? null
            : "record has " + recordBytes + " bytes instead of " + expectedBytes;
      }
    };
  }
}
