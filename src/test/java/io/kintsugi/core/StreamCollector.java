package io.kintsugi.core;

import io.kintsugi.core.stream.ByteStreamSource;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.util.ArrayList;
import java.util.List;

/// Collects the data and failures of a stream. Confined to the stream's context.
public final class StreamCollector {
  final Buffer bytes = Buffer.buffer();
  public final List<Buffer> buffers = new ArrayList<>();
  final List<KintsugiException> failures = new ArrayList<>();
  private final Promise<Integer> ended = Promise.promise();

  public static StreamCollector from(ByteStreamSource source) {
    var collector = new StreamCollector();
    source
        .exceptionHandler(collector::fail)
        .endHandler(_ -> collector.ended.complete(collector.bytes.length()))
        .handler(collector::onData);
    return collector;
  }

  void onData(Buffer buffer) {
    buffers.add(buffer);
    bytes.appendBuffer(buffer);
  }

  private void fail(Throwable cause) {
    failures.add(KintsugiException.from(cause));
    ended.tryFail(cause);
  }

  /// Completes with the number of received bytes when the stream ends.
  public Future<Integer> ended() {
    return ended.future();
  }
}
