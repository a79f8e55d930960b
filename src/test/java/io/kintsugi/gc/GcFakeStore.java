package io.kintsugi.gc;

import io.kintsugi.contract.catalog.CatalogGcContract;
import io.kintsugi.contract.catalog.CatalogGcContract.GarbageShard;
import io.kintsugi.contract.catalog.CatalogGcContract.GarbageShardPage;
import io.kintsugi.contract.catalog.CatalogGcContract.GarbageStats;
import io.kintsugi.contract.catalog.CatalogGcContract.GcLeaseStatus;
import io.kintsugi.contract.catalog.CatalogGcContract.OriginGarbageStats;
import io.kintsugi.contract.catalog.CatalogGcContract.OrphanClassification;
import io.kintsugi.contract.catalog.CatalogGcContract.SegmentsRetired;
import io.kintsugi.contract.catalog.CatalogGcContract.VerifySample;
import io.kintsugi.contract.catalog.CatalogGcContract.VerifyStats;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.Origins;
import io.kintsugi.contract.origin.OriginContract.Pack;
import io.kintsugi.contract.origin.OriginContract.Packs;
import io.kintsugi.contract.origin.OriginGcContract;
import io.kintsugi.contract.origin.OriginGcContract.PathBatch;
import io.kintsugi.contract.origin.OriginGcContract.PathResult;
import io.kintsugi.contract.origin.OriginGcContract.PathResults;
import io.kintsugi.contract.origin.OriginGcContract.QuarantinePage;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.core.bus.RpcMethod;
import io.vertx.core.Future;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Fakes the GC calls of the catalog and of two origins, `a` and `b`.
final class GcFakeStore {
  static final long SIZE_BYTES = 100;
  static final long EPOCH = 17;
  static final long FILE_COUNT = 500;

  final Map<String, List<GarbageShard>> garbage = new ConcurrentHashMap<>();
  final Map<String, OrphanClassification> orphanDecisions = new ConcurrentHashMap<>();
  final Map<String, List<VerifySample>> verifyStats = new ConcurrentHashMap<>();
  final Map<String, String> storedSafeModes = new ConcurrentHashMap<>();
  final Map<String, String> originSafeModes = new ConcurrentSkipListMap<>();
  final Map<String, Long> orphans = new ConcurrentHashMap<>();
  final Set<String> down = ConcurrentHashMap.newKeySet();
  final Set<String> undeletable = ConcurrentHashMap.newKeySet();
  final Set<String> unhealthy = ConcurrentHashMap.newKeySet();

  /// The received operations, such as `a remove <name>`.
  final List<String> log = new CopyOnWriteArrayList<>();

  volatile @Nullable String otherLeaseHolder;

  volatile int samplesInSafeMode;

  final GcFakePacks packs;
  private final MessageBus bus;

  GcFakeStore(MessageBus bus) {
    this.bus = bus;
    packs = new GcFakePacks(bus, log);
    registerCatalog();
    handle(OriginContract.LIST_ORIGINS, _ -> new Origins(List.of(state("a"), state("b"))));
    handle(OriginContract.CHECK_ORIGIN, request -> state(request.originId()));
    registerOrigin("a");
    registerOrigin("b");
  }

  private <Q extends Record, A extends Record> void handle(
      RpcMethod<Q, A> call, Function<Q, A> handler) {
    bus.handle(
        call,
        request -> {
          try {
            return Future.succeededFuture(handler.apply(request));
          } catch (KintsugiException failure) {
            return Future.failedFuture(failure);
          }
        });
  }

  private OriginState state(String id) {
    return new OriginState(
        id,
        OriginKind.LOCAL,
        "/" + id,
        id,
        100,
        unhealthy.contains(id) ? HealthStatus.UNHEALTHY : HealthStatus.HEALTHY,
        MarkerState.OURS,
        "incarnation-" + id,
        true,
        1,
        1,
        1,
        1,
        1,
        0,
        Instant.EPOCH,
        null,
        originSafeModes.get(id),
        List.of());
  }

