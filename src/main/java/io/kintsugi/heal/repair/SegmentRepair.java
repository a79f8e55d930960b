package io.kintsugi.heal.repair;

import io.kintsugi.contract.PolicyContract.HealPolicy;
import io.kintsugi.contract.catalog.CatalogHealContract.Move;
import io.kintsugi.contract.model.Segment;
import io.kintsugi.contract.model.ShardStatus;
import io.kintsugi.contract.origin.OriginContract.Depth;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.diagnostics.CrashPoint;
import io.kintsugi.core.stream.StreamTransport;
import io.kintsugi.heal.backfill.BackfillBlockReason;
import io.kintsugi.heal.queue.HealBackoff;
import io.kintsugi.heal.queue.HealClaim;
import io.kintsugi.heal.queue.HealClaim.End;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Repairs one segment: verifies its shards, reconstructs the damaged ones, reads them back and
/// updates their locations by compare-and-set.
///
/// A repair never overwrites a file, so a crash leaves only orphans. Confined to the heal event
/// loop.
public final class SegmentRepair {
  private static final Logger LOG = LoggerFactory.getLogger(SegmentRepair.class);

  /// An attempt may run one reconstruction pass per shard plus this many before it is requeued.
  private static final int SPARE_PASSES = 3;

  private final RepairContext bench;
  private final RuntimeEnvironment env;
  private final HealPolicy policy;
  private final HealClaim claim;
  private final Segment segment;
  private final SegmentShardSet shards;
  private final ShardLocationCommitter moving;
  private final ExcessReplicaRemover doubles;
  private final ShardReadBackVerifier readBack;
  private final Set<Integer> distrusted = new HashSet<>();
  private final Set<String> refused = new HashSet<>();
  private final Map<Integer, ShardObservation> repaired = new TreeMap<>();
  private final long beginNanos;
  private long waitedNanos;
  private long rebuildNanos;
  private int passes;
  private boolean forensic;
  private boolean proven;
  private @Nullable End verdict;
  private @Nullable ShardReconstructor pass;

  public SegmentRepair(RepairContext shared, HealPolicy policy, HealClaim claim) {
    bench = claim.isEmergency() ? shared.atOnce() : shared;
    env = bench.env();
    this.policy = policy;
    this.claim = claim;
    segment = claim.task().segment();
    shards = new SegmentShardSet(bench, segment);
    moving = new ShardLocationCommitter(bench, claim);
    doubles = new ExcessReplicaRemover(bench, claim, shards, moving);
    readBack = new ShardReadBackVerifier(env, claim, shards);
    beginNanos = env.nanos();
  }

  public HealClaim claim() {
    return claim;
  }

  /// Returns the time since the task was claimed.
  public Duration age() {
    return Duration.ofNanos(env.nanos() - beginNanos);
  }

  /// Runs the repair. Never fails; errors become outcomes.
  public Future<End> run() {
    if (verdict != null) {
      return Future.succeededFuture(verdict);
    }
    waitedNanos = age().toNanos();
    return shards.look(claim.task()).compose(_ -> step()).otherwise(this::trouble);
  }

  /// Stops the repair as soon as possible with the given outcome, unless it completes first.
  public void breakOff(End end) {
    if (verdict == null) {
      verdict = end;
    }
    if (pass != null) {
      pass.breakOff();
    }
  }

  public boolean isBrokenOff() {
    return verdict != null;
  }

  /// Returns whether a batched commit has already stored the outcome.
  public boolean isRecorded() {
    return moving.hasEnded();
  }

  private End trouble(Throwable cause) {
    var failure = KintsugiException.from(cause);
    if (verdict != null) {
      return verdict;
    }
    if (failure.is(FailureCode.INTERNAL_ERROR)) {
      LOG.error("Heal failed unexpectedly task={}", claim.task().taskId(), cause);
    }
    return retry(failure.text());
  }

  private End retry(String reason) {
    int failures = claim.task().failures() + 1;
    return End.retry(reason, HealBackoff.after(failures).toMillis(), bytesWritten());
  }

  private long bytesWritten() {
    return repaired.size() * segment.shardBytes();
  }

  private Future<End> step() {
    if (verdict != null) {
      return Future.succeededFuture(verdict);
    }
    return switch (RepairPlan.of(segment.layout(), shards.known(), distrusted, shards::rank)) {
      case RepairPlan.NothingWrong() -> trimmed(() -> claim.isRelay() ? relay() : relocate());
      case RepairPlan.NotNow(var reason) -> trimmed(() -> notNow(reason));
      case RepairPlan.Unrecoverable(var reason) ->
          Future.succeededFuture(
              new End(
                  End.UNRECOVERABLE,
                  null,
                  reason,
                  HealBackoff.UNRECOVERABLE.toMillis(),
                  false,
                  bytesWritten()));
      case RepairPlan.LookFirst(var indexes) ->
          shards.lookAll(indexes, depth()).compose(_ -> step());
      case RepairPlan.Rebuild(var sources, var targets) -> rebuild(sources, targets, null);
    };
  }

