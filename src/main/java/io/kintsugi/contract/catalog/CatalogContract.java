package io.kintsugi.contract.catalog;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.bucket.BucketEventType;
import io.kintsugi.contract.model.bucket.BucketQuota;
import io.kintsugi.contract.model.bucket.BucketUsage;
import io.kintsugi.contract.model.bucket.LayoutMode;
import io.kintsugi.contract.model.bucket.QuotaUsage;
import io.kintsugi.contract.model.bucket.RemoteWriteMode;
import io.kintsugi.contract.model.bucket.RemoteWritePolicy;
import io.kintsugi.contract.model.bucket.SoftDelete;
import io.kintsugi.contract.model.object.ByteRange;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.StorageClass;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.bus.Topic;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Catalog RPCs for buckets, objects, listings and write sessions.
///
/// Each mutation is one transaction that also appends to the change log. Every catalog RPC can fail
/// with INVALID_REQUEST (malformed input), UNAVAILABLE (the database is down or the catalog is
/// fenced) or TIMEOUT (the outcome is unknown). Other failures are documented on the request
/// records.
public final class CatalogContract {
  /// Published after a bucket's layout, placement strategy or storage class was set.
  public static final Topic<Bucket> LAYOUT_CHANGED =
      new Topic<>("catalog.event.layout-changed.v1", Bucket.class);

  public static final RpcMethod<CreateBucket, Bucket> CREATE_BUCKET =
      new RpcMethod<>("catalog.call.create-bucket.v1", CreateBucket.class, Bucket.class);
  public static final RpcMethod<GetBucket, Bucket> GET_BUCKET =
      new RpcMethod<>("catalog.call.get-bucket.v1", GetBucket.class, Bucket.class);
  public static final RpcMethod<ListBuckets, BucketList> LIST_BUCKETS =
      new RpcMethod<>("catalog.call.list-buckets.v1", ListBuckets.class, BucketList.class);
  public static final RpcMethod<UpdateBucket, Bucket> UPDATE_BUCKET =
      new RpcMethod<>("catalog.call.update-bucket.v1", UpdateBucket.class, Bucket.class);
  public static final RpcMethod<DeleteBucket, EmptyResponse> DELETE_BUCKET =
      new RpcMethod<>("catalog.call.delete-bucket.v1", DeleteBucket.class, EmptyResponse.class);
  public static final RpcMethod<SetUserQuota, EmptyResponse> SET_USER_QUOTA =
      new RpcMethod<>("catalog.call.set-user-quota.v1", SetUserQuota.class, EmptyResponse.class);
  public static final RpcMethod<ListUserQuotas, UserQuotaList> LIST_USER_QUOTAS =
      new RpcMethod<>(
          "catalog.call.list-user-quotas.v1", ListUserQuotas.class, UserQuotaList.class);

  public static final RpcMethod<OpenSession, Session> OPEN_SESSION =
      new RpcMethod<>("catalog.call.open-session.v1", OpenSession.class, Session.class);
  public static final RpcMethod<RenewSession, Session> RENEW_SESSION =
      new RpcMethod<>("catalog.call.renew-session.v1", RenewSession.class, Session.class);
  public static final RpcMethod<CloseSession, EmptyResponse> CLOSE_SESSION =
      new RpcMethod<>("catalog.call.close-session.v1", CloseSession.class, EmptyResponse.class);

  public static final RpcMethod<CheckQuota, QuotaChecked> CHECK_QUOTA =
      new RpcMethod<>("catalog.call.check-quota.v1", CheckQuota.class, QuotaChecked.class);
  public static final RpcMethod<ChargeGarbage, EmptyResponse> CHARGE_GARBAGE =
      new RpcMethod<>("catalog.call.charge-garbage.v1", ChargeGarbage.class, EmptyResponse.class);
  public static final RpcMethod<CommitObject, CommitResult> COMMIT_OBJECT =
      new RpcMethod<>("catalog.call.commit-object.v1", CommitObject.class, CommitResult.class);
  public static final RpcMethod<DeleteObjects, DeleteResult> DELETE_OBJECTS =
      new RpcMethod<>("catalog.call.delete-objects.v1", DeleteObjects.class, DeleteResult.class);
  public static final RpcMethod<FindObject, ObjectEntry> FIND_OBJECT =
      new RpcMethod<>("catalog.call.find-object.v1", FindObject.class, ObjectEntry.class);
  public static final RpcMethod<HeadObject, ObjectHead> HEAD_OBJECT =
      new RpcMethod<>("catalog.call.head-object.v1", HeadObject.class, ObjectHead.class);
  public static final RpcMethod<ListObjects, ObjectPage> LIST_OBJECTS =
      new RpcMethod<>("catalog.call.list-objects.v1", ListObjects.class, ObjectPage.class);
  public static final RpcMethod<ListVersions, VersionPage> LIST_VERSIONS =
      new RpcMethod<>("catalog.call.list-versions.v1", ListVersions.class, VersionPage.class);

