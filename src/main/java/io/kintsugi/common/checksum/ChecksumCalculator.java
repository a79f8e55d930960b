package io.kintsugi.common.checksum;

import io.kintsugi.contract.model.checksum.BodyChecksum;
import io.kintsugi.contract.model.checksum.ChecksumAlgorithm;
import io.kintsugi.contract.model.checksum.ObjectChecksum;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.stream.ByteStreamSink;
import io.kintsugi.core.stream.ByteStreamSource;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import java.util.Base64;
import java.util.function.IntConsumer;
import org.jspecify.annotations.Nullable;

/// Computes the checksum of copied data off the event loop. Without an algorithm it does nothing.
public final class ChecksumCalculator {
  private final RuntimeEnvironment env;
  private final @Nullable ChecksumAlgorithm algorithm;
  private final @Nullable RunningChecksum running;
  private long lengthBytes;

  public ChecksumCalculator(RuntimeEnvironment env, @Nullable ChecksumAlgorithm algorithm) {
    this.env = env;
    this.algorithm = algorithm;
    running = algorithm == null ? null : RunningChecksum.of(algorithm);
  }

  /// Adds a buffer. The caller must await the result before it passes the buffer on or adds the
  /// next one.
  public Future<Void> update(Buffer bytes) {
    var checksum = running;
    if (checksum == null) {
      return Future.succeededFuture();
    }
    lengthBytes += bytes.length();
    return env.compute(
            () -> {
              checksum.update(bytes.getBytes(), 0, bytes.length());
              return checksum;
            })
        .mapEmpty();
  }

  /// Forwards a stream and ends it with the checksum as its trailer. If either stream fails, so
  /// does the other.
  ///
  /// @param onForwarded receives the length of each buffer that `to` has accepted
  public void pipe(ByteStreamSource from, ByteStreamSink to, IntConsumer onForwarded) {
    from.exceptionHandler(cause -> to.abort(KintsugiException.from(cause)));
    to.done().onFailure(cause -> from.cancel(KintsugiException.from(cause)));
    from.endHandler(_ -> to.endWithTrailer(BodyChecksum.encode(finish())));
    from.handler(bytes -> {
      from.pause();
      int frameBytes = bytes.length();
      update(bytes)
          .compose(_ -> to.write(bytes))
          .onSuccess(_ -> {
            onForwarded.accept(frameBytes);
            from.resume();
          })
          .onFailure(cause -> to.abort(KintsugiException.from(cause)));
    });
    from.resume();
  }

  /// Returns the checksum, or null without an algorithm. Call it only once.
  public @Nullable BodyChecksum finish() {
    if (algorithm == null || running == null) {
      return null;
    }
    var value = Base64.getEncoder().encodeToString(running.value());
    return new BodyChecksum(new ObjectChecksum(algorithm, value), lengthBytes);
  }
}
