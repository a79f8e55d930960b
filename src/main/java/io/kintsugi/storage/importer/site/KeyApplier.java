package io.kintsugi.storage.importer.site;

import io.kintsugi.common.throttle.TaskLimiter;
import io.kintsugi.contract.importer.ImportContract.ImportIssue;
import io.kintsugi.contract.importer.ImportContract.ImportIssueCode;
import io.kintsugi.contract.importer.SiteBacklogContract.AbsenceRule;
import io.kintsugi.contract.importer.SiteBacklogContract.BacklogEntry;
import io.kintsugi.contract.importer.SiteBacklogContract.BacklogItem;
import io.kintsugi.contract.importer.SiteBacklogContract.BacklogLane;
import io.kintsugi.contract.importer.SiteBacklogContract.BacklogOutcome;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.storage.importer.copy.BucketContext;
import io.kintsugi.storage.importer.site.BucketApplier.OpenBucket;
import io.kintsugi.storage.importer.site.ReplicaContext.ComparedKeys;
import io.kintsugi.storage.importer.source.ImportFailures;
import io.kintsugi.storage.importer.source.SourceBucket;
import io.kintsugi.storage.importer.source.SourceVersion;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/// Makes the versions of a replica's keys equal to the primary's.
final class KeyApplier {
  /// Entries whose histories have been read.
  ///
  /// @param settled the outcomes of those that need no transfer, or cannot have one now
  /// @param heavy whether the histories take so much memory that no more may be read meanwhile
  record KeyBatch(
      List<BacklogOutcome> settled, Map<BacklogEntry, ReplicatedKey> pending, boolean heavy) {}

  /// How long an entry waits for the deletion of the bucket that has had its bucket's name.
  private static final long POSTPONEMENT_MILLIS = Duration.ofSeconds(1).toMillis();

  private static final int ABANDONED_KEYS = 200;
  private static final int CONCURRENT_REMOVALS = 8;

  private final TaskLimiter feedTransfers = new TaskLimiter(BucketContext.LARGE_TRANSFERS);

  /// Enough to keep the line busy while some transfers commit or wait for their first byte.
  private final TaskLimiter foundTransfers = new TaskLimiter(2 * BucketContext.LARGE_TRANSFERS);

  private final ReplicaContext replica;
  private final BucketApplier buckets;
  private final IdentityApplier identities;

  KeyApplier(ReplicaContext replica, BucketApplier buckets, IdentityApplier identities) {
    this.identities = identities;
    this.replica = replica;
    this.buckets = buckets;
  }

  /// Reads the histories for entries of one bucket, on both sites. The restrictions that came
  /// before them are applied first.
  Future<KeyBatch> prepare(List<BacklogEntry> entries, FeedState state) {
    var bucket = entries.getFirst().item().bucket();
    var waiting = entries.stream().map(KeyApplier::postpone);
    return identities
        .awaitApplied()
        .compose(_ -> buckets.open(bucket))
        .compose(open ->
            open.isReplaced()
                ? Future.succeededFuture(new KeyBatch(waiting.toList(), Map.of(), false))
                : read(entries, state))
        .compose(batch -> new RenameGuard(replica, bucket, state.cursor()).holdBack(batch));
  }

  private static BacklogOutcome postpone(BacklogEntry entry) {
    return new BacklogOutcome(entry, POSTPONEMENT_MILLIS);
  }

  private Future<KeyBatch> read(List<BacklogEntry> entries, FeedState state) {
    var bucket = entries.getFirst().item().bucket();
    var keys = entries.stream().map(entry -> entry.item().key()).toList();
    var done = entries.stream().map(entry -> BacklogOutcomes.done(entry, state));
    return replica
        .readKeys(bucket, keys, state.cursor())
        .compose(page ->
            buckets
                .openFor(bucket, page.fingerprint())
                .compose(_ -> buckets.isUnreplicated(bucket, !page.exists()))
                .map(unreplicated ->
                    unreplicated
                        ? new KeyBatch(done.toList(), Map.of(), false)
                        : toBatch(entries, page)));
  }

  private static KeyBatch toBatch(List<BacklogEntry> entries, ComparedKeys page) {
    var settled = new ArrayList<BacklogOutcome>();
    var pending = new LinkedHashMap<BacklogEntry, ReplicatedKey>();
    for (var entry : entries) {
      var key = page.keys().getOrDefault(entry.item().key(), Optional.empty());
      if (key.isPresent()) {
        var lane = laneFor(entry.item().lane(), key.get());
        if (lane == entry.item().lane()) {
          pending.put(entry, key.get());
        } else {
          settled.add(BacklogOutcomes.moved(entry, lane));
        }
      } else if (page.keys().containsKey(entry.item().key())) {
        var failure =
            ImportFailures.issue(ImportIssueCode.REFUSED, "The key has too many versions.");
        settled.add(BacklogOutcomes.failed(entry, failure));
      } else {
        // The key did not fit into the page.
        settled.add(new BacklogOutcome(entry, 0L));
      }
    }
    return new KeyBatch(settled, pending, page.heavy());
  }

