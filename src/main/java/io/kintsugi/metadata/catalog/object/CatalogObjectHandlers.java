package io.kintsugi.metadata.catalog.object;

import static io.kintsugi.metadata.catalog.dispatch.FenceMode.CHECK_FENCE;
import static io.kintsugi.metadata.catalog.dispatch.FenceMode.JOURNAL_ASYNC;
import static io.kintsugi.metadata.catalog.dispatch.FenceMode.JOURNAL_SYNC;

import io.kintsugi.common.throttle.TaskLimiter;
import io.kintsugi.contract.catalog.CatalogAttributeContract;
import io.kintsugi.contract.catalog.CatalogAttributeContract.UpdateVersionAttributes;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogGcContract;
import io.kintsugi.contract.catalog.CatalogMultipartContract;
import io.kintsugi.contract.catalog.CatalogMultipartContract.CreateUpload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.ReferencePart;
import io.kintsugi.contract.catalog.CatalogRetainedContract;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ShareResults;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ShareVersions;
import io.kintsugi.contract.importer.CatalogImportContract;
import io.kintsugi.contract.importer.KeptVersionContract;
import io.kintsugi.contract.importer.SiteBucketContract;
import io.kintsugi.contract.importer.SiteFeedContract;
import io.kintsugi.contract.maintenance.GcContract;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.metadata.catalog.changelog.SiteChangeQuery;
import io.kintsugi.metadata.catalog.db.CatalogDatabases;
import io.kintsugi.metadata.catalog.db.CatalogIntegrityMonitor;
import io.kintsugi.metadata.catalog.db.Logged;
import io.kintsugi.metadata.catalog.dispatch.CatalogDispatcher;
import io.kintsugi.metadata.catalog.quota.GarbageQuota;
import io.vertx.core.Future;
import io.vertx.sqlclient.SqlConnection;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;

/// Registers the methods for write sessions, objects and multipart uploads.
public final class CatalogObjectHandlers {

  /// Half of the general pool. An upload holds no turn of its tenant, so a flood of tiny parts
  /// would otherwise fill the pool's queue.
  private static final int CONCURRENT_PART_COMMITS = 4;

  private CatalogObjectHandlers() {}

  public static void register(
      CatalogDispatcher dispatcher,
      CatalogDatabases databases,
      CatalogIntegrityMonitor integrity,
      RetentionCap cap,
      long leaseMillis) {
    registerWrites(dispatcher, databases, cap, leaseMillis);
    registerObjects(dispatcher, databases, integrity, cap);
    registerUploads(dispatcher, databases, cap);
    var imported = new ImportedVersionRepository(databases.general(), dispatcher.env());
    dispatcher.handle(CatalogImportContract.LIST_KEYS, CHECK_FENCE, imported::listKeys);
    dispatcher.handle(CatalogImportContract.GET_KEY_HISTORIES, CHECK_FENCE, imported::getHistories);
    dispatcher.handle(CatalogImportContract.FIND_CONTENT, CHECK_FENCE, imported::findContent);
    dispatcher.handle(CatalogImportContract.CHECK_COPIES, CHECK_FENCE, imported::checkCopies);
    dispatcher.handle(
        CatalogImportContract.IMPORT_DELETE_MARKER, JOURNAL_SYNC, imported::addMarker);
    var histories = new SiteHistoryQuery(databases.general(), dispatcher.env());
    dispatcher.handle(SiteFeedContract.READ_SITE_HISTORIES, CHECK_FENCE, histories::read);
    var logReads = new TaskLimiter(1);
    dispatcher.handle(
        SiteFeedContract.READ_SITE_CHANGES,
        CHECK_FENCE,
        request -> logReads.run(() -> SiteChangeQuery.read(databases.general(), request)));
    dispatcher.handle(
        CatalogRetainedContract.MAKE_UNDOABLE,
        JOURNAL_SYNC,
        request -> UndoableVersions.markOne(databases.general(), request));
    var kept = new KeptVersionRepository(databases.general(), dispatcher.env());
    dispatcher.handle(KeptVersionContract.KEEP_VERSION, JOURNAL_SYNC, kept::keep);
    dispatcher.handle(KeptVersionContract.LIST_KEPT, CHECK_FENCE, kept::list);
    dispatcher.handle(
        KeptVersionContract.DISCARD_KEPT,
        JOURNAL_SYNC,
        request -> kept.requireBucket(request.bucket()).compose(_ -> kept.discard(request)));
    var overwritten = new OverwrittenChangeRepository(databases.general());
    dispatcher.handle(KeptVersionContract.LIST_OVERWRITTEN, CHECK_FENCE, overwritten::list);
    dispatcher.handle(
        KeptVersionContract.DISCARD_OVERWRITTEN,
        JOURNAL_SYNC,
        request -> kept.requireBucket(request.bucket()).compose(_ -> overwritten.discard(request)));
  }