  /// Fails with UNAVAILABLE while the counters are far behind. Has a long timeout because it waits
  /// for a smaller backlog to be counted.
  public static final RpcMethod<GetDurability, DurabilityReport> GET_DURABILITY =
      new RpcMethod<>(
          "catalog.call.get-durability.v1", GetDurability.class, DurabilityReport.class, 60_000);

  public static final RpcMethod<SampleVerification, VerificationSamples> SAMPLE_VERIFICATION =
      new RpcMethod<>(
          "catalog.call.sample-verification.v1",
          SampleVerification.class,
          VerificationSamples.class);

  /// A bucket with its settings and usage.
  ///
  /// @param bucketClass `critical`, `important` or `standard`; determines the heal priority
  /// @param strategy the placement strategy, such as RoundRobin
  /// @param onShortage what a write does when too few origins are available: `degrade` (use fewer
  ///   data shards) or `refuse`
  /// @param warning a message for operators if the layout has no redundancy
  /// @param version incremented by each update of the settings; used as the REST ETag
  /// @param versioning `Enabled`, `Suspended`, or null if it was never configured
  /// @param remoteWrites null for the default
  /// @param ownerQuota the owner's limit on bytes, if there is one; only [#GET_BUCKET] looks it up
  /// @param softDelete null if it is off
  /// @param deletion null unless the bucket is deleted
  /// @param storageClass the class of the data that has no assigned one. `layout` applies only in
  ///   STANDARD.
  public record Bucket(
      String name,
      ErasureLayout layout,
      String bucketClass,
      PlacementStrategy strategy,
      String onShortage,
      @Nullable String warning,
      Instant created,
      long version,
      @Nullable String versioning,
      BucketQuota quota,
      BucketUsage usage,
      @Nullable RemoteWritePolicy remoteWrites,
      LayoutMode layoutMode,
      @Nullable QuotaUsage ownerQuota,
      @Nullable SoftDelete softDelete,
      @Nullable BucketDeletion deletion,
      String storageClass) {
    /// Describes a bucket in the class STANDARD.
    public Bucket(
        String name,
        ErasureLayout layout,
        String bucketClass,
        PlacementStrategy strategy,
        String onShortage,
        @Nullable String warning,
        Instant created,
        long version,
        @Nullable String versioning,
        BucketQuota quota,
        BucketUsage usage,
        @Nullable RemoteWritePolicy remoteWrites,
        LayoutMode layoutMode,
        @Nullable QuotaUsage ownerQuota,
        @Nullable SoftDelete softDelete,
        @Nullable BucketDeletion deletion) {
      this(
          name,
          layout,
          bucketClass,
          strategy,
          onShortage,
          warning,
          created,
          version,
          versioning,
          quota,
          usage,
          remoteWrites,
          layoutMode,
          ownerQuota,
          softDelete,
          deletion,
          StorageClass.STANDARD);
    }

    public Bucket inClass(String newClass, ErasureLayout newLayout) {
      return new Bucket(
          name,
          newLayout,
          bucketClass,
          strategy,
          onShortage,
          warning,
          created,
          version,
          versioning,
          quota,
          usage,
          remoteWrites,
          layoutMode,
          ownerQuota,
          softDelete,
          deletion,
          newClass);
    }

    public Bucket withUsage(BucketUsage newUsage) {
      return new Bucket(
          name,
          layout,
          bucketClass,
          strategy,
          onShortage,
          warning,
          created,
          version,
          versioning,
          quota,
          newUsage,
          remoteWrites,
          layoutMode,
          ownerQuota,
          softDelete,
          deletion,
          storageClass);
    }

    public long softDeleteSeconds() {
      return softDelete == null ? 0 : softDelete.seconds();
    }

    public RemoteWritePolicy remoteWritePolicy() {
      return remoteWrites == null ? RemoteWritePolicy.DEFAULT : remoteWrites;
    }
  }

