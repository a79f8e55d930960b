package io.kintsugi.driver.s3.client;

import io.vertx.core.Context;
import io.vertx.core.http.HttpClientResponse;
import io.vertx.core.http.HttpClosedException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/// Lets one blocking thread read a response body while it arrives.
///
/// There is no backpressure; the caller bounds memory through the range it requests. The connection
/// is therefore free as soon as the last byte arrives, however slow the reader is.
public final class S3ResponseBody {
  private sealed interface Event {}

  private record Chunk(ByteBuffer bytes) implements Event {}

  private record End() implements Event {}

  private record Failed(Throwable cause) implements Event {}

  private final Context context;
  private final HttpClientResponse response;
  private final Duration timeout;
  private final BlockingQueue<Event> events = new LinkedBlockingQueue<>();
  private @Nullable ByteBuffer current;
  private boolean ended;

  /// Accessed only on the context.
  private boolean fullyReceived;

  private S3ResponseBody(Context context, HttpClientResponse response, Duration timeout) {
    this.context = context;
    this.response = response;
    this.timeout = timeout;
  }

  /// Must be called on the response's context before any body data is delivered.
  static S3ResponseBody of(Context context, HttpClientResponse response, Duration timeout) {
    var download = new S3ResponseBody(context, response, timeout);
    response.handler(bytes -> download.events.add(new Chunk(ByteBuffer.wrap(bytes.getBytes()))));
    response.endHandler(_ -> {
      download.fullyReceived = true;
      download.events.add(new End());
    });
    response.exceptionHandler(cause -> download.events.add(new Failed(cause)));
    return download;
  }

  /// Fills the buffer, stopping early only at the end of the body.
  public void read(ByteBuffer target) throws Exception {
    long deadlineNanos = System.nanoTime() + timeout.toNanos();
    while (target.hasRemaining() && !ended) {
      var chunk = current;
      if (chunk == null || !chunk.hasRemaining()) {
        current = nextChunk(deadlineNanos - System.nanoTime());
        continue;
      }
      int length = Math.min(chunk.remaining(), target.remaining());
      target.put(chunk.slice().limit(length));
      chunk.position(chunk.position() + length);
    }
  }

  private @Nullable ByteBuffer nextChunk(long nanos) throws Exception {
    return switch (events.poll(nanos, TimeUnit.NANOSECONDS)) {
      case Chunk(var bytes) -> bytes;
      case End() -> {
        ended = true;
        yield null;
      }
      case Failed(var cause) ->
          throw cause instanceof Exception e ? e : new HttpClosedException(cause.toString());
      case null -> throw new TimeoutException("timed out reading the response body");
    };
  }

  /// Resets the connection if the body has not been fully received.
  public void close() {
    context.runOnContext(_ -> {
      if (!fullyReceived) {
        response.handler(_ -> {});
        response.request().reset();
      }
    });
  }
}
