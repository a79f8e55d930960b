package io.kintsugi.metadata.catalog.bucket;

import static io.kintsugi.metadata.catalog.dispatch.FenceMode.CHECK_FENCE;
import static io.kintsugi.metadata.catalog.dispatch.FenceMode.IGNORE_FENCE;
import static io.kintsugi.metadata.catalog.dispatch.FenceMode.JOURNAL_SYNC;

import io.kintsugi.common.authorization.BucketAcl;
import io.kintsugi.common.authorization.PublicAccessBlock;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.catalog.CatalogAttributeContract;
import io.kintsugi.contract.catalog.CatalogAttributeContract.StoredBucketDocuments;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.Bucket;
import io.kintsugi.contract.catalog.CatalogContract.CreateBucket;
import io.kintsugi.contract.catalog.CatalogContract.UpdateBucket;
import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.PrefixUsageContract;
import io.kintsugi.contract.importer.SiteBucketContract;
import io.kintsugi.metadata.catalog.counter.CounterUpdater;
import io.kintsugi.metadata.catalog.counter.VerifiedShareQuery;
import io.kintsugi.metadata.catalog.db.CatalogDatabases;
import io.kintsugi.metadata.catalog.dispatch.CatalogDispatcher;
import io.kintsugi.metadata.catalog.object.RetentionCap;
import java.util.HashMap;

/// Registers the methods for buckets, their documents and the durability report.
public final class CatalogBucketHandlers {
  private CatalogBucketHandlers() {}

  public static void register(
      CatalogDispatcher dispatcher,
      CatalogDatabases databases,
      CounterUpdater counters,
      BucketRepository buckets,
      RetentionCap cap,
      boolean publicAcls) {
    var softDelete = new ReplicaSoftDelete(dispatcher, databases.general(), buckets);
    dispatcher.handle(SiteBucketContract.SET_REPLICA_SOFT_DELETE, CHECK_FENCE, softDelete::set);
    registerBuckets(dispatcher, buckets, softDelete, publicAcls);
    new SiteBucketRepository(dispatcher, databases.general(), buckets).register();
    StorageClassRepository.register(dispatcher, databases);
    var userQuotas = new UserQuotaRepository(databases.general());
    dispatcher.handle(CatalogContract.SET_USER_QUOTA, JOURNAL_SYNC, userQuotas::set);
    dispatcher.handle(CatalogContract.LIST_USER_QUOTAS, IGNORE_FENCE, userQuotas::list);
    registerDocuments(dispatcher, databases, cap, publicAcls);
    var durability = new DurabilityReportQuery(databases.general(), counters, dispatcher.env());
    dispatcher.handle(CatalogContract.GET_DURABILITY, CHECK_FENCE, durability::get);
    var prefixes = new PrefixUsageQuery(databases.general());
    dispatcher.handle(PrefixUsageContract.MEASURE_PREFIXES, CHECK_FENCE, prefixes::measure);
    var shares = new VerifiedShareQuery(counters);
    dispatcher.handle(CatalogContract.SAMPLE_VERIFICATION, CHECK_FENCE, shares::run);
    dispatcher.handle(
        CatalogHealContract.GET_UPLOAD_BACKLOG, CHECK_FENCE, new UploadBacklogQuery(counters)::get);
  }

