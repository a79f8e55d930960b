package io.kintsugi.storage.importer.site;

import static io.kintsugi.core.diagnostics.InvariantCheck.holds;

import io.kintsugi.common.lease.LeaseTerm;
import io.kintsugi.contract.catalog.CatalogClockContract;
import io.kintsugi.contract.catalog.CatalogClockContract.AdoptClock;
import io.kintsugi.contract.importer.ImportContract.HoldDecision;
import io.kintsugi.contract.importer.ImportContract.ImportIssue;
import io.kintsugi.contract.importer.ImportContract.ImportIssueCode;
import io.kintsugi.contract.importer.ImportContract.ImportSource;
import io.kintsugi.contract.importer.ImportContract.SourceCredentials;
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
import io.kintsugi.contract.importer.SiteFeedContract;
import io.kintsugi.contract.importer.SiteFeedContract.CursorState;
import io.kintsugi.contract.importer.SiteFeedContract.DirtyKey;
import io.kintsugi.contract.importer.SiteFeedContract.FeedCursor;
import io.kintsugi.contract.importer.SiteFeedContract.FeedPage;
import io.kintsugi.contract.importer.SiteFeedContract.PollChanges;
import io.kintsugi.contract.importer.SiteFeedContract.ReplicaDetails;
import io.kintsugi.contract.importer.SiteFeedContract.ReplicaReport;
import io.kintsugi.contract.importer.SiteFeedContract.SiteChanges;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.UntrustedText;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.storage.importer.site.FollowerState.Connecting;
import io.kintsugi.storage.importer.site.FollowerState.Following;
import io.kintsugi.storage.importer.site.FollowerState.Idle;
import io.kintsugi.storage.importer.site.FollowerState.Loading;
import io.kintsugi.storage.importer.site.FollowerState.Stopped;
import io.kintsugi.storage.importer.site.SiteComparison.Patrol;
import io.kintsugi.storage.importer.source.SourceConnector;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Follows the change feed of a primary, for as long as the link's configuration stays the same.
///
/// Each page of the feed goes into the backlog, in one transaction with the cursor, and
/// [BacklogScheduler] has it copied from there. The replica is therefore complete up to the time of
/// its cursor or of its oldest entry, whichever is earlier.
///
/// Those are times of this site's clock, at which it has asked for the end of the primary's log.
/// The times of the changes are not used, since the primary's clock may differ or have been set.
final class SiteFollower {
  private static final Logger LOG = LoggerFactory.getLogger(SiteFollower.class);
  private static final Duration GATHER = Duration.ofMillis(100);
  private static final Duration SHORT_WAIT = Duration.ofSeconds(1);
  private static final Duration MAX_RETRY = Duration.ofSeconds(10);
  private static final Duration PATROL_PAUSE = Duration.ofSeconds(30);

  /// A response that is later than this leaves the backlog unknown.
  private static final Duration MAX_LATENESS = Duration.ofSeconds(3);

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
  /// @param aheadMillis how far the primary's clock was ahead at least; null if that is unknown
  /// @param clock what a promotion takes over from the primary; null if that is unknown
  record Position(
      @Nullable FeedCursor cursor,
      Instant upTo,
      AbsenceRule absence,
      Patrol patrol,
      @Nullable Long aheadMillis,
      @Nullable AdoptClock clock) {
    static Position first(@Nullable FeedCursor cursor, AbsenceRule absence) {
      return new Position(cursor, Instant.EPOCH, absence, Patrol.START, null, null);
    }

    /// Without a position, nothing tells a deletion from a loss at the primary.
    static Position of(@Nullable String json) {
      return json == null ? first(null, AbsenceRule.KEEP) : JsonCodec.decode(json, Position.class);
    }

    long knownAheadMillis() {
      return Objects.requireNonNullElse(aheadMillis, 0L);
    }
  }

  /// A page, which the primary has read between two times of this site's clock.
  private record TimedPage(FeedPage page, Instant readAfter, Instant received) {}

  /// Every write that was acknowledged before the time is at or before this number of the log.
  private record LogEnd(long seq, Instant time) {}

