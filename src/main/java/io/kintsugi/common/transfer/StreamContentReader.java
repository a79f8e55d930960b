package io.kintsugi.common.transfer;

import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.stream.ByteStreamSource;
import io.kintsugi.core.stream.StreamTicket;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.util.List;
import java.util.function.Function;

/// Reads the stream that another verticle sends in response to a request.
public final class StreamContentReader implements ContentReader {
  private final ByteStreamSource source;
  private final Future<?> opened;

  /// @param request asks the sender to connect to the ticket
  public StreamContentReader(
      RuntimeEnvironment env, int windowBytes, Function<StreamTicket, Future<?>> request) {
    source = env.streams().listen(windowBytes);
    source.pause();
    opened = request.apply(source.ticket());
  }

  @Override
  public Future<List<Buffer>> next() {
    return opened.compose(_ -> {
      Promise<List<Buffer>> next = Promise.promise();
      source.exceptionHandler(next::tryFail);
      source.endHandler(_ -> next.tryComplete(List.of()));
      source.handler(bytes -> next.tryComplete(List.of(bytes)));
      source.fetch(1);
      return next.future();
    });
  }

  @Override
  public void close() {
    source.cancel(KintsugiException.cancelled("The read was cancelled"));
  }
}
