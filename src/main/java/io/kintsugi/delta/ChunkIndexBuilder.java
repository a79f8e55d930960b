package io.kintsugi.delta;

import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.util.Arrays;

/// Builds a [ChunkIndex] from the sequentially supplied content of a file.
public final class ChunkIndexBuilder {
  private static final int COUNT_FIRST = 64;

  private final ChunkSizes sizes;
  private final FastCdcChunker cutter;
  private final MessageDigest digest = ChunkHash.fresh();
  private int[] lengths = new int[COUNT_FIRST];
  private byte[] hashes = new byte[COUNT_FIRST * ChunkIndex.HASH_BYTES];
  private int count;
  private int pendingBytes;

  public ChunkIndexBuilder(ChunkSizes sizes) {
    this.sizes = sizes;
    cutter = new FastCdcChunker(sizes);
  }

  /// Consumes the buffer's remaining bytes.
  public void take(ByteBuffer bytes) {
    while (bytes.hasRemaining()) {
      int from = bytes.position();
      boolean border = cutter.next(bytes);
      digest.update(bytes.duplicate().flip().position(from));
      pendingBytes += bytes.position() - from;
      if (border) {
        add();
      }
    }
  }

  private void add() {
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
  public ChunkIndex end() {
    if (pendingBytes > 0) {
      add();
    }
    return new ChunkIndex(
        sizes, Arrays.copyOf(lengths, count), Arrays.copyOf(hashes, count * ChunkIndex.HASH_BYTES));
  }
}
