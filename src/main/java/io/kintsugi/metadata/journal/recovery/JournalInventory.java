package io.kintsugi.metadata.journal.recovery;

import io.kintsugi.contract.catalog.CatalogJournalContract.JournalState;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.format.JournalFileName;
import io.kintsugi.metadata.journal.PoolMembership;
import io.kintsugi.metadata.journal.write.JournalPlacementPolicy;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.LongStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// An index of the journal records and snapshots found on all origins.
///
/// @param rejections invalid files and records, with reasons
public record JournalInventory(List<OriginJournal> journals, List<String> rejections) {
  public JournalInventory {
    journals = List.copyOf(journals);
    rejections = List.copyOf(rejections);
  }

  /// The journal on one origin.
  ///
  /// @param clusterId the cluster id in the origin's marker, or null if it could not be verified
  /// @param membership the content of its membership file, or null
  /// @param partial whether files that have to be verified were skipped, or read only at their end
  /// @param error why the journal could not be read, or null
  public record OriginJournal(
      OriginState origin,
      @Nullable String clusterId,
      @Nullable String markerIncarnation,
      List<RecordSpan> records,
      List<Snapshot> snapshots,
      List<JournalFileName> files,
      @Nullable PoolMembership membership,
      boolean partial,
      @Nullable String error) {
    public OriginJournal {
      records = List.copyOf(records);
      snapshots = List.copyOf(snapshots);
      files = List.copyOf(files);
    }

    static OriginJournal empty(OriginState origin, @Nullable String error) {
      return new OriginJournal(
          origin, null, null, List.of(), List.of(), List.of(), null, false, error);
    }

    OriginJournal withoutInstance(long instanceId) {
      return new OriginJournal(
          origin,
          clusterId,
          markerIncarnation,
          records.stream().filter(record -> instanceOf(record.file()) != instanceId).toList(),
          snapshots.stream().filter(snapshot -> instanceOf(snapshot.file()) != instanceId).toList(),
          files.stream().filter(file -> file.instanceId() != instanceId).toList(),
          membership,
          partial,
          error);
    }

    public boolean hasCompleteSnapshot(JournalFileName name) {
      return snapshots.stream().anyMatch(snapshot -> snapshot.file().equals(name.fileName()));
    }

    /// Returns the last change that this origin holds or, if the catalog uses it, knows to exist.
    long lastKnownSeq() {
      return Math.max(lastSeq(), membership != null && origin.owned() ? membership.seq() : 0);
    }

    public long lastSeq() {
      var ends = records.stream().mapToLong(RecordSpan::lastSeq);
      return LongStream.concat(ends, snapshots.stream().mapToLong(Snapshot::seq)).max().orElse(0);
    }
  }

  /// Returns the process instance that wrote an inventoried file.
  static long instanceOf(String file) {
    return JournalFileName.parse(file).orElseThrow().instanceId();
  }

  /// Verified records that follow each other in a file and leave out no change. An intact file is
  /// usually one span. In a snapshot, the sequence numbers are those of the trailer.
  ///
  /// @param lastOffset the position of a record from which `lastSeq` is reached
  public record RecordSpan(
      String originId,
      String file,
      long offset,
      long lastOffset,
      long endOffset,
      long firstSeq,
      long lastSeq) {
    boolean contains(long seq) {
      return firstSeq <= seq && seq <= lastSeq;
    }

    /// Narrows a span of changes. Its outer records may still hold other changes.
    public RecordSpan slice(long first, long last) {
      long start = first == lastSeq ? lastOffset : offset;
      long lastStart = last == lastSeq ? lastOffset : start;
      return new RecordSpan(originId, file, start, lastStart, endOffset, first, last);
    }

    /// Estimates the stored size of the changes after `seq`.
    public long bytesAfter(long seq) {
      long changes = lastSeq - firstSeq + 1;
      return (endOffset - offset) * Math.clamp(lastSeq - seq, 0, changes) / changes;
    }
  }

  /// A complete snapshot.
  public record Snapshot(String originId, String file, long seq, RecordSpan records) {}

  public boolean isPartial() {
    return journals.stream().anyMatch(OriginJournal::partial);
  }

  public int targetCopies(JournalState catalog) {
    return JournalPlacementPolicy.targetCopies(catalog.maxParity(), origins());
  }

