package io.kintsugi.core.stream;

import io.netty.buffer.Unpooled;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.buffer.impl.BufferImpl;
import java.nio.ByteBuffer;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;

/// Memory of a pool that travels in buffers. It returns when the lender has closed the loan and
/// each of its buffers was given back, on whichever thread that is.
///
/// A buffer has one holder; writing it to a stream makes the receiver that. Nobody has to give
/// anything back: what is not is collected as any garbage. So in doubt, do not. Streams themselves
/// never do, and who writes one buffer to several of them must [#keep] it first.
public final class BufferLease implements AutoCloseable {
  private final Runnable returned;
  private final AtomicInteger holders = new AtomicInteger(1);
  private final AtomicBoolean open = new AtomicBoolean(true);

  /// @param returned called at most once, when nobody reads the memory any more
  public BufferLease(Runnable returned) {
    this.returned = returned;
  }

  /// Some of the memory, for one more holder; the lender's to ask, before it closes.
  public Buffer share(ByteBuffer bytes) {
    if (!open.get()) {
      throw new IllegalStateException("the loan is closed");
    }
    holders.incrementAndGet();
    return new Share(bytes);
  }

  /// The lender itself has done with the memory.
  @Override
  public void close() {
    if (open.getAndSet(false)) {
      leave();
    }
  }

  /// The holder has done with a buffer, and with all slices and views of it. Does nothing to one
  /// that was not lent, and nothing a second time.
  public static void giveBack(Buffer buffer) {
    if (buffer instanceof Share share && share.held.getAndSet(false)) {
      share.loan().leave();
    }
  }

  /// Makes a buffer an ordinary one, which many may hold: its memory will never return.
  ///
  /// @return whether it was lent until now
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