  /// Creates a bucket. Fails with CONFLICT (`what=bucket`) if the name is taken, and with
  /// QUOTA_EXCEEDED (`quota=buckets`) if the owner has too many. Fails with FORBIDDEN if others
  /// still have rights for another owner's bucket of this name.
  ///
  /// @param layout null selects the default for the number of origins (1: 1+0, 2: 1+1, 3: 2+1, 4:
  ///   2+2, 5: 3+2, 6 and 7: 4+2, 8 or more: 6+2); in a cluster, one that survives the loss of a
  ///   node. Such a bucket follows the pool.
  /// @param region the region sent by the client, which is only recorded
  /// @param documents the initial configuration documents
  /// @param owner the user whose [UserQuota] applies, or null
  public record CreateBucket(
      String name,
      @Nullable ErasureLayout layout,
      @Nullable String bucketClass,
      @Nullable String region,
      Map<BucketDocumentKind, String> documents,
      @Nullable String owner) {
    public CreateBucket {
      documents = Map.copyOf(documents);
    }

    public CreateBucket(
        String name,
        @Nullable ErasureLayout layout,
        @Nullable String bucketClass,
        @Nullable String region) {
      this(name, layout, bucketClass, region, Map.of(), null);
    }
  }

  /// The change that deleted a bucket. Reports label such a bucket `name~seq`.
  public record BucketDeletion(long seq, Instant at) {}

  /// Selects a bucket by name or, if `byLabel` is true, also a deleted one by its label.
  public record GetBucket(String name, boolean byLabel) {
    public GetBucket(String name) {
      this(name, false);
    }
  }

  /// Selects the first buckets that have one of the names, in which a final `*` matches any text.
  public record ListBuckets(Selection selection, List<String> names, @Nullable Integer limit) {
    /// Narrows the list for callers whose cost must not follow the number of buckets.
    public enum Selection {
      ALL,
      /// The deleted buckets, under their last names. A `*` can only stand alone.
      DELETED,
      /// All that take space. As in [#TOTALS], that includes the deleted ones, under their labels.
      STORED,
      /// One bucket for each combination of layout, strategy and settings.
      ONE_PER_LAYOUT,
      /// One bucket for all whose data takes space in the same way, with the usage of them all.
      TOTALS,
      /// Those with soft delete, retained versions or Object Lock, including the deleted ones.
      RETAINING,
      /// Those with a policy, or with an ACL that names others than the owner.
      SHARED
    }

    public ListBuckets {
      names = List.copyOf(names);
    }

    public ListBuckets() {
      this(Selection.ALL, List.of("*"), null);
    }

    public static ListBuckets of(Selection selection) {
      return new ListBuckets(selection, List.of("*"), null);
    }
  }

  /// Buckets in the order of their names. `counts` has those that stand for several.
  public record BucketList(List<Bucket> buckets, Map<String, Integer> counts) {
    public BucketList {
      buckets = List.copyOf(buckets);
      counts = Map.copyOf(counts);
    }

    public int count(Bucket bucket) {
      return counts.getOrDefault(bucket.name(), 1);
    }
  }

