package io.kintsugi.common.cache;

import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.stream.ByteStreamSink;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.time.Duration;
import java.util.List;
import java.util.function.Function;

/// Copies the data of a client's read into the offline cache. Caching is abandoned if it would slow
/// the client down.
public final class CacheWriteTee {
  /// The longest that a read waits for the cache.
  private static final Duration TIMEOUT = Duration.ofSeconds(1);

  private final RuntimeEnvironment env;
  private final ByteStreamSink sink;
  private boolean closed;

  /// @param startStore sends the stream to the cache; if it fails, further data is discarded
  CacheWriteTee(RuntimeEnvironment env, Function<ByteStreamSink, Future<?>> startStore) {
    this.env = env;
    sink = env.streams().offer();
    startStore.apply(sink).onFailure(_ -> closed = true);
  }

  public void write(List<Buffer> buffers) {
    for (var buffer : buffers) {
      if (closed) {
        return;
      }
      sink.write(buffer);
    }
  }

  /// Runs `next` when the cache can accept more data or caching has been abandoned.
  public void whenWritable(Runnable next) {
    if (closed || !sink.writeQueueFull()) {
      next.run();
      return;
    }
    var timer = env.after(TIMEOUT, () -> abort("The cache disk is too slow"));
    sink.drainHandler(_ -> {
      timer.cancel();
      next.run();
    });
  }

  public void end() {
    if (!closed) {
      closed = true;
      sink.end();
    }
  }

  public void abort(String reason) {
    if (!closed) {
      closed = true;
      sink.abort(KintsugiException.cancelled(reason));
    }
  }
}