  private Future<End> relocate() {
    return switch (ShardMovePlan.next(claim, shards, distrusted, repaired.isEmpty())) {
      case ShardMovePlan.Copy(var indexes, var places) -> rebuild(indexes, indexes, places);
      case ShardMovePlan.Stuck(var reason) -> Future.succeededFuture(retry(reason));
      case ShardMovePlan.Nothing() -> done(null);
    };
  }

  /// Succeeds despite unreachable shards if none of them was reported and no damage remains.
  private Future<End> notNow(String reason) {
    if (claim.isMove()) {
      return relocate();
    }
    boolean damaged = shards.known().stream().anyMatch(ShardObservation::isDamaged);
    boolean reportedSound =
        !claim.isCheckOfAll()
            && claim.task().known().stream()
                .allMatch(damage -> shards.get(damage.shardIndex()).isHealthy());
    return damaged || !reportedSound ? Future.succeededFuture(retry(reason)) : done(null);
  }

  /// Ends a task that only lacks a destination for shards on out origins. [OutageMonitor] queues it
  /// again when the pool changes.
  private Future<End> noSpare() {
    var reason =
        BackfillBlockReason.NO_SPARE_DOMAIN + ": no spare failure domain for the shards of out origins";
    return claim.isCheckOfAll()
        ? Future.succeededFuture(retry(reason))
        : trimmed(() -> done(reason));
  }

  private HealResultFactory.Times times() {
    return new HealResultFactory.Times(
        age().toNanos() - waitedNanos, rebuildNanos, readBack.nanos());
  }

  private Future<End> done(@Nullable String reason) {
    var result =
        HealResultFactory.of(
            shards.kept(), repaired.values(), shards.present(), shards.allDeep(), times());
    return Future.succeededFuture(
        new End(
            repaired.isEmpty() ? End.HEALTHY : End.HEALED,
            result,
            reason,
            0,
            shards.allDeep(),
            bytesWritten()));
  }

  /// Drops excess copies, then continues. A damaged copy that cannot be dropped yet keeps the task
  /// open, because success would clear its damage report.
  private Future<End> trimmed(Supplier<Future<End>> next) {
    return doubles
        .drop()
        .compose(left ->
            left.isEmpty()
                ? next.get()
                : Future.succeededFuture(retry("a damaged excess copy cannot be dropped yet")));
  }

  /// Verifies every shard against its manifest hash first. Restriping computes new checksums, which
  /// would hide existing corruption permanently.
  private Future<End> relay() {
    if (proven) {
      return new RestripeTask(bench, claim, shards.sound()).run(() -> done(null));
    }
    proven = true;
    var all = shards.known().stream().map(ShardObservation::index).toList();
    return shards.lookAll(all, Depth.FORENSIC).compose(_ -> step());
  }

  /// Never decreases, so that a shallower check cannot override the finding of a deeper one.
  private Depth depth() {
    return proven || forensic ? Depth.FORENSIC : Depth.DEEP;
  }

  /// @param destinations origins by target index, or null to use normal placement
  private Future<End> rebuild(
      List<Integer> sources, List<Integer> targets, @Nullable Map<Integer, OriginState> places) {
    if (++passes > segment.layout().shards() + SPARE_PASSES) {
      return Future.succeededFuture(retry("the repair did not finish in " + passes + " passes"));
    }
    var footers = new FooterLocator(bench, segment, shards);
    return footers
        .find(sources)
        .compose(found ->
            switch (found) {
              case FooterLocator.Found(var footer) ->
                  places == null
                      ? placeAndBuild(sources, targets, footer.getBytes())
                      : build(sources, places, footer.getBytes());
              case FooterLocator.Suspect(var indexes) when indexes.isEmpty() ->
                  Future.succeededFuture(retry("no intact footer is readable"));
              case FooterLocator.Suspect(var indexes) -> suspect(indexes);
              case FooterLocator.Refused(var reason) -> Future.succeededFuture(retry(reason));
            });
  }

  /// Verifies shards that failed to read. Those that verify are excluded from this attempt.
  private Future<End> suspect(Set<Integer> indexes) {
    return shards
        .lookAll(indexes, depth())
        .compose(_ -> {
          indexes.stream().filter(index -> shards.get(index).hasBlocks()).forEach(distrusted::add);
          return step();
        });
  }

  private Future<End> placeAndBuild(List<Integer> sources, List<Integer> targets, byte[] footer) {
    return shards
        .place(targets, refused, PlacementConstraints.of(claim.task(), footer, bench.keys()))
        .compose(places ->
            places.isEmpty()
                ? doubles.makeRoom(depth()).compose(made -> made ? step() : homeless(targets))
                : build(sources, places, footer));
  }

