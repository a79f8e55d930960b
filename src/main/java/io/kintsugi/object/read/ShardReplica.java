package io.kintsugi.object.read;

import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.contract.model.ShardStatus;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The state of one shard replica during a read: its open streams and observed failures.
final class ShardReplica {
  private final ShardLocation at;
  private final List<ShardBlockStream> feeds = new ArrayList<>();
  private boolean suspect;
  private @Nullable ShardStatus lost;

  ShardReplica(ShardLocation at) {
    this.at = at;
  }

  ShardLocation at() {
    return at;
  }

  List<ShardBlockStream> feeds() {
    return feeds;
  }

  void dropBehind(int block) {
    feeds.removeIf(feed -> {
      boolean behind = feed.isBehind(block);
      if (behind) {
        feed.close();
      }
      return behind;
    });
  }

  /// Cancels a block read and closes its stream if no other read is pending.
  void leave(int block) {
    feeds.removeIf(feed -> feed.leave(block));
  }

  /// Makes the replica a last resort after a slow or failed read.
  void suspect() {
    suspect = true;
  }

  boolean isSuspect() {
    return suspect;
  }

  void lose(ShardStatus evidence) {
    lost = evidence;
  }

  @Nullable ShardStatus lost() {
    return lost;
  }
}
