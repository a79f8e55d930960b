package io.kintsugi.storage.importer.site;

import static java.util.Objects.requireNonNull;

import io.kintsugi.common.authorization.AccessControlList;
import io.kintsugi.common.lease.LeaseTerm;
import io.kintsugi.common.placement.StorageClasses;
import io.kintsugi.common.throttle.TaskLimiter;
import io.kintsugi.contract.access.SiteAccessContract;
import io.kintsugi.contract.access.SiteAccessContract.ListReusedNames;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.catalog.CatalogContract.DeleteResult;
import io.kintsugi.contract.catalog.CatalogMultipartContract;
import io.kintsugi.contract.catalog.CatalogRetainedContract;
import io.kintsugi.contract.catalog.CatalogRetainedContract.MakeUndoable;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ShareOutcome;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ShareVersions;
import io.kintsugi.contract.catalog.CatalogRetainedContract.SharedVersion;
import io.kintsugi.contract.catalog.CatalogStorageClassContract;
import io.kintsugi.contract.catalog.CatalogStorageClassContract.ListStorageClasses;
import io.kintsugi.contract.importer.CatalogImportContract.LocalVersion;
import io.kintsugi.contract.importer.ImportContract.ImportIssue;
import io.kintsugi.contract.importer.ImportContract.ImportIssueCode;
import io.kintsugi.contract.importer.ReplicaRestoreContract;
import io.kintsugi.contract.importer.ReplicaRestoreContract.CopyProgress;
import io.kintsugi.contract.importer.ReplicaRestoreContract.KeyOutcome;
import io.kintsugi.contract.importer.ReplicaRestoreContract.LoanOffer;
import io.kintsugi.contract.importer.ReplicaRestoreContract.RestoreOrder;
import io.kintsugi.contract.importer.ReplicationContract.SiteRow;
import io.kintsugi.contract.importer.SiteBucketContract.SiteBucket;
import io.kintsugi.contract.model.object.ImportAttributes;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.storage.importer.copy.BucketContext;
import io.kintsugi.storage.importer.copy.CopyContext;
import io.kintsugi.storage.importer.copy.KeySynchronizer;
import io.kintsugi.storage.importer.copy.LeftoverUploads;
import io.kintsugi.storage.importer.copy.Removal;
import io.kintsugi.storage.importer.copy.RemovalRules;
import io.kintsugi.storage.importer.site.ReplicaContext.ComparedKeys;
import io.kintsugi.storage.importer.source.ImportFailures;
import io.kintsugi.storage.importer.source.SourceBucket;
import io.kintsugi.storage.importer.source.SourceConnector;
import io.kintsugi.storage.importer.source.SourceVersion;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// One attempt to copy a restored bucket from the replica to the primary, a page of keys at a time.
/// It reads the replica as a replica reads its primary, and trusts it as little.
final class RestoreCopy extends CopyContext implements RemovalRules {
  private static final int CONCURRENT_KEYS = 16;
  private static final int MAX_ISSUES = 20;

  private final RestoreOrder order;
  private final String name;
  private final LoanOffer offer;
  private final ReplicaContext replica;
  private final TaskLimiter largeTransfers = new TaskLimiter(BucketContext.LARGE_TRANSFERS);
  private @Nullable CopyProgress progress;
  private StorageClasses classes = StorageClasses.NONE;
  private Set<String> reusedNames = Set.of();

  RestoreCopy(
      LeaseTerm term, SourceConnector connector, SiteRow row, RestoreOrder order, LoanOffer offer) {
    super(term, KeyRestorePlan.sourceIdOf(order), 0);
    this.order = order;
    name = order.request().bucket();
    this.offer = offer;
    var invitation = SiteInvitation.parse(offer.invitation());
    if (!invitation.address().endpoint().equals(order.request().replica().endpoint())) {
      throw KintsugiException.invalid("The replica offers another endpoint than was asked for.");
    }
    var link =
        new SiteFollower.Link(
            row.id(),
            invitation.siteId(),
            invitation.toSource(),
            invitation.credentials(),
            Duration.ZERO,
            false,
            0,
            Set.of());
    replica = new ReplicaContext(term, connector, link);
  }

  /// Copies the keys that remain.
  ///
  /// @param saved null if no attempt has come as far as the first key
  /// @param checkpoint stores the progress
  Future<CopyProgress> run(
      @Nullable CopyProgress saved, Function<CopyProgress, Future<Void>> checkpoint) {
    progress = saved;
    return replica.run(() ->
        request(CatalogStorageClassContract.LIST_STORAGE_CLASSES, new ListStorageClasses())
            .compose(list -> {
              classes = new StorageClasses(list.classes());
              return readBucket();
            })
            .compose(source ->
                (saved == null ? begin(source, checkpoint) : Future.<Void>succeededFuture())
                    .compose(_ ->
                        LeftoverUploads.abort(env(), name, CatalogMultipartContract.LIST_UPLOADS)
                            .otherwiseEmpty())
                    .compose(_ -> SequentialFutures.repeat(() -> copyPage(source, checkpoint))))
            .map(_ -> requireNonNull(progress)));
  }

