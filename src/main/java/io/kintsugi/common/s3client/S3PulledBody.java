package io.kintsugi.common.s3client;

import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpClientResponse;
import java.time.Duration;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/// A response body that is received only as fast as it is read. Confined to its client's context.
public final class S3PulledBody {
  /// Smaller pieces are joined. A server must send this much within the timeout, so that it cannot
  /// keep a transfer alive with single bytes.
  private static final int MIN_CHUNK_BYTES = 16 << 10;

  private final Vertx vertx;
  private final HttpClientResponse response;
  private final Duration timeout;
  private Buffer received = Buffer.buffer(0);
  private @Nullable Promise<Buffer> reader;
  private @Nullable Throwable failure;
  private long timerId;
  private boolean ended;

  S3PulledBody(Vertx vertx, HttpClientResponse response, Duration timeout) {
    this.vertx = vertx;
    this.response = response;
    this.timeout = timeout;
    response.handler(this::receive);
    response.exceptionHandler(this::abort);
    response.endHandler(_ -> {
      ended = true;
      deliver();
    });
  }

  private void receive(Buffer bytes) {
    if (failure != null) {
      return;
    }
    received =
        received.length() == 0
            ? bytes
            : Buffer.buffer(received.length() + bytes.length())
                .appendBuffer(received)
                .appendBuffer(bytes);
    if (received.length() >= MIN_CHUNK_BYTES) {
      response.pause();
      deliver();
    }
  }

  /// Returns the next chunk, which is empty at the end. Only one read may be pending.
  public Future<Buffer> read() {
    if (failure != null) {
      return Future.failedFuture(failure);
    }
    if (ended || received.length() >= MIN_CHUNK_BYTES) {
      return Future.succeededFuture(take());
    }
    Promise<Buffer> next = Promise.promise();
    reader = next;
    timerId =
        vertx.setTimer(
            timeout.toMillis(), _ -> abort(new TimeoutException("the response has stalled")));
    response.resume();
    return next.future();
  }

  private Buffer take() {
    var bytes = received;
    received = Buffer.buffer(0);
    return bytes;
  }

  private void deliver() {
    var waiting = reader;
    if (waiting != null) {
      reader = null;
      vertx.cancelTimer(timerId);
      if (failure == null) {
        waiting.complete(take());
      } else {
        waiting.fail(failure);
      }
    }
  }

  /// Fails all reads and closes the connection, unless the body has been received entirely.
  public void abort(Throwable cause) {
    if (failure == null && !ended) {
      failure = cause;
      response.resume();
      response.request().reset();
      deliver();
    }
  }
}
