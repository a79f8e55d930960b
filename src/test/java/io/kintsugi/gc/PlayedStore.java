package io.kintsugi.gc;

import io.kintsugi.contract.catalog.CatalogGcContract;
import io.kintsugi.contract.catalog.CatalogGcContract.CollectionHeld;
import io.kintsugi.contract.catalog.CatalogGcContract.Litter;
import io.kintsugi.contract.catalog.CatalogGcContract.NamesJudged;
import io.kintsugi.contract.catalog.CatalogGcContract.OriginLitter;
import io.kintsugi.contract.catalog.CatalogGcContract.Remnant;
import io.kintsugi.contract.catalog.CatalogGcContract.Remnants;
import io.kintsugi.contract.catalog.CatalogGcContract.SegmentsRetired;
import io.kintsugi.contract.catalog.CatalogGcContract.Verdict;
import io.kintsugi.contract.catalog.CatalogGcContract.Verdicts;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.Origins;
import io.kintsugi.contract.origin.OriginContract.Pack;
import io.kintsugi.contract.origin.OriginContract.Packs;
import io.kintsugi.contract.origin.OriginGcContract;
import io.kintsugi.contract.origin.OriginGcContract.NameTreated;
import io.kintsugi.contract.origin.OriginGcContract.NamesTreated;
import io.kintsugi.contract.origin.OriginGcContract.Quarantine;
import io.kintsugi.contract.origin.OriginGcContract.TreatNames;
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
final class PlayedStore {
  static final long SIZE_BYTES = 100;
  static final long EPOCH = 17;
  static final long NAMES = 500;

  final Map<String, List<Remnant>> remnants = new ConcurrentHashMap<>();
  final Map<String, NamesJudged> judged = new ConcurrentHashMap<>();
  final Map<String, List<Verdict>> verdicts = new ConcurrentHashMap<>();
  final Map<String, String> brakes = new ConcurrentHashMap<>();
  final Map<String, String> told = new ConcurrentSkipListMap<>();
  final Map<String, Long> orphans = new ConcurrentHashMap<>();
  final Set<String> away = ConcurrentHashMap.newKeySet();
  final Set<String> stubborn = ConcurrentHashMap.newKeySet();
  final Set<String> unwell = ConcurrentHashMap.newKeySet();

  /// The received operations, such as `a remove <name>`.
  final List<String> log = new CopyOnWriteArrayList<>();

  volatile @Nullable String held;

  volatile int verdictsSince;

  final PlayedPacks packs;
  private final MessageBus bus;

  PlayedStore(MessageBus bus) {
    this.bus = bus;
    packs = new PlayedPacks(bus, log);
    catalog();
    answer(OriginContract.LIST_ORIGINS, _ -> new Origins(List.of(state("a"), state("b"))));
    answer(OriginContract.CHECK_ORIGIN, request -> state(request.originId()));
    origin("a");
    origin("b");
  }

  private <Q extends Record, A extends Record> void answer(
      RpcMethod<Q, A> call, Function<Q, A> response) {
    bus.handle(
        call,
        request -> {
          try {
            return Future.succeededFuture(response.apply(request));
          } catch (KintsugiException failure) {
            return Future.failedFuture(failure);
          }
        });
  }

  private OriginState state(String id) {
    return new OriginState(
        id,
        "local",
        "/" + id,
        id,
        100,
        unwell.contains(id) ? "unhealthy" : "healthy",
        "ours",
        "life-of-" + id,
        true,
        1,
        1,
        1,
        1,
        1,
        0,
        Instant.EPOCH,
        null,
        told.get(id),
        List.of());
  }

