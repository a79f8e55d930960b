package io.kintsugi.federation.maintenance;

import io.kintsugi.contract.TreeContract.Tree;
import io.kintsugi.contract.TreeMaintenanceContract.Mirroring;
import java.time.Duration;
import java.time.Instant;
import org.jspecify.annotations.Nullable;

/// Mutable counters and retry state of one [ReplicaSynchronizer] pass over a tree.
final class ReplicaSyncProgress {
  final Tree tree;
  final Instant started;
  @Nullable Instant ended;
  long keys;
  long brought;
  long sizeBytes;
  long sentBytes;
  long movedBytes;
  long left;
  @Nullable String reason;

  boolean broken;

  boolean again;

  /// The shortest backoff among the failed keys, or null if none failed.
  private @Nullable Duration rest;

  ReplicaSyncProgress(Tree tree, Instant started) {
    this.tree = tree;
    this.started = started;
  }

  Mirroring told() {
    return new Mirroring(
        started, ended, keys, brought, sizeBytes, sentBytes, movedBytes, left, reason);
  }

  void failed(String why) {
    left++;
    reason = why;
  }

  void rests(Duration until) {
    rest = rest == null || until.compareTo(rest) < 0 ? until : rest;
  }

  boolean isDue(Tree now, Instant at) {
    var end = ended;
    return end != null
        && (again
            || !now.equals(tree)
            || !VerificationSchedule.nextPass(end, broken, rest).isAfter(at));
  }
}
