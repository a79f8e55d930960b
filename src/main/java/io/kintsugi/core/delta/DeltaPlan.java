package io.kintsugi.core.delta;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Describes how to turn an outdated copy of a file (the base) into the target content while
/// transferring as little as possible.
public sealed interface DeltaPlan {
  /// The base already equals the target.
  record Unchanged() implements DeltaPlan {}

  /// The target is assembled from contiguous pieces, in order.
  ///
  /// @param literalBytes bytes that must be transferred
  /// @param reusedBytes bytes that the backend copies from the base
  record Patch(List<Piece> pieces, long literalBytes, long reusedBytes) implements DeltaPlan {
    public Patch {
      pieces = List.copyOf(pieces);
    }
  }

  /// The entire file is transferred.
  record FullCopy(FullCopyReason reason) implements DeltaPlan {}

  /// Why the base is not reused.
  enum FullCopyReason {
    /// There is no base.
    NOTHING_THERE,
    /// The file is so small that computing a delta costs more than it saves.
    SHORT,
    /// The backend does not support server-side range copies.
    NO_COPYING,
    /// The base was indexed with different chunk sizes.
    OTHER_SIZES,
    /// Too little of the base is reusable.
    LITTLE_IN_COMMON,
    /// The patch would exceed the backend's piece limit.
    TOO_MANY_PIECES,
    /// The assembled file failed read-back verification.
    WRONG_WHEN_READ
  }

  /// A run of consecutive chunks of the target.
  sealed interface Piece {
    /// The number of the piece's first chunk in the target.
    int firstChunk();

    /// The byte offset of the piece in the target.
    long position();

    long lengthBytes();

    /// Chunks that are copied from the base, starting at byte offset `basePosition`.
    record Reused(int firstChunk, long position, long lengthBytes, long basePosition)
        implements Piece {}

    /// Chunks that must be transferred.
    record Literal(int firstChunk, long position, long lengthBytes) implements Piece {}
  }

  /// The backend's constraints on assembly.
  ///
  /// @param minPieceBytes minimum size of every piece except the last
  record Limits(long minPieceBytes, int maxPieces) {}

  /// Smaller files are always copied in full.
  long MIN_FILE_BYTES = 256 << 10;

  /// The overhead of one piece in equivalent transferred bytes, so that a heavily fragmented patch
  /// loses to a full copy.
  long PIECE_COST_BYTES = 2 << 10;

  /// Chooses the cheapest way to produce `target`.
  ///
  /// @param base null if no existing copy is known
  /// @param limits null if the backend cannot copy ranges
  static DeltaPlan compute(ChunkIndex target, @Nullable ChunkIndex base, @Nullable Limits limits) {
    if (base == null) {
      return new FullCopy(FullCopyReason.NOTHING_THERE);
    }
    if (target.contentEquals(base)) {
      return new Unchanged();
    }
    if (target.sizeBytes() < MIN_FILE_BYTES) {
      return new FullCopy(FullCopyReason.SHORT);
    }
    if (limits == null) {
      return new FullCopy(FullCopyReason.NO_COPYING);
    }
    if (!target.sizes().equals(base.sizes())) {
      return new FullCopy(FullCopyReason.OTHER_SIZES);
    }
    return patchOrFullCopy(
        enforceMinPieceSize(matchChunks(target, base), target, limits.minPieceBytes()),
        target,
        limits);
  }

  private static DeltaPlan patchOrFullCopy(List<Piece> pieces, ChunkIndex target, Limits limits) {
    long literalBytes = 0;
    for (var piece : pieces) {
      if (piece instanceof Piece.Literal) {
        literalBytes += piece.lengthBytes();
      }
    }
    if (pieces.size() > limits.maxPieces()) {
      return new FullCopy(FullCopyReason.TOO_MANY_PIECES);
    }
    if (literalBytes + pieces.size() * PIECE_COST_BYTES >= target.sizeBytes()) {
      return new FullCopy(FullCopyReason.LITTLE_IN_COMMON);
    }
    return new Patch(pieces, literalBytes, target.sizeBytes() - literalBytes);
  }

