package io.kintsugi.journal.write;

import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.GetJournalState;
import io.kintsugi.contract.catalog.CatalogJournalContract.JournalState;
import io.kintsugi.contract.catalog.CatalogJournalContract.TruncateChanges;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginJournalContract;
import io.kintsugi.contract.origin.OriginJournalContract.RemoveJournal;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.format.KeyRing;
import io.kintsugi.journal.recovery.JournalCoverage;
import io.kintsugi.journal.recovery.JournalInventory.OriginJournal;
import io.kintsugi.journal.recovery.JournalInventoryLoader;
import io.vertx.core.Future;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Restores the journal's copy count after an origin is lost, and bounds its size by writing
/// snapshots and pruning the files they supersede.
public final class JournalMaintenance {
  private static final Logger LOG = LoggerFactory.getLogger(JournalMaintenance.class);

  private final RuntimeEnvironment env;
  private final KeyRing keys;
  private final JournalReplicator replicator;
  private final long snapshotBytes;
  private long lastSnapshotBytes;

  private Set<OriginIncarnation> replicaOrigins = Set.of();

  private boolean running;

  /// @param snapshotBytes the change volume that triggers a snapshot; the size of the previous
  ///   snapshot applies if it is larger
  public JournalMaintenance(
      RuntimeEnvironment env, KeyRing keys, JournalReplicator replicator, long snapshotBytes) {
    this.env = env;
    this.keys = keys;
    this.replicator = replicator;
    this.snapshotBytes = snapshotBytes;
  }

  private record OriginIncarnation(String id, @Nullable String incarnation) {
    static OriginIncarnation of(OriginState origin) {
      return new OriginIncarnation(origin.id(), origin.incarnation());
    }
  }

  /// Tracks every origin with journal files, so that its loss is noticed even if it is no longer
  /// written to.
  public void trackReplicas(List<OriginJournal> journals) {
    replicaOrigins =
        journals.stream()
            .filter(journal -> !journal.files().isEmpty())
            .map(journal ->
                new OriginIncarnation(journal.origin().id(), journal.markerIncarnation()))
            .collect(Collectors.toSet());
  }

  public Future<Void> run() {
    if (running || replicator.isBusy()) {
      return Future.succeededFuture();
    }
    running = true;
    return env.bus()
        .request(OriginContract.LIST_ORIGINS, new ListOrigins())
        .compose(list -> runIfNeeded(list.origins()))
        .onComplete(_ -> running = false);
  }

  private Future<Void> runIfNeeded(List<OriginState> origins) {
    var usable =
        origins.stream()
            .filter(JournalPlacementPolicy::isUsable)
            .map(OriginIncarnation::of)
            .toList();
    if (!usable.containsAll(replicaOrigins)) {
      replicator.markUnderReplicated();
    }
    boolean snapshotDue = replicator.writtenBytes() >= Math.max(snapshotBytes, lastSnapshotBytes);
    // Maintenance cannot help while too few failure domains are writable.
    return (snapshotDue || replicator.isUnderReplicated())
            && JournalPlacementPolicy.usableDomains(origins) >= replicator.targetCopies()
        ? maintain(origins, snapshotDue)
        : Future.succeededFuture();
  }

  private Future<Void> maintain(List<OriginState> origins, boolean snapshotDue) {
    var state = env.bus().request(CatalogJournalContract.GET_JOURNAL_STATE, new GetJournalState());
    var inventory = new JournalInventoryLoader(env, keys, false).load();
    return Future.all(state, inventory)
        .compose(_ -> {
          var catalog = state.result();
          var all = inventory.result().journalsOf(catalog.clusterId());
          var journals =
              all.stream()
                  .filter(journal -> JournalPlacementPolicy.isUsable(journal.origin()))
                  .toList();
          trackReplicas(journals);
          restoreReplication(catalog, journals);
          long retainedSeq =
              JournalCoverage.durableSnapshotSeq(journals, replicator.targetCopies());
          boolean snapshotMissing = catalog.firstRetainedSeq() - 1 > retainedSeq;
          // Prune unfinished snapshots first; they may have failed for lack of space.
          return snapshotDue || snapshotMissing
              ? prune(all, 0).compose(_ -> writeSnapshot(catalog, origins, retainedSeq))
              : Future.succeededFuture();
        });
  }

  private void restoreReplication(JournalState catalog, List<OriginJournal> journals) {
    long durableSeq =
        JournalCoverage.durableSeq(
            catalog.firstRetainedSeq() - 1, journals, replicator.targetCopies());
    if (!replicator.isBusy()) {
      if (durableSeq < replicator.durableSeq()) {
        LOG.info(
            "Re-replicating journal fromSeq={} toSeq={}", durableSeq + 1, replicator.durableSeq());
      }
      replicator.recopyAfter(durableSeq);
    }
  }

  /// Retains the previous snapshot and all later changes in case the new one becomes unreadable.
  private Future<Void> writeSnapshot(
      JournalState catalog, List<OriginState> origins, long retainedSeq) {
    var chosen =
        JournalPlacementPolicy.choose(
            origins, List.of(), Set.of(), Set.of(), replicator.targetCopies());
    return new SnapshotWriter(
            env, keys.current(), catalog.clusterId(), replicator.newFile(true), chosen)
        .run()
        .compose(written -> {
          lastSnapshotBytes = written.sizeBytes();
          replicator.onSnapshotWritten();
          return env.bus()
              .request(CatalogJournalContract.TRUNCATE_CHANGES, new TruncateChanges(retainedSeq))
              .compose(_ -> new JournalInventoryLoader(env, keys, false).load())
              .compose(inventory -> prune(inventory.journalsOf(catalog.clusterId()), retainedSeq));
        });
  }

  private Future<Void> prune(List<OriginJournal> journals, long retainedSeq) {
    return SequentialFutures.forEach(
        journals,
        journal -> {
          var names = JournalCoverage.obsoleteFiles(journal, retainedSeq, journals);
          var incarnation = journal.markerIncarnation();
          return names.isEmpty() || incarnation == null
              ? Future.succeededFuture()
              : env.bus()
                  .request(
                      OriginJournalContract.REMOVE_JOURNAL.at(journal.origin().id()),
                      new RemoveJournal(
                          incarnation,
                          names,
                          "superseded by the snapshot at change " + retainedSeq))
                  .onFailure(cause ->
                      LOG.warn(
                          "Failed to prune journal files origin={} error={}",
                          journal.origin().id(),
                          KintsugiException.from(cause).text()))
                  .otherwiseEmpty();
        });
  }
}
