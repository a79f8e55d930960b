package io.kintsugi.storage.importer.site;

import io.kintsugi.common.throttle.TaskLimiter;
import io.kintsugi.contract.access.SiteAccessContract;
import io.kintsugi.contract.importer.ImportContract.ImportIssue;
import io.kintsugi.contract.importer.ImportContract.ImportIssueCode;
import io.kintsugi.contract.importer.SiteBacklogContract;
import io.kintsugi.contract.importer.SiteBacklogContract.BacklogEntries;
import io.kintsugi.contract.importer.SiteBacklogContract.BacklogEntry;
import io.kintsugi.contract.importer.SiteBacklogContract.BacklogItem;
import io.kintsugi.contract.importer.SiteBacklogContract.BacklogLane;
import io.kintsugi.contract.importer.SiteBacklogContract.BacklogOutcome;
import io.kintsugi.contract.importer.SiteBacklogContract.TakeBacklog;
import io.kintsugi.contract.importer.SiteBucketContract;
import io.kintsugi.contract.importer.SiteBucketContract.AppliedBucket;
import io.kintsugi.contract.importer.SiteBucketContract.ExportSiteBuckets;
import io.kintsugi.contract.importer.SiteBucketContract.SiteBucket;
import io.kintsugi.contract.importer.SiteBucketContract.SiteBucketPage;
import io.kintsugi.contract.importer.SiteFeedContract.FeedCursor;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.core.UntrustedText;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.storage.importer.copy.BucketContext;
import io.kintsugi.storage.importer.copy.DeletionGuard;
import io.kintsugi.storage.importer.pass.BucketPreparation;
import io.kintsugi.storage.importer.source.ImportFailures;
import io.kintsugi.storage.importer.source.SourceBucket;
import io.kintsugi.storage.importer.source.SourceVersion;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Works off a replica's backlog.
///
/// An entry says only that something may differ. Its work starts from the present state of both
/// sites, so it can be repeated after a crash, and many changes to a key cost one visit.
final class BacklogWorker {
  private static final Logger LOG = LoggerFactory.getLogger(BacklogWorker.class);

  /// Lets entries and outcomes gather for one transaction.
  private static final Duration GATHER = Duration.ofMillis(50);

  private static final Duration FIRST_RETRY = Duration.ofMillis(500);
  private static final Duration MAX_RETRY = Duration.ofSeconds(30);
  private static final Duration MAX_KEY_RETRY = Duration.ofHours(1);

  /// Each change of an identity grows the journal and the audit log, so it costs this much time.
  private static final Duration IDENTITY_COST = Duration.ofSeconds(10);

  private static final Duration IDENTITY_CREDIT = IDENTITY_COST.multipliedBy(50_000);

  /// A failure that a concurrent change explains is not reported before this attempt.
  private static final int PATIENT_ATTEMPTS = 4;

  /// The state of the feed before some entries were taken. A later cursor could hide that the
  /// primary has diverged, while the entries still have the rule from before.
  record FeedState(FeedCursor cursor, Instant upTo, Predicate<String> isCrowded) {}

  /// Holds twice as many entries as it works on, so that the next histories are read meanwhile.
  private record Lane(int width, TaskLimiter work, TaskLimiter reads) {
    Lane(int width, int reads) {
      this(width, new TaskLimiter(width), new TaskLimiter(reads));
    }
  }

  /// A bucket is `gone` if the primary lacks it.
  private record OpenBucket(AppliedBucket applied, boolean versioned, boolean gone) {}

  private final Map<BacklogLane, Lane> lanes =
      Map.of(
          BacklogLane.SETTINGS, new Lane(4, 1),
          BacklogLane.CHANGED, new Lane(32, 4),
          BacklogLane.LARGE, new Lane(6, 1),
          BacklogLane.FOUND, new Lane(24, 1),
          BacklogLane.FULL, new Lane(8, 1),
          BacklogLane.COMPARISON, new Lane(1, 1));

  private final TaskLimiter feedTransfers = new TaskLimiter(BucketContext.LARGE_TRANSFERS);

  /// Enough to keep the line busy while some transfers commit or wait for their first byte.
  private final TaskLimiter foundTransfers = new TaskLimiter(2 * BucketContext.LARGE_TRANSFERS);

  private final ReplicaContext replica;
  private final Supplier<Optional<FeedState>> feed;
  private final Map<Long, BacklogLane> busy = new HashMap<>();
  private final List<BacklogOutcome> outcomes = new ArrayList<>();
  private final Map<String, Future<OpenBucket>> opened = new HashMap<>();
  private final KeyedSerialExecutor bucketChanges = new KeyedSerialExecutor();

  /// The buckets in which the uploads of earlier followers have been aborted.
  private final Set<String> cleaned = new HashSet<>();

