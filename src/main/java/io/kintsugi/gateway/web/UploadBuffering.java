package io.kintsugi.gateway.web;

import io.kintsugi.gateway.web.connection.ConnectionIdleTracker;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.http.HttpVersion;
import io.vertx.core.streams.ReadStream;
import java.util.function.Consumer;
import java.util.function.Supplier;

/// Decides how much of an object's body may wait in the gateway.
///
/// An upload borrows the memory for the HTTP server's queue if it can. Otherwise it is read through
/// a [ThrottledRequestBody], which is slower but needs only the minimum.
public final class UploadBuffering {
  /// The flow control window of a stream, and the frames that have left it.
  private static final long HTTP2_BYTES = 96 * 1024;

  private UploadBuffering() {}

  /// Runs an upload whose request is paused. Fails with UNAVAILABLE and the reason SLOW_DOWN if not
  /// even the minimum is free.
  ///
  /// @param onThrottled receives the paused stream that `upload` must read instead of the request
  public static Future<Void> run(
      HttpServerRequest request,
      ConnectionIdleTracker connection,
      String caller,
      Consumer<ReadStream<Buffer>> onThrottled,
      Supplier<Future<Void>> upload) {
    long wantedBytes = GatewayMemoryLimiter.bufferedBytes(request);
    if (request.version() == HttpVersion.HTTP_2) {
      return GatewayMemoryLimiter.SHARED.run(HTTP2_BYTES, upload);
    }
    return Future.succeededFuture()
        .compose(_ -> {
          var memory = GatewayMemoryLimiter.SHARED.openTransfer(caller);
          var throttled =
              memory.tryResize(wantedBytes) || request.isEnded()
                  ? null
                  : new ThrottledRequestBody(request, connection);
          if (throttled != null) {
            onThrottled.accept(throttled);
          }
          return Future.succeededFuture()
              .compose(_ -> upload.get())
              .andThen(_ -> {
                memory.close();
                if (throttled != null) {
                  throttled.close();
                }
              });
        });
  }
}
