package io.kintsugi.common;

import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.stream.ByteStreamSink;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.time.Duration;
import java.util.List;
import java.util.function.Function;

/// Takes what a client is given, and holds the client up a little at most.
public final class CacheWriteTee {
  /// A client waits no longer than this for the cache; then there is no copy.
  private static final Duration TIMEOUT = Duration.ofSeconds(1);

  private final RuntimeEnvironment env;
  private final ByteStreamSink sink;
  private boolean over;

  /// @param taker takes the stream; where it fails, no copy is made
  CacheWriteTee(RuntimeEnvironment env, Function<ByteStreamSink, Future<?>> taker) {
    this.env = env;
    sink = env.streams().offer();
    taker.apply(sink).onFailure(_ -> over = true);
  }

  public void write(List<Buffer> pieces) {
    for (var piece : pieces) {
      if (over) {
        return;
      }
      sink.write(piece);
    }
  }

  /// Goes on when there is room for more, or no copy is made any more.
  public void whenTaken(Runnable next) {
    if (over || !sink.writeQueueFull()) {
      next.run();
      return;
    }
    var timer = env.after(TIMEOUT, () -> abort("the cache's disk does not follow"));
    sink.drainHandler(_ -> {
      timer.cancel();
      next.run();
    });
  }

  public void end() {
    if (!over) {
      over = true;
      sink.end();
    }
  }

  public void abort(String why) {
    if (!over) {
      over = true;
      sink.abort(KintsugiException.of(FailureCode.CANCELLED, why));
    }
  }
}
