package io.kintsugi.core.delta;

import java.nio.ByteBuffer;
import java.util.Arrays;

/// Describes a file as a sequence of content-defined chunks, each with its length and SHA-256.
public final class ChunkIndex {
  public static final int HASH_BYTES = 32;

  private final ChunkSizes sizes;
  private final int[] lengths;
  private final byte[] hashes;
  private final long[] endOffsets;

  /// @param hashes the concatenated hashes of all chunks
  ChunkIndex(ChunkSizes sizes, int[] lengths, byte[] hashes) {
    if (hashes.length != lengths.length * HASH_BYTES) {
      throw new IllegalArgumentException(
          "Chunk count " + lengths.length + " does not match " + hashes.length + " hash bytes");
    }
    this.sizes = sizes;
    this.lengths = lengths;
    this.hashes = hashes;
    endOffsets = new long[lengths.length];
    long end = 0;
    for (int i = 0; i < lengths.length; i++) {
      end += lengths[i];
      endOffsets[i] = end;
    }
  }

  /// A chunk's SHA-256 as a map key.
  record Key(long a, long b, long c, long d) {}

  public ChunkSizes sizes() {
    return sizes;
  }

  public int count() {
    return lengths.length;
  }

  public long sizeBytes() {
    return endOffsets.length == 0 ? 0 : endOffsets[endOffsets.length - 1];
  }

  public int lengthBytes(int chunk) {
    return lengths[chunk];
  }

  public long offset(int chunk) {
    return endOffsets[chunk] - lengths[chunk];
  }

  public boolean hasHash(int chunk, byte[] hash) {
    int pos = chunk * HASH_BYTES;
    return Arrays.equals(hashes, pos, pos + HASH_BYTES, hash, 0, hash.length);
  }

  Key key(int chunk) {
    var buffer = ByteBuffer.wrap(hashes, chunk * HASH_BYTES, HASH_BYTES);
    return new Key(buffer.getLong(), buffer.getLong(), buffer.getLong(), buffer.getLong());
  }

  ByteBuffer hash(int chunk) {
    return ByteBuffer.wrap(hashes, chunk * HASH_BYTES, HASH_BYTES);
  }

  /// Returns whether both indexes describe the same content with the same chunk sizes.
  public boolean contentEquals(ChunkIndex other) {
    return sizes.equals(other.sizes)
        && Arrays.equals(lengths, other.lengths)
        && Arrays.equals(hashes, other.hashes);
  }
}
