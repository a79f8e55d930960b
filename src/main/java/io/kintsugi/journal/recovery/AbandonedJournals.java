package io.kintsugi.journal.recovery;

import io.kintsugi.contract.origin.OriginJournalContract;
import io.kintsugi.contract.origin.OriginJournalContract.RemoveJournal;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.format.JournalFileName;
import io.kintsugi.journal.recovery.JournalInventory.OriginJournal;
import io.vertx.core.Future;
import java.util.List;
import java.util.Objects;

/// The journals that an operator has told a rebuild to discard, because they hold changes that an
/// earlier rebuild went on without.
///
/// They count as unreadable, so the rebuild still has to prove that the others are complete. They
/// are deleted only after it has.
final class AbandonedJournals {
  private final RuntimeEnvironment env;
  private final List<String> originIds;
  private List<OriginJournal> journals = List.of();

  AbandonedJournals(RuntimeEnvironment env, List<String> originIds) {
    this.env = env;
    this.originIds = originIds;
  }

  boolean isEmpty() {
    return originIds.isEmpty();
  }

  /// Returns the inventory without the abandoned journals, and remembers their files.
  JournalInventory exclude(JournalInventory inventory) {
    journals = inventory.journals().stream().filter(this::isAbandoned).toList();
    return new JournalInventory(
        inventory.journals().stream()
            .map(journal ->
                isAbandoned(journal)
                    ? OriginJournal.unreachable(journal.origin(), "its journal is discarded")
                    : journal)
            .toList(),
        inventory.rejections());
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
        throw KintsugiException.of(
            FailureCode.NOT_FOUND,
            "Cannot rebuild: %s is not a readable origin of this store, so its journal cannot be discarded. Check the id."
                .formatted(id),
            FailureReason.ORIGIN);
      }
    }
  }

  Future<Void> delete() {
    return SequentialFutures.forEach(
        journals.stream().filter(journal -> !journal.files().isEmpty()).toList(),
        journal ->
            env.bus()
                .request(
                    OriginJournalContract.REMOVE_JOURNAL.at(journal.origin().id()),
                    new RemoveJournal(
                        Objects.requireNonNull(journal.markerIncarnation()),
                        journal.files().stream().map(JournalFileName::fileName).toList(),
                        "discarded by the operator")));
  }
}
