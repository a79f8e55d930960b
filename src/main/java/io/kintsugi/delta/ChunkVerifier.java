package io.kintsugi.delta;

import java.nio.ByteBuffer;
import java.security.MessageDigest;

/// Verifies sequentially supplied bytes against the hashes in a [ChunkIndex].
public final class ChunkVerifier {
  private final ChunkIndex recipe;
  private final MessageDigest digest = ChunkHash.fresh();
  private int chunk;
  private int seenBytes;

  /// @param chunk the chunk at which the input starts
  public ChunkVerifier(ChunkIndex recipe, int chunk) {
    this.recipe = recipe;
    this.chunk = chunk;
  }

  /// Consumes the buffer's remaining bytes. Returns false if a completed chunk has the wrong hash
  /// or the input extends past the last chunk.
  public boolean take(ByteBuffer bytes) {
    while (bytes.hasRemaining()) {
      if (chunk == recipe.count()) {
        return false;
      }
      int length = Math.min(recipe.lengthBytes(chunk) - seenBytes, bytes.remaining());
      digest.update(bytes.slice(bytes.position(), length));
      bytes.position(bytes.position() + length);
      seenBytes += length;
      if (seenBytes == recipe.lengthBytes(chunk)) {
        if (!recipe.hasHash(chunk, digest.digest())) {
          return false;
        }
        chunk++;
        seenBytes = 0;
      }
    }
    return true;
  }

  /// Returns the chunk that the next byte belongs to. Only earlier chunks have been verified.
  public int chunk() {
    return chunk;
  }

  public boolean isBetweenChunks() {
    return seenBytes == 0;
  }
}
