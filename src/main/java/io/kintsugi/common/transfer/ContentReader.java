package io.kintsugi.common.transfer;

import io.kintsugi.core.SequentialFutures;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.util.List;
import java.util.function.Function;

/// Reads one byte range of an object in order. Returns only verified data.
public interface ContentReader {
  /// Returns the next buffers, or an empty list at the end. Calls must not overlap.
  Future<List<Buffer>> next();

  /// Cancels outstanding reads and frees what was read ahead.
  void close();

  /// Passes all remaining data to `writer`, one buffer at a time, and then closes this reader.
  default Future<Void> transferTo(Function<Buffer, Future<Void>> writer) {
    return SequentialFutures.repeat(() ->
            next()
                .compose(buffers ->
                    SequentialFutures.forEach(buffers, writer::apply).map(!buffers.isEmpty())))
        .onComplete(_ -> close());
  }
}
