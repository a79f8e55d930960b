package io.kintsugi.core.stream;

import io.kintsugi.core.MemoryBudgets;
import io.vertx.core.buffer.Buffer;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.concurrent.LinkedBlockingDeque;

/// A process-wide, thread-safe pool of block-sized arrays. Reuse avoids zeroing and CPU cache
/// misses. Idle arrays have a budget of their own; callers limit how many are in use.
public final class BlockBufferPool {
  /// Only arrays of this length are pooled.
  public static final int BLOCK_BYTES = 256 * 1024;

  static final int MAX_IDLE_BLOCKS =
      (int) Math.max(MemoryBudgets.PROCESS.idleBlockBufferBytes() / BLOCK_BYTES, 1);

  /// With assertions enabled, released arrays are overwritten to expose use after release.
  private static final boolean POISON_ON_RELEASE = BlockBufferPool.class.desiredAssertionStatus();

  private static final LinkedBlockingDeque<byte[]> IDLE =
      new LinkedBlockingDeque<>(MAX_IDLE_BLOCKS);

  private BlockBufferPool() {}

  /// Returns an array of exactly this length. It may contain data of other objects.
  public static byte[] acquire(int lengthBytes) {
    var idle = lengthBytes == BLOCK_BYTES ? IDLE.pollFirst() : null;
    return idle == null ? new byte[lengthBytes] : idle;
  }

  /// Returns an array to the pool. Call it once, after the last access.
  public static void release(byte[] array) {
    if (array.length == BLOCK_BYTES) {
      if (POISON_ON_RELEASE) {
        Arrays.fill(array, (byte) 0xDB);
      }
      IDLE.offerFirst(array);
    }
  }

  /// Wraps a range of an array in a buffer that returns the array to the pool on
  /// [BufferLease#release]. The caller gives up the array.
  public static Buffer lease(byte[] array, int offset, int lengthBytes) {
    if (array.length != BLOCK_BYTES) {
      return ZeroCopyBuffers.wrap(array, offset, lengthBytes);
    }
    try (var lease = new BufferLease(() -> release(array))) {
      return lease.share(ByteBuffer.wrap(array, offset, lengthBytes));
    }
  }
}
