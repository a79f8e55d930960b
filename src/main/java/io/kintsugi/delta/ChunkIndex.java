package io.kintsugi.delta;

import java.nio.ByteBuffer;
import java.util.Arrays;

/// Describes a file as a sequence of content-defined chunks, each with its length and SHA-256.
public final class ChunkIndex {
  public static final int HASH_BYTES = 32;

  private final ChunkSizes sizes;
  private final int[] lengths;
  private final byte[] hashes;
  private final long[] ends;

  /// @param hashes the concatenated hashes of all chunks
  ChunkIndex(ChunkSizes sizes, int[] lengths, byte[] hashes) {
    if (hashes.length != lengths.length * HASH_BYTES) {
      throw new IllegalArgumentException(
          "Chunk count " + lengths.length + " does not match " + hashes.length + " hash bytes");
    }
    this.sizes = sizes;
    this.lengths = lengths;
    this.hashes = hashes;
    ends = new long[lengths.length];
    long end = 0;
    for (int i = 0; i < lengths.length; i++) {
      end += lengths[i];
      ends[i] = end;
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
    return ends.length == 0 ? 0 : ends[ends.length - 1];
  }

  public int lengthBytes(int chunk) {
    return lengths[chunk];
  }

  public long offset(int chunk) {
    return ends[chunk] - lengths[chunk];
  }

  /// Returns the number of the chunk that contains the given file position.
  public int chunkAt(long position) {
    int found = Arrays.binarySearch(ends, position + 1);
    return found >= 0 ? found : -found - 1;
  }

  public boolean hasHash(int chunk, byte[] hash) {
    int at = chunk * HASH_BYTES;
    return Arrays.equals(hashes, at, at + HASH_BYTES, hash, 0, hash.length);
  }

  Key key(int chunk) {
    var at = ByteBuffer.wrap(hashes, chunk * HASH_BYTES, HASH_BYTES);
    return new Key(at.getLong(), at.getLong(), at.getLong(), at.getLong());
  }

  ByteBuffer hash(int chunk) {
    return ByteBuffer.wrap(hashes, chunk * HASH_BYTES, HASH_BYTES);
  }

  /// Returns whether both indexes describe the same content with the same chunk sizes.
  public boolean isOfTheSameFile(ChunkIndex other) {
    return sizes.equals(other.sizes)
        && Arrays.equals(lengths, other.lengths)
        && Arrays.equals(hashes, other.hashes);
  }
}
