package io.kintsugi.contract.origin;

import java.security.MessageDigest;
import java.util.HexFormat;

/// The checksums of consecutive blocks of a user file. Unlike the hash of the whole file, they
/// allow any range to be verified before it is served. Each is a truncated SHA-256, because an
/// origin could change a block without changing its CRC.
///
/// @param firstBlock the index of the first block covered
/// @param hex 32 digits per block
public record BlockChecksums(int firstBlock, String hex) {
  public static final int CHECKSUM_BYTES = 16;

  private static final int DIGITS = 2 * CHECKSUM_BYTES;
  private static final int MIN_BLOCK_BYTES = 256 << 10;
  private static final int MAX_BLOCK_BYTES = 4 << 20;
  private static final int TARGET_BLOCKS = 1 << 16;

  /// Returns the block size for a file, which grows from 32 GiB on to keep the checksums small.
  /// Stored checksums depend on this function, so it must not change.
  public static int blockBytes(long fileBytes) {
    return Math.clamp(
        Long.highestOneBit(fileBytes / TARGET_BLOCKS), MIN_BLOCK_BYTES, MAX_BLOCK_BYTES);
  }

  /// Finishes the SHA-256 of a block and returns its checksum.
  public static String finish(MessageDigest sha256) {
    return HexFormat.of().formatHex(sha256.digest(), 0, CHECKSUM_BYTES);
  }

  /// Returns the checksums of the blocks from `first` to before `end`, as far as they are known.
  public BlockChecksums slice(int first, int end) {
    return new BlockChecksums(first, hex.substring(digitOffset(first), digitOffset(end)));
  }

  private int digitOffset(int block) {
    return Math.min(hex.length(), (block - firstBlock) * DIGITS);
  }

  /// Returns whether the block has this checksum.
  public boolean matches(int block, String checksum) {
    return hex.regionMatches((block - firstBlock) * DIGITS, checksum, 0, DIGITS);
  }
}
