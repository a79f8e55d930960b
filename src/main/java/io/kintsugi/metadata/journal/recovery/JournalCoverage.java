package io.kintsugi.metadata.journal.recovery;

import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.Pure;
import io.kintsugi.core.format.JournalFileName;
import io.kintsugi.metadata.journal.recovery.JournalInventory.OriginJournal;
import io.kintsugi.metadata.journal.recovery.JournalInventory.RecordSpan;
import io.kintsugi.metadata.journal.recovery.JournalInventory.Snapshot;
import io.kintsugi.metadata.journal.write.JournalPlacementPolicy;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;

/// Computes which changes and snapshots are sufficiently replicated, which files are obsolete, and
/// which records a replay must read.
@Pure
public final class JournalCoverage {
  /// An inclusive range of sequence numbers.
  public record Span(long first, long last) {
    @Override
    public String toString() {
      return first == last ? Long.toString(first) : first + ".." + last;
    }
  }

  private JournalCoverage() {}

  /// Returns the highest sequence number such that every change from `floor + 1` up to it is stored
  /// in at least `copies` failure domains, and in a cluster not only on one node.
  public static long durableSeq(long floor, List<OriginJournal> journals, int copies) {
    var spans = new HashMap<OriginJournal, List<Span>>();
    var boundaries = new TreeSet<Long>();
    for (var journal : journals) {
      var merged = mergeSpans(journal.records());
      spans.put(journal, merged);
      merged.forEach(span -> {
        boundaries.add(span.first());
        boundaries.add(span.last() + 1);
      });
    }
    long durableSeq = floor;
    while (isReplicated(holdersOf(durableSeq + 1, spans), journals, copies)) {
      // The copy count is constant between two boundaries.
      var next = boundaries.higher(durableSeq + 1);
      if (next == null) {
        return durableSeq;
      }
      durableSeq = next - 1;
    }
    return durableSeq;
  }

  public static Optional<Snapshot> newestSnapshot(List<OriginJournal> journals) {
    return journals.stream()
        .flatMap(journal -> journal.snapshots().stream())
        .max(Comparator.comparingLong(Snapshot::seq));
  }

  /// Returns the newest snapshot that is complete in at least `copies` failure domains, or 0.
  public static long durableSnapshotSeq(List<OriginJournal> journals, int copies) {
    return durableSnapshotSeq(journals, copies, Long.MAX_VALUE);
  }

  /// Considers only the snapshots up to `maxSeq`.
  public static long durableSnapshotSeq(List<OriginJournal> journals, int copies, long maxSeq) {
    var holders = new TreeMap<Long, Set<OriginState>>();
    for (var journal : journals) {
      for (var snapshot : journal.snapshots()) {
        holders.computeIfAbsent(snapshot.seq(), _ -> new HashSet<>()).add(journal.origin());
      }
    }
    return holders.headMap(maxSeq, true).descendingMap().entrySet().stream()
        .filter(entry -> isReplicated(entry.getValue(), journals, copies))
        .map(Map.Entry::getKey)
        .findFirst()
        .orElse(0L);
  }

  /// Returns whether copies are missing that the change log, which starts after `floor`, cannot
  /// restore: those of the newest snapshot, or of the changes between it and the log.
  public static boolean needsSnapshot(List<OriginJournal> journals, int copies, long floor) {
    long snapshotSeq = newestSnapshot(journals).map(Snapshot::seq).orElse(0L);
    return durableSnapshotSeq(journals, copies) < snapshotSeq
        || durableSeq(snapshotSeq, journals, copies) < floor;
  }

  /// Returns the files superseded by the snapshot at `retainedSeq`, and unfinished snapshots. A
  /// change file without any valid record is kept for inspection.
  ///
  /// @param journals all journals; a snapshot is finished if it is complete in any of them
  public static List<String> obsoleteFiles(
      OriginJournal journal, long retainedSeq, List<OriginJournal> journals) {
    var finished =
        journals.stream()
            .flatMap(other -> other.snapshots().stream())
            .map(Snapshot::file)
            .collect(Collectors.toSet());
    var lastSeqByFile = new HashMap<String, Long>();
    journal
        .records()
        .forEach(record -> lastSeqByFile.merge(record.file(), record.lastSeq(), Math::max));
    journal.snapshots().forEach(snapshot -> lastSeqByFile.put(snapshot.file(), snapshot.seq() + 1));
    return journal.files().stream()
        .filter(file ->
            lastSeqByFile.getOrDefault(file.fileName(), Long.MAX_VALUE) <= retainedSeq
                || (file.snapshot() && !finished.contains(file.fileName())))
        .map(JournalFileName::fileName)
        .toList();
  }

  private static boolean isReplicated(
      Collection<OriginState> holders, List<OriginJournal> journals, int copies) {
    return holders.stream().map(OriginState::domain).distinct().count() >= copies
        && (copies < 2
            || !JournalPlacementPolicy.isConcentrated(
                holders.stream().map(OriginState::id).toList(),
                journals.stream().map(OriginJournal::origin).toList()));
  }

  private static List<OriginState> holdersOf(long seq, Map<OriginJournal, List<Span>> spans) {
    var holders = new ArrayList<OriginState>();
    spans.forEach((journal, list) -> {
      if (list.stream().anyMatch(span -> span.first() <= seq && seq <= span.last())) {
        holders.add(journal.origin());
      }
    });
    return holders;
  }

  private static List<Span> mergeSpans(List<RecordSpan> records) {
    var spans = new ArrayList<Span>();
    for (var record :
        records.stream().sorted(Comparator.comparingLong(RecordSpan::firstSeq)).toList()) {
      if (!spans.isEmpty() && record.firstSeq() <= spans.getLast().last() + 1) {
        var last = spans.removeLast();
        spans.add(new Span(last.first(), Math.max(last.last(), record.lastSeq())));
      } else {
        spans.add(new Span(record.firstSeq(), record.lastSeq()));
      }
    }
    return spans;
  }

  /// Greedily selects records that cover the changes starting at `from`, skipping over gaps.
  public static List<RecordSpan> replayPath(long from, List<RecordSpan> records) {
    var sorted =
        records.stream()
            .sorted(
                Comparator.comparingLong(RecordSpan::firstSeq)
                    .thenComparing(Comparator.comparingLong(RecordSpan::lastSeq).reversed()))
            .toList();
    var path = new ArrayList<RecordSpan>();
    long next = from;
    int index = 0;
    while (index < sorted.size()) {
      RecordSpan best = null;
      while (index < sorted.size() && sorted.get(index).firstSeq() <= next) {
        var record = sorted.get(index++);
        if (record.lastSeq() >= next && (best == null || record.lastSeq() > best.lastSeq())) {
          best = record;
        }
      }
      if (best != null) {
        path.add(best);
        next = best.lastSeq() + 1;
      } else if (index < sorted.size() && sorted.get(index).firstSeq() > next) {
        next = sorted.get(index).firstSeq();
      }
    }
    return path;
  }

  /// Returns the ranges starting at `from` that the path does not cover.
  public static List<Span> gaps(long from, List<RecordSpan> path) {
    var gaps = new ArrayList<Span>();
    long next = from;
    for (var record : path) {
      if (record.firstSeq() > next) {
        gaps.add(new Span(next, record.firstSeq() - 1));
      }
      next = record.lastSeq() + 1;
    }
    return gaps;
  }
}
