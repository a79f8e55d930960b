package io.kintsugi.common.s3client;

import io.kintsugi.common.network.ConnectionProgress;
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
  private static final int CHUNK_BYTES = 256 << 10;

  private final Context context;
  private final HttpClientRequest request;
  private final Future<S3ClientResponse> response;
  private final Duration timeout;
  private final ReentrantLock lock = new ReentrantLock();
  private final Condition changed = lock.newCondition();
  private final ConnectionProgress progress = new ConnectionProgress();
  private int inFlightBytes;
  private @Nullable Throwable failure;

  S3RequestBody(
      Context context,
      HttpClientRequest request,
      Future<S3ClientResponse> response,
      Duration timeout) {
    this.context = context;
    this.request = request;
    this.response = response;
    this.timeout = timeout;
    response.onComplete(result -> onProgress(0, result.cause()));
  }

  /// Writes to a request, on its context, and completes when the kernel has taken the last byte.
  static Future<Void> writeCounted(
      HttpClientRequest request, Buffer bytes, ConnectionProgress progress) {
    var connection = request.connection();
    var local = connection.localAddress();
    var remote = connection.remoteAddress();
    if (local != null && remote != null) {
      progress.onConnected(local.port(), remote.port());
    }
    Future<Void> written = Future.succeededFuture();
    for (int from = 0; from < bytes.length(); from += ConnectionProgress.WRITE_BYTES) {
      var piece =
          bytes.slice(from, Math.min(bytes.length(), from + ConnectionProgress.WRITE_BYTES));
      int length = piece.length();
      written = request.write(piece).onSuccess(_ -> progress.count(length));
    }
    return written;
  }

  /// Sends the buffer's remaining bytes. If the server responds early with an error, they are
  /// discarded and [#finish] returns that response.
  public void write(ByteBuffer bytes) throws Exception {
    while (bytes.hasRemaining() && !response.isComplete()) {
      int length = Math.min(CHUNK_BYTES, bytes.remaining());
      var chunk = new byte[length];
      bytes.get(chunk);
      progress.await(timeout, maxWait -> reserve(length, maxWait) ? chunk : null);
      context.runOnContext(_ ->
          writeCounted(request, Buffer.buffer(chunk), progress)
              .onComplete(result -> onProgress(length, result.cause())));
    }
    bytes.position(bytes.limit());
  }

  private void onProgress(int bytes, @Nullable Throwable cause) {
    lock.lock();
    try {
      inFlightBytes -= bytes;
      if (cause != null && failure == null) {
        failure = cause;
      }
      changed.signalAll();
    } finally {
      lock.unlock();
    }
  }

  /// Returns false if the window has had no room for the bytes within the time.
  private boolean reserve(int bytes, Duration maxWait) throws Exception {
    lock.lock();
    try {
      long remainingNanos = maxWait.toNanos();
      while (inFlightBytes + bytes > WINDOW_BYTES && failure == null && !response.isComplete()) {
        if (remainingNanos <= 0) {
          return false;
        }
        remainingNanos = changed.awaitNanos(remainingNanos);
      }
      if (failure != null && !response.succeeded()) {
        throw failure instanceof Exception cause
            ? cause
            : new HttpClosedException(failure.toString());
      }
      inFlightBytes += bytes;
      return true;
    } finally {
      lock.unlock();
    }
  }

  /// Ends the body and waits for the response.
  public S3ClientResponse finish() throws Exception {
    boolean respondedEarly = response.isComplete();
    if (respondedEarly) {
      // The server does not want the remainder of the body.
      abort();
    } else {
      context.runOnContext(_ -> request.end());
    }
    return BlockingFutures.await(response, timeout, progress);
  }

  /// Runs the action when the request succeeds, fails or is aborted.
  public void onComplete(Runnable action) {
    response.onComplete(_ -> action.run());
  }

  /// Resets the request so that the server discards the partial body.
  public void abort() {
    context.runOnContext(_ -> request.reset());
  }

  public static S3RequestBody await(Future<S3RequestBody> opening, Duration timeout)
      throws Exception {
    try {
      return BlockingFutures.await(opening, timeout);
    } catch (TimeoutException e) {
      opening.onSuccess(S3RequestBody::abort);
      throw e;
    }
  }
}
