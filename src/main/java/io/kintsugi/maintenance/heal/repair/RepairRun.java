package io.kintsugi.maintenance.heal.repair;

import io.kintsugi.contract.catalog.CatalogHealContract.HealResult;
import io.kintsugi.contract.catalog.CatalogHealContract.ShardMove;
import io.kintsugi.contract.model.heal.HealOutcome;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.LingerTimer;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.maintenance.heal.repair.HealClaim.RepairOutcome;
import io.kintsugi.maintenance.heal.throttle.DiskTurns;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.IntSupplier;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Times the steps of neighbouring [repairs][SegmentRepair], so that they share seeks, a flush and
/// a transaction. What to rebuild and what to verify remains their decision.
///
/// A disk has lost 64 shards of one partition. Their sources are read in order. When the last one
/// is rebuilt and the previous run has left the target disk, all files are synced at once, read
/// back in order and committed together. Meanwhile the next run reads its sources.
///
/// The members that are synced together form a _group_. A run has more than one only if some
/// members are late. Confined to the heal event loop.
public final class RepairRun {
  /// The outcome of a member that met an irregularity. Its task must start over outside a run.
  public static final RepairOutcome DROPPED_OUT =
      RepairOutcome.of(HealOutcome.INTERRUPTED, "the segment must be repaired on its own");

  private static final Duration MAX_LINGER = Duration.ofSeconds(3);

  /// A transition spends most of its turn on the flush and the read-back of other disks than its
  /// sources, so this many take the place of one repair. They share those flushes.
  private static final int TRANSITION_OVERLAP = 2;

  /// The queues that all runs of a node share, one for each step.
  public record Turns(
      DiskTurns lookups,
      DiskTurns reads,
      DiskTurns transitions,
      DiskTurns groups,
      DiskTurns writes,
      DiskTurns readBacks) {
    public Turns(RuntimeEnvironment env, IntSupplier workerLimit) {
      this(
          new DiskTurns(env, workerLimit),
          new DiskTurns(env, workerLimit),
          new DiskTurns(env, () -> TRANSITION_OVERLAP * workerLimit.getAsInt()),
          new DiskTurns(env, workerLimit),
          new DiskTurns(env, workerLimit),
          new DiskTurns(env, workerLimit));
    }
  }

  private final RuntimeEnvironment env;
  private final Turns turns;
  private final long bufferBytes;
  private final LingerTimer linger;
  private Group openGroup;

  /// How many members have not reached [Phase#BUFFERED].
  private int rebuilding;

  /// Creates a run that may hold `bufferBytes` of rebuilt blocks.
  public RepairRun(RuntimeEnvironment env, Turns turns, long bufferBytes) {
    this.env = env;
    this.turns = turns;
    this.bufferBytes = bufferBytes;
    linger = new LingerTimer(env, this::closeGroup);
    openGroup = new Group();
  }

  /// Starts the repairs, which must be in disk order, and returns their outcomes.
  public List<Future<RepairOutcome>> start(List<SegmentRepair> repairs) {
    var origins = SegmentShardSet.listOrigins(env);
    var members = new ArrayList<Member>();
    for (var repair : repairs) {
      members.add(
          new Member(
              repair,
              origins,
              members.isEmpty() ? Future.succeededFuture() : members.getLast().queued.future()));
    }
    rebuilding = members.size();
    var expiry =
        env.after(DiskTurns.MAX_TURN, () -> members.forEach(member -> member.queued.tryComplete()));
    var outcomes =
        members.stream()
            .map(member -> member.repair.run(member).andThen(_ -> member.leave()))
            .toList();
    Future.join(outcomes).onComplete(_ -> expiry.cancel());
    return outcomes;
  }

  private void closeGroup() {
    var group = openGroup;
    if (group.origins.isEmpty()) {
      return;
    }
    openGroup = new Group();
    CrashPoint.RUN_REBUILT.hit();
    turns
        .groups()
        .run(
            group.origins,
            DiskTurns.EXCLUSIVE_BYTES,
            () -> {
              var verified = Future.all(group.verifications);
              group.turn.complete();
              return verified;
            })
        .onComplete(_ -> {
          CrashPoint.RUN_VERIFIED.hit();
          group.commits.flush();
        });
  }

  private final class Group {
    final String id = Long.toHexString(env.random().nextLong());
    final Set<String> origins = new HashSet<>();
    final List<Future<Void>> verifications = new ArrayList<>();
    final Promise<Void> turn = Promise.promise();
    final HealCommitBatcher commits = new HealCommitBatcher(env, () -> 0, () -> {});
  }

  /// The progress of a member. It may skip phases, but never returns to one.
  private enum Phase {
    /// Checks its shards and plans.
    PLANNING,
    /// Waits for its turn on the source disks.
    QUEUED,
    /// Reads its sources and rebuilds blocks.
    READING,
    /// Cannot go on before its group has the target disks.
    BUFFERED,
    /// Has released the source disks. Its targets are written, synced and read back.
    WRITING,
    /// Has joined the commit, or goes on alone. No other member waits for it.
    LEFT
  }

  /// The part of one repair in the run.
  final class Member implements RepairPacing {
    private final SegmentRepair repair;
    private final HealClaim claim;
    private final SegmentShardSet shards;
    private final Future<Map<String, OriginState>> origins;
    private final Future<Void> predecessorQueued;
    private final Promise<Void> queued = Promise.promise();
    private final Promise<Void> sourcesRead = Promise.promise();
    private final Promise<Void> verified = Promise.promise();
    private Phase phase = Phase.PLANNING;
    private @Nullable Group group;

