package io.kintsugi.storage.tree.maintenance;

import io.kintsugi.contract.tree.TreeContract.Tree;
import io.kintsugi.contract.tree.TreeMaintenanceContract.MaintenancePolicy;
import io.kintsugi.contract.tree.TreeMaintenanceContract.Verification;
import io.kintsugi.core.Pure;
import io.kintsugi.core.Schedules;
import java.time.Duration;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/// Computes when the next verification and the next mirror pass of a tree are due.
@Pure
final class VerificationSchedule {
  /// Keeps verification from competing with the first use of a new tree.
  private static final Duration INITIAL_DELAY = Duration.ofHours(1);

  private static final Duration MIRROR_INTERVAL = Duration.ofMinutes(10);

  private VerificationSchedule() {}

  /// Returns null if scheduled verification is disabled.
  ///
  /// @param last the latest verification, or null if there is none
  static @Nullable Instant nextVerification(Tree tree, @Nullable Verification last, Instant now) {
    long everyMillis = tree.effectiveMaintenance().verifyEveryMillis();
    if (everyMillis == MaintenancePolicy.NEVER) {
      return null;
    }
    if (last == null) {
      return dueAt(tree.created(), INITIAL_DELAY, now);
    }
    var ended = last.ended();
    return ended == null ? last.started() : dueAt(ended, Duration.ofMillis(everyMillis), now);
  }

  private static Instant dueAt(Instant event, Duration interval, Instant now) {
    return Schedules.isInFuture(event, now) ? now : event.plus(interval);
  }

  /// Returns false for a verification of an earlier tree with the same name.
  static boolean belongsTo(Tree tree, Verification verification, Instant now) {
    return !verification.started().isBefore(tree.created())
        || Schedules.isInFuture(tree.created(), now);
  }

  /// @param retryDelay the shortest backoff among the keys that failed, or null if none did
  static Duration mirrorPause(boolean aborted, @Nullable Duration retryDelay) {
    var pause =
        aborted ? PerKeyBackoff.INITIAL_DELAY : retryDelay == null ? MIRROR_INTERVAL : retryDelay;
    return pause.compareTo(MIRROR_INTERVAL) > 0 ? MIRROR_INTERVAL : pause;
  }
}