  /// Updates the non-null settings of a bucket. Its data is restriped to a new layout. Fails with
  /// NOT_FOUND (`what=bucket`), PRECONDITION_FAILED, or CONFLICT (`what=bucket-state`) if it
  /// suspends the versioning of a bucket with Object Lock. A quota on a tree is INVALID_REQUEST.
  ///
  /// @param name with a layout, this may also be the label of a deleted bucket
  /// @param ifVersion the expected version, or null to update unconditionally
  /// @param versioning `Enabled` or `Suspended`
  /// @param layoutMode if null, a given layout becomes fixed
  /// @param confirmLowerProtection unless true, a change after which existing data would survive
  ///   fewer losses fails with CONFLICT (`what=lowers-protection`)
  /// @param storageClass a name or S3 name; an unknown one is INVALID_REQUEST
  ///   (`what=storage-class`)
  public record UpdateBucket(
      String name,
      @Nullable ErasureLayout layout,
      @Nullable String bucketClass,
      @Nullable PlacementStrategy strategy,
      @Nullable String onShortage,
      @Nullable Long ifVersion,
      @Nullable String versioning,
      @Nullable QuotaChange quota,
      @Nullable RemoteWritesChange remoteWrites,
      @Nullable LayoutMode layoutMode,
      @Nullable Boolean confirmLowerProtection,
      @Nullable SoftDeleteChange softDelete,
      @Nullable String storageClass) {
    /// Keeps the storage class.
    public UpdateBucket(
        String name,
        @Nullable ErasureLayout layout,
        @Nullable String bucketClass,
        @Nullable PlacementStrategy strategy,
        @Nullable String onShortage,
        @Nullable Long ifVersion,
        @Nullable String versioning,
        @Nullable QuotaChange quota,
        @Nullable RemoteWritesChange remoteWrites,
        @Nullable LayoutMode layoutMode,
        @Nullable Boolean confirmLowerProtection,
        @Nullable SoftDeleteChange softDelete) {
      this(
          name,
          layout,
          bucketClass,
          strategy,
          onShortage,
          ifVersion,
          versioning,
          quota,
          remoteWrites,
          layoutMode,
          confirmLowerProtection,
          softDelete,
          null);
    }

    public static UpdateBucket ofStorageClass(String name, String storageClass) {
      return new UpdateBucket(name, null, null, null, null, null, null)
          .withStorageClass(storageClass);
    }

    public UpdateBucket withStorageClass(@Nullable String newClass) {
      return new UpdateBucket(
          name,
          layout,
          bucketClass,
          strategy,
          onShortage,
          ifVersion,
          versioning,
          quota,
          remoteWrites,
          layoutMode,
          confirmLowerProtection,
          softDelete,
          newClass);
    }

    public static UpdateBucket ofSoftDelete(String name, long seconds, boolean confirmed) {
      var change = new SoftDeleteChange(seconds, confirmed);
      return new UpdateBucket(
          name, null, null, null, null, null, null, null, null, null, null, change);
    }

    /// Returns this update with a layout that is not the operator's choice.
    ///
    /// @param newLayout null to keep the present one
    /// @param version the version of the bucket for which the layout was found
    public UpdateBucket withAutomaticLayout(@Nullable ErasureLayout newLayout, long version) {
      return new UpdateBucket(
          name,
          newLayout,
          bucketClass,
          strategy,
          onShortage,
          ifVersion == null ? version : ifVersion,
          versioning,
          quota,
          remoteWrites,
          LayoutMode.AUTO,
          confirmLowerProtection,
          softDelete,
          storageClass);
    }

    public UpdateBucket(
        String name,
        @Nullable ErasureLayout layout,
        @Nullable String bucketClass,
        @Nullable PlacementStrategy strategy,
        @Nullable String onShortage,
        @Nullable Long ifVersion,
        @Nullable String versioning) {
      this(
          name,
          layout,
          bucketClass,
          strategy,
          onShortage,
          ifVersion,
          versioning,
          null,
          null,
          null,
          null,
          null);
    }
  }

  /// A new period of soft delete, or 0 for none. Unless it is confirmed, a shorter one fails with
  /// CONFLICT while versions are retained.
  ///
  /// @param shorteningRefusal if set, any shorter period fails with FORBIDDEN and this reason
  public record SoftDeleteChange(
      long seconds, boolean confirmed, @Nullable String shorteningRefusal) {
    public SoftDeleteChange(long seconds, boolean confirmed) {
      this(seconds, confirmed, null);
    }
  }

  /// New limits for a [BucketQuota], which may be below the usage. Null keeps a limit, and
  /// [#NO_LIMIT] removes it.
  public record QuotaChange(@Nullable Long maxBytes, @Nullable Long maxObjects) {
    public static final long NO_LIMIT = 0;
  }

  /// The limits on the buckets that a user has created, and what they hold. Null is no limit.
  public record UserQuota(
      @Nullable Long maxBytes, @Nullable Long maxBuckets, long bytes, long buckets) {
    public static final long DEFAULT_MAX_BUCKETS = 100;
    public static final UserQuota DEFAULT = new UserQuota(null, DEFAULT_MAX_BUCKETS, 0, 0);
  }

