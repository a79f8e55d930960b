package io.kintsugi.storage.importer.site;

import io.kintsugi.common.lease.LeaseTerm;
import io.kintsugi.contract.importer.ImportContract.HoldDecision;
import io.kintsugi.contract.importer.ImportContract.ImportIssue;
import io.kintsugi.contract.importer.ImportContract.ImportIssueCode;
import io.kintsugi.contract.importer.ImportContract.ImportSource;
import io.kintsugi.contract.importer.ImportContract.SourceCredentials;
import io.kintsugi.contract.importer.ReplicationContract.SiteProblem;
import io.kintsugi.contract.importer.ReplicationContract.SiteProblemCode;
import io.kintsugi.contract.importer.ReplicationContract.SiteProgress;
import io.kintsugi.contract.importer.ReplicationContract.SiteRole;
import io.kintsugi.contract.importer.SiteBacklogContract;
import io.kintsugi.contract.importer.SiteBacklogContract.AbsenceRule;
import io.kintsugi.contract.importer.SiteBacklogContract.AddBacklog;
import io.kintsugi.contract.importer.SiteBacklogContract.BacklogItem;
import io.kintsugi.contract.importer.SiteBacklogContract.BacklogLane;
import io.kintsugi.contract.importer.SiteBacklogContract.BacklogSummary;
import io.kintsugi.contract.importer.SiteBacklogContract.GetBacklog;
import io.kintsugi.contract.importer.SiteBacklogContract.ResetBacklog;
import io.kintsugi.contract.importer.SiteBacklogContract.TakeBacklog;
import io.kintsugi.contract.importer.SiteFeedContract;
import io.kintsugi.contract.importer.SiteFeedContract.CursorState;
import io.kintsugi.contract.importer.SiteFeedContract.FeedCursor;
import io.kintsugi.contract.importer.SiteFeedContract.FeedPage;
import io.kintsugi.contract.importer.SiteFeedContract.PollChanges;
import io.kintsugi.contract.importer.SiteFeedContract.ReplicaReport;
import io.kintsugi.contract.importer.SiteFeedContract.SiteChanges;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.UntrustedText;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.storage.importer.copy.DeletionPolicy;
import io.kintsugi.storage.importer.copy.DeletionPolicy.Hold;
import io.kintsugi.storage.importer.site.BacklogWorker.FeedState;
import io.kintsugi.storage.importer.site.SiteComparison.Patrol;
import io.kintsugi.storage.importer.site.SiteComparison.Scan;
import io.kintsugi.storage.importer.source.SourceConnector;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Follows the change feed of a primary, for as long as the link's configuration stays the same.
///
/// Each page of the feed goes into the backlog, in one transaction with the cursor, and
/// [BacklogWorker] copies from there. The replica is therefore complete up to the time of its
/// cursor or of its oldest entry, whichever is earlier.
final class SiteFollower {
  private static final Logger LOG = LoggerFactory.getLogger(SiteFollower.class);
  private static final Duration GATHER = Duration.ofMillis(100);
  private static final Duration SHORT_WAIT = Duration.ofSeconds(1);
  private static final Duration MAX_RETRY = Duration.ofSeconds(10);
  private static final Duration PATROL_PAUSE = Duration.ofSeconds(30);

  /// Beyond this, comparisons stand in for further keys. Beyond twice as many, the feed waits.
  private static final long MAX_ENTRIES = 500_000;

  /// The primary, and what the replica's operator has chosen.
  record Link(
      String siteId,
      String peerId,
      ImportSource source,
      SourceCredentials credentials,
      Duration softDelete,
      boolean identities,
      long bytesPerSecond,
      Set<String> pausedBuckets) {}

  /// The stored position.
  ///
  /// @param upTo the time of the cursor; the epoch if it is unknown
  /// @param absence the rule for the comparison that follows if the cursor is null or too old
  record Position(@Nullable FeedCursor cursor, Instant upTo, AbsenceRule absence, Patrol patrol) {
    /// Without a position, nothing tells a deletion from a loss at the primary.
    static Position of(@Nullable String json) {
      return json == null
          ? new Position(null, Instant.EPOCH, AbsenceRule.KEEP, Patrol.START)
          : JsonCodec.decode(json, Position.class);
    }
  }

