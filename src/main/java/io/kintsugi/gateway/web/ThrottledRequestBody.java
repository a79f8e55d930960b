package io.kintsugi.gateway.web;

import io.kintsugi.gateway.web.connection.BodyReadGate;
import io.kintsugi.gateway.web.connection.ConnectionIdleTracker;
import io.vertx.core.Handler;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.streams.ReadStream;
import org.jspecify.annotations.Nullable;

/// The body of an HTTP/1 request in pieces of about 16 KiB, of which it holds at most one.
///
/// Pausing a request lets Vert.x read on for megabytes. This stream keeps the request flowing and
/// stops reading the socket instead, so that the data waits in the kernel.
final class ThrottledRequestBody extends OnDemandBody {
  /// Smaller chunks are joined, because each piece costs a stream frame and a write to the disk.
  private static final int MIN_PIECE_BYTES = 12 * 1024;

  private final HttpServerRequest request;
  private final ConnectionIdleTracker connection;
  private final BodyReadGate gate;
  private @Nullable Buffer piece;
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
    if (wantsData() && bytes != null && (endPending || bytes.length() >= MIN_PIECE_BYTES)) {
      piece = null;
      emit(bytes);
    }
    if (wantsEnd() && endPending && piece == null) {
      endPending = false;
      emitEnd();
    }
    if (!closed) {
      gate.setMode(hasDemand() ? BodyReadGate.Mode.SMALL_READS : BodyReadGate.Mode.STOPPED);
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
  protected void onDemandChanged() {
    // An earlier stage may have paused the request again.
    if (hasDemand() && !request.isEnded()) {
      request.resume();
    }
    deliver();
  }

  @Override
  public ReadStream<Buffer> exceptionHandler(@Nullable Handler<Throwable> handler) {
    if (!request.isEnded()) {
      request.exceptionHandler(handler);
    }
    return this;
  }
}