  /// Changes limits as a [QuotaChange] does. The user need not have an account.
  public record SetUserQuota(String user, @Nullable Long maxBytes, @Nullable Long maxBuckets) {}

  /// Selects one user, or all if that is null.
  public record ListUserQuotas(@Nullable String user) {}

  /// The users who have buckets or changed limits, by name.
  public record UserQuotaList(Map<String, UserQuota> users) {
    public UserQuotaList {
      users = Map.copyOf(users);
    }
  }

  /// Changes the non-null parts of a [RemoteWritePolicy].
  public record RemoteWritesChange(
      @Nullable RemoteWriteMode mode, @Nullable Long maxBacklogBytes) {}

  /// Deletes a bucket and aborts its open multipart uploads. Fails with CONFLICT
  /// (`what=bucket-not-empty`) if it contains any version or delete marker.
  ///
  /// @param deleter the user who asks for it; null for an administrator
  public record DeleteBucket(String name, @Nullable String deleter) {
    public DeleteBucket(String name) {
      this(name, null);
    }
  }

  /// Opens a write session.
  ///
  /// @param holder the node and feature that will write
  /// @param processInstanceId a random id chosen at process start. Sessions of the holder's earlier
  ///   processes are closed and their heal claims released. If null, those sessions are left to
  ///   expire.
  public record OpenSession(String holder, @Nullable String processInstanceId) {}

  /// A lease that allows one process to commit writes. Write ids and attempt ids consist of the
  /// session id and a counter.
  ///
  /// @param sessionId 16 random hex digits, never reused
  /// @param leaseMillis how long the session stays valid without renewal
  public record Session(String sessionId, long leaseMillis) {}

  /// Extends a session's lease. Fails with CONFLICT (`what=session`) if it is closed or has
  /// expired.
  ///
  /// @param lowWatermark the caller will never again commit an id with a lower counter
  public record RenewSession(String sessionId, long lowWatermark) {}

  public record CloseSession(String sessionId) {}

  /// Fails with QUOTA_EXCEEDED if a write would not fit now. Nothing is reserved, so its commit can
  /// still fail. Waits while the quota's holder has too much garbage, and fails with UNAVAILABLE if
  /// that lasts or if it writes large metadata too fast.
  ///
  /// @param uploadId null unless the write is part `partNumber` of an upload
  /// @param extraEntries what the metadata of an object counts as; a part has that of its upload
  public record CheckQuota(
      String bucket,
      String key,
      long sizeBytes,
      @Nullable String uploadId,
      int partNumber,
      long extraEntries) {
    /// Returns what the write adds if it overwrites nothing, without its extra entries.
    public BucketUsage usage() {
      return uploadId == null ? BucketUsage.ofVersion(sizeBytes) : BucketUsage.ofPart(sizeBytes);
    }
  }

  /// Counts what a failed write has left on the origins as garbage of its bucket.
  public record ChargeGarbage(String bucket, long sizeBytes) {}

  /// The quotas that a write fits into.
  ///
  /// @param overwrittenBytes the size of the version or part that it replaces
  public record QuotaChecked(List<QuotaUsage> quotas, long overwrittenBytes) {
    public static final QuotaChecked UNLIMITED = new QuotaChecked(List.of(), 0);

    public QuotaChecked {
      quotas = List.copyOf(quotas);
    }
  }

  /// Makes a written object visible. Idempotent by `versionId`. Fails with PRECONDITION_FAILED,
  /// QUOTA_EXCEEDED, NOT_FOUND (`what=bucket`), or CONFLICT (`what=session`) if the session is
  /// closed or the write is below its low watermark.
  ///
  /// @param versionId 32 hex digits; the write id of the first segment, or of an abandoned write of
  ///   it
  /// @param ageMillis how long ago the write began. A bucket that is younger counts as missing,
  ///   because the write was authorized for an earlier one of that name.
  /// @param event the bucket event that the commit causes; null for a plain PUT
  public record CommitObject(
      String sessionId,
      String bucket,
      String key,
      String versionId,
      ObjectInfo info,
      List<Segment> segments,
      WritePrecondition condition,
      long ageMillis,
      @Nullable BucketEventType event) {
    public CommitObject {
      segments = List.copyOf(segments);
    }
  }

