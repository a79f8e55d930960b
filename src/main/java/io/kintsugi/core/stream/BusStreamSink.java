package io.kintsugi.core.stream;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.Future;
import io.vertx.core.Handler;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.util.ArrayDeque;
import org.jspecify.annotations.Nullable;

/// The event bus implementation of [ByteStreamSink]. Sends data while it has credit and queues the
/// rest.
///
/// It also waits while the connection to another node has not written its earlier frames. What a
/// stream holds on a slow link therefore does not depend on the receiver's window.
public final class BusStreamSink extends StreamEndpoint implements ByteStreamSink {
  private record PendingWrite(Buffer bytes, Promise<Void> sent) {}

  private static final int MAX_UNWRITTEN_BYTES = StreamTransport.SHARD_WINDOW_BYTES;

  private final Promise<Void> done = Promise.promise();
  private final ArrayDeque<PendingWrite> queue = new ArrayDeque<>();
  private long creditBytes;
  private long unwrittenBytes;
  private long nextSequence;
  private Buffer trailer = StreamFrame.NO_DATA;
  private boolean ending;
  private boolean endSent;
  private @Nullable Handler<Void> drainHandler;
  private @Nullable Handler<Throwable> exceptionHandler;

  BusStreamSink(StreamMultiplexer multiplexer, long streamId) {
    super(multiplexer, streamId);
  }

  void connect(StreamFrame.Address receiver, long windowBytes) {
    setPeer(receiver, windowBytes);
    creditBytes = windowBytes;
    sendFrame(StreamFrame.Kind.OPEN, 0);
  }

  @Override
  public StreamOffer offer() {
    return new StreamOffer(multiplexer.address(), streamId);
  }

  @Override
  StreamFrame.Kind handshakeKind() {
    return StreamFrame.Kind.ACCEPT;
  }

  @Override
  void onFrame(StreamFrame frame) {
    switch (frame.kind()) {
      case ACCEPT, CREDIT -> addCredit(frame.number());
      case CLOSED -> {
        if (endSent) {
          finish();
          done.tryComplete();
        } else {
          fail(unexpectedFrame(frame), true);
        }
      }
      default -> fail(unexpectedFrame(frame), true);
    }
  }

  private static KintsugiException unexpectedFrame(StreamFrame frame) {
    return KintsugiException.of(
        FailureCode.INTERNAL_ERROR, "Unexpected stream frame " + frame.kind());
  }

  private void addCredit(long bytes) {
    creditBytes += bytes;
    sendQueued();
  }

  private void sendQueued() {
    // Completing a write can re-enter write, end or abort.
    while (creditBytes() > 0 && !queue.isEmpty()) {
      var pending = queue.remove();
      sendData(pending.bytes());
      pending.sent().complete();
    }
    sendEnd();
    notifyDrained();
  }

  private void notifyDrained() {
    var handler = drainHandler;
    if (handler != null && !writeQueueFull()) {
      drainHandler = null;
      handler.handle(null);
    }
  }

  private void sendData(Buffer bytes) {
    int lengthBytes = bytes.length();
    creditBytes -= lengthBytes;
    recordProgress();
    var written = sendFrame(StreamFrame.Kind.DATA, nextSequence++, bytes);
    if (!written.isComplete()) {
      unwrittenBytes += lengthBytes;
      written.onSuccess(_ -> runLater(() -> onWritten(lengthBytes)));
    }
  }

  private void onWritten(int lengthBytes) {
    unwrittenBytes -= lengthBytes;
    sendQueued();
  }

  /// Sends END once the peer is connected and the queue is empty. END consumes no credit.
  private void sendEnd() {
    if (ending && !endSent && !isEnded() && queue.isEmpty() && hasPeer()) {
      endSent = true;
      recordProgress();
      sendFrame(StreamFrame.Kind.END, nextSequence++, trailer);
    }
  }

  @Override
  public Future<Void> write(Buffer bytes) {
    multiplexer.requireContext();
    if (isEnded() || ending) {
      return Future.failedFuture(closedError());
    }
    if (bytes.length() == 0) {
      return Future.succeededFuture();
    }
    if (creditBytes() > 0 && queue.isEmpty()) {
      sendData(bytes);
      return isEnded() ? Future.failedFuture(closedError()) : Future.succeededFuture();
    }
    Promise<Void> sent = Promise.promise();
    queue.add(new PendingWrite(bytes, sent));
    return sent.future();
  }

  private KintsugiException closedError() {
    var failure = failure();
    return failure != null
        ? failure
        : KintsugiException.cancelled("Cannot write to a stream that has ended");
  }

  @Override
  public Future<Void> end() {
    multiplexer.requireContext();
    ending = true;
    sendEnd();
    return done.future();
  }

  @Override
  public Future<Void> endWithTrailer(@Nullable String text) {
    if (text != null && !ending) {
      trailer = Buffer.buffer(text);
    }
    return end();
  }

  @Override
  public void abort(KintsugiException failure) {
    multiplexer.requireContext();
    fail(failure, true);
  }

  @Override
  StreamFrame.Kind failureKind() {
    return StreamFrame.Kind.ERROR;
  }

  @Override
  void onFailed(KintsugiException failure) {
    done.tryFail(failure);
    while (!queue.isEmpty()) {
      queue.remove().sent().fail(failure);
    }
    if (exceptionHandler != null) {
      exceptionHandler.handle(failure);
    }
    notifyDrained();
  }

  @Override
  public Future<Void> done() {
    return done.future();
  }

  @Override
  public long creditBytes() {
    return unwrittenBytes < MAX_UNWRITTEN_BYTES ? Math.max(0, creditBytes) : 0;
  }

  @Override
  public boolean writeQueueFull() {
    return !isEnded() && (creditBytes() == 0 || !queue.isEmpty());
  }

  @Override
  public BusStreamSink drainHandler(@Nullable Handler<Void> handler) {
    multiplexer.requireContext();
    drainHandler = handler;
    if (isEnded()) {
      runLater(this::notifyDrained);
    }
    return this;
  }

  @Override
  public BusStreamSink exceptionHandler(@Nullable Handler<Throwable> handler) {
    multiplexer.requireContext();
    exceptionHandler = handler;
    var failure = failure();
    if (handler != null && failure != null) {
      handler.handle(failure);
    }
    return this;
  }

  /// Has no effect, because the receiver's window determines when the queue is full.
  @Override
  public BusStreamSink setWriteQueueMaxSize(int maxSize) {
    return this;
  }
}