  private List<String> identityNotes = List.of();
  private Instant identitiesPaidUntil = Instant.MIN;
  private @Nullable KintsugiException failure;
  private long failedNanos;
  private boolean retry = true;
  private boolean scheduled;
  private boolean woken;

  /// @param feed is empty while the feed fails, and nothing is started then
  BacklogWorker(ReplicaContext replica, Supplier<Optional<FeedState>> feed) {
    this.replica = replica;
    this.feed = feed;
  }

  /// Returns a recent failure that was not confined to its entry, such as a full pool.
  @Nullable KintsugiException failure() {
    return replica.term.nanos() - failedNanos < 2 * MAX_RETRY.toNanos() ? failure : null;
  }

  boolean isBusy() {
    return !busy.isEmpty();
  }

  List<String> identityNotes() {
    return identityNotes;
  }

  void forgetSettings(String bucket) {
    opened.remove(bucket);
  }

  void retryNow() {
    retry = true;
    wake();
  }

  void wake() {
    woken = true;
    if (scheduled || replica.pass.isStopped()) {
      return;
    }
    scheduled = true;
    boolean failing = failure != null && replica.term.nanos() - failedNanos < 1_000_000_000;
    replica
        .term
        .timer(failing ? Duration.ofSeconds(2) : GATHER)
        .compose(_ -> take())
        .onFailure(cause -> recordFailure(KintsugiException.from(cause)))
        .onComplete(taken -> {
          scheduled = false;
          if (woken || taken.failed()) {
            wake();
          }
        });
  }

  /// If the outcomes are lost, their work is done again.
  private Future<BacklogEntries> take() {
    woken = false;
    outcomes.forEach(outcome -> busy.remove(outcome.entry().id()));
    var state = feed.get();
    var limits = new EnumMap<BacklogLane, Integer>(BacklogLane.class);
    lanes.forEach((name, lane) -> {
      int held = Collections.frequency(busy.values(), name);
      limits.put(name, state.isEmpty() || held > lane.width() ? 0 : 2 * lane.width() - held);
    });
    var request =
        new TakeBacklog(
            outcomes,
            limits,
            List.copyOf(busy.keySet()),
            replica.paused(),
            retry,
            Map.of(),
            replica.term.epoch());
    outcomes.clear();
    retry = false;
    return replica
        .write(SiteBacklogContract.TAKE_BACKLOG, request)
        .onFailure(_ -> retry |= request.retry())
        .onSuccess(taken -> {
          taken.entries().forEach(entry -> busy.put(entry.id(), entry.item().lane()));
          taken.entries().stream()
              .collect(Collectors.groupingBy(entry -> entry.item().lane() + entry.item().bucket()))
              .values()
              .forEach(group -> start(group, state.orElseThrow()));
        });
  }

  /// Starts entries of one lane and bucket.
  private void start(List<BacklogEntry> entries, FeedState state) {
    var first = entries.getFirst();
    switch (first.item().lane()) {
      case SETTINGS -> attempt(first, () -> applySettings(first).map(_ -> done(first, state)));
      case COMPARISON -> attempt(first, () -> compare(first, state));
      default ->
          laneOf(first)
              .reads()
              .run(() -> replica.run(() -> startKeys(entries, state)))
              .onFailure(cause -> entries.forEach(entry -> finish(failed(entry, cause))));
    }
  }

  private Lane laneOf(BacklogEntry entry) {
    return Objects.requireNonNull(lanes.get(entry.item().lane()));
  }

  private Future<?> attempt(BacklogEntry entry, Supplier<Future<BacklogOutcome>> work) {
    return laneOf(entry)
        .work()
        .run(() -> replica.run(work))
        .otherwise(cause -> failed(entry, cause))
        .onSuccess(this::finish);
  }

  private void finish(BacklogOutcome outcome) {
    outcomes.add(outcome);
    wake();
    // Each response of the feed wakes the worker too, which covers the longer delays.
    var delayMillis = outcome.delayMillis();
    if (delayMillis != null && delayMillis > 0 && delayMillis < MAX_RETRY.toMillis()) {
      replica.term.after(FIRST_RETRY.plusMillis(delayMillis), this::wake);
    }
  }

  private Future<BacklogOutcome> compare(BacklogEntry entry, FeedState state) {
    var bucket = entry.item().bucket();
    if (state.isCrowded().test(bucket)) {
      return Future.succeededFuture(new BacklogOutcome(entry, MAX_RETRY.toMillis()));
    }
    return open(bucket)
        .compose(open -> isUnknown(bucket, open.gone()))
        .compose(unknown ->
            unknown
                ? Future.succeededFuture(done(entry, state))
                : new SiteComparison(replica).advance(entry, state.cursor()));
  }