  private final LeaseTerm term;
  private final ReplicaContext replica;
  private final BacklogWorker worker;
  private BacklogSummary summary = new BacklogSummary(null, 0, null, false, List.of(), List.of());
  private long summaryExpiryNanos;

  /// The position as it is stored; null if it must be read first.
  private @Nullable String stored;

  private Optional<FeedState> state = Optional.empty();
  private Patrol patrol = Patrol.START;
  private @Nullable KintsugiException failure;
  private @Nullable Instant lastContact;
  private Instant probedUpTo = Instant.EPOCH;
  private Future<?> probing = Future.succeededFuture();
  private long askedNanos;
  private long behind;
  private int failures;
  private boolean active;

  SiteFollower(LeaseTerm term, SourceConnector connector, Link link) {
    this.term = term;
    replica = new ReplicaContext(term, connector, link);
    worker = new BacklogWorker(replica, () -> state);
    summaryExpiryNanos = term.nanos();
  }

  /// Forgets all progress. No follower may be running.
  ///
  /// @param cursor a position at which both sites were equal, or null to compare them
  /// @param rejoin whether that comparison keeps what the primary lacks
  static Future<?> reset(LeaseTerm term, @Nullable FeedCursor cursor, boolean rejoin) {
    var upTo = cursor == null ? Instant.EPOCH : term.clock().instant();
    var absence = rejoin ? AbsenceRule.KEEP_LOCKED : AbsenceRule.SPARE;
    var position = JsonCodec.encodeToString(new Position(cursor, upTo, absence, Patrol.START));
    return term.bus()
        .request(SiteBacklogContract.RESET_BACKLOG, new ResetBacklog(position, term.epoch()));
  }

  void start() {
    repeat(() -> replica.run(this::poll).otherwise(this::onFeedFailed).compose(term::timer));
    repeat(() -> term.timer(PATROL_PAUSE).compose(_ -> replica.run(this::patrol)));
  }

  private void repeat(Supplier<Future<?>> step) {
    SequentialFutures.repeat(() -> step.get().otherwiseEmpty().map(_ -> !replica.pass.isStopped()));
  }

  /// Completes when the follower can write no more.
  Future<Void> stop() {
    return replica.stop();
  }

  /// Leaves out a held bucket, whose comparison would start over and forget its hold.
  Future<Patrol> patrol() {
    var bucket = patrol.bucket();
    boolean skips = holds().containsKey(bucket) || isCrowded(bucket);
    var at = skips ? new Patrol(bucket, null, null) : patrol;
    return state
        .filter(_ -> !summary.comparing())
        .map(feed -> new SiteComparison(replica).patrol(at, feed.cursor(), feed.upTo()))
        .orElseGet(() -> Future.succeededFuture(patrol))
        .onSuccess(next -> {
          patrol = next;
          worker.wake();
        });
  }

  /// Reads one page of the feed, and returns the pause before the next.
  private Future<Duration> poll() {
    return (stored == null ? load() : refresh(false))
        .compose(_ -> {
          var from = Position.of(stored);
          // While work goes on, the primary gets a report every second.
          boolean brief = state.isEmpty() || active || worker.isBusy();
          return readChanges(from.cursor(), brief ? SHORT_WAIT : SiteFeedContract.MAX_WAIT)
              .compose(page -> store(from, page.changes()));
        });
  }

  private Future<FeedPage> readChanges(@Nullable FeedCursor cursor, Duration wait) {
    var progress = progress();
    var problem = failure == null ? progress.problem() : null;
    var report =
        new ReplicaReport(
            progress.completeUpTo(),
            progress.backlog(),
            problem == null ? null : problem.message());
    return replica
        .client
        .changes(new PollChanges(cursor, state.isEmpty() ? 0 : wait.toMillis(), report))
        .onSuccess(_ -> lastContact = term.clock().instant());
  }

