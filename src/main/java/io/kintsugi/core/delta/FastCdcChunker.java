package io.kintsugi.core.delta;

import java.nio.ByteBuffer;

/// Finds content-defined chunk boundaries using FastCDC with normalized chunking.
///
/// A boundary depends only on the preceding 64 bytes and the start of the chunk, so an insertion or
/// deletion moves only nearby boundaries. The input is not copied, and the result does not depend
/// on how it is split into buffers.
public final class FastCdcChunker {
  private static final long[] GEAR = GearTable.generate();

  /// Mask bits added before the normal size and removed after it, to concentrate chunk lengths
  /// there.
  private static final int NORMALIZATION_BITS = 2;

  private final ChunkSizes sizes;
  private final long strictMask;
  private final long looseMask;
  private long rollingHash;
  private int lengthBytes;

  public FastCdcChunker(ChunkSizes sizes) {
    this.sizes = sizes;
    int bits = Integer.numberOfTrailingZeros(sizes.normalBytes());
    strictMask = mask(bits + NORMALIZATION_BITS);
    looseMask = mask(bits - NORMALIZATION_BITS);
  }

  /// Uses the high bits, which depend on all of the last 64 bytes.
  private static long mask(int bits) {
    return -1L << (Long.SIZE - bits);
  }

  /// Returns the number of bytes consumed since the last boundary.
  public int pendingBytes() {
    return lengthBytes;
  }

  /// Advances the buffer to the next boundary, or to its limit if there is none.
  ///
  /// @return whether a boundary was found
  public boolean findBoundary(ByteBuffer bytes) {
    if (bytes.hasArray()) {
      int base = bytes.arrayOffset();
      int end = findBoundary(bytes.array(), base + bytes.position(), base + bytes.limit());
      bytes.position(end < 0 ? bytes.limit() : end - base);
      return end >= 0;
    }
    int pos = skipMinimum(bytes.position(), bytes.limit());
    int normalEnd = scanLimit(pos, bytes.limit(), sizes.normalBytes());
    int end = scan(bytes, pos, normalEnd, strictMask);
    if (end < 0) {
      lengthBytes += normalEnd - pos;
      int maxEnd = scanLimit(normalEnd, bytes.limit(), sizes.maxBytes());
      end = applyMaxSize(scan(bytes, normalEnd, maxEnd, looseMask), normalEnd, maxEnd);
    }
    bytes.position(end < 0 ? bytes.limit() : end);
    return resetAtBoundary(end) >= 0;
  }

  /// Scans `[from, to)` for the next boundary.
  ///
  /// @return the exclusive end of the chunk, or -1 if no boundary was found
  public int findBoundary(byte[] bytes, int from, int to) {
    int pos = skipMinimum(from, to);
    int normalEnd = scanLimit(pos, to, sizes.normalBytes());
    int end = scan(bytes, pos, normalEnd, strictMask);
    if (end < 0) {
      lengthBytes += normalEnd - pos;
      int maxEnd = scanLimit(normalEnd, to, sizes.maxBytes());
      end = applyMaxSize(scan(bytes, normalEnd, maxEnd, looseMask), normalEnd, maxEnd);
    }
    return resetAtBoundary(end);
  }

  /// Skips the bytes below the minimum chunk size, where no boundary is allowed.
  private int skipMinimum(int from, int to) {
    int length = Math.clamp(sizes.minBytes() - lengthBytes, 0, to - from);
    lengthBytes += length;
    return from + length;
  }

  private int scanLimit(int from, int to, int chunkBytes) {
    return from + Math.clamp(chunkBytes - lengthBytes, 0, to - from);
  }

  /// Forces a boundary at the maximum chunk size if none was found.
  private int applyMaxSize(int found, int from, int to) {
    if (found >= 0) {
      return found;
    }
    lengthBytes += to - from;
    return lengthBytes == sizes.maxBytes() ? to : -1;
  }

  private int resetAtBoundary(int end) {
    if (end >= 0) {
      lengthBytes = 0;
      rollingHash = 0;
    }
    return end;
  }

  private int scan(byte[] bytes, int from, int to, long mask) {
    long hash = rollingHash;
    for (int i = from; i < to; i++) {
      hash = (hash << 1) + GEAR[bytes[i] & 0xff];
      if ((hash & mask) == 0) {
        return i + 1;
      }
    }
    rollingHash = hash;
    return -1;
  }

  private int scan(ByteBuffer bytes, int from, int to, long mask) {
    long hash = rollingHash;
    for (int i = from; i < to; i++) {
      hash = (hash << 1) + GEAR[bytes.get(i) & 0xff];
      if ((hash & mask) == 0) {
        return i + 1;
      }
    }
    rollingHash = hash;
    return -1;
  }
}
