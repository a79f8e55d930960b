package io.kintsugi.maintenance.heal.repair;

import io.kintsugi.core.erasure.ReedSolomonCodec;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.ShardBlock;
import io.kintsugi.core.format.ShardDigest;
import io.kintsugi.core.format.ShardHeader;
import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.core.stream.BlockBufferPool;
import io.vertx.core.buffer.Buffer;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/// Verifies the source blocks of each stripe and computes the missing blocks with Reed-Solomon
/// decoding.
final class StripeReconstructor {
  private static final byte[] EMPTY = {};

  private StripeReconstructor() {}

  /// The result of a rebuild.
  ///
  /// @param corruptSources sources with an invalid block; if there are any, `blocks` is empty
  /// @param blocks the encoded target blocks, by shard index
  record RebuiltStripes(List<Integer> corruptSources, Map<Integer, List<byte[]>> blocks) {}

  /// Verifies and rebuilds consecutive stripes.
  ///
  /// @param segmentHeader the header of any shard of the segment
  /// @param sources encoded blocks by shard index, the same number for each
  /// @param digests running digests by target index; updated by this call
  static RebuiltStripes rebuild(
      ShardHeader segmentHeader,
      ClusterKey key,
      int firstStripe,
      Map<Integer, List<Buffer>> sources,
      Map<Integer, ShardDigest> digests) {
    var rebuilt = new TreeMap<Integer, List<byte[]>>();
    var targets = digests.keySet().stream().sorted().toList();
    int stripes = sources.values().stream().mapToInt(List::size).min().orElse(0);
    for (int i = 0; i < stripes; i++) {
      int position = i;
      var blocks = new TreeMap<Integer, byte[]>();
      sources.forEach(
          (index, sourceBlocks) -> blocks.put(index, copyToArray(sourceBlocks.get(position))));
      var corruptSources = findCorruptSources(segmentHeader, key, firstStripe + i, blocks);
      if (!corruptSources.isEmpty()) {
        return new RebuiltStripes(corruptSources, Map.of());
      }
      var targetBlocks = rebuildStripe(segmentHeader, key, firstStripe + i, blocks, targets);
      blocks.values().forEach(BlockBufferPool::release);
      digests.forEach((index, digest) -> {
        var block = targetBlocks.getOrDefault(index, EMPTY);
        digest.update(block, 0, block.length);
        rebuilt.computeIfAbsent(index, _ -> new ArrayList<>()).add(block);
      });
    }
    return new RebuiltStripes(List.of(), rebuilt);
  }

  /// The codec needs arrays. The few pooled arrays stay in the CPU cache, so main memory is read
  /// once.
  private static byte[] copyToArray(Buffer block) {
    var array = BlockBufferPool.acquire(StripeLayout.BLOCK_BYTES);
    block.getBytes(array);
    return array;
  }

  private static List<Integer> findCorruptSources(
      ShardHeader segmentHeader, ClusterKey key, int stripe, Map<Integer, byte[]> sources) {
    var corruptSources = new ArrayList<Integer>();
    sources.forEach((index, block) -> {
      var header = segmentHeader.withIndex(index);
      var bytes = ByteBuffer.wrap(block, 0, header.layout().blockBytes(stripe));
      var status =
          ShardBlock.verifyRange(bytes, header, stripe, key, 0, header.layout().cellBytes(stripe));
      if (status != ShardBlock.BlockStatus.GOOD) {
        corruptSources.add(index);
      }
    });
    return corruptSources;
  }

  private static Map<Integer, byte[]> rebuildStripe(
      ShardHeader segmentHeader,
      ClusterKey key,
      int stripe,
      Map<Integer, byte[]> sources,
      List<Integer> targets) {
    var striping = segmentHeader.layout();
    int cellBytes = striping.cellBytes(stripe);
    var shards = new byte[segmentHeader.k() + segmentHeader.m()][];
    Arrays.fill(shards, EMPTY);
    sources.forEach((index, block) -> shards[index] = block);
    var rebuilt = new TreeMap<Integer, byte[]>();
    var missing = new ArrayList<Integer>();
    for (int target : targets) {
      var sourceBlock = sources.get(target);
      var block = BlockBufferPool.acquire(striping.blockBytes(stripe));
      if (sourceBlock == null) {
        missing.add(target);
        shards[target] = block;
      } else {
        System.arraycopy(sourceBlock, 0, block, 0, block.length);
      }
      rebuilt.put(target, block);
    }
    if (!missing.isEmpty()) {
      int[] sourceIndexes =
          sources.keySet().stream().mapToInt(Integer::intValue).sorted().toArray();
      int[] missingIndexes = missing.stream().mapToInt(Integer::intValue).toArray();
      ReedSolomonCodec.of(segmentHeader.k(), segmentHeader.m())
          .rebuild(
              shards, sourceIndexes, missingIndexes, StripeLayout.BLOCK_HEADER_BYTES, cellBytes);
    }
    rebuilt.forEach((index, block) ->
        ShardBlock.encodeHeader(block, 0, segmentHeader.withIndex(index), stripe, key));
    return rebuilt;
  }
}
