package io.kintsugi.core.stream;

import io.kintsugi.core.MemoryBudgets;
import java.lang.foreign.Arena;
import java.lang.foreign.MemorySegment;
import java.lang.ref.Cleaner;
import java.nio.ByteBuffer;
import java.util.Deque;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.Semaphore;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Pools off-heap buffers of one size. The kernel reads from and writes to them directly, whereas
/// the JVM copies an array for every system call. The leased buffers of a pool are limited by
/// [MemoryBudgets#offHeapPoolBytes].
public final class OffHeapPool {
  /// Of the addresses of [#BLOCKS], as direct I/O requires.
  public static final int ALIGNMENT = 1 << 12;

  /// For blocks that are read through the page cache, rebuilt or decrypted, and for direct reads
  /// that get no huge page. Besides the leases, it holds one buffer per reading thread.
  public static final OffHeapPool BLOCKS =
      new OffHeapPool(
          BlockBufferPool.BLOCK_BYTES,
          () -> Arena.ofAuto().allocate(BlockBufferPool.BLOCK_BYTES, ALIGNMENT).asByteBuffer());

  /// With assertions enabled, released buffers are overwritten to expose use after release.
  private static final boolean POISON_ON_RELEASE = OffHeapPool.class.desiredAssertionStatus();

  private static final Cleaner CLEANER = Cleaner.create();

  /// LIFO, because the most recently used buffer may still be in the CPU cache.
  private final Deque<ByteBuffer> idle = IdleBuffers.register(new ConcurrentLinkedDeque<>());

  private final Supplier<ByteBuffer> allocator;
  private final int maxLeases;
  private final Semaphore leasePermits;

  public OffHeapPool(int bufferBytes, Supplier<ByteBuffer> allocator) {
    this.allocator = allocator;
    long budgetBytes = Math.max(MemoryBudgets.PROCESS.offHeapPoolBytes(), bufferBytes);
    maxLeases = (int) (budgetBytes / bufferBytes);
    leasePermits = new Semaphore(maxLeases);
  }

  public int maxLeases() {
    return maxLeases;
  }

  public int idleCount() {
    return idle.size();
  }

  /// Returns a buffer for the duration of one read.
  public ByteBuffer acquire() {
    var buffer = idle.pollFirst();
    return buffer == null ? allocator.get() : buffer;
  }

  public void release(ByteBuffer buffer) {
    if (POISON_ON_RELEASE) {
      MemorySegment.ofBuffer(buffer.position(0)).fill((byte) 0xDB);
    }
    idle.addFirst(buffer);
  }

  /// Leases a buffer indefinitely, or returns null at the limit. If a lease is leaked, its permit
  /// is reclaimed but its buffer is never reused, because views of it may still exist.
  public @Nullable BorrowedBuffer tryLease() {
    if (!leasePermits.tryAcquire()) {
      return null;
    }
    var lease = new Lease();
    return new BorrowedBuffer(lease.buffer, lease::close);
  }

  private final class Lease {
    private final Cleaner.Cleanable permit = CLEANER.register(this, leasePermits::release);
    private final ByteBuffer buffer = acquire();

    void close() {
      release(buffer);
      permit.clean();
    }
  }
}
