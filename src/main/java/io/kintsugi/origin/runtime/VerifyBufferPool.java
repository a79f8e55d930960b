package io.kintsugi.origin.runtime;

import io.kintsugi.format.StripeLayout;
import java.util.ArrayDeque;

/// Reuses the large read buffers of shard verification to reduce JVM garbage collection. Holds at
/// most [#MAX_POOLED] buffers per origin.
public final class VerifyBufferPool {
  /// The header area plus a number of complete blocks.
  public static final int BYTES = StripeLayout.FILE_HEADER_BYTES + (1 << 20);

  private static final int KEPT_MAX = 8;

  private final ArrayDeque<byte[]> kept = new ArrayDeque<>();

  /// Returns an array of at least this length with arbitrary contents.
  public byte[] take(int length) {
    if (length > BYTES) {
      return new byte[length];
    }
    var window = kept.pollLast();
    return window == null ? new byte[BYTES] : window;
  }

  /// Must not be called while a read into the buffer may still be running.
  public void giveBack(byte[] window) {
    if (window.length == BYTES && kept.size() < KEPT_MAX) {
      kept.addLast(window);
    }
  }
}
