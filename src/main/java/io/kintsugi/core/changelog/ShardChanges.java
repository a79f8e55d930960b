package io.kintsugi.core.changelog;

import java.util.List;
import org.jspecify.annotations.Nullable;

/// The bodies of changes to the shards of a segment.

public final class ShardChanges {
  /// New locations of shards. `taskId` and `attempt` are 0 for a pack compaction.
  public record LocationsMoved(
      String sessionId, long taskId, int attempt, String writeId, List<MovedShard> moves) {}

  /// The new location of one shard.
  ///
  /// @param oldAttemptId the replaced copy, or null if the location was added
  public record MovedShard(@Nullable String oldAttemptId, StoredLocation location) {}

  /// Excess copies that were removed.
  public record CopiesTrimmed(
      String sessionId, long taskId, int attempt, String writeId, List<TrimmedShard> trims) {}

  public record TrimmedShard(
      int shardIndex, String attemptId, String keptAttemptId, @Nullable Integer copies) {}

  /// A segment of the version `ownerId` that was replaced by one with another layout.
  public record SegmentRestriped(String oldWriteId, String ownerId, StoredSegment segment) {}

  private ShardChanges() {}
}