  private Future<?> load() {
    return refresh(true)
        .compose(found -> {
          var position = Position.of(found.position());
          patrol = position.patrol();
          if (found.position() != null) {
            stored = found.position();
            return Future.succeededFuture();
          }
          var request = new ResetBacklog(JsonCodec.encodeToString(position), term.epoch());
          return replica
              .write(SiteBacklogContract.RESET_BACKLOG, request)
              .onSuccess(_ -> stored = request.position());
        });
  }

  private Future<Duration> store(Position from, SiteChanges changes) {
    var upTo = clamp(changes.upTo(), from.upTo());
    if (summary.entries() > 2 * MAX_ENTRIES && changes.state() == CursorState.VALID) {
      state =
          Optional.ofNullable(from.cursor())
              .map(at -> new FeedState(at, from.upTo(), this::isCrowded));
      worker.wake();
      return Future.succeededFuture(MAX_RETRY);
    }
    var next =
        JsonCodec.encodeToString(new Position(changes.next(), upTo, AbsenceRule.SPARE, patrol));
    return listWork(from, changes)
        .compose(items -> {
          active = !items.isEmpty();
          items.stream()
              .filter(item -> item.lane() == BacklogLane.SETTINGS)
              .forEach(item -> worker.forgetSettings(item.bucket()));
          return replica.write(
              SiteBacklogContract.ADD_BACKLOG,
              new AddBacklog(items, replica.paused(), stored, next, term.epoch()));
        })
        .map(_ -> {
          CrashPoint.SITE_FEED_STORED.hit();
          stored = next;
          behind = changes.behind();
          state = Optional.of(new FeedState(changes.next(), upTo, this::isCrowded));
          if (failure != null) {
            LOG.info("Replication continues");
            worker.retryNow();
          }
          failure = null;
          failures = 0;
          worker.wake();
          var pause = behind > 0 ? GATHER.dividedBy(10) : GATHER;
          return changes.state() == CursorState.VALID ? pause : SHORT_WAIT;
        });
  }

  private Future<List<BacklogItem>> listWork(Position from, SiteChanges changes) {
    var items = new ArrayList<BacklogItem>();
    var since = from.upTo();
    boolean valid = changes.state() == CursorState.VALID && from.cursor() != null;
    if (!valid || state.isEmpty() || (changes.identities() && replica.link.identities())) {
      items.add(BacklogItem.ofBucket(BacklogLane.SETTINGS, "", since, AbsenceRule.SPARE));
    }
    if (!valid) {
      LOG.info("Replication compares all buckets cursor={}", changes.state());
      boolean diverged = changes.state() == CursorState.DIVERGED && from.cursor() != null;
      var absence = diverged ? AbsenceRule.KEEP : from.absence();
      return replica
          .listBucketNames(true)
          .onSuccess(names -> names.forEach(name -> addComparison(items, name, since, absence)))
          .map(items);
    }
    for (var dirty : changes.buckets()) {
      var at = clamp(dirty.at(), since);
      if (dirty.deleted()) {
        addComparison(items, dirty.bucket(), at, AbsenceRule.DELETE);
      } else {
        items.add(
            BacklogItem.ofBucket(BacklogLane.SETTINGS, dirty.bucket(), at, AbsenceRule.SPARE));
      }
    }
    for (var dirty : changes.keys()) {
      var at = clamp(dirty.at(), since);
      items.add(
          isCrowded(dirty.bucket())
              ? BacklogItem.ofBucket(BacklogLane.COMPARISON, dirty.bucket(), at, AbsenceRule.SPARE)
              : new BacklogItem(
                  BacklogLane.CHANGED, dirty.bucket(), dirty.key(), at, AbsenceRule.DELETE, null));
    }
    items.removeIf(item -> !item.bucket().isEmpty() && !replica.covers(item.bucket()));
    // After a handover, the primary may have buckets of its own that are older than the cursor.
    return (state.isEmpty()
            ? replica.listBucketNames(false)
            : Future.succeededFuture(List.<String>of()))
        .onSuccess(
            names -> names.forEach(name -> addComparison(items, name, since, AbsenceRule.SPARE)))
        .map(items);
  }

