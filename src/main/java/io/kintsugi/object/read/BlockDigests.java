package io.kintsugi.object.read;

import io.kintsugi.common.Digests;
import java.nio.ByteBuffer;
import java.util.Arrays;

/// The SHA-256 of every block of one shard.
final class BlockDigests {
  static final int BYTES_PER_BLOCK = 32;

  private final byte[] digests;

  BlockDigests(int blocks) {
    digests = new byte[blocks * BYTES_PER_BLOCK];
  }

  void put(int number, ByteBuffer block) {
    System.arraycopy(digest(block), 0, digests, number * BYTES_PER_BLOCK, BYTES_PER_BLOCK);
  }

  boolean matches(int number, ByteBuffer block) {
    int from = number * BYTES_PER_BLOCK;
    return Arrays.equals(digest(block), 0, BYTES_PER_BLOCK, digests, from, from + BYTES_PER_BLOCK);
  }

  private static byte[] digest(ByteBuffer block) {
    var sha256 = Digests.newDigest("SHA-256");
    sha256.update(block.duplicate());
    return sha256.digest();
  }
}
