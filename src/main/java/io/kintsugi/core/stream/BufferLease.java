package io.kintsugi.core.stream;

import io.netty.buffer.Unpooled;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.buffer.impl.BufferImpl;
import java.nio.ByteBuffer;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;

/// A thread-safe reference count for pooled memory that is shared through buffers. The memory
/// returns to its pool when the owner has closed the lease and every buffer is released.
///
/// A buffer has one holder, and writing it to a stream transfers it to the receiver. Releasing is
/// optional, because unreleased memory is garbage collected; when in doubt, do not release. Streams
/// never release buffers. Call [#detach] before writing one buffer to several streams.
public final class BufferLease implements AutoCloseable {
  private final Runnable returned;
  private final AtomicInteger holders = new AtomicInteger(1);
  private final AtomicBoolean open = new AtomicBoolean(true);

  /// @param onReleased called at most once, when the last reference is released
  public BufferLease(Runnable returned) {
    this.returned = returned;
  }

  /// Creates a buffer for one more holder. Only the owner may call this, before closing the lease.
  public Buffer share(ByteBuffer bytes) {
    if (!open.get()) {
      throw new IllegalStateException("The buffer lease is closed");
    }
    holders.incrementAndGet();
    return new Share(bytes);
  }

  /// Releases the owner's reference.
  @Override
  public void close() {
    if (open.getAndSet(false)) {
      leave();
    }
  }

  /// Releases a buffer, including its slices and views. Idempotent, and a no-op for ordinary
  /// buffers.
  public static void giveBack(Buffer buffer) {
    if (buffer instanceof Share share && share.held.getAndSet(false)) {
      share.loan().leave();
    }
  }

  /// Makes a buffer safe for several holders by never returning its memory to the pool.
  ///
  /// @return whether the buffer was leased before this call
  public static boolean keep(Buffer buffer) {
    return buffer instanceof Share share && share.held.getAndSet(false);
  }

  private void leave() {
    if (holders.decrementAndGet() == 0) {
      returned.run();
    }
  }

  private final class Share extends BufferImpl {
    private final AtomicBoolean held = new AtomicBoolean(true);

    Share(ByteBuffer bytes) {
      super(Unpooled.wrappedBuffer(bytes));
    }

    BufferLease loan() {
      return BufferLease.this;
    }
  }
}
