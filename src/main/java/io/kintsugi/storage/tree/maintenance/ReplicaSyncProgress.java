package io.kintsugi.storage.tree.maintenance;

import io.kintsugi.contract.tree.TreeContract.Tree;
import io.kintsugi.contract.tree.TreeMaintenanceContract.MirrorProgress;
import java.time.Duration;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/// Mutable counters and retry state of one [ReplicaSynchronizer] pass over a tree.
final class ReplicaSyncProgress {
  final Tree tree;
  final Instant started;
  final Runnable onProgress;
  @Nullable Instant ended;
  long keys;
  long synced;
  long sizeBytes;
  long sentBytes;
  long movedBytes;
  long failed;
  @Nullable String reason;

  boolean aborted;

  /// Paths that are missing from the mirror, but that no retry would copy.
  private long skipped;

  /// The shortest backoff among the failed keys, or null if none failed.
  private @Nullable Duration retryDelay;

  ReplicaSyncProgress(Tree tree, Instant started, Runnable onProgress) {
    this.onProgress = onProgress;
    this.tree = tree;
    this.started = started;
  }

  MirrorProgress snapshot() {
    return new MirrorProgress(
        started, ended, keys, synced, sizeBytes, sentBytes, movedBytes, failed + skipped, reason);
  }

  void recordFailure(String error) {
    failed++;
    reason = error;
  }

  void recordSkipped(String cause) {
    skipped++;
    reason = cause;
  }

  void retryAfter(Duration delay) {
    retryDelay = retryDelay == null || delay.compareTo(retryDelay) < 0 ? delay : retryDelay;
  }

  /// Returns the time from the end of this pass to the next.
  Duration pause() {
    return VerificationSchedule.mirrorPause(aborted, retryDelay);
  }
}
