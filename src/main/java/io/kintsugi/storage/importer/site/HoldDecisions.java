package io.kintsugi.storage.importer.site;

import io.kintsugi.contract.importer.ImportContract.HoldDecision;
import io.kintsugi.contract.importer.SiteBacklogContract;
import io.kintsugi.contract.importer.SiteBacklogContract.AbsenceRule;
import io.kintsugi.contract.importer.SiteBacklogContract.AdmitDeletions;
import io.kintsugi.contract.importer.SiteBacklogContract.BacklogItem;
import io.kintsugi.contract.importer.SiteBacklogContract.BacklogLane;
import io.kintsugi.contract.importer.SiteBacklogContract.BacklogSummary;
import io.kintsugi.storage.importer.copy.DeletionHold;
import io.kintsugi.storage.importer.copy.DeletionRound;
import io.kintsugi.storage.importer.site.SiteComparison.Scan;
import io.vertx.core.Future;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/// Finds the deletions that a replica holds back, and carries out the operator's decisions on them.
final class HoldDecisions {
  private HoldDecisions() {}

  /// Returns the holds that wait for a decision, by bucket.
  static Map<String, DeletionHold> holds(BacklogSummary summary) {
    var holds = new HashMap<String, DeletionHold>();
    for (var entry : summary.skipped()) {
      var hold = Scan.of(entry.item()).hold();
      if (hold != null && hold.decision() == DeletionHold.Decision.OPEN) {
        holds.put(entry.item().bucket(), hold);
      }
    }
    return holds;
  }

  /// Returns whether a key has found no room, which holds back the deletions of all buckets.
  static boolean isFull(BacklogSummary summary) {
    return summary.skipped().stream().anyMatch(entry -> entry.item().lane() == BacklogLane.FULL);
  }

  /// Fails with CONFLICT if the bucket has no hold, unless the replica is full.
  static Future<?> apply(ReplicaContext replica, BacklogSummary summary, HoldDecision decision) {
    var bucket = decision.bucket();
    var held = holds(summary).get(bucket);
    if (held == null && decision.deletes() && isFull(summary)) {
      var request = new AdmitDeletions(bucket, decision.versions(), replica.term.epoch());
      return replica.write(SiteBacklogContract.ADMIT_DELETIONS, request);
    }
    var hold = DeletionHold.decide(held, decision);
    var absence = decision.deletes() ? AbsenceRule.SPARE : AbsenceRule.KEEP_LOCKED;
    var item =
        BacklogItem.ofBucket(
            BacklogLane.COMPARISON, bucket, replica.term.clock().instant(), absence);
    return replica.add(List.of(Scan.from("", DeletionRound.start(hold)).storeIn(item)));
  }
}
