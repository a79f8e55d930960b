package io.kintsugi.maintenance.scan.plan;

import io.kintsugi.contract.catalog.CatalogPackContract;
import io.kintsugi.contract.catalog.CatalogPackContract.ListPacks;
import io.kintsugi.contract.catalog.CatalogPackContract.PackPage;
import io.kintsugi.contract.catalog.CatalogPackContract.PackRef;
import io.kintsugi.contract.catalog.CatalogScanContract;
import io.kintsugi.contract.catalog.CatalogScanContract.GetHorizon;
import io.kintsugi.contract.catalog.CatalogScanContract.ListPartitions;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.GetUnitHistory;
import io.kintsugi.contract.catalog.CatalogScanSelectionContract.UnitHistory;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.PagingLoop;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.maintenance.scan.plan.SmartSampler.Candidate;
import io.kintsugi.maintenance.scan.task.ScanCheckpoint;
import io.kintsugi.maintenance.scan.task.ScanSpec;
import io.kintsugi.maintenance.scan.task.ScanStateMachine;
import io.kintsugi.maintenance.scan.task.ScanUnit;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Objects;
import java.util.Set;

/// Lists the partitions and packs of each origin with their history, and samples them.
///
/// The checkpoint stores only the next units of the sample. A resumed scan begins with those,
/// because some may have been verified without being counted. It draws the remainder from the units
/// that have not been scanned since it started.
public final class SmartScanPlanner {
  private static final int PACKS_PER_PAGE = 1000;

  private final RuntimeEnvironment env;

  private record Inventory(List<Candidate> units, List<Candidate> faulty) {}

  public SmartScanPlanner(RuntimeEnvironment env) {
    this.env = env;
  }

  public Future<ScanStateMachine.Scanning> plan(ScanSpec spec, ScanCheckpoint saved) {
    return withWatermark(saved)
        .compose(checkpoint ->
            env.bus()
                .request(OriginContract.LIST_ORIGINS, new ListOrigins())
                .compose(pool -> listUnits(spec, pool.origins()))
                .map(inventory ->
                    ScanStateMachine.startRanked(checkpoint, sample(spec, checkpoint, inventory))));
  }

  /// Plans all units on failing devices, oldest first. Skips those scanned within `recentMillis`,
  /// so that restarts do not strain a failing disk with repeated scans.
  public Future<ScanStateMachine.Scanning> planFailingDevices(
      ScanSpec spec, ScanCheckpoint saved, long recentMillis) {
    return withWatermark(saved)
        .compose(checkpoint ->
            env.bus()
                .request(OriginContract.LIST_ORIGINS, new ListOrigins())
                .compose(pool ->
                    listUnits(
                        spec, pool.origins().stream().filter(OriginState::deviceFailing).toList()))
                .map(inventory -> {
                  var cutoff =
                      Objects.requireNonNull(checkpoint.watermark()).minusMillis(recentMillis);
                  var units =
                      inventory.units().stream()
                          .filter(unit ->
                              unit.history().verified() == null || unit.verified().isBefore(cutoff))
                          .sorted(Comparator.comparing(Candidate::verified))
                          .map(SmartScanPlanner::toUnit)
                          .toList();
                  return ScanStateMachine.startRanked(checkpoint, units);
                }));
  }

  private static ScanUnit toUnit(Candidate candidate) {
    return ScanUnit.onOrigin(candidate.originId(), candidate.history().unit());
  }

  private Future<ScanCheckpoint> withWatermark(ScanCheckpoint saved) {
    return saved.started()
        ? Future.succeededFuture(saved)
        : env.bus()
            .request(CatalogScanContract.GET_HORIZON, new GetHorizon())
            .map(horizon -> ScanCheckpoint.planned(saved.objectsTotal(), 0, horizon.at()));
  }

  private List<ScanUnit> sample(ScanSpec spec, ScanCheckpoint checkpoint, Inventory inventory) {
    var parameters = spec.parameters();
    var started = Objects.requireNonNull(checkpoint.watermark());
    int finished = checkpoint.lastUnit() == null ? 0 : ScanUnit.rankOf(checkpoint.lastUnit()) + 1;
    int size =
        (int) Math.ceil(Objects.requireNonNull(parameters.sampleRate()) * inventory.units().size());
    var nextIds = Set.copyOf(Objects.requireNonNullElse(checkpoint.nextUnits(), List.<String>of()));
    var selected = new ArrayList<ScanUnit>();
    var remaining = new ArrayList<Candidate>();
    for (var unit : inventory.units()) {
      if (nextIds.contains(toUnit(unit).id())) {
        selected.add(toUnit(unit));
      } else if (!checkpoint.started() || unit.verified().isBefore(started)) {
        remaining.add(unit);
      }
    }
    new SmartSampler(
            remaining,
            inventory.faulty(),
            !Boolean.FALSE.equals(parameters.favorUnscanned()),
            env.clock().instant())
        .select(Math.max(0, size - finished - selected.size()), env.random())
        .forEach(unit -> selected.add(toUnit(unit)));
    return selected;
  }

  /// Includes origins that are down, so that the scan reports their shards as unreachable.
  private Future<Inventory> listUnits(ScanSpec spec, List<OriginState> origins) {
    var inventory = new Inventory(new ArrayList<>(), new ArrayList<>());
    return env.bus()
        .request(CatalogScanContract.LIST_PARTITIONS, new ListPartitions())
        .compose(store ->
            SequentialFutures.forEach(
                origins,
                origin -> {
                  var names = new ArrayList<>(store.partitions());
                  return listPacks(origin.id())
                      .map(names::addAll)
                      .compose(_ -> addUnits(spec, origin, names, inventory));
                }))
        .map(inventory);
  }

  private Future<?> addUnits(
      ScanSpec spec, OriginState origin, List<String> names, Inventory inventory) {
    var originId = origin.id();
    return env.bus()
        .request(
            CatalogScanSelectionContract.GET_UNIT_HISTORY,
            new GetUnitHistory(originId, spec.coverageDepth(origin)))
        .onSuccess(response -> {
          var byName = new HashMap<String, UnitHistory>();
          for (var history : response.units()) {
            byName.put(history.unit(), history);
            if (history.faults() > 0) {
              inventory.faulty().add(new Candidate(originId, history));
            }
          }
          for (var name : names) {
            inventory
                .units()
                .add(
                    new Candidate(
                        originId, byName.getOrDefault(name, new UnitHistory(name, null, null, 0))));
          }
        });
  }

  private Future<List<String>> listPacks(String originId) {
    return PagingLoop.collect(
        after ->
            env.bus()
                .request(
                    CatalogPackContract.LIST_PACKS, new ListPacks(originId, after, PACKS_PER_PAGE)),
        PackPage::nextAfter,
        page -> page.packs().stream().map(PackRef::pack).toList());
  }
}
