package io.kintsugi.metadata.catalog.heal;

import static io.kintsugi.metadata.catalog.dispatch.FenceMode.CHECK_FENCE;
import static io.kintsugi.metadata.catalog.dispatch.FenceMode.IGNORE_FENCE;
import static io.kintsugi.metadata.catalog.dispatch.FenceMode.JOURNAL_ASYNC;

import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogRepairHistoryContract;
import io.kintsugi.contract.catalog.CatalogRestripeContract;
import io.kintsugi.contract.origin.CatalogOutageContract;
import io.kintsugi.contract.origin.CatalogRegistryContract;
import io.kintsugi.metadata.catalog.counter.CounterUpdater;
import io.kintsugi.metadata.catalog.db.CatalogDatabases;
import io.kintsugi.metadata.catalog.dispatch.CatalogDispatcher;
import io.kintsugi.metadata.catalog.scan.UnitHistoryRepository;
import io.vertx.core.Future;

/// Registers the methods of the heal queue and of the planners that fill it.
public final class CatalogHealHandlers {
  /// A report of this many shards comes from a scan, and more are likely to follow.
  private static final int MASS_DAMAGE = 100;

  private CatalogHealHandlers() {}

  public static void register(
      CatalogDispatcher dispatcher, CatalogDatabases databases, CounterUpdater counters) {
    registerQueue(dispatcher, databases, counters);
    registerPlanning(dispatcher, databases, counters);
  }

  private static void registerQueue(
      CatalogDispatcher dispatcher, CatalogDatabases databases, CounterUpdater counters) {
    dispatcher.handle(
        CatalogRepairHistoryContract.GET_SEGMENT_HISTORY,
        CHECK_FENCE,
        request -> RepairHistoryQuery.segmentHistory(databases.general(), request));
    dispatcher.handle(
        CatalogRepairHistoryContract.GET_HEAL_BACKLOG,
        CHECK_FENCE,
        _ -> RepairHistoryQuery.backlog(databases.counts()));
    var reports = new DamageReportRepository(databases.general());
    var history = new UnitHistoryRepository(databases.general().withAsyncCommit());
    dispatcher.handle(
        CatalogHealContract.REPORT_DAMAGE,
        CHECK_FENCE,
        request ->
            reports
                .report(request)
                .compose(reported -> history.recordFaults(request).map(reported))
                .compose(reported ->
                    request.damages().size() < MASS_DAMAGE
                        ? Future.succeededFuture(reported)
                        : counters.keepPace(reported)));
    dispatcher.handle(CatalogHealContract.REMAP_PRIORITIES, CHECK_FENCE, reports::remapPriorities);
    dispatcher.handle(
        CatalogHealContract.CREATE_HEAL_REQUEST,
        CHECK_FENCE,
        new HealRequestCreator(databases.general())::create);
    var requests = new HealRequestRepository(databases.general());
    dispatcher.handle(CatalogHealContract.FIND_HEAL_REQUEST, IGNORE_FENCE, requests::find);
    dispatcher.handle(CatalogHealContract.LIST_HEAL_REQUESTS, IGNORE_FENCE, requests::list);
    dispatcher.handle(CatalogHealContract.CANCEL_HEAL_REQUEST, CHECK_FENCE, requests::cancel);
    var claims = new HealClaimRepository(databases.general().withAsyncCommit());
    dispatcher.handle(CatalogHealContract.CLAIM_HEALS, CHECK_FENCE, claims::claim);
    dispatcher.handle(CatalogHealContract.RENEW_HEAL, CHECK_FENCE, claims::renew);
    dispatcher.handle(CatalogHealContract.RESET_HEAL_BACKOFF, CHECK_FENCE, claims::resetBackoff);
    dispatcher.handle(CatalogHealContract.LIST_HEAL_TASKS, IGNORE_FENCE, claims::listTasks);
    dispatcher.handle(
        CatalogHealContract.GET_HEAL_QUEUE,
        IGNORE_FENCE,
        new HealClaimRepository(databases.counts())::getQueueStats);
    dispatcher.handle(
        CatalogHealContract.MOVE_SHARDS,
        JOURNAL_ASYNC,
        new ShardLocationUpdater(databases.general().withGenericPlans())::move);
    dispatcher.handle(
        CatalogHealContract.COMPLETE_HEALS,
        JOURNAL_ASYNC,
        new HealBatchTransaction(databases.general())::complete);
    dispatcher.handle(
        CatalogHealContract.COMPLETE_HEAL,
        CHECK_FENCE,
        new HealTaskCompleter(databases.general().withAsyncCommit().withGenericPlans())::complete);
  }

  private static void registerPlanning(
      CatalogDispatcher dispatcher, CatalogDatabases databases, CounterUpdater counters) {
    var backfills =
        new BackfillEnqueuer(databases.general(), new DamageReportRepository(databases.general()));
    dispatcher.handle(
        CatalogOutageContract.ENQUEUE_BACKFILLS,
        CHECK_FENCE,
        request -> backfills.enqueueBackfills(request).compose(counters::keepPace));
    dispatcher.handle(CatalogOutageContract.ENQUEUE_TRIMS, CHECK_FENCE, backfills::enqueueTrims);
    dispatcher.handle(
        CatalogRegistryContract.ENQUEUE_REMOVED_SHARDS,
        CHECK_FENCE,
        request -> backfills.enqueueRemovedShards(request).compose(counters::keepPace));
    dispatcher.handle(
        CatalogOutageContract.TRIM_SHARDS,
        JOURNAL_ASYNC,
        new ExcessReplicaRepository(databases.general())::trim);
    var restripes = new RestripeRepository(databases.general());
    dispatcher.handle(CatalogRestripeContract.ENQUEUE_RESTRIPES, CHECK_FENCE, restripes::enqueue);
    dispatcher.handle(
        CatalogRestripeContract.ENQUEUE_TRANSITIONS,
        CHECK_FENCE,
        new PendingTransitionRepository(databases.general().withAsyncCommit())::enqueue);
    dispatcher.handle(CatalogRestripeContract.SWAP_SEGMENT, JOURNAL_ASYNC, restripes::swap);
    dispatcher.handle(
        CatalogRegistryContract.FIND_DRAIN_OBSTACLES,
        CHECK_FENCE,
        new DrainObstacleQuery(databases.counts())::find);
  }
}