  private static void addComparison(
      List<BacklogItem> items, String bucket, Instant since, AbsenceRule absence) {
    items.add(BacklogItem.ofBucket(BacklogLane.SETTINGS, bucket, since, AbsenceRule.SPARE));
    items.add(BacklogItem.ofBucket(BacklogLane.COMPARISON, bucket, since, absence));
  }

  private boolean isCrowded(String bucket) {
    return summary.entries() > MAX_ENTRIES || summary.crowded().contains(bucket);
  }

  /// A time in the future would hide any lag.
  private Instant clamp(Instant time, Instant earliest) {
    return Collections.min(
        List.of(time.isBefore(earliest) ? earliest : time, term.clock().instant()));
  }

  private Duration onFeedFailed(Throwable cause) {
    failure = KintsugiException.from(cause);
    stored = null;
    state = Optional.empty();
    probedUpTo = Instant.EPOCH;
    if (failures == 0 && !replica.pass.isStopped()) {
      LOG.warn(
          "Replication interrupted error=\"{}\"",
          UntrustedText.sanitize(failure.text()),
          failure.getCause());
    }
    return RetryPolicy.exponentialDelay(SHORT_WAIT, failures++, MAX_RETRY);
  }

  /// Counting takes longer the more there is, so a large backlog is counted less often.
  private Future<BacklogSummary> refresh(boolean force) {
    if (!force && term.nanos() - summaryExpiryNanos < 0) {
      return Future.succeededFuture(summary);
    }
    return replica
        .pass
        .request(SiteBacklogContract.GET_BACKLOG, new GetBacklog())
        .onSuccess(found -> {
          summary = found;
          summaryExpiryNanos = term.nanos() + found.entries() * 20_000;
        });
  }

  /// A caller who asks again at once is waiting for the time to advance, which on an idle primary
  /// would take until the long poll ends.
  Future<SiteProgress> status() {
    long gapMillis = (term.nanos() - askedNanos) / 1_000_000;
    askedNanos = term.nanos();
    if (gapMillis < 2_500
        && !active
        && state.isPresent()
        && probing.isComplete()
        && summary.entries() == 0) {
      probing = probe().transform(_ -> term.timer(SHORT_WAIT));
    }
    return refresh(false).map(_ -> progress());
  }

  /// Returns the end of the feed if everything up to there has been copied.
  private Future<Optional<FeedPage>> probe() {
    return refresh(true)
        .compose(found -> {
          var cursor = Position.of(found.position()).cursor();
          if (found.entries() > 0 || cursor == null) {
            return Future.succeededFuture(Optional.empty());
          }
          return readChanges(cursor, Duration.ZERO)
              .map(page -> {
                var changes = page.changes();
                if (changes.state() != CursorState.VALID
                    || changes.behind() + changes.keys().size() + changes.buckets().size() > 0
                    || changes.identities()) {
                  return Optional.empty();
                }
                probedUpTo = clamp(changes.upTo(), probedUpTo);
                return Optional.of(page);
              });
        });
  }

  /// Waits until all that a demoted primary has is here, and returns the end of its log. Fails with
  /// CONFLICT otherwise.
  Future<FeedCursor> awaitCaughtUp(Duration timeout) {
    worker.retryNow();
    return awaitCaughtUp(term.nanos() + timeout.toNanos());
  }

  private Future<FeedCursor> awaitCaughtUp(long deadlineNanos) {
    return probe()
        .compose(end -> {
          if (end.isPresent() && end.get().role() == SiteRole.DEMOTED) {
            return Future.succeededFuture(end.get().changes().next());
          }
          if (end.isPresent()) {
            throw KintsugiException.conflict(
                "The primary still accepts writes. Run `kintsugi replication demote` there first.");
          }
          if (term.nanos() - deadlineNanos > 0) {
            var problem = progress().problem();
            throw KintsugiException.conflict(
                "The replica has not caught up: %s changes remain. %s To switch without them, run `promote --force` here and `join --rejoin` on the demoted site, which keeps what was not copied."
                    .formatted(
                        progress().backlog(),
                        problem == null ? "Try again later." : problem.message()));
          }
          return term.timer(SHORT_WAIT.dividedBy(2)).compose(_ -> awaitCaughtUp(deadlineNanos));
        });
  }