  /// A committed version, now visible to all readers.
  ///
  /// @param seq the sequence number of the commit in the change log
  /// @param publicId see [ObjectHead]
  public record CommitResult(
      String versionId, long seq, ObjectInfo info, @Nullable String publicId) {}

  /// Deletes up to 1000 keys in one transaction. Not idempotent: a retry may delete a newer object.
  /// Fails with NOT_FOUND (`what=bucket`).
  public record DeleteObjects(String bucket, List<DeleteKey> keys) {
    public DeleteObjects {
      keys = List.copyOf(keys);
    }
  }

  /// One key to delete.
  ///
  /// @param versionId the version to delete permanently, which may be the string `"null"`. If
  ///   absent, an unversioned bucket deletes the current version and a versioned bucket adds a
  ///   delete marker.
  /// @param condition evaluated against the given version, or else the current one
  /// @param bypassGovernance whether the caller may delete a version under governance retention. A
  ///   locked version is otherwise reported as FORBIDDEN.
  public record DeleteKey(
      String key,
      @Nullable String versionId,
      WritePrecondition condition,
      boolean bypassGovernance) {
    public DeleteKey(String key, @Nullable String versionId, WritePrecondition condition) {
      this(key, versionId, condition, false);
    }

    public DeleteKey withBypassGovernance(boolean bypass) {
      return new DeleteKey(key, versionId, condition, bypass);
    }
  }

  public record DeleteResult(List<DeletedKey> keys) {
    public DeleteResult {
      keys = List.copyOf(keys);
    }
  }

  /// The result of deleting one key.
  ///
  /// @param existed false if there was nothing to delete, which is not an error
  /// @param failedCode the name of a failure code, or null on success. An unmet condition is
  ///   PRECONDITION_FAILED, except that `ifMatch` without any version to compare is NOT_FOUND. A
  ///   delete marker that hides no object can be QUOTA_EXCEEDED.
  /// @param versionId the version id from the request
  /// @param markerId the delete marker that was added or removed, if any
  public record DeletedKey(
      String key,
      boolean existed,
      @Nullable String failedCode,
      @Nullable String versionId,
      @Nullable String markerId) {}

  /// Looks up an object version with its segments. Fails with NOT_FOUND, where `what` is `bucket`,
  /// `key`, `version` or `delete-marker`. If the lookup hits a delete marker, the details `marker`
  /// and `created` contain its id and creation time.
  ///
  /// @param versionId null for the current version; the string `"null"` for the version written
  ///   while versioning was off
  /// @param range null for the entire object. In an encrypted object it may count plaintext or
  ///   stored bytes, because the segments for both are returned.
  /// @param dataId lets a running read find its segments until they are collected
  public record FindObject(
      String bucket,
      String key,
      @Nullable String versionId,
      @Nullable ByteRange range,
      @Nullable String dataId) {
    public FindObject(String bucket, String key, @Nullable String versionId) {
      this(bucket, key, versionId, null, null);
    }
  }

  /// The metadata and shard locations needed to read an object.
  ///
  /// @param publicId see [ObjectHead]
  /// @param dataId the version whose data this one shares, or null
  public record ObjectEntry(
      String bucket,
      String key,
      String versionId,
      ObjectInfo info,
      List<Segment> segments,
      @Nullable String publicId,
      @Nullable String dataId) {
    public ObjectEntry {
      segments = List.copyOf(segments);
    }

    /// Returns the id of the version that owns the segments.
    public String ownerId() {
      return dataId == null ? versionId : dataId;
    }

    /// Returns the request for the current locations of a range.
    public FindObject lookupOf(ByteRange range) {
      return new FindObject(bucket, key, versionId, range, ownerId());
    }
  }

  /// Looks up the metadata of an object version. Fails like [FindObject].
  public record HeadObject(String bucket, String key, @Nullable String versionId) {}

  /// The metadata of an object version, without its segments.
  ///
  /// @param partSizes the part sizes in bytes of a multipart object, otherwise empty
  /// @param publicId the version id shown to S3 clients: the string `"null"` if the version was
  ///   written while versioning was off, and absent if versioning was never configured
  public record ObjectHead(
      String bucket,
      String key,
      String versionId,
      ObjectInfo info,
      List<Long> partSizes,
      @Nullable String publicId) {
    public ObjectHead {
      partSizes = List.copyOf(partSizes);
    }
  }

