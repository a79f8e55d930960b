package io.kintsugi.testing;

import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.CatalogContents;
import io.kintsugi.contract.catalog.CatalogJournalContract.Change;
import io.kintsugi.contract.catalog.CatalogJournalContract.ChangePage;
import io.kintsugi.contract.catalog.CatalogJournalContract.FenceState;
import io.kintsugi.contract.catalog.CatalogJournalContract.JournalState;
import io.kintsugi.contract.catalog.CatalogJournalContract.LoadSnapshot;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReadChanges;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReplayChanges;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReplayResult;
import io.kintsugi.contract.catalog.CatalogJournalContract.SetFence;
import io.kintsugi.contract.catalog.CatalogJournalContract.SnapshotCreated;
import io.kintsugi.contract.catalog.CatalogJournalContract.SnapshotPage;
import io.kintsugi.contract.catalog.CatalogJournalContract.SnapshotRow;
import io.kintsugi.contract.catalog.CatalogJournalContract.UnknownWrites;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.MessageBus;
import io.vertx.core.Future;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;

/// The change log and fence of [InMemoryCatalog]. Tests add the changes explicitly, and a snapshot
/// has one row per change.
public final class FakeCatalogChangeLog {
  public final List<FenceCode> fenceStates = new CopyOnWriteArrayList<>();

  /// The `afterSeq` of every read.
  public final List<Long> readPositions = new CopyOnWriteArrayList<>();

  public final AtomicInteger snapshotCount = new AtomicInteger();

  /// Simulates a database crash, after the first page of each snapshot.
  public volatile boolean losesSnapshotRows;

  private final Map<Long, Change> changes = new ConcurrentSkipListMap<>();
  private final List<SnapshotRow> snapshot = new CopyOnWriteArrayList<>();
  private volatile String clusterId = "c".repeat(32);
  private volatile long seq;
  private volatile long prunedSeq;
  private volatile boolean rebuilding;

  FakeCatalogChangeLog() {}

  void register(MessageBus bus) {
    bus.handle(CatalogJournalContract.GET_JOURNAL_STATE, _ -> succeeded(state()));
    bus.handle(CatalogJournalContract.READ_CHANGES, request -> succeeded(read(request)));
    bus.handle(CatalogJournalContract.SET_FENCE, request -> succeeded(setFence(request)));
    bus.handle(CatalogJournalContract.RESTORE_TABLES, _ -> succeeded(new EmptyResponse()));
    bus.handle(
        CatalogJournalContract.BEGIN_REBUILD,
        request -> succeeded(beginRebuild(request.fromEmpty())));
    bus.handle(CatalogJournalContract.LOAD_SNAPSHOT, request -> succeeded(load(request)));
    bus.handle(CatalogJournalContract.REPLAY_CHANGES, request -> succeeded(replay(request)));
    bus.handle(
        CatalogJournalContract.FIND_UNKNOWN_WRITES,
        request -> succeeded(new UnknownWrites(request.writeIds())));
    bus.handle(
        CatalogJournalContract.FIND_UNKNOWN_VERSIONS,
        request -> succeeded(new UnknownWrites(request.writeIds())));
    bus.handle(CatalogJournalContract.CREATE_SNAPSHOT, _ -> succeeded(createSnapshot()));
    bus.handle(CatalogJournalContract.READ_SNAPSHOT, request -> readSnapshot(request.after()));
    bus.handle(
        CatalogJournalContract.TRUNCATE_CHANGES, request -> succeeded(prune(request.upToSeq())));
    bus.handle(
        CatalogJournalContract.FINISH_REBUILD,
        _ -> {
          rebuilding = false;
          return succeeded(new CatalogContents(seq, Map.of("changes", (long) changes.size())));
        });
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
            .filter(change -> change.seq() <= end)
            .limit(request.max())
            .toList();
    return new ChangePage(list, !list.isEmpty() && list.getLast().seq() < end);
  }

  private FenceState setFence(SetFence request) {
    var id = request.clusterId();
    if (id != null) {
      clusterId = id;
    }
    fenceStates.add(request.code());
    return new FenceState(request.code(), request.reason());
  }

  private JournalState beginRebuild(boolean fromEmpty) {
    rebuilding = true;
    if (fromEmpty) {
      rollBackTo(0);
    }
    return state();
  }

  private EmptyResponse load(LoadSnapshot request) {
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
    for (var change : request.changes()) {
      if (change.seq() != seq + 1 && !request.acceptGap()) {
        throw new IllegalStateException("a gap before " + change.seq());
      }
      changes.put(change.seq(), change);
      seq = change.seq();
    }
    return new ReplayResult(seq);
  }

  private SnapshotCreated createSnapshot() {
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

  private Future<SnapshotPage> readSnapshot(long after) {
    if (!losesSnapshotRows) {
      return succeeded(new SnapshotPage(snapshot, null));
    }
    return after == 0
        ? succeeded(new SnapshotPage(List.of(), 1L))
        : Future.failedFuture(KintsugiException.of(FailureCode.UNAVAILABLE, "Connection lost"));
  }

  private EmptyResponse prune(long upTo) {
    prunedSeq = Math.max(prunedSeq, upTo);
    return new EmptyResponse();
  }
}
