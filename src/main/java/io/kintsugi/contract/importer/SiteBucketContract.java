package io.kintsugi.contract.importer;

import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.catalog.CatalogAttributeContract.UpdateVersionAttributes;
import io.kintsugi.contract.catalog.CatalogContract.DeleteBucket;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.catalog.CatalogContract.DeleteResult;
import io.kintsugi.contract.catalog.CatalogContract.ObjectHead;
import io.kintsugi.contract.catalog.CatalogMultipartContract.ListUploads;
import io.kintsugi.contract.catalog.CatalogMultipartContract.UploadPage;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.bucket.BucketQuota;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.core.bus.RpcMethod;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Catalog RPCs for replicated buckets. Those that write are the way through the write fence, and
/// fail with FORBIDDEN (`what=read-only`) for a bucket that is no replica.
public final class SiteBucketContract {
  public static final int MAX_PAGE_BUCKETS = 1_000;

  public static final RpcMethod<ExportSiteBuckets, SiteBucketPage> EXPORT_SITE_BUCKETS =
      new RpcMethod<>(
          "catalog.call.export-site-buckets.v1", ExportSiteBuckets.class, SiteBucketPage.class);
  public static final RpcMethod<ListReplicaBuckets, ReplicaBuckets> LIST_REPLICA_BUCKETS =
      new RpcMethod<>(
          "catalog.call.list-replica-buckets.v1", ListReplicaBuckets.class, ReplicaBuckets.class);
  public static final RpcMethod<ListSiteNames, SiteNames> LIST_SITE_NAMES =
      new RpcMethod<>("catalog.call.list-site-names.v1", ListSiteNames.class, SiteNames.class);

  /// Changes a page of buckets, and must be repeated until it changes none.
  public static final RpcMethod<SetReplicaSoftDelete, ChangedBuckets> SET_REPLICA_SOFT_DELETE =
      new RpcMethod<>(
          "catalog.call.set-replica-soft-delete.v1",
          SetReplicaSoftDelete.class,
          ChangedBuckets.class);

  public static final RpcMethod<ListUploads, UploadPage> LIST_REPLICA_UPLOADS =
      new RpcMethod<>("catalog.call.list-replica-uploads.v1", ListUploads.class, UploadPage.class);
  public static final RpcMethod<ApplySiteBucket, AppliedBucket> APPLY_SITE_BUCKET =
      new RpcMethod<>(
          "catalog.call.apply-site-bucket.v1", ApplySiteBucket.class, AppliedBucket.class);

  /// Closes a replica bucket until its settings are applied again. Does nothing for another name.
  public static final RpcMethod<CloseReplicaBucket, EmptyResponse> CLOSE_REPLICA_BUCKET =
      new RpcMethod<>(
          "catalog.call.close-replica-bucket.v1", CloseReplicaBucket.class, EmptyResponse.class);

  /// Lets a primary's new bucket continue the one that it is restored from, so that the replica
  /// follows it as before. Does nothing if the name stands for another bucket by now.
  public static final RpcMethod<InheritIdentity, EmptyResponse> INHERIT_BUCKET_IDENTITY =
      new RpcMethod<>(
          "catalog.call.inherit-bucket-identity.v1", InheritIdentity.class, EmptyResponse.class);

  public static final RpcMethod<DeleteBucket, EmptyResponse> DELETE_REPLICA_BUCKET =
      new RpcMethod<>(
          "catalog.call.delete-replica-bucket.v1", DeleteBucket.class, EmptyResponse.class);
  public static final RpcMethod<DeleteObjects, DeleteResult> DELETE_REPLICA_OBJECTS =
      new RpcMethod<>(
          "catalog.call.delete-replica-objects.v1", DeleteObjects.class, DeleteResult.class);
  public static final RpcMethod<UpdateVersionAttributes, ObjectHead> UPDATE_REPLICA_ATTRIBUTES =
      new RpcMethod<>(
          "catalog.call.update-replica-attributes.v1",
          UpdateVersionAttributes.class,
          ObjectHead.class);

