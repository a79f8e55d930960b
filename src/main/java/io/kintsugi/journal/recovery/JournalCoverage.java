package io.kintsugi.journal.recovery;

import io.kintsugi.core.Pure;
import io.kintsugi.format.JournalFileName;
import io.kintsugi.journal.recovery.JournalInventory.Bearer;
import io.kintsugi.journal.recovery.JournalInventory.Piece;
import io.kintsugi.journal.recovery.JournalInventory.Snapshot;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;

/// Computes which changes and snapshots are sufficiently replicated, which files are obsolete, and
/// which records a replay must read.
@Pure
public final class JournalCoverage {
  /// An inclusive range of sequence numbers.
  record Span(long first, long last) {
    @Override
    public String toString() {
      return first == last ? Long.toString(first) : first + ".." + last;
    }
  }

  private JournalCoverage() {}

  /// Returns the highest sequence number such that every change from `floor + 1` up to it is stored
  /// in at least `copies` failure domains.
  public static long reached(long floor, List<Bearer> bearers, int copies) {
    var spans = new HashMap<Bearer, List<Span>>();
    var borders = new TreeSet<Long>();
    for (var bearer : bearers) {
      var merged = merged(bearer.pieces());
      spans.put(bearer, merged);
      merged.forEach(span -> {
        borders.add(span.first());
        borders.add(span.last() + 1);
      });
    }
    long reached = floor;
    while (copiesOf(reached + 1, spans) >= copies) {
      // The copy count is constant between two boundaries.
      var next = borders.higher(reached + 1);
      if (next == null) {
        return reached;
      }
      reached = next - 1;
    }
    return reached;
  }

  /// Returns the newest snapshot that is complete in at least `copies` failure domains, or 0.
  public static long snapshot(List<Bearer> bearers, int copies) {
    var domains = new TreeMap<Long, Set<String>>();
    bearers.forEach(bearer ->
        bearer
            .snapshots()
            .forEach(snapshot ->
                domains
                    .computeIfAbsent(snapshot.seq(), _ -> new HashSet<>())
                    .add(bearer.origin().domain())));
    return domains.descendingMap().entrySet().stream()
        .filter(entry -> entry.getValue().size() >= copies)
        .map(Map.Entry::getKey)
        .findFirst()
        .orElse(0L);
  }

  /// Returns the files superseded by the snapshot at `retainedSeq`, and unfinished snapshots. A
  /// change file without any valid record is kept for inspection.
  ///
  /// @param journals all journals; a snapshot is finished if it is complete in any of them
  public static List<String> dispensable(Bearer bearer, long kept, List<Bearer> bearers) {
    var finished =
        bearers.stream()
            .flatMap(b -> b.snapshots().stream())
            .map(Snapshot::file)
            .collect(Collectors.toSet());
    var lasts = new HashMap<String, Long>();
    bearer.pieces().forEach(piece -> lasts.merge(piece.file(), piece.lastSeq(), Math::max));
    bearer.snapshots().forEach(snapshot -> lasts.put(snapshot.file(), snapshot.seq() + 1));
    return bearer.files().stream()
        .filter(file ->
            lasts.getOrDefault(file.fileName(), Long.MAX_VALUE) <= kept
                || (file.snapshot() && !finished.contains(file.fileName())))
        .map(JournalFileName::fileName)
        .toList();
  }

  private static int copiesOf(long seq, Map<Bearer, List<Span>> spans) {
    var domains = new HashSet<String>();
    spans.forEach((bearer, list) -> {
      if (list.stream().anyMatch(span -> span.first() <= seq && seq <= span.last())) {
        domains.add(bearer.origin().domain());
      }
    });
    return domains.size();
  }

  private static List<Span> merged(List<Piece> pieces) {
    var spans = new ArrayList<Span>();
    for (var piece : pieces.stream().sorted(Comparator.comparingLong(Piece::firstSeq)).toList()) {
      if (!spans.isEmpty() && piece.firstSeq() <= spans.getLast().last() + 1) {
        var last = spans.removeLast();
        spans.add(new Span(last.first(), Math.max(last.last(), piece.lastSeq())));
      } else {
        spans.add(new Span(piece.firstSeq(), piece.lastSeq()));
      }
    }
    return spans;
  }

  /// Greedily selects records that cover the changes starting at `from`, skipping over gaps.
  static List<Piece> path(long from, List<Piece> pieces) {
    var sorted =
        pieces.stream()
            .sorted(
                Comparator.comparingLong(Piece::firstSeq)
                    .thenComparing(Comparator.comparingLong(Piece::lastSeq).reversed()))
            .toList();
    var path = new ArrayList<Piece>();
    long next = from;
    int at = 0;
    while (at < sorted.size()) {
      Piece best = null;
      while (at < sorted.size() && sorted.get(at).firstSeq() <= next) {
        var piece = sorted.get(at++);
        if (piece.lastSeq() >= next && (best == null || piece.lastSeq() > best.lastSeq())) {
          best = piece;
        }
      }
      if (best != null) {
        path.add(best);
        next = best.lastSeq() + 1;
      } else if (at < sorted.size() && sorted.get(at).firstSeq() > next) {
        next = sorted.get(at).firstSeq();
      }
    }
    return path;
  }

  /// Returns the ranges starting at `from` that the path does not cover.
  static List<Span> gaps(long from, List<Piece> path) {
    var gaps = new ArrayList<Span>();
    long next = from;
    for (var piece : path) {
      if (piece.firstSeq() > next) {
        gaps.add(new Span(next, piece.firstSeq() - 1));
      }
      next = piece.lastSeq() + 1;
    }
    return gaps;
  }
}