  /// Returns the change up to which the catalog's change log has all its copies. A partial
  /// inventory judges only its last span, and leaves the rest to the verification.
  public long durableSeq(JournalState catalog) {
    long firstJudged =
        records(catalog.clusterId()).stream()
            .max(
                Comparator.comparingLong(RecordSpan::lastSeq)
                    .thenComparingLong(RecordSpan::firstSeq))
            .map(last -> isPartial() ? last.firstSeq() : 0)
            .orElse(0L);
    long floor = Math.max(firstJudged, catalog.firstRetainedSeq()) - 1;
    return JournalCoverage.durableSeq(
        floor, journalsOf(catalog.clusterId()), targetCopies(catalog));
  }

  /// Returns the origins that showed no journal of this cluster if they could hold all copies of
  /// the latest changes, otherwise an empty set.
  public Set<String> uncheckedOrigins(JournalState catalog) {
    var clusterId = catalog.clusterId();
    Predicate<OriginJournal> lacksJournal = journal -> !clusterId.equals(journal.clusterId());
    long domains =
        journals.stream()
            .filter(lacksJournal)
            .map(journal -> journal.origin().domain())
            .distinct()
            .count();
    return lastSeq(clusterId) > 0 && domains < targetCopies(catalog)
        ? Set.of()
        : Set.copyOf(originIds(lacksJournal));
  }

  public JournalInventory restrictTo(Set<String> originIds) {
    return new JournalInventory(
        journals.stream().filter(journal -> originIds.contains(journal.origin().id())).toList(),
        rejections);
  }

  public List<OriginState> origins() {
    return journals.stream().map(OriginJournal::origin).toList();
  }

  public List<String> originIds(Predicate<OriginJournal> filter) {
    return journals.stream().filter(filter).map(journal -> journal.origin().id()).toList();
  }

  public JournalInventory withoutInstance(long instanceId) {
    return new JournalInventory(
        journals.stream().map(journal -> journal.withoutInstance(instanceId)).toList(), rejections);
  }

  public List<OriginJournal> journalsOf(String clusterId) {
    return journals.stream().filter(journal -> clusterId.equals(journal.clusterId())).toList();
  }

  Optional<PoolMembership> newestMembership(String clusterId) {
    return journalsOf(clusterId).stream()
        .map(OriginJournal::membership)
        .filter(Objects::nonNull)
        .max(Comparator.comparingLong(PoolMembership::seq));
  }

  /// Returns the distinct memberships with the highest sequence number. They differ if the journal
  /// has moved without advancing, and nothing shows which is the later one.
  ///
  /// @param local that of the data directory, or null
  public List<PoolMembership> newestWitnesses(String clusterId, @Nullable PoolMembership local) {
    var all =
        Stream.concat(
                Stream.ofNullable(local),
                journalsOf(clusterId).stream().map(OriginJournal::membership))
            .filter(Objects::nonNull)
            .toList();
    long newestSeq = all.stream().mapToLong(PoolMembership::seq).max().orElse(0);
    return all.stream().filter(membership -> membership.seq() == newestSeq).distinct().toList();
  }

  /// Returns whether the member's disk was found under its own id.
  boolean isInPlace(PoolMembership.Member member) {
    return journals.stream()
        .anyMatch(journal ->
            journal.origin().id().equals(member.id())
                && member.incarnation().equals(journal.markerIncarnation()));
  }

  /// Returns the members of the newest membership that are [in place][#isInPlace].
  Set<String> inPlaceIds(String clusterId) {
    return newestMembership(clusterId).stream()
        .flatMap(membership -> membership.members().stream())
        .filter(this::isInPlace)
        .map(PoolMembership.Member::id)
        .collect(Collectors.toSet());
  }

  public List<RecordSpan> records(String clusterId) {
    return journalsOf(clusterId).stream().flatMap(journal -> journal.records().stream()).toList();
  }

  /// Sorted from oldest to newest.
  List<Snapshot> snapshots(String clusterId) {
    return journalsOf(clusterId).stream()
        .flatMap(journal -> journal.snapshots().stream())
        .sorted(Comparator.comparingLong(Snapshot::seq))
        .toList();
  }

  public long lastSeq(String clusterId) {
    return journalsOf(clusterId).stream().mapToLong(OriginJournal::lastSeq).max().orElse(0);
  }
}
