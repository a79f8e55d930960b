package io.kintsugi.metadata.catalog.recovery;

import static io.kintsugi.metadata.catalog.dispatch.FenceMode.CHECK_FENCE;
import static io.kintsugi.metadata.catalog.dispatch.FenceMode.IGNORE_FENCE;

import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.metadata.catalog.changelog.ChangeLogTrimmer;
import io.kintsugi.metadata.catalog.db.CatalogDatabases;
import io.kintsugi.metadata.catalog.db.CatalogIntegrityMonitor;
import io.kintsugi.metadata.catalog.dispatch.CatalogDispatcher;
import io.kintsugi.metadata.catalog.notification.EventCollector;
import io.vertx.core.Future;

/// Registers the methods that the journal uses to copy, fence and rebuild the catalog.
public final class CatalogRecoveryHandlers {
  private CatalogRecoveryHandlers() {}

  public static void register(
      CatalogDispatcher dispatcher,
      CatalogDatabases databases,
      CatalogIntegrityMonitor integrity,
      EventCollector events) {
    dispatcher.handle(
        CatalogJournalContract.GET_JOURNAL_STATE, IGNORE_FENCE, dispatcher.changeLog()::getState);
    dispatcher.handle(
        CatalogJournalContract.READ_CHANGES, IGNORE_FENCE, dispatcher.changeLog()::read);
    dispatcher.handle(CatalogJournalContract.SET_FENCE, IGNORE_FENCE, dispatcher.fence()::set);
    dispatcher.handle(
        CatalogJournalContract.CHECK_FENCE, CHECK_FENCE, dispatcher.changeLog()::checkFence);
    dispatcher.handle(
        CatalogJournalContract.AWAIT_JOURNAL,
        CHECK_FENCE,
        dispatcher.changeLog()::awaitJournalIfAny);
    var snapshots =
        new SnapshotRepository(databases.general(), dispatcher.env(), dispatcher.fence());
    dispatcher.handle(CatalogJournalContract.CREATE_SNAPSHOT, CHECK_FENCE, snapshots::create);
    // Checked after the last row, because a snapshot that lacks rows would replace the good
    // journal.
    dispatcher.handle(
        CatalogJournalContract.READ_SNAPSHOT,
        CHECK_FENCE,
        request ->
            snapshots
                .read(request)
                .compose(page ->
                    page.nextAfter() != null
                        ? Future.succeededFuture(page)
                        : integrity
                            .requireIntact()
                            .map(_ -> {
                              dispatcher.fence().requireUnfenced();
                              return page;
                            })));
    var trimmer = new ChangeLogTrimmer(databases.counts());
    dispatcher.handle(
        CatalogJournalContract.TRUNCATE_CHANGES,
        CHECK_FENCE,
        request ->
            events.collect().compose(_ -> trimmer.truncate(request)).map(new EmptyResponse()));
    // Uses the pool for long queries, because finishing a rebuild reads every shard location.
    var rebuild =
        new CatalogRebuildRepository(
            databases.counts(), dispatcher.fence(), dispatcher.changeLog());
    dispatcher.handle(
        CatalogJournalContract.BEGIN_REBUILD,
        IGNORE_FENCE,
        request -> {
          dispatcher.fence().requireFenced();
          snapshots.abandonSnapshot("the catalog is being rebuilt");
          return rebuild.begin(request);
        });
    dispatcher.handle(CatalogJournalContract.LOAD_SNAPSHOT, IGNORE_FENCE, snapshots::load);
    dispatcher.handle(CatalogJournalContract.REPLAY_CHANGES, IGNORE_FENCE, rebuild::replay);
    dispatcher.handle(CatalogJournalContract.RESTORE_TABLES, IGNORE_FENCE, rebuild::restoreTables);
    dispatcher.handle(
        CatalogJournalContract.FIND_UNKNOWN_WRITES, IGNORE_FENCE, rebuild::findUnknownWrites);
    dispatcher.handle(
        CatalogJournalContract.FIND_UNKNOWN_VERSIONS, IGNORE_FENCE, rebuild::findUnknownVersions);
    dispatcher.handle(
        CatalogJournalContract.FIND_PACKS_WITH_GAPS, IGNORE_FENCE, rebuild::findPacksWithGaps);
    dispatcher.handle(
        CatalogJournalContract.COUNT_UNREADABLE, IGNORE_FENCE, rebuild::countUnreadable);
    dispatcher.handle(CatalogJournalContract.IMPORT_VERSION, IGNORE_FENCE, rebuild::importVersion);
    dispatcher.handle(CatalogJournalContract.FINISH_REBUILD, IGNORE_FENCE, rebuild::finish);
  }
}