  /// Returns false if the first contact has failed, as with a wrong endpoint, or if the bucket
  /// cannot take the copy.
  boolean isWorthRepeating(Throwable cause) {
    var failure = KintsugiException.from(cause);
    return progress != null
        && (failure.is(FailureCode.UNAVAILABLE) || ImportFailures.issueOf(failure) == null);
  }

  /// Completes when this attempt can write no more.
  Future<Void> close() {
    var _ = stop();
    return replica.stop();
  }

  private Future<SiteBucket> readBucket() {
    return replica
        .findBucket(name)
        .recover(cause ->
            Future.failedFuture(
                KintsugiException.unavailable(
                    "Cannot read the replica at %s. %s"
                        .formatted(
                            order.request().replica().endpoint(),
                            KintsugiException.from(cause).text()))))
        .map(page -> page.buckets().stream().findFirst().orElseThrow(RestoreCopy::vanished));
  }

  private static KintsugiException vanished() {
    return ImportFailures.issue(ImportIssueCode.CONFLICT, "The replica no longer has the bucket.");
  }

  private Future<Void> begin(SiteBucket source, Function<CopyProgress, Future<Void>> checkpoint) {
    var identity = order.identity();
    var counts = new HashMap<>(offer.counts());
    counts.keySet().retainAll(ReplicaRestoreContract.REPLICA_COUNTS);
    return (identity == null
            ? RestoreTarget.create(env().bus(), source, findClass(source.primaryClass()))
            : RestoreTarget.require(env().bus(), name, identity))
        .map(target ->
            new CopyProgress(
                target.identity(), offer.historyComplete(), offer.to(), "", counts, List.of()))
        .compose(first -> checkpoint.apply(first).onSuccess(_ -> progress = first));
  }

  private Future<Boolean> copyPage(
      SiteBucket source, Function<CopyProgress, Future<Void>> checkpoint) {
    var before = requireNonNull(progress);
    requireActive();
    return request(SiteAccessContract.LIST_REUSED_NAMES, new ListReusedNames())
        .compose(reused -> {
          reusedNames = Set.copyOf(reused.users());
          return replica.readRange(name, before.after(), null);
        })
        .compose(page ->
            RestoreTarget.require(env().bus(), name, before.identity())
                .compose(target -> copyKeys(source, target, page, before))
                .compose(next -> checkpoint.apply(next).onSuccess(_ -> progress = next))
                // What was copied into a bucket that has just been deleted does not count.
                .compose(_ -> RestoreTarget.require(env().bus(), name, before.identity()))
                .map(page.more()));
  }

  private Future<CopyProgress> copyKeys(
      SiteBucket source, SiteBucket target, ComparedKeys page, CopyProgress before) {
    if (!page.exists()) {
      throw vanished();
    }
    var counts = new HashMap<>(before.counts());
    var issues = new ArrayList<>(before.issues());
    boolean versioned = target.versioning() != null;
    var keys = List.copyOf(page.keys().keySet());
    return TaskLimiter.forEach(
            keys,
            CONCURRENT_KEYS,
            key -> {
              var reported = new ArrayList<ImportIssue>();
              var versions = requireNonNull(page.keys().get(key)).orElse(null);
              return restore(open(source, target, reported), key, versions, versioned)
                  .onSuccess(planned -> {
                    reported.removeIf(issue -> issue.code() == ImportIssueCode.NEW_ETAG);
                    var outcome = reported.isEmpty() ? planned : KeyOutcome.FAILED;
                    counts.merge(outcome.label(), 1L, Long::sum);
                    reported.stream().limit(MAX_ISSUES - issues.size()).forEach(issues::add);
                  });
            })
        .map(_ -> {
          var after = keys.isEmpty() ? before.after() : keys.getLast();
          return new CopyProgress(
              before.identity(), before.historyComplete(), before.to(), after, counts, issues);
        });
  }

  private BucketContext open(SiteBucket source, SiteBucket target, List<ImportIssue> issues) {
    var downloads = new SourceBucket(env(), replica.downloads.within(name));
    downloads.configure(source.versioning() != null, source.hasObjectLock());
    boolean encrypts = target.documents().containsKey(BucketDocumentKind.ENCRYPTION);
    return new BucketContext(
        this, name, downloads, encrypts, target.hasObjectLock(), largeTransfers, issues::add);
  }

