package io.kintsugi.heal.repair;

import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.Move;
import io.kintsugi.contract.catalog.CatalogHealContract.MoveShards;
import io.kintsugi.contract.catalog.CatalogHealContract.ShardsMoved;
import io.kintsugi.contract.catalog.CatalogOutageContract;
import io.kintsugi.contract.catalog.CatalogOutageContract.Trim;
import io.kintsugi.contract.catalog.CatalogOutageContract.TrimShards;
import io.kintsugi.contract.catalog.CatalogPackContract;
import io.kintsugi.contract.catalog.CatalogPackContract.FindShards;
import io.kintsugi.contract.model.Segment;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.heal.queue.HealClaim;
import io.kintsugi.heal.queue.HealClaim.End;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Swaps rows to rebuilt shards, one compare-and-set each.
public final class ShardLocationCommitter {
  private static final Logger LOG = LoggerFactory.getLogger(ShardLocationCommitter.class);
  private static final List<Duration> AGAIN =
      List.of(Duration.ofMillis(200), Duration.ofMillis(200));

  private final RepairContext bench;
  private final RuntimeEnvironment env;
  private final HealClaim claim;
  private final Segment segment;
  private boolean ended;

  ShardLocationCommitter(RepairContext bench, HealClaim claim) {
    this.bench = bench;
    env = bench.env();
    this.claim = claim;
    segment = claim.task().segment();
  }

  /// Swaps the rows and ends the claim together with those of others, where that is all that is
  /// left.
  ///
  /// @param alone how to go on otherwise, or if that fails
  Future<End> swapAndEnd(
      SegmentShardSet shards,
      List<Move> moves,
      HealResultFactory.Times times,
      Supplier<Future<End>> alone) {
    boolean last = claim.isPlain() && RepairPlan.isWholeAfter(segment, shards.known(), moves);
    if (!last || !bench.endings().isWorthwhile()) {
      return alone.get();
    }
    var lost = moves.stream().map(move -> shards.get(move.location().index())).toList();
    var result = HealResultFactory.of(shards.kept(), lost, shards.kept().shards(), false, times);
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
    var failure = KintsugiException.from(cause);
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
    var request =
        new MoveShards(claim.owner(), task.taskId(), task.attempt(), segment.writeId(), moves);
    return insist(env, CatalogHealContract.MOVE_SHARDS, request);
  }

  /// Asks for what changes nothing twice, and again a few times while its outcome is unknown.
  public static <Q extends Record, A extends Record> Future<A> insist(
      RuntimeEnvironment env, RpcMethod<Q, A> call, Q request) {
    return RetryPolicy.run(env, AGAIN, () -> env.bus().request(call, request));
  }

  /// Drops rows of copies that are not needed; what could not be dropped now is another time.
  ///
  /// @return attempts whose rows were dropped
  Future<Set<String>> trim(List<Trim> trims) {
    var task = claim.task();
    var request =
        new TrimShards(claim.owner(), task.taskId(), task.attempt(), segment.writeId(), trims);
    return env.bus()
        .request(CatalogOutageContract.TRIM_SHARDS, request)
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
    return env.bus()
        .request(CatalogPackContract.FIND_SHARDS, new FindShards(List.of(segment.writeId())))
        .map(found -> !found.segments().isEmpty());
  }
}
