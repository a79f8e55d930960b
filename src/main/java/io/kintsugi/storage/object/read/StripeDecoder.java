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
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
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

  /// The payload bytes `from` (inclusive) to `to` (exclusive) of a block.
  record Span(int from, int to) {
    int lengthBytes() {
      return to - from;
    }
  }

  /// Verifies the blocks, reconstructs missing data cells and extracts the range.
  ///
  /// @param sources in index order: all data shards that overlap the range, or any k shards
  public Outcome decode(List<SourceBlock> sources) {
    int[] indexes = indexesOf(sources);
    var findings = new ArrayList<Finding>();
    for (var source : sources) {
      var verdict = verify(source, needsRebuild(indexes));
      if (verdict != ShardBlock.BlockStatus.GOOD) {
        findings.add(new Finding(source.index(), verdict));
      }
    }
    if (!findings.isEmpty()) {
      return new Outcome.Corrupt(List.copyOf(findings));
    }
    var spans = new ArrayList<Buffer>();
    for (var source : sources) {
      var span = spanOf(source.index(), indexes);
      int start = StripeLayout.BLOCK_HEADER_BYTES + span.from();
      spans.add(BufferLease.narrow(source.block(), start, start + span.lengthBytes()));
    }
    return new Outcome.Decoded(decodeVerified(indexes, spans));
  }

  /// @param whole false to verify only the part of the block that is in the range
  private ShardBlock.BlockStatus verify(SourceBlock source, boolean whole) {
    var span = whole ? new Span(0, cellBytes()) : rangeInCell(source.index());
    return ShardBlock.verifyRange(
        ZeroCopyBuffers.view(source.block()),
        header.withIndex(source.index()),
        stripe,
        key,
        span.from(),
        span.to());
  }

  /// Returns which part of a source's block is needed if the range is decoded from `sources`.
  Span spanOf(int index, int[] sources) {
    return needsRebuild(sources) ? rebuiltSpan() : rangeInCell(index);
  }

  /// Returns the range, and takes over the buffers. Nothing is copied unless a cell is missing.
  ///
  /// @param spans the verified bytes of each source, as given by [#spanOf]
  List<Buffer> decodeVerified(int[] sources, List<Buffer> spans) {
    if (!needsRebuild(sources)) {
      return spans;
    }
    var cells = new Buffer[header.layout().geometry().n()];
    for (int i = 0; i < sources.length; i++) {
      cells[sources[i]] = spans.get(i);
    }
    rebuildMissing(sources, cells);
    var buffers = new ArrayList<Buffer>();
    int start = rebuiltSpan().from();
    for (int index = 0; index < cells.length; index++) {
      if (index >= firstCell() && index <= lastCell()) {
        var wanted = rangeInCell(index);
        buffers.add(BufferLease.narrow(cells[index], wanted.from() - start, wanted.to() - start));
      } else if (cells[index] != null) {
        BufferLease.release(cells[index]);
      }
    }
    return buffers;
  }

  /// Adds the cells that overlap the range and are not among the sources.
  private void rebuildMissing(int[] sources, Buffer[] cells) {
    int[] missing =
        IntStream.rangeClosed(firstCell(), lastCell())
            .filter(index -> cells[index] == null)
            .toArray();
    if (missing.length == 0) {
      return;
    }
    int lengthBytes = rebuiltSpan().lengthBytes();
    var inputs = new ByteBuffer[sources.length];
    Arrays.setAll(inputs, i -> ZeroCopyBuffers.view(cells[sources[i]]).slice());
    var outputs = new ByteBuffer[missing.length];
    for (int i = 0; i < missing.length; i++) {
      var output = BlockBufferPool.borrowForOutput(lengthBytes);
      outputs[i] = output.bytes();
      cells[missing[i]] = output.toBuffer();
    }
    var geometry = header.layout().geometry();
    ReedSolomonCodec.of(geometry.k(), geometry.m())
        .rebuild(sources, inputs, missing, outputs, lengthBytes);
  }

  /// Each byte of a cell is computed from the bytes at the same position in the other cells.
  private Span rebuiltSpan() {
    return firstCell() == lastCell() ? rangeInCell(firstCell()) : new Span(0, cellBytes());
  }

  private Span rangeInCell(int index) {
    int cellOffset = header.k() == 1 ? 0 : index * cellBytes();
    return new Span(Math.max(0, from - cellOffset), Math.min(cellBytes(), to - cellOffset));
  }

  /// Returns about how many bytes [#decode] must hash or reconstruct.
  int costBytes(List<SourceBlock> sources) {
    return needsRebuild(indexesOf(sources)) ? sources.size() * cellBytes() : to - from;
  }

  private static int[] indexesOf(List<SourceBlock> sources) {
    var indexes = new int[sources.size()];
    Arrays.setAll(indexes, i -> sources.get(i).index());
    return indexes;
  }

  /// Returns false if the sources are exactly the cells of the range. With k = 1, every shard is a
  /// full replica.
  boolean needsRebuild(int[] sources) {
    return header.k() > 1
        && (sources.length != lastCell() - firstCell() + 1
            || sources[0] != firstCell()
            || sources[sources.length - 1] != lastCell());
  }

  private int cellBytes() {
    return header.layout().cellBytes(stripe);
  }

  private int firstCell() {
    return from / cellBytes();
  }

  private int lastCell() {
    return (to - 1) / cellBytes();
  }
}
