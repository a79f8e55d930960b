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
public record StripeDecoder(WriteId writeId, StripeLayout striping, int stripe, int from, int to) {
  /// An unverified block and its shard index.
  public static final class Read {
    private final int index;
    private final byte[] block;

    public Read(int index, byte[] block) {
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
    record Good(List<Buffer> pieces) implements Outcome {}

    /// These blocks failed verification, so nothing was decoded.
    record Bad(List<Finding> findings) implements Outcome {}
  }

  public record Finding(int index, ShardBlock.Verdict verdict) {}

  /// Verifies the blocks, reconstructs missing data cells and extracts the range.
  ///
  /// @param sourceBlocks in index order: all data shards that overlap the range, or any k shards
  public Outcome decode(List<Read> reads) {
    var findings = new ArrayList<Finding>();
    for (var read : reads) {
      var verdict = verify(read);
      if (verdict != ShardBlock.Verdict.GOOD) {
        findings.add(new Finding(read.index(), verdict));
      }
    }
    if (!findings.isEmpty()) {
      return new Outcome.Bad(List.copyOf(findings));
    }
    return new Outcome.Good(cut(cells(reads)));
  }

  private ShardBlock.Verdict verify(Read read) {
    var geometry = striping.geometry();
    return ShardBlock.verify(
        read.block(),
        0,
        read.block().length,
        writeId,
        read.index(),
        geometry.k(),
        geometry.m(),
        stripe,
        striping.cellBytes(stripe));
  }

  /// Returns the blocks by shard index, including every data shard that overlaps the range.
  private byte[][] cells(List<Read> reads) {
    var geometry = striping.geometry();
    int cellBytes = striping.cellBytes(stripe);
    var shards = new byte[geometry.n()][0];
    if (geometry.k() == 1) {
      // With k = 1, every shard is a full replica.
      shards[0] = reads.getFirst().block();
      return shards;
    }
    reads.forEach(read -> shards[read.index()] = read.block());
    int[] missing =
        IntStream.rangeClosed(from / cellBytes, (to - 1) / cellBytes)
            .filter(index -> shards[index].length == 0)
            .toArray();
    if (missing.length > 0) {
      for (int index : missing) {
        shards[index] = BlockBufferPool.take(StripeLayout.HEAD_BYTES + cellBytes);
      }
      int[] sources = reads.stream().mapToInt(Read::index).toArray();
      ReedSolomonCodec.of(geometry.k(), geometry.m())
          .rebuild(shards, sources, missing, StripeLayout.HEAD_BYTES, cellBytes);
    }
    return shards;
  }

  private List<Buffer> cut(byte[][] shards) {
    int cellBytes = striping.cellBytes(stripe);
    var pieces = new ArrayList<Buffer>();
    for (int at = from; at < to; ) {
      int inCell = at % cellBytes;
      int length = Math.min(to - at, cellBytes - inCell);
      pieces.add(
          BlockBufferPool.lend(shards[at / cellBytes], StripeLayout.HEAD_BYTES + inCell, length));
      at += length;
    }
    return pieces;
  }
}
