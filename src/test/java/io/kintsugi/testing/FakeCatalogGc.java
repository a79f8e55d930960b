package io.kintsugi.testing;

import static io.kintsugi.testing.InMemoryCatalog.handle;

import io.kintsugi.contract.catalog.CatalogGcContract;
import io.kintsugi.contract.catalog.CatalogGcContract.ClassifyOrphans;
import io.kintsugi.contract.catalog.CatalogGcContract.ConfirmDeleted;
import io.kintsugi.contract.catalog.CatalogGcContract.GarbageShard;
import io.kintsugi.contract.catalog.CatalogGcContract.GarbageShardPage;
import io.kintsugi.contract.catalog.CatalogGcContract.GarbageStats;
import io.kintsugi.contract.catalog.CatalogGcContract.OriginGarbageStats;
import io.kintsugi.contract.catalog.CatalogGcContract.OrphanClassification;
import io.kintsugi.contract.catalog.CatalogGcContract.SegmentsRetired;
import io.kintsugi.contract.catalog.CatalogGcContract.VerifySample;
import io.kintsugi.contract.catalog.CatalogGcContract.VerifyStats;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.core.format.PackName;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.core.format.StoragePaths.ShardName;
import io.kintsugi.core.format.WriteId;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.CopyOnWriteArrayList;

