package io.kintsugi.core.format;

/// The number of data shards (k) and parity shards (m) of a segment.
public record ErasureGeometry(int k, int m) {
  public static final int MAX_K = 16;
  public static final int MAX_M = 8;

  /// Segments up to this size are replicated instead of striped.
  public static final int SMALL_SEGMENT_BYTES = 131_072;

  public ErasureGeometry {
    FormatStrings.require(
        isValid(k, m), "Invalid geometry: k must be 1 to 16 and m must be 0 to 8");
  }

  static boolean isValid(int k, int m) {
    return k >= 1 && k <= MAX_K && m >= 0 && m <= MAX_M;
  }

  /// Returns the total number of shards.
  public int n() {
    return k + m;
  }

  /// Returns the effective geometry for a segment: (1, m) if it is small, otherwise this one.
  public ErasureGeometry forSize(long segmentBytes) {
    return segmentBytes <= SMALL_SEGMENT_BYTES ? new ErasureGeometry(1, m) : this;
  }
}
