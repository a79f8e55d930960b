package io.kintsugi.journal;

import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogJournalContract.Change;
import io.kintsugi.contract.catalog.CatalogJournalContract.Changes;
import io.kintsugi.contract.catalog.CatalogJournalContract.Contents;
import io.kintsugi.contract.catalog.CatalogJournalContract.GuardState;
import io.kintsugi.contract.catalog.CatalogJournalContract.JournalState;
import io.kintsugi.contract.catalog.CatalogJournalContract.LoadSnapshot;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReadChanges;
import io.kintsugi.contract.catalog.CatalogJournalContract.ReplayChanges;
import io.kintsugi.contract.catalog.CatalogJournalContract.Replayed;
import io.kintsugi.contract.catalog.CatalogJournalContract.SetGuard;
import io.kintsugi.contract.catalog.CatalogJournalContract.SnapshotMade;
import io.kintsugi.contract.catalog.CatalogJournalContract.SnapshotPage;
import io.kintsugi.contract.catalog.CatalogJournalContract.SnapshotRow;
import io.kintsugi.contract.catalog.CatalogJournalContract.Unknown;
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

/// A fake catalog that consists only of its change log. Its snapshot has one row per change.
final class PlayedCatalog {
  final List<String> guards = new CopyOnWriteArrayList<>();

  /// The `afterSeq` of every read.
  final List<Long> asked = new CopyOnWriteArrayList<>();

  private final Map<Long, Change> changes = new ConcurrentSkipListMap<>();
  private final List<SnapshotRow> snapshot = new CopyOnWriteArrayList<>();
  private volatile String cluster;
  private volatile long seq;
  private volatile long forgotten;
  private volatile boolean rebuilding;

  PlayedCatalog(MessageBus bus, String cluster) {
    this.cluster = cluster;
    bus.handle(CatalogJournalContract.GET_JOURNAL_STATE, _ -> now(state()));
    bus.handle(CatalogJournalContract.READ_CHANGES, asked -> now(read(asked)));
    bus.handle(CatalogJournalContract.SET_GUARD, asked -> now(guard(asked)));
    bus.handle(CatalogJournalContract.BEGIN_REBUILD, asked -> now(begin(asked.fromEmpty())));
    bus.handle(CatalogJournalContract.LOAD_SNAPSHOT, asked -> now(load(asked)));
    bus.handle(CatalogJournalContract.REPLAY_CHANGES, asked -> now(replay(asked)));
    bus.handle(CatalogJournalContract.FIND_UNKNOWN, asked -> now(new Unknown(asked.writeIds())));
    bus.handle(CatalogJournalContract.MAKE_SNAPSHOT, _ -> now(make()));
    bus.handle(CatalogJournalContract.READ_SNAPSHOT, _ -> now(new SnapshotPage(snapshot, null)));
    bus.handle(CatalogJournalContract.FORGET_CHANGES, asked -> now(forget(asked.upToSeq())));
    bus.handle(
        CatalogJournalContract.FINISH_REBUILD,
        _ -> {
          rebuilding = false;
          return now(new Contents(seq, Map.of("changes", (long) changes.size())));
        });
  }

  private static <T> Future<T> now(T response) {
    return Future.succeededFuture(response);
  }

  void change(int count) {
    for (int i = 0; i < count; i++) {
      long next = seq + 1;
      changes.putIfAbsent(next, change(next, "{\"uploadId\":\"" + next + "\"}"));
      seq = next;
    }
  }

  private static Change change(long seq, String body) {
    return new Change(seq, "upload-created", Instant.ofEpochSecond(seq), body);
  }

  void goBack(long toSeq) {
    changes.keySet().removeIf(at -> at > toSeq);
    seq = toSeq;
  }

  /// Replaces the latest change with a different one.
  void takeAnotherWay() {
    takeAnotherWay(seq);
  }

  /// Replaces a past or future change with a different one.
  void takeAnotherWay(long at) {
    changes.put(at, change(at, "{\"uploadId\":\"another\"}"));
  }

  void lose(String newCluster) {
    goBack(0);
    forgotten = 0;
    cluster = newCluster;
  }

  List<Long> seqs() {
    return List.copyOf(changes.keySet());
  }

  String cluster() {
    return cluster;
  }

  long firstKept() {
    return forgotten + 1;
  }

  private JournalState state() {
    var last = guards.isEmpty() ? "unexamined" : guards.getLast();
    return new JournalState(cluster, seq, forgotten + 1, 2, rebuilding, new GuardState(last, null));
  }

  private Changes read(ReadChanges asked) {
    // Concurrent commits are returned by the next read.
    long end = seq;
    if (end < asked.afterSeq()) {
      throw KintsugiException.of(
          FailureCode.UNAVAILABLE, "it ends at change " + end, "what", "behind");
    }
    this.asked.add(asked.afterSeq());
    var list =
        changes.values().stream()
            .filter(change -> change.seq() > Math.max(asked.afterSeq(), forgotten))
            .filter(change -> change.seq() <= end)
            .limit(asked.max())
            .toList();
    return new Changes(list, !list.isEmpty() && list.getLast().seq() < end);
  }

  private GuardState guard(SetGuard asked) {
    var id = asked.clusterId();
    if (id != null) {
      cluster = id;
    }
    guards.add(asked.code());
    return new GuardState(asked.code(), asked.reason());
  }

  private JournalState begin(boolean fromEmpty) {
    rebuilding = true;
    if (fromEmpty) {
      goBack(0);
    }
    return state();
  }

  private EmptyResponse load(LoadSnapshot asked) {
    for (var row : asked.rows()) {
      long at = Long.parseLong(row.rowJson());
      changes.put(at, change(at, "{}"));
    }
    var end = asked.seq();
    if (end != null) {
      seq = end;
      forgotten = end;
    }
    return new EmptyResponse();
  }

  private Replayed replay(ReplayChanges asked) {
    for (var change : asked.changes()) {
      if (change.seq() != seq + 1 && !asked.acceptGap()) {
        throw new IllegalStateException("a gap before " + change.seq());
      }
      changes.put(change.seq(), change);
      seq = change.seq();
    }
    return new Replayed(seq);
  }

  private SnapshotMade make() {
    long end = seq;
    var rows =
        changes.keySet().stream()
            .filter(at -> at <= end)
            .map(at -> new SnapshotRow("change", Long.toString(at)))
            .toList();
    snapshot.clear();
    snapshot.addAll(rows);
    return new SnapshotMade(end, rows.size());
  }

  private EmptyResponse forget(long upTo) {
    forgotten = Math.max(forgotten, upTo);
    return new EmptyResponse();
  }
}
