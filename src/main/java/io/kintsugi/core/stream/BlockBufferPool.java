package io.kintsugi.core.stream;

import io.vertx.core.buffer.Buffer;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.concurrent.LinkedBlockingDeque;

/// The arrays in which whole blocks travel, used again and again by all threads of a process: a new
/// one has to be cleared, and is in no cache of the processor. At most a sixteenth of the heap lies
/// idle here; how many are in use is bounded by those who take them.
public final class BlockBufferPool {
  /// Of an array that is pooled.
  public static final int BLOCK_BYTES = 256 * 1024;

  static final int IDLE_MAX =
      Math.clamp(Runtime.getRuntime().maxMemory() / 16 / BLOCK_BYTES, 1, 1024);

  /// With assertions on, whoever reads what was given back finds nonsense always, not seldom.
  private static final boolean SPOILS = BlockBufferPool.class.desiredAssertionStatus();

  private static final LinkedBlockingDeque<byte[]> IDLE = new LinkedBlockingDeque<>(IDLE_MAX);

  private BlockBufferPool() {}

  /// An array of exactly this length. It may hold bytes of other objects.
  public static byte[] take(int lengthBytes) {
    var idle = lengthBytes == BLOCK_BYTES ? IDLE.pollFirst() : null;
    return idle == null ? new byte[lengthBytes] : idle;
  }

  /// A range of a buffer as an array that may be lent on: its very array if that was lent to the
  /// caller alone, or is of no length that is pooled; else a copy.
  public static byte[] takeOver(Buffer buffer, int from, int to) {
    return BufferLease.keep(buffer) || to - from != BLOCK_BYTES
        ? ZeroCopyBuffers.array(buffer, from, to)
        : buffer.getBytes(from, to);
  }

  /// Once, when nobody reads or writes the array any more.
  public static void giveBack(byte[] array) {
    if (array.length == BLOCK_BYTES) {
      if (SPOILS) {
        Arrays.fill(array, (byte) 0xDB);
      }
      IDLE.offerFirst(array);
    }
  }

  /// A range of an array that the caller has done with; see [BufferLease#giveBack].
  public static Buffer lend(byte[] array, int offset, int lengthBytes) {
    if (array.length != BLOCK_BYTES) {
      return ZeroCopyBuffers.of(array, offset, lengthBytes);
    }
    try (var loan = new BufferLease(() -> giveBack(array))) {
      return loan.share(ByteBuffer.wrap(array, offset, lengthBytes));
    }
  }
}
