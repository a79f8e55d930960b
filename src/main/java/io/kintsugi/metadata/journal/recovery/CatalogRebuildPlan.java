package io.kintsugi.metadata.journal.recovery;

import io.kintsugi.core.Pure;
import io.kintsugi.metadata.journal.recovery.JournalCoverage.Span;
import io.kintsugi.metadata.journal.recovery.JournalInventory.RecordSpan;
import io.kintsugi.metadata.journal.recovery.JournalInventory.Snapshot;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The input of a catalog rebuild: an optional snapshot, followed by the change records to replay.
@Pure
record CatalogRebuildPlan(
    @Nullable Snapshot snapshot, List<RecordSpan> replayPath, List<Span> gaps, long lastSeq) {
  CatalogRebuildPlan {
    replayPath = List.copyOf(replayPath);
    gaps = List.copyOf(gaps);
  }

  /// Replays onto a non-empty catalog if the changes after `baseSeq` have no gap. Otherwise starts
  /// from the newest complete snapshot, if that is ahead of the catalog.
  static CatalogRebuildPlan choose(long baseSeq, JournalInventory inventory, String clusterId) {
    var records = inventory.records(clusterId);
    var forward = replayAfter(null, baseSeq, records);
    var snapshots = inventory.snapshots(clusterId);
    if (snapshots.isEmpty() || snapshots.getLast().seq() <= baseSeq) {
      return forward;
    }
    return baseSeq > 0 && forward.gaps().isEmpty() && forward.lastSeq() >= snapshots.getLast().seq()
        ? forward
        : replayAfter(snapshots.getLast(), snapshots.getLast().seq(), records);
  }

  private static CatalogRebuildPlan replayAfter(
      @Nullable Snapshot snapshot, long baseSeq, List<RecordSpan> records) {
    var replayPath = JournalCoverage.replayPath(baseSeq + 1, records);
    long last = replayPath.isEmpty() ? baseSeq : replayPath.getLast().lastSeq();
    return new CatalogRebuildPlan(
        snapshot, replayPath, JournalCoverage.gaps(baseSeq + 1, replayPath), last);
  }

  boolean isEmpty() {
    return replayPath.isEmpty() && snapshot == null;
  }

  /// Returns 0 if the plan has no snapshot.
  long snapshotSeq() {
    return snapshot == null ? 0 : snapshot.seq();
  }
}
