package io.kintsugi.gateway.web;

import io.kintsugi.core.diagnostics.RequestWaits;
import io.kintsugi.core.stream.BufferLease;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpServerResponse;
import java.util.List;

/// Writes object data to an HTTP response with at most one write in flight.
///
/// `writeQueueFull` is not sufficient, because it counts messages instead of bytes. Entire objects
/// would leave their stream, and with it the memory budget, while their clients read nothing.
public final class ResponseBodyWriter {
  private ResponseBodyWriter() {}

  /// Writes the entire source and ends the response. After a failure the response stays open.
  public static Future<Void> transfer(DownloadWindow window, HttpServerResponse response) {
    var source = window.source();
    Promise<Void> transferred = Promise.promise();
    source.exceptionHandler(transferred::tryFail);
    source.endHandler(transferred::tryComplete);
    source.handler(bytes ->
        write(response, window, List.of(bytes))
            .onSuccess(_ -> source.resume())
            .onFailure(transferred::tryFail));
    source.resume();
    return transferred.future().compose(_ -> response.end());
  }

  /// Writes the buffers together and releases them. Pauses their source, which the caller resumes
  /// when the result succeeds.
  public static Future<Void> write(
      HttpServerResponse response, DownloadWindow window, List<Buffer> buffers) {
    window.source().pause();
    var bytes = BufferLease.join(buffers);
    int lengthBytes = bytes.length();
    return RequestWaits.at(RequestWaits.CLIENT)
        .during(response.write(bytes))
        .onSuccess(_ -> {
          BufferLease.release(bytes);
          window.onWritten(lengthBytes);
        })
        .onFailure(_ -> window.releaseUnwritten(bytes));
  }
}
