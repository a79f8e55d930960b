package io.kintsugi.journal.write;

import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.ForgetChanges;
import io.kintsugi.contract.catalog.CatalogJournalContract.GetJournalState;
import io.kintsugi.contract.catalog.CatalogJournalContract.JournalState;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginJournalContract;
import io.kintsugi.contract.origin.OriginJournalContract.RemoveJournal;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.format.KeyRing;
import io.kintsugi.journal.SequentialFutures;
import io.kintsugi.journal.recovery.JournalCoverage;
import io.kintsugi.journal.recovery.JournalInventory.Bearer;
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
  private final JournalReplicator scribe;
  private final long snapshotBytes;
  private long lastSnapshotBytes;

  private Set<OriginLife> counted = Set.of();

  private boolean atWork;

  /// @param snapshotBytes the change volume that triggers a snapshot; the size of the previous
  ///     snapshot applies if it is larger
  public JournalMaintenance(
      RuntimeEnvironment env, KeyRing keys, JournalReplicator scribe, long snapshotBytes) {
    this.env = env;
    this.keys = keys;
    this.scribe = scribe;
    this.snapshotBytes = snapshotBytes;
  }

  private record OriginLife(String id, @Nullable String incarnation) {
    static OriginLife of(OriginState origin) {
      return new OriginLife(origin.id(), origin.incarnation());
    }
  }

  /// Tracks every origin with journal files, so that its loss is noticed even if it is no longer
  /// written to.
  public void count(List<Bearer> bearers) {
    counted =
        bearers.stream()
            .filter(bearer -> !bearer.files().isEmpty())
            .map(bearer -> new OriginLife(bearer.origin().id(), bearer.markerIncarnation()))
            .collect(Collectors.toSet());
  }

  public Future<Void> tend() {
    if (atWork || scribe.isBusy()) {
      return Future.succeededFuture();
    }
    atWork = true;
    return env.bus()
        .request(OriginContract.LIST_ORIGINS, new ListOrigins())
        .compose(list -> tend(list.origins()))
        .onComplete(_ -> atWork = false);
  }

  private Future<Void> tend(List<OriginState> origins) {
    var usable =
        origins.stream().filter(JournalReplicaTracker::isUsable).map(OriginLife::of).toList();
    if (!usable.containsAll(counted)) {
      scribe.noteThin();
    }
    boolean grown = scribe.writtenBytes() >= Math.max(snapshotBytes, lastSnapshotBytes);
    // Maintenance cannot help while too few failure domains are writable.
    return (grown || scribe.isThin())
            && JournalReplicaTracker.usableDomains(origins) >= scribe.wanted()
        ? tend(origins, grown)
        : Future.succeededFuture();
  }

  private Future<Void> tend(List<OriginState> origins, boolean grown) {
    var state = env.bus().request(CatalogJournalContract.GET_JOURNAL_STATE, new GetJournalState());
    var survey = new JournalInventoryLoader(env, keys, false).run();
    return Future.all(state, survey)
        .compose(_ -> {
          var catalog = state.result();
          var all = survey.result().of(catalog.clusterId());
          var bearers =
              all.stream().filter(b -> JournalReplicaTracker.isUsable(b.origin())).toList();
          count(bearers);
          thicken(catalog, bearers);
          long kept = JournalCoverage.snapshot(bearers, scribe.wanted());
          boolean bare = catalog.firstKept() - 1 > kept;
          // Prune unfinished snapshots first; they may have failed for lack of space.
          return grown || bare
              ? prune(all, 0).compose(_ -> snapshot(catalog, origins, kept))
              : Future.succeededFuture();
        });
  }

  private void thicken(JournalState catalog, List<Bearer> bearers) {
    long reached = JournalCoverage.reached(catalog.firstKept() - 1, bearers, scribe.wanted());
    if (!scribe.isBusy()) {
      if (reached < scribe.reachedSeq()) {
        LOG.info("Re-replicating journal fromSeq={} toSeq={}", reached + 1, scribe.reachedSeq());
      }
      scribe.repeat(reached);
    }
  }

  /// Retains the previous snapshot and all later changes in case the new one becomes unreadable.
  private Future<Void> snapshot(JournalState catalog, List<OriginState> origins, long kept) {
    var chosen =
        JournalReplicaTracker.choose(origins, List.of(), Set.of(), Set.of(), scribe.wanted());
    return new SnapshotWriter(
            env, keys.current(), catalog.clusterId(), scribe.newFile(true), chosen)
        .run()
        .compose(written -> {
          lastSnapshotBytes = written.sizeBytes();
          scribe.noteSnapshot();
          return env.bus()
              .request(CatalogJournalContract.FORGET_CHANGES, new ForgetChanges(kept))
              .compose(_ -> new JournalInventoryLoader(env, keys, false).run())
              .compose(found -> prune(found.of(catalog.clusterId()), kept));
        });
  }

  private Future<Void> prune(List<Bearer> bearers, long kept) {
    return SequentialFutures.each(
        bearers,
        bearer -> {
          var names = JournalCoverage.dispensable(bearer, kept, bearers);
          var incarnation = bearer.markerIncarnation();
          return names.isEmpty() || incarnation == null
              ? Future.succeededFuture()
              : env.bus()
                  .request(
                      OriginJournalContract.REMOVE_JOURNAL.at(bearer.origin().id()),
                      new RemoveJournal(incarnation, names, "superseded by the snapshot at change " + kept))
                  .onFailure(cause ->
                      LOG.warn(
                          "Failed to prune journal files origin={} error={}",
                          bearer.origin().id(),
                          KintsugiException.from(cause).text()))
                  .otherwiseEmpty();
        });
  }
}
