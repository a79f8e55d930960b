package io.kintsugi.catalog.gc;

import io.kintsugi.core.Pure;

/// The next step for an orphan candidate. An orphan is marked for deletion after a grace period,
/// then quarantined, and deleted after a second grace period.
@Pure
enum OrphanAction {
  /// The file is referenced and was never marked, so it is not an orphan.
  FORGET,
  /// The file is referenced but already marked or quarantined.
  RESTORE,
  /// Marks the file for deletion, which blocks new references.
  CONDEMN,
  /// The file is marked, but a transaction that predates the mark is still running.
  CONDEMNED_LATELY,
  /// Moves the marked file to quarantine.
  QUARANTINE,
  /// Deletes the file from quarantine.
  REMOVE,
  /// The file's write session could still commit it.
  MAY_BE_COMMITTED,
  /// The grace period since the file was first seen has not elapsed.
  SEEN_LATELY,
  /// The quarantine period has not elapsed.
  IN_QUARANTINE;

  /// The facts about a candidate, read from one database snapshot.
  ///
  /// @param referenced whether a location or garbage shard refers to it
  /// @param uncommittable whether its session is closed or its counter is below the low watermark
  /// @param markVisible whether all transactions that started before it was marked have ended
  record Seen(
      String state,
      boolean known,
      boolean over,
      boolean seenLong,
      boolean heldLong,
      boolean settled) {}

  static OrphanAction of(Seen name) {
    if (name.known()) {
      return name.state().equals("seen") ? FORGET : RESTORE;
    }
    if (!name.over()) {
      return MAY_BE_COMMITTED;
    }
    return switch (name.state()) {
      case "seen" -> name.seenLong() ? CONDEMN : SEEN_LATELY;
      // The file may have been moved before a crash; the origin handles that case.
      case "condemned" -> name.settled() ? QUARANTINE : CONDEMNED_LATELY;
      default -> name.heldLong() && name.settled() ? REMOVE : IN_QUARANTINE;
    };
  }
}
