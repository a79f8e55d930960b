package io.kintsugi.common.checksum;

import io.kintsugi.contract.origin.BlockChecksums;
import io.kintsugi.contract.origin.OriginFileReadContract.FileHash;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.util.HexFormat;

/// Computes the SHA-256 and the block checksums of a user file in one pass. Not thread-safe.
public final class FileContentDigest {
  private final MessageDigest sha256 = Digests.newDigest("SHA-256");
  private final MessageDigest block = Digests.newDigest("SHA-256");
  private final StringBuilder checksums = new StringBuilder();
  private final int blockBytes;
  private long offset;

  public FileContentDigest(long fileBytes) {
    blockBytes = BlockChecksums.blockBytes(fileBytes);
  }

  /// Consumes the buffer's remaining bytes.
  public void update(ByteBuffer bytes) {
    sha256.update(bytes.duplicate());
    while (bytes.hasRemaining()) {
      int length = (int) Math.min(bytes.remaining(), blockBytes - offset % blockBytes);
      block.update(bytes.slice(bytes.position(), length));
      bytes.position(bytes.position() + length);
      offset += length;
      if (offset % blockBytes == 0) {
        endBlock();
      }
    }
  }

  public FileHash finish() {
    if (offset % blockBytes != 0) {
      endBlock();
    }
    return new FileHash(
        HexFormat.of().formatHex(sha256.digest()),
        offset,
        new BlockChecksums(0, checksums.toString()));
  }

  private void endBlock() {
    checksums.append(BlockChecksums.finish(block));
  }
}
