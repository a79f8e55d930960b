package io.kintsugi.storage.importer.site;

import io.kintsugi.contract.importer.ImportContract.ImportIssueCode;
import io.kintsugi.contract.importer.SiteBacklogContract.AbsenceRule;
import io.kintsugi.contract.importer.SiteBacklogContract.BacklogItem;
import io.kintsugi.contract.importer.SiteBacklogContract.BacklogLane;
import io.kintsugi.contract.importer.SiteBucketContract;
import io.kintsugi.contract.importer.SiteBucketContract.AppliedBucket;
import io.kintsugi.contract.importer.SiteBucketContract.SiteBucket;
import io.kintsugi.contract.importer.SiteBucketContract.SiteBucketPage;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.storage.importer.copy.LeftoverUploads;
import io.kintsugi.storage.importer.source.ImportFailures;
import io.vertx.core.Future;
import java.time.Instant;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Creates, updates and removes replica buckets, and remembers which of them are up to date.
///
/// A bucket whose original is gone is closed at once, and deleted when it is empty. Only then can
/// the primary's next bucket of that name be copied, so that its owner gets nothing of this one.
final class BucketApplier {
  /// A bucket is `gone` if the primary has none of its name.
  ///
  /// @param fingerprint that of the primary's bucket; empty if it is gone
  record OpenBucket(AppliedBucket applied, boolean versioned, boolean gone, String fingerprint) {
    boolean isReplaced() {
      return applied.replaced();
    }
  }

  private final ReplicaContext replica;
  private final Map<String, Future<OpenBucket>> opened = new HashMap<>();
  private final KeyedSerialExecutor bucketChanges = new KeyedSerialExecutor();

  /// The buckets in which the uploads of earlier followers have been aborted.
  private final Set<String> cleaned = new HashSet<>();

  /// The number of tasks that are changing the keys of each bucket.
  private final Map<String, Integer> writers = new HashMap<>();

  BucketApplier(ReplicaContext replica) {
    this.replica = replica;
  }

  /// Makes the next [#open] ask the primary again.
  void forget(String name) {
    opened.remove(name);
  }

  /// Applies the primary's present settings. Fails with an issue if one of them has to wait. A
  /// replaced bucket is left to a comparison.
  Future<?> apply(String name, Instant since) {
    forget(name);
    return open(name)
        .compose(open -> {
          if (open.isReplaced()) {
            var item = BacklogItem.ofBucket(BacklogLane.COMPARISON, name, since, AbsenceRule.SPARE);
            return replica.add(List.of(item)).mapEmpty();
          }
          var pending = open.applied().pending();
          return pending == null
              ? Future.succeededFuture()
              : Future.failedFuture(ImportFailures.issue(ImportIssueCode.CHANGED, pending));
        });
  }

  /// Closes or updates each bucket whose identity or access rules are not the primary's. A paused
  /// one is only closed, and only if its original is gone.
  Future<?> applyAccessRules() {
    var remote = new HashMap<String, String>();
    return replica
        .buckets
        .listFingerprints()
        .compose(local ->
            replica
                .forEachBucket(each -> remote.put(each.name(), SiteBuckets.fingerprintOf(each)))
                .compose(_ ->
                    SequentialFutures.forEach(
                        List.copyOf(local.entrySet()),
                        each ->
                            applyAccessRules(
                                each.getKey(),
                                each.getValue(),
                                remote.getOrDefault(each.getKey(), "")))));
  }

  private Future<?> applyAccessRules(String name, String local, String remote) {
    if (local.equals(remote) || !replica.covers(name)) {
      return Future.succeededFuture();
    }
    if (replica.paused().contains(name)) {
      boolean same = remote.startsWith(local.substring(0, local.indexOf('/') + 1));
      return same ? Future.succeededFuture() : replica.buckets.close(name);
    }
    forget(name);
    return open(name)
        .mapEmpty()
        .recover(cause ->
            KintsugiException.from(cause).code() == FailureCode.UNAVAILABLE
                ? Future.failedFuture(cause)
                : replica.buckets.close(name).mapEmpty());
  }

  /// Like [#open], but with access rules that are at least as new as a history that was just read.
  /// The history can be ahead of the feed.
  ///
  /// @param fingerprint that of the primary's bucket when the history was read, if it is known
  Future<OpenBucket> openFor(String name, @Nullable String fingerprint) {
    return open(name)
        .compose(open -> {
          if (open.fingerprint().equals(fingerprint)) {
            return Future.succeededFuture(open);
          }
          forget(name);
          return open(name);
        });
  }

  /// Keeps the bucket from being deleted meanwhile. A download can outlast its original, and would
  /// then be committed to the next bucket of that name.
  <T> Future<T> whileWriting(String name, Supplier<Future<T>> work) {
    writers.merge(name, 1, Integer::sum);
    return Future.succeededFuture()
        .compose(_ -> work.get())
        .andThen(_ -> writers.computeIfPresent(name, (_, count) -> count == 1 ? null : count - 1));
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
        .apply(bucket, /* sharesVersions= */ false)
        .compose(applied ->
            applied.replaced() ? replace(bucket, applied) : Future.succeededFuture(applied))
        .compose(applied ->
            abortLeftovers(bucket.name())
                .map(
                    new OpenBucket(
                        applied,
                        bucket.versioning() != null,
                        false,
                        SiteBuckets.fingerprintOf(bucket))));
  }

  /// A bucket that was imported from the other site has an identity of its own, but is no other.
  private Future<AppliedBucket> replace(SiteBucket bucket, AppliedBucket replaced) {
    return replica
        .sharesVersions(bucket.name())
        .compose(shares ->
            (shares ? Future.succeededFuture(true) : removeIfUnused(bucket.name()))
                .compose(free ->
                    free
                        ? replica.buckets.apply(bucket, shares)
                        : Future.succeededFuture(replaced)));
  }

  private Future<Boolean> removeIfUnused(String name) {
    return writers.containsKey(name)
        ? Future.succeededFuture(false)
        : abortLeftovers(name).compose(_ -> replica.buckets.removeIfEmpty(name));
  }

  private Future<OpenBucket> remove(String name) {
    var pending = "The bucket is gone from the primary, but still has versions here.";
    return replica
        .buckets
        .list(name)
        .compose(local ->
            local.isEmpty()
                ? Future.succeededFuture(true)
                : replica.buckets.close(name).compose(_ -> removeIfUnused(name)))
        .map(removed ->
            new OpenBucket(
                new AppliedBucket(false, false, false, removed ? null : pending), true, true, ""));
  }

  private Future<Void> abortLeftovers(String bucket) {
    return cleaned.add(bucket)
        ? LeftoverUploads.abort(replica.term, bucket, SiteBucketContract.LIST_REPLICA_UPLOADS)
            .otherwiseEmpty()
        : Future.succeededFuture();
  }
}
