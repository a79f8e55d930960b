package io.kintsugi.testing;

import static io.kintsugi.testing.InMemoryCatalog.handle;

import io.kintsugi.contract.catalog.CatalogGcContract;
import io.kintsugi.contract.catalog.CatalogGcContract.GarbageShard;
import io.kintsugi.contract.catalog.CatalogGcContract.GarbageShardPage;
import io.kintsugi.contract.catalog.CatalogGcContract.GarbageStats;
import io.kintsugi.contract.catalog.CatalogGcContract.OriginGarbageStats;
import io.kintsugi.contract.catalog.CatalogGcContract.OrphanClassification;
import io.kintsugi.contract.catalog.CatalogGcContract.SegmentsRetired;
import io.kintsugi.contract.catalog.CatalogGcContract.VerifySample;
import io.kintsugi.contract.catalog.CatalogGcContract.VerifyStats;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.MessageBus;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;

/// The garbage collection state of [InMemoryCatalog] for origins `a` and `b`. Tests supply the
/// garbage and the orphan decisions.
public final class FakeCatalogGc {
  public static final long EPOCH = FakeLeases.EPOCH;
  public static final long FILE_COUNT = 500;
  public final Map<String, List<GarbageShard>> garbage = new ConcurrentHashMap<>();
  public final Map<String, OrphanClassification> orphanDecisions = new ConcurrentHashMap<>();
  public final Map<String, List<VerifySample>> verifyStats = new ConcurrentHashMap<>();
  public final Map<String, String> storedSafeModes = new ConcurrentHashMap<>();
  public final Map<String, Long> orphans = new ConcurrentHashMap<>();
  public final FakeLeases leases = new FakeLeases();
  public volatile int samplesInSafeMode;

  /// The received operations, in order.
  public final List<String> log = new CopyOnWriteArrayList<>();

  FakeCatalogGc() {}

  public void register(MessageBus bus) {
    leases.register(bus);
    handle(
        bus,
        CatalogGcContract.RETIRE_SEGMENTS,
        _ -> {
          log.add("retire");
          return new SegmentsRetired(0, false);
        });
    handle(
        bus,
        CatalogGcContract.GET_GARBAGE_STATS,
        _ -> new GarbageStats(List.of(garbageStats("a"), garbageStats("b")), 0, 1000));
    handle(
        bus,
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
        bus,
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
        bus,
        CatalogGcContract.RECORD_PACKS,
        request -> {
          request.packs().forEach(pack -> log.add(request.originId() + " seen " + pack.name()));
          return new EmptyResponse();
        });
    handle(
        bus,
        CatalogGcContract.RECORD_QUARANTINE,
        request -> {
          request.names().forEach(name -> log.add(request.originId() + " held " + name));
          return new EmptyResponse();
        });
    handle(
        bus,
        CatalogGcContract.CLASSIFY_ORPHANS,
        request -> {
          var response = orphanDecisions.remove(request.originId());
          return response == null
              ? new OrphanClassification(List.of(), List.of(), List.of(), null)
              : response;
        });
    handle(
        bus,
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
        bus,
        CatalogGcContract.GET_VERIFY_STATS,
        request ->
            new VerifyStats(
                verifyStats.getOrDefault(request.originId(), List.of()),
                storedSafeModes.get(request.originId()),
                samplesInSafeMode,
                FILE_COUNT));
    handle(
        bus,
        CatalogGcContract.SET_SAFE_MODE,
        request -> {
          storedSafeModes.compute(request.originId(), (_, _) -> request.reason());
          if (request.reason() == null) {
            verifyStats.remove(request.originId());
          }
          return new EmptyResponse();
        });
  }

  private static void requireEpoch(long epoch) {
    if (epoch != EPOCH) {
      throw KintsugiException.of(FailureCode.CONFLICT, "held by another", FailureReason.LEASE);
    }
  }

  private OriginGarbageStats garbageStats(String id) {
    long count = orphans.getOrDefault(id, 0L);
    return new OriginGarbageStats(
        id, 0, 0, count, count, 0, 0, 0, 0, count, storedSafeModes.get(id));
  }
}