  /// Lists keys in UTF-8 byte order. Fails with NOT_FOUND (`what=bucket`).
  ///
  /// @param after the key or common prefix to continue after; null for the first page
  /// @param max the limit on keys plus common prefixes, 0 to 1000
  public record ListObjects(
      String bucket, String prefix, @Nullable String delimiter, @Nullable String after, int max) {}

  /// One page of a listing. `nextAfter` is the cursor for the next page, or null on the last page.
  public record ObjectPage(
      List<ListedObject> objects, List<String> commonPrefixes, @Nullable String nextAfter) {
    public ObjectPage {
      objects = List.copyOf(objects);
      commonPrefixes = List.copyOf(commonPrefixes);
    }
  }

  /// The current version of a key.
  ///
  /// @param storageClass null for the default class
  /// @param owner the owner attribute, if the version has one
  public record ListedObject(
      String key,
      String versionId,
      long sizeBytes,
      String etag,
      Instant created,
      @Nullable String storageClass,
      @Nullable String owner) {}

  /// Lists versions and delete markers by key, newest first within a key.
  ///
  /// @param afterKey the key or common prefix to continue after; null for the first page
  /// @param afterVersion the version of `afterKey` to continue after, which may have been deleted;
  ///   null skips the entire key
  /// @param max the limit on versions plus common prefixes, 0 to 1000
  public record ListVersions(
      String bucket,
      String prefix,
      @Nullable String delimiter,
      @Nullable String afterKey,
      @Nullable String afterVersion,
      int max) {}

  /// One page of versions.
  ///
  /// @param nextKey the `afterKey` for the next page, or null on the last page
  /// @param nextVersion the `afterVersion` for the next page
  public record VersionPage(
      List<ListedVersion> versions,
      List<String> commonPrefixes,
      @Nullable String nextKey,
      @Nullable String nextVersion) {
    public VersionPage {
      versions = List.copyOf(versions);
      commonPrefixes = List.copyOf(commonPrefixes);
    }
  }

  /// A version or delete marker.
  ///
  /// @param publicId see [ObjectHead]
  /// @param latest whether this is the current version of its key
  /// @param storageClass null for the default class
  /// @param owner the owner attribute, if the version has one
  public record ListedVersion(
      String key,
      String publicId,
      boolean latest,
      boolean deleteMarker,
      long sizeBytes,
      String etag,
      Instant created,
      @Nullable String storageClass,
      @Nullable String owner) {}

  /// Reports the remaining redundancy of each bucket. Every version counts as an object.
  public record GetDurability() {}

  public record DurabilityReport(
      List<BucketDurability> buckets, long objects, long bytes, Instant computedAt) {
    public DurabilityReport {
      buckets = List.copyOf(buckets);
    }

    /// Returns each bucket's share of a storage class.
    public List<ClassShare> sharesOf(String storageClass) {
      return buckets.stream()
          .flatMap(bucket -> bucket.classes().stream())
          .filter(share -> share.storageClass().equals(storageClass))
          .toList();
    }
  }

  /// Samples the given buckets, or all if that is null.
  public record SampleVerification(@Nullable List<String> buckets) {}

  /// How many versions of a bucket were examined, and how many of those have been verified.
  public record VerificationSample(int examined, int verified) {}

  public record VerificationSamples(Map<String, VerificationSample> byBucket) {}

  /// The objects of a bucket that have deferred shards.
  ///
  /// @param otherwiseIntact those that lack no other redundancy and whose remote origins accept
  ///   shards
  public record AwaitingUpload(long objects, long bytes, long otherwiseIntact) {
    public static final AwaitingUpload NONE = new AwaitingUpload(0, 0, 0);
  }

