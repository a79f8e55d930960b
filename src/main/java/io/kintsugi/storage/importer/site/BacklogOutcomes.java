package io.kintsugi.storage.importer.site;

import io.kintsugi.contract.importer.ImportContract.ImportIssue;
import io.kintsugi.contract.importer.ImportContract.ImportIssueCode;
import io.kintsugi.contract.importer.SiteBacklogContract.BacklogEntry;
import io.kintsugi.contract.importer.SiteBacklogContract.BacklogItem;
import io.kintsugi.contract.importer.SiteBacklogContract.BacklogLane;
import io.kintsugi.contract.importer.SiteBacklogContract.BacklogOutcome;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.core.UntrustedText;
import io.kintsugi.storage.importer.source.ImportFailures;
import java.time.Duration;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/// Decides what becomes of a backlog entry after an attempt: its lane, its delay and its issue.
final class BacklogOutcomes {
  static final Duration FIRST_RETRY = Duration.ofMillis(500);
  static final Duration MAX_RETRY = Duration.ofSeconds(30);
  private static final Duration MAX_KEY_RETRY = Duration.ofHours(1);

  /// A failure that a concurrent change explains is not reported before this attempt.
  private static final int PATIENT_ATTEMPTS = 4;

  private BacklogOutcomes() {}

  /// If the entry was added again during the attempt, it stays in the backlog. It then lacks only
  /// changes after the feed's time.
  static BacklogOutcome done(BacklogEntry entry, FeedState state) {
    return new BacklogOutcome(move(entry, entry.item().lane(), state.upTo(), 0, null), null);
  }

  /// Moves an entry to another lane, where it is due at once.
  static BacklogOutcome moved(BacklogEntry entry, BacklogLane lane) {
    return new BacklogOutcome(
        move(entry, lane, entry.item().since(), entry.attempts(), entry.issue()), 0L);
  }

  /// Returns null for a failure that is not confined to its entry, such as a full pool.
  static @Nullable ImportIssueCode issueCodeOf(KintsugiException error) {
    return ImportFailures.isOutdatedPlan(error) || ImportFailures.isMissing(error)
        ? ImportIssueCode.CHANGED
        : ImportFailures.issueOf(error);
  }

  static BacklogOutcome failed(BacklogEntry entry, KintsugiException error) {
    var code = issueCodeOf(error);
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
      return retried(entry, item.since(), issue, key == null ? MAX_RETRY : MAX_KEY_RETRY);
    }
    var next = retried(entry, item.since(), issue, MAX_RETRY);
    var full = move(entry, BacklogLane.FULL, item.since(), entry.attempts() + 1, issue);
    return error.is(FailureCode.STORAGE_ERROR) || item.lane() == BacklogLane.FULL
        ? new BacklogOutcome(full, next.delayMillis())
        : next;
  }

  /// Keeps a key of which some versions were not copied.
  ///
  /// @param since the key lacks no earlier write
  static BacklogOutcome skipped(BacklogEntry entry, Instant since, ImportIssue issue) {
    return retried(entry, since, issue, MAX_KEY_RETRY);
  }

  private static BacklogOutcome retried(
      BacklogEntry entry, Instant since, ImportIssue issue, Duration maxDelay) {
    var item = entry.item();
    int attempts = entry.attempts() + 1;
    boolean patient = attempts < PATIENT_ATTEMPTS;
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
