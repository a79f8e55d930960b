package io.kintsugi.object.write;

import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ShardWritten;
import io.kintsugi.contract.origin.OriginContract.WriteShard;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.stream.ByteStreamSink;
import io.vertx.core.Future;
import io.vertx.core.buffer.Buffer;
import org.jspecify.annotations.Nullable;

/// Streams one shard to its origin and tracks whether it became durable or failed.
final class ShardSender implements WriteQuorumTracker.Shard {
  private final RuntimeEnvironment env;
  private final ShardLocation place;
  private final long sizeBytes;
  private final ByteStreamSink sink;
  private final Runnable changed;
  private int waitingWrites;
  private long waitingSinceNanos;
  private long endedNanos;
  private long landedAfterNanos;
  private boolean landed;
  private @Nullable KintsugiException gone;

  /// Starts the write request.
  ///
  /// @param onStateChanged called when the shard becomes durable or fails
  ShardSender(
      RuntimeEnvironment env, ShardLocation place, String name, long sizeBytes, Runnable changed) {
    this.env = env;
    this.place = place;
    this.sizeBytes = sizeBytes;
    this.changed = changed;
    sink = env.streams().offer();
    var request = new WriteShard(name, place.incarnation(), sizeBytes, sink.offer());
    env.bus()
        .requestWithBody(sink, OriginContract.WRITE_SHARD.at(place.originId()), request)
        .onSuccess(this::written)
        .onFailure(cause -> drop(KintsugiException.from(cause)));
  }

  private void written(ShardWritten response) {
    if (gone != null) {
      return;
    }
    if (endedNanos == 0 || response.sizeBytes() != sizeBytes) {
      drop(KintsugiException.of(FailureCode.INTERNAL_ERROR, "The origin confirmed the shard prematurely or with the wrong size"));
      return;
    }
    landed = true;
    landedAfterNanos = env.nanos() - endedNanos;
    changed.run();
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
    return sent.otherwiseEmpty()
        .onSuccess(_ -> {
          waitingWrites--;
          waitingSinceNanos = env.nanos();
        });
  }

  void end() {
    if (isOpen()) {
      endedNanos = env.nanos();
      // The response to the write request reports the outcome.
      sink.end();
    }
  }

  @Override
  public void drop(KintsugiException reason) {
    if (isOpen()) {
      gone = reason;
      sink.abort(reason);
      changed.run();
    }
  }

  /// How long the stream has been waiting for credit.
  long waitedNanos(long nowNanos) {
    return isOpen() && waitingWrites > 0 ? nowNanos - waitingSinceNanos : 0;
  }

  boolean isOpen() {
    return !landed && gone == null;
  }

  @Override
  public boolean hasLanded() {
    return landed;
  }

  @Override
  public @Nullable KintsugiException gone() {
    return gone;
  }

  @Override
  public long landedAfterNanos() {
    return landedAfterNanos;
  }

  @Override
  public ShardLocation location() {
    return new ShardLocation(
        place.index(), place.attemptId(), place.originId(), place.incarnation(), landed);
  }
}
