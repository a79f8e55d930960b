package io.kintsugi.contract.maintenance;

import io.kintsugi.contract.catalog.CatalogHealContract.HealRequest;
import io.kintsugi.contract.catalog.CatalogHealContract.HealRequestPage;
import io.kintsugi.contract.catalog.CatalogHealContract.HealResult;
import io.kintsugi.contract.catalog.CatalogHealContract.HealTasks;
import io.kintsugi.contract.catalog.CatalogHealContract.ListHealTasks;
import io.kintsugi.contract.model.heal.HealCause;
import io.kintsugi.contract.model.heal.HealMode;
import io.kintsugi.contract.model.heal.HealOutcome;
import io.kintsugi.contract.model.heal.HealStatus;
import io.kintsugi.contract.model.heal.Priority;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.model.task.SubsystemStatus;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.bus.Topic;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Event-bus API of the heal service: on-demand heal requests, statistics and events.
public final class HealContract {
  public static final Topic<HealEnded> HEAL_ENDED =
      new Topic<>("heal.event.heal-ended.v1", HealEnded.class);

  /// Wakes the heal scheduler before its next poll. The damage is already in the durable queue, so
  /// a lost event only delays the heal.
  public static final Topic<DamageReported> DAMAGE_REPORTED =
      new Topic<>("heal.event.damage-reported.v1", DamageReported.class);

  /// Published when an emergency repair is aborted after `emergency_heal_timeout` and starts over.
  public static final Topic<EmergencyTimedOut> EMERGENCY_TIMED_OUT =
      new Topic<>("heal.event.emergency-timed-out.v1", EmergencyTimedOut.class);

  /// Queues an object for verification and repair. Fails with INVALID_REQUEST for a bad retry
  /// count, NOT_FOUND for an unknown object, and UNAVAILABLE until the heal policy has been loaded.
  public static final RpcMethod<RequestHeal, HealRequest> REQUEST_HEAL =
      new RpcMethod<>("heal.call.request-heal.v1", RequestHeal.class, HealRequest.class);

  public static final RpcMethod<HealId, HealRequest> GET_HEAL =
      new RpcMethod<>("heal.call.get-heal.v1", HealId.class, HealRequest.class);

  /// Lists heal requests. Fails with INVALID_REQUEST unless `max` is between 1 and 1,000.
  public static final RpcMethod<ListHeals, HealRequestPage> LIST_HEALS =
      new RpcMethod<>("heal.call.list-heals.v1", ListHeals.class, HealRequestPage.class);

  public static final RpcMethod<HealId, HealRequest> CANCEL_HEAL =
      new RpcMethod<>("heal.call.cancel-heal.v1", HealId.class, HealRequest.class);
  public static final RpcMethod<ListHealTasks, HealTasks> LIST_HEAL_TASKS =
      new RpcMethod<>("heal.call.list-heal-tasks.v1", ListHealTasks.class, HealTasks.class);
  public static final RpcMethod<SubsystemStatus.GetStatus, SubsystemStatus> STATUS =
      new RpcMethod<>(
          "heal.call.status.v1", SubsystemStatus.GetStatus.class, SubsystemStatus.class);

  /// The status of the planning node, which alone knows of a blocked backfill or drain.
  public static final RpcMethod<SubsystemStatus.GetStatus, SubsystemStatus> PLANNER_STATUS =
      new RpcMethod<>(
              "heal.call.planner-status.v1", SubsystemStatus.GetStatus.class, SubsystemStatus.class)
          .singleton();

  public static final RpcMethod<GetHealStats, HealStats> GET_HEAL_STATS =
      new RpcMethod<>("heal.call.get-heal-stats.v1", GetHealStats.class, HealStats.class);

  /// Checks the shards of a segment on their origins. Neither reports nor repairs damage.
  public static final RpcMethod<InspectSegment, InspectedShards> INSPECT_SEGMENT =
      new RpcMethod<>(
          "heal.call.inspect-segment.v1", InspectSegment.class, InspectedShards.class, 20_000);

  /// A segment to check.
  ///
  /// @param deep whether to verify every block, and not only headers and footers
  public record InspectSegment(Segment segment, boolean deep) {}

  /// One entry per shard location, by shard index. A shard that is being moved has two.
  public record InspectedShards(List<InspectedShard> shards) {
    public InspectedShards {
      shards = List.copyOf(shards);
    }
  }

  public record InspectedShard(int index, String originId, ShardStatus status, String detail) {}

  /// Published after the outcome of a heal attempt has been stored in the catalog.
  public record HealEnded(
      long taskId,
      String bucket,
      String key,
      String writeId,
      HealOutcome outcome,
      @Nullable HealResult result,
      @Nullable String reason,
      Instant at) {}

  public record EmergencyTimedOut(long taskId, Instant at) {}

  public record DamageReported(HealCause cause, int segments) {}

  /// Identifies the object to verify and repair.
  ///
  /// @param maxRetries 0 to 100
  public record RequestHeal(
      String bucket,
      String key,
      @Nullable String versionId,
      Priority priority,
      HealMode mode,
      int maxRetries) {}

  public record HealId(String requestId) {}

  public record ListHeals(@Nullable HealStatus status, @Nullable String after, int max) {}

  public record GetHealStats() {}

  /// Heal task counts by state, and this node's repair totals.
  ///
  /// @param shardsRepaired shards repaired since this node started
  /// @param bytesRepaired bytes written by heals since this node started
  public record HealStats(
      long queued,
      long waiting,
      long running,
      long unrecoverable,
      long completed,
      long failed,
      long shardsRepaired,
      long bytesRepaired) {}

  private HealContract() {}
}
