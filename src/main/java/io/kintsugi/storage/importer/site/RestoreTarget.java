package io.kintsugi.storage.importer.site;

import io.kintsugi.common.authorization.AccessControlList;
import io.kintsugi.common.authorization.BucketAcl;
import io.kintsugi.common.authorization.PublicAccessBlock;
import io.kintsugi.common.authorization.RestoredPolicy;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.CreateBucket;
import io.kintsugi.contract.catalog.CatalogContract.QuotaChange;
import io.kintsugi.contract.catalog.CatalogContract.UpdateBucket;
import io.kintsugi.contract.importer.ImportContract.ImportIssueCode;
import io.kintsugi.contract.importer.SiteBucketContract;
import io.kintsugi.contract.importer.SiteBucketContract.ExportSiteBuckets;
import io.kintsugi.contract.importer.SiteBucketContract.InheritIdentity;
import io.kintsugi.contract.importer.SiteBucketContract.SiteBucket;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.storage.importer.source.ImportFailures;
import io.vertx.core.Future;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/// Finds or creates the primary's bucket that a restore from the replica writes to.
final class RestoreTarget {
  private RestoreTarget() {}

  static Future<Optional<SiteBucket>> find(MessageBus bus, String name) {
    var selection = new ExportSiteBuckets(List.of(), List.of(name), "");
    return bus.request(SiteBucketContract.EXPORT_SITE_BUCKETS, selection)
        .map(page -> page.buckets().stream().findFirst());
  }

  /// Fails with an issue unless the name still stands for the bucket with this identity.
  static Future<SiteBucket> require(MessageBus bus, String name, long identity) {
    return find(bus, name)
        .map(found ->
            found.filter(each -> each.identity() == identity).orElseThrow(() -> replaced(name)));
  }

  private static KintsugiException replaced(String name) {
    return ImportFailures.issue(
        ImportIssueCode.CONFLICT,
        "Bucket " + name + " was deleted or created here during the restore.");
  }

  /// Creates a deleted bucket again, with the identity, the owner and the restrictions of the
  /// replica's copy. A bucket that has exactly these settings is taken for the one that was created
  /// before a crash.
  ///
  /// @param storageClass null for the default one
  static Future<SiteBucket> create(MessageBus bus, SiteBucket copy, @Nullable String storageClass) {
    var name = copy.name();
    var documents = restrictionsOf(SiteBuckets.validate(copy));
    var creation = new CreateBucket(name, null, copy.bucketClass(), null, documents, copy.owner());
    var quota = new QuotaChange(copy.quota().maxBytes(), copy.quota().maxObjects());
    var settings =
        new UpdateBucket(
            name,
            null,
            null,
            null,
            null,
            null,
            copy.versioning(),
            quota,
            null,
            null,
            null,
            null,
            storageClass);
    return find(bus, name)
        .compose(found ->
            found.isPresent()
                ? Future.succeededFuture(found)
                : bus.request(CatalogContract.CREATE_BUCKET, creation)
                    .compose(_ -> find(bus, name)))
        .map(found ->
            found
                .filter(each -> each.documents().equals(documents))
                .filter(each -> Objects.equals(each.owner(), copy.owner()))
                .orElseThrow(() -> replaced(name)))
        .compose(created -> bus.request(CatalogContract.UPDATE_BUCKET, settings).map(created))
        .map(created -> new InheritIdentity(name, created.identity(), copy.identity()))
        .compose(request -> bus.request(SiteBucketContract.INHERIT_BUCKET_IDENTITY, request))
        .compose(_ -> require(bus, name, copy.identity()));
  }

  /// Leaves out what allows access or deletes objects, since whoever deleted the bucket may have
  /// written it. The ACL's owner stays, or that user's entries in objects would become grants.
  private static Map<BucketDocumentKind, String> restrictionsOf(SiteBucket copy) {
    var documents = new HashMap<>(copy.documents());
    documents.computeIfPresent(
        BucketDocumentKind.ACL,
        (_, acl) -> {
          var owner = BucketAcl.decode(acl).owner();
          return new BucketAcl(owner, AccessControlList.ownerOnly(owner)).encode();
        });
    documents.remove(BucketDocumentKind.LIFECYCLE);
    documents.computeIfPresent(
        BucketDocumentKind.POLICY,
        (_, policy) -> RestoredPolicy.of(policy, copy.name(), copy.name()).orElse(null));
    documents.computeIfPresent(
        BucketDocumentKind.PUBLIC_ACCESS_BLOCK,
        (_, block) -> PublicAccessBlock.decode(block).flags().isEmpty() ? null : block);
    return documents;
  }
}
