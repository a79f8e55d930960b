package io.kintsugi.storage.importer.site;

import io.kintsugi.contract.importer.ImportContract.ImportIssueCode;
import io.kintsugi.contract.importer.SiteBucketContract;
import io.kintsugi.contract.importer.SiteBucketContract.AppliedBucket;
import io.kintsugi.contract.importer.SiteBucketContract.SiteBucket;
import io.kintsugi.contract.importer.SiteBucketContract.SiteBucketPage;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.storage.importer.copy.LeftoverUploads;
import io.kintsugi.storage.importer.source.ImportFailures;
import io.vertx.core.Future;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;

/// Creates, updates and removes replica buckets, and remembers which of them are up to date.
final class BucketApplier {
  /// A bucket is `gone` if the primary lacks it.
  record OpenBucket(AppliedBucket applied, boolean versioned, boolean gone) {}

  private final ReplicaContext replica;
  private final Map<String, Future<OpenBucket>> opened = new HashMap<>();
  private final KeyedSerialExecutor bucketChanges = new KeyedSerialExecutor();

  /// The buckets in which the uploads of earlier followers have been aborted.
  private final Set<String> cleaned = new HashSet<>();

  BucketApplier(ReplicaContext replica) {
    this.replica = replica;
  }

  /// Makes the next [#open] ask the primary again.
  void forget(String name) {
    opened.remove(name);
  }

  /// Applies the primary's present settings. Fails with an issue if one of them has to wait.
  Future<?> apply(String name) {
    forget(name);
    return open(name)
        .compose(open -> {
          var pending = open.applied().pending();
          return pending == null
              ? Future.succeededFuture()
              : Future.failedFuture(ImportFailures.issue(ImportIssueCode.CHANGED, pending));
        });
  }

  /// Returns whether the primary lacks the bucket and this site has no replica of it. A local
  /// bucket of that name is this site's own, and must be left alone.
  Future<Boolean> isUnreplicated(String name, boolean gone) {
    return gone ? replica.buckets.list(name).map(Map::isEmpty) : Future.succeededFuture(false);
  }

  /// Brings the bucket itself up to date, unless that was done since it last changed.
  Future<OpenBucket> open(String name) {
    var open = opened.get(name);
    if (open == null) {
      Function<SiteBucketPage, Future<OpenBucket>> follow =
          page -> page.buckets().isEmpty() ? remove(name) : update(page.buckets().getFirst());
      open = bucketChanges.submit(name, () -> replica.findBucket(name).compose(follow));
      opened.put(name, open);
    }
    return open.andThen(result -> {
      if (result.failed() || result.result().gone()) {
        forget(name);
      }
    });
  }

  private Future<OpenBucket> update(SiteBucket bucket) {
    return replica
        .buckets
        .apply(bucket)
        .compose(applied ->
            abortLeftovers(bucket.name())
                .map(new OpenBucket(applied, bucket.versioning() != null, false)));
  }

  private Future<OpenBucket> remove(String name) {
    var pending = "The bucket is gone from the primary, but still has versions here.";
    return replica
        .buckets
        .list(name)
        .compose(local ->
            local.isEmpty()
                ? Future.succeededFuture(true)
                : abortLeftovers(name).compose(_ -> replica.buckets.removeIfEmpty(name)))
        .map(removed ->
            new OpenBucket(
                new AppliedBucket(false, false, false, removed ? null : pending), true, true));
  }

  private Future<Void> abortLeftovers(String bucket) {
    return cleaned.add(bucket)
        ? LeftoverUploads.abort(replica.term, bucket, SiteBucketContract.LIST_REPLICA_UPLOADS)
            .otherwiseEmpty()
        : Future.succeededFuture();
  }
}
