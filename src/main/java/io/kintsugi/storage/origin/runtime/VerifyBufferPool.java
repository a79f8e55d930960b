package io.kintsugi.storage.origin.runtime;

import io.kintsugi.core.format.StripeLayout;
import java.util.concurrent.LinkedBlockingDeque;

/// Reuses the large read buffers of shard verification to reduce JVM garbage collection. All
/// origins share one pool, so its size does not depend on their number. Thread-safe.
public final class VerifyBufferPool {
  /// The header area plus a number of complete blocks.
  public static final int BUFFER_BYTES = StripeLayout.FILE_HEADER_BYTES + (1 << 20);

  public static final VerifyBufferPool SHARED = new VerifyBufferPool();

  private static final int MAX_POOLED = 8;

  private final LinkedBlockingDeque<byte[]> pooled = new LinkedBlockingDeque<>(MAX_POOLED);

  VerifyBufferPool() {}

  /// Returns an array of at least this length with arbitrary contents.
  public byte[] acquire(int length) {
    if (length > BUFFER_BYTES) {
      return new byte[length];
    }
    var buffer = pooled.pollLast();
    return buffer == null ? new byte[BUFFER_BYTES] : buffer;
  }

  /// Must not be called while a read into the buffer may still be running.
  public void release(byte[] buffer) {
    if (buffer.length == BUFFER_BYTES) {
      pooled.offerLast(buffer);
    }
  }
}
