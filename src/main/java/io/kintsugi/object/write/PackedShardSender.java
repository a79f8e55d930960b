package io.kintsugi.object.write;

import io.kintsugi.contract.model.PackLocation;
import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.contract.origin.OriginContract.RecordWritten;
import io.kintsugi.contract.origin.OriginContract.ShardRecord;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import org.jspecify.annotations.Nullable;

/// Tracks the write of one small shard that [PackWriteBatcher] sends to a pack.
final class PackedShardSender implements WriteQuorumTracker.Shard {
  private final RuntimeEnvironment env;
  private final ShardLocation place;
  private final Runnable changed;
  private final long begunNanos;
  private @Nullable ShardRecord record;
  private @Nullable PackLocation packed;
  private long landedAfterNanos;
  private boolean landed;
  private @Nullable KintsugiException gone;

  /// @param onStateChanged called when the shard becomes durable or fails
  PackedShardSender(
      RuntimeEnvironment env, ShardLocation place, ShardRecord record, Runnable changed) {
    this.env = env;
    this.place = place;
    this.record = record;
    this.changed = changed;
    begunNanos = env.nanos();
  }

  /// Returns the record to send, or null once the write has completed or was dropped.
  @Nullable ShardRecord record() {
    return record;
  }

  void written(RecordWritten response) {
    var code = response.failedCode();
    if (code != null) {
      var text = response.failedText();
      drop(KintsugiException.of(code(code), text == null ? code : text));
    } else if (gone == null) {
      record = null;
      packed = response.packed();
      landed = true;
      landedAfterNanos = env.nanos() - begunNanos;
      changed.run();
    }
  }

  private static FailureCode code(String name) {
    for (var code : FailureCode.values()) {
      if (code.name().equals(name)) {
        return code;
      }
    }
    return FailureCode.UNAVAILABLE;
  }

  @Override
  public void drop(KintsugiException reason) {
    if (!landed && gone == null) {
      gone = reason;
      record = null;
      changed.run();
    }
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
        place.index(), place.attemptId(), place.originId(), place.incarnation(), landed, packed);
  }
}
