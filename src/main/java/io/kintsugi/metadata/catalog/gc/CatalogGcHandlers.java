package io.kintsugi.metadata.catalog.gc;

import static io.kintsugi.metadata.catalog.dispatch.FenceMode.CHECK_FENCE;
import static io.kintsugi.metadata.catalog.dispatch.FenceMode.IGNORE_FENCE;
import static io.kintsugi.metadata.catalog.dispatch.FenceMode.JOURNAL_ASYNC;
import static io.kintsugi.metadata.catalog.dispatch.FenceMode.JOURNAL_SYNC;

import io.kintsugi.contract.catalog.CatalogGcContract;
import io.kintsugi.contract.catalog.CatalogRetainedContract;
import io.kintsugi.contract.catalog.CatalogScanContract;
import io.kintsugi.contract.retention.RetentionContract;
import io.kintsugi.metadata.catalog.db.CatalogDatabases;
import io.kintsugi.metadata.catalog.db.CatalogIntegrityMonitor;
import io.kintsugi.metadata.catalog.dispatch.CatalogDispatcher;
import io.kintsugi.metadata.catalog.object.LostCommitRepository;
import io.kintsugi.metadata.catalog.object.RetainedVersionPurger;
import io.vertx.core.Future;
import java.util.function.Function;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/// Registers the methods for garbage collection, orphans and safe mode.
public final class CatalogGcHandlers {

  private CatalogGcHandlers() {}

  public static void register(
      CatalogDispatcher dispatcher,
      CatalogDatabases databases,
      CatalogIntegrityMonitor integrity,
      LongSupplier graceMillis,
      LongSupplier orphanGraceMillis,
      boolean journalEnabled) {
    var garbage = new GarbageShardRepository(databases.general(), graceMillis, orphanGraceMillis);
    // Only the journal searches for lost commits.
    Function<@Nullable String, Future<?>> searched =
        originId ->
            journalEnabled
                ? LostCommitRepository.requireSearched(databases.general(), originId)
                : Future.succeededFuture();
    var purger = new RetainedVersionPurger(databases.general(), dispatcher.env());
    dispatcher.handle(CatalogRetainedContract.PURGE_RETAINED, JOURNAL_SYNC, purger::purge);
    dispatcher.handle(
        CatalogGcContract.RETIRE_SEGMENTS,
        CHECK_FENCE,
        // A failed purge is logged, and must not hold up other garbage.
        request ->
            searched
                .apply(null)
                .compose(_ -> purger.purgeDue().otherwise(false))
                .compose(more -> garbage.retire(request, more)));
    // Downloads continue while the catalog is fenced.
    dispatcher.handle(
        CatalogGcContract.HOLD_DATA,
        IGNORE_FENCE,
        request -> ReadHoldRepository.update(databases.general(), request));
    // Data may be removed from an origin only after its deletion has been journaled.
    dispatcher.handle(CatalogGcContract.LIST_GARBAGE_SHARDS, JOURNAL_SYNC, garbage::list);
    dispatcher.handle(CatalogGcContract.CONFIRM_DELETED, CHECK_FENCE, garbage::confirmDeleted);
    var orphans =
        new OrphanLifecycleRepository(databases.general(), orphanGraceMillis, journalEnabled);
    dispatcher.handle(CatalogGcContract.RECORD_PACKS, CHECK_FENCE, orphans::recordPacks);
    dispatcher.handle(CatalogGcContract.RECORD_QUARANTINE, CHECK_FENCE, orphans::recordQuarantine);
    // The shards of rows that a damaged database has lost look like orphans.
    dispatcher.handle(
        CatalogGcContract.CLASSIFY_ORPHANS,
        JOURNAL_SYNC,
        request ->
            searched
                .apply(request.originId())
                .compose(_ -> orphans.classify(request))
                .compose(page ->
                    page.quarantine().isEmpty() && page.remove().isEmpty()
                        ? Future.succeededFuture(page)
                        : integrity.requireRecentlyIntact().map(page))
                .compose(page ->
                    page.remove().isEmpty()
                        ? Future.succeededFuture(page)
                        : integrity
                            .findIntactHorizon()
                            .compose(horizon -> orphans.limitRemovals(request, page, horizon))));
    dispatcher.handle(CatalogGcContract.RECORD_ORPHAN_RESULTS, CHECK_FENCE, orphans::recordResults);
    var compaction = new PackCompactionRepository(databases.general(), graceMillis);
    dispatcher.handle(
        CatalogGcContract.FIND_SPARSE_PACKS,
        CHECK_FENCE,
        request -> searched.apply(request.originId()).compose(_ -> compaction.findSparse(request)));
    dispatcher.handle(CatalogGcContract.MOVE_RECORDS, JOURNAL_ASYNC, compaction::move);
    var safeMode = new SafeModeRepository(databases.general(), graceMillis, orphanGraceMillis);
    dispatcher.handle(
        CatalogGcContract.GET_GARBAGE_STATS,
        CHECK_FENCE,
        new SafeModeRepository(databases.counts(), graceMillis, orphanGraceMillis)
            ::getGarbageStats);
    dispatcher.handle(
        CatalogGcContract.RECORD_VERIFY_STATS, CHECK_FENCE, safeMode::recordVerifyStats);
    dispatcher.handle(CatalogGcContract.GET_VERIFY_STATS, CHECK_FENCE, safeMode::getVerifyStats);
    dispatcher.handle(CatalogGcContract.SET_SAFE_MODE, JOURNAL_ASYNC, safeMode::setSafeMode);
    dispatcher.handle(
        CatalogScanContract.RECORD_ORPHAN_CANDIDATES,
        CHECK_FENCE,
        new OrphanCandidateRepository(databases.general(), orphanGraceMillis)::record);
    dispatcher.handle(
        RetentionContract.COUNT_EXPIRED_TASKS,
        CHECK_FENCE,
        request -> TaskHistoryPurger.count(databases.counts(), request.ageMillis()));
  }
}