  private static void registerBuckets(
      CatalogDispatcher dispatcher,
      BucketRepository buckets,
      ReplicaSoftDelete softDelete,
      boolean publicAcls) {
    dispatcher.handle(CatalogContract.GET_BUCKET, CHECK_FENCE, buckets::get);
    dispatcher.handle(
        CatalogContract.LIST_BUCKETS,
        CHECK_FENCE,
        request ->
            buckets
                .list(request)
                .compose(list -> {
                  var names = list.buckets().stream().map(Bucket::name).toList();
                  return dispatcher.lostRows().requireAllBuckets(request, names).map(list);
                }));
    var rate = dispatcher.metadataRate();
    var create =
        rate.byUser(
            CreateBucket::owner,
            request -> buckets.create(publicAcls ? request : withoutPublicAcl(request), false));
    // A change of the quota is how an administrator ends the throttling. Nor may a tenant keep
    // soft delete from being turned on.
    var update =
        rate.<UpdateBucket, Bucket>byBucket(
            request ->
                request.quota() == null && request.softDelete() == null ? request.name() : null,
            request -> softDelete.requireSitePeriod(request).compose(buckets::update));
    dispatcher.handle(
        CatalogContract.CREATE_BUCKET,
        JOURNAL_SYNC,
        request -> create.apply(request).onSuccess(_ -> rate.invalidate(request.name())));
    dispatcher.handle(
        CatalogContract.UPDATE_BUCKET,
        JOURNAL_SYNC,
        request ->
            update
                .apply(request)
                .onSuccess(bucket -> {
                  rate.invalidate(bucket.name());
                  if (request.layout() != null
                      || request.strategy() != null
                      || request.storageClass() != null) {
                    dispatcher.env().bus().publish(CatalogContract.LAYOUT_CHANGED, bucket);
                  }
                }));
    dispatcher.handle(
        CatalogContract.DELETE_BUCKET,
        JOURNAL_SYNC,
        request -> dispatcher.invalidateDocuments(request.name(), buckets.delete(request, false)));
  }

  private static void registerDocuments(
      CatalogDispatcher dispatcher,
      CatalogDatabases databases,
      RetentionCap retentionCap,
      boolean publicAcls) {
    var lookups = new BucketDocumentRepository(databases.lookups(), retentionCap);
    var documents = new BucketDocumentRepository(databases.general(), retentionCap);
    var derived = new DerivedDocuments(dispatcher.env(), publicAcls);
    dispatcher.handle(
        CatalogAttributeContract.FIND_PUBLIC_OBJECTS, CHECK_FENCE, documents::findPublicObjects);
    dispatcher.handle(
        CatalogAttributeContract.CHECK_COPY_TAGS,
        CHECK_FENCE,
        request -> TagPolicyQuery.compare(dispatcher.env(), databases.general(), request));
    dispatcher.handle(
        CatalogAttributeContract.GET_BUCKET_DOCUMENTS,
        CHECK_FENCE,
        request ->
            (request.kinds().isEmpty() ? lookups : documents)
                .get(request)
                .map(stored -> publicAcls ? stored : withInitialBlock(stored)));
    dispatcher.handle(
        CatalogAttributeContract.FIND_USER_REFERENCE, CHECK_FENCE, documents::findReference);
    dispatcher.handle(
        CatalogAttributeContract.CLEAR_USER_NAMES,
        JOURNAL_SYNC,
        new FormerUserRights(databases.general(), dispatcher)::clear);
    dispatcher.handle(
        CatalogAttributeContract.SET_BUCKET_DOCUMENT,
        JOURNAL_SYNC,
        // Deleting a document is never refused.
        dispatcher
            .metadataRate()
            .byBucket(
                request -> request.content() == null ? null : request.bucket(),
                request ->
                    dispatcher.invalidateDocuments(
                        request.bucket(), documents.set(request, derived))));
  }

  /// The initial block would ignore the public entries.
  private static CreateBucket withoutPublicAcl(CreateBucket request) {
    var documents = new HashMap<>(request.documents());
    documents.computeIfPresent(
        BucketDocumentKind.ACL,
        (_, text) -> {
          var given = BucketAcl.decode(text);
          return new BucketAcl(given.owner(), given.acl().withoutPublicEntries()).encode();
        });
    return new CreateBucket(
        request.name(),
        request.layout(),
        request.bucketClass(),
        request.region(),
        documents,
        request.owner());
  }

  /// Adding the block here covers every way in which a bucket or tree is created or recovered.
  private static StoredBucketDocuments withInitialBlock(StoredBucketDocuments stored) {
    var documents = new HashMap<>(stored.documents());
    documents.putIfAbsent(BucketDocumentKind.PUBLIC_ACCESS_BLOCK, PublicAccessBlock.INITIAL);
    return new StoredBucketDocuments(
        stored.owner(),
        documents,
        stored.digests(),
        stored.namesPeers(),
        stored.replica(),
        stored.closure(),
        stored.namedAt(),
        stored.hadAnotherOwner());
  }
}
