package io.kintsugi.contract.origin;

import java.util.HexFormat;
import java.util.zip.CRC32C;

/// The CRC32C checksums of consecutive blocks of a user file. Unlike the hash of the whole file,
/// they allow any range to be verified before it is served.
///
/// @param firstBlock the index of the first block covered
/// @param hex eight digits per block
public record BlockChecksums(int firstBlock, String hex) {
  private static final int DIGITS = 2 * Integer.BYTES;
  private static final int MIN_BLOCK_BYTES = 256 << 10;
  private static final int MAX_BLOCK_BYTES = 4 << 20;
  private static final int TARGET_BLOCKS = 1 << 16;

  /// Returns the block size for a file, which grows from 32 GiB on to keep the checksums small.
  /// Stored checksums depend on this function, so it must not change.
  public static int blockBytes(long fileBytes) {
    return Math.clamp(
        Long.highestOneBit(fileBytes / TARGET_BLOCKS), MIN_BLOCK_BYTES, MAX_BLOCK_BYTES);
  }

  public boolean matches(int block, byte[] content) {
    var crc = new CRC32C();
    crc.update(content);
    int from = (block - firstBlock) * DIGITS;
    return (int) crc.getValue() == HexFormat.fromHexDigits(hex, from, from + DIGITS);
  }
}
