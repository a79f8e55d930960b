package io.kintsugi.metadata.catalog.bucket;

import io.kintsugi.core.Pure;
import java.util.Arrays;
import java.util.List;

/// Computes how many groups of origins, such as failure domains or nodes, a segment can lose.
@Pure
final class LossTolerance {
  /// A copy of a shard is encoded as `origin * MAX_SHARDS + shardIndex`.
  static final int MAX_SHARDS = 32;

  private final int[] groupByOrigin;

  /// @param groups the name of each origin's group
  LossTolerance(List<String> groups) {
    groupByOrigin = groups.stream().mapToInt(groups::indexOf).toArray();
  }

  /// Returns the number of distinct shards beyond `k`, which is negative if there are too few.
  static int spareShards(int k, int[] copies) {
    int shards = 0;
    for (int copy : copies) {
      shards |= 1 << (copy % MAX_SHARDS);
    }
    return Integer.bitCount(shards) - k;
  }

  /// Returns how many of the groups with the most shards can be lost, or a negative number if the
  /// segment is unreadable already.
  int toleratedLosses(int k, int[] copies) {
    int spare = spareShards(k, copies);
    if (spare <= 0) {
      return spare;
    }
    var groups = new int[copies.length];
    var shardsByGroup = new int[copies.length];
    int groupCount = 0;
    for (int copy : copies) {
      int group = groupByOrigin[copy / MAX_SHARDS];
      int slot = 0;
      while (slot < groupCount && groups[slot] != group) {
        slot++;
      }
      groupCount = Math.max(groupCount, slot + 1);
      groups[slot] = group;
      shardsByGroup[slot] |= 1 << (copy % MAX_SHARDS);
    }
    var sizes = new int[groupCount];
    Arrays.setAll(sizes, slot -> Integer.bitCount(shardsByGroup[slot]));
    Arrays.sort(sizes);
    int losses = 0;
    for (int slot = groupCount - 1; slot >= 0 && spare >= sizes[slot]; slot--) {
      spare -= sizes[slot];
      losses++;
    }
    return losses;
  }
}
