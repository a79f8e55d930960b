package io.kintsugi.heal.repair;

import io.kintsugi.contract.ObjectContract;
import io.kintsugi.contract.ObjectContract.RestripeResult;
import io.kintsugi.contract.ObjectContract.RestripeSegment;
import io.kintsugi.contract.model.HealOutcome;
import io.kintsugi.contract.model.Segment;
import io.kintsugi.contract.model.ShardLocation;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.heal.queue.HealClaim;
import io.kintsugi.heal.queue.HealClaim.RepairOutcome;
import io.vertx.core.Future;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/// Requests that the object service rewrite an intact segment with its bucket's full erasure
/// layout, subject to the heal rate limit of each source origin.
final class RestripeTask {
  private final RepairContext context;
  private final RuntimeEnvironment env;
  private final HealClaim claim;
  private final Segment segment;

  /// @param segment the segment, restricted to the locations that may be read
  RestripeTask(RepairContext context, HealClaim claim, Segment segment) {
    this.context = context;
    env = context.env();
    this.claim = claim;
    this.segment = segment;
  }

  /// @param onSuccess supplies the outcome if the restripe succeeds or is unnecessary
  Future<RepairOutcome> run(Supplier<Future<RepairOutcome>> onSuccess) {
    var task = claim.task();
    var version = task.versionId();
    if (version == null) {
      return onSuccess.get();
    }
    var permits =
        segment.locations().stream()
            .map(ShardLocation::originId)
            .distinct()
            .map(origin -> context.rateLimiter().acquire(origin, segment.shardBytes()))
            .collect(Collectors.toList());
    var request =
        new RestripeSegment(
            task.bucket(), task.key(), version, segment, task.taskId(), task.attempt());
    return Future.all(permits)
        .compose(_ -> env.bus().request(ObjectContract.RESTRIPE_SEGMENT, request))
        .compose(response ->
            response.outcome().equals(RestripeResult.GONE)
                ? Future.succeededFuture(
                    RepairOutcome.of(HealOutcome.GONE, "the object was overwritten or deleted"))
                : onSuccess.get());
  }
}
