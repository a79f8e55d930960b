package io.kintsugi.heal.repair;

import io.kintsugi.core.stream.BlockBufferPool;
import io.kintsugi.erasure.ReedSolomonCodec;
import io.kintsugi.format.ShardBlock;
import io.kintsugi.format.ShardDigest;
import io.kintsugi.format.ShardHeader;
import io.kintsugi.format.StripeLayout;
import io.vertx.core.buffer.Buffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/// Verifies the source blocks of each stripe and computes the missing blocks with Reed-Solomon
/// decoding.
final class StripeReconstructor {
  private static final byte[] NOTHING = {};

  private StripeReconstructor() {}

  /// The result of a rebuild.
  ///
  /// @param corruptSources sources with an invalid block; if there are any, `blocks` is empty
  /// @param blocks the encoded target blocks, by shard index
  record Built(List<Integer> bad, Map<Integer, List<byte[]>> blocks) {}

  /// Verifies and rebuilds consecutive stripes.
  ///
  /// @param segmentHeader the header of any shard of the segment
  /// @param sources encoded blocks by shard index, the same number for each
  /// @param digests running digests by target index; updated by this call
  static Built rebuild(
      ShardHeader any,
      int first,
      Map<Integer, List<Buffer>> sources,
      Map<Integer, ShardDigest> digests) {
    var built = new TreeMap<Integer, List<byte[]>>();
    var targets = digests.keySet().stream().sorted().toList();
    int stripes = sources.values().stream().mapToInt(List::size).min().orElse(0);
    for (int i = 0; i < stripes; i++) {
      int at = i;
      var blocks = new TreeMap<Integer, byte[]>();
      sources.forEach((index, all) -> blocks.put(index, copy(all.get(at))));
      var bad = bad(any, first + i, blocks);
      if (!bad.isEmpty()) {
        return new Built(bad, Map.of());
      }
      var whole = blocks(any, first + i, blocks, targets);
      blocks.values().forEach(BlockBufferPool::giveBack);
      digests.forEach((index, digest) -> {
        var block = whole.getOrDefault(index, NOTHING);
        digest.update(block, 0, block.length);
        built.computeIfAbsent(index, _ -> new ArrayList<>()).add(block);
      });
    }
    return new Built(List.of(), built);
  }

  /// The codec needs arrays. The few pooled arrays stay in the CPU cache, so main memory is read
  /// once.
  private static byte[] copy(Buffer block) {
    var array = BlockBufferPool.take(StripeLayout.BLOCK_BYTES);
    block.getBytes(array);
    return array;
  }

  private static List<Integer> bad(ShardHeader any, int stripe, Map<Integer, byte[]> sources) {
    var bad = new ArrayList<Integer>();
    sources.forEach((index, block) -> {
      var header = any.withIndex(index);
      if (ShardBlock.verify(block, 0, any.striping().blockBytes(stripe), header, stripe)
          != ShardBlock.Verdict.GOOD) {
        bad.add(index);
      }
    });
    return bad;
  }

  private static Map<Integer, byte[]> blocks(
      ShardHeader any, int stripe, Map<Integer, byte[]> sources, List<Integer> targets) {
    var striping = any.striping();
    int cellBytes = striping.cellBytes(stripe);
    var shards = new byte[any.k() + any.m()][];
    Arrays.fill(shards, NOTHING);
    sources.forEach((index, block) -> shards[index] = block);
    var built = new TreeMap<Integer, byte[]>();
    var missing = new ArrayList<Integer>();
    for (int target : targets) {
      var own = sources.get(target);
      var block = BlockBufferPool.take(striping.blockBytes(stripe));
      if (own == null) {
        missing.add(target);
        shards[target] = block;
      } else {
        System.arraycopy(own, 0, block, 0, block.length);
      }
      built.put(target, block);
    }
    if (!missing.isEmpty()) {
      int[] from = sources.keySet().stream().mapToInt(Integer::intValue).sorted().toArray();
      int[] into = missing.stream().mapToInt(Integer::intValue).toArray();
      ReedSolomonCodec.of(any.k(), any.m())
          .rebuild(shards, from, into, StripeLayout.HEAD_BYTES, cellBytes);
      for (int index : missing) {
        ShardBlock.encodeHead(
            shards[index], 0, any.writeId(), index, any.k(), any.m(), stripe, cellBytes);
      }
    }
    return built;
  }
}
