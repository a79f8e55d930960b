package io.kintsugi.delta;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Describes how to turn an outdated copy of a file (the base) into the target content while
/// transferring as little as possible.
public sealed interface DeltaPlan {
  /// The base already equals the target.
  record Same() implements DeltaPlan {}

  /// The target is assembled from contiguous pieces, in order.
  ///
  /// @param literalBytes bytes that must be transferred
  /// @param reusedBytes bytes that the backend copies from the base
  record Pieced(List<Piece> pieces, long freshBytes, long oldBytes) implements DeltaPlan {
    public Pieced {
      pieces = List.copyOf(pieces);
    }
  }

  /// The entire file is transferred.
  record Whole(Why why) implements DeltaPlan {}

  /// Why the base is not reused.
  enum Why {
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
    record Old(int firstChunk, long position, long lengthBytes, long oldPosition)
        implements Piece {}

    /// Chunks that must be transferred.
    record Fresh(int firstChunk, long position, long lengthBytes) implements Piece {}
  }

  /// The backend's constraints on assembly.
  ///
  /// @param minPieceBytes minimum size of every piece except the last
  record Limits(long leastBytes, int piecesMax) {}

  /// Smaller files are always copied in full.
  long SHORT_BYTES = 256 << 10;

  /// The overhead of one piece in equivalent transferred bytes, so that a heavily fragmented patch
  /// loses to a full copy.
  long PIECE_COST_BYTES = 2 << 10;

  /// Chooses the cheapest way to produce `target`.
  ///
  /// @param base null if no existing copy is known
  /// @param limits null if the backend cannot copy ranges
  static DeltaPlan of(ChunkIndex wanted, @Nullable ChunkIndex old, @Nullable Limits limits) {
    if (old == null) {
      return new Whole(Why.NOTHING_THERE);
    }
    if (wanted.isOfTheSameFile(old)) {
      return new Same();
    }
    if (wanted.sizeBytes() < SHORT_BYTES) {
      return new Whole(Why.SHORT);
    }
    if (limits == null) {
      return new Whole(Why.NO_COPYING);
    }
    if (!wanted.sizes().equals(old.sizes())) {
      return new Whole(Why.OTHER_SIZES);
    }
    return judged(widened(runs(wanted, old), wanted, limits.leastBytes()), wanted, limits);
  }

  private static DeltaPlan judged(List<Piece> pieces, ChunkIndex wanted, Limits limits) {
    long fresh = 0;
    for (var piece : pieces) {
      if (piece instanceof Piece.Fresh) {
        fresh += piece.lengthBytes();
      }
    }
    if (pieces.size() > limits.piecesMax()) {
      return new Whole(Why.TOO_MANY_PIECES);
    }
    if (fresh + pieces.size() * PIECE_COST_BYTES >= wanted.sizeBytes()) {
      return new Whole(Why.LITTLE_IN_COMMON);
    }
    return new Pieced(pieces, fresh, wanted.sizeBytes() - fresh);
  }

  /// Matches target chunks to base chunks and merges adjacent matches into maximal pieces.
  private static List<Piece> runs(ChunkIndex wanted, ChunkIndex old) {
    var places = places(old);
    var runs = new ArrayList<Piece>();
    int next = -1;
    for (int i = 0; i < wanted.count(); i++) {
      var key = wanted.key(i);
      // Among identical chunks, prefer the one that continues the current run.
      Integer found =
          next >= 0 && next < old.count() && old.key(next).equals(key)
              ? Integer.valueOf(next)
              : places.get(key);
      append(runs, found == null ? fresh(wanted, i, i + 1) : oldPiece(wanted, i, old, found));
      next = found == null ? -1 : found + 1;
    }
    return runs;
  }

  private static Map<ChunkIndex.Key, Integer> places(ChunkIndex old) {
    var places = new HashMap<ChunkIndex.Key, Integer>(old.count() * 2);
    for (int i = 0; i < old.count(); i++) {
      places.putIfAbsent(old.key(i), i);
    }
    return places;
  }

  private static Piece oldPiece(ChunkIndex wanted, int chunk, ChunkIndex old, int oldChunk) {
    return new Piece.Old(
        chunk, wanted.offset(chunk), wanted.lengthBytes(chunk), old.offset(oldChunk));
  }

  private static Piece fresh(ChunkIndex wanted, int first, int end) {
    long from = wanted.offset(first);
    return new Piece.Fresh(
        first, from, wanted.offset(end - 1) + wanted.lengthBytes(end - 1) - from);
  }

  private static void append(List<Piece> pieces, Piece piece) {
    var last = pieces.isEmpty() ? null : pieces.getLast();
    var joined = last == null ? null : joined(last, piece);
    if (joined == null) {
      pieces.add(piece);
    } else {
      pieces.set(pieces.size() - 1, joined);
    }
  }

  /// Returns null unless both pieces are contiguous in the same source.
  private static @Nullable Piece joined(Piece first, Piece second) {
    long length = first.lengthBytes() + second.lengthBytes();
    return switch (first) {
      case Piece.Old a
          when second instanceof Piece.Old b
              && b.oldPosition() == a.oldPosition() + a.lengthBytes() ->
          new Piece.Old(a.firstChunk(), a.position(), length, a.oldPosition());
      case Piece.Fresh a when second instanceof Piece.Fresh ->
          new Piece.Fresh(a.firstChunk(), a.position(), length);
      default -> null;
    };
  }

  /// Converts reused bytes to literal bytes where a piece would otherwise be too small.
  private static List<Piece> widened(List<Piece> runs, ChunkIndex wanted, long leastBytes) {
    var pieces = new ArrayList<Piece>();
    for (int i = 0; i < runs.size(); i++) {
      var run = runs.get(i);
      boolean last = i == runs.size() - 1;
      if (!pieces.isEmpty()
          && pieces.getLast() instanceof Piece.Fresh open
          && open.lengthBytes() < leastBytes) {
        run = lend(pieces, open, run, wanted, leastBytes);
      }
      if (run != null) {
        boolean tooShort = run.lengthBytes() < leastBytes && !last;
        append(pieces, tooShort ? asFresh(run) : run);
      }
    }
    return pieces;
  }

  /// Extends an undersized literal piece with the leading chunks of the following run.
  ///
  /// @return the remainder of the run, or null if all of it was consumed
  private static @Nullable Piece lend(
      List<Piece> pieces, Piece.Fresh open, Piece run, ChunkIndex wanted, long leastBytes) {
    if (!(run instanceof Piece.Old old)) {
      return run;
    }
    int chunk = run.firstChunk();
    long end = run.position() + run.lengthBytes();
    long lent = 0;
    while (open.lengthBytes() + lent < leastBytes && run.position() + lent < end) {
      lent += wanted.lengthBytes(chunk++);
    }
    append(pieces, new Piece.Fresh(run.firstChunk(), run.position(), lent));
    return lent == run.lengthBytes()
        ? null
        : new Piece.Old(
            chunk, run.position() + lent, run.lengthBytes() - lent, old.oldPosition() + lent);
  }

  private static Piece asFresh(Piece piece) {
    return new Piece.Fresh(piece.firstChunk(), piece.position(), piece.lengthBytes());
  }
}
