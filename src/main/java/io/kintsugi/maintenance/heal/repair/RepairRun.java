package io.kintsugi.maintenance.heal.repair;

import io.kintsugi.contract.catalog.CatalogHealContract.HealResult;
import io.kintsugi.contract.catalog.CatalogHealContract.ShardMove;
import io.kintsugi.contract.model.heal.HealOutcome;
import io.kintsugi.core.LingerTimer;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.maintenance.heal.repair.HealClaim.RepairOutcome;
import io.kintsugi.maintenance.heal.throttle.DiskTurns;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.function.IntSupplier;
import java.util.function.Supplier;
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

  /// The queues that all runs of a node share, one for each step.
  public record Turns(
      DiskTurns lookups, DiskTurns reads, DiskTurns groups, DiskTurns writes, DiskTurns readBacks) {
    public Turns(RuntimeEnvironment env, IntSupplier workerLimit) {
      this(
          new DiskTurns(env, workerLimit),
          new DiskTurns(env, workerLimit),
          new DiskTurns(env, workerLimit),
          new DiskTurns(env, workerLimit),
          new DiskTurns(env, workerLimit));
    }
  }

  private final RuntimeEnvironment env;
  private final Turns turns;
  private final long bufferBytes;
  private final LingerTimer linger;
  private final Set<Member> rebuilding = new HashSet<>();
  private Group openGroup;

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
    var members = new ArrayList<Member>();
    for (var repair : repairs) {
      members.add(
          new Member(
              repair,
              members.isEmpty() ? Future.succeededFuture() : members.getLast().queued.future()));
    }
    rebuilding.addAll(members);
    var expiry =
        env.after(DiskTurns.MAX_TURN, () -> members.forEach(member -> member.queued.tryComplete()));
    var origins = SegmentShardSet.listOrigins(env);
    var outcomes =
        members.stream()
            .map(member -> member.repair.runAs(member, origins).andThen(_ -> member.leave()))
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

  /// The part of one repair in the run.
  final class Member {
    private final SegmentRepair repair;
    private final Future<Void> predecessorQueued;
    private final Promise<Void> queued = Promise.promise();
    private final Promise<Void> sourcesRead = Promise.promise();
    private final Promise<Void> verified = Promise.promise();
    private @Nullable Group group;

    private Member(SegmentRepair repair, Future<Void> predecessorQueued) {
      this.repair = repair;
      this.predecessorQueued = predecessorQueued;
    }

    long bufferBytes() {
      return bufferBytes;
    }

    private long shardBytes() {
      return repair.claim().task().segment().shardBytes();
    }

    /// Runs a step that needs no order, within the limit on concurrent heals.
    <T> Future<T> limit(Supplier<Future<T>> step) {
      return turns.lookups().run(Set.of(), 0, step);
    }

    /// Completes when the sources may be read. The turn lasts until [#onSourcesRead].
    Future<Void> awaitSources(Set<String> origins) {
      Promise<Void> started = Promise.promise();
      predecessorQueued.onComplete(_ -> {
        turns
            .reads()
            .run(
                origins,
                shardBytes(),
                () -> {
                  started.complete();
                  return sourcesRead.future();
                });
        queued.tryComplete();
      });
      return started.future();
    }

    /// Joins a group, and completes when that has the origin to itself.
    Future<Void> awaitTarget(String origin) {
      if (group == null) {
        group = openGroup;
        group.verifications.add(verified.future());
        linger.flushWithin(MAX_LINGER);
      }
      group.origins.add(origin);
      return group.turn.future();
    }

    String flushGroup() {
      return Objects.requireNonNull(group).id;
    }

    /// Tells the run that it need not wait for more of this member's blocks.
    void onBuffered() {
      if (rebuilding.remove(this) && rebuilding.isEmpty()) {
        linger.flushNow();
      }
    }

    void onSourcesRead() {
      onBuffered();
      sourcesRead.tryComplete();
    }

    Future<Void> write(String origin, Supplier<Future<Void>> write) {
      return turns.writes().run(Set.of(origin), shardBytes(), write);
    }

    <T> Future<T> readBack(String origin, Supplier<Future<T>> read) {
      return turns.readBacks().run(Set.of(origin), shardBytes(), read);
    }

    /// Like [HealCommitBatcher#commit], in the transaction of the group.
    Future<Boolean> commit(List<ShardMove> moves, HealResult result) {
      var recorded = Objects.requireNonNull(group).commits.add(repair.claim(), moves, result);
      leave();
      return recorded;
    }

    /// Lets the other members go on without this one.
    void leave() {
      queued.tryComplete();
      onSourcesRead();
      verified.tryComplete();
    }
  }
}
