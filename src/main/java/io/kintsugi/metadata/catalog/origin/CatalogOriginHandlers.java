package io.kintsugi.metadata.catalog.origin;

import static io.kintsugi.metadata.catalog.dispatch.FenceMode.CHECK_FENCE;
import static io.kintsugi.metadata.catalog.dispatch.FenceMode.IGNORE_FENCE;
import static io.kintsugi.metadata.catalog.dispatch.FenceMode.JOURNAL_ASYNC;
import static io.kintsugi.metadata.catalog.dispatch.FenceMode.JOURNAL_SYNC;
import static io.kintsugi.metadata.catalog.dispatch.FenceMode.JOURNAL_SYNC_ONE_NODE;

import io.kintsugi.contract.catalog.CatalogDirectoryContract;
import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogTrafficContract;
import io.kintsugi.contract.catalog.CatalogWorkloadContract;
import io.kintsugi.contract.origin.CatalogOutageContract;
import io.kintsugi.contract.origin.CatalogRegistryContract;
import io.kintsugi.metadata.catalog.counter.CounterUpdater;
import io.kintsugi.metadata.catalog.db.CatalogDatabases;
import io.kintsugi.metadata.catalog.dispatch.CatalogDispatcher;
import java.time.Duration;

/// Registers the methods for origins: identity, owners, definitions, drains and outages.
public final class CatalogOriginHandlers {
  /// The rate of repairs is sampled less often than the counters are updated.
  private static final int COUNTS_PER_SAMPLE = 5;

  private CatalogOriginHandlers() {}

  public static void register(
      CatalogDispatcher dispatcher,
      CatalogDatabases databases,
      OriginRepository origins,
      CounterUpdater counters,
      Duration counterPause) {
    var usage = new OriginUsageQuery(dispatcher.env(), counters);
    registerIdentities(dispatcher, databases, origins, usage);
    registerRegistry(dispatcher, databases, usage);
    registerOutages(dispatcher, databases, counters);
    dispatcher.handle(
        CatalogRegistryContract.COUNT_DEPENDENT_DATA,
        CHECK_FENCE,
        request -> DependentDataQuery.count(counters, request));
    var traffic = new OriginTrafficRepository(databases.general());
    dispatcher.handle(CatalogTrafficContract.LOAD_TRAFFIC, CHECK_FENCE, traffic::load);
    dispatcher.handle(CatalogTrafficContract.SAVE_TRAFFIC, CHECK_FENCE, traffic::save);
    dispatcher.handle(CatalogTrafficContract.SAVE_TAGS, CHECK_FENCE, traffic::saveTags);
    dispatcher.handle(CatalogTrafficContract.COMPARE_TAGS, CHECK_FENCE, traffic::compareTags);
    var rates = new MeasuredRateRepository(databases.general());
    rates.startSampling(
        dispatcher.env(),
        counterPause.multipliedBy(COUNTS_PER_SAMPLE),
        () -> dispatcher.fence().state().isUnfenced());
    dispatcher.handle(
        CatalogWorkloadContract.ADD_MEASUREMENT, CHECK_FENCE, sample -> rates.add(sample, null));
    var workload = new PoolWorkloadQuery(dispatcher.env(), counters);
    dispatcher.handle(CatalogWorkloadContract.GET_WORKLOAD, CHECK_FENCE, _ -> workload.get());
  }