  private static BacklogLane laneFor(BacklogLane lane, ReplicatedKey key) {
    if (lane != BacklogLane.CHANGED && lane != BacklogLane.LARGE) {
      return lane;
    }
    var missing = key.missing();
    if (missing.stream().anyMatch(each -> each.sizeBytes() >= BucketContext.LARGE_BYTES)) {
      return BacklogLane.LARGE;
    }
    boolean onlyDeleted =
        missing.stream().allMatch(SourceVersion::isMarker)
            && !(missing.isEmpty() && key.comparison().obsolete().isEmpty());
    return onlyDeleted ? BacklogLane.DELETED : lane;
  }

  Future<BacklogOutcome> apply(BacklogEntry entry, ReplicatedKey key, FeedState state) {
    var item = entry.item();
    return buckets
        .open(item.bucket())
        .compose(open ->
            open.isReplaced()
                ? Future.succeededFuture(postpone(entry))
                : buckets.whileWriting(item.bucket(), () -> synchronize(entry, key, open, state)));
  }

  private Future<BacklogOutcome> synchronize(
      BacklogEntry entry, ReplicatedKey key, OpenBucket open, FeedState state) {
    var missing = key.missing();
    if (!open.versioned()
        && missing.stream().anyMatch(each -> !each.id().equals(SourceVersion.NULL_ID))) {
      throw ImportFailures.issue(ImportIssueCode.CHANGED, "Its bucket has no versioning yet.");
    }
    var item = entry.item();
    var issue = new AtomicReference<@Nullable ImportIssue>();
    return key.synchronize(
            contextOf(item, open, issue), new ReplicaRules(item.absence(), item.lane()))
        .map(_ -> {
          CrashPoint.SITE_KEY_COPIED.hit();
          var reported = issue.get();
          if (reported == null) {
            return BacklogOutcomes.done(entry, state);
          }

          if (reported.code() != ImportIssueCode.CUSTOMER_KEY) {
            buckets.forget(item.bucket());
          }
          var suspects = missing.isEmpty() ? key.comparison().source() : missing;
          return BacklogOutcomes.skipped(entry, lateSince(item, suspects, state), reported);
        });
  }

  /// Removes a page of versions from a bucket whose name the primary has given to another. They are
  /// kept unless the feed has reported the deletion. The entry's comparison then starts over.
  Future<BacklogOutcome> removeAbandoned(BacklogEntry entry, OpenBucket open) {
    var old = entry.item();
    var item = BacklogItem.ofBucket(old.lane(), old.bucket(), old.since(), old.absence());
    var again = new BacklogEntry(entry.id(), entry.revision(), item, entry.attempts(), null);
    var absence = item.absence() == AbsenceRule.SPARE ? AbsenceRule.KEEP : item.absence();
    var rules = new ReplicaRules(absence, BacklogLane.CHANGED);
    var issue = new AtomicReference<@Nullable ImportIssue>();
    var context = contextOf(item, open, issue);
    return replica
        .readAbandoned(item.bucket(), ABANDONED_KEYS)
        .compose(page -> {
          var keys = page.keys().values().stream().flatMap(Optional::stream).toList();
          if (keys.size() < page.keys().size()) {
            context.report(ImportIssueCode.REFUSED, null, null, "A key has too many versions.");
          }
          return TaskLimiter.forEach(
                  keys, CONCURRENT_REMOVALS, key -> key.synchronize(context, rules))
              .map(page.keys().size());
        })
        .map(count -> {
          if (count < ABANDONED_KEYS) {
            buckets.forget(item.bucket());
          }
          var reported = issue.get();
          if (reported != null) {
            return BacklogOutcomes.skipped(again, item.since(), reported);
          }
          return count == 0 ? postpone(again) : new BacklogOutcome(again, 0L);
        });
  }

  /// Returns the time from which a skipped key counts as lag. An entry of the first copy has no
  /// time, so it gets that of the oldest version that may be missing.
  private static Instant lateSince(
      BacklogItem item, List<SourceVersion> suspects, FeedState state) {
    if (item.since().isAfter(Instant.EPOCH)) {
      return item.since();
    }
    return suspects.stream()
        .map(version -> version.modified().minusMillis(Math.max(0, state.aheadMillis())))
        .filter(time -> time.isAfter(Instant.EPOCH) && time.isBefore(state.upTo()))
        .min(Instant::compareTo)
        .orElse(Instant.EPOCH);
  }

  private BucketContext contextOf(
      BacklogItem item, OpenBucket open, AtomicReference<@Nullable ImportIssue> firstIssue) {
    var name = item.bucket();
    var applied = open.applied();
    var source = new SourceBucket(replica.term, replica.downloads.within(name));
    source.configure(open.versioned(), applied.locks());
    return new BucketContext(
        replica.copy,
        name,
        source,
        applied.encrypts(),
        applied.locks(),
        item.lane() == BacklogLane.FOUND ? foundTransfers : feedTransfers,
        issue ->
            firstIssue.compareAndSet(
                null, issue.code() == ImportIssueCode.NEW_ETAG ? null : issue));
  }
}
