package io.kintsugi.object.read;

import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.contract.model.ShardStatus;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// One copy of one shard, and what this read has learned of it.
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

  /// Ends the feeds that are of no more use to a read that has come to this block.
  void dropBehind(int block) {
    feeds.removeIf(feed -> {
      boolean behind = feed.isBehind(block);
      if (behind) {
        feed.close();
      }
      return behind;
    });
  }

  /// This block is waited for no longer; a feed that nobody waits for ends.
  void leave(int block) {
    feeds.removeIf(feed -> feed.leave(block));
  }

  /// It was slow or bad once: from now on only in need.
  void suspect() {
    suspect = true;
  }

  boolean isSuspect() {
    return suspect;
  }

  /// It cannot be read at all.
  void lose(ShardStatus evidence) {
    lost = evidence;
  }

  @Nullable ShardStatus lost() {
    return lost;
  }
}
