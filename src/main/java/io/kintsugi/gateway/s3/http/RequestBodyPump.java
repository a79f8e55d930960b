package io.kintsugi.gateway.s3.http;

import io.kintsugi.core.stream.BlockBufferPool;
import io.kintsugi.core.stream.ZeroCopyBuffers;
import io.kintsugi.gateway.s3.protocol.S3ErrorCode;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Streams a request body through a [RequestBodyVerifier] to its target. Large batches are hashed
/// off the event loop, one at a time. The request is paused when the bounded buffer fills up.
public final class RequestBodyPump {
  /// The destination of the decoded payload.
  public interface Target {
    void write(Buffer bytes);

    boolean isFull();

    /// Runs the task once, when the target is no longer full or has failed.
    void onDrain(Runnable task);

    boolean hasFailed();
  }

  /// @param checksumHeaders the verified checksums for the last batch, otherwise null
  private record DecodedBatch(
      List<Buffer> payload, @Nullable Map<String, String> checksumHeaders) {}

  private static final int MIN_BATCH_BYTES = 64 * 1024;
  private static final int MAX_BUFFERED_CHUNKS = 256;
  private static final int MAX_BUFFERED_BYTES = 512 * 1024;

  /// Smaller batches are hashed inline, which is cheaper than switching threads.
  private static final int MAX_INLINE_BYTES = 16 * 1024;

  private final S3Exchange exchange;
  private final RequestBodyVerifier verifier;
  private final Target target;
  private final Promise<Map<String, String>> done = Promise.promise();
  private final int minBatchBytes;
  private final int maxBufferedBytes;
  private List<Buffer> buffered = new ArrayList<>();
  private int bufferedBytes;
  private boolean paused;
  private boolean busy;
  private boolean ended;

  public RequestBodyPump(S3Exchange exchange, RequestBodyVerifier verifier, Target target) {
    this.exchange = exchange;
    this.verifier = verifier;
    this.target = target;
    minBatchBytes = exchange.isBodyThrottled() ? 1 : MIN_BATCH_BYTES;
    maxBufferedBytes = exchange.isBodyThrottled() ? 1 : MAX_BUFFERED_BYTES;
  }

  /// Completes with the verified checksum headers when the entire body is written and the request
  /// is still authorized. The caller must end the target.
  public Future<Map<String, String>> run() {
    var request = exchange.body();
    request.handler(this::onData);
    request.endHandler(_ -> onEnd());
    exchange.idleTracker().onIdle(() -> stop(S3GatewayException.of(S3ErrorCode.REQUEST_TIMEOUT)));
    if (!exchange.awaitsContinue()) {
      resumeRequest();
    } else if (target.isFull()) {
      // Delay 100 Continue until the target can accept data.
      target.onDrain(this::sendContinue);
    } else {
      sendContinue();
    }
    return done.future();
  }

  public void stop(Throwable cause) {
    buffered.clear();
    done.tryFail(cause);
  }

  private boolean isDone() {
    return done.future().isComplete();
  }

  private void sendContinue() {
    // Some clients drop an error that immediately follows 100 Continue, and then hang.
    if (!isDone() && !target.hasFailed()) {
      exchange.sendContinue();
      resumeRequest();
    }
  }

  private void resumeRequest() {
    exchange.idleTracker().resume();
    exchange.body().resume();
  }

  private void onData(Buffer bytes) {
    if (isDone()) {
      return;
    }
    exchange.idleTracker().recordProgress(bytes.length());
    buffered.add(bytes);
    bufferedBytes += bytes.length();
    pump();
    if ((bufferedBytes >= maxBufferedBytes || isFragmented()) && !paused && !isDone()) {
      paused = true;
      exchange.idleTracker().suspend();
      exchange.body().pause();
    }
  }

  /// Tiny chunks take far more memory than their length.
  private boolean isFragmented() {
    return buffered.size() >= MAX_BUFFERED_CHUNKS;
  }

  private void onEnd() {
    ended = true;
    exchange.idleTracker().suspend();
    pump();
  }

  private void pump() {
    if (isDone() || busy || (bufferedBytes < minBatchBytes && !isFragmented() && !ended)) {
      return;
    }
    if (target.isFull()) {
      target.onDrain(this::pump);
      return;
    }
    var batch = buffered.size() > 1 + bufferedBytes / MAX_INLINE_BYTES ? concatenate() : buffered;
    int batchBytes = bufferedBytes;
    boolean last = ended;
    buffered = new ArrayList<>();
    bufferedBytes = 0;
    if (batchBytes <= MAX_INLINE_BYTES || !verifier.isExpensive()) {
      decodeInline(batch, last);
    } else {
      busy = true;
      exchange
          .compute(() -> decode(batch, last))
          .onFailure(this::stop)
          .onSuccess(decoded -> {
            busy = false;
            forward(decoded);
          });
    }
    resumeIfPaused();
  }

  /// Joins small buffers, because each one becomes a stream frame.
  private List<Buffer> concatenate() {
    var joined = Buffer.buffer(bufferedBytes);
    buffered.forEach(joined::appendBuffer);
    return List.of(joined);
  }

  private void decodeInline(List<Buffer> batch, boolean last) {
    DecodedBatch decoded;
    try {
      decoded = decode(batch, last);
    } catch (S3GatewayException error) {
      stop(error);
      return;
    }
    forward(decoded);
  }

  private void resumeIfPaused() {
    if (paused && !ended && !isDone()) {
      paused = false;
      resumeRequest();
    }
  }

  private DecodedBatch decode(List<Buffer> batch, boolean last) {
    var payload = new ArrayList<Buffer>();
    for (var buffer : batch) {
      var bytes = ZeroCopyBuffers.takeArray(buffer);
      int payloadBytes = verifier.update(bytes, buffer.length());
      if (payloadBytes > 0) {
        payload.add(BlockBufferPool.lease(bytes, 0, payloadBytes));
      }
    }
    return new DecodedBatch(payload, last ? verifier.finish() : null);
  }

  private void forward(DecodedBatch decoded) {
    if (isDone()) {
      return;
    }
    decoded.payload().forEach(target::write);
    if (decoded.checksumHeaders() != null) {
      busy = true;
      exchange
          .requireStillAuthorized()
          .onSuccess(_ -> done.tryComplete(decoded.checksumHeaders()))
          .onFailure(this::stop);
    } else {
      pump();
    }
  }
}
