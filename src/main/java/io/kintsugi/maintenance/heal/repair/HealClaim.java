package io.kintsugi.maintenance.heal.repair;

import io.kintsugi.common.shard.WriteSession;
import io.kintsugi.contract.catalog.CatalogHealContract.HealResult;
import io.kintsugi.contract.catalog.CatalogHealContract.HealTask;
import io.kintsugi.contract.model.heal.HealCause;
import io.kintsugi.contract.model.heal.HealMode;
import io.kintsugi.contract.model.heal.HealOutcome;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.origin.PlacementStrategy;
import org.jspecify.annotations.Nullable;

/// A heal task together with the write session that claimed it.
public record HealClaim(HealTask task, WriteSession session) {
  /// The outcome of one repair attempt.
  ///
  /// @param verified whether every block of every shard was verified
  public record RepairOutcome(
      HealOutcome kind,
      @Nullable HealResult result,
      @Nullable String reason,
      long retryMillis,
      boolean verified,
      long bytesWritten) {

    public static RepairOutcome of(HealOutcome kind, String reason) {
      return new RepairOutcome(kind, null, reason, 0, false, 0);
    }

    public int shardsRepaired() {
      return result == null ? 0 : result.shardsRepaired();
    }
  }

  public String owner() {
    return session.sessionId();
  }

  /// Returns whether the task repairs reported damage in the background, with no caller waiting.
  public boolean isRoutineRepair() {
    return task.cause().isDamage() && !isEmergency() && task.mode() != HealMode.ON_DEMAND;
  }

  /// Returns whether the task only uploads deferred shards.
  public boolean isUpload() {
    var deferredIds =
        task.segment().locations().stream()
            .filter(ShardLocation::deferred)
            .map(ShardLocation::attemptId)
            .toList();
    return task.cause() == HealCause.WRITE
        && !task.knownDamage().isEmpty()
        && task.knownDamage().stream().allMatch(damage -> deferredIds.contains(damage.attemptId()));
  }

  /// Returns whether the task is bulk work that can be part of a [RepairRun].
  public boolean suitsRun() {
    return !isEmergency()
        && task.mode() != HealMode.ON_DEMAND
        && !isFullCheck()
        && !isTrim()
        && task.segment().sizeBytes() > 0;
  }

  /// Returns the size of the shards to write, unless more damage is found.
  public long expectedBytes() {
    return task.segment().shardBytes() * Math.max(1, task.knownDamage().size());
  }

  public boolean isEmergency() {
    return task.mode() == HealMode.EMERGENCY;
  }

  /// Returns whether every origin should hold a full copy of the segment.
  public boolean isFullyReplicated() {
    return task.strategy() == PlacementStrategy.REPLICATED && task.segment().layout().k() == 1;
  }

  /// Returns whether the task has no damage report and must therefore verify every shard.
  public boolean isFullCheck() {
    return task.knownDamage().isEmpty() && !isTrim() && !isRestripe() && !isMove();
  }

  /// Returns whether this copy was reported as damaged, as opposed to being on an out origin.
  public boolean isReported(ShardObservation copy) {
    return task.knownDamage().stream()
        .anyMatch(damage ->
            damage.attemptId().equals(copy.location().attemptId())
                && damage.evidence() != ShardStatus.ABSENT);
  }

  public boolean isRestripe() {
    return task.cause() == HealCause.RESTRIPE;
  }

  /// Returns whether the task moves intact shards for a drain or rebalance.
  public boolean isMove() {
    return task.cause().isMove();
  }

  public boolean isRebalance() {
    return task.cause() == HealCause.REBALANCE;
  }

  /// Returns whether the task removes excess copies.
  public boolean isTrim() {
    return task.cause() == HealCause.TRIM;
  }
}
