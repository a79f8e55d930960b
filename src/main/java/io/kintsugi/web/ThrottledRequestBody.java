package io.kintsugi.web;

import io.kintsugi.web.connection.BodyReadGate;
import io.kintsugi.web.connection.ConnectionIdleTracker;
import io.vertx.core.Handler;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.streams.ReadStream;
import org.jspecify.annotations.Nullable;

/// The body of an HTTP/1 request in pieces of about 16 KiB, of which it holds at most one.
///
/// Pausing a request lets Vert.x read on for megabytes. This stream keeps the request flowing and
/// stops reading the socket instead, so that the data waits in the kernel. It is initially paused.
final class ThrottledRequestBody implements ReadStream<Buffer> {
  /// Smaller chunks are joined, because each piece costs a stream frame and a write to the disk.
  private static final int MIN_PIECE_BYTES = 12 * 1024;

  private final HttpServerRequest request;
  private final ConnectionIdleTracker connection;
  private final BodyReadGate gate;
  private @Nullable Buffer piece;
  private @Nullable Handler<Buffer> dataHandler;
  private @Nullable Handler<Void> endHandler;
  private long demand;
  private boolean endPending;
  private boolean closed;

  ThrottledRequestBody(HttpServerRequest request, ConnectionIdleTracker connection) {
    this.request = request;
    this.connection = connection;
    gate = connection.bodyGate();
    gate.setMode(BodyReadGate.Mode.STOPPED);
    request.handler(this::onData);
    request.endHandler(_ -> onEnd());
    request.resume();
  }

  private void onData(Buffer bytes) {
    if (closed) {
      return;
    }
    // The reader sees only whole pieces, but the client is not idle.
    connection.recordProgress(0);
    piece = (piece == null ? Buffer.buffer(bytes.length()) : piece).appendBuffer(bytes);
    deliver();
  }

  private void onEnd() {
    endPending = !closed;
    close();
    deliver();
  }

  private void deliver() {
    var bytes = piece;
    var onPiece = dataHandler;
    if (demand > 0
        && onPiece != null
        && bytes != null
        && (endPending || bytes.length() >= MIN_PIECE_BYTES)) {
      piece = null;
      demand--;
      onPiece.handle(bytes);
    }
    var onEnd = endHandler;
    if (demand > 0 && onEnd != null && endPending && piece == null) {
      endPending = false;
      onEnd.handle(null);
    }
    if (!closed) {
      gate.setMode(demand > 0 ? BodyReadGate.Mode.SMALL_READS : BodyReadGate.Mode.STOPPED);
    }
  }

  /// Hands the connection back, and discards the rest of the body. Idempotent.
  void close() {
    if (!closed) {
      closed = true;
      gate.setMode(BodyReadGate.Mode.OPEN);
    }
  }

  @Override
  public ReadStream<Buffer> fetch(long amount) {
    demand = Math.min(demand, Long.MAX_VALUE - amount) + amount;
    // An earlier stage may have paused the request again.
    if (!request.isEnded()) {
      request.resume();
    }
    deliver();
    return this;
  }

  @Override
  public ReadStream<Buffer> resume() {
    return fetch(Long.MAX_VALUE);
  }

  @Override
  public ReadStream<Buffer> pause() {
    demand = 0;
    deliver();
    return this;
  }

  @Override
  public ReadStream<Buffer> handler(@Nullable Handler<Buffer> handler) {
    dataHandler = handler;
    return this;
  }

  @Override
  public ReadStream<Buffer> endHandler(@Nullable Handler<Void> handler) {
    endHandler = handler;
    return this;
  }

  @Override
  public ReadStream<Buffer> exceptionHandler(@Nullable Handler<Throwable> handler) {
    if (!request.isEnded()) {
      request.exceptionHandler(handler);
    }
    return this;
  }
}