  /// Matches target chunks to base chunks and merges adjacent matches into maximal pieces.
  private static List<Piece> matchChunks(ChunkIndex target, ChunkIndex base) {
    var chunksByHash = indexByHash(base);
    var runs = new ArrayList<Piece>();
    int next = -1;
    for (int i = 0; i < target.count(); i++) {
      var key = target.key(i);
      // Among identical chunks, prefer the one that continues the current run.
      Integer found =
          next >= 0 && next < base.count() && base.key(next).equals(key)
              ? Integer.valueOf(next)
              : chunksByHash.get(key);
      append(
          runs,
          found == null ? literalPiece(target, i, i + 1) : reusedPiece(target, i, base, found));
      next = found == null ? -1 : found + 1;
    }
    return runs;
  }

  private static Map<ChunkIndex.Key, Integer> indexByHash(ChunkIndex base) {
    var chunksByHash = new HashMap<ChunkIndex.Key, Integer>(base.count() * 2);
    for (int i = 0; i < base.count(); i++) {
      chunksByHash.putIfAbsent(base.key(i), i);
    }
    return chunksByHash;
  }

  private static Piece reusedPiece(ChunkIndex target, int chunk, ChunkIndex base, int baseChunk) {
    return new Piece.Reused(
        chunk, target.offset(chunk), target.lengthBytes(chunk), base.offset(baseChunk));
  }

  private static Piece literalPiece(ChunkIndex target, int first, int end) {
    long from = target.offset(first);
    return new Piece.Literal(
        first, from, target.offset(end - 1) + target.lengthBytes(end - 1) - from);
  }

  private static void append(List<Piece> pieces, Piece piece) {
    var last = pieces.isEmpty() ? null : pieces.getLast();
    var merged = last == null ? null : merge(last, piece);
    if (merged == null) {
      pieces.add(piece);
    } else {
      pieces.set(pieces.size() - 1, merged);
    }
  }

  /// Returns null unless both pieces are contiguous in the same source.
  private static @Nullable Piece merge(Piece first, Piece second) {
    long length = first.lengthBytes() + second.lengthBytes();
    return switch (first) {
      case Piece.Reused a
          when second instanceof Piece.Reused b
              && b.basePosition() == a.basePosition() + a.lengthBytes() ->
          new Piece.Reused(a.firstChunk(), a.position(), length, a.basePosition());
      case Piece.Literal a when second instanceof Piece.Literal ->
          new Piece.Literal(a.firstChunk(), a.position(), length);
      default -> null;
    };
  }

  /// Converts reused bytes to literal bytes where a piece would otherwise be too small.
  private static List<Piece> enforceMinPieceSize(
      List<Piece> runs, ChunkIndex target, long minPieceBytes) {
    var pieces = new ArrayList<Piece>();
    for (int i = 0; i < runs.size(); i++) {
      var run = runs.get(i);
      boolean last = i == runs.size() - 1;
      if (!pieces.isEmpty()
          && pieces.getLast() instanceof Piece.Literal literal
          && literal.lengthBytes() < minPieceBytes) {
        run = extendLiteral(pieces, literal, run, target, minPieceBytes);
      }
      if (run != null) {
        boolean tooShort = run.lengthBytes() < minPieceBytes && !last;
        append(pieces, tooShort ? asLiteral(run) : run);
      }
    }
    return pieces;
  }

  /// Extends an undersized literal piece with the leading chunks of the following run.
  ///
  /// @return the remainder of the run, or null if all of it was consumed
  private static @Nullable Piece extendLiteral(
      List<Piece> pieces, Piece.Literal literal, Piece run, ChunkIndex target, long minPieceBytes) {
    if (!(run instanceof Piece.Reused reused)) {
      return run;
    }
    int chunk = run.firstChunk();
    long end = run.position() + run.lengthBytes();
    long movedBytes = 0;
    while (literal.lengthBytes() + movedBytes < minPieceBytes
        && run.position() + movedBytes < end) {
      movedBytes += target.lengthBytes(chunk++);
    }
    append(pieces, new Piece.Literal(run.firstChunk(), run.position(), movedBytes));
    return movedBytes == run.lengthBytes()
        ? null
        : new Piece.Reused(
            chunk,
            run.position() + movedBytes,
            run.lengthBytes() - movedBytes,
            reused.basePosition() + movedBytes);
  }

  private static Piece asLiteral(Piece piece) {
    return new Piece.Literal(piece.firstChunk(), piece.position(), piece.lengthBytes());
  }
}
