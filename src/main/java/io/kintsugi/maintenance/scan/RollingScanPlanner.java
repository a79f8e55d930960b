package io.kintsugi.maintenance.scan;

import io.kintsugi.contract.catalog.CatalogScanSelectionContract;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.GetUnitHistory;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.UnitHistory;
import io.kintsugi.contract.model.scan.ScanMode;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.maintenance.scan.ScanUnitLister.StoreUnits;
import io.kintsugi.maintenance.scan.plan.RollingSchedule;
import io.kintsugi.maintenance.scan.plan.RollingSchedule.UnitAge;
import io.kintsugi.maintenance.scan.task.DamageClassifier;
import io.kintsugi.maintenance.scan.task.ScanCheckpoint;
import io.kintsugi.maintenance.scan.task.ScanSpec;
import io.kintsugi.maintenance.scan.task.ScanStateMachine;
import io.kintsugi.maintenance.scan.task.ScanUnit;
import io.vertx.core.Future;
import java.time.Instant;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;

/// Reads the coverage of all units, from which [RollingSchedule] chooses those of a rolling scan.
final class RollingScanPlanner {
  private final RuntimeEnvironment env;
  private final ScanUnitLister lister;

  RollingScanPlanner(RuntimeEnvironment env, ScanUnitLister lister) {
    this.env = env;
    this.lister = lister;
  }

  Future<ScanStateMachine.Scanning> plan(
      ScanSpec spec, ScanCheckpoint checkpoint, Instant began, List<String> priorityBuckets) {
    return lister
        .listStore()
        .compose(store ->
            loadAges(ScanSpec.rollingScan(ScanMode.DEEP), store)
                .compose(deepAges ->
                    spec.mode() == ScanMode.DEEP
                        ? env.compute(() -> RollingSchedule.selectDeep(deepAges, began))
                            .compose(ids -> prioritize(spec, ids, priorityBuckets))
                        : loadAges(spec, store)
                            .compose(ages -> env.compute(() -> selectQuick(ages, deepAges, began))))
                .compose(ids ->
                    env.compute(() ->
                        ScanStateMachine.startRanked(
                            checkpoint,
                            ids.stream().map(ScanUnit::parse).toList(),
                            store.incarnations()))));
  }

  /// Omits what the Deep scan is about to read.
  private static List<String> selectQuick(
      List<UnitAge> ages, List<UnitAge> deepAges, Instant began) {
    var deep = RollingSchedule.dailyShare(deepAges, began);
    return RollingSchedule.oldestFirst(ages, began).stream()
        .filter(id -> !deep.contains(id))
        .toList();
  }

  private Future<List<String>> prioritize(ScanSpec spec, List<String> ids, List<String> buckets) {
    return buckets.isEmpty()
        ? Future.succeededFuture(ids)
        : lister
            .findPriorityUnits(spec, ids, buckets)
            .map(first -> Set.copyOf(first))
            .map(first ->
                ids.stream().sorted(Comparator.comparing(id -> !first.contains(id))).toList());
  }

  /// A Deep scan ignores the origins that it cannot read or only lists. The Quick scan includes
  /// them, and so reports the shards of an origin that is down as unreachable.
  private Future<List<UnitAge>> loadAges(ScanSpec spec, StoreUnits store) {
    var ages = new HashMap<String, UnitAge>();
    var origins =
        store.origins().stream()
            .filter(origin ->
                spec.mode() == ScanMode.QUICK
                    || (DamageClassifier.hasValidMarker(origin) && !origin.billsRequests()))
            .toList();
    return SequentialFutures.forEach(
            origins,
            origin ->
                env.bus()
                    .request(
                        CatalogScanSelectionContract.GET_UNIT_HISTORY,
                        new GetUnitHistory(origin.id(), spec.coverageDepth(origin)))
                    .compose(history ->
                        env.compute(() -> {
                          addAges(spec, store, origin, history.units(), ages);
                          return true;
                        })))
        .map(_ -> List.copyOf(ages.values()));
  }

  private void addAges(
      ScanSpec spec,
      StoreUnits store,
      OriginState origin,
      List<UnitHistory> history,
      Map<String, UnitAge> ages) {
    var times = new HashMap<String, Instant>();
    for (var unit : history) {
      var verified = unit.verified();
      if (verified != null) {
        times.put(unit.unit(), verified);
      }
    }
    store.partitions().forEach(name -> add(ages, name, times.getOrDefault(name, Instant.EPOCH)));
    var packs = store.packs().stream().filter(pack -> pack.originId().equals(origin.id())).toList();
    // An inventory would not compare the checksums that an object store keeps.
    if (spec.mode() == ScanMode.DEEP || origin.billsRequests()) {
      for (var pack : packs) {
        add(ages, lister.packId(pack), times.getOrDefault(pack.pack(), Instant.EPOCH));
      }
    } else if (!packs.isEmpty()) {
      var oldest =
          packs.stream()
              .flatMap(pack -> Stream.ofNullable(times.get(pack.pack())))
              .min(Comparator.naturalOrder());
      add(ages, new ScanUnit.PackInventory(origin.id()).id(), oldest.orElse(Instant.EPOCH));
    }
  }

  private static void add(Map<String, UnitAge> ages, String unitId, Instant time) {
    ages.merge(
        unitId,
        new UnitAge(unitId, time, time),
        (age, _) ->
            new UnitAge(
                unitId,
                time.isBefore(age.everywhere()) ? time : age.everywhere(),
                time.isAfter(age.anywhere()) ? time : age.anywhere()));
  }
}
