package io.kintsugi.testing;

import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOriginContract.OriginRows;
import io.kintsugi.contract.catalog.CatalogRestripeContract;
import io.kintsugi.contract.catalog.CatalogRestripeContract.EnqueueRestripes;
import io.kintsugi.contract.catalog.CatalogRestripeContract.EnqueueTransitions;
import io.kintsugi.contract.catalog.CatalogRestripeContract.RestripesEnqueued;
import io.kintsugi.contract.catalog.CatalogRestripeContract.TransitionsEnqueued;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.origin.CatalogOutageContract;
import io.kintsugi.contract.origin.CatalogOutageContract.BackfillsEnqueued;
import io.kintsugi.contract.origin.CatalogOutageContract.EnqueueBackfills;
import io.kintsugi.contract.origin.CatalogOutageContract.FindNeededOrigins;
import io.kintsugi.contract.origin.CatalogOutageContract.NeededOrigins;
import io.kintsugi.contract.origin.CatalogOutageContract.Outage;
import io.kintsugi.contract.origin.CatalogOutageContract.OutageList;
import io.kintsugi.contract.origin.CatalogOutageContract.RecordOutages;
import io.kintsugi.contract.origin.CatalogOutageContract.ShardTrim;
import io.kintsugi.contract.origin.CatalogOutageContract.ShardsTrimmed;
import io.kintsugi.contract.origin.CatalogOutageContract.TrimShards;
import io.kintsugi.contract.origin.CatalogOutageContract.TrimsEnqueued;
import io.kintsugi.core.bus.MessageBus;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/// The outage, trim and restripe calls of the in-memory catalog.
public final class FakeCatalogOutages {
  public final Map<String, Outage> stored = new ConcurrentSkipListMap<>();
  public final LinkedBlockingQueue<EnqueueBackfills> rebuilds = new LinkedBlockingQueue<>();
  public final List<EnqueueRestripes> restripes = new CopyOnWriteArrayList<>();
  public final AtomicLong restripePagesLeft = new AtomicLong();
  public final List<TrimShards> trims = new CopyOnWriteArrayList<>();
  public final List<OriginRows> originRows = new CopyOnWriteArrayList<>();

  /// The response to every rebuild sweep.
  public volatile BackfillsEnqueued rebuildResult = new BackfillsEnqueued(0, 0, 0, null);

  /// Out origins whose shards all exist elsewhere.
  public final List<String> notNeeded = new CopyOnWriteArrayList<>();

  public volatile boolean refusesTrims;
  public volatile @Nullable EnqueueTransitions transitionRequest;
  public volatile TransitionsEnqueued transitionResult = TransitionsEnqueued.NONE;

  private final InMemoryCatalog catalog;

  FakeCatalogOutages(InMemoryCatalog catalog) {
    this.catalog = catalog;
  }

  void register(MessageBus bus) {
    bus.handle(CatalogOutageContract.LIST_OUTAGES, _ -> listOutages());
    bus.handle(
        CatalogOriginContract.LIST_ORIGIN_ROWS,
        _ ->
            Future.succeededFuture(
                originRows.isEmpty() ? new OriginRows(List.of()) : originRows.getLast()));
    bus.handle(CatalogOutageContract.RECORD_OUTAGES, this::recordOutages);
    bus.handle(
        CatalogOutageContract.MARK_LOST,
        request -> {
          stored.compute(
              request.originId(),
              (id, old) ->
                  old == null && !request.lost()
                      ? null
                      : new Outage(
                          id,
                          old == null ? request.at() : old.since(),
                          request.lost(),
                          old != null && old.out()));
          return listOutages();
        });
    bus.handle(CatalogOutageContract.FIND_NEEDED_ORIGINS, this::findNeeded);
    bus.handle(
        CatalogOutageContract.ENQUEUE_BACKFILLS,
        request -> {
          rebuilds.add(request);
          return Future.succeededFuture(rebuildResult);
        });
    bus.handle(
        CatalogOutageContract.ENQUEUE_TRIMS,
        _ -> Future.succeededFuture(new TrimsEnqueued(0, 0, null)));
    bus.handle(CatalogOutageContract.TRIM_SHARDS, this::trim);
    bus.handle(
        CatalogRestripeContract.ENQUEUE_TRANSITIONS,
        request -> {
          transitionRequest = request;
          return Future.succeededFuture(transitionResult);
        });
    bus.handle(
        CatalogRestripeContract.ENQUEUE_RESTRIPES,
        request -> {
          if (request.after() == null) {
            restripes.add(request);
          }
          var next = restripePagesLeft.decrementAndGet() > 0 ? "next" : null;
          return Future.succeededFuture(new RestripesEnqueued(0, next == null ? 0 : 1, next));
        });
  }

  private Future<OutageList> listOutages() {
    return Future.succeededFuture(new OutageList(List.copyOf(stored.values())));
  }

  private Future<OutageList> recordOutages(RecordOutages request) {
    for (var outage : request.down()) {
      stored.merge(
          outage.originId(),
          new Outage(outage.originId(), outage.since(), false, outage.out()),
          (old, updated) ->
              new Outage(old.originId(), old.since(), old.markedLost(), updated.out()));
    }
    request.recovered().forEach(stored::remove);
    return listOutages();
  }

  private Future<NeededOrigins> findNeeded(FindNeededOrigins request) {
    return Future.succeededFuture(
        new NeededOrigins(
            request.originIds().stream().filter(id -> !notNeeded.contains(id)).toList()));
  }

  boolean isOut(String originId) {
    var outage = stored.get(originId);
    return outage != null && outage.out();
  }

  private Future<ShardsTrimmed> trim(TrimShards request) {
    trims.add(request);
    var row = catalog.findLive(request.writeId());
    if (row == null || refusesTrims) {
      return Future.succeededFuture(new ShardsTrimmed(List.of()));
    }
    catalog.requireClaim(request.taskId(), request.attempt(), request.writeId());

    var remaining = new ArrayList<>(row.segment().locations());
    var intact =
        remaining.stream()
            .filter(one ->
                one.durable() && request.trims().stream().noneMatch(trim -> names(trim, one)))
            .filter(one -> !stored.containsKey(one.originId()))
            .toList();
    var dropped = new ArrayList<String>();
    for (var trim : request.trims()) {
      if (isCovered(trim, intact, row.segment().layout().k())
          && remaining.removeIf(one -> names(trim, one))) {
        dropped.add(trim.attemptId());
      }
    }
    catalog.relocate(row, remaining);
    return Future.succeededFuture(new ShardsTrimmed(dropped));
  }

  private static boolean names(ShardTrim trim, ShardLocation location) {
    return location.index() == trim.shardIndex() && location.attemptId().equals(trim.attemptId());
  }

  private static boolean isCovered(ShardTrim trim, List<ShardLocation> intact, int k) {
    var copies = trim.copies();
    long origins = intact.stream().map(ShardLocation::originId).distinct().count();
    return intact.stream()
        .filter(kept -> kept.attemptId().equals(trim.keptAttemptId()))
        .anyMatch(kept ->
            copies == null ? kept.index() == trim.shardIndex() : k == 1 && copies <= origins);
  }
}
