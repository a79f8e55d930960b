package io.kintsugi.core.delta;

import java.nio.ByteBuffer;
import java.security.MessageDigest;

/// Verifies sequentially supplied bytes against the hashes in a [ChunkIndex].
public final class ChunkVerifier {
  private final ChunkIndex index;
  private final MessageDigest digest = ChunkHash.newDigest();
  private int chunk;
  private int seenBytes;

  /// @param chunk the chunk at which the input starts
  public ChunkVerifier(ChunkIndex index, int chunk) {
    this.index = index;
    this.chunk = chunk;
  }

  /// Consumes the buffer's remaining bytes. Returns false if a completed chunk has the wrong hash
  /// or the input extends past the last chunk.
  public boolean update(ByteBuffer bytes) {
    while (bytes.hasRemaining()) {
      if (chunk == index.count()) {
        return false;
      }
      int length = Math.min(index.lengthBytes(chunk) - seenBytes, bytes.remaining());
      digest.update(bytes.slice(bytes.position(), length));
      bytes.position(bytes.position() + length);
      seenBytes += length;
      if (seenBytes == index.lengthBytes(chunk)) {
        if (!index.hasHash(chunk, digest.digest())) {
          return false;
        }
        chunk++;
        seenBytes = 0;
      }
    }
    return true;
  }

  /// Returns the chunk that the next byte belongs to. Only earlier chunks have been verified.
  public int currentChunk() {
    return chunk;
  }

  public boolean isAtBoundary() {
    return seenBytes == 0;
  }
}
