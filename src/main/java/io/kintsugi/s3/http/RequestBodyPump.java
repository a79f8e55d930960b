package io.kintsugi.s3.http;

import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.stream.ZeroCopyBuffers;
import io.kintsugi.s3.protocol.S3ErrorCode;
import io.kintsugi.s3.protocol.S3GatewayException;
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
  private record Fed(Buffer payload, @Nullable Map<String, String> verified) {}

  private static final int BATCH_BYTES_MIN = 64 * 1024;
  private static final int WAITING_BYTES_MAX = 512 * 1024;

  /// Smaller batches are hashed inline, which is cheaper than switching threads.
  private static final int INLINE_BYTES_MAX = 16 * 1024;

  private final RuntimeEnvironment env;
  private final S3Exchange exchange;
  private final RequestBodyVerifier checks;
  private final Target target;
  private final Promise<Map<String, String>> done = Promise.promise();
  private List<Buffer> waiting = new ArrayList<>();
  private int waitingBytes;
  private boolean held;
  private boolean busy;
  private boolean ended;

  public RequestBodyPump(
      RuntimeEnvironment env, S3Exchange exchange, RequestBodyVerifier checks, Target target) {
    this.env = env;
    this.exchange = exchange;
    this.checks = checks;
    this.target = target;
  }

  /// Completes with the verified checksum headers when the entire body is written. The caller must
  /// end the target.
  public Future<Map<String, String>> run() {
    var request = exchange.request();
    request.handler(this::arrived);
    request.endHandler(_ -> end());
    exchange.activity().onIdle(() -> stop(S3GatewayException.of(S3ErrorCode.REQUEST_TIMEOUT)));
    if (!exchange.awaitsContinue()) {
      begin();
    } else if (target.isFull()) {
      // Delay 100 Continue until the target can accept data.
      target.onDrain(this::invite);
    } else {
      invite();
    }
    return done.future();
  }

  public void stop(Throwable cause) {
    waiting.clear();
    done.tryFail(cause);
  }

  private boolean isOver() {
    return done.future().isComplete();
  }

  private void invite() {
    // Some clients drop an error that immediately follows 100 Continue, and then hang.
    if (!isOver() && !target.hasFailed()) {
      exchange.inviteBody();
      begin();
    }
  }

  private void begin() {
    exchange.activity().theirs();
    exchange.request().resume();
  }

  private void arrived(Buffer bytes) {
    if (isOver()) {
      return;
    }
    exchange.activity().touch();
    waiting.add(bytes);
    waitingBytes += bytes.length();
    if (waitingBytes >= WAITING_BYTES_MAX && !held) {
      held = true;
      exchange.activity().ours();
      exchange.request().pause();
    }
    pump();
  }

  private void end() {
    ended = true;
    exchange.activity().ours();
    pump();
  }

  private void pump() {
    if (isOver() || busy || (waitingBytes < BATCH_BYTES_MIN && !ended)) {
      return;
    }
    if (target.isFull()) {
      target.onDrain(this::pump);
      return;
    }
    var batch = waiting;
    int batchBytes = waitingBytes;
    boolean last = ended;
    waiting = new ArrayList<>();
    waitingBytes = 0;
    release();
    if (batchBytes <= INLINE_BYTES_MAX) {
      feedHere(batch, batchBytes, last);
      return;
    }
    busy = true;
    env.compute(() -> feed(batch, batchBytes, last))
        .onFailure(this::stop)
        .onSuccess(fed -> {
          busy = false;
          pass(fed);
        });
  }

  private void feedHere(List<Buffer> batch, int batchBytes, boolean last) {
    Fed fed;
    try {
      fed = feed(batch, batchBytes, last);
    } catch (S3GatewayException error) {
      stop(error);
      return;
    }
    pass(fed);
  }

  private void release() {
    if (held && !ended) {
      held = false;
      begin();
    }
  }

  private Fed feed(List<Buffer> batch, int batchBytes, boolean last) {
    var bytes = new byte[batchBytes];
    int at = 0;
    for (var buffer : batch) {
      buffer.getBytes(bytes, at);
      at += buffer.length();
    }
    int kept = checks.feed(bytes, batchBytes);
    var payload = ZeroCopyBuffers.of(bytes, 0, kept);
    return new Fed(payload, last ? checks.finish() : null);
  }

  private void pass(Fed fed) {
    if (isOver()) {
      return;
    }
    if (fed.payload().length() > 0) {
      target.write(fed.payload());
    }
    if (fed.verified() != null) {
      done.tryComplete(fed.verified());
    } else {
      pump();
    }
  }
}
