package io.kintsugi.heal.queue;

import io.kintsugi.contract.catalog.CatalogHealContract.HealResult;
import io.kintsugi.contract.catalog.CatalogHealContract.HealTask;
import io.kintsugi.contract.model.ShardStatus;
import io.kintsugi.core.Pure;
import io.kintsugi.heal.repair.PlacementConstraints;
import io.kintsugi.heal.repair.ShardObservation;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// A task that this healer works on, under the session that claimed it.
@Pure
public record HealClaim(HealTask task, String owner) {
  /// How a claim ended.
  ///
  /// @param word healed, healthy, retry, unrecoverable, gone or interrupted; `lost` if it is
  ///   somebody else's now
  /// @param verified every block of every shard was seen
  public record End(
      String word,
      @Nullable HealResult result,
      @Nullable String reason,
      long retryMillis,
      boolean verified,
      long bytesWritten) {
    public static final String HEALED = "healed";
    public static final String HEALTHY = "healthy";
    static final String RETRY = "retry";
    public static final String UNRECOVERABLE = "unrecoverable";
    public static final String GONE = "gone";
    public static final String INTERRUPTED = "interrupted";
    public static final String LOST = "lost";

    public static End retry(String reason, long millis, long bytesWritten) {
      return new End(RETRY, null, reason, millis, false, bytesWritten);
    }

    public static End of(String word, String reason) {
      return new End(word, null, reason, 0, false, 0);
    }

    public int shardsRepaired() {
      return result == null ? 0 : result.shardsRepaired();
    }
  }

  public static final String EMERGENCY = "Emergency";
  static final String ON_DEMAND = "OnDemand";

  /// Causes that are no damage in themselves.
  static final String ABSENT = "absent";

  public static final String SURPLUS = "surplus";
  public static final String RELAY = "relay";
  public static final String DRAIN = "drain";
  public static final String REBALANCE = "rebalance";

  private static final Set<String> DAMAGES = Set.of("scan", "read", "write", "replace");

  /// It is there for damage that was met, and nobody waits for it.
  public boolean isPlain() {
    return DAMAGES.contains(task.cause()) && !isEmergency() && !isOnDemand(task);
  }

  public boolean isEmergency() {
    return task.mode().equals(EMERGENCY);
  }

  /// Somebody wants to be told that all is well: more is looked at than what was reported.
  public static boolean isOnDemand(HealTask task) {
    return task.mode().equals(ON_DEMAND);
  }

  /// Every origin is to have a whole copy of it.
  public boolean isEverywhere() {
    return PlacementConstraints.REPLICATED.equals(task.strategy())
        && task.segment().layout().k() == 1;
  }

  /// Nothing was reported: every shard is to be looked at.
  public boolean isCheckOfAll() {
    return task.known().isEmpty() && !isSurplus() && !isRelay() && !isMove();
  }

  /// Whether this very copy was said to be damaged, and not only to be away.
  public boolean isReported(ShardObservation copy) {
    return task.known().stream()
        .anyMatch(damage ->
            damage.attemptId().equals(copy.location().attemptId())
                && damage.evidence() != ShardStatus.ABSENT);
  }

  /// It is there to write the segment anew with its bucket's full layout.
  public boolean isRelay() {
    return task.cause().equals(RELAY);
  }

  /// It is there to bring sound shards elsewhere.
  public boolean isMove() {
    return task.cause().equals(DRAIN) || isRebalance();
  }

  /// It is there to bring a shard from a full origin to an empty one.
  public boolean isRebalance() {
    return task.cause().equals(REBALANCE);
  }

  /// It is there to drop what is there twice.
  public boolean isSurplus() {
    return task.cause().equals(SURPLUS);
  }

  /// It is there to add what is absent.
  boolean isForAbsent() {
    return task.cause().equals(ABSENT);
  }
}
