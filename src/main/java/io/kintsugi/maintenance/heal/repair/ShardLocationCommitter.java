package io.kintsugi.maintenance.heal.repair;

import io.kintsugi.common.shard.WriteSession;
import io.kintsugi.common.shard.WriteSessionManager;
import io.kintsugi.contract.catalog.CatalogGcContract.WrittenShard;
import io.kintsugi.contract.catalog.CatalogHealContract;
import io.kintsugi.contract.catalog.CatalogHealContract.MoveShards;
import io.kintsugi.contract.catalog.CatalogHealContract.ShardMove;
import io.kintsugi.contract.catalog.CatalogHealContract.ShardsMoved;
import io.kintsugi.contract.catalog.CatalogPackContract;
import io.kintsugi.contract.catalog.CatalogPackContract.FindShards;
import io.kintsugi.contract.model.heal.HealOutcome;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.origin.CatalogOutageContract;
import io.kintsugi.contract.origin.CatalogOutageContract.ShardTrim;
import io.kintsugi.contract.origin.CatalogOutageContract.TrimShards;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.maintenance.heal.repair.HealClaim.RepairOutcome;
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
  private static final List<Duration> RETRY_DELAYS =
      List.of(Duration.ofMillis(200), Duration.ofMillis(200));

  private final WriteSessionManager sessions;
  private final HealCommitBatcher commitBatcher;
  private final RuntimeEnvironment env;
  private final HealClaim claim;
  private final Segment segment;
  private boolean taskCompleted;

  public ShardLocationCommitter(
      RuntimeEnvironment env,
      WriteSessionManager sessions,
      HealCommitBatcher commitBatcher,
      HealClaim claim) {
    this.sessions = sessions;
    this.commitBatcher = commitBatcher;
    this.env = env;
    this.claim = claim;
    segment = claim.task().segment();
  }

  HealCommitBatcher batcher() {
    return commitBatcher;
  }

  /// Commits the moves and completes the task through [HealCommitBatcher] if they finish the
  /// repair.
  ///
  /// @param fallback runs if batching does not apply or fails
  Future<RepairOutcome> commitBatched(
      SegmentShardSet shards,
      List<ShardMove> moves,
      HealResultFactory.Timings timings,
      RepairPacing pacing,
      Supplier<Future<RepairOutcome>> fallback) {
    if (!pacing.sharesCommit(moves)) {
      return fallback.get();
    }
    var repaired = moves.stream().map(move -> shards.get(move.location().index())).toList();
    var result =
        HealResultFactory.create(
            shards.effectiveLayout(), repaired, shards.effectiveLayout().shards(), false, timings);
    var outcome =
        new RepairOutcome(
            HealOutcome.HEALED, result, null, 0, false, repaired.size() * segment.shardBytes());
    return pacing
        .commitShared(moves, result)
        .compose(recorded -> {
          taskCompleted = recorded;
          return recorded ? Future.succeededFuture(outcome) : fallback.get();
        });
  }

  /// Gives up targets that can never be committed. A packed one without a position was not stored.
  void discard(WriteSession.Reservation reservation, List<ShardTarget> targets) {
    sessions.discard(
        reservation,
        targets.stream()
            .filter(
                target -> target instanceof FileShardTarget || target.location().packed() != null)
            .map(target ->
                new WrittenShard(segment.writeId(), target.location(), target.header.fileBytes()))
            .toList());
  }

  boolean isTaskCompleted() {
    return taskCompleted;
  }

  /// Maps CONFLICT to a lost claim and propagates other failures.
  Future<RepairOutcome> onCommitFailure(Throwable cause) {
    var failure = KintsugiException.from(cause);
    if (!failure.is(FailureCode.CONFLICT)) {
      return Future.failedFuture(failure);
    }
    if (failure.is(FailureReason.SESSION)) {
      sessions.invalidate(claim.session(), failure.text());
    }
    return Future.succeededFuture(RepairOutcome.of(HealOutcome.CLAIM_LOST, failure.text()));
  }

  /// Commits the moves. Idempotent, and retried if the result is unknown.
  Future<ShardsMoved> commit(List<ShardMove> moves) {
    var task = claim.task();
    var request =
        new MoveShards(claim.owner(), task.taskId(), task.attempt(), segment.writeId(), moves);
    return requestWithRetry(env, CatalogHealContract.MOVE_SHARDS, request);
  }

  /// Sends an idempotent request and retries while its result is unknown.
  public static <Q extends Record, A extends Record> Future<A> requestWithRetry(
      RuntimeEnvironment env, RpcMethod<Q, A> call, Q request) {
    return RetryPolicy.run(env, RETRY_DELAYS, () -> env.bus().request(call, request));
  }

  /// Drops the locations of excess copies and returns the attempt ids that the catalog dropped.
  Future<Set<String>> trim(List<ShardTrim> trims) {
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

  Future<Boolean> segmentExists() {
    return env.bus()
        .request(CatalogPackContract.FIND_SHARDS, new FindShards(List.of(segment.writeId())))
        .map(response -> !response.segments().isEmpty());
  }
}