  /// Selects buckets in the order of their names. Each list selects all if it is empty.
  ///
  /// @param scope set by the primary, whatever the replica has sent
  /// @param after empty for the first page
  public record ExportSiteBuckets(List<String> scope, List<String> names, String after) {
    public ExportSiteBuckets {
      scope = List.copyOf(scope);
      names = List.copyOf(names);
    }
  }

  /// One page of buckets.
  ///
  /// @param trees the first of the trees in the scope, which are not replicated
  /// @param next the `after` of the next page; null on the last
  public record SiteBucketPage(
      List<SiteBucket> buckets, List<String> trees, @Nullable String next) {
    public SiteBucketPage {
      buckets = List.copyOf(buckets);
      trees = List.copyOf(trees);
    }
  }

  /// The replicated settings of a bucket. Its layout and its soft delete are each site's own.
  ///
  /// @param identity tells the bucket from another one of its name. A replica passes on that of its
  ///   original
  /// @param owner the user whose quota applies
  /// @param documents as they are stored, including the bucket's own lifecycle rules
  /// @param primaryClass the storage class that it has on the primary, or null for the default one.
  ///   A replica only keeps the name for a restore
  public record SiteBucket(
      String name,
      long identity,
      String bucketClass,
      @Nullable String versioning,
      BucketQuota quota,
      @Nullable String owner,
      Map<BucketDocumentKind, String> documents,
      @Nullable String primaryClass) {
    public SiteBucket {
      documents = Map.copyOf(documents);
    }

    public boolean hasObjectLock() {
      return documents.containsKey(BucketDocumentKind.OBJECT_LOCK);
    }
  }

  /// Selects one replica bucket, or all if the name is null.
  public record ListReplicaBuckets(@Nullable String name) {}

  /// The replica buckets, by name.
  ///
  /// @param identities that of each original when it was last applied, or 0 before that
  /// @param fingerprints each is `IDENTITY/DIGEST`, with a digest of the bucket's access rules
  public record ReplicaBuckets(Map<String, Long> identities, Map<String, String> fingerprints) {
    public ReplicaBuckets {
      identities = Map.copyOf(identities);
      fingerprints = Map.copyOf(fingerprints);
    }
  }

  /// An empty scope selects all names.
  public record ListSiteNames(List<String> scope) {
    public ListSiteNames {
      scope = List.copyOf(scope);
    }
  }

  /// The names that are in use on this site, each list in order.
  ///
  /// @param own the buckets that are no replicas
  /// @param replicas includes the deleted ones that soft delete retains
  public record SiteNames(List<String> own, List<String> replicas, List<String> trees) {
    public SiteNames {
      own = List.copyOf(own);
      replicas = List.copyOf(replicas);
      trees = List.copyOf(trees);
    }
  }

  /// Lengthens the period of the replica buckets that have less, and shortens that of those which
  /// have exactly the site's former period. Fails with a refusal if that would purge versions
  /// sooner.
  public record SetReplicaSoftDelete(long seconds, long formerSeconds, AcceptedRisks accepted) {}

  public record ChangedBuckets(int count) {}

  /// Creates or updates a replica bucket. Fails with CONFLICT if the name is otherwise in use.
  ///
  /// @param softDeleteSeconds the least period of a bucket that is applied for the first time
  /// @param owner replaces that of `bucket`; null or a local-only user keeps the present one
  /// @param sharesVersions whether both buckets are known to have a version in common. One was then
  ///   copied from the other, although their identities differ
  public record ApplySiteBucket(
      SiteBucket bucket, long softDeleteSeconds, @Nullable String owner, boolean sharesVersions) {}

  public record CloseReplicaBucket(String name) {}

  /// Replaces the identity `present` of a bucket with `inherited`.
  public record InheritIdentity(String name, long present, long inherited) {}

  /// A replica bucket that is ready for versions, unless it is replaced.
  ///
  /// @param replaced whether the primary has given its name to another bucket. It was then only
  ///   closed, and must be emptied and deleted before the settings can be applied
  /// @param locks whether it has Object Lock
  /// @param pending why a setting still differs, so that the bucket must be applied again later
  public record AppliedBucket(
      boolean replaced, boolean encrypts, boolean locks, @Nullable String pending) {}

  private SiteBucketContract() {}
}
