package io.kintsugi.storage.object.read;

import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.model.shard.ShardStatus;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The state of one shard replica during a read: its open streams and observed failures.
final class ShardReplica {
  private final ShardLocation location;
  private final List<ShardBlockStream> streams = new ArrayList<>();
  private boolean suspect;
  private boolean silent;
  private boolean prefetched;
  private long overdueNanos;
  private @Nullable ShardStatus failureStatus;

  ShardReplica(ShardLocation location) {
    this.location = location;
  }

  /// Returns a replica for another read, with the failures that this one has seen.
  ShardReplica withoutStreams() {
    var copy = new ShardReplica(location);
    copy.suspect = suspect;
    copy.silent = silent;
    copy.failureStatus = failureStatus;
    return copy;
  }

  ShardLocation location() {
    return location;
  }

  List<ShardBlockStream> streams() {
    return streams;
  }

  void closeStreamsBehind(int block) {
    streams.removeIf(stream -> {
      boolean behind = stream.isBehind(block);
      if (behind) {
        stream.close();
      }
      return behind;
    });
  }

  /// Cancels a block read and closes its stream if no other read is pending.
  void cancelRead(int block) {
    streams.removeIf(stream -> stream.cancelRead(block));
  }

  /// Records by how much a block missed its expected time, if it did.
  void addOverdue(long nanos) {
    overdueNanos += Math.max(0, nanos);
  }

  long overdueNanos() {
    return overdueNanos;
  }

  /// Makes the replica a last resort after a slow or failed read.
  void markSuspect() {
    suspect = true;
  }

  boolean isSuspect() {
    return suspect;
  }

  /// Records that a read took so long that a remote origin is the better source.
  void markSilent() {
    suspect = true;
    silent = true;
  }

  boolean isSilent() {
    return silent;
  }

  void markPrefetched() {
    prefetched = true;
  }

  boolean isPrefetched() {
    return prefetched;
  }

  void markUnreadable(ShardStatus status) {
    failureStatus = status;
  }

  @Nullable ShardStatus failureStatus() {
    return failureStatus;
  }
}
