package io.kintsugi.maintenance.heal;

import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.GetDeviceKind;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.maintenance.heal.repair.HealClaim.RepairOutcome;
import io.kintsugi.maintenance.heal.repair.RepairRun;
import io.kintsugi.maintenance.heal.repair.SegmentRepair;
import io.kintsugi.maintenance.heal.throttle.HealMemoryBudget;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.function.BiFunction;
import java.util.function.IntSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Decides which claimed repairs form a [RepairRun], and keeps successive runs overlapping.
/// Confined to the heal event loop.
final class RunWorkers {
  private static final Logger LOG = LoggerFactory.getLogger(RunWorkers.class);

  /// One run reads, one writes and reads back, and one commits.
  private static final int MAX_RUNS = 3;

  private static final int MAX_SEGMENTS = 64;

  /// Fewer small repairs, or a lower limit on concurrent heals, start no run.
  private static final int MIN_SEGMENTS = 4;

  /// On disks that do not seek, larger shards are rebuilt faster side by side.
  private static final long SMALL_SHARD_BYTES = 512 << 10;

  /// So many heals have read enough for their origins to know the kind of their disks.
  private static final int HEALS_PER_PROBE = 8;

  /// Ordered reads make a hard disk look fast, so a report that it seeks holds for a while.
  private static final Duration SEEK_BOUND_MEMORY = Duration.ofMinutes(10);

  private static final Duration PAUSE_AFTER_FAILURE = Duration.ofSeconds(30);

  private static final Comparator<SegmentRepair> MOST_URGENT_FIRST =
      Comparator.comparing(SegmentRepair::isUrgent)
          .thenComparing(repair -> repair.claim().task().priority())
          .reversed();

  private final RuntimeEnvironment env;
  private final HealMemoryBudget memory;
  private final IntSupplier workerLimit;
  private final BiFunction<SegmentRepair, RepairOutcome, Future<?>> onOutcome;
  private final Runnable onSlotFreed;
  private final RepairRun.Turns turns;
  private final LinkedHashSet<SegmentRepair> claimed = new LinkedHashSet<>();
  private final List<SegmentRepair> waiting = new ArrayList<>();
  private int activeRuns;
  private long endedHeals;
  private boolean probed;
  private long seekBoundUntilNanos;
  private long pausedUntilNanos;

  RunWorkers(
      RuntimeEnvironment env,
      HealMemoryBudget memory,
      IntSupplier workerLimit,
      BiFunction<SegmentRepair, RepairOutcome, Future<?>> onOutcome,
      Runnable onSlotFreed) {
    this.env = env;
    this.memory = memory;
    this.workerLimit = workerLimit;
    this.onOutcome = onOutcome;
    this.onSlotFreed = onSlotFreed;
    turns = new RepairRun.Turns(env, workerLimit);
    seekBoundUntilNanos = env.nanos();
    pausedUntilNanos = env.nanos();
  }

  int activeRuns() {
    return activeRuns;
  }

  boolean isFull() {
    return activeRuns >= MAX_RUNS;
  }

  int size() {
    return claimed.size();
  }

  boolean contains(SegmentRepair repair) {
    return claimed.contains(repair);
  }

  void remove(SegmentRepair repair) {
    claimed.remove(repair);
  }

  /// Returns how many shard bytes the next claim should cover, or null if no run is to follow.
  @Nullable Long bytesToClaim() {
    return claimed.isEmpty() || !isEligible(claimed.getLast()) ? null : (Long) memory.runBytes();
  }

  /// Queues the repairs that suit a run, and returns the others.
  List<SegmentRepair> offer(List<SegmentRepair> repairs) {
    var eligible = repairs.stream().filter(this::isEligible).toList();
    if (fills(eligible, MIN_SEGMENTS) || eligible.stream().allMatch(this::canWaitForRun)) {
      claimed.addAll(eligible);
      waiting.addAll(eligible);
      waiting.sort(MOST_URGENT_FIRST);
    }
    return repairs.stream().filter(repair -> !contains(repair)).toList();
  }

