package io.kintsugi.storage.object.read;

import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.ShardBlock;
import io.kintsugi.core.format.ShardBlock.BlockStatus;
import io.kintsugi.core.format.ShardHeader;
import java.nio.ByteBuffer;

/// Verifies the blocks of one segment, on any thread. `header` is that of any of its shards, as
/// derived from the catalog.
public sealed interface BlockVerifier {
  ShardHeader header();

  /// Verifies the buffer's remaining bytes as a block of shard `index`.
  BlockStatus verify(int index, int stripe, ByteBuffer block);

  /// Returns whether a forged block is detected, which takes a cryptographic hash of each.
  default boolean authenticates() {
    return true;
  }

  /// Verifies the keyed tag.
  record ByTag(ShardHeader header, ClusterKey key) implements BlockVerifier {
    @Override
    public BlockStatus verify(int index, int stripe, ByteBuffer block) {
      return ShardBlock.verify(block, header.withIndex(index), stripe, key);
    }
  }

  /// Detects only accidental damage.
  record ByChecksum(ShardHeader header) implements BlockVerifier {
    @Override
    public BlockStatus verify(int index, int stripe, ByteBuffer block) {
      return ShardBlock.verifyChecksum(block, header.withIndex(index), stripe);
    }

    @Override
    public boolean authenticates() {
      return false;
    }
  }
}