  private void catalog() {
    answer(
        CatalogGcContract.HOLD_COLLECTION,
        request -> {
          var other = held;
          if (request.release() || other != null) {
            return new CollectionHeld(false, 0, 60_000, other);
          }
          return new CollectionHeld(true, EPOCH, 60_000, request.holder());
        });
    answer(
        CatalogGcContract.RETIRE_SEGMENTS,
        _ -> {
          log.add("retire");
          return new SegmentsRetired(0, false);
        });
    answer(
        CatalogGcContract.GET_LITTER, _ -> new Litter(List.of(litter("a"), litter("b")), 0, 1000));
    answer(
        CatalogGcContract.LIST_REMNANTS,
        request -> {
          requireEpoch(request.epoch());
          return new Remnants(
              remnants.getOrDefault(request.originId(), List.of()).stream()
                  .skip(request.skip())
                  .limit(request.max())
                  .toList());
        });
    answer(
        CatalogGcContract.CONFIRM_GONE,
        request -> {
          remnants.getOrDefault(request.originId(), List.of()).removeAll(request.remnants());
          log.add(
              "%s confirmed %d, %d bytes"
                  .formatted(request.originId(), request.remnants().size(), request.freedBytes()));
          return new EmptyResponse();
        });
    answer(
        CatalogGcContract.NOTE_PACKS,
        request -> {
          request.packs().forEach(pack -> log.add(request.originId() + " seen " + pack.name()));
          return new EmptyResponse();
        });
    answer(
        CatalogGcContract.NOTE_QUARANTINE,
        request -> {
          request.names().forEach(name -> log.add(request.originId() + " held " + name));
          return new EmptyResponse();
        });
    answer(
        CatalogGcContract.JUDGE_NAMES,
        request -> {
          var response = judged.remove(request.originId());
          return response == null
              ? new NamesJudged(List.of(), List.of(), List.of(), null)
              : response;
        });
    answer(
        CatalogGcContract.SETTLE_NAMES,
        request -> {
          log.add(
              "%s settled quarantined=%s forgotten=%s freed=%d"
                  .formatted(
                      request.originId(),
                      request.quarantined().stream().map(moved -> moved.name()).toList(),
                      request.forgotten(),
                      request.freedBytes()));
          return new EmptyResponse();
        });
    answer(
        CatalogGcContract.LIST_VERDICTS,
        request ->
            new Verdicts(
                verdicts.getOrDefault(request.originId(), List.of()),
                brakes.get(request.originId()),
                verdictsSince,
                NAMES));
    answer(
        CatalogGcContract.SET_BRAKE,
        request -> {
          put(brakes, request.originId(), request.reason());
          if (request.reason() == null) {
            verdicts.remove(request.originId());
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

  private OriginLitter litter(String id) {
    long many = orphans.getOrDefault(id, 0L);
    return new OriginLitter(id, 0, 0, many, many, 0, 0, 0, 0, many, brakes.get(id));
  }

  private void origin(String id) {
    answer(
        OriginGcContract.BRAKE_ORIGIN.at(id),
        request -> {
          requireThere(id);
          put(told, id, request.reason());
          return state(id);
        });
    answer(
        OriginContract.LIST_PACKS.at(id),
        _ ->
            new Packs(
                List.of(
                    new Pack("packs/0000000000000001-1", 9, false),
                    new Pack("packs/0000000000000001-2", 9, true))));
    answer(
        OriginGcContract.LIST_QUARANTINE.at(id),
        _ -> new Quarantine(List.of("packs/0000000000000001-0"), null));
    treat(OriginGcContract.REMOVE_NAMES, id, "remove");
    treat(OriginGcContract.QUARANTINE_NAMES, id, "quarantine");
    treat(OriginGcContract.RESTORE_NAMES, id, "restore");
  }

  private void requireThere(String id) {
    if (away.contains(id)) {
      throw KintsugiException.of(FailureCode.UNAVAILABLE, "origin " + id + " is down");
    }
  }

  private void treat(RpcMethod<TreatNames, NamesTreated> call, String id, String verb) {
    answer(
        call.at(id),
        request -> {
          requireThere(id);
          if (!request.incarnation().equals("life-of-" + id)) {
            throw KintsugiException.of(
                FailureCode.UNAVAILABLE, "origin " + id + " has another incarnation");
          }
          return new NamesTreated(
              request.names().stream().map(name -> treated(id, verb, name)).toList());
        });
  }

  private NameTreated treated(String id, String verb, String name) {
    log.add(id + " " + verb + " " + name);
    return stubborn.stream().anyMatch(name::contains)
        ? new NameTreated(name, false, false, 0, "I/O error")
        : new NameTreated(name, true, true, SIZE_BYTES, null);
  }
}