  private Future<End> homeless(List<Integer> targets) {
    if (claim.isEverywhere() && !shards.departing().isEmpty()) {
      return release();
    }
    return !claim.isMove() && targets.stream().allMatch(shards::isAway)
        ? noSpare()
        : Future.succeededFuture(
            retry("no origin is available for " + targets.size() + " rebuilt shards"));
  }

  private Future<End> release() {
    return switch (shards.release()) {
      case ReplicaReleasePlan.GiveUp(var trims) ->
          doubles
              .drop(trims)
              .compose(all ->
                  all ? step() : Future.succeededFuture(retry("a replica cannot be dropped yet")));
      case ReplicaReleasePlan.LookFirst(var indexes) ->
          shards.lookAll(indexes, depth()).compose(_ -> step());
      case ReplicaReleasePlan.NotNow(var reason) -> Future.succeededFuture(retry(reason));
    };
  }

  private Future<End> build(
      List<Integer> sources, Map<Integer, OriginState> places, byte[] footer) {
    if (verdict != null) {
      return Future.succeededFuture(verdict);
    }
    var header = FooterLocator.header(segment, 0);
    var portion = bench.portions().take(sources.size() + places.size());
    int window =
        bench.turns().isFree() ? portion.windowBytes() : StreamTransport.SHARD_WINDOW_BYTES;
    var inputs = SourceShardReader.open(bench, shards, header, sources, window);
    var targets = ShardTarget.open(bench, shards, header, places, claim.owner());
    long began = env.nanos();
    var work =
        new ShardReconstructor(
            env,
            header,
            inputs,
            targets,
            footer,
            segment.shardSha256(),
            () -> bench.turns().isFree() ? portion.blocks() : 1);
    pass = work;
    var emergency = EmergencyHealTimeout.brake(env, policy, claim, work);
    return work.run()
        .onComplete(_ -> bench.portions().giveBack(portion))
        .compose(outcome -> {
          emergency.cancel();
          pass = null;
          rebuildNanos += env.nanos() - began;
          return finish(sources, targets, outcome);
        })
        .onComplete(_ -> targets.forEach(to -> bench.session().release(to.location().attemptId())));
  }

  private Future<End> finish(
      List<Integer> sources, List<ShardTarget> targets, ShardReconstructor.Outcome outcome) {
    if (verdict != null) {
      return Future.succeededFuture(verdict);
    }
    targets.stream()
        .filter(target -> outcome.failedTargets().contains(target.index()))
        .forEach(target -> refused.add(target.location().originId()));
    if (!outcome.badSources().isEmpty()) {
      return suspect(outcome.badSources());
    }
    if (!outcome.mismatched().isEmpty()) {
      return mismatch(sources, outcome);
    }
    CrashPoint.HEAL_BUILT.pass();
    var written = outcome.written();
    return policy.healVerificationRequired()
        ? readBack.of(written, refused::add).compose(this::move)
        : move(written);
  }

  /// Valid blocks with a wrong shard hash mean that a source was written incorrectly. Rehashes the
  /// sources to identify it; if none is identified, nothing is committed.
  private Future<End> mismatch(List<Integer> sources, ShardReconstructor.Outcome outcome) {
    LOG.error(
        "Rebuilt shards do not match the manifest hashes task={} writeId={} shards={}",
        claim.task().taskId(),
        segment.writeId(),
        outcome.mismatched());
    if (forensic) {
      return Future.succeededFuture(
          retry("the rebuilt shards do not match the manifest hashes"));
    }
    forensic = true;
    return shards.lookAll(sources, Depth.FORENSIC).compose(_ -> step());
  }

  private Future<End> move(List<ShardTarget> good) {
    if (verdict != null) {
      return Future.succeededFuture(verdict);
    }
    if (good.isEmpty()) {
      return step();
    }
    CrashPoint.HEAL_PROVEN.pass();
    var moves =
        good.stream()
            .map(target -> new Move(shards.replaced(target.index()), target.location()))
            .toList();
    return repaired.isEmpty()
        ? moving.swapAndEnd(shards, moves, times(), () -> swap(good, moves))
        : swap(good, moves);
  }

  private Future<End> swap(List<ShardTarget> good, List<Move> moves) {
    return moving
        .swap(moves)
        .compose(moved -> {
          CrashPoint.HEAL_MOVED.pass();
          for (var target : good) {
            if (moved.movedIndexes().contains(target.index())) {
              repaired.put(target.index(), shards.get(target.index()));
              boolean seen = policy.healVerificationRequired();
              shards.learn(ShardObservation.of(target.location(), ShardStatus.HEALTHY, seen, ""));
            }
          }
          return moved.movedIndexes().size() == good.size() ? step() : notMoved();
        })
        .recover(moving::refused);
  }

  /// The compare-and-set failed because the segment was deleted or its shards were moved.
  private Future<End> notMoved() {
    return moving
        .isAlive()
        .map(alive ->
            alive
                ? retry("the shard locations were changed concurrently")
                : End.of(End.GONE, "the object was overwritten or deleted"));
  }
}
