package io.kintsugi.core.stream;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.buffer.impl.BufferImpl;
import io.vertx.core.internal.buffer.BufferInternal;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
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
    return new LeasedBuffer(Unpooled.wrappedBuffer(bytes));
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
        ? leased.lease().new LeasedBuffer(leased.getByteBuf().slice(from, to - from))
        : buffer.slice(from, to);
  }

  /// Like [#narrow], but the caller keeps the buffer, and both must be released.
  public static Buffer retainRange(Buffer buffer, int from, int to) {
    if (buffer instanceof LeasedBuffer leased && leased.held.get()) {
      leased.lease().referenceCount.incrementAndGet();
      return narrow(leased.lease().new LeasedBuffer(leased.getByteBuf()), from, to);
    }
    return narrow(buffer.slice(), from, to);
  }

  /// Returns a view of the buffers in order, which takes over their leases.
  public static Buffer join(List<Buffer> buffers) {
    if (buffers.size() == 1) {
      return buffers.getFirst();
    }
    var parts = List.copyOf(buffers);
    var bytes = new ByteBuf[parts.size()];
    Arrays.setAll(bytes, index -> ((BufferInternal) parts.get(index)).getByteBuf());
    var lease = new BufferLease(() -> parts.forEach(BufferLease::release));
    return lease.new LeasedBuffer(Unpooled.wrappedUnmodifiableBuffer(bytes));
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

    LeasedBuffer(ByteBuf bytes) {
      super(bytes);
    }

    BufferLease lease() {
      return BufferLease.this;
    }
  }
}
