package io.kintsugi.testing;

import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOriginContract.OriginRows;
import io.kintsugi.contract.catalog.CatalogOutageContract;
import io.kintsugi.contract.catalog.CatalogOutageContract.Absence;
import io.kintsugi.contract.catalog.CatalogOutageContract.Absences;
import io.kintsugi.contract.catalog.CatalogOutageContract.FindNeeded;
import io.kintsugi.contract.catalog.CatalogOutageContract.Needed;
import io.kintsugi.contract.catalog.CatalogOutageContract.NoteAbsences;
import io.kintsugi.contract.catalog.CatalogOutageContract.OpenRebuilds;
import io.kintsugi.contract.catalog.CatalogOutageContract.RebuildsOpened;
import io.kintsugi.contract.catalog.CatalogOutageContract.ShardsTrimmed;
import io.kintsugi.contract.catalog.CatalogOutageContract.Trim;
import io.kintsugi.contract.catalog.CatalogOutageContract.TrimShards;
import io.kintsugi.contract.catalog.CatalogOutageContract.TrimsOpened;
import io.kintsugi.contract.catalog.CatalogRestripeContract;
import io.kintsugi.contract.catalog.CatalogRestripeContract.OpenRelays;
import io.kintsugi.contract.catalog.CatalogRestripeContract.RelaysOpened;
import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.core.bus.MessageBus;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;

/// The outage, trim and restripe calls of the in-memory catalog.
public final class AbsencesTwin {
  public final Map<String, Absence> noted = new ConcurrentSkipListMap<>();
  public final LinkedBlockingQueue<OpenRebuilds> rebuilds = new LinkedBlockingQueue<>();
  public final List<OpenRelays> relays = new CopyOnWriteArrayList<>();
  public final List<TrimShards> trims = new CopyOnWriteArrayList<>();
  public final List<OriginRows> rows = new CopyOnWriteArrayList<>();

  /// The response to every rebuild sweep.
  public volatile RebuildsOpened opened = new RebuildsOpened(0, 0, 0, null);

  /// Out origins whose shards all exist elsewhere.
  public final List<String> spared = new CopyOnWriteArrayList<>();

  public volatile boolean keepsAll;

  private final CatalogTwin catalog;

  AbsencesTwin(CatalogTwin catalog) {
    this.catalog = catalog;
  }

  void answer(MessageBus bus) {
    bus.handle(CatalogOutageContract.LIST_ABSENCES, _ -> absences());
    bus.handle(
        CatalogOriginContract.LIST_ORIGIN_ROWS,
        _ -> Future.succeededFuture(rows.isEmpty() ? new OriginRows(List.of()) : rows.getLast()));
    bus.handle(CatalogOutageContract.NOTE_ABSENCES, this::note);
    bus.handle(
        CatalogOutageContract.DECLARE_LOST,
        q -> {
          noted.compute(
              q.originId(),
              (id, old) ->
                  new Absence(
                      id,
                      old == null ? q.at() : old.since(),
                      q.lost(),
                      old != null && old.absent()));
          return absences();
        });
    bus.handle(CatalogOutageContract.FIND_NEEDED, this::needed);
    bus.handle(
        CatalogOutageContract.OPEN_REBUILDS,
        q -> {
          rebuilds.add(q);
          return Future.succeededFuture(opened);
        });
    bus.handle(
        CatalogOutageContract.OPEN_TRIMS, _ -> Future.succeededFuture(new TrimsOpened(0, 0, null)));
    bus.handle(CatalogOutageContract.TRIM_SHARDS, this::trim);
    bus.handle(
        CatalogRestripeContract.OPEN_RELAYS,
        q -> {
          relays.add(q);
          return Future.succeededFuture(new RelaysOpened(0, null));
        });
  }

  private Future<Absences> absences() {
    return Future.succeededFuture(new Absences(List.copyOf(noted.values())));
  }

  private Future<Absences> note(NoteAbsences request) {
    for (var absence : request.away()) {
      noted.merge(
          absence.originId(),
          absence,
          (old, now) -> new Absence(old.originId(), old.since(), old.declared(), now.absent()));
    }
    request.back().forEach(noted::remove);
    return absences();
  }

  private Future<Needed> needed(FindNeeded request) {
    return Future.succeededFuture(
        new Needed(request.originIds().stream().filter(id -> !spared.contains(id)).toList()));
  }

  private Future<ShardsTrimmed> trim(TrimShards request) {
    trims.add(request);
    var row = catalog.rows.get(request.writeId());
    if (row == null || keepsAll) {
      return Future.succeededFuture(new ShardsTrimmed(List.of()));
    }
    var left = new ArrayList<ShardLocation>(row.segment().locations());
    var dropped = request.trims().stream().map(Trim::attemptId).toList();
    for (var trim : request.trims()) {
      left.removeIf(
          at -> at.index() == trim.shardIndex() && at.attemptId().equals(trim.attemptId()));
    }
    catalog.rows.put(request.writeId(), CatalogTwin.with(row, left));
    return Future.succeededFuture(new ShardsTrimmed(dropped));
  }
}
