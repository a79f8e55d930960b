package io.kintsugi.heal.queue;

import io.kintsugi.contract.catalog.CatalogHealContract.HealResult;
import io.kintsugi.contract.catalog.CatalogHealContract.HealTask;
import io.kintsugi.contract.model.HealCause;
import io.kintsugi.contract.model.HealMode;
import io.kintsugi.contract.model.HealOutcome;
import io.kintsugi.contract.model.ShardStatus;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.core.Pure;
import io.kintsugi.heal.repair.ShardObservation;
import org.jspecify.annotations.Nullable;

/// A heal task together with the id of the write session that claimed it.
@Pure
public record HealClaim(HealTask task, String owner) {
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

    public static RepairOutcome retry(String reason, long retryMillis, long bytesWritten) {
      return new RepairOutcome(HealOutcome.RETRY, null, reason, retryMillis, false, bytesWritten);
    }

    public static RepairOutcome of(HealOutcome kind, String reason) {
      return new RepairOutcome(kind, null, reason, 0, false, 0);
    }

    public int shardsRepaired() {
      return result == null ? 0 : result.shardsRepaired();
    }
  }

  /// Returns whether the task repairs reported damage in the background, with no caller waiting.
  public boolean isRoutineRepair() {
    return task.cause().isDamage() && !isEmergency() && !isOnDemand(task);
  }

  public boolean isEmergency() {
    return task.mode() == HealMode.EMERGENCY;
  }

  /// On-demand tasks verify all shards, not only the reported ones.
  public static boolean isOnDemand(HealTask task) {
    return task.mode() == HealMode.ON_DEMAND;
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
