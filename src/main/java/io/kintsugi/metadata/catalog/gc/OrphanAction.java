package io.kintsugi.metadata.catalog.gc;

import io.kintsugi.core.Pure;
import java.util.Locale;

/// The next step for an orphan candidate. An orphan is marked for deletion after a grace period,
/// then quarantined, and deleted after a second grace period. An emptied pack skips both periods.
@Pure
enum OrphanAction {
  /// The file is referenced and was never marked, so it is not an orphan.
  DISMISS,
  /// The file is referenced but already marked or quarantined.
  RESTORE,
  /// Marks the file for deletion, which blocks new references.
  MARK,
  /// The file is marked, but a transaction that predates the mark is still running.
  AWAIT_TRANSACTIONS,
  /// Moves the marked file to quarantine.
  QUARANTINE,
  /// Deletes the file from quarantine.
  REMOVE,
  /// The file's write session could still commit it.
  AWAIT_SESSION,
  /// The grace period since the file was first seen has not elapsed.
  AWAIT_GRACE,
  /// The quarantine period has not elapsed.
  KEEP_IN_QUARANTINE;

  /// The progress of a candidate, as stored in `orphan_candidate.state`.
  enum State {
    SEEN,
    MARKED,
    QUARANTINED;

    static State fromSql(String value) {
      return valueOf(value.toUpperCase(Locale.ROOT));
    }
  }

  /// The facts about a candidate, read from one database snapshot.
  ///
  /// @param referenced whether a location or garbage shard refers to it
  /// @param uncommittable whether its session is closed or its counter is below the low watermark
  /// @param markVisible whether all transactions that started before it was marked have ended
  record CandidateFacts(
      State state,
      boolean referenced,
      boolean uncommittable,
      boolean graceElapsed,
      boolean quarantineElapsed,
      boolean markVisible) {}

  static OrphanAction decide(CandidateFacts candidate) {
    if (candidate.referenced()) {
      return candidate.state() == State.SEEN ? DISMISS : RESTORE;
    }
    if (!candidate.uncommittable()) {
      return AWAIT_SESSION;
    }
    return switch (candidate.state()) {
      case SEEN -> candidate.graceElapsed() ? MARK : AWAIT_GRACE;
      // The file may have been moved before a crash; the origin handles that case.
      case MARKED -> candidate.markVisible() ? QUARANTINE : AWAIT_TRANSACTIONS;
      case QUARANTINED ->
          candidate.quarantineElapsed() && candidate.markVisible() ? REMOVE : KEEP_IN_QUARANTINE;
    };
  }
}