  private static void registerIdentities(
      CatalogDispatcher dispatcher,
      CatalogDatabases databases,
      OriginRepository origins,
      OriginUsageQuery usage) {
    dispatcher.handle(CatalogOriginContract.GET_CLUSTER, IGNORE_FENCE, origins::getCluster);
    dispatcher.handle(CatalogOriginContract.LIST_ORIGIN_ROWS, IGNORE_FENCE, origins::list);
    // Cannot wait for the journal, which needs an origin to exist first. Origin markers hold the
    // same information.
    dispatcher.handle(CatalogOriginContract.SAVE_ORIGIN_ROW, JOURNAL_ASYNC, origins::save);
    // Heartbeats use the lookup pool, so that slow background queries cannot delay them.
    var owners = new OriginOwnerRepository(databases.lookups());
    dispatcher.handle(CatalogDirectoryContract.LIST_ORIGIN_OWNERS, IGNORE_FENCE, owners::list);
    dispatcher.handle(CatalogDirectoryContract.CLAIM_ORIGINS, IGNORE_FENCE, owners::claim);
    // A rebuild discards a move that was made under the fence; the node then repeats it.
    var moves = new DiskMoveRepository(databases.general());
    dispatcher.handle(CatalogDirectoryContract.LIST_DISK_MOVES, IGNORE_FENCE, moves::list);
    dispatcher.handle(CatalogDirectoryContract.MOVE_DISK, IGNORE_FENCE, moves::move);
    dispatcher.handle(CatalogDirectoryContract.REINSTATE_DISK, JOURNAL_ASYNC, origins::reinstate);
    dispatcher.handle(
        CatalogDirectoryContract.LIST_UNCONFIGURED_ORIGINS,
        IGNORE_FENCE,
        new UnconfiguredOriginQuery(databases.general(), usage)::list);
  }

  private static void registerRegistry(
      CatalogDispatcher dispatcher, CatalogDatabases databases, OriginUsageQuery usage) {
    var definitions = new OriginDefinitionRepository(databases.general(), usage);
    dispatcher.handle(CatalogRegistryContract.LIST_DEFINITIONS, IGNORE_FENCE, definitions::list);
    var recorded = new RecordedOriginRepository(databases.general());
    dispatcher.handle(CatalogRegistryContract.LIST_RECORDED_ORIGINS, IGNORE_FENCE, recorded::list);
    dispatcher.handle(CatalogRegistryContract.RECORD_ORIGINS, JOURNAL_ASYNC, recorded::record);
    // Cannot wait for the journal, because this may define the first origin.
    dispatcher.handle(CatalogRegistryContract.SAVE_DEFINITION, JOURNAL_ASYNC, definitions::save);
    dispatcher.handle(
        CatalogRegistryContract.SAVE_DEFINITIONS, JOURNAL_ASYNC, definitions::saveAll);
    dispatcher.handle(
        CatalogRegistryContract.DROP_ORIGIN, JOURNAL_SYNC_ONE_NODE, definitions::drop);
    var healthOverrides = new HealthOverrideRepository(databases.general());
    dispatcher.handle(
        CatalogRegistryContract.GET_HEALTH_OVERRIDE, IGNORE_FENCE, healthOverrides::get);
    dispatcher.handle(
        CatalogRegistryContract.SAVE_HEALTH_OVERRIDE, IGNORE_FENCE, healthOverrides::save);
    var drains = new DrainRepository(databases.general(), usage);
    dispatcher.handle(CatalogRegistryContract.SAVE_DRAIN, JOURNAL_ASYNC, drains::save);
    dispatcher.handle(CatalogRegistryContract.ENQUEUE_MOVES, CHECK_FENCE, drains::enqueueMoves);
    dispatcher.handle(CatalogRegistryContract.LIST_DRAINS, IGNORE_FENCE, drains::list);
    dispatcher.handle(CatalogRegistryContract.COUNT_USAGE, CHECK_FENCE, _ -> usage.countUsage());
  }

  private static void registerOutages(
      CatalogDispatcher dispatcher, CatalogDatabases databases, CounterUpdater counters) {
    var outages = new OriginOutageRepository(databases.general());
    dispatcher.handle(CatalogOutageContract.LIST_OUTAGES, CHECK_FENCE, outages::list);
    dispatcher.handle(CatalogOutageContract.RECORD_OUTAGES, CHECK_FENCE, outages::record);
    dispatcher.handle(CatalogOutageContract.MARK_LOST, JOURNAL_SYNC, outages::markLost);
    dispatcher.handle(
        CatalogOutageContract.FIND_NEEDED_ORIGINS,
        CHECK_FENCE,
        request -> OriginOutageRepository.findNeeded(counters, request));
  }
}