  /// Fails with CONFLICT if the bucket has no hold, unless the replica is full.
  Future<?> decide(HoldDecision decision) {
    var bucket = decision.bucket();
    return refresh(true)
        .compose(_ -> {
          if (isFull() && decision.deletes() && !holds().containsKey(bucket)) {
            var keys = Map.of(bucket, decision.versions());
            var admit =
                new TakeBacklog(
                    List.of(), Map.of(), List.of(), List.of(), false, keys, term.epoch());
            return replica.write(SiteBacklogContract.TAKE_BACKLOG, admit).mapEmpty();
          }
          var hold =
              new DeletionPolicy("", holds().get(bucket), null).afterDecision(decision).hold();
          var absence = decision.deletes() ? AbsenceRule.SPARE : AbsenceRule.KEEP_LOCKED;
          var item =
              BacklogItem.ofBucket(BacklogLane.COMPARISON, bucket, term.clock().instant(), absence);
          return replica.add(List.of(Scan.from("", hold, 0).storeIn(item)));
        })
        .onSuccess(_ -> worker.retryNow());
  }

  private boolean isFull() {
    return summary.skipped().stream().anyMatch(entry -> entry.item().lane() == BacklogLane.FULL);
  }

  private Map<String, Hold> holds() {
    var holds = new HashMap<String, Hold>();
    for (var entry : summary.skipped()) {
      var hold = Scan.of(entry.item()).hold();
      if (hold != null && hold.deletes() == null) {
        holds.put(entry.item().bucket(), hold);
      }
    }
    return holds;
  }

  private SiteProgress progress() {
    var upTo = Collections.max(List.of(Position.of(summary.position()).upTo(), probedUpTo));
    upTo = Collections.min(List.of(upTo, Objects.requireNonNullElse(summary.oldest(), upTo)));
    var held = new HashMap<String, Long>();
    holds().forEach((bucket, hold) -> held.put(bucket, hold.versions()));
    var issues = new ArrayList<ImportIssue>();
    summary.skipped().forEach(entry -> issues.add(Objects.requireNonNull(entry.issue())));
    var problem = findProblem(issues, !held.isEmpty());
    for (var tree : replica.trees()) {
      issues.add(
          new ImportIssue(ImportIssueCode.SETTING, tree, null, null, "Trees are not replicated."));
    }
    for (var note : worker.identityNotes()) {
      issues.add(new ImportIssue(ImportIssueCode.RIGHTS, "", null, null, note));
    }
    boolean known = upTo.isAfter(Instant.EPOCH);
    return new SiteProgress(
        known ? upTo : null,
        summary.entries() + behind,
        problem,
        lastContact,
        summary.comparing() || !known,
        issues,
        held);
  }

  private @Nullable SiteProblem findProblem(List<ImportIssue> issues, boolean holds) {
    if (failure == null && isFull()) {
      return new SiteProblem(
          SiteProblemCode.REPLICA_FULL,
          "The replica is full and has stopped. Add an origin, purge, or let N waiting keys follow the primary with `kintsugi replication resume --confirm-deletions BUCKET:N`. "
              + issues.getFirst().message());
    }
    var cause = failure != null || issues.isEmpty() ? failure : worker.failure();
    if (cause != null) {
      var label = cause.detail(SiteProblemCode.DETAIL);
      var code =
          switch (cause.code()) {
            case AUTH_ERROR -> SiteProblemCode.REFUSED;
            case STORAGE_ERROR, QUOTA_EXCEEDED -> SiteProblemCode.REPLICA_FULL;
            default -> SiteProblemCode.FAILED;
          };
      return new SiteProblem(
          label == null ? code : LabeledEnum.parse(SiteProblemCode.class, label),
          UntrustedText.sanitize(cause.text()));
    }
    if (issues.isEmpty()) {
      return null;
    }
    var first = issues.getFirst();
    var subject = first.bucket() + (first.key() == null ? "" : "/" + first.key());
    return new SiteProblem(
        holds ? SiteProblemCode.DELETIONS_HELD : SiteProblemCode.INCOMPLETE,
        (subject.isEmpty() ? "" : UntrustedText.sanitize(subject) + ": ") + first.message());
  }
}
