package io.kintsugi.core.stream;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.Future;
import io.vertx.core.Handler;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.util.ArrayDeque;
import org.jspecify.annotations.Nullable;

/// The event bus implementation of [ByteStreamSource]. Buffers at most one window plus one frame.
public final class BusStreamSource extends StreamEndpoint implements ByteStreamSource {
  private final int initialWindowBytes;
  private final Promise<Void> senderEnded = Promise.promise();
  private final Promise<Void> closed = Promise.promise();
  private final ArrayDeque<Buffer> buffered = new ArrayDeque<>();
  private int windowBytes;
  private long demand = Long.MAX_VALUE;
  private long nextSequence;

  /// The credit that was granted for data that has not reached the handler yet.
  private long outstandingBytes;

  private long bufferedBytes;
  private long peakBufferedBytes;
  private boolean endArrived;
  private boolean delivering;
  private @Nullable String trailer;
  private @Nullable Handler<Buffer> handler;
  private @Nullable Handler<Void> endHandler;
  private @Nullable Handler<Throwable> exceptionHandler;

  BusStreamSource(StreamMultiplexer multiplexer, long streamId, int windowBytes) {
    if (windowBytes < 1) {
      throw new IllegalArgumentException("windowBytes must be positive: " + windowBytes);
    }
    super(multiplexer, streamId);
    this.windowBytes = windowBytes;
    initialWindowBytes = windowBytes;
    outstandingBytes = windowBytes;
  }

  void accept(StreamFrame.Address sender) {
    setPeer(sender, 0);
    sendFrame(StreamFrame.Kind.ACCEPT, windowBytes);
  }

  @Override
  public StreamTicket ticket() {
    return new StreamTicket(multiplexer.address(), streamId, initialWindowBytes);
  }

  @Override
  public @Nullable String trailer() {
    return trailer;
  }

  public long peakBufferedBytes() {
    return peakBufferedBytes;
  }

  @Override
  StreamFrame.Kind handshakeKind() {
    return StreamFrame.Kind.OPEN;
  }

  @Override
  void onFrame(StreamFrame frame) {
    switch (frame.kind()) {
      case OPEN -> {}
      case DATA -> {
        if (checkSequence(frame)) {
          recordProgress();
          buffered.add(frame.data());
          bufferedBytes += frame.data().length();
          peakBufferedBytes = Math.max(peakBufferedBytes, bufferedBytes);
          deliver();
        }
      }
      case END -> {
        if (checkSequence(frame)) {
          recordProgress();
          endArrived = true;
          trailer = frame.data().length() == 0 ? null : frame.data().toString();
          deliver();
          senderEnded.complete();
        }
      }
      default ->
          fail(
              KintsugiException.of(
                  FailureCode.INTERNAL_ERROR, "Unexpected stream frame " + frame.kind()),
              true);
    }
  }

  private boolean checkSequence(StreamFrame frame) {
    if (frame.number() == nextSequence && !endArrived) {
      nextSequence++;
      return true;
    }
    var failure =
        KintsugiException.unavailable(
            "Stream frame " + nextSequence + " was lost; received frame " + frame.number());
    fail(failure, true);
    return false;
  }

  private void deliver() {
    if (delivering) {
      return;
    }
    delivering = true;
    try {
      while (!isEnded() && demand > 0 && handler != null && !buffered.isEmpty()) {
        deliverBuffer(handler, buffered.remove());
      }
    } catch (RuntimeException | Error e) {
      // The handler lost these bytes, so continuing would leave a gap in the data.
      fail(KintsugiException.from(e), true);
      throw e;
    } finally {
      delivering = false;
    }
    if (endArrived && buffered.isEmpty() && !isEnded() && demand > 0 && endHandler != null) {
      finish();
      sendFrame(StreamFrame.Kind.CLOSED, 0);
      closed.complete();
      endHandler.handle(null);
    }
  }

  private void deliverBuffer(Handler<Buffer> consumer, Buffer bytes) {
    if (demand != Long.MAX_VALUE) {
      demand--;
    }
    bufferedBytes -= bytes.length();
    outstandingBytes -= bytes.length();
    recordProgress();
    if (windowBytes > 0) {
      grant(windowBytes);
    }
    consumer.handle(bytes);
  }

  @Override
  public void setWindow(int newWindowBytes) {
    windowBytes = newWindowBytes;
    if (newWindowBytes > 0) {
      grant(newWindowBytes);
    }
  }

  @Override
  public long grant(int limitBytes) {
    long missingBytes = limitBytes - outstandingBytes;
    // Returning credit every half window keeps the sender busy with few frames.
    if (missingBytes >= (limitBytes + 1) / 2 && hasPeer() && !endArrived && !isEnded()) {
      outstandingBytes = limitBytes;
      sendFrame(StreamFrame.Kind.CREDIT, missingBytes);
    }
    return endArrived ? bufferedBytes : outstandingBytes;
  }

  @Override
  public Future<Void> senderEnded() {
    return senderEnded.future();
  }

  @Override
  public Future<Void> closed() {
    return closed.future();
  }

  @Override
  public void cancel(KintsugiException reason) {
    multiplexer.requireContext();
    if (!isEnded()) {
      exceptionHandler = null;
      fail(reason, true);
    }
  }

  @Override
  StreamFrame.Kind failureKind() {
    return StreamFrame.Kind.CANCEL;
  }

  @Override
  void onFailed(KintsugiException cause) {
    buffered.forEach(BufferLease::release);
    buffered.clear();
    bufferedBytes = 0;
    closed.complete();
    if (exceptionHandler != null) {
      exceptionHandler.handle(cause);
    }
  }

  @Override
  public BusStreamSource handler(@Nullable Handler<Buffer> newHandler) {
    multiplexer.requireContext();
    handler = newHandler;
    deliver();
    return this;
  }

  @Override
  public BusStreamSource pause() {
    multiplexer.requireContext();
    demand = 0;
    return this;
  }

  @Override
  public BusStreamSource resume() {
    return fetch(Long.MAX_VALUE);
  }

  @Override
  public BusStreamSource fetch(long amount) {
    multiplexer.requireContext();
    if (amount < 0) {
      throw new IllegalArgumentException("amount must not be negative: " + amount);
    }
    demand = demand + amount < 0 ? Long.MAX_VALUE : demand + amount;
    deliver();
    return this;
  }

  @Override
  public BusStreamSource endHandler(@Nullable Handler<Void> newHandler) {
    multiplexer.requireContext();
    endHandler = newHandler;
    deliver();
    return this;
  }

  @Override
  public BusStreamSource exceptionHandler(@Nullable Handler<Throwable> newHandler) {
    multiplexer.requireContext();
    exceptionHandler = newHandler;
    var failure = failure();
    if (newHandler != null && failure != null) {
      newHandler.handle(failure);
    }
    return this;
  }
}
