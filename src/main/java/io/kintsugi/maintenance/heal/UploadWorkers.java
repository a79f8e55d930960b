package io.kintsugi.maintenance.heal;

import io.kintsugi.maintenance.heal.pack.PackRepairBatch;
import io.kintsugi.maintenance.heal.pack.PackRepairPlan;
import io.kintsugi.maintenance.heal.repair.SegmentRepair;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.Function;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/// Runs the claimed uploads of deferred shards. An upload can take minutes, so these have worker
/// slots of their own and never keep a repair waiting. Confined to the heal event loop.
///
/// A dropped connection loses what is in flight. Parallel uploads gain nothing on a slow line, so
/// they run one at a time, in smaller packs, until the line has proved to be fast.
final class UploadWorkers {
  /// Leaves one of an origin's four I/O threads to other work.
  private static final int SLOTS = 3;

  /// An upload is slow if it takes longer than this latency and rate explain.
  private static final long FAST_LATENCY_MILLIS = 2_000;

  private static final long FAST_BYTES_PER_MILLI = 500;
  private static final Duration SLOW_LINE_MEMORY = Duration.ofMinutes(5);

  private final LongSupplier nanos;

  private final Function<SegmentRepair, Future<?>> runSingle;
  private final Function<List<SegmentRepair>, Future<List<SegmentRepair>>> runBatch;
  private final Runnable onSlotFreed;
  private final Set<SegmentRepair> claimed = new HashSet<>();
  private final ArrayDeque<SegmentRepair> waiting = new ArrayDeque<>();
  private int busySlots;
  private int slots = 1;
  private long slowUntilNanos;

  /// @param runBatch returns the uploads that must be repeated individually; never fails
  UploadWorkers(
      LongSupplier nanos,
      Function<SegmentRepair, Future<?>> runSingle,
      Function<List<SegmentRepair>, Future<List<SegmentRepair>>> runBatch,
      Runnable onSlotFreed) {
    this.nanos = nanos;
    slowUntilNanos = nanos.getAsLong();
    this.runSingle = runSingle;
    this.runBatch = runBatch;
    this.onSlotFreed = onSlotFreed;
  }

  int freeSlots() {
    return Math.max(0, slots - busySlots);
  }

  /// Returns the most bytes of small objects to upload in one request.
  long packBytes() {
    return slots == 1 ? PackRepairBatch.MAX_CHUNK_BYTES / 4 : PackRepairBatch.MAX_CHUNK_BYTES;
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
      runInSlot(batch, () -> runBatch.apply(batch).map(waiting::addAll));
    }
    startWaiting();
  }

  private void startWaiting() {
    while (busySlots < slots && !waiting.isEmpty()) {
      var upload = waiting.remove();
      runInSlot(List.of(upload), () -> runSingle.apply(upload));
    }
  }

  private void runInSlot(List<SegmentRepair> uploads, Supplier<Future<?>> task) {
    long bytes = uploads.stream().mapToLong(u -> u.claim().task().segment().shardBytes()).sum();
    long startNanos = nanos.getAsLong();
    busySlots++;
    task.get().onComplete(_ -> freeSlot(startNanos, bytes));
  }

  private void freeSlot(long startNanos, long bytes) {
    long now = nanos.getAsLong();
    if ((now - startNanos) / 1_000_000 > FAST_LATENCY_MILLIS + bytes / FAST_BYTES_PER_MILLI) {
      slowUntilNanos = now + SLOW_LINE_MEMORY.toNanos();
    }
    slots = now - slowUntilNanos < 0 ? 1 : SLOTS;
    busySlots--;
    startWaiting();
    onSlotFreed.run();
  }
}
