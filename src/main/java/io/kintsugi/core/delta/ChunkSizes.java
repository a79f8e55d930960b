package io.kintsugi.core.delta;

/// The FastCDC chunk size parameters. Indexes built with different parameters cannot be compared.
///
/// @param normalBytes the typical chunk length
public record ChunkSizes(int minBytes, int normalBytes, int maxBytes) {
  private static final int MIN_NORMAL_BYTES = 64 << 10;
  private static final int MAX_NORMAL_BYTES = 64 << 20;

  /// The ratio of normal to minimum size, and of maximum to normal size.
  private static final int SPREAD = 4;

  /// The chunk size doubles when a file would have more chunks than this.
  private static final long TARGET_CHUNK_COUNT = 1 << 17;

  /// Existing parameters remain usable while within this factor of the ideal ones.
  private static final int TOLERANCE = 4;

  public ChunkSizes {
    boolean valid =
        minBytes >= 64
            && normalBytes > minBytes
            && maxBytes > normalBytes
            && maxBytes <= MAX_NORMAL_BYTES * SPREAD
            && Integer.bitCount(normalBytes) == 1;
    if (!valid) {
      throw new IllegalArgumentException(
          "Invalid chunk sizes: " + minBytes + ", " + normalBytes + ", " + maxBytes);
    }
  }

  /// Returns the standard parameters for a normal size, which must be a power of two.
  public static ChunkSizes around(int normalBytes) {
    return new ChunkSizes(normalBytes / SPREAD, normalBytes, normalBytes * SPREAD);
  }

  /// Chooses larger chunks for larger files, so that the index stays small.
  public static ChunkSizes forFileSize(long sizeBytes) {
    int normal = MIN_NORMAL_BYTES;
    while (normal < MAX_NORMAL_BYTES && sizeBytes / normal > TARGET_CHUNK_COUNT) {
      normal *= 2;
    }
    return around(normal);
  }

  public boolean isSuitableFor(long sizeBytes) {
    int best = forFileSize(sizeBytes).normalBytes;
    return normalBytes <= best * (long) TOLERANCE && best <= normalBytes * (long) TOLERANCE;
  }
}
