package io.kintsugi.object.read;

import io.kintsugi.format.ClusterKey;
import io.kintsugi.format.ShardBlock;
import io.kintsugi.format.ShardBlock.BlockStatus;
import io.kintsugi.format.ShardDigest;
import io.kintsugi.format.ShardHeader;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.Objects;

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

  /// Compares an untagged shard that has a single block with its SHA-256 in the catalog.
  record ByShardDigest(ShardHeader header, List<String> shardSha256) implements BlockVerifier {
    @Override
    public BlockStatus verify(int index, int stripe, ByteBuffer block) {
      var digest = new ShardDigest(header.withIndex(index));
      digest.update(block);
      return digest.finish().equals(shardSha256.get(index))
          ? BlockStatus.GOOD
          : BlockStatus.NOT_AUTHENTIC;
    }
  }

  /// Compares an untagged block with the digest that it had when its whole shard was verified.
  record ByBlockDigest(ShardHeader header, Map<Integer, BlockDigests> digestsByIndex)
      implements BlockVerifier {
    @Override
    public BlockStatus verify(int index, int stripe, ByteBuffer block) {
      return Objects.requireNonNull(digestsByIndex.get(index)).matches(stripe, block)
          ? BlockStatus.GOOD
          : BlockStatus.NOT_AUTHENTIC;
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