  private void registerCatalog() {
    handle(
        CatalogGcContract.ACQUIRE_GC_LEASE,
        request -> {
          var other = otherLeaseHolder;
          if (request.release() || other != null) {
            return new GcLeaseStatus(false, 0, 60_000, other);
          }
          return new GcLeaseStatus(true, EPOCH, 60_000, request.holder());
        });
    handle(
        CatalogGcContract.RETIRE_SEGMENTS,
        _ -> {
          log.add("retire");
          return new SegmentsRetired(0, false);
        });
    handle(
        CatalogGcContract.GET_GARBAGE_STATS,
        _ -> new GarbageStats(List.of(garbageStats("a"), garbageStats("b")), 0, 1000));
    handle(
        CatalogGcContract.LIST_GARBAGE_SHARDS,
        request -> {
          requireEpoch(request.epoch());
          return new GarbageShardPage(
              garbage.getOrDefault(request.originId(), List.of()).stream()
                  .skip(request.skip())
                  .limit(request.max())
                  .toList());
        });
    handle(
        CatalogGcContract.CONFIRM_DELETED,
        request -> {
          garbage
              .getOrDefault(request.originId(), List.of())
              .removeAll(Set.copyOf(request.shards()));
          log.add(
              "%s confirmed %d, %d bytes"
                  .formatted(request.originId(), request.shards().size(), request.freedBytes()));
          return new EmptyResponse();
        });
    handle(
        CatalogGcContract.RECORD_PACKS,
        request -> {
          request.packs().forEach(pack -> log.add(request.originId() + " seen " + pack.name()));
          return new EmptyResponse();
        });
    handle(
        CatalogGcContract.RECORD_QUARANTINE,
        request -> {
          request.names().forEach(name -> log.add(request.originId() + " held " + name));
          return new EmptyResponse();
        });
    handle(
        CatalogGcContract.CLASSIFY_ORPHANS,
        request -> {
          var response = orphanDecisions.remove(request.originId());
          return response == null
              ? new OrphanClassification(List.of(), List.of(), List.of(), null)
              : response;
        });
    handle(
        CatalogGcContract.RECORD_ORPHAN_RESULTS,
        request -> {
          log.add(
              "%s recorded quarantined=%s resolved=%s freed=%d"
                  .formatted(
                      request.originId(),
                      request.quarantined().stream().map(moved -> moved.name()).toList(),
                      request.resolved(),
                      request.freedBytes()));
          return new EmptyResponse();
        });
    handle(
        CatalogGcContract.GET_VERIFY_STATS,
        request ->
            new VerifyStats(
                verifyStats.getOrDefault(request.originId(), List.of()),
                storedSafeModes.get(request.originId()),
                samplesInSafeMode,
                FILE_COUNT));
    handle(
        CatalogGcContract.SET_SAFE_MODE,
        request -> {
          put(storedSafeModes, request.originId(), request.reason());
          if (request.reason() == null) {
            verifyStats.remove(request.originId());
          }
          return new EmptyResponse();
        });
  }

  private static void requireEpoch(long epoch) {
    if (epoch != EPOCH) {
      throw KintsugiException.of(FailureCode.CONFLICT, "held by another");
    }
  }

  private static void put(Map<String, String> map, String key, @Nullable String value) {
    if (value == null) {
      map.remove(key);
    } else {
      map.put(key, value);
    }
  }

  private OriginGarbageStats garbageStats(String id) {
    long count = orphans.getOrDefault(id, 0L);
    return new OriginGarbageStats(
        id, 0, 0, count, count, 0, 0, 0, 0, count, storedSafeModes.get(id));
  }

  private void registerOrigin(String id) {
    handle(
        OriginGcContract.SET_SAFE_MODE.at(id),
        request -> {
          requireUp(id);
          put(originSafeModes, id, request.reason());
          return state(id);
        });
    handle(
        OriginContract.LIST_PACKS.at(id),
        _ ->
            new Packs(
                List.of(
                    new Pack("packs/0000000000000001-1", 9, false),
                    new Pack("packs/0000000000000001-2", 9, true))));
    handle(
        OriginGcContract.LIST_QUARANTINE.at(id),
        _ -> new QuarantinePage(List.of("packs/0000000000000001-0"), null));
    registerFileOperation(OriginGcContract.REMOVE_PATHS, id, "remove");
    registerFileOperation(OriginGcContract.QUARANTINE_PATHS, id, "quarantine");
    registerFileOperation(OriginGcContract.RESTORE_PATHS, id, "restore");
  }

  private void requireUp(String id) {
    if (down.contains(id)) {
      throw KintsugiException.of(FailureCode.UNAVAILABLE, "origin " + id + " is down");
    }
  }

  private void registerFileOperation(
      RpcMethod<PathBatch, PathResults> call, String id, String verb) {
    handle(
        call.at(id),
        request -> {
          requireUp(id);
          if (!request.incarnation().equals("incarnation-" + id)) {
            throw KintsugiException.of(
                FailureCode.UNAVAILABLE, "origin " + id + " has another incarnation");
          }
          return new PathResults(
              request.names().stream().map(name -> applyFileOperation(id, verb, name)).toList());
        });
  }

  private PathResult applyFileOperation(String id, String verb, String name) {
    log.add(id + " " + verb + " " + name);
    return undeletable.stream().anyMatch(name::contains)
        ? new PathResult(name, false, false, 0, "I/O error")
        : new PathResult(name, true, true, SIZE_BYTES, null);
  }
}
