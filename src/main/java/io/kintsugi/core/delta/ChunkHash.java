package io.kintsugi.core.delta;

import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;

/// Creates the SHA-256 digest that identifies chunks.
final class ChunkHash {
  private ChunkHash() {}

  static MessageDigest newDigest() {
    try {
      return MessageDigest.getInstance("SHA-256");
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("SHA-256 is not available in this JDK", e);
    }
  }
}
