package io.kintsugi.heal;

import io.kintsugi.contract.CatalogAbsenceContract;
import io.kintsugi.contract.CatalogAbsenceContract.Trim;
import io.kintsugi.contract.CatalogAbsenceContract.TrimShards;
import io.kintsugi.contract.CatalogHealContract;
import io.kintsugi.contract.CatalogHealContract.Move;
import io.kintsugi.contract.CatalogHealContract.MoveShards;
import io.kintsugi.contract.CatalogHealContract.ShardsMoved;
import io.kintsugi.contract.CatalogPackContract;
import io.kintsugi.contract.CatalogPackContract.FindShards;
import io.kintsugi.contract.Segment;
import io.kintsugi.heal.Claim.End;
import io.kintsugi.kernel.Call;
import io.kintsugi.kernel.Failure;
import io.kintsugi.kernel.FailureCode;
import io.kintsugi.kernel.Retries;
import io.kintsugi.kernel.World;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Swaps rows to rebuilt shards, one compare-and-set each.
final class Moves {
  private static final Logger LOG = LoggerFactory.getLogger(Moves.class);
  private static final List<Duration> AGAIN =
      List.of(Duration.ofMillis(200), Duration.ofMillis(200));

  private final Bench bench;
  private final World world;
  private final Claim claim;
  private final Segment segment;
  private boolean ended;

  Moves(Bench bench, Claim claim) {
    this.bench = bench;
    world = bench.world();
    this.claim = claim;
    segment = claim.task().segment();
  }

  /// Swaps the rows and ends the claim together with those of others, where that is all that is
  /// left.
  ///
  /// @param alone how to go on otherwise, or if that fails
  Future<End> swapAndEnd(
      Shards shards, List<Move> moves, Results.Times times, Supplier<Future<End>> alone) {
    boolean last = claim.isPlain() && RepairPlan.isWholeAfter(segment, shards.known(), moves);
    if (!last || !bench.endings().isWorthwhile()) {
      return alone.get();
    }
    var lost = moves.stream().map(move -> shards.get(move.location().index())).toList();
    var result = Results.of(shards.kept(), lost, shards.kept().shards(), false, times);
    var end = new End(End.HEALED, result, null, 0, false, lost.size() * segment.shardBytes());
    return bench
        .endings()
        .record(claim, moves, result)
        .compose(recorded -> {
          ended = recorded;
          return recorded ? Future.succeededFuture(end) : alone.get();
        });
  }

  /// Whether the claim ended with a swap.
  boolean hasEnded() {
    return ended;
  }

  /// A conflict says that the claim is somebody else's now; any other failure stays one.
  Future<End> refused(Throwable cause) {
    var failure = Failure.from(cause);
    if (!failure.is(FailureCode.CONFLICT)) {
      return Future.failedFuture(failure);
    }
    if ("session".equals(failure.detail("what"))) {
      bench.session().lost(claim.owner());
    }
    return Future.succeededFuture(End.of(End.LOST, failure.text()));
  }

  /// A move of unknown outcome is asked for again; it changes nothing twice.
  Future<ShardsMoved> swap(List<Move> moves) {
    var task = claim.task();
    var question =
        new MoveShards(claim.owner(), task.taskId(), task.attempt(), segment.writeId(), moves);
    return insist(world, CatalogHealContract.MOVE_SHARDS, question);
  }

  /// Asks for what changes nothing twice, and again a few times while its outcome is unknown.
  static <Q extends Record, A extends Record> Future<A> insist(
      World world, Call<Q, A> call, Q question) {
    return Retries.run(world, AGAIN, () -> world.bus().ask(call, question));
  }

  /// Drops rows of copies that are not needed; what could not be dropped now is another time.
  ///
  /// @return attempts whose rows were dropped
  Future<Set<String>> trim(List<Trim> trims) {
    var task = claim.task();
    var question =
        new TrimShards(claim.owner(), task.taskId(), task.attempt(), segment.writeId(), trims);
    return world
        .bus()
        .ask(CatalogAbsenceContract.TRIM_SHARDS, question)
        .onSuccess(trimmed ->
            LOG.info(
                "task={} writeId={} copies dropped={} of {}",
                task.taskId(),
                segment.writeId(),
                trimmed.attemptIds().size(),
                trims.size()))
        .map(trimmed -> Set.copyOf(trimmed.attemptIds()));
  }

  /// Whether the segment is still alive.
  Future<Boolean> isAlive() {
    return world
        .bus()
        .ask(CatalogPackContract.FIND_SHARDS, new FindShards(List.of(segment.writeId())))
        .map(found -> !found.segments().isEmpty());
  }
}
