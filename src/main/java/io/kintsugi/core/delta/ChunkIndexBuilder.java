package io.kintsugi.core.delta;

import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.util.Arrays;

/// Builds a [ChunkIndex] from the sequentially supplied content of a file.
public final class ChunkIndexBuilder {
  private static final int INITIAL_CAPACITY = 64;

  private final ChunkSizes sizes;
  private final FastCdcChunker chunker;
  private final MessageDigest digest = ChunkHash.newDigest();
  private int[] lengths = new int[INITIAL_CAPACITY];
  private byte[] hashes = new byte[INITIAL_CAPACITY * ChunkIndex.HASH_BYTES];
  private int count;
  private int pendingBytes;

  public ChunkIndexBuilder(ChunkSizes sizes) {
    this.sizes = sizes;
    chunker = new FastCdcChunker(sizes);
  }

  /// Consumes the buffer's remaining bytes.
  public void update(ByteBuffer bytes) {
    while (bytes.hasRemaining()) {
      int from = bytes.position();
      boolean boundary = chunker.findBoundary(bytes);
      digest.update(bytes.duplicate().flip().position(from));
      pendingBytes += bytes.position() - from;
      if (boundary) {
        finishChunk();
      }
    }
  }

  private void finishChunk() {
    if (count == lengths.length) {
      lengths = Arrays.copyOf(lengths, count * 2);
      hashes = Arrays.copyOf(hashes, hashes.length * 2);
    }
    lengths[count] = pendingBytes;
    System.arraycopy(
        digest.digest(), 0, hashes, count * ChunkIndex.HASH_BYTES, ChunkIndex.HASH_BYTES);
    count++;
    pendingBytes = 0;
  }

  /// Finishes the last chunk and returns the index.
  public ChunkIndex build() {
    if (pendingBytes > 0) {
      finishChunk();
    }
    return new ChunkIndex(
        sizes, Arrays.copyOf(lengths, count), Arrays.copyOf(hashes, count * ChunkIndex.HASH_BYTES));
  }
}
