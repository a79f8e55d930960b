package io.kintsugi.core.format;

import java.util.Locale;

/// A defect found in a shard, with its file offset and block number (or [#NO_BLOCK]).
public record ShardDefect(Reason reason, long offset, int block) {
  public static final int NO_BLOCK = -1;

  /// Groups reasons by their effect on the [ShardCheckStatus].
  public enum Kind {
    DAMAGE,
    IDENTITY,
    UNVERIFIABLE
  }

  public enum Reason {
    /// The file ends prematurely.
    TRUNCATED(Kind.DAMAGE),
    /// The file size differs from that implied by the header or the catalog.
    WRONG_SIZE(Kind.DAMAGE),
    HEADER_MAGIC(Kind.DAMAGE),
    HEADER_CHECKSUM(Kind.DAMAGE),
    HEADER_FIELDS(Kind.DAMAGE),
    /// The padding between the header and the first block is not all zeros.
    HEADER_PADDING(Kind.DAMAGE),
    /// Write id and index match, but the geometry or a length does not.
    HEADER_MISMATCH(Kind.DAMAGE),
    HEADER_FORMAT_UNKNOWN(Kind.UNVERIFIABLE),
    BLOCK_MAGIC(Kind.DAMAGE),
    BLOCK_CHECKSUM(Kind.DAMAGE),
    /// An intact block that belongs to another shard or position.
    BLOCK_MISPLACED(Kind.DAMAGE),
    BLOCK_FIELDS(Kind.DAMAGE),
    /// The checksum matches, but the block is not the one that was written.
    BLOCK_TAG(Kind.DAMAGE),
    FOOTER_CHECKSUM(Kind.DAMAGE),
    FOOTER_MAC(Kind.DAMAGE),
    FOOTER_MALFORMED(Kind.DAMAGE),
    /// An intact footer with a different write id, geometry or segment size.
    FOOTER_MISMATCH(Kind.DAMAGE),
    FOOTER_KEY_UNKNOWN(Kind.UNVERIFIABLE),
    FOOTER_FORMAT_UNKNOWN(Kind.UNVERIFIABLE),
    /// The shard's digest differs from the one in the manifest.
    DIGEST_MISMATCH(Kind.DAMAGE),
    /// The header belongs to another write.
    OTHER_WRITE(Kind.IDENTITY),
    /// The header belongs to another shard of the same write.
    OTHER_INDEX(Kind.IDENTITY);

    private final Kind kind;

    Reason(Kind kind) {
      this.kind = kind;
    }

    public Kind kind() {
      return kind;
    }

    String description() {
      return name().toLowerCase(Locale.ROOT).replace('_', ' ');
    }
  }

  static Reason ofHeader(ShardHeader.Problem problem) {
    return switch (problem) {
      case TOO_SHORT -> Reason.TRUNCATED;
      case BAD_MAGIC -> Reason.HEADER_MAGIC;
      case BAD_CHECKSUM -> Reason.HEADER_CHECKSUM;
      case UNKNOWN_FORMAT -> Reason.HEADER_FORMAT_UNKNOWN;
      case BAD_FIELDS -> Reason.HEADER_FIELDS;
    };
  }

  static Reason ofBlock(ShardBlock.BlockStatus status) {
    return switch (status) {
      case BAD_MAGIC -> Reason.BLOCK_MAGIC;
      case BAD_CHECKSUM -> Reason.BLOCK_CHECKSUM;
      case WRONG_WRITE, WRONG_INDEX, WRONG_GEOMETRY, WRONG_NUMBER -> Reason.BLOCK_MISPLACED;
      case WRONG_LENGTH, BAD_RESERVED -> Reason.BLOCK_FIELDS;
      case NOT_AUTHENTIC -> Reason.BLOCK_TAG;
      case GOOD -> throw new IllegalArgumentException("An intact block has no defect reason");
    };
  }
}