  private final LeaseTerm term;
  private final ReplicaContext replica;
  private final BucketApplier buckets;
  private final IdentityApplier identities;
  private final BacklogScheduler scheduler;
  private FollowerState state = new Idle();
  private BacklogSummary summary =
      new BacklogSummary(null, 0, null, null, false, List.of(), List.of(), List.of());
  private long summaryExpiryNanos;

  private Patrol patrol = Patrol.START;
  private @Nullable KintsugiException failure;
  private @Nullable Instant lastContact;
  private Instant probedUpTo = Instant.EPOCH;

  /// The next end of the log that the cursor will pass, while it is more than a page behind.
  private @Nullable LogEnd nextEnd;

  private Future<?> probing = Future.succeededFuture();

  /// When each unanswered call of the feed becomes late.
  private final List<Long> dueNanos = new ArrayList<>();

  private long askedNanos;
  private long behind;
  private int failures;
  private boolean active;

  SiteFollower(LeaseTerm term, SourceConnector connector, Link link) {
    this.term = term;
    replica = new ReplicaContext(term, connector, link);
    buckets = new BucketApplier(replica);
    identities = new IdentityApplier(replica, buckets);
    scheduler = new BacklogScheduler(replica, this::feed, buckets, identities);
    summaryExpiryNanos = term.nanos();
  }

  /// Forgets all progress. No follower may be running. The time stays unknown until the primary has
  /// listed its buckets, since a cursor says nothing about a bucket that this site lacks.
  ///
  /// @param cursor a position at which both sites were equal, or null to compare them
  /// @param rejoin whether that comparison keeps what the primary lacks
  static Future<?> reset(LeaseTerm term, @Nullable FeedCursor cursor, boolean rejoin) {
    var absence = rejoin ? AbsenceRule.KEEP_LOCKED : AbsenceRule.SPARE;
    var position = JsonCodec.encodeToString(Position.first(cursor, absence));
    return term.bus()
        .request(SiteBacklogContract.RESET_BACKLOG, new ResetBacklog(position, term.epoch()));
  }

  /// Makes this site protect the copied objects for as long as the primary would have. It is left
  /// to the promotion, since a replica expires none of them, and its own buckets must not wait.
  static Future<?> adoptClock(LeaseTerm term) {
    return term.bus()
        .request(SiteBacklogContract.GET_BACKLOG, new GetBacklog())
        .map(found -> Position.of(found.position()).clock())
        .compose(clock ->
            clock == null
                ? Future.<EmptyResponse>succeededFuture()
                : term.bus().request(CatalogClockContract.ADOPT_CLOCK, clock));
  }

  void start() {
    assert holds(state instanceof Idle, "a follower starts once");
    moveTo(new Loading());
    repeat(() -> replica.run(this::poll).otherwise(this::onFeedFailed).compose(term::timer));
    repeat(() -> term.timer(PATROL_PAUSE).compose(_ -> replica.run(this::patrol)));
  }

  private void moveTo(FollowerState next) {
    if (state instanceof Stopped) {
      return;
    }
    assert holds(state.leadsTo(next), "a follower skips no state");
    state = next;
  }

  private Optional<FeedState> feed() {
    return state instanceof Following following ? Optional.of(following.feed()) : Optional.empty();
  }

  private void repeat(Supplier<Future<?>> step) {
    SequentialFutures.repeat(() -> step.get().otherwiseEmpty().map(_ -> !replica.copy.isStopped()));
  }

  /// Completes when the follower can write no more.
  Future<Void> stop() {
    moveTo(new Stopped());
    return replica.stop();
  }

  /// Leaves out a held bucket, whose comparison would start over and forget its hold.
  Future<Patrol> patrol() {
    var bucket = patrol.bucket();
    boolean skips = HoldDecisions.holds(summary).containsKey(bucket) || isCrowded(bucket);
    var at = skips ? new Patrol(bucket, null, null) : patrol;
    return feed()
        .filter(_ -> !summary.comparing())
        .map(feed -> new SiteComparison(replica).patrol(at, feed.cursor(), feed.upTo()))
        .orElseGet(() -> Future.succeededFuture(patrol))
        .onSuccess(next -> {
          patrol = next;
          scheduler.wake();
        });
  }

