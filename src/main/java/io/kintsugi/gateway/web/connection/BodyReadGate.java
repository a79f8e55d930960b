package io.kintsugi.gateway.web.connection;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufAllocator;
import io.netty.channel.Channel;
import io.netty.channel.RecvByteBufAllocator;
import java.util.function.BooleanSupplier;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/// Controls how much of a request body is read from an HTTP/1 connection. Pausing the request is
/// not enough: Vert.x reads on for up to 3 MiB.
///
/// A request starts with a small read, so that a burst of uploads takes little memory before each
/// has been given its share.
public final class BodyReadGate {
  /// A smaller body is not worth the system calls.
  private static final long MAX_UNGATED_BYTES = 16 * 1024;

  private static final int SMALL_READ_BYTES = 16 * 1024;

  public enum Mode {
    OPEN,
    SMALL_READS,
    STOPPED
  }

  private final Channel channel;
  private final BooleanSupplier isHttp1;
  private Mode mode = Mode.OPEN;
  private @Nullable LongConsumer holder;
  private long receivedBytes;
  private boolean inBody;
  private boolean stopped;

  /// Must be created before the first read, because the channel then keeps its allocator.
  BodyReadGate(Channel channel, BooleanSupplier isHttp1) {
    this.channel = channel;
    this.isHttp1 = isHttp1;
    RecvByteBufAllocator allocator = channel.config().getRecvByteBufAllocator();
    channel.config().setRecvByteBufAllocator(() -> newReadHandle(allocator));
  }

  @SuppressWarnings("deprecation") // The transport still uses this interface.
  private RecvByteBufAllocator.Handle newReadHandle(RecvByteBufAllocator allocator) {
    return new RecvByteBufAllocator.DelegatingHandle(allocator.newHandle()) {
      @Override
      public ByteBuf allocate(ByteBufAllocator buffers) {
        return buffers.ioBuffer(readsLittle() ? Math.min(SMALL_READ_BYTES, guess()) : guess());
      }

      @Override
      public boolean continueReading() {
        return !readsLittle() && super.continueReading();
      }
    };
  }

  private boolean readsLittle() {
    return mode != Mode.OPEN || holder != null || (!inBody && isHttp1.getAsBoolean());
  }

  public void setMode(Mode newMode) {
    mode = newMode;
    update();
  }

  /// Stops reading while the request waits. Passes the size of what has arrived of the body, and of
  /// each later chunk, to `onReceived`.
  public void hold(LongConsumer onReceived) {
    holder = onReceived;
    if (receivedBytes > 0) {
      onReceived.accept(receivedBytes);
    }
  }

  /// Does nothing if a later request holds the gate by now.
  public void release(LongConsumer onReceived) {
    if (onReceived.equals(holder)) {
      holder = null;
      update();
    }
  }

  void onRequestStarted() {
    receivedBytes = 0;
  }

  void onResponseEnded() {
    inBody = false;
  }

  void onBodyChunk(int sizeBytes) {
    inBody = sizeBytes > 0;
    long heldBytes = sizeBytes + ConnectionMonitor.CHUNK_OVERHEAD_BYTES;
    receivedBytes += heldBytes;
    if (holder != null) {
      holder.accept(heldBytes);
    }
  }

  private boolean mustStop() {
    return mode == Mode.STOPPED || (holder != null && receivedBytes > MAX_UNGATED_BYTES);
  }

  /// Must also run after Vert.x has seen the end of each read. If Vert.x has stopped reading
  /// itself, only it may start again, because it would not stop a second time.
  void update() {
    if (mustStop() && channel.config().isAutoRead()) {
      stopped = true;
      channel.config().setAutoRead(false);
    } else if (stopped && !mustStop()) {
      stopped = false;
      channel.config().setAutoRead(true);
    }
  }
}
