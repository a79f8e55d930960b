package io.kintsugi.storage.importer.site;

import io.kintsugi.contract.importer.ImportContract.ImportIssue;
import io.kintsugi.contract.importer.ImportContract.ImportIssueCode;
import io.kintsugi.contract.importer.ReplicationContract.SiteProblem;
import io.kintsugi.contract.importer.ReplicationContract.SiteProblemCode;
import io.kintsugi.contract.importer.ReplicationContract.SiteProgress;
import io.kintsugi.contract.importer.ReplicationContract.SiteRow;
import io.kintsugi.contract.importer.SiteFeedContract;
import io.kintsugi.contract.importer.SiteFeedContract.CursorState;
import io.kintsugi.contract.importer.SiteFeedContract.DirtyBucket;
import io.kintsugi.contract.importer.SiteFeedContract.DirtyKey;
import io.kintsugi.contract.importer.SiteFeedContract.FeedCursor;
import io.kintsugi.contract.importer.SiteFeedContract.ReadSiteChanges;
import io.kintsugi.contract.importer.SiteFeedContract.ReplicaReport;
import io.kintsugi.contract.importer.SiteFeedContract.SiteChanges;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.UntrustedText;
import io.vertx.core.Future;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.BinaryOperator;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// What a primary knows about the replica of one link.
///
/// The replica reports only the changes that it has read. The primary adds those that its log has
/// after the replica's cursor, so the backlog also grows while the replica is paused or away.
final class ReplicaTracker {
  private static final Duration MAX_SILENCE = SiteFeedContract.MAX_WAIT.multipliedBy(4);
  private static final int MAX_ISSUES = 40;
  private static final long COUNT_TIMEOUT_MILLIS = 2_000;

  private final RuntimeEnvironment env;
  private ReplicaReport report;
  private @Nullable FeedCursor cursor;
  private @Nullable Instant lastCall;
  private Instant silentSince;

  /// @param completeUpTo the last stored time that the replica has reported
  ReplicaTracker(RuntimeEnvironment env, @Nullable Instant completeUpTo) {
    this.env = env;
    report = new ReplicaReport(completeUpTo, 0, null, null);
    silentSince = env.monotonicNow();
  }

  void recordCall(ReplicaReport next, @Nullable FeedCursor at) {
    report = next;
    cursor = at;
    lastCall = env.clock().instant();
    silentSince = env.monotonicNow();
  }

  @Nullable Instant completeUpTo() {
    return report.completeUpTo();
  }

  /// Returns whether the replica has said that it does not copy identities.
  boolean declinesIdentities() {
    return report.details() != null && !report.details().identities();
  }

  Future<SiteProgress> progress(SiteRow row) {
    if (!row.role().servesFeed()) {
      return Future.succeededFuture(toProgress(report, report.completeUpTo(), 0L, null));
    }
    var known = report;
    var problem = findProblem(row);
    var now = env.clock().instant();
    var uncounted = toProgress(known, limit(known, null, now), null, problem);
    if (cursor == null) {
      return Future.succeededFuture(uncounted);
    }
    var request = new ReadSiteChanges(cursor, row.buckets());
    return env.bus()
        .request(SiteFeedContract.PEEK_SITE_CHANGES, request, COUNT_TIMEOUT_MILLIS)
        .map(unread ->
            toProgress(known, limit(known, unread, now), countBacklog(known, unread), problem))
        .otherwise(uncounted);
  }

  /// Limits the reported time by the log, because this site's clock may have gone back since. A
  /// time in the future says nothing, unless the replica lacks no change at all.
  ///
  /// @param unread the changes after the replica's cursor at `now` or later; null if unknown
  private static @Nullable Instant limit(
      ReplicaReport known, @Nullable SiteChanges unread, Instant now) {
    var time = known.completeUpTo();
    if (time != null && time.isAfter(now)) {
      boolean atEnd =
          unread != null && unread.state() == CursorState.VALID && unread.bringsNoNews();
      return atEnd && known.backlog() == 0 ? now : null;
    }
    if (time == null || unread == null) {
      return time;
    }
    return Stream.concat(
            unread.keys().stream().map(DirtyKey::at),
            unread.buckets().stream().map(DirtyBucket::at))
        .reduce(time, BinaryOperator.minBy(Instant::compareTo));
  }

  /// Beyond one page, only the number of log entries is known, of which some need no copy. That
  /// will do while the replica works them off, but a replica that is away may lack none of them.
  private @Nullable Long countBacklog(ReplicaReport known, SiteChanges unread) {
    if (unread.state() != CursorState.VALID || (unread.behind() > 0 && isSilent())) {
      return null;
    }
    long queued = known.details() == null ? known.backlog() : known.details().queued();
    return queued + unread.keys().size() + unread.buckets().size() + unread.behind();
  }

  private boolean isSilent() {
    return env.monotonicNow().isAfter(silentSince.plus(MAX_SILENCE));
  }

  private @Nullable SiteProblem findProblem(SiteRow row) {
    if (row.peerId() == null) {
      return new SiteProblem(SiteProblemCode.UNREACHABLE, "No replica has joined yet.");
    }
    if (isSilent()) {
      var message = "The replica does not call. Check the status of replication there.";
      return new SiteProblem(SiteProblemCode.UNREACHABLE, message);
    }
    return report.problem() == null
        ? null
        : new SiteProblem(SiteProblemCode.INCOMPLETE, "The replica says: " + report.problem());
  }

  private SiteProgress toProgress(
      ReplicaReport known,
      @Nullable Instant upTo,
      @Nullable Long backlog,
      @Nullable SiteProblem problem) {
    boolean comparing = known.details() != null && known.details().comparing();
    return new SiteProgress(upTo, backlog, problem, lastCall, comparing, toIssues(known), Map.of());
  }

  private static List<ImportIssue> toIssues(ReplicaReport known) {
    var differences = known.details() == null ? null : known.details().differences();
    if (differences == null) {
      return List.of();
    }
    return differences.stream()
        .filter(Objects::nonNull)
        .limit(MAX_ISSUES)
        .map(text -> "The replica says: " + UntrustedText.sanitize(text))
        .map(text -> new ImportIssue(ImportIssueCode.RIGHTS, "", null, null, text))
        .toList();
  }
}
