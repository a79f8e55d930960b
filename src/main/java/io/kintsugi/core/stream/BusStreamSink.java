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
public final class BusStreamSink extends StreamEndpoint implements ByteStreamSink {
  private record Waiting(Buffer bytes, Promise<Void> sent) {}

  private final Promise<Void> done = Promise.promise();
  private final ArrayDeque<Waiting> queue = new ArrayDeque<>();
  private long creditBytes;
  private long nextNumber;
  private boolean ending;
  private boolean endSent;
  private @Nullable Handler<Void> drainHandler;
  private @Nullable Handler<Throwable> exceptionHandler;

  BusStreamSink(StreamMultiplexer hub, long stream) {
    super(hub, stream);
  }

  void connect(StreamFrame.Address receiver, long windowBytes) {
    meet(receiver);
    creditBytes = windowBytes;
    say(StreamFrame.Kind.OPEN, 0);
  }

  @Override
  public StreamOffer offer() {
    return new StreamOffer(hub.address(), stream);
  }

  @Override
  StreamFrame.Kind greeting() {
    return StreamFrame.Kind.ACCEPT;
  }

  @Override
  void onFrame(StreamFrame frame) {
    switch (frame.kind()) {
      case ACCEPT, CREDIT -> grant(frame.number());
      case CLOSED -> {
        if (endSent) {
          finish();
          done.tryComplete();
        } else {
          finish(unexpected(frame), true);
        }
      }
      default -> finish(unexpected(frame), true);
    }
  }

  private static KintsugiException unexpected(StreamFrame frame) {
    return KintsugiException.of(FailureCode.INTERNAL_ERROR, "Unexpected stream frame " + frame.kind());
  }

  private void grant(long bytes) {
    creditBytes += bytes;
    // Completing a write can re-enter write, end or abort.
    while (creditBytes > 0 && !queue.isEmpty()) {
      var waiting = queue.remove();
      send(waiting.bytes());
      waiting.sent().complete();
    }
    sendEnd();
    drained();
  }

  private void drained() {
    var handler = drainHandler;
    if (handler != null && !writeQueueFull()) {
      drainHandler = null;
      handler.handle(null);
    }
  }

  private void send(Buffer bytes) {
    creditBytes -= bytes.length();
    moved();
    say(StreamFrame.Kind.DATA, nextNumber++, bytes);
  }

  /// Sends END once the peer is connected and the queue is empty. END consumes no credit.
  private void sendEnd() {
    if (ending && !endSent && !isEnded() && queue.isEmpty() && hasPeer()) {
      endSent = true;
      moved();
      say(StreamFrame.Kind.END, nextNumber++);
    }
  }

  @Override
  public Future<Void> write(Buffer bytes) {
    hub.here();
    if (isEnded() || ending) {
      return Future.failedFuture(whyNot());
    }
    if (bytes.length() == 0) {
      return Future.succeededFuture();
    }
    if (creditBytes > 0 && queue.isEmpty()) {
      send(bytes);
      return isEnded() ? Future.failedFuture(whyNot()) : Future.succeededFuture();
    }
    Promise<Void> sent = Promise.promise();
    queue.add(new Waiting(bytes, sent));
    return sent.future();
  }

  private KintsugiException whyNot() {
    var failure = failure();
    return failure != null
        ? failure
        : KintsugiException.of(
            FailureCode.CANCELLED, "Cannot write to a stream that has ended");
  }

  @Override
  public Future<Void> end() {
    hub.here();
    ending = true;
    sendEnd();
    return done.future();
  }

  @Override
  public void abort(KintsugiException failure) {
    hub.here();
    finish(failure, true);
  }

  @Override
  StreamFrame.Kind failureKind() {
    return StreamFrame.Kind.ERROR;
  }

  @Override
  void failed(KintsugiException failure) {
    done.tryFail(failure);
    while (!queue.isEmpty()) {
      queue.remove().sent().fail(failure);
    }
    if (exceptionHandler != null) {
      exceptionHandler.handle(failure);
    }
    drained();
  }

  @Override
  public Future<Void> done() {
    return done.future();
  }

  @Override
  public boolean writeQueueFull() {
    return !isEnded() && (creditBytes <= 0 || !queue.isEmpty());
  }

  @Override
  public BusStreamSink drainHandler(@Nullable Handler<Void> handler) {
    hub.here();
    drainHandler = handler;
    if (isEnded()) {
      soon(this::drained);
    }
    return this;
  }

  @Override
  public BusStreamSink exceptionHandler(@Nullable Handler<Throwable> handler) {
    hub.here();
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