  private static void registerWrites(
      CatalogDispatcher dispatcher,
      CatalogDatabases databases,
      RetentionCap cap,
      long leaseMillis) {
    var env = dispatcher.env();
    // Commits share a queue with session renewal and closing, which their overlapping shared row
    // locks would otherwise starve.
    var commitQueue = new KeyedSerialExecutor();
    var sessions =
        new WriteSessionRepository(
            databases.commits(), commitQueue, env, leaseMillis, databases.owned());
    dispatcher.handle(CatalogContract.OPEN_SESSION, CHECK_FENCE, sessions::open);
    dispatcher.handle(CatalogContract.RENEW_SESSION, CHECK_FENCE, sessions::renew);
    dispatcher.handle(CatalogContract.CLOSE_SESSION, CHECK_FENCE, sessions::close);
    dispatcher.handle(
        CatalogGcContract.DISCARD_SHARDS,
        JOURNAL_ASYNC,
        request -> sessions.discard(request).onSuccess(_ -> announceGarbage(dispatcher)));
    dispatcher.handle(
        CatalogContract.CHECK_QUOTA,
        CHECK_FENCE,
        new QuotaCheckQuery(databases.lookups(), env, dispatcher.metadataRate())::check);
    dispatcher.handle(
        CatalogContract.CHARGE_GARBAGE,
        CHECK_FENCE,
        request -> GarbageQuota.addFailedWrite(databases.general(), request));
    var commits = new CommitBatcher(databases.commits(), commitQueue, env, cap);
    dispatcher.handle(
        CatalogContract.COMMIT_OBJECT,
        JOURNAL_ASYNC,
        request -> commits.commit(request).recover(dispatcher.changeLog()::failAfterJournal));
  }

  private static void registerObjects(
      CatalogDispatcher dispatcher,
      CatalogDatabases databases,
      CatalogIntegrityMonitor integrity,
      RetentionCap retentionCap) {
    var db = databases.lookups();
    var objects = new ObjectRepository(db);
    dispatcher.handle(
        CatalogContract.FIND_OBJECT,
        CHECK_FENCE,
        request -> objects.find(request).recover(integrity::onLookupFailed));
    dispatcher.handle(
        CatalogContract.HEAD_OBJECT,
        CHECK_FENCE,
        request -> objects.head(request).recover(integrity::onLookupFailed));
    var deleter = new ObjectDeleter(databases.general(), dispatcher.env());
    dispatcher.handleLogged(CatalogContract.DELETE_OBJECTS, deleter::delete);
    Function<ShareVersions, Future<Logged<ShareResults>>> share =
        request -> {
          Function<SqlConnection, Future<Logged<ShareResults>>> transaction =
              tx -> new ShareTransaction(request, dispatcher.env(), retentionCap).runLogged(tx);
          return databases
              .general()
              .withPlansFor(request.versions().size())
              .inTransactionAtMostOnce(transaction)
              .onSuccess(_ -> CrashPoint.SHARE_COMMITTED.hit());
        };
    dispatcher.handleLogged(
        CatalogRetainedContract.SHARE_VERSIONS,
        dispatcher.metadataRate().byBucket(ShareVersions::bucket, share));
    var listing = new ObjectListQuery(databases.general());
    dispatcher.handle(CatalogContract.LIST_OBJECTS, CHECK_FENCE, listing::list);
    var versions = new VersionListQuery(databases.general());
    dispatcher.handle(CatalogContract.LIST_VERSIONS, CHECK_FENCE, versions::list);
    var updater =
        new VersionAttributeUpdater(
            databases.general().withGenericPlans(), dispatcher.env(), retentionCap);
    dispatcher.handleLogged(
        CatalogAttributeContract.UPDATE_VERSION_ATTRIBUTES,
        dispatcher
            .metadataRate()
            .byBucket(
                UpdateVersionAttributes::bucket,
                request -> updater.update(request, /* byReplication= */ false)));
    dispatcher.handleLogged(
        SiteBucketContract.UPDATE_REPLICA_ATTRIBUTES,
        request -> updater.update(request, /* byReplication= */ true));
    dispatcher.handleLogged(
        SiteBucketContract.DELETE_REPLICA_OBJECTS,
        new ObjectDeleter(databases.general(), dispatcher.env(), ObjectDeleter.Requester.PRIMARY)
            ::delete);
  }

