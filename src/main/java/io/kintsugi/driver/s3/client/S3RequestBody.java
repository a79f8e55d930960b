package io.kintsugi.driver.s3.client;

import io.vertx.core.Context;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpClientRequest;
import io.vertx.core.http.HttpClosedException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import org.jspecify.annotations.Nullable;

/// Streams a request body from a blocking thread. Writes block while the in-flight window is full,
/// which bounds memory use.
public final class S3RequestBody {
  private static final int WINDOW_BYTES = 1 << 20;
  private static final int PIECE_BYTES = 256 << 10;

  private final Context context;
  private final HttpClientRequest request;
  private final Future<S3ClientResponse> response;
  private final Duration timeout;
  private final ReentrantLock lock = new ReentrantLock();
  private final Condition moved = lock.newCondition();
  private int waitingBytes;
  private @Nullable Throwable broken;

  S3RequestBody(
      Context context,
      HttpClientRequest request,
      Future<S3ClientResponse> response,
      Duration timeout) {
    this.context = context;
    this.request = request;
    this.response = response;
    this.timeout = timeout;
    response.onComplete(done -> report(0, done.cause()));
  }

  /// Sends the buffer's remaining bytes. If the server responds early with an error, they are
  /// discarded and [#finish] returns that response.
  public void write(ByteBuffer bytes) throws Exception {
    while (bytes.hasRemaining() && !response.isComplete()) {
      int length = Math.min(PIECE_BYTES, bytes.remaining());
      var piece = new byte[length];
      bytes.get(piece);
      awaitRoom(length);
      context.runOnContext(_ ->
          request.write(Buffer.buffer(piece)).onComplete(done -> report(length, done.cause())));
    }
    bytes.position(bytes.limit());
  }

  private void report(int bytes, @Nullable Throwable cause) {
    lock.lock();
    try {
      waitingBytes -= bytes;
      if (cause != null && broken == null) {
        broken = cause;
      }
      moved.signalAll();
    } finally {
      lock.unlock();
    }
  }

  private void awaitRoom(int bytes) throws Exception {
    lock.lock();
    try {
      long left = timeout.toNanos();
      while (waitingBytes + bytes > WINDOW_BYTES && broken == null && !response.isComplete()) {
        if (left <= 0) {
          throw new TimeoutException("timed out sending the request body");
        }
        left = moved.awaitNanos(left);
      }
      if (broken != null && !response.succeeded()) {
        throw broken instanceof Exception cause
            ? cause
            : new HttpClosedException(broken.toString());
      }
      waitingBytes += bytes;
    } finally {
      lock.unlock();
    }
  }

  /// Ends the body and waits for the response.
  public S3ClientResponse finish() throws Exception {
    boolean early = response.isComplete();
    if (early) {
      // The server does not want the remainder of the body.
      abort();
    } else {
      context.runOnContext(_ -> request.end());
    }
    return BlockingFutures.on(response, timeout);
  }

  /// Runs the action when the request succeeds, fails or is aborted.
  public void whenOver(Runnable deed) {
    response.onComplete(_ -> deed.run());
  }

  /// Resets the request so that the server discards the partial body.
  public void abort() {
    context.runOnContext(_ -> request.reset());
  }

  public static S3RequestBody await(Future<S3RequestBody> opening, Duration timeout)
      throws Exception {
    try {
      return BlockingFutures.on(opening, timeout);
    } catch (TimeoutException e) {
      opening.onSuccess(S3RequestBody::abort);
      throw e;
    }
  }
}
