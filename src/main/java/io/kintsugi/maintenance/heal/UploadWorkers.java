package io.kintsugi.maintenance.heal;

import io.kintsugi.maintenance.heal.pack.PackRepairPlan;
import io.kintsugi.maintenance.heal.repair.SegmentRepair;
import io.vertx.core.Future;
import java.util.ArrayDeque;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Function;

/// Runs the claimed uploads of deferred shards. An upload can take minutes, so these have worker
/// slots of their own and never keep a repair waiting. Confined to the heal event loop.
final class UploadWorkers {
  /// Leaves one of an origin's four I/O threads to other work.
  private static final int SLOTS = 3;

  private final Function<SegmentRepair, Future<?>> runSingle;
  private final Function<List<SegmentRepair>, Future<List<SegmentRepair>>> runBatch;
  private final Runnable onSlotFreed;
  private final Set<SegmentRepair> claimed = new HashSet<>();
  private final ArrayDeque<SegmentRepair> waiting = new ArrayDeque<>();
  private int busySlots;

  /// @param runBatch returns the uploads that must be repeated individually; never fails
  UploadWorkers(
      Function<SegmentRepair, Future<?>> runSingle,
      Function<List<SegmentRepair>, Future<List<SegmentRepair>>> runBatch,
      Runnable onSlotFreed) {
    this.runSingle = runSingle;
    this.runBatch = runBatch;
    this.onSlotFreed = onSlotFreed;
  }

  int freeSlots() {
    return Math.max(0, SLOTS - busySlots);
  }

  /// Returns how many uploads have been started and not yet removed.
  int size() {
    return claimed.size();
  }

  void remove(SegmentRepair upload) {
    claimed.remove(upload);
  }

  void start(List<SegmentRepair> uploads) {
    claimed.addAll(uploads);
    var batch = uploads.stream().filter(u -> PackRepairPlan.isBatchable(u.claim())).toList();
    uploads.stream().filter(u -> !PackRepairPlan.isBatchable(u.claim())).forEach(waiting::add);
    if (!batch.isEmpty()) {
      busySlots++;
      runBatch.apply(batch).map(waiting::addAll).onComplete(_ -> freeSlot());
    }
    startWaiting();
  }

  private void startWaiting() {
    while (busySlots < SLOTS && !waiting.isEmpty()) {
      busySlots++;
      runSingle.apply(waiting.remove()).onComplete(_ -> freeSlot());
    }
  }

  private void freeSlot() {
    busySlots--;
    startWaiting();
    onSlotFreed.run();
  }
}
