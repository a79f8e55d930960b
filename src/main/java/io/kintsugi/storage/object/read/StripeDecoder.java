package io.kintsugi.storage.object.read;

import io.kintsugi.core.erasure.ReedSolomonCodec;
import io.kintsugi.core.format.ShardBlock;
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
public record StripeDecoder(
    BlockVerifier verifier, StripeLayout stripeLayout, int stripe, int from, int to) {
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
    for (var source : sources) {
      var verdict = verifier.verify(source.index(), stripe, ZeroCopyBuffers.view(source.block()));
      if (verdict != ShardBlock.BlockStatus.GOOD) {
        findings.add(new Finding(source.index(), verdict));
      }
    }
    if (!findings.isEmpty()) {
      return new Outcome.Corrupt(List.copyOf(findings));
    }
    return new Outcome.Decoded(
        sliceRange(
            needsRebuild(sources)
                ? rebuild(sources)
                : index -> sources.get(index - firstCell()).block()));
  }

  /// Returns the number of bytes that [#decode] must hash or reconstruct. Checksums do not count:
  /// they cost less than a thread switch, and far less than sending the data.
  int costBytes(List<SourceBlock> sources) {
    return verifier.authenticates() || needsRebuild(sources)
        ? sources.size() * stripeLayout.cellBytes(stripe)
        : 0;
  }

  /// Returns false if the sources are exactly the cells of the range. With k = 1, every shard is a
  /// full replica.
  private boolean needsRebuild(List<SourceBlock> sources) {
    return stripeLayout.geometry().k() > 1
        && (sources.size() != lastCell() - firstCell() + 1
            || sources.getFirst().index() != firstCell()
            || sources.getLast().index() != lastCell());
  }

  private int firstCell() {
    return from / stripeLayout.cellBytes(stripe);
  }

  private int lastCell() {
    return (to - 1) / stripeLayout.cellBytes(stripe);
  }

  /// Returns the block of each data shard that overlaps the range. The codec works on arrays.
  private IntFunction<Buffer> rebuild(List<SourceBlock> sources) {
    var geometry = stripeLayout.geometry();
    int cellBytes = stripeLayout.cellBytes(stripe);
    int blockBytes = StripeLayout.BLOCK_HEADER_BYTES + cellBytes;
    var shards = new byte[geometry.n()][0];
    for (var source : sources) {
      shards[source.index()] = BlockBufferPool.acquire(blockBytes);
      source.block().getBytes(shards[source.index()]);
      BufferLease.release(source.block());
    }
    int[] missing =
        IntStream.rangeClosed(firstCell(), lastCell())
            .filter(index -> shards[index].length == 0)
            .toArray();
    if (missing.length > 0) {
      for (int index : missing) {
        shards[index] = BlockBufferPool.acquire(blockBytes);
      }
      int[] present = sources.stream().mapToInt(SourceBlock::index).toArray();
      ReedSolomonCodec.of(geometry.k(), geometry.m())
          .rebuild(shards, present, missing, StripeLayout.BLOCK_HEADER_BYTES, cellBytes);
    }
    IntStream.range(0, shards.length)
        .filter(index -> index < firstCell() || index > lastCell())
        .forEach(index -> BlockBufferPool.release(shards[index]));
    return index -> BlockBufferPool.lease(shards[index], 0, blockBytes);
  }

  private List<Buffer> sliceRange(IntFunction<Buffer> blocks) {
    int cellBytes = stripeLayout.cellBytes(stripe);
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
