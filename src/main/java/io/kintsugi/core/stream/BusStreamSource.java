package io.kintsugi.core.stream;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.Handler;
import io.vertx.core.buffer.Buffer;
import java.util.ArrayDeque;
import org.jspecify.annotations.Nullable;

/// The event bus implementation of [ByteStreamSource]. Buffers at most one window plus one frame.
public final class BusStreamSource extends StreamEndpoint implements ByteStreamSource {
  private final int windowBytes;
  private final ArrayDeque<Buffer> arrived = new ArrayDeque<>();
  private long demand = Long.MAX_VALUE;
  private long nextNumber;
  private long takenBytes;
  private long waitingBytes;
  private long waitingBytesMax;
  private boolean endArrived;
  private boolean delivering;
  private @Nullable Handler<Buffer> handler;
  private @Nullable Handler<Void> endHandler;
  private @Nullable Handler<Throwable> exceptionHandler;

  BusStreamSource(StreamMultiplexer hub, long stream, int windowBytes) {
    if (windowBytes < 1) {
      throw new IllegalArgumentException("windowBytes must be positive: " + windowBytes);
    }
    this.windowBytes = windowBytes;
    super(hub, stream);
  }

  void accept(StreamFrame.Address sender) {
    meet(sender);
    say(StreamFrame.Kind.ACCEPT, windowBytes);
  }

  @Override
  public StreamTicket ticket() {
    return new StreamTicket(hub.address(), stream, windowBytes);
  }

  public long waitingBytesMax() {
    return waitingBytesMax;
  }

  @Override
  StreamFrame.Kind greeting() {
    return StreamFrame.Kind.OPEN;
  }

  @Override
  void onFrame(StreamFrame frame) {
    switch (frame.kind()) {
      case OPEN -> {}
      case DATA -> {
        if (inOrder(frame)) {
          moved();
          arrived.add(frame.data());
          waitingBytes += frame.data().length();
          waitingBytesMax = Math.max(waitingBytesMax, waitingBytes);
          deliver();
        }
      }
      case END -> {
        if (inOrder(frame)) {
          moved();
          endArrived = true;
          deliver();
        }
      }
      default ->
          finish(
              KintsugiException.of(FailureCode.INTERNAL_ERROR, "Unexpected stream frame " + frame.kind()),
              true);
    }
  }

  private boolean inOrder(StreamFrame frame) {
    if (frame.number() == nextNumber && !endArrived) {
      nextNumber++;
      return true;
    }
    var lost =
        KintsugiException.of(
            FailureCode.UNAVAILABLE,
            "Stream frame " + nextNumber + " was lost; received frame " + frame.number());
    finish(lost, true);
    return false;
  }

  private void deliver() {
    if (delivering) {
      return;
    }
    delivering = true;
    try {
      while (!isEnded() && demand > 0 && handler != null && !arrived.isEmpty()) {
        handOver(handler, arrived.remove());
      }
    } catch (RuntimeException | Error e) {
      // The handler lost these bytes, so continuing would leave a gap in the data.
      finish(KintsugiException.from(e), true);
      throw e;
    } finally {
      delivering = false;
    }
    if (endArrived && arrived.isEmpty() && !isEnded() && demand > 0 && endHandler != null) {
      finish();
      say(StreamFrame.Kind.CLOSED, 0);
      endHandler.handle(null);
    }
  }

  private void handOver(Handler<Buffer> to, Buffer bytes) {
    if (demand != Long.MAX_VALUE) {
      demand--;
    }
    waitingBytes -= bytes.length();
    takenBytes += bytes.length();
    moved();
    // Returning credit every half window keeps the sender busy with few frames.
    if (takenBytes >= (windowBytes + 1) / 2 && !endArrived) {
      say(StreamFrame.Kind.CREDIT, takenBytes);
      takenBytes = 0;
    }
    to.handle(bytes);
  }

  @Override
  public void cancel(KintsugiException reason) {
    hub.here();
    if (!isEnded()) {
      exceptionHandler = null;
      finish(reason, true);
    }
  }

  @Override
  StreamFrame.Kind failureKind() {
    return StreamFrame.Kind.CANCEL;
  }

  @Override
  void failed(KintsugiException cause) {
    arrived.clear();
    waitingBytes = 0;
    if (exceptionHandler != null) {
      exceptionHandler.handle(cause);
    }
  }

  @Override
  public BusStreamSource handler(@Nullable Handler<Buffer> next) {
    hub.here();
    handler = next;
    deliver();
    return this;
  }

  @Override
  public BusStreamSource pause() {
    hub.here();
    demand = 0;
    return this;
  }

  @Override
  public BusStreamSource resume() {
    return fetch(Long.MAX_VALUE);
  }

  @Override
  public BusStreamSource fetch(long amount) {
    hub.here();
    if (amount < 0) {
      throw new IllegalArgumentException("amount must not be negative: " + amount);
    }
    demand = demand + amount < 0 ? Long.MAX_VALUE : demand + amount;
    deliver();
    return this;
  }

  @Override
  public BusStreamSource endHandler(@Nullable Handler<Void> next) {
    hub.here();
    endHandler = next;
    deliver();
    return this;
  }

  @Override
  public BusStreamSource exceptionHandler(@Nullable Handler<Throwable> next) {
    hub.here();
    exceptionHandler = next;
    var failure = failure();
    if (next != null && failure != null) {
      next.handle(failure);
    }
    return this;
  }
}
