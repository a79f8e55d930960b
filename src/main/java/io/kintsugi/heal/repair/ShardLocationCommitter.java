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

/// Updates a segment's shard locations in the catalog, with one compare-and-set per shard.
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

  /// Commits the moves and completes the task through [HealCommitBatcher] if they finish the
  /// repair.
  ///
  /// @param fallback runs if batching does not apply or fails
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

  boolean hasEnded() {
    return ended;
  }

  /// Maps CONFLICT to a lost claim and propagates other failures.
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

  /// Commits the moves. Idempotent, and retried if the result is unknown.
  Future<ShardsMoved> swap(List<Move> moves) {
    var task = claim.task();
    var request =
        new MoveShards(claim.owner(), task.taskId(), task.attempt(), segment.writeId(), moves);
    return insist(env, CatalogHealContract.MOVE_SHARDS, request);
  }

  /// Sends an idempotent request and retries while its result is unknown.
  public static <Q extends Record, A extends Record> Future<A> insist(
      RuntimeEnvironment env, RpcMethod<Q, A> call, Q request) {
    return RetryPolicy.run(env, AGAIN, () -> env.bus().request(call, request));
  }

  /// Drops the locations of excess copies and returns the attempt ids that the catalog dropped.
  Future<Set<String>> trim(List<Trim> trims) {
    var task = claim.task();
    var request =
        new TrimShards(claim.owner(), task.taskId(), task.attempt(), segment.writeId(), trims);
    return env.bus()
        .request(CatalogOutageContract.TRIM_SHARDS, request)
        .onSuccess(trimmed ->
            LOG.info(
                "Dropped excess shard copies task={} writeId={} dropped={} requested={}",
                task.taskId(),
                segment.writeId(),
                trimmed.attemptIds().size(),
                trims.size()))
        .map(trimmed -> Set.copyOf(trimmed.attemptIds()));
  }

  Future<Boolean> isAlive() {
    return env.bus()
        .request(CatalogPackContract.FIND_SHARDS, new FindShards(List.of(segment.writeId())))
        .map(found -> !found.segments().isEmpty());
  }
}
