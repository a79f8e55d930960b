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
/// optional, because unreleased memory is garbage collected; when in doubt, do not release. A
/// stream releases only what it has sent but cannot deliver. Call [#detach] before writing one
/// buffer to several streams.
public final class BufferLease implements AutoCloseable {
  private final Runnable onReleased;
  private final AtomicInteger referenceCount = new AtomicInteger(1);
  private final AtomicBoolean open = new AtomicBoolean(true);

  /// @param onReleased called at most once, when the last reference is released
  public BufferLease(Runnable onReleased) {
    this.onReleased = onReleased;
  }

  /// Creates a buffer for one more holder. Only the owner may call this, before closing the lease.
  public Buffer share(ByteBuffer bytes) {
    if (!open.get()) {
      throw new IllegalStateException("The buffer lease is closed");
    }
    referenceCount.incrementAndGet();
    return new LeasedBuffer(bytes);
  }

  /// Releases the owner's reference.
  @Override
  public void close() {
    if (open.getAndSet(false)) {
      decrement();
    }
  }

  /// Releases a buffer, including its slices and views. Idempotent, and a no-op for ordinary
  /// buffers.
  public static void release(Buffer buffer) {
    if (buffer instanceof LeasedBuffer leased && leased.held.getAndSet(false)) {
      leased.lease().decrement();
    }
  }

  /// Returns a range of a buffer. The result takes over the buffer's lease, so the caller gives up
  /// the buffer.
  ///
  /// A range of less than a quarter is copied. Backpressure counts only the visible bytes, so short
  /// views that wait for a client could otherwise retain any amount of memory.
  public static Buffer narrow(Buffer buffer, int from, int to) {
    if (to - from < buffer.length() / 4) {
      var copy = ZeroCopyBuffers.wrap(buffer.getBytes(from, to));
      release(buffer);
      return copy;
    }
    return buffer instanceof LeasedBuffer leased && leased.held.getAndSet(false)
        ? leased.lease().new LeasedBuffer(leased.bytes.slice(from, to - from))
        : buffer.slice(from, to);
  }

  /// Makes a buffer safe for several holders by never returning its memory to the pool.
  ///
  /// @return whether the buffer was leased before this call
  public static boolean detach(Buffer buffer) {
    return buffer instanceof LeasedBuffer leased && leased.held.getAndSet(false);
  }

  private void decrement() {
    if (referenceCount.decrementAndGet() == 0) {
      onReleased.run();
    }
  }

  /// Extends an internal class because Vert.x casts every buffer to its own implementation.
  private final class LeasedBuffer extends BufferImpl {
    private final AtomicBoolean held = new AtomicBoolean(true);

    private final ByteBuffer bytes;

    LeasedBuffer(ByteBuffer bytes) {
      super(Unpooled.wrappedBuffer(bytes));
      this.bytes = bytes.slice();
    }

    BufferLease lease() {
      return BufferLease.this;
    }
  }
}
