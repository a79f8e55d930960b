package io.kintsugi.storage.origin;

import io.kintsugi.contract.catalog.CatalogDirectoryContract;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.ClaimOrigins;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.DiskMove;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.DiskMoves;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.OriginOwner;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.OriginOwners;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.MessageBus;
import io.vertx.core.Future;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.function.Predicate;

/// An in-memory fake of the catalog's origin directory. Tests add the origins of other nodes.
public final class OriginFakeDirectory {
  final Map<String, OriginOwner> owners = new ConcurrentSkipListMap<>();
  private final Map<String, DiskMove> moves = new ConcurrentSkipListMap<>();
  volatile boolean unavailable;

  public void registerHandlers(MessageBus bus) {
    bus.handle(CatalogDirectoryContract.LIST_ORIGIN_OWNERS, _ -> list());
    bus.handle(CatalogDirectoryContract.CLAIM_ORIGINS, this::claim);
    bus.handle(
        CatalogDirectoryContract.LIST_DISK_MOVES,
        _ -> Future.succeededFuture(new DiskMoves(List.copyOf(moves.values()))));
    bus.handle(
        CatalogDirectoryContract.MOVE_DISK,
        move -> {
          moves.put(move.originId(), new DiskMove(move.originId(), move.node(), move.stamp()));
          owners.remove(move.originId());
          return Future.succeededFuture(new EmptyResponse());
        });
  }

  private Future<OriginOwners> list() {
    return unavailable
        ? Future.failedFuture(KintsugiException.of(FailureCode.UNAVAILABLE, "No database"))
        : Future.succeededFuture(new OriginOwners(List.copyOf(owners.values())));
  }

  private Future<OriginOwners> claim(ClaimOrigins request) {
    var claimed = request.reports().stream().map(report -> report.definition().id()).toList();
    Predicate<OriginOwner> own =
        owner -> owner.node().equals(request.node()) || owner.node().equals(request.formerName());
    owners.values().removeIf(owner -> own.test(owner) && !claimed.contains(owner.originId()));
    for (var report : request.reports()) {
      var current = owners.get(report.definition().id());
      if (current == null
          || own.test(current)
          || (report.definition().kind().isShared() && current.validMillis() == 0)) {
        owners.put(
            report.definition().id(), new OriginOwner(request.node(), report, request.ttlMillis()));
      }
    }
    return list();
  }
}
