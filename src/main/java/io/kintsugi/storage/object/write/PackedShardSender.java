package io.kintsugi.storage.object.write;

import io.kintsugi.contract.catalog.CatalogGcContract.WrittenShard;
import io.kintsugi.contract.model.shard.PackLocation;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.origin.OriginContract.RecordWritten;
import io.kintsugi.contract.origin.OriginContract.ShardRecord;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.diagnostics.RequestWaits;
import io.kintsugi.core.format.WriteId;
import org.jspecify.annotations.Nullable;

/// Tracks the write of one small shard that [PackWriteBatcher] sends to a pack.
final class PackedShardSender implements WriteQuorumTracker.ShardWrite {
  private final RuntimeEnvironment env;
  private final ShardLocation target;
  private final Runnable onStateChanged;
  private final long startNanos;
  private final RequestWaits.Stopwatch originWait;
  private @Nullable ShardRecord record;
  private @Nullable PackLocation packed;
  private long flushLatencyNanos;
  private boolean durable;
  private @Nullable KintsugiException failure;

  /// @param onStateChanged called when the shard becomes durable or fails
  PackedShardSender(
      RuntimeEnvironment env, ShardLocation target, ShardRecord record, Runnable onStateChanged) {
    this.env = env;
    this.target = target;
    this.record = record;
    this.onStateChanged = onStateChanged;
    startNanos = env.nanos();
    originWait = RequestWaits.atOrigin(target.originId());
  }

  void onQueued() {
    originWait.begin();
  }

  /// Returns the record to send, or null once the write has completed or was dropped.
  @Nullable ShardRecord record() {
    return record;
  }

  void onResponse(RecordWritten response) {
    var code = response.failureCode();
    if (code != null) {
      var text = response.failureMessage();
      drop(
          KintsugiException.of(
              FailureCode.parse(code, FailureCode.UNAVAILABLE), text == null ? code : text));
    } else if (failure == null) {
      record = null;
      packed = response.packLocation();
      durable = true;
      originWait.end();
      flushLatencyNanos = env.nanos() - startNanos;
      onStateChanged.run();
    }
  }

  @Override
  public void drop(KintsugiException reason) {
    if (!durable && failure == null) {
      failure = reason;
      originWait.end();
      record = null;
      onStateChanged.run();
    }
  }

  @Override
  public long waitingNanos(long nowNanos) {
    return durable || failure != null ? 0 : nowNanos - startNanos;
  }

  @Override
  public long longestWaitNanos() {
    return flushLatencyNanos;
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
    return target.written(durable, packed);
  }

  /// Returns null unless the origin has reported the position of the shard.
  @Nullable WrittenShard toWrittenShard(WriteId writeId) {
    return packed == null
        ? null
        : new WrittenShard(writeId.toString(), location(), packed.sizeBytes());
  }
}
