package io.kintsugi.metadata.catalog.tree;

import static io.kintsugi.metadata.catalog.dispatch.FenceMode.CHECK_FENCE;
import static io.kintsugi.metadata.catalog.dispatch.FenceMode.IGNORE_FENCE;
import static io.kintsugi.metadata.catalog.dispatch.FenceMode.JOURNAL_ASYNC;
import static io.kintsugi.metadata.catalog.dispatch.FenceMode.JOURNAL_SYNC;

import io.kintsugi.contract.tree.CatalogDirectoryTimeContract;
import io.kintsugi.contract.tree.CatalogTreeContract;
import io.kintsugi.contract.tree.CatalogTreeObjectContract;
import io.kintsugi.contract.tree.CatalogTreeVerificationContract;
import io.kintsugi.contract.tree.CatalogUnfencedRemovalContract;
import io.kintsugi.contract.tree.CatalogWriteIntentContract;
import io.kintsugi.contract.tree.TreeMaintenanceContract.SourceProgress;
import io.kintsugi.metadata.catalog.db.CatalogDatabases;
import io.kintsugi.metadata.catalog.dispatch.CatalogDispatcher;
import io.vertx.core.Future;

/// Registers the methods for trees, their files and their write intents.
public final class CatalogTreeHandlers {
  private CatalogTreeHandlers() {}

  public static void register(CatalogDispatcher dispatcher, CatalogDatabases databases) {
    registerTrees(dispatcher, databases);
    registerWrites(dispatcher, databases);
    var removals = new UnfencedRemovalRepository(databases.general());
    dispatcher.handle(
        CatalogUnfencedRemovalContract.BEGIN_UNFENCED_REMOVAL, CHECK_FENCE, removals::begin);
    dispatcher.handle(
        CatalogUnfencedRemovalContract.END_UNFENCED_REMOVAL, IGNORE_FENCE, removals::end);
    dispatcher.handle(
        CatalogUnfencedRemovalContract.LIST_UNFENCED_REMOVALS, CHECK_FENCE, removals::list);
  }

  private static void registerTrees(CatalogDispatcher dispatcher, CatalogDatabases databases) {
    var trees = new TreeRepository(databases.general());
    dispatcher.handle(CatalogTreeContract.SAVE_TREE, JOURNAL_SYNC, trees::save);
    dispatcher.handle(
        CatalogTreeContract.DROP_TREE,
        JOURNAL_SYNC,
        request -> dispatcher.invalidateDocuments(request.name(), trees.drop(request)));
    dispatcher.handle(CatalogTreeContract.LOAD_TREES, CHECK_FENCE, trees::load);
    var files = new FileMetadataRepository(databases);
    dispatcher.handle(CatalogTreeContract.FIND_FILE_RECORDS, CHECK_FENCE, files::find);
    var changeLog = dispatcher.changeLog();
    dispatcher.handle(
        CatalogTreeContract.SAVE_FILE_RECORD,
        JOURNAL_ASYNC,
        request ->
            files
                .save(request)
                .compose(saved ->
                    saved.mismatch() == null
                        ? Future.succeededFuture(saved)
                        : changeLog.awaitJournal(saved)));
    dispatcher.handle(
        CatalogTreeVerificationContract.CONFIRM_CORRUPTION, JOURNAL_SYNC, files::confirmCorruption);
    dispatcher.handle(
        CatalogTreeVerificationContract.JOURNAL_FILE_RECORDS,
        JOURNAL_ASYNC,
        files::journalOlderRecords);
    dispatcher.handle(
        CatalogTreeContract.GET_BLOCK_CHECKSUMS, CHECK_FENCE, files::getBlockChecksums);
    var verifications = new TreeVerificationRepository(databases.general());
    // The hashes of a verification that is reported as complete must survive a rebuild.
    dispatcher.handle(
        CatalogTreeVerificationContract.SAVE_VERIFICATION,
        CHECK_FENCE,
        request ->
            verifications
                .save(request)
                .compose(saved ->
                    request.verification().sources().stream().allMatch(SourceProgress::ended)
                        ? changeLog.awaitJournal(saved)
                        : Future.succeededFuture(saved)));
    dispatcher.handle(
        CatalogTreeVerificationContract.LOAD_VERIFICATIONS, CHECK_FENCE, verifications::load);
    dispatcher.handle(
        CatalogTreeVerificationContract.LIST_CORRUPT_FILES,
        CHECK_FENCE,
        verifications::listCorrupt);
    dispatcher.handle(
        CatalogTreeVerificationContract.SAVE_EXPECTED_CHECKSUM,
        JOURNAL_ASYNC,
        files::saveExpectedChecksum);
    dispatcher.handle(CatalogTreeContract.GET_FILE_ROOT, IGNORE_FENCE, files::getRoot);
    dispatcher.handle(CatalogTreeContract.SAVE_FILE_ROOT, IGNORE_FENCE, files::saveRoot);
    var mounts = new MountPointRepository(databases.general());
    dispatcher.handle(CatalogTreeContract.RECORD_MOUNT_POINTS, JOURNAL_ASYNC, mounts::record);
    var directories = new DirectoryTimeRepository(databases.general());
    dispatcher.handle(
        CatalogDirectoryTimeContract.SAVE_SEEN_DIRECTORIES, JOURNAL_ASYNC, directories::save);
    dispatcher.handle(
        CatalogDirectoryTimeContract.GET_DIRECTORY_HISTORY, CHECK_FENCE, directories::getHistory);
  }

  private static void registerWrites(CatalogDispatcher dispatcher, CatalogDatabases databases) {
    var treeObjects = new TreeObjectRepository(databases);
    dispatcher.handle(CatalogTreeObjectContract.FIND_TREE_OBJECTS, CHECK_FENCE, treeObjects::find);
    dispatcher.handle(CatalogTreeObjectContract.SAVE_TREE_OBJECT, JOURNAL_SYNC, treeObjects::save);
    var intents = new WriteIntentRepository(databases.general());
    dispatcher.handle(CatalogWriteIntentContract.OPEN_WRITE_INTENT, CHECK_FENCE, intents::open);
    dispatcher.handle(CatalogWriteIntentContract.CLAIM_WRITE_INTENTS, CHECK_FENCE, intents::claim);
    dispatcher.handle(
        CatalogWriteIntentContract.RELEASE_WRITE_INTENTS, CHECK_FENCE, intents::release);
    dispatcher.handle(CatalogWriteIntentContract.LIST_WRITE_INTENTS, CHECK_FENCE, intents::list);
    dispatcher.handle(CatalogWriteIntentContract.UNDO_WRITE_INTENT, CHECK_FENCE, intents::undo);
    dispatcher.handle(
        CatalogWriteIntentContract.COMPLETE_WRITE_INTENT, JOURNAL_SYNC, intents::complete);
    dispatcher.handle(
        CatalogWriteIntentContract.RETAIN_WRITE_INTENT, JOURNAL_SYNC, intents::retain);
  }
}
