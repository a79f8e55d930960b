package io.kintsugi.journal.recovery;

import io.kintsugi.contract.JournalContract.RebuildView;
import io.kintsugi.contract.JournalContract.StartRebuild;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.BeginRebuild;
import io.kintsugi.contract.catalog.CatalogJournalContract.Change;
import io.kintsugi.contract.catalog.CatalogJournalContract.FinishRebuild;
import io.kintsugi.contract.catalog.CatalogJournalContract.GetJournalState;
import io.kintsugi.contract.catalog.CatalogJournalContract.JournalState;
import io.kintsugi.contract.catalog.CatalogJournalContract.LoadSnapshot;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReplayChanges;
import io.kintsugi.contract.catalog.CatalogJournalContract.SnapshotRow;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.CheckOrigin;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.format.KeyRing;
import io.kintsugi.journal.SequentialFutures;
import io.kintsugi.journal.recovery.JournalInventory.Piece;
import io.vertx.core.Future;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Rebuilds the catalog from the origins: loads a snapshot if needed, replays the later changes,
/// and adopts complete object versions that never reached the journal.
///
/// The catalog stores the progress, so an interrupted rebuild can be run again.
public final class CatalogRebuilder {
  private static final Logger LOG = LoggerFactory.getLogger(CatalogRebuilder.class);

  private static final int BATCH = 500;

  private final RuntimeEnvironment env;
  private final KeyRing keys;
  private final StartRebuild request;
  private final JournalRecordReader reading;
  private final Instant started;
  private final RebuildDryRunCounter ledger = new RebuildDryRunCounter();
  private final List<String> uncertain = new ArrayList<>();
  private final List<String> notAdopted = new ArrayList<>();
  private String phase = "reading";
  private @Nullable JournalInventory found;
  private @Nullable CatalogRebuildPlan way;
  private long fromSeq;
  private long seq;
  private Map<String, Long> counts = Map.of();
  private @Nullable Instant ended;
  private @Nullable String error;

  public CatalogRebuilder(RuntimeEnvironment env, KeyRing keys, StartRebuild request) {
    this.env = env;
    this.keys = keys;
    this.request = request;
    reading = new JournalRecordReader(env, keys);
    started = env.clock().instant();
  }

  public boolean hasEnded() {
    return ended != null;
  }

  /// Completes when the catalog is back in service.
  ///
  /// @param activateCatalog puts the rebuilt catalog into service; not called in a dry run
  public Future<Void> run(Supplier<Future<?>> takeIntoUse) {
    return new JournalInventoryLoader(env, keys, true)
        .run()
        .compose(seen -> {
          found = seen;
          return env.bus().request(CatalogJournalContract.GET_JOURNAL_STATE, new GetJournalState());
        })
        .compose(this::choose)
        .compose(chosen ->
            request.dryRun()
                ? rehearse(chosen)
                : perform(chosen).compose(_ -> takeIntoUse.get()).<Void>mapEmpty())
        .onComplete(done -> {
          ended = env.clock().instant();
          if (done.succeeded()) {
            phase = "done";
            LOG.info("Catalog rebuild completed seq={} counts={} adopted={}", seq, counts, uncertain.size());
          } else {
            error = KintsugiException.from(done.cause()).text();
            LOG.warn("Catalog rebuild stopped phase={} error={}", phase, error);
            phase = "failed";
          }
        });
  }

  private Future<CatalogRebuildPlan> choose(JournalState catalog) {
    var seen = Objects.requireNonNull(found);
    fromSeq = catalog.seq();
    seq = request.fromEmpty() ? 0 : catalog.seq();
    // An empty catalog has adopted the origins' cluster id by now, except possibly in a dry run.
    var cluster = clusterId(catalog, seen);
    var chosen = CatalogRebuildPlan.choose(seq, seen, cluster);
    way = chosen;
    if (chosen.isNothing() && seq == 0) {
      return Future.failedFuture(
          KintsugiException.of(
              FailureCode.NOT_FOUND, "Cannot rebuild: no origin holds a journal. Check the origins and the cluster key.", "what", "journal"));
    }
    if (!chosen.gaps().isEmpty() && !request.acceptGap() && !request.dryRun()) {
      return Future.failedFuture(
          KintsugiException.of(
              FailureCode.CONFLICT,
              "Cannot rebuild: changes " + chosen.gaps() + " are not on any reachable origin. Restore the missing origins or use --accept-gap.",
              "what",
              "gap"));
    }
    return new JournalDivergenceDetector(env, keys).requireOne(seen.pieces(cluster)).map(chosen);
  }