  /// Reads one page of the feed, and returns the pause before the next.
  private Future<Duration> poll() {
    return switch (state) {
      case Loading _ -> load().compose(this::pollFrom);
      case Connecting(var stored) -> pollFrom(stored);
      case Following(var stored, _) -> refresh(false).compose(_ -> pollFrom(stored));
      case Idle _, Stopped _ -> throw new IllegalStateException("The follower is not running");
    };
  }

  private Future<Duration> pollFrom(String stored) {
    // While work goes on, the primary gets a report every second.
    var wait = active || scheduler.isBusy() ? SHORT_WAIT : SiteFeedContract.MAX_WAIT;
    return readChanges(
            Position.of(stored).cursor(), state instanceof Following ? wait : Duration.ZERO)
        .compose(page -> store(stored, page));
  }

  private Future<TimedPage> readChanges(@Nullable FeedCursor cursor, Duration wait) {
    var progress = progress();
    var problem = failure == null ? progress.problem() : null;
    var upTo = progress.completeUpTo();
    var report =
        new ReplicaReport(
            upTo == null ? null : toPrimaryTime(upTo),
            countKnownChanges(),
            problem == null ? null : problem.message(),
            new ReplicaDetails(
                summary.entries(),
                progress.comparing(),
                replica.link.identities(),
                listDifferences()));
    long sentNanos = term.nanos();
    Long due = sentNanos + wait.plus(MAX_LATENESS).toNanos();
    dueNanos.add(due);
    return replica
        .client
        .changes(new PollChanges(cursor, wait.toMillis(), report))
        .andThen(_ -> dueNanos.remove(due))
        .map(page -> {
          var now = term.clock().instant();
          var age = Duration.ofNanos(term.nanos() - sentNanos);
          boolean waited = page.changes().bringsNoNews() && age.compareTo(wait) >= 0;
          lastContact = now;
          return new TimedPage(page, now.minus(waited ? age.minus(wait) : age), now);
        });
  }

  private Instant toPrimaryTime(Instant time) {
    var there = time.plusMillis(Position.of(summary.position()).knownAheadMillis());
    return Collections.max(List.of(there, Instant.EPOCH));
  }

  /// Returns the stored position. If a rebuild has lost it, one is stored first.
  private Future<String> load() {
    return refresh(true)
        .compose(found -> {
          var position = Position.of(found.position());
          patrol = position.patrol();
          if (found.position() != null) {
            return Future.succeededFuture(found.position());
          }
          var request = new ResetBacklog(JsonCodec.encodeToString(position), term.epoch());
          return replica.write(SiteBacklogContract.RESET_BACKLOG, request).map(request.position());
        })
        .onSuccess(stored -> moveTo(new Connecting(stored)));
  }

  private Future<Duration> store(String stored, TimedPage read) {
    var from = Position.of(stored);
    var changes = read.page().changes();
    assert holds(
        changes.state() != CursorState.VALID || from.cursor() != null,
        "a page continues at a cursor");
    if (summary.entries() > 2 * MAX_ENTRIES && changes.state() == CursorState.VALID) {
      behind = changes.keys().size() + changes.buckets().size() + changes.behind();
      follow(stored, from);
      return Future.succeededFuture(MAX_RETRY);
    }
    var to = advance(from, read);
    var next = JsonCodec.encodeToString(to);
    return listWork(from, changes)
        .compose(items -> {
          active = !items.isEmpty();
          items.stream()
              .filter(item -> item.lane() == BacklogLane.SETTINGS)
              .forEach(this::forgetSettings);
          return replica.write(
              SiteBacklogContract.ADD_BACKLOG,
              new AddBacklog(items, replica.paused(), stored, next, term.epoch()));
        })
        .map(_ -> {
          CrashPoint.SITE_FEED_STORED.hit();
          behind = changes.behind();
          follow(next, to);
          var pause = behind > 0 ? GATHER.dividedBy(10) : GATHER;
          return changes.state() == CursorState.VALID ? pause : SHORT_WAIT;
        });
  }

