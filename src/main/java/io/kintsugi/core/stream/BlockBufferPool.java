package io.kintsugi.core.stream;

import io.kintsugi.core.MemoryBudgets;
import io.vertx.core.buffer.Buffer;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Deque;
import java.util.concurrent.LinkedBlockingDeque;

/// A process-wide, thread-safe pool of block-sized arrays. Reuse avoids zeroing and CPU cache
/// misses. Idle arrays have a budget of their own; callers limit how many are in use.
public final class BlockBufferPool {
  /// Only arrays of this length and of [#CHUNK_BYTES] are pooled.
  public static final int BLOCK_BYTES = 256 * 1024;

  /// The most that a gateway reads from a socket at once.
  public static final int CHUNK_BYTES = BLOCK_BYTES / 2;

  /// Three quarters of the budget. The rest is for chunks.
  static final int MAX_IDLE_BLOCKS =
      (int) Math.max(MemoryBudgets.PROCESS.idleBlockBufferBytes() * 3 / 4 / BLOCK_BYTES, 2);

  /// With assertions enabled, released arrays are overwritten to expose use after release.
  private static final boolean POISON_ON_RELEASE = BlockBufferPool.class.desiredAssertionStatus();

  private static final Deque<byte[]> IDLE =
      IdleBuffers.register(new LinkedBlockingDeque<>(MAX_IDLE_BLOCKS));
  private static final Deque<byte[]> IDLE_CHUNKS =
      IdleBuffers.register(new LinkedBlockingDeque<>(MAX_IDLE_BLOCKS / 2));

  private BlockBufferPool() {}

  /// Returns an array of exactly this length. It may contain data of other objects.
  public static byte[] acquire(int lengthBytes) {
    var idle = isPooled(lengthBytes) ? idleOf(lengthBytes).pollFirst() : null;
    return idle == null ? new byte[lengthBytes] : idle;
  }

  /// Returns an array of at least this length, from the pool if that wastes little memory.
  public static byte[] acquireAtLeast(int lengthBytes) {
    return acquire(
        lengthBytes > BLOCK_BYTES / 2 ? Math.max(BLOCK_BYTES, lengthBytes) : lengthBytes);
  }

  /// Borrows memory for bytes that go to a socket or disk. Up to a block is off the heap if
  /// possible, because a write with any part on the heap is copied as a whole.
  public static BorrowedBuffer borrowForOutput(int lengthBytes) {
    boolean fitsBlock = lengthBytes > BLOCK_BYTES / 4 && lengthBytes <= BLOCK_BYTES;
    var block = fitsBlock ? OffHeapPool.BLOCKS.tryLease() : null;
    if (block != null) {
      return new BorrowedBuffer(block.bytes().clear().slice(0, lengthBytes), block.release());
    }
    var array = acquireAtLeast(lengthBytes);
    return new BorrowedBuffer(ByteBuffer.wrap(array).slice(0, lengthBytes), () -> release(array));
  }

  /// Returns an array to the pool. Call it once, after the last access.
  public static void release(byte[] array) {
    if (isPooled(array.length)) {
      if (POISON_ON_RELEASE) {
        Arrays.fill(array, (byte) 0xDB);
      }
      idleOf(array.length).offerFirst(array);
    }
  }

  /// Wraps a range of an array in a buffer that returns the array to the pool on
  /// [BufferLease#release]. The caller gives up the array.
  public static Buffer lease(byte[] array, int offset, int lengthBytes) {
    if (!isPooled(array.length)) {
      return ZeroCopyBuffers.wrap(array, offset, lengthBytes);
    }
    try (var lease = new BufferLease(() -> release(array))) {
      return lease.share(ByteBuffer.wrap(array, offset, lengthBytes));
    }
  }

  private static boolean isPooled(int lengthBytes) {
    return lengthBytes == BLOCK_BYTES || lengthBytes == CHUNK_BYTES;
  }

  private static Deque<byte[]> idleOf(int lengthBytes) {
    return lengthBytes == BLOCK_BYTES ? IDLE : IDLE_CHUNKS;
  }
}
