package io.kintsugi.object.read;

import io.kintsugi.core.stream.BlockBufferPool;
import io.kintsugi.erasure.ReedSolomonCodec;
import io.kintsugi.format.ShardBlock;
import io.kintsugi.format.StripeLayout;
import io.kintsugi.format.WriteId;
import io.vertx.core.buffer.Buffer;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;

/// Verifies the blocks of one stripe and decodes its bytes `from` (inclusive) to `to` (exclusive).
public record StripeDecoder(
    WriteId writeId, StripeLayout stripeLayout, int stripe, int from, int to) {
  /// An unverified block and its shard index.
  public static final class SourceBlock {
    private final int index;
    private final byte[] block;

    public SourceBlock(int index, byte[] block) {
      this.index = index;
      this.block = block;
    }

    public int index() {
      return index;
    }

    public byte[] block() {
      return block;
    }
  }

  public sealed interface Outcome {
    /// The requested bytes in order. The buffers take over the source blocks as leases.
    record Decoded(List<Buffer> buffers) implements Outcome {}

    /// These blocks failed verification, so nothing was decoded.
    record Corrupt(List<Finding> findings) implements Outcome {}
  }

  public record Finding(int index, ShardBlock.BlockStatus verdict) {}

  /// Verifies the blocks, reconstructs missing data cells and extracts the range.
  ///
  /// @param sourceBlocks in index order: all data shards that overlap the range, or any k shards
  public Outcome decode(List<SourceBlock> sourceBlocks) {
    var findings = new ArrayList<Finding>();
    for (var source : sourceBlocks) {
      var verdict = verify(source);
      if (verdict != ShardBlock.BlockStatus.GOOD) {
        findings.add(new Finding(source.index(), verdict));
      }
    }
    if (!findings.isEmpty()) {
      return new Outcome.Corrupt(List.copyOf(findings));
    }
    return new Outcome.Decoded(sliceRange(reconstructCells(sourceBlocks)));
  }

  private ShardBlock.BlockStatus verify(SourceBlock source) {
    var geometry = stripeLayout.geometry();
    return ShardBlock.verify(
        source.block(),
        0,
        source.block().length,
        writeId,
        source.index(),
        geometry.k(),
        geometry.m(),
        stripe,
        stripeLayout.cellBytes(stripe));
  }

  /// Returns the blocks by shard index, including every data shard that overlaps the range.
  private byte[][] reconstructCells(List<SourceBlock> sourceBlocks) {
    var geometry = stripeLayout.geometry();
    int cellBytes = stripeLayout.cellBytes(stripe);
    var shards = new byte[geometry.n()][0];
    if (geometry.k() == 1) {
      // With k = 1, every shard is a full replica.
      shards[0] = sourceBlocks.getFirst().block();
      return shards;
    }
    sourceBlocks.forEach(source -> shards[source.index()] = source.block());
    int[] missing =
        IntStream.rangeClosed(from / cellBytes, (to - 1) / cellBytes)
            .filter(index -> shards[index].length == 0)
            .toArray();
    if (missing.length > 0) {
      for (int index : missing) {
        shards[index] = BlockBufferPool.acquire(StripeLayout.BLOCK_HEADER_BYTES + cellBytes);
      }
      int[] sources = sourceBlocks.stream().mapToInt(SourceBlock::index).toArray();
      ReedSolomonCodec.of(geometry.k(), geometry.m())
          .rebuild(shards, sources, missing, StripeLayout.BLOCK_HEADER_BYTES, cellBytes);
    }
    return shards;
  }

  private List<Buffer> sliceRange(byte[][] shards) {
    int cellBytes = stripeLayout.cellBytes(stripe);
    var buffers = new ArrayList<Buffer>();
    for (int position = from; position < to; ) {
      int cellOffset = position % cellBytes;
      int length = Math.min(to - position, cellBytes - cellOffset);
      buffers.add(
          BlockBufferPool.lease(
              shards[position / cellBytes], StripeLayout.BLOCK_HEADER_BYTES + cellOffset, length));
      position += length;
    }
    return buffers;
  }
}
