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

/// One task, from the first look to the last word. It only ever adds: new names, and rows swapped
/// to them one by one; whatever breaks off in between leaves nothing but names that nobody knows.
public final class SegmentRepair {
  private static final Logger LOG = LoggerFactory.getLogger(SegmentRepair.class);

  /// Passes of one attempt beyond one for each shard; then others have their turn.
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

  /// How long ago it was claimed.
  public Duration age() {
    return Duration.ofNanos(env.nanos() - beginNanos);
  }

  /// Does what can be done. Never fails: every trouble is an end of its own.
  public Future<End> run() {
    if (verdict != null) {
      return Future.succeededFuture(verdict);
    }
    waitedNanos = age().toNanos();
    return shards.look(claim.task()).compose(_ -> step()).otherwise(this::trouble);
  }

  /// Stops as soon as possible, with this end unless a better one is reached first.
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

  /// Whether the queue knows of its end already.
  public boolean isRecorded() {
    return moving.hasEnded();
  }

  private End trouble(Throwable cause) {
    var failure = KintsugiException.from(cause);
    if (verdict != null) {
      return verdict;
    }
    if (failure.is(FailureCode.INTERNAL_ERROR)) {
      LOG.error("task={} failed", claim.task().taskId(), cause);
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

  /// Where nothing is to be moved, all is done.
  private Future<End> relocate() {
    return switch (ShardMovePlan.next(claim, shards, distrusted, repaired.isEmpty())) {
      case ShardMovePlan.Copy(var indexes, var places) -> rebuild(indexes, indexes, places);
      case ShardMovePlan.Stuck(var reason) -> Future.succeededFuture(retry(reason));
      case ShardMovePlan.Nothing() -> done(null);
    };
  }

  /// All that was reported is mended; what cannot be reached was not reported.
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

  /// What lacks only absent shards and finds no place for them waits for one, outside of the queue:
  /// it is looked for again whenever a place may have come.
  private Future<End> noSpare() {
    var reason =
        BackfillBlockReason.NO_SPARE_DOMAIN + ": no failure domain is free for what is absent";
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

  /// Drops what is there twice. A damaged copy that must stay for now keeps the task open: at a
  /// good end what was reported of it would be forgotten.
  private Future<End> trimmed(Supplier<Future<End>> next) {
    return doubles
        .drop()
        .compose(left ->
            left.isEmpty()
                ? next.get()
                : Future.succeededFuture(retry("no damaged copy can be dropped yet")));
  }

  /// New sums over wrong bytes would hide for ever that they are wrong: only from what hashes to
  /// what the manifest says is anything written anew.
  private Future<End> relay() {
    if (proven) {
      return new RestripeTask(bench, claim, shards.sound()).run(() -> done(null));
    }
    proven = true;
    var all = shards.known().stream().map(ShardObservation::index).toList();
    return shards.lookAll(all, Depth.FORENSIC).compose(_ -> step());
  }

  /// A look that sees less must not take back what one that sees more has found.
  private Depth depth() {
    return proven || forensic ? Depth.FORENSIC : Depth.DEEP;
  }

  /// @param places where the targets go; null: wherever there is room
  private Future<End> rebuild(
      List<Integer> sources, List<Integer> targets, @Nullable Map<Integer, OriginState> places) {
    if (++passes > segment.layout().shards() + SPARE_PASSES) {
      return Future.succeededFuture(retry("it did not come to an end in " + passes + " passes"));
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
                  Future.succeededFuture(retry("no sound footer can be read now"));
              case FooterLocator.Suspect(var indexes) -> suspect(indexes);
              case FooterLocator.Refused(var reason) -> Future.succeededFuture(retry(reason));
            });
  }

  /// A shard that could not be read well is looked at where it lies. If nothing is wrong there, it
  /// is left alone in this attempt, both as a source and as a target.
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
            retry("no origin can take " + targets.size() + " rebuilt shards now"));
  }

  private Future<End> release() {
    return switch (shards.release()) {
      case ReplicaReleasePlan.GiveUp(var trims) ->
          doubles
              .drop(trims)
              .compose(all ->
                  all ? step() : Future.succeededFuture(retry("a copy cannot be given up yet")));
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

  /// Every block was sound and yet the sum is wrong: a source was written wrong from the start. A
  /// look at whole shards finds which; if none is found, nothing is written.
  private Future<End> mismatch(List<Integer> sources, ShardReconstructor.Outcome outcome) {
    LOG.error(
        "task={} writeId={} shards={} do not hash to what the manifest says",
        claim.task().taskId(),
        segment.writeId(),
        outcome.mismatched());
    if (forensic) {
      return Future.succeededFuture(
          retry("the rebuilt shards do not hash to what the manifest says"));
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

  /// The rows had changed: the segment has died, or somebody else was quicker.
  private Future<End> notMoved() {
    return moving
        .isAlive()
        .map(alive ->
            alive
                ? retry("its shards were moved by somebody else")
                : End.of(End.GONE, "the object was overwritten or deleted"));
  }
}