  private Position advance(Position from, TimedPage read) {
    var changes = read.page().changes();
    var upTo = timeOf(from);
    var aheadMillis = from.aheadMillis();
    if (changes.behind() == 0) {
      upTo = Collections.max(List.of(upTo, read.readAfter()));
      aheadMillis = changes.upTo().toEpochMilli() - read.received().toEpochMilli() - 1;
      nextEnd = null;
    } else if (nextEnd == null || nextEnd.seq() <= changes.next().seq()) {
      upTo = nextEnd == null ? upTo : Collections.max(List.of(upTo, unlessFuture(nextEnd.time())));
      nextEnd = new LogEnd(changes.next().seq() + changes.behind(), read.readAfter());
    }
    var clock = changes.clock();
    var adopted =
        clock == null
            ? null
            : new AdoptClock(clock.trusted().until(read.received()).toMillis(), clock.lags());
    return new Position(changes.next(), upTo, AbsenceRule.SPARE, patrol, aheadMillis, adopted);
  }

  /// Returns the latest time at which the primary is known to have had nothing after the cursor.
  private Instant timeOf(Position position) {
    return Collections.max(List.of(unlessFuture(position.upTo()), unlessFuture(probedUpTo)));
  }

  /// A time in the future is from before a step back of this site's clock, and says nothing.
  private Instant unlessFuture(Instant time) {
    return time.isAfter(term.clock().instant()) ? Instant.EPOCH : time;
  }

  private void forgetSettings(BacklogItem item) {
    if (item.bucket().isEmpty()) {
      identities.forget();
    } else {
      buckets.forget(item.bucket());
    }
  }

  private void follow(String stored, Position at) {
    var cursor = Objects.requireNonNull(at.cursor());
    var feed = new FeedState(cursor, at.upTo(), at.knownAheadMillis(), this::isCrowded);
    moveTo(new Following(stored, feed));
    if (failure != null) {
      LOG.info("Replication continues");
      scheduler.retryNow();
    }
    failure = null;
    failures = 0;
    scheduler.wake();
  }