/// The garbage collection state of [InMemoryCatalog]. Tests may also supply garbage and orphan
/// decisions. Statistics exist only for origins `a` and `b`.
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

  private enum OrphanState {
    SEEN,
    MARKED,
    QUARANTINED
  }

  private final InMemoryCatalog catalog;

  /// Garbage that a test has supplied has no entry, and belongs to any incarnation.
  private final Map<GarbageShard, String> incarnations = new ConcurrentHashMap<>();

  private final Map<String, NavigableMap<String, OrphanState>> candidates =
      new ConcurrentHashMap<>();

  FakeCatalogGc(InMemoryCatalog catalog) {
    this.catalog = catalog;
  }

  public void register(MessageBus bus) {
    leases.register(bus);
    handle(
        bus,
        CatalogGcContract.RETIRE_SEGMENTS,
        request -> {
          requireMayDelete(request.epoch());
          log.add("retire");
          var dead = catalog.objects.retire(request.max());
          for (var segment : dead) {
            segment
                .locations()
                .forEach(one -> addGarbage(segment.writeId(), one, segment.shardBytes()));
          }
          return new SegmentsRetired(dead.size(), dead.size() == request.max());
        });
    handle(
        bus,
        CatalogGcContract.GET_GARBAGE_STATS,
        _ -> new GarbageStats(List.of(garbageStats("a"), garbageStats("b")), 0, 1000, false));
    handle(
        bus,
        CatalogGcContract.LIST_GARBAGE_SHARDS,
        request -> {
          requireMayDelete(request.epoch());
          return new GarbageShardPage(
              garbage.getOrDefault(request.originId(), List.of()).stream()
                  .filter(shard -> isOn(shard, request.incarnation()))
                  .skip(request.skip())
                  .limit(request.max())
                  .toList());
        });
    handle(
        bus,
        CatalogGcContract.CONFIRM_DELETED,
        request -> {
          confirm(request);
          log.add(
              "%s confirmed %d, %d bytes"
                  .formatted(request.originId(), request.shards().size(), request.freedBytes()));
          return new EmptyResponse();
        });
    handle(
        bus,
        CatalogGcContract.RECORD_PACKS,
        request -> {
          for (var pack : request.packs()) {
            log.add(request.originId() + " seen " + pack.name());
            recordCandidate(request.originId(), pack.name());
          }
          return new EmptyResponse();
        });
    handle(
        bus,
        CatalogGcContract.RECORD_QUARANTINE,
        request -> {
          for (var name : request.names()) {
            log.add(request.originId() + " held " + name);
            candidatesOn(request.originId()).putIfAbsent(name, OrphanState.QUARANTINED);
          }
          return new EmptyResponse();
        });
    handle(
        bus,
        CatalogGcContract.CLASSIFY_ORPHANS,
        request -> {
          requireMayDelete(request.epoch());
          var supplied = orphanDecisions.remove(request.originId());
          return supplied == null ? classify(request) : supplied;
        });
    handle(
        bus,
        CatalogGcContract.RECORD_ORPHAN_RESULTS,
        request -> {
          var states = candidatesOn(request.originId());
          request.resolved().forEach(states::remove);
          request
              .quarantined()
              .forEach(
                  file -> states.replace(file.name(), OrphanState.MARKED, OrphanState.QUARANTINED));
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

  void addGarbage(String writeId, ShardLocation location, long shardBytes) {
    var packed = location.packed();
    var shard =
        new GarbageShard(
            writeId,
            location.index(),
            location.attemptId(),
            packed == null ? null : packed.pack(),
            packed == null ? shardBytes : packed.sizeBytes());
    if (!location.deferred() && !garbageOn(location.originId()).contains(shard)) {
      incarnations.put(shard, location.incarnation());
      garbageOn(location.originId()).add(shard);
    }
  }

  private List<GarbageShard> garbageOn(String originId) {
    return garbage.computeIfAbsent(originId, _ -> new CopyOnWriteArrayList<>());
  }

  private boolean isOn(GarbageShard shard, String incarnation) {
    return incarnations.getOrDefault(shard, incarnation).equals(incarnation);
  }

  private void confirm(ConfirmDeleted request) {
    var shards = request.shards().stream().filter(one -> isOn(one, request.incarnation())).toList();
    garbageOn(request.originId()).removeAll(Set.copyOf(shards));
    // A pack that has lost its last shard takes the way of an orphan.
    shards.stream()
        .map(GarbageShard::pack)
        .filter(Objects::nonNull)
        .forEach(pack -> recordCandidate(request.originId(), pack));
  }

  private NavigableMap<String, OrphanState> candidatesOn(String originId) {
    return candidates.computeIfAbsent(originId, _ -> new ConcurrentSkipListMap<>());
  }

  /// Remembers a file unless it is referenced, and returns whether it is an orphan.
  boolean recordCandidate(String originId, String name) {
    if (isReferenced(originId, name)) {
      return false;
    }
    candidatesOn(originId).putIfAbsent(name, OrphanState.SEEN);
    return isUncommittable(name);
  }

  private boolean isReferenced(String originId, String name) {
    var attemptId = StoragePaths.parse(name).map(shard -> shard.attemptId().toString()).orElse("");
    return catalog.unretiredSegments().stream()
            .flatMap(segment -> segment.locations().stream())
            .filter(one -> one.originId().equals(originId))
            .anyMatch(one ->
                one.packed() == null
                    ? one.attemptId().equals(attemptId)
                    : one.packed().pack().equals(name))
        || garbage.getOrDefault(originId, List.of()).stream()
            .anyMatch(
                one -> one.packed() ? name.equals(one.pack()) : one.attemptId().equals(attemptId));
  }

  /// Returns false for a file that is neither a shard nor a pack.
  private boolean isUncommittable(String name) {
    return PackName.parse(name)
        .map(pack -> new WriteId(pack.session(), pack.number()))
        .or(() -> StoragePaths.parse(name).map(ShardName::attemptId))
        .filter(catalog::isUncommittable)
        .isPresent();
  }

  private OrphanClassification classify(ClassifyOrphans request) {
    var states = candidatesOn(request.originId());
    var names =
        states.tailMap(Objects.requireNonNullElse(request.after(), ""), false).keySet().stream()
            .limit(request.max())
            .toList();
    var quarantine = new ArrayList<String>();
    var restore = new ArrayList<String>();
    var remove = new ArrayList<String>();
    for (var name : names) {
      if (isReferenced(request.originId(), name)) {
        if (!states.remove(name, OrphanState.SEEN)) {
          restore.add(name);
        }
      } else if (isUncommittable(name)) {
        states.replace(name, OrphanState.SEEN, OrphanState.MARKED);
        (states.get(name) == OrphanState.MARKED ? quarantine : remove).add(name);
      }
    }
    return new OrphanClassification(
        quarantine, restore, remove, names.size() == request.max() ? names.getLast() : null);
  }

  private void requireMayDelete(long epoch) {
    catalog.changeLog.requireUnfenced();
    requireEpoch(epoch);
  }

  static void requireEpoch(long epoch) {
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
