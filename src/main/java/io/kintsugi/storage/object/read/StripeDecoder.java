package io.kintsugi.storage.object.read;

import io.kintsugi.core.erasure.ReedSolomonCodec;
import io.kintsugi.core.format.ClusterKey;
import io.kintsugi.core.format.ShardBlock;
import io.kintsugi.core.format.ShardHeader;
import io.kintsugi.core.format.StripeLayout;
import io.kintsugi.core.stream.BlockBufferPool;
import io.kintsugi.core.stream.BufferLease;
import io.kintsugi.core.stream.ZeroCopyBuffers;
import io.vertx.core.buffer.Buffer;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntFunction;
import java.util.stream.IntStream;

/// Verifies the blocks of one stripe and decodes its bytes `from` (inclusive) to `to` (exclusive).
///
/// @param header that of any shard of the segment, as derived from the catalog
public record StripeDecoder(ShardHeader header, ClusterKey key, int stripe, int from, int to) {
  /// An unverified block and its shard index.
  public record SourceBlock(int index, Buffer block) {}

  public sealed interface Outcome {
    /// The requested bytes in order. The source blocks must no longer be used.
    record Decoded(List<Buffer> buffers) implements Outcome {}

    /// These blocks failed verification, so nothing was decoded.
    record Corrupt(List<Finding> findings) implements Outcome {}
  }

  public record Finding(int index, ShardBlock.BlockStatus verdict) {}

  /// Verifies the blocks, reconstructs missing data cells and extracts the range. Nothing is copied
  /// unless a cell is missing.
  ///
  /// @param sources in index order: all data shards that overlap the range, or any k shards
  public Outcome decode(List<SourceBlock> sources) {
    var findings = new ArrayList<Finding>();
    boolean rebuilding = needsRebuild(sources);
    for (var source : sources) {
      var verdict = verify(source, rebuilding);
      if (verdict != ShardBlock.BlockStatus.GOOD) {
        findings.add(new Finding(source.index(), verdict));
      }
    }
    if (!findings.isEmpty()) {
      return new Outcome.Corrupt(List.copyOf(findings));
    }
    return new Outcome.Decoded(
        sliceRange(
            rebuilding ? rebuild(sources) : index -> sources.get(index - firstCell()).block()));
  }

  /// @param whole false to verify only the part of the block that is in the range
  private ShardBlock.BlockStatus verify(SourceBlock source, boolean whole) {
    var block = ZeroCopyBuffers.view(source.block());
    var shard = header.withIndex(source.index());
    return whole
        ? ShardBlock.verifyRange(block, shard, stripe, key, 0, header.layout().cellBytes(stripe))
        : ShardBlock.verifyRange(
            block, shard, stripe, key, fromInCell(source.index()), toInCell(source.index()));
  }

  /// Returns where the range starts in the block of a shard that needs no decoding.
  int fromInCell(int index) {
    return Math.max(0, from - cellOffset(index));
  }

  int toInCell(int index) {
    return Math.min(header.layout().cellBytes(stripe), to - cellOffset(index));
  }

  private int cellOffset(int index) {
    return header.k() == 1 ? 0 : index * header.layout().cellBytes(stripe);
  }

  /// Returns about how many bytes [#decode] must hash or reconstruct.
  int costBytes(List<SourceBlock> sources) {
    if (needsRebuild(sources)) {
      return sources.size() * header.layout().cellBytes(stripe);
    }
    return to - from;
  }

  /// Returns false if the sources are exactly the cells of the range. With k = 1, every shard is a
  /// full replica.
  private boolean needsRebuild(List<SourceBlock> sources) {
    return header.layout().geometry().k() > 1
        && (sources.size() != lastCell() - firstCell() + 1
            || sources.getFirst().index() != firstCell()
            || sources.getLast().index() != lastCell());
  }

  private int firstCell() {
    return from / header.layout().cellBytes(stripe);
  }

  private int lastCell() {
    return (to - 1) / header.layout().cellBytes(stripe);
  }

  /// Returns the block of each data shard that overlaps the range. The codec works on arrays, but
  /// the originals are returned, which a socket can take without another copy.
  private IntFunction<Buffer> rebuild(List<SourceBlock> sources) {
    var geometry = header.layout().geometry();
    int cellBytes = header.layout().cellBytes(stripe);
    int blockBytes = StripeLayout.BLOCK_HEADER_BYTES + cellBytes;
    var shards = new byte[geometry.n()][0];
    var blocks = new Buffer[geometry.n()];
    for (var source : sources) {
      shards[source.index()] = BlockBufferPool.acquire(blockBytes);
      source.block().getBytes(shards[source.index()]);
      blocks[source.index()] = source.block();
    }
    int[] missing =
        IntStream.rangeClosed(firstCell(), lastCell())
            .filter(index -> shards[index].length == 0)
            .toArray();
    if (missing.length > 0) {
      for (int index : missing) {
        shards[index] = BlockBufferPool.acquire(blockBytes);
        blocks[index] = BlockBufferPool.lease(shards[index], 0, blockBytes);
      }
      int[] present = sources.stream().mapToInt(SourceBlock::index).toArray();
      ReedSolomonCodec.of(geometry.k(), geometry.m())
          .rebuild(shards, present, missing, StripeLayout.BLOCK_HEADER_BYTES, cellBytes);
    }
    for (var source : sources) {
      BlockBufferPool.release(shards[source.index()]);
      if (source.index() < firstCell() || source.index() > lastCell()) {
        BufferLease.release(source.block());
      }
    }
    return index -> blocks[index];
  }

  private List<Buffer> sliceRange(IntFunction<Buffer> blocks) {
    int cellBytes = header.layout().cellBytes(stripe);
    var buffers = new ArrayList<Buffer>();
    for (int position = from; position < to; ) {
      int cellOffset = position % cellBytes;
      int length = Math.min(to - position, cellBytes - cellOffset);
      int start = StripeLayout.BLOCK_HEADER_BYTES + cellOffset;
      buffers.add(BufferLease.narrow(blocks.apply(position / cellBytes), start, start + length));
      position += length;
    }
    return buffers;
  }
}
