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
  static final int LENT_MAX =
      Math.clamp(Runtime.getRuntime().maxMemory() / 8 / HugePages.BYTES, 1, 256);

  /// LIFO, because the most recently used buffer may still be in the CPU cache.
  private static final ConcurrentLinkedDeque<ByteBuffer> IDLE = new ConcurrentLinkedDeque<>();

  private static final Semaphore LENDABLE = new Semaphore(LENT_MAX);
  private static final Cleaner FORGOTTEN = Cleaner.create();

  private HugePagePool() {}

  /// Returns a buffer for the duration of one read.
  static ByteBuffer take() {
    var idle = IDLE.pollFirst();
    return idle == null ? HugePages.allocate() : idle;
  }

  static void giveBack(ByteBuffer page) {
    IDLE.addFirst(page);
  }

  /// Leases a buffer indefinitely, or returns null at the limit. If a lease is leaked, its permit
  /// is reclaimed but its buffer is never reused, because views of it may still exist.
  static StorageDriver.@Nullable Lent lend() {
    if (!LENDABLE.tryAcquire()) {
      return null;
    }
    var lease = new Lease();
    return new StorageDriver.Lent(lease.page, lease::end);
  }

  private static final class Lease {
    private final Cleaner.Cleanable counted = FORGOTTEN.register(this, LENDABLE::release);
    private final ByteBuffer page = take();

    void end() {
      giveBack(page);
      counted.clean();
    }
  }
}