  private static String clusterId(JournalState catalog, JournalInventory seen) {
    return seen.of(catalog.clusterId()).isEmpty() && catalog.seq() == 0
        ? seen.bearers().stream()
            .map(JournalInventory.Bearer::clusterId)
            .filter(Objects::nonNull)
            .findFirst()
            .orElse(catalog.clusterId())
        : catalog.clusterId();
  }

  /// Reads and counts every record without changing the catalog.
  private Future<Void> rehearse(CatalogRebuildPlan chosen) {
    return SequentialFutures.each(
            chosen.snapshotPieces(), piece -> reading.rows(piece).onSuccess(ledger::rows))
        .compose(_ ->
            SequentialFutures.each(
                chosen.path(),
                piece ->
                    reading
                        .changes(piece)
                        .onSuccess(list -> {
                          ledger.changes(behind(list));
                          seq = Math.max(seq, piece.lastSeq());
                        })))
        .onSuccess(_ -> counts = ledger.counts());
  }

  private Future<Void> perform(CatalogRebuildPlan chosen) {
    boolean anew = request.fromEmpty() || !chosen.snapshotPieces().isEmpty();
    return env.bus()
        .request(CatalogJournalContract.BEGIN_REBUILD, new BeginRebuild(anew))
        .compose(_ -> load(chosen))
        .compose(_ -> {
          phase = "replaying";
          return SequentialFutures.each(chosen.path(), this::replay);
        })
        .compose(_ -> checkOrigins())
        .compose(_ -> {
          phase = "adopting";
          return new UnjournaledVersionFinder(env, keys).adopt(uncertain, notAdopted);
        })
        .compose(_ -> {
          phase = "finishing";
          return env.bus().request(CatalogJournalContract.FINISH_REBUILD, new FinishRebuild());
        })
        .map(contents -> {
          counts = contents.counts();
          seq = contents.seq();
          return null;
        });
  }

  private Future<Void> load(CatalogRebuildPlan chosen) {
    var pieces = chosen.snapshotPieces();
    if (pieces.isEmpty()) {
      return Future.succeededFuture();
    }
    phase = "loading";
    return SequentialFutures.each(
            pieces, piece -> reading.rows(piece).compose(rows -> loadRows(rows, null)))
        .compose(_ -> loadRows(List.of(), chosen.snapshotSeq()))
        .onSuccess(_ -> seq = chosen.snapshotSeq())
        .mapEmpty();
  }

  private Future<?> loadRows(List<SnapshotRow> rows, @Nullable Long done) {
    return env.bus().request(CatalogJournalContract.LOAD_SNAPSHOT, new LoadSnapshot(rows, done));
  }

  private Future<?> replay(Piece piece) {
    return reading
        .changes(piece)
        .compose(changes -> {
          var next = behind(changes);
          return replay(next, 0);
        });
  }

  private List<Change> behind(List<Change> changes) {
    return changes.stream().filter(change -> change.seq() > seq).toList();
  }

  private Future<?> replay(List<Change> changes, int from) {
    if (from >= changes.size()) {
      return Future.succeededFuture();
    }
    int to = Math.min(changes.size(), from + BATCH);
    return env.bus()
        .request(
            CatalogJournalContract.REPLAY_CHANGES,
            new ReplayChanges(changes.subList(from, to), request.acceptGap()))
        .compose(replayed -> {
          seq = replayed.seq();
          return replay(changes, to);
        });
  }

  /// The restored origin rows make the markers verifiable again, which is required to read shards.
  private Future<?> checkOrigins() {
    var seen = Objects.requireNonNull(found);
    return SequentialFutures.each(
        seen.bearers(),
        bearer ->
            env.bus()
                .request(OriginContract.CHECK_ORIGIN, new CheckOrigin(bearer.origin().id()))
                .otherwiseEmpty());
  }

  public RebuildView view() {
    var seen = found;
    var chosen = way;
    return new RebuildView(
        request.dryRun(),
        phase,
        fromSeq,
        chosen == null ? 0 : chosen.lastSeq(),
        seq,
        chosen == null ? 0 : chosen.snapshotSeq(),
        seen == null ? List.of() : sources(seen),
        chosen == null
            ? List.of()
            : chosen.gaps().stream().map(JournalCoverage.Span::toString).toList(),
        seen == null ? List.of() : seen.refused(),
        uncertain,
        notAdopted,
        counts,
        started,
        ended,
        error);
  }

  private static List<String> sources(JournalInventory seen) {
    return seen.bearers().stream()
        .filter(bearer -> !bearer.pieces().isEmpty() || !bearer.snapshots().isEmpty())
        .map(bearer -> bearer.origin().id())
        .toList();
  }
}
