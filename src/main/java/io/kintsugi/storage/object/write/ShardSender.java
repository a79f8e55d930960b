package io.kintsugi.storage.object.write;

import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.origin.IoClass;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ShardWritten;
import io.kintsugi.contract.origin.OriginContract.WriteShard;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.diagnostics.RequestWaits;
import io.kintsugi.core.stream.ByteStreamSink;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import org.jspecify.annotations.Nullable;

/// Streams one shard to its origin and tracks whether it became durable or failed.
final class ShardSender implements WriteQuorumTracker.ShardWrite {
  private final RuntimeEnvironment env;
  private final ShardLocation target;
  private final long sizeBytes;
  private final ByteStreamSink sink;
  private final Runnable onStateChanged;
  private final RequestWaits.Stopwatch originWait;
  private int waitingWrites;
  private long waitingSinceNanos;
  private long longestWaitNanos;
  private long endedNanos;
  private long flushLatencyNanos;
  private boolean durable;
  private @Nullable KintsugiException failure;

  /// Starts the write request.
  ///
  /// @param onStateChanged called when the shard becomes durable or fails
  ShardSender(
      RuntimeEnvironment env,
      ShardLocation target,
      String name,
      long sizeBytes,
      IoClass ioClass,
      Runnable onStateChanged) {
    this.env = env;
    this.target = target;
    this.sizeBytes = sizeBytes;
    this.onStateChanged = onStateChanged;
    originWait = RequestWaits.atOrigin(target.originId());
    sink = env.streams().offer();
    var request =
        new WriteShard(name, target.incarnation(), sizeBytes, sink.offer(), ioClass, null);
    env.bus()
        .requestWithBody(sink, OriginContract.WRITE_SHARD.at(target.originId()), request)
        .onSuccess(this::onResponse)
        .onFailure(cause -> drop(KintsugiException.from(cause)));
  }

  private void onResponse(ShardWritten response) {
    if (failure != null) {
      return;
    }
    if (endedNanos == 0 || response.sizeBytes() != sizeBytes) {
      drop(
          KintsugiException.of(
              FailureCode.INTERNAL_ERROR,
              "The origin confirmed the shard prematurely or with the wrong size"));
      return;
    }
    durable = true;
    originWait.end();
    flushLatencyNanos = env.nanos() - endedNanos;
    onStateChanged.run();
  }

  /// Completes when the data is sent or the shard is dropped. Never fails.
  Future<Void> send(Buffer bytes) {
    if (!isOpen()) {
      return Future.succeededFuture();
    }
    var sent = sink.write(bytes);
    if (sent.isComplete()) {
      return sent.otherwiseEmpty();
    }
    if (waitingWrites++ == 0) {
      waitingSinceNanos = env.nanos();
    }
    return originWait
        .during(sent.otherwiseEmpty())
        .onSuccess(_ -> {
          waitingWrites--;
          long now = env.nanos();
          longestWaitNanos = Math.max(longestWaitNanos, now - waitingSinceNanos);
          waitingSinceNanos = now;
        });
  }

  void end() {
    if (isOpen()) {
      endedNanos = env.nanos();
      originWait.begin();
      // The response to the write request reports the outcome.
      sink.end();
    }
  }

  @Override
  public void drop(KintsugiException reason) {
    if (isOpen()) {
      failure = reason;
      sink.abort(reason);
      originWait.end();
      onStateChanged.run();
    }
  }

  /// How long the stream has been waiting for credit.
  long stalledNanos(long nowNanos) {
    return isOpen() && waitingWrites > 0 ? nowNanos - waitingSinceNanos : 0;
  }

  @Override
  public long waitingNanos(long nowNanos) {
    if (isOpen() && waitingWrites == 0 && endedNanos != 0) {
      return nowNanos - endedNanos;
    }
    return stalledNanos(nowNanos);
  }

  @Override
  public long longestWaitNanos() {
    return Math.max(longestWaitNanos, flushLatencyNanos);
  }

  private boolean isOpen() {
    return !durable && failure == null;
  }

  @Override
  public boolean isDurable() {
    return durable;
  }

  @Override
  public @Nullable KintsugiException failure() {
    return failure;
  }

  @Override
  public long flushLatencyNanos() {
    return flushLatencyNanos;
  }

  @Override
  public ShardLocation location() {
    return target.written(durable, null);
  }
}
