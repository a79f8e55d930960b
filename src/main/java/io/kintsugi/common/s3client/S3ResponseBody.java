package io.kintsugi.common.s3client;

import io.kintsugi.common.network.ConnectionProgress;
import io.vertx.core.Context;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpClientResponse;
import io.vertx.core.http.HttpClosedException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;

/// Lets one blocking thread read a response body while it arrives.
///
/// There is no backpressure; the caller bounds memory through the range it requests. The connection
/// is therefore free as soon as the last byte arrives, however slow the reader is.
public final class S3ResponseBody {
  /// Smaller pieces are joined, or their overhead would take far more memory than their data.
  private static final int MIN_CHUNK_BYTES = 4 << 10;

  private sealed interface Event {}

  private record Chunk(ByteBuffer bytes) implements Event {}

  private record End() implements Event {}

  private record Failed(Throwable cause) implements Event {}

  private final Context context;
  private final HttpClientResponse response;
  private final Duration timeout;
  private final BlockingQueue<Event> events = new LinkedBlockingQueue<>();
  private final ConnectionProgress progress = new ConnectionProgress();
  private ByteBuffer current = ByteBuffer.allocate(0);
  private boolean ended;

  /// This and the following fields are accessed only on the context.
  private boolean fullyReceived;

  private boolean discarding;
  private int remainingBytes;
  private Buffer pieces = Buffer.buffer();

  private S3ResponseBody(Context context, HttpClientResponse response, Duration timeout) {
    this.context = context;
    this.response = response;
    this.timeout = timeout;
  }

  /// Must be called on the response's context before any body data is delivered. A body that is
  /// longer than `maxBytes` is cut there.
  static S3ResponseBody of(
      Context context, HttpClientResponse response, int maxBytes, Duration timeout) {
    var download = new S3ResponseBody(context, response, timeout);
    download.remainingBytes = maxBytes;
    response.handler(download::receive);
    response.endHandler(_ -> {
      download.fullyReceived = true;
      download.finish(new End());
    });
    response.exceptionHandler(cause -> download.finish(new Failed(cause)));
    return download;
  }

  private void receive(Buffer bytes) {
    if (discarding) {
      return;
    }
    progress.count(bytes.length());
    if (bytes.length() > remainingBytes) {
      pieces.appendBuffer(bytes, 0, remainingBytes);
      finish(new End());
      reset();
      return;
    }
    remainingBytes -= bytes.length();
    if (bytes.length() >= MIN_CHUNK_BYTES) {
      enqueuePieces();
      events.add(new Chunk(ByteBuffer.wrap(bytes.getBytes())));
    } else if (pieces.appendBuffer(bytes).length() >= MIN_CHUNK_BYTES) {
      enqueuePieces();
    }
  }

  private void enqueuePieces() {
    if (pieces.length() > 0) {
      events.add(new Chunk(ByteBuffer.wrap(pieces.getBytes())));
      pieces = Buffer.buffer();
    }
  }

  private void finish(Event last) {
    enqueuePieces();
    events.add(last);
  }

  private void reset() {
    discarding = true;
    response.request().reset();
  }

  /// Fills the buffer, stopping early only at the end of the body.
  public void read(ByteBuffer target) throws Exception {
    progress.await(timeout, maxWait -> fill(target, maxWait) ? target : null);
  }

  /// Returns false if the time is up first.
  private boolean fill(ByteBuffer target, Duration maxWait) throws Exception {
    long deadlineNanos = System.nanoTime() + maxWait.toNanos();
    while (target.hasRemaining() && !ended) {
      if (current.hasRemaining()) {
        int length = Math.min(current.remaining(), target.remaining());
        target.put(current.slice().limit(length));
        current.position(current.position() + length);
        continue;
      }
      switch (events.poll(deadlineNanos - System.nanoTime(), TimeUnit.NANOSECONDS)) {
        case Chunk(var bytes) -> current = bytes;
        case End() -> ended = true;
        case Failed(var cause) ->
            throw cause instanceof Exception e ? e : new HttpClosedException(cause.toString());
        case null -> {
          return false;
        }
      }
    }
    return true;
  }

  /// Resets the connection if the body has not been fully received.
  public void close() {
    context.runOnContext(_ -> {
      if (!fullyReceived) {
        reset();
      }
    });
  }
}
