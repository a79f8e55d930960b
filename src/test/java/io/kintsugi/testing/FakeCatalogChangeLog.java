package io.kintsugi.testing;

import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.BeginRebuild;
import io.kintsugi.contract.catalog.CatalogJournalContract.CatalogContents;
import io.kintsugi.contract.catalog.CatalogJournalContract.Change;
import io.kintsugi.contract.catalog.CatalogJournalContract.ChangePage;
import io.kintsugi.contract.catalog.CatalogJournalContract.FenceState;
import io.kintsugi.contract.catalog.CatalogJournalContract.FindUnknownWrites;
import io.kintsugi.contract.catalog.CatalogJournalContract.JournalState;
import io.kintsugi.contract.catalog.CatalogJournalContract.LoadSnapshot;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReadChanges;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReadSnapshot;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReplayChanges;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReplayResult;
import io.kintsugi.contract.catalog.CatalogJournalContract.SetFence;
import io.kintsugi.contract.catalog.CatalogJournalContract.SnapshotCreated;
import io.kintsugi.contract.catalog.CatalogJournalContract.SnapshotPage;
import io.kintsugi.contract.catalog.CatalogJournalContract.SnapshotRow;
import io.kintsugi.contract.catalog.CatalogJournalContract.TruncateChanges;
import io.kintsugi.contract.catalog.CatalogJournalContract.UnknownWrites;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.core.format.WriteId;
import io.vertx.core.Future;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;

/// The change log and fence of [InMemoryCatalog]. Tests add the changes explicitly, and a snapshot
/// has one row per change.
public final class FakeCatalogChangeLog {
  public final List<FenceCode> fenceStates = new CopyOnWriteArrayList<>();

  /// The `afterSeq` of every read.
  public final List<Long> readPositions = new CopyOnWriteArrayList<>();

  public final AtomicInteger snapshotCount = new AtomicInteger();

  /// Simulates a database crash, after the first page of each snapshot.
  public volatile boolean losesSnapshotRows;

  /// Makes every read return an empty page.
  public volatile boolean hidesChanges;

  public volatile int windowChanges = 16_384;

  private final Map<Long, Change> changes = new ConcurrentSkipListMap<>();
  private final List<SnapshotRow> snapshot = new CopyOnWriteArrayList<>();
  private volatile String clusterId = "c".repeat(32);
  private volatile long seq;
  private volatile long prunedSeq;
  private volatile boolean rebuilding;

  private volatile long lastGapSeq;
  private final InMemoryCatalog catalog;

  FakeCatalogChangeLog(InMemoryCatalog catalog) {
    this.catalog = catalog;
  }

  void register(MessageBus bus) {
    bus.handle(CatalogJournalContract.GET_JOURNAL_STATE, _ -> succeeded(state()));
    bus.handle(CatalogJournalContract.READ_CHANGES, request -> succeeded(read(request)));
    bus.handle(CatalogJournalContract.SET_FENCE, request -> succeeded(setFence(request)));
    bus.handle(
        CatalogJournalContract.RESTORE_TABLES,
        request -> {
          requireMayRebuild(request.epoch());
          return succeeded(new EmptyResponse());
        });
    bus.handle(CatalogJournalContract.BEGIN_REBUILD, request -> succeeded(beginRebuild(request)));
    bus.handle(CatalogJournalContract.LOAD_SNAPSHOT, request -> succeeded(load(request)));
    bus.handle(CatalogJournalContract.REPLAY_CHANGES, request -> succeeded(replay(request)));
    bus.handle(
        CatalogJournalContract.FIND_UNKNOWN_WRITES,
        request -> findUnknown(request, this::isKnownWrite));
    bus.handle(
        CatalogJournalContract.FIND_UNKNOWN_VERSIONS,
        request -> findUnknown(request, catalog.objects::hasVersion));
    bus.handle(CatalogJournalContract.CREATE_SNAPSHOT, _ -> succeeded(createSnapshot()));
    bus.handle(CatalogJournalContract.READ_SNAPSHOT, request -> readSnapshot(request));
    bus.handle(CatalogJournalContract.TRUNCATE_CHANGES, request -> succeeded(prune(request)));
    bus.handle(
        CatalogJournalContract.FINISH_REBUILD,
        request -> {
          requireMayRebuild(request.epoch());
          rebuilding = false;
          prunedSeq = Math.max(prunedSeq, lastGapSeq);
          lastGapSeq = 0;
          return succeeded(new CatalogContents(seq, Map.of("changes", (long) changes.size())));
        });
  }

  /// A catalog whose fence was never set runs without a journal, and is in service.
  void requireUnfenced() {
    if (!fenceStates.isEmpty() && fenceStates.getLast() != FenceCode.READY) {
      throw KintsugiException.of(FailureCode.UNAVAILABLE, "it is fenced", FailureReason.CATALOG);
    }
  }

  private void requireMayRebuild(long epoch) {
    if (state().fence().isUnfenced()) {
      throw KintsugiException.of(FailureCode.CONFLICT, "it is in use", FailureReason.CATALOG);
    }
    FakeCatalogGc.requireEpoch(epoch);
  }

  private static Future<UnknownWrites> findUnknown(
      FindUnknownWrites request, Predicate<String> known) {
    return succeeded(
        new UnknownWrites(request.writeIds().stream().filter(known.negate()).toList()));
  }

  private boolean isKnownWrite(String id) {
    return catalog.isRefused(id)
        || catalog.isUncommittable(WriteId.parse(id))
        || catalog.unretiredSegments().stream().anyMatch(segment -> segment.writeId().equals(id));
  }

