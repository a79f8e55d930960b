package io.kintsugi.metadata.journal.recovery;

import static io.kintsugi.metadata.journal.recovery.JournalInventory.instanceOf;

import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.format.JournalFileName;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.metadata.journal.JournalRequests;
import io.kintsugi.metadata.journal.recovery.JournalInventory.OriginJournal;
import io.kintsugi.metadata.journal.recovery.JournalInventory.RecordSpan;
import io.kintsugi.metadata.journal.recovery.JournalInventory.Snapshot;
import io.vertx.core.Future;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/// The journals that an operator has ordered a rebuild to discard, because they hold changes that
/// an earlier rebuild went on without.
///
/// Naming them gives up the changes that they hold, but no others. The rebuild still has to prove
/// that nothing else is missing, and deletes them only after it has.
final class AbandonedJournals {
  private final RuntimeEnvironment env;
  private final JournalDivergenceDetector divergenceDetector;
  private final List<String> originIds;
  private List<OriginJournal> journals = List.of();

  /// The last change of each process instance whose files are kept, by instance id.
  private Map<Long, Long> ancestorLastSeqs = Map.of();

  AbandonedJournals(RuntimeEnvironment env, KeyRing keys, List<String> originIds) {
    divergenceDetector = new JournalDivergenceDetector(env, keys);
    this.env = env;
    this.originIds = originIds;
  }

  boolean isEmpty() {
    return originIds.isEmpty();
  }

  /// Returns the inventory without the abandoned journals, and remembers their files.
  ///
  /// @param needsAncestors whether the rebuild starts from nothing. The journal moves between
  ///   origins, so the named ones may have the only copies of the changes before the fork. The
  ///   files of the processes that wrote those are then kept
  Future<JournalInventory> exclude(
      JournalInventory inventory, String clusterId, boolean needsAncestors) {
    journals = inventory.journals().stream().filter(this::isAbandoned).toList();
    var candidates =
        needsAncestors
            ? inventory.restrictTo(Set.copyOf(originIds)).records(clusterId)
            : List.<RecordSpan>of();
    var kept =
        inventory.records(clusterId).stream()
            .filter(record -> !originIds.contains(record.originId()))
            .toList();
    return divergenceDetector
        .findAncestors(candidates, kept)
        .map(ancestors -> {
          ancestorLastSeqs =
              ancestors.stream()
                  .collect(
                      Collectors.toMap(
                          record -> instanceOf(record.file()), RecordSpan::lastSeq, Math::max));
          return new JournalInventory(
              inventory.journals().stream()
                  .map(journal -> isAbandoned(journal) ? ancestorsIn(journal) : journal)
                  .toList(),
              inventory.rejections());
        });
  }

  private OriginJournal ancestorsIn(OriginJournal journal) {
    var records =
        journal.records().stream()
            .filter(record -> isAncestor(record.file(), record.lastSeq()))
            .toList();
    var snapshots =
        journal.snapshots().stream()
            .filter(snapshot -> isAncestor(snapshot.file(), snapshot.seq()))
            .toList();
    var files =
        Stream.concat(
                records.stream().map(RecordSpan::file), snapshots.stream().map(Snapshot::file))
            .distinct()
            .map(file -> JournalFileName.parse(file).orElseThrow())
            .toList();
    return new OriginJournal(
        journal.origin(),
        journal.clusterId(),
        journal.markerIncarnation(),
        records,
        snapshots,
        files,
        null,
        journal.partial(),
        journal.error());
  }

  private boolean isAncestor(String file, long seq) {
    return seq <= ancestorLastSeqs.getOrDefault(instanceOf(file), -1L);
  }

  /// Returns the last abandoned change, or 0. The membership files of other origins may name it.
  long lastSeq() {
    return journals.stream().mapToLong(OriginJournal::lastSeq).max().orElse(0);
  }

  private boolean isAbandoned(OriginJournal journal) {
    return originIds.contains(journal.origin().id());
  }

  /// Throws NOT_FOUND unless each origin was read and belongs to this cluster.
  void requireFound(String clusterId) {
    for (var id : originIds) {
      if (journals.stream()
          .noneMatch(journal ->
              journal.origin().id().equals(id) && clusterId.equals(journal.clusterId()))) {
        throw KintsugiException.notFound(
            "Cannot rebuild: %s is not a readable origin of this store, so its journal cannot be discarded. Check the id."
                .formatted(id),
            FailureReason.ORIGIN);
      }
    }
  }

  Future<Void> delete() {
    return SequentialFutures.forEach(journals, this::delete);
  }

  private Future<?> delete(OriginJournal journal) {
    var spared = ancestorsIn(journal).files();
    var names =
        journal.files().stream()
            .filter(file -> !spared.contains(file))
            .map(JournalFileName::fileName)
            .toList();
    if (names.isEmpty()) {
      return Future.succeededFuture();
    }
    var incarnation = Objects.requireNonNull(journal.markerIncarnation());
    return JournalRequests.removeFiles(
        env, journal.origin().id(), incarnation, names, "discarded by the operator");
  }
}
