package io.kintsugi.driver.local;

import io.kintsugi.driver.StorageDriver;
import java.lang.ref.Cleaner;
import java.nio.ByteBuffer;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;

/// Pools off-heap [HugePages] buffers for direct I/O: one per reading thread, plus leased buffers
/// totaling at most an eighth of the maximum heap size.
final class HugePagePool {
  static final int MAX_LEASES =
      Math.clamp(Runtime.getRuntime().maxMemory() / 8 / HugePages.BYTES, 1, 256);

  /// LIFO, because the most recently used buffer may still be in the CPU cache.
  private static final ConcurrentLinkedDeque<ByteBuffer> IDLE = new ConcurrentLinkedDeque<>();

  private static final Semaphore LEASE_PERMITS = new Semaphore(MAX_LEASES);
  private static final Cleaner CLEANER = Cleaner.create();

  private HugePagePool() {}

  /// Returns a buffer for the duration of one read.
  static ByteBuffer acquire() {
    var idle = IDLE.pollFirst();
    return idle == null ? HugePages.allocate() : idle;
  }

  static void release(ByteBuffer page) {
    IDLE.addFirst(page);
  }

  /// Leases a buffer indefinitely, or returns null at the limit. If a lease is leaked, its permit
  /// is reclaimed but its buffer is never reused, because views of it may still exist.
  static StorageDriver.@Nullable BorrowedBuffer tryLease() {
    if (!LEASE_PERMITS.tryAcquire()) {
      return null;
    }
    var lease = new Lease();
    return new StorageDriver.BorrowedBuffer(lease.page, lease::close);
  }

  private static final class Lease {
    private final Cleaner.Cleanable permit = CLEANER.register(this, LEASE_PERMITS::release);
    private final ByteBuffer page = acquire();

    void close() {
      release(page);
      permit.clean();
    }
  }
}