  /// Returns the outcome of a key, unless an issue has been reported for it.
  private Future<KeyOutcome> restore(
      BucketContext bucket, String key, @Nullable ReplicatedKey versions, boolean versioned) {
    if (versions == null) {
      bucket.report(ImportIssueCode.REFUSED, key, null, "The key has too many versions.");
      return Future.succeededFuture(KeyOutcome.FAILED);
    }
    var local = versions.stored();
    var plan = KeyRestorePlan.of(order, versions.comparison().source(), local, versioned);
    Future<?> done = Future.succeededFuture();
    if (!plan.copies().isEmpty()) {
      done = append(bucket, key, plan.copies(), local);
    } else if (plan.revivedId() != null || plan.outcome() == KeyOutcome.REMOVED) {
      done = bucket.attempt(key, null, () -> replace(local.getLast(), plan.revivedId()));
    }
    return done.map(plan.outcome())
        .recover(cause ->
            KintsugiException.from(cause).is(FailureCode.PRECONDITION_FAILED)
                ? Future.succeededFuture(KeyOutcome.SKIPPED)
                : Future.failedFuture(cause));
  }

  /// Spares every version here, except a null version whose place a copy needs.
  private Future<?> append(
      BucketContext bucket, String key, List<SourceVersion> copies, List<LocalVersion> stored) {
    var ids = copies.stream().map(SourceVersion::id).collect(Collectors.toSet());
    var local = stored.stream().map(version -> version.asCopyFrom(sourceId())).toList();
    var spared =
        local.stream()
            .filter(version -> !ids.contains(version.importedId()))
            .collect(Collectors.toSet());
    var marked = copies.stream().map(this::withLocalAttributes).toList();
    return new KeySynchronizer(bucket, key, marked, local, spared, this).run();
  }

  /// Returns null unless this site has the class.
  private @Nullable String findClass(@Nullable String className) {
    return className == null ? null : classes.resolve(className);
  }

  /// Asks for the storage class that the version had here. The ACL may name the other site's users,
  /// if this site has been a replica. It may also mean the former user of a name, of whose removal
  /// the replica need not have learned.
  private SourceVersion withLocalAttributes(SourceVersion version) {
    var attributes = new HashMap<>(requireNonNull(version.attributes()));
    var storageClass = findClass(attributes.remove(ImportAttributes.PRIMARY_CLASS));
    if (storageClass != null) {
      attributes.put(VersionAttributes.STORAGE_CLASS, storageClass);
    }
    var stored = attributes.get(VersionAttributes.ACL);
    if (stored != null) {
      var owner = attributes.get(VersionAttributes.OWNER);
      var acl = AccessControlList.decode(stored).without(reusedNames, owner);
      attributes.put(VersionAttributes.ACL, acl.encode());
      attributes.put(ImportAttributes.PEER_ACL, "true");
    }
    return version.withAttributes(attributes);
  }

  /// Makes an earlier version the current one, or deletes the object if the id is null.
  private Future<?> replace(LocalVersion head, @Nullable String revivedId) {
    var change = new SharedVersion(head.key(), revivedId, head.versionId(), null);
    var share = new ShareVersions(name, List.of(change), /* restore= */ true);
    Future<?> retained =
        head.visible().id().equals(SourceVersion.NULL_ID)
            ? request(
                CatalogRetainedContract.MAKE_UNDOABLE,
                new MakeUndoable(name, head.key(), head.versionId()))
            : Future.succeededFuture();
    return retained
        .compose(_ -> request(CatalogRetainedContract.SHARE_VERSIONS, share))
        .map(shared -> {
          if (shared.results().getFirst().outcome() != ShareOutcome.COMMITTED) {
            throw KintsugiException.of(FailureCode.PRECONDITION_FAILED, "The key has changed");
          }
          return shared;
        });
  }

  @Override
  public Removal onObsolete(LocalVersion version) {
    boolean replaceable = SourceVersion.NULL_ID.equals(version.importedId()) && !version.locked();
    return replaceable ? Removal.RETAIN : Removal.CONFLICT;
  }

  @Override
  public Removal onMisplaced(LocalVersion version) {
    return Removal.CONFLICT;
  }

  @Override
  public boolean trustsListing() {
    return true;
  }

  @Override
  public boolean writes() {
    return true;
  }

  @Override
  protected boolean restoresLocalContent() {
    return true;
  }

  @Override
  protected RpcMethod<DeleteObjects, DeleteResult> deleteMethod() {
    return CatalogContract.DELETE_OBJECTS;
  }

  @Override
  protected Future<?> requireWorking(SourceBucket source) {
    return readBucket();
  }

  @Override
  protected void onDownloaded(int bytes) {}
}
