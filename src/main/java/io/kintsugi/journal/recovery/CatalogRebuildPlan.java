package io.kintsugi.journal.recovery;

import io.kintsugi.core.Pure;
import io.kintsugi.journal.recovery.JournalCoverage.Span;
import io.kintsugi.journal.recovery.JournalInventory.Piece;
import io.kintsugi.journal.recovery.JournalInventory.Snapshot;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The input of a catalog rebuild: an optional snapshot, followed by the change records to replay.
@Pure
record CatalogRebuildPlan(
    @Nullable Snapshot snapshot, List<Piece> path, List<Span> gaps, long lastSeq) {
  CatalogRebuildPlan {
    path = List.copyOf(path);
    gaps = List.copyOf(gaps);
  }

  /// Replays onto a non-empty catalog if the changes after `baseSeq` have no gap. Otherwise starts
  /// from the newest complete snapshot, if that is ahead of the catalog.
  static CatalogRebuildPlan choose(long base, JournalInventory found, String clusterId) {
    var pieces = found.pieces(clusterId);
    var forward = behind(null, base, pieces);
    var snapshots = found.snapshots(clusterId);
    if (snapshots.isEmpty() || snapshots.getLast().seq() <= base) {
      return forward;
    }
    return base > 0 && forward.gaps().isEmpty() && forward.lastSeq() >= snapshots.getLast().seq()
        ? forward
        : behind(snapshots.getLast(), snapshots.getLast().seq(), pieces);
  }

  private static CatalogRebuildPlan behind(
      @Nullable Snapshot snapshot, long base, List<Piece> pieces) {
    var path = JournalCoverage.path(base + 1, pieces);
    long last = path.isEmpty() ? base : path.getLast().lastSeq();
    return new CatalogRebuildPlan(snapshot, path, JournalCoverage.gaps(base + 1, path), last);
  }

  boolean isNothing() {
    return path.isEmpty() && snapshot == null;
  }

  List<Piece> snapshotPieces() {
    return snapshot == null ? List.of() : snapshot.pieces();
  }

  /// Returns 0 if the plan has no snapshot.
  long snapshotSeq() {
    return snapshot == null ? 0 : snapshot.seq();
  }
}
