package io.kintsugi.maintenance.gc;

import static io.kintsugi.testing.InMemoryCatalog.handle;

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
import io.kintsugi.testing.FakeCatalogGc;
import io.kintsugi.testing.InMemoryCatalog;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;

/// Fakes the GC calls of two origins, `a` and `b`, next to an [InMemoryCatalog].
final class GcFakeStore {
  static final long SIZE_BYTES = 100;

  final InMemoryCatalog fake = new InMemoryCatalog();
  final FakeCatalogGc catalog = fake.gc;
  final Map<String, String> originSafeModes = new ConcurrentSkipListMap<>();
  final Set<String> down = ConcurrentHashMap.newKeySet();
  final Set<String> undeletable = ConcurrentHashMap.newKeySet();
  final Set<String> unhealthy = ConcurrentHashMap.newKeySet();

  /// The received operations, such as `a remove <name>`.
  final List<String> log = catalog.log;

  final AtomicInteger ballastChecks = new AtomicInteger();

  final GcFakePacks packs;
  private final MessageBus bus;

  GcFakeStore(MessageBus bus) {
    this.bus = bus;
    packs = new GcFakePacks(bus, log);
    fake.registerSessions(bus);
    catalog.register(bus);
    handle(bus, OriginContract.LIST_ORIGINS, _ -> new Origins(List.of(state("a"), state("b"))));
    handle(bus, OriginContract.CHECK_ORIGIN, request -> state(request.originId()));
    registerOrigin("a");
    registerOrigin("b");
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
        List.of(),
        null,
        null,
        null,
        null,
        false);
  }

  private static void put(Map<String, String> map, String key, @Nullable String value) {
    if (value == null) {
      map.remove(key);
    } else {
      map.put(key, value);
    }
  }

  private void registerOrigin(String id) {
    handle(
        bus,
        OriginGcContract.SET_SAFE_MODE.at(id),
        request -> {
          requireUp(id);
          put(originSafeModes, id, request.reason());
          return state(id);
        });
    handle(
        bus,
        OriginContract.LIST_PACKS.at(id),
        _ ->
            new Packs(
                List.of(
                    new Pack("packs/0000000000000001-1", 9, false),
                    new Pack("packs/0000000000000001-2", 9, true))));
    handle(
        bus,
        OriginGcContract.LIST_QUARANTINE.at(id),
        _ -> new QuarantinePage(List.of("packs/0000000000000001-0"), null));
    handle(
        bus,
        OriginGcContract.ENSURE_BALLAST.at(id),
        _ -> {
          ballastChecks.incrementAndGet();
          return new EmptyResponse();
        });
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
        bus,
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
