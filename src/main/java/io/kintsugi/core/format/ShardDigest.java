package io.kintsugi.core.format;

import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;

/// Computes the digest of a shard: the SHA-256 of its header and the headers of its blocks. Their
/// tags stand for the payloads, so the digest vouches only for blocks that have been verified.
public final class ShardDigest {
  private final MessageDigest sha256 = newSha256();

  public ShardDigest(ShardHeader header) {
    sha256.update(header.encode());
  }

  /// Adds the next whole blocks.
  public void update(byte[] source, int offset, int length) {
    update(ByteBuffer.wrap(source, offset, length));
  }

  /// Adds the buffer's remaining bytes, which are whole blocks, without changing its position.
  public void update(ByteBuffer blocks) {
    for (int start = blocks.position(); start < blocks.limit(); start += StripeLayout.BLOCK_BYTES) {
      sha256.update(blocks.slice(start, StripeLayout.BLOCK_HEADER_BYTES));
    }
  }

  /// Returns the digest as 64 lower-case hexadecimal digits. Call only once.
  public String finish() {
    return HexFormat.of().formatHex(sha256.digest());
  }

  /// Returns the SHA-256 of a footer, as stored in the catalog.
  public static String ofFooter(byte[] footer) {
    return ofFooter(footer, 0, footer.length);
  }

  public static String ofFooter(byte[] source, int offset, int length) {
    var sha256 = newSha256();
    sha256.update(source, offset, length);
    return HexFormat.of().formatHex(sha256.digest());
  }

  static MessageDigest newSha256() {
    try {
      return MessageDigest.getInstance("SHA-256");
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("SHA-256 is not available in this JDK", e);
    }
  }
}
