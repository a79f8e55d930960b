package io.kintsugi.journal.recovery;

import io.kintsugi.contract.JournalContract.RebuildPhase;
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
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.format.KeyRing;
import io.kintsugi.journal.recovery.JournalInventory.RecordLocation;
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

  private static final int REPLAY_BATCH_SIZE = 500;

  private final RuntimeEnvironment env;
  private final KeyRing keys;
  private final StartRebuild request;
  private final JournalRecordReader reader;
  private final Instant started;
  private final RebuildDryRunCounter dryRunCounter = new RebuildDryRunCounter();
  private final List<String> adopted = new ArrayList<>();
  private final List<String> notAdopted = new ArrayList<>();
  private RebuildPhase phase = RebuildPhase.READING;
  private @Nullable JournalInventory loadedInventory;
  private @Nullable CatalogRebuildPlan chosenPlan;
  private long fromSeq;
  private long seq;
  private Map<String, Long> counts = Map.of();
  private @Nullable Instant ended;
  private @Nullable String error;

  public CatalogRebuilder(RuntimeEnvironment env, KeyRing keys, StartRebuild request) {
    this.env = env;
    this.keys = keys;
    this.request = request;
    reader = new JournalRecordReader(env, keys);
    started = env.clock().instant();
  }

  public boolean hasEnded() {
    return ended != null;
  }

  /// Completes when the catalog is back in service.
  ///
  /// @param activateCatalog puts the rebuilt catalog into service; not called in a dry run
  public Future<Void> run(Supplier<Future<?>> activateCatalog) {
    return new JournalInventoryLoader(env, keys, true)
        .load()
        .compose(inventory -> {
          loadedInventory = inventory;
          return env.bus().request(CatalogJournalContract.GET_JOURNAL_STATE, new GetJournalState());
        })
        .compose(this::choosePlan)
        .compose(plan ->
            request.dryRun()
                ? dryRun(plan)
                : rebuild(plan).compose(_ -> activateCatalog.get()).<Void>mapEmpty())
        .onComplete(result -> {
          ended = env.clock().instant();
          if (result.succeeded()) {
            phase = RebuildPhase.DONE;
            LOG.info(
                "Catalog rebuild completed seq={} counts={} adopted={}",
                seq,
                counts,
                adopted.size());
          } else {
            error = KintsugiException.from(result.cause()).text();
            LOG.warn("Catalog rebuild stopped phase={} error={}", phase, error);
            phase = RebuildPhase.FAILED;
          }
        });
  }

  private Future<CatalogRebuildPlan> choosePlan(JournalState catalog) {
    var inventory = Objects.requireNonNull(loadedInventory);
    fromSeq = catalog.seq();
    seq = request.fromEmpty() ? 0 : catalog.seq();
    // An empty catalog has adopted the origins' cluster id by now, except possibly in a dry run.
    var clusterId = clusterId(catalog, inventory);
    var plan = CatalogRebuildPlan.choose(seq, inventory, clusterId);
    chosenPlan = plan;
    if (plan.isEmpty() && seq == 0) {
      return Future.failedFuture(
          KintsugiException.of(
              FailureCode.NOT_FOUND,
              "Cannot rebuild: no origin holds a journal. Check the origins and the cluster key.",
              FailureReason.JOURNAL));
    }
    if (!plan.gaps().isEmpty() && !request.acceptGap() && !request.dryRun()) {
      return Future.failedFuture(
          KintsugiException.of(
              FailureCode.CONFLICT,
              "Cannot rebuild: changes "
                  + plan.gaps()
                  + " are not on any reachable origin. Restore the missing origins or use"
                  + " --accept-gap.",
              FailureReason.JOURNAL_GAP));
    }
    return new JournalDivergenceDetector(env, keys)
        .requireSingleHistory(inventory.records(clusterId))
        .map(plan);
  }

  private static String clusterId(JournalState catalog, JournalInventory inventory) {
    return inventory.journalsOf(catalog.clusterId()).isEmpty() && catalog.seq() == 0
        ? inventory.journals().stream()
            .map(JournalInventory.OriginJournal::clusterId)
            .filter(Objects::nonNull)
            .findFirst()
            .orElse(catalog.clusterId())
        : catalog.clusterId();
  }

  /// Reads and counts every record without changing the catalog.
  private Future<Void> dryRun(CatalogRebuildPlan plan) {
    return SequentialFutures.forEach(
            plan.snapshotRecords(),
            record -> reader.readRows(record).onSuccess(dryRunCounter::addRows))
        .compose(_ ->
            SequentialFutures.forEach(
                plan.replayPath(),
                record ->
                    reader
                        .readChanges(record)
                        .onSuccess(changes -> {
                          dryRunCounter.addChanges(unapplied(changes));
                          seq = Math.max(seq, record.lastSeq());
                        })))
        .onSuccess(_ -> counts = dryRunCounter.counts());
  }

  private Future<Void> rebuild(CatalogRebuildPlan plan) {
    boolean fromEmpty = request.fromEmpty() || !plan.snapshotRecords().isEmpty();
    return env.bus()
        .request(CatalogJournalContract.BEGIN_REBUILD, new BeginRebuild(fromEmpty))
        .compose(_ -> loadSnapshot(plan))
        .compose(_ -> {
          phase = RebuildPhase.REPLAYING;
          return SequentialFutures.forEach(plan.replayPath(), this::replay);
        })
        .compose(_ -> checkOrigins())
        .compose(_ -> {
          phase = RebuildPhase.ADOPTING;
          return new UnjournaledVersionFinder(env, keys).adopt(adopted, notAdopted);
        })
        .compose(_ -> {
          phase = RebuildPhase.FINISHING;
          return env.bus().request(CatalogJournalContract.FINISH_REBUILD, new FinishRebuild());
        })
        .map(contents -> {
          counts = contents.counts();
          seq = contents.seq();
          return null;
        });
  }

  private Future<Void> loadSnapshot(CatalogRebuildPlan plan) {
    var records = plan.snapshotRecords();
    if (records.isEmpty()) {
      return Future.succeededFuture();
    }
    phase = RebuildPhase.LOADING;
    return SequentialFutures.forEach(
            records, record -> reader.readRows(record).compose(rows -> loadRows(rows, null)))
        .compose(_ -> loadRows(List.of(), plan.snapshotSeq()))
        .onSuccess(_ -> seq = plan.snapshotSeq())
        .mapEmpty();
  }

  private Future<?> loadRows(List<SnapshotRow> rows, @Nullable Long finalSeq) {
    return env.bus()
        .request(CatalogJournalContract.LOAD_SNAPSHOT, new LoadSnapshot(rows, finalSeq));
  }

  private Future<?> replay(RecordLocation record) {
    return reader
        .readChanges(record)
        .compose(changes -> {
          var next = unapplied(changes);
          return replay(next, 0);
        });
  }

  private List<Change> unapplied(List<Change> changes) {
    return changes.stream().filter(change -> change.seq() > seq).toList();
  }

  private Future<?> replay(List<Change> changes, int from) {
    if (from >= changes.size()) {
      return Future.succeededFuture();
    }
    int to = Math.min(changes.size(), from + REPLAY_BATCH_SIZE);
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
    var inventory = Objects.requireNonNull(loadedInventory);
    return SequentialFutures.forEach(
        inventory.journals(),
        journal ->
            env.bus()
                .request(OriginContract.CHECK_ORIGIN, new CheckOrigin(journal.origin().id()))
                .otherwiseEmpty());
  }

  public RebuildView view() {
    var inventory = loadedInventory;
    var plan = chosenPlan;
    return new RebuildView(
        request.dryRun(),
        phase,
        fromSeq,
        plan == null ? 0 : plan.lastSeq(),
        seq,
        plan == null ? 0 : plan.snapshotSeq(),
        inventory == null ? List.of() : sources(inventory),
        plan == null
            ? List.of()
            : plan.gaps().stream().map(JournalCoverage.Span::toString).toList(),
        inventory == null ? List.of() : inventory.rejections(),
        adopted,
        notAdopted,
        counts,
        started,
        ended,
        error);
  }

  private static List<String> sources(JournalInventory inventory) {
    return inventory.journals().stream()
        .filter(journal -> !journal.records().isEmpty() || !journal.snapshots().isEmpty())
        .map(journal -> journal.origin().id())
        .toList();
  }
}