  private static void registerUploads(
      CatalogDispatcher dispatcher, CatalogDatabases databases, RetentionCap retentionCap) {
    var uploads = new MultipartUploadRepository(databases, dispatcher.env(), retentionCap);
    var lostRows = dispatcher.lostRows();
    dispatcher.handle(
        CatalogMultipartContract.FIND_UPLOAD,
        CHECK_FENCE,
        request -> lostRows.checkUpload(request.uploadId(), uploads.find(request)));
    dispatcher.handle(
        CatalogMultipartContract.LOCATE_STAGED_UPLOAD,
        CHECK_FENCE,
        request -> lostRows.checkUpload(request.uploadId(), uploads.locateStaged(request)));
    dispatcher.handle(
        CatalogMultipartContract.RECORD_ORIGINAL, JOURNAL_SYNC, uploads::recordOriginal);
    dispatcher.handle(
        CatalogMultipartContract.LIST_PARTS,
        CHECK_FENCE,
        request ->
            lostRows
                .checkUpload(request.uploadId(), uploads.listParts(request))
                .compose(page -> lostRows.requireAllParts(request, page)));
    dispatcher.handle(
        CatalogMultipartContract.LIST_PART_CHECKSUMS,
        CHECK_FENCE,
        request ->
            uploads
                .listPartChecksums(request)
                .compose(page -> lostRows.requireCompletedUpload(request.versionId()).map(page)));
    dispatcher.handle(
        CatalogMultipartContract.LIST_UPLOADS,
        CHECK_FENCE,
        request ->
            uploads
                .list(request, false)
                .compose(page -> lostRows.requireAllUploads(request, page)));
    dispatcher.handle(
        SiteBucketContract.LIST_REPLICA_UPLOADS, CHECK_FENCE, page -> uploads.list(page, true));
    // Shard footers alone are not enough to recover a part, and the wait is short relative to its
    // upload.
    var partQueues = new KeyedSerialExecutor();
    var partCount = new AtomicInteger();
    dispatcher.handleLogged(
        CatalogMultipartContract.COMMIT_PART,
        part -> {
          int queue = Math.floorMod(partCount.getAndIncrement(), CONCURRENT_PART_COMMITS);
          return lostRows.checkUpload(
              part.uploadId(),
              partQueues.submit(Integer.toString(queue), () -> uploads.commitPart(part)));
        });
    var references = new PartReferenceRepository(databases.general());
    dispatcher.handleLogged(
        CatalogMultipartContract.REFERENCE_PART,
        dispatcher
            .metadataRate()
            .byBucket(
                (ReferencePart part) -> part.upload().bucket(),
                part -> lostRows.checkUpload(part.upload().uploadId(), references.commit(part))));
    dispatcher.handle(
        CatalogMultipartContract.FIND_PART_DIGESTS, CHECK_FENCE, references::findDigests);
    dispatcher.handle(CatalogMultipartContract.LIST_PART_REFERENCES, CHECK_FENCE, references::list);
    dispatcher.handleLogged(
        CatalogMultipartContract.CREATE_UPLOAD,
        dispatcher.metadataRate().byBucket(CreateUpload::bucket, uploads::create));
    var completer = new MultipartCompleter(databases.general(), dispatcher.env(), retentionCap);
    dispatcher.handleLogged(
        CatalogMultipartContract.COMPLETE_UPLOAD,
        request -> lostRows.checkUpload(request.uploadId(), completer.complete(request)));
    dispatcher.handle(
        CatalogMultipartContract.ABORT_UPLOAD,
        JOURNAL_SYNC,
        request ->
            lostRows
                .checkUpload(request.uploadId(), uploads.abort(request))
                .onSuccess(_ -> announceGarbage(dispatcher)));
  }

  private static void announceGarbage(CatalogDispatcher dispatcher) {
    dispatcher.env().bus().publish(GcContract.GARBAGE_DUE, new GcContract.GarbageDue());
  }
}
