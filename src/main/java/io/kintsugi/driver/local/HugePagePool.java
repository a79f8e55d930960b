package io.kintsugi.driver.local;

import io.kintsugi.driver.StorageDriver;
import java.lang.ref.Cleaner;
import java.nio.ByteBuffer;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;

/// The [HugePages] that disks read into, outside of the heap: one for each thread that reads, and
/// those that are lent, which are at most an eighth of the heap's size.
final class HugePagePool {
  static final int LENT_MAX =
      Math.clamp(Runtime.getRuntime().maxMemory() / 8 / HugePages.BYTES, 1, 256);

  /// The last one used is the first to be used again: it may still be in the processor's cache.
  private static final ConcurrentLinkedDeque<ByteBuffer> IDLE = new ConcurrentLinkedDeque<>();

  private static final Semaphore LENDABLE = new Semaphore(LENT_MAX);
  private static final Cleaner FORGOTTEN = Cleaner.create();

  private HugePagePool() {}

  /// For the time of one read.
  static ByteBuffer take() {
    var idle = IDLE.pollFirst();
    return idle == null ? HugePages.allocate() : idle;
  }

  static void giveBack(ByteBuffer page) {
    IDLE.addFirst(page);
  }

  /// For any time; null while too many are lent. A page that is forgotten is never used again,
  /// since somebody may still have a view of it, but another may be lent in its place.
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