  /// A local bucket of that name is then none of replication's business.
  private Future<Boolean> isUnknown(String bucket, boolean gone) {
    return gone ? replica.buckets.list(bucket).map(Map::isEmpty) : Future.succeededFuture(false);
  }

  private Future<?> applySettings(BacklogEntry entry) {
    var name = entry.item().bucket();
    if (name.isEmpty()) {
      return replica
          .listBuckets("")
          .compose(_ -> replica.link.identities() ? applyIdentities() : Future.succeededFuture());
    }
    forgetSettings(name);
    return open(name)
        .compose(open -> {
          var pending = open.applied().pending();
          return pending == null
              ? Future.succeededFuture()
              : Future.failedFuture(ImportFailures.issue(ImportIssueCode.CHANGED, pending));
        });
  }

  private Future<?> applyIdentities() {
    var now = replica.term.monotonicNow();
    if (identitiesPaidUntil.isAfter(now.plus(IDENTITY_CREDIT))) {
      throw ImportFailures.issue(
          ImportIssueCode.REFUSED,
          "The primary changes identities too often. If that is intended, pause and resume.");
    }
    var from = Collections.max(List.of(now, identitiesPaidUntil));
    return replica
        .client
        .identities()
        .compose(set -> replica.pass.request(SiteAccessContract.APPLY_IDENTITIES, set))
        .onSuccess(applied -> {
          identityNotes = applied.notes();
          identitiesPaidUntil = from.plus(IDENTITY_COST.multipliedBy(applied.changes()));
        });
  }

  /// Brings the bucket itself up to date, unless that was done since it last changed.
  private Future<OpenBucket> open(String name) {
    var open = opened.get(name);
    if (open == null) {
      var request = new ExportSiteBuckets(List.of(), List.of(name), "");
      Function<SiteBucketPage, Future<OpenBucket>> follow =
          page -> page.buckets().isEmpty() ? remove(name) : apply(page.buckets().getFirst());
      open = bucketChanges.submit(name, () -> replica.client.buckets(request).compose(follow));
      opened.put(name, open);
    }
    return open.andThen(result -> {
      if (result.failed() || result.result().gone()) {
        forgetSettings(name);
      }
    });
  }

