package io.kintsugi.web.connection;

import io.netty.channel.Channel;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/// Stops reading an HTTP/1 connection while its request waits, and reports the memory that its body
/// has taken until then. Pausing the request is not enough: Vert.x reads on for up to 3 MiB.
public final class BodyReadGate {
  /// A smaller body is not worth the system calls.
  private static final long MAX_UNGATED_BYTES = 16 * 1024;

  private final Channel channel;
  private @Nullable LongConsumer holder;
  private long receivedBytes;
  private boolean stopped;

  BodyReadGate(Channel channel) {
    this.channel = channel;
  }

  /// Passes the size of what has arrived of the body, and of each later chunk, to `onReceived`.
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
      if (stopped) {
        stopped = false;
        channel.config().setAutoRead(true);
      }
    }
  }

  void onRequestStarted() {
    receivedBytes = 0;
  }

  void onBodyChunk(int sizeBytes) {
    long heldBytes = sizeBytes + ConnectionMonitor.CHUNK_OVERHEAD_BYTES;
    receivedBytes += heldBytes;
    if (holder != null) {
      holder.accept(heldBytes);
    }
  }

  /// Must run after Vert.x has seen the end of the read. If Vert.x has stopped reading itself, only
  /// it may start again, because it would not stop a second time.
  void afterRead() {
    if (holder != null && receivedBytes > MAX_UNGATED_BYTES && channel.config().isAutoRead()) {
      stopped = true;
      channel.config().setAutoRead(false);
    }
  }
}