  /// Returns whether there are `count` repairs, or enough bytes for half a run.
  private boolean fills(List<SegmentRepair> repairs, int count) {
    return repairs.size() >= count
        || repairs.stream().mapToLong(repair -> repair.claim().expectedBytes()).sum()
            > memory.runBytes() / 2;
  }

  private boolean canWaitForRun(SegmentRepair repair) {
    return !claimed.isEmpty()
        && waiting.size() < MAX_SEGMENTS
        && repair.claim().task().cause() == claimed.getLast().claim().task().cause()
        && MOST_URGENT_FIRST.compare(repair, claimed.getLast()) >= 0;
  }

  private boolean isEligible(SegmentRepair repair) {
    boolean maySeek = !probed || env.nanos() - seekBoundUntilNanos < 0;
    return repair.claim().suitsRun()
        && workerLimit.getAsInt() >= MIN_SEGMENTS
        && env.nanos() - pausedUntilNanos >= 0
        && (maySeek || repair.claim().task().segment().shardBytes() <= SMALL_SHARD_BYTES);
  }

  /// Starts a run if one is waiting and may start, and returns whether it did.
  boolean startNext() {
    // While the disks have enough to do, a short run waits for the next claim to fill it.
    if (waiting.isEmpty() || isFull() || (activeRuns > 1 && !fills(waiting, MAX_SEGMENTS / 2))) {
      return false;
    }
    var repairs = new ArrayList<SegmentRepair>();
    long bytes = 0;
    do {
      repairs.add(waiting.removeFirst());
      bytes += repairs.getLast().claim().expectedBytes();
    } while (!waiting.isEmpty()
        && repairs.size() < MAX_SEGMENTS
        && MOST_URGENT_FIRST.compare(repairs.getFirst(), waiting.getFirst()) == 0
        && bytes + waiting.getFirst().claim().expectedBytes() <= memory.runBytes());
    repairs.sort(Comparator.comparing(repair -> repair.claim().task().segment().writeId()));
    run(repairs);
    return true;
  }

  private void run(List<SegmentRepair> repairs) {
    activeRuns++;
    memory.reserveRun();
    long startNanos = env.nanos();
    var outcomes = new RepairRun(env, turns, memory.runBytes()).start(repairs);
    var reports = new ArrayList<Future<?>>();
    for (int i = 0; i < repairs.size(); i++) {
      var repair = repairs.get(i);
      reports.add(outcomes.get(i).compose(outcome -> onOutcome.apply(repair, outcome)));
    }
    Future.join(reports)
        .onComplete(_ -> onRunEnded(outcomes.stream().map(Future::result).toList(), startNanos));
  }

  private void onRunEnded(List<RepairOutcome> outcomes, long startNanos) {
    int droppedOut = Collections.frequency(outcomes, RepairRun.DROPPED_OUT);
    LOG.info(
        "Heal run ended segments={} shards={} bytes={} droppedOut={} millis={}",
        outcomes.size(),
        outcomes.stream().mapToInt(RepairOutcome::shardsRepaired).sum(),
        outcomes.stream().mapToLong(RepairOutcome::bytesWritten).sum(),
        droppedOut,
        Duration.ofNanos(env.nanos() - startNanos).toMillis());
    if (droppedOut == outcomes.size()) {
      pausedUntilNanos = env.nanos() + PAUSE_AFTER_FAILURE.toNanos();
    }
    activeRuns--;
    memory.releaseRun();
    onSlotFreed.run();
  }

  /// Now and then, asks the origins of a large segment whether their disks seek.
  void onHealEnded(Segment segment) {
    if (segment.shardBytes() <= SMALL_SHARD_BYTES || ++endedHeals % HEALS_PER_PROBE != 0) {
      return;
    }
    for (var location : segment.locations()) {
      env.bus()
          .request(OriginContract.GET_DEVICE_KIND.at(location.originId()), new GetDeviceKind())
          .onSuccess(kind -> {
            probed = true;
            if (kind.seekBound()) {
              seekBoundUntilNanos = env.nanos() + SEEK_BOUND_MEMORY.toNanos();
            }
          });
    }
  }
}