  private static <T> Future<T> succeeded(T response) {
    return Future.succeededFuture(response);
  }

  public void commitChanges(int count) {
    for (int i = 0; i < count; i++) {
      long next = seq + 1;
      changes.putIfAbsent(next, change(next, "{\"uploadId\":\"" + next + "\"}"));
      seq = next;
    }
  }

  public Change changeAt(long changeSeq) {
    return Objects.requireNonNull(changes.get(changeSeq));
  }

  private static Change change(long seq, String body) {
    return new Change(seq, "upload-created", Instant.ofEpochSecond(seq), body);
  }

  public void rollBackTo(long toSeq) {
    changes.keySet().removeIf(changeSeq -> changeSeq > toSeq);
    seq = toSeq;
  }

  /// Replaces the latest change with a different one.
  public void fork() {
    fork(seq);
  }

  /// Replaces a past or future change with a different one.
  public void fork(long changeSeq) {
    changes.put(changeSeq, change(changeSeq, "{\"uploadId\":\"another\"}"));
  }

  public void reset(String newCluster) {
    rollBackTo(0);
    prunedSeq = 0;
    lastGapSeq = 0;
    clusterId = newCluster;
  }

  public List<Long> seqs() {
    return List.copyOf(changes.keySet());
  }

  public String cluster() {
    return clusterId;
  }

  public long firstKept() {
    return prunedSeq + 1;
  }

  private JournalState state() {
    var last = fenceStates.isEmpty() ? FenceCode.CHECKING : fenceStates.getLast();
    return new JournalState(
        clusterId, seq, prunedSeq + 1, 2, rebuilding, new FenceState(last, null));
  }

  private ChangePage read(ReadChanges request) {
    // Concurrent commits are returned by the next read.
    long end = seq;
    if (end < request.afterSeq()) {
      throw KintsugiException.of(
          FailureCode.UNAVAILABLE, "it ends at change " + end, "what", "catalog-behind");
    }
    this.readPositions.add(request.afterSeq());
    var list =
        changes.values().stream()
            .filter(change -> change.seq() > Math.max(request.afterSeq(), prunedSeq))
            .filter(change -> change.seq() <= end && !hidesChanges)
            .limit(request.max())
            .toList();
    return new ChangePage(list, !list.isEmpty() && list.getLast().seq() < end);
  }

  private FenceState setFence(SetFence request) {
    var id = request.clusterId();
    if (id != null) {
      if (seq > 0 && !id.equals(clusterId)) {
        throw KintsugiException.of(FailureCode.CONFLICT, "another store", FailureReason.CLUSTER);
      }
      clusterId = id;
    }
    fenceStates.add(request.code());
    return new FenceState(request.code(), request.reason());
  }

  private JournalState beginRebuild(BeginRebuild request) {
    requireMayRebuild(request.epoch());
    rebuilding = true;
    if (request.fromEmpty()) {
      reset(clusterId);
    }
    return state();
  }

  private EmptyResponse load(LoadSnapshot request) {
    requireMayRebuild(request.epoch());
    for (var row : request.rows()) {
      long changeSeq = Long.parseLong(row.rowJson());
      changes.put(changeSeq, change(changeSeq, "{}"));
    }
    var end = request.seq();
    if (end != null) {
      seq = end;
      prunedSeq = end;
    }
    return new EmptyResponse();
  }

  private ReplayResult replay(ReplayChanges request) {
    requireMayRebuild(request.epoch());
    var unapplied = request.changes().stream().filter(change -> change.seq() > seq).toList();
    long previous = seq;
    for (var change : unapplied) {
      if (change.seq() <= previous || (change.seq() > previous + 1 && !request.acceptGap())) {
        throw KintsugiException.of(
            FailureCode.CONFLICT, "a gap before " + change.seq(), FailureReason.JOURNAL_GAP);
      }
      previous = change.seq();
    }
    for (var change : unapplied) {
      if (change.seq() > seq + 1) {
        lastGapSeq = change.seq() - 1;
      }
      changes.put(change.seq(), change);
      seq = change.seq();
    }
    return new ReplayResult(seq);
  }

  private SnapshotCreated createSnapshot() {
    requireUnfenced();
    long end = seq;
    var rows =
        changes.keySet().stream()
            .filter(changeSeq -> changeSeq <= end)
            .map(changeSeq -> new SnapshotRow("change", Long.toString(changeSeq)))
            .toList();
    snapshot.clear();
    snapshot.addAll(rows);
    return new SnapshotCreated(snapshotCount.incrementAndGet(), end);
  }

  private Future<SnapshotPage> readSnapshot(ReadSnapshot request) {
    requireUnfenced();
    if (request.snapshotId() != snapshotCount.get()) {
      throw KintsugiException.of(FailureCode.UNAVAILABLE, "another snapshot has replaced it");
    }
    if (!losesSnapshotRows) {
      return succeeded(new SnapshotPage(snapshot, null));
    }
    return request.after() == 0
        ? succeeded(new SnapshotPage(List.of(), 1L))
        : Future.failedFuture(KintsugiException.of(FailureCode.UNAVAILABLE, "Connection lost"));
  }

  private EmptyResponse prune(TruncateChanges request) {
    requireUnfenced();
    long limit = request.keepsWindow() ? seq - windowChanges : seq;
    prunedSeq = Math.max(prunedSeq, Math.min(request.upToSeq(), limit));
    return new EmptyResponse();
  }
}