  private Future<List<BacklogItem>> listWork(Position from, SiteChanges changes) {
    var items = new ArrayList<BacklogItem>();
    var since = timeOf(from);
    boolean valid = changes.state() == CursorState.VALID && from.cursor() != null;
    if (!valid
        || state instanceof Connecting
        || (changes.identities() && replica.link.identities())) {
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
      if (dirty.deleted()) {
        addComparison(items, dirty.bucket(), since, AbsenceRule.DELETE);
      } else {
        items.add(
            BacklogItem.ofBucket(BacklogLane.SETTINGS, dirty.bucket(), since, AbsenceRule.SPARE));
      }
    }
    for (var dirty : changes.keys()) {
      items.add(
          isCrowded(dirty.bucket())
              ? BacklogItem.ofBucket(
                  BacklogLane.COMPARISON, dirty.bucket(), since, AbsenceRule.SPARE)
              : new BacklogItem(
                  BacklogLane.CHANGED,
                  dirty.bucket(),
                  dirty.key(),
                  since,
                  AbsenceRule.DELETE,
                  null));
    }
    // What is left out here, the periodic comparison finds.
    Objects.requireNonNullElse(changes.transitioned(), List.<DirtyKey>of()).stream()
        .filter(dirty -> !isCrowded(dirty.bucket()))
        .map(dirty -> BacklogItem.found(dirty.bucket(), dirty.key(), since, AbsenceRule.SPARE))
        .forEach(items::add);
    items.removeIf(item -> !item.bucket().isEmpty() && !replica.covers(item.bucket()));
    // The feed does not name a bucket that is older than the cursor of a handover.
    return (state instanceof Connecting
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

  private Duration onFeedFailed(Throwable cause) {
    failure = KintsugiException.from(cause);
    moveTo(new Loading());
    probedUpTo = Instant.EPOCH;
    nextEnd = null;
    if (failures == 0 && !replica.copy.isStopped()) {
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
        .copy
        .request(SiteBacklogContract.GET_BACKLOG, new GetBacklog())
        .onSuccess(found -> {
          summary = found;
          summaryExpiryNanos = term.nanos() + found.entries() * 20_000;
        });
  }

  /// On an idle primary, the time of completeness advances only when the long poll ends. A caller
  /// who asks again at once is waiting for that, so the primary is then probed in between.
  Future<SiteProgress> status() {
    long gapMillis = (term.nanos() - askedNanos) / 1_000_000;
    askedNanos = term.nanos();
    if (gapMillis < 2_500
        && !active
        && state instanceof Following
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
          var position = Position.of(found.position());
          var cursor = position.cursor();
          if (found.entries() > 0 || cursor == null || position.upTo().equals(Instant.EPOCH)) {
            return Future.succeededFuture(Optional.empty());
          }
          return readChanges(cursor, Duration.ZERO)
              .map(read -> {
                var changes = read.page().changes();
                if (changes.state() != CursorState.VALID || !changes.bringsNoNews()) {
                  return Optional.empty();
                }
                probedUpTo = read.readAfter();
                return Optional.of(read.page());
              });
        });
  }

  /// Waits until all that a demoted primary has is here, and returns the end of its log. Fails with
  /// CONFLICT otherwise.
  Future<FeedCursor> awaitCaughtUp(Duration timeout) {
    scheduler.retryNow();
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
                "The primary still accepts writes. Demote it first ('kintsugi replication demote').");
          }
          if (term.nanos() - deadlineNanos > 0) {
            var problem = progress().problem();
            throw KintsugiException.conflict(
                "The replica has not caught up: %s changes remain. %s To switch without them, promote this site by force and let the demoted site rejoin, which keeps what was not copied."
                    .formatted(
                        countKnownChanges(),
                        problem == null ? "Try again later." : problem.message()));
          }
          return term.timer(SHORT_WAIT.dividedBy(2)).compose(_ -> awaitCaughtUp(deadlineNanos));
        });
  }

  /// Fails with CONFLICT if the bucket has no hold, unless the replica is full.
  Future<?> decide(HoldDecision decision) {
    return refresh(true)
        .compose(found -> HoldDecisions.apply(replica, found, decision))
        .onSuccess(_ -> scheduler.retryNow());
  }

  private long countKnownChanges() {
    return summary.entries() + behind;
  }

  /// Returns whether the primary would have told this site of further changes.
  private boolean isInTouch() {
    return state instanceof Following && dueNanos.stream().allMatch(due -> term.nanos() - due < 0);
  }

  /// Only an administrator of the primary can close there what is closed here, so both sites show
  /// these as a problem.
  private List<String> listDifferences() {
    var restrictions = summary.restrictions().stream().map(ReplicaProblems::describe);
    return Stream.concat(restrictions.distinct(), identities.notes().stream()).toList();
  }

  private SiteProgress progress() {
    var upTo = timeOf(Position.of(summary.position()));
    if (summary.oldest() != null && summary.newest() != null) {
      upTo = Collections.min(List.of(upTo, summary.oldest(), unlessFuture(summary.newest())));
    }
    var held = new HashMap<String, Long>();
    HoldDecisions.holds(summary).forEach((bucket, hold) -> held.put(bucket, hold.versions()));
    var issues = new ArrayList<ImportIssue>();
    summary.skipped().forEach(entry -> issues.add(Objects.requireNonNull(entry.issue())));
    for (var bucket : replica.absentBuckets()) {
      var message =
          "The invitation names this bucket, but the primary has none of that name. If it was deleted by mistake, do not create it again: on the primary, restore it from the replica (`kintsugi replication restore %s --endpoint URL`). Otherwise create it, or invite and join again without it."
              .formatted(bucket);
      issues.add(new ImportIssue(ImportIssueCode.SETTING, bucket, null, null, message));
    }
    for (var note : listDifferences()) {
      issues.add(new ImportIssue(ImportIssueCode.RIGHTS, "", null, null, note));
    }
    var problem = ReplicaProblems.find(summary, failure, scheduler.failure(), issues);
    for (var tree : replica.trees()) {
      issues.add(
          new ImportIssue(ImportIssueCode.SETTING, tree, null, null, "Trees are not replicated."));
    }
    boolean known = upTo.isAfter(Instant.EPOCH);
    return new SiteProgress(
        known ? upTo : null,
        isInTouch() ? countKnownChanges() : null,
        problem,
        lastContact,
        summary.comparing() || !known,
        issues,
        held);
  }
}