  /// The remaining redundancy of one bucket.
  ///
  /// @param survivesLosses how many more disks, servers or other failure domains the weakest object
  ///   can lose; negative if an object is unreadable
  /// @param objectsByRedundancy object counts by the number of spare shards; the key `-1` means
  ///   unreadable
  /// @param oldestVerified all data was verified or written since then; null without data
  /// @param oldestIsVerified whether the version with that time has been verified, or only written
  /// @param unreachableOrigins unreachable origins with shards of this bucket; those shards do not
  ///   count as redundancy
  /// @param survivesNodeLosses how many more nodes may fail; null on a single node or without
  ///   objects
  /// @param survivesZoneLosses likewise for zones; null unless the nodes are in several
  /// @param awaitingUpload the objects with deferred shards, which count as redundancy only once
  ///   uploaded
  /// @param concentratedObjects those that have spare shards but would not survive the loss of one
  ///   failure domain; 0 if the pool has only one
  /// @param classes those that hold or await its data; empty in a store without storage classes
  public record BucketDurability(
      String bucket,
      ErasureLayout layout,
      long objects,
      long bytes,
      int survivesLosses,
      Map<String, Long> objectsByRedundancy,
      @Nullable Instant oldestVerified,
      boolean oldestIsVerified,
      List<String> unreachableOrigins,
      @Nullable Integer survivesNodeLosses,
      @Nullable Integer survivesZoneLosses,
      AwaitingUpload awaitingUpload,
      long concentratedObjects,
      List<ClassShare> classes) {

    /// Describes a bucket in a store without storage classes.
    public BucketDurability(
        String bucket,
        ErasureLayout layout,
        long objects,
        long bytes,
        int survivesLosses,
        Map<String, Long> objectsByRedundancy,
        @Nullable Instant oldestVerified,
        boolean oldestIsVerified,
        List<String> unreachableOrigins,
        @Nullable Integer survivesNodeLosses,
        @Nullable Integer survivesZoneLosses,
        AwaitingUpload awaitingUpload,
        long concentratedObjects) {
      this(
          bucket,
          layout,
          objects,
          bytes,
          survivesLosses,
          objectsByRedundancy,
          oldestVerified,
          oldestIsVerified,
          unreachableOrigins,
          survivesNodeLosses,
          survivesZoneLosses,
          awaitingUpload,
          concentratedObjects,
          List.of());
    }

    public BucketDurability {
      classes = List.copyOf(classes);
      objectsByRedundancy = Map.copyOf(objectsByRedundancy);
      unreachableOrigins = List.copyOf(unreachableOrigins);
    }

    /// Returns how many more shards the weakest object can lose; negative if one is unreadable.
    public int spareShards() {
      return objectsByRedundancy.keySet().stream()
          .mapToInt(Integer::parseInt)
          .min()
          .orElse(layout.m());
    }

    /// Counts the objects with fewer spare shards than given; for 0, the unreadable ones.
    public long countBelow(int losses) {
      long count = 0;
      for (var entry : objectsByRedundancy.entrySet()) {
        count += Integer.parseInt(entry.getKey()) < losses ? entry.getValue() : 0;
      }
      return count;
    }

    public long countWithoutSpare() {
      return objectsByRedundancy.getOrDefault("0", 0L);
    }

    /// Counts the objects that lack redundancy for another reason than a pending upload.
    public long countDegraded() {
      long reduced =
          classes.isEmpty()
              ? countBelow(layout.m())
              : classes.stream().mapToLong(ClassShare::reducedObjects).sum();
      return reduced - awaitingUpload.otherwiseIntact();
    }

    /// Counts the objects that have no spare shard because their layout has none.
    public long countWithoutParity() {
      if (classes.isEmpty()) {
        return layout.m() == 0 ? countWithoutSpare() : 0;
      }
      return classes.stream().mapToLong(ClassShare::objectsWithoutParity).sum();
    }
  }

  /// The part of a bucket that concerns one storage class. An object that is moving counts in its
  /// old class, and waits for the new one, until its last segment has moved.
  ///
  /// @param layout that of the bucket's data in this class
  /// @param reducedObjects those with fewer spare shards than their layout gives
  /// @param survivesLosses of the weakest segment; null if the class holds none
  /// @param waitingObjects those that belong in this class, but have shards outside it
  public record ClassShare(
      String storageClass,
      ErasureLayout layout,
      long objects,
      long bytes,
      long reducedObjects,
      long objectsWithoutParity,
      @Nullable Integer survivesLosses,
      long waitingObjects,
      long waitingBytes) {}

  private CatalogContract() {}
}