    private Member(
        SegmentRepair repair,
        Future<Map<String, OriginState>> origins,
        Future<Void> predecessorQueued) {
      this.repair = repair;
      this.origins = origins;
      this.predecessorQueued = predecessorQueued;
      claim = repair.claim();
      shards = repair.shards();
    }

    private void advanceTo(Phase next) {
      if (next.compareTo(phase) <= 0) {
        return;
      }
      boolean endsRebuilding =
          phase.compareTo(Phase.BUFFERED) < 0 && next.compareTo(Phase.BUFFERED) >= 0;
      phase = next;
      if (endsRebuilding && --rebuilding == 0) {
        linger.flushNow();
      }
    }

    private long shardBytes() {
      return claim.task().segment().shardBytes();
    }

    /// Runs a step that needs no order, within the limit on concurrent heals.
    private <T> Future<T> limit(Supplier<Future<T>> step) {
      return turns.lookups().run(Set.of(), 0, step);
    }

    @Override
    public Future<RepairOutcome> start(Supplier<Future<RepairOutcome>> plan) {
      return limit(() -> shards.useOrigins(origins).compose(_ -> checkShards()))
          .compose(suitable -> {
            if (!suitable) {
              return repair.dropOut();
            }
            // The object service reads and writes for a restripe, which therefore takes one turn.
            return claim.isRestripe()
                ? awaitSources(shards.healthyLocalIndexes()).compose(_ -> plan.get())
                : plan.get();
          });
    }

    /// Returns whether the segment suits a run.
    private Future<Boolean> checkShards() {
      return !repair.isAborted() && shards.prepareForRun(claim.task())
          ? shards.verifyInitially(claim.task()).map(_ -> !claim.isRestripe() || shards.isHealthy())
          : Future.succeededFuture(false);
    }

    @Override
    public Future<RepairOutcome> deviate(Supplier<Future<RepairOutcome>> step) {
      return repair.dropOut();
    }

    @Override
    public boolean ordersDiskAccess() {
      return true;
    }

    @Override
    public Future<RepairOutcome> readSources(
        List<Integer> sources,
        Collection<OriginState> destinations,
        Supplier<Future<RepairOutcome>> transfer) {
      boolean suitable =
          !destinations.isEmpty()
              && destinations.size() * shardBytes() <= 2 * claim.expectedBytes()
              && Stream.concat(shards.originsOf(sources), destinations.stream())
                  .allMatch(SegmentShardSet::isNearbyDisk);
      return suitable ? awaitSources(sources).compose(_ -> transfer.get()) : repair.dropOut();
    }

    private Future<Void> awaitSources(List<Integer> sources) {
      assert phase == Phase.PLANNING : "a member has one turn on its sources";
      advanceTo(Phase.QUEUED);
      var originIds = shards.originsOf(sources).map(OriginState::id).collect(Collectors.toSet());
      Promise<Void> started = Promise.promise();
      boolean transition = claim.task().transition() != null;
      var queue = transition ? turns.transitions() : turns.reads();
      long bytes = transition ? shardBytes() / (2 * TRANSITION_OVERLAP) : shardBytes();
      predecessorQueued.onComplete(_ -> {
        queue.run(
            originIds,
            bytes,
            () -> {
              advanceTo(Phase.READING);
              started.complete();
              return sourcesRead.future();
            });
        queued.tryComplete();
      });
      return started.future();
    }

    @Override
    public long bufferBytes() {
      return bufferBytes;
    }

    @Override
    public void onBuffered() {
      advanceTo(Phase.BUFFERED);
    }

    @Override
    public void onSourcesRead() {
      advanceTo(Phase.WRITING);
      sourcesRead.tryComplete();
    }

    /// Joins a group, and completes when that has the origin to itself.
    @Override
    public Future<Void> awaitTarget(String origin) {
      if (group == null) {
        assert phase == Phase.READING : "a member joins a group while the run still waits for it";
        group = openGroup;
        group.verifications.add(verified.future());
        linger.flushWithin(MAX_LINGER);
      }
      group.origins.add(origin);
      return group.turn.future();
    }

    @Override
    public String flushGroup() {
      return Objects.requireNonNull(group).id;
    }

    @Override
    public Future<Void> write(String origin, Supplier<Future<Void>> write) {
      return turns.writes().run(Set.of(origin), shardBytes(), write);
    }

    @Override
    public <T> Future<T> readBack(String origin, Supplier<Future<T>> read) {
      return turns.readBacks().run(Set.of(origin), shardBytes(), read);
    }

    @Override
    public boolean sharesCommit(List<ShardMove> moves) {
      return shards.isSettledAfter(moves);
    }

    @Override
    public Future<Boolean> commitShared(List<ShardMove> moves, HealResult result) {
      assert phase == Phase.WRITING : "the group commits only when all its members have left";
      var recorded = Objects.requireNonNull(group).commits.add(claim, moves, result);
      leave();
      return recorded;
    }

    @Override
    public <T> Future<T> commitAlone(Supplier<Future<T>> commit) {
      leave();
      return limit(commit);
    }

    /// Lets the other members go on without this one.
    private void leave() {
      queued.tryComplete();
      onSourcesRead();
      advanceTo(Phase.LEFT);
      verified.tryComplete();
    }
  }
}