  private Future<OpenBucket> apply(SiteBucket bucket) {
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
                : (local.containsValue(0L)
                        ? replica.buckets.protect(name)
                        : Future.succeededFuture())
                    .compose(_ -> abortLeftovers(name))
                    .compose(_ -> replica.buckets.removeIfEmpty(name)))
        .map(removed ->
            new OpenBucket(
                new AppliedBucket(false, false, false, removed ? null : pending), true, true));
  }

  private Future<Void> abortLeftovers(String bucket) {
    return cleaned.add(bucket)
        ? BucketPreparation.abortUploads(
                replica.term, bucket, SiteBucketContract.LIST_REPLICA_UPLOADS)
            .otherwiseEmpty()
        : Future.succeededFuture();
  }

  /// Completes when the next histories may be read. Fails only if it has started no entry.
  private Future<Void> startKeys(List<BacklogEntry> entries, FeedState state) {
    var bucket = entries.getFirst().item().bucket();
    var keys = entries.stream().map(entry -> entry.item().key()).toList();
    return replica
        .readKeys(bucket, keys, state.cursor())
        .compose(page ->
            isUnknown(bucket, !page.exists())
                .compose(unknown -> {
                  var started = new ArrayList<Future<?>>();
                  for (var entry : entries) {
                    var pair = page.keys().getOrDefault(entry.item().key(), Optional.empty());
                    if (unknown || !page.keys().containsKey(entry.item().key())) {
                      finish(unknown ? done(entry, state) : new BacklogOutcome(entry, 0L));
                    } else if (pair.isEmpty()) {
                      var message = "The key has too many versions.";
                      finish(failed(entry, ImportFailures.issue(ImportIssueCode.REFUSED, message)));
                    } else {
                      started.add(attempt(entry, () -> copy(entry, pair.get(), state)));
                    }
                  }
                  return page.heavy() ? Future.join(started).mapEmpty() : Future.succeededFuture();
                }));
  }

  private Future<BacklogOutcome> copy(BacklogEntry entry, ReplicatedKey key, FeedState state) {
    var item = entry.item();
    var missing =
        key.comparison().source().stream()
            .filter(each -> key.comparison().copyOf(each) == null)
            .toList();
    if (item.lane() == BacklogLane.CHANGED
        && missing.stream().anyMatch(each -> each.sizeBytes() >= BucketContext.LARGE_BYTES)) {
      return Future.succeededFuture(
          new BacklogOutcome(
              move(entry, BacklogLane.LARGE, item.since(), entry.attempts(), entry.issue()), 0L));
    }
    var issue = new AtomicReference<@Nullable ImportIssue>();
    return open(item.bucket())
        .compose(open -> {
          if (!open.versioned()
              && missing.stream().anyMatch(each -> !each.id().equals(SourceVersion.NULL_ID))) {
            throw ImportFailures.issue(
                ImportIssueCode.CHANGED, "Its bucket has no versioning yet.");
          }
          return key.synchronize(contextOf(item, open, issue), item.absence());
        })
        .map(_ -> {
          CrashPoint.SITE_KEY_COPIED.hit();
          var reported = issue.get();
          if (reported == null) {
            return done(entry, state);
          }
          // What the first copy skips is as late as it is old.
          var since =
              (missing.isEmpty() ? key.comparison().source() : missing)
                  .stream()
                      .map(SourceVersion::modified)
                      .filter(
                          time -> item.since().equals(Instant.EPOCH) && time.isAfter(Instant.EPOCH))
                      .min(Instant::compareTo)
                      .filter(state.upTo()::isAfter)
                      .orElse(item.since());
          return skipped(entry, since, reported, MAX_KEY_RETRY);
        });
  }

  private BucketContext contextOf(
      BacklogItem item, OpenBucket open, AtomicReference<@Nullable ImportIssue> firstIssue) {
    var name = item.bucket();
    var applied = open.applied();
    var source = new SourceBucket(replica.term, replica.downloads.within(name));
    source.configure(open.versioned(), applied.locks());
    var guard = new DeletionGuard(replica.pass, name, "", () -> Future.succeededFuture(""), false);
    return new BucketContext(
        replica.pass,
        name,
        source,
        guard,
        applied.encrypts(),
        applied.locks(),
        item.lane() == BacklogLane.FOUND ? foundTransfers : feedTransfers,
        issue ->
            firstIssue.compareAndSet(
                null, issue.code() == ImportIssueCode.NEW_ETAG ? null : issue));
  }

  /// An entry that was added again stays, but now lacks only what the feed had not reached.
  private static BacklogOutcome done(BacklogEntry entry, FeedState state) {
    return new BacklogOutcome(move(entry, entry.item().lane(), state.upTo(), 0, null), null);
  }

  private BacklogOutcome failed(BacklogEntry entry, Throwable cause) {
    var error = KintsugiException.from(cause);
    var code =
        ImportFailures.isOutdatedPlan(error) || ImportFailures.isMissing(error)
            ? ImportIssueCode.CHANGED
            : ImportFailures.issueOf(error);
    if (code == null) {
      recordFailure(error);
    }
    var item = entry.item();
    var key = item.key().isEmpty() ? null : item.key();
    var issue =
        new ImportIssue(
            code == null ? ImportIssueCode.REFUSED : code,
            item.bucket(),
            key,
            null,
            UntrustedText.sanitize(error.text()));
    if (code != null || key == null) {
      return skipped(entry, item.since(), issue, key == null ? MAX_RETRY : MAX_KEY_RETRY);
    }
    var next = skipped(entry, item.since(), issue, MAX_RETRY);
    var full = move(entry, BacklogLane.FULL, item.since(), entry.attempts() + 1, issue);
    return error.is(FailureCode.STORAGE_ERROR) || item.lane() == BacklogLane.FULL
        ? new BacklogOutcome(full, next.delayMillis())
        : next;
  }

  private void recordFailure(KintsugiException error) {
    if (failure() == null && !replica.pass.isStopped()) {
      LOG.warn(
          "Replication cannot copy error=\"{}\"",
          UntrustedText.sanitize(error.text()),
          error.getCause());
    }
    failure = error;
    failedNanos = replica.term.nanos();
  }

  private BacklogOutcome skipped(
      BacklogEntry entry, Instant since, ImportIssue issue, Duration maxDelay) {
    var item = entry.item();
    int attempts = entry.attempts() + 1;
    boolean patient = attempts < PATIENT_ATTEMPTS;
    if (issue.code() != ImportIssueCode.CUSTOMER_KEY) {
      forgetSettings(item.bucket());
    }
    var lane = patient || item.key().isEmpty() ? item.lane() : BacklogLane.FOUND;
    return new BacklogOutcome(
        move(entry, lane, since, attempts, patient && !issue.code().isError() ? null : issue),
        RetryPolicy.exponentialDelay(FIRST_RETRY, entry.attempts(), maxDelay).toMillis());
  }

  private static BacklogEntry move(
      BacklogEntry entry,
      BacklogLane lane,
      Instant since,
      int attempts,
      @Nullable ImportIssue issue) {
    var old = entry.item();
    var item = new BacklogItem(lane, old.bucket(), old.key(), since, old.absence(), old.scan());
    return new BacklogEntry(entry.id(), entry.revision(), item, attempts, issue);
  }
}
