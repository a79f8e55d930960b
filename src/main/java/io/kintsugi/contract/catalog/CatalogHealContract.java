package io.kintsugi.contract.catalog;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.heal.HealCause;
import io.kintsugi.contract.model.heal.HealMode;
import io.kintsugi.contract.model.heal.HealOutcome;
import io.kintsugi.contract.model.heal.HealStatus;
import io.kintsugi.contract.model.heal.Priority;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.model.shard.Segment;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.core.bus.RpcMethod;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Catalog RPCs for the durable heal queue.
///
/// A segment has at most one open task, into which later damage reports are merged. A task is
/// retried with backoff, even if it is unrecoverable, until the segment is healed or deleted.
public final class CatalogHealContract {
  public static final RpcMethod<ReportDamage, DamageReported> REPORT_DAMAGE =
      new RpcMethod<>("catalog.call.report-damage.v1", ReportDamage.class, DamageReported.class);
  public static final RpcMethod<CreateHealRequest, HealRequest> CREATE_HEAL_REQUEST =
      new RpcMethod<>(
          "catalog.call.create-heal-request.v1", CreateHealRequest.class, HealRequest.class);
  public static final RpcMethod<FindHealRequest, HealRequest> FIND_HEAL_REQUEST =
      new RpcMethod<>(
          "catalog.call.find-heal-request.v1", FindHealRequest.class, HealRequest.class);
  public static final RpcMethod<ListHealRequests, HealRequestPage> LIST_HEAL_REQUESTS =
      new RpcMethod<>(
          "catalog.call.list-heal-requests.v1", ListHealRequests.class, HealRequestPage.class);
  public static final RpcMethod<CancelHealRequest, HealRequest> CANCEL_HEAL_REQUEST =
      new RpcMethod<>(
          "catalog.call.cancel-heal-request.v1", CancelHealRequest.class, HealRequest.class);
  public static final RpcMethod<ClaimHeals, ClaimedHeals> CLAIM_HEALS =
      new RpcMethod<>("catalog.call.claim-heals.v1", ClaimHeals.class, ClaimedHeals.class);
  public static final RpcMethod<RenewHeal, EmptyResponse> RENEW_HEAL =
      new RpcMethod<>("catalog.call.renew-heal.v1", RenewHeal.class, EmptyResponse.class);
  public static final RpcMethod<MoveShards, ShardsMoved> MOVE_SHARDS =
      new RpcMethod<>("catalog.call.move-shards.v1", MoveShards.class, ShardsMoved.class);
  public static final RpcMethod<CompleteHeal, EmptyResponse> COMPLETE_HEAL =
      new RpcMethod<>("catalog.call.complete-heal.v1", CompleteHeal.class, EmptyResponse.class);
  public static final RpcMethod<CompleteHeals, HealsCompleted> COMPLETE_HEALS =
      new RpcMethod<>("catalog.call.complete-heals.v1", CompleteHeals.class, HealsCompleted.class);
  public static final RpcMethod<ResetHealBackoff, HealBackoffReset> RESET_HEAL_BACKOFF =
      new RpcMethod<>(
          "catalog.call.reset-heal-backoff.v1", ResetHealBackoff.class, HealBackoffReset.class);
  public static final RpcMethod<ListHealTasks, HealTasks> LIST_HEAL_TASKS =
      new RpcMethod<>("catalog.call.list-heal-tasks.v1", ListHealTasks.class, HealTasks.class);
  public static final RpcMethod<GetHealQueue, HealQueueStats> GET_HEAL_QUEUE =
      new RpcMethod<>("catalog.call.get-heal-queue.v1", GetHealQueue.class, HealQueueStats.class);
  public static final RpcMethod<RemapPriorities, EmptyResponse> REMAP_PRIORITIES =
      new RpcMethod<>(
          "catalog.call.remap-priorities.v1", RemapPriorities.class, EmptyResponse.class);

  /// Fails with UNAVAILABLE while the counters are far behind.
  public static final RpcMethod<GetUploadBacklog, UploadBacklog> GET_UPLOAD_BACKLOG =
      new RpcMethod<>(
          "catalog.call.get-upload-backlog.v1", GetUploadBacklog.class, UploadBacklog.class);

  /// Damage observed on one shard.
  ///
  /// @param attemptId identifies the checked copy; the report is ignored if that copy has been
  ///   replaced
  /// @param manifestOnly whether only the header or footer is damaged
  public record Damage(
      String writeId,
      int shardIndex,
      String attemptId,
      String originId,
      ShardStatus evidence,
      boolean manifestOnly,
      String detail) {}

  /// Creates or updates the heal tasks of the damaged segments. Idempotent.
  ///
  /// @param priority null uses the priority of the bucket's class
  public record ReportDamage(
      List<Damage> damages, HealCause cause, @Nullable String scanId, @Nullable Priority priority) {
    public ReportDamage {
      damages = List.copyOf(damages);
    }
  }

  /// The number of segments for which a task was created or updated.
  public record DamageReported(int reported) {}

  /// Requests that an object be verified and healed. Not idempotent.
  ///
  /// The request attaches to open tasks of the object's segments and raises their priority. It
  /// reuses tasks completed within the last five minutes and after the latest scan started. Other
  /// segments get a new task that verifies all shards. Fails with NOT_FOUND if the object does not
  /// exist.
  ///
  /// @param capacity the maximum number of open requests; exceeding it fails with QUEUE_FULL
  public record CreateHealRequest(
      String bucket,
      String key,
      @Nullable String versionId,
      Priority priority,
      HealMode mode,
      int maxRetries,
      int capacity) {}

  /// A heal request and its progress.
  ///
  /// @param requestId `heal-<n>`
  /// @param queuePosition 1 for the next to run; null unless the request is queued
  public record HealRequest(
      String requestId,
      String bucket,
      String key,
      @Nullable String versionId,
      Priority priority,
      HealMode mode,
      HealStatus status,
      @Nullable Integer queuePosition,
      int retries,
      int maxRetries,
      Instant created,
      @Nullable Instant estimatedStart,
      @Nullable Instant ended,
      @Nullable HealResult result,
      @Nullable String reason) {}

  /// The result of healing a segment or an object.
  ///
  /// @param strategyUsed DataShardRepair, ParityShardRepair, HybridRepair, ReplicaRepair or
  ///   ManifestRepair; null if there was no damage
  public record HealResult(
      boolean success,
      int shardsRepaired,
      int totalShards,
      long durationMillis,
      @Nullable String strategyUsed,
      List<Validation> validations) {
    public HealResult {
      validations = List.copyOf(validations);
    }
  }

  /// One check after a repair.
  ///
  /// @param type Checksum, ShardCount or ReadBack
  public record Validation(String type, boolean passed, String details, long durationMillis) {}

  public record FindHealRequest(String requestId) {}

  /// Lists heal requests, newest first.
  ///
  /// @param status null for any status
  /// @param after the request id to continue after; null for the first page
  public record ListHealRequests(@Nullable HealStatus status, @Nullable String after, int max) {}

  public record HealRequestPage(List<HealRequest> requests, @Nullable String nextAfter) {
    public HealRequestPage {
      requests = List.copyOf(requests);
    }
  }

  /// Cancels a request but leaves its tasks queued. Fails with NOT_FOUND, or with CONFLICT if it
  /// has already ended.
  public record CancelHealRequest(String requestId) {}

  /// Claims due tasks, ordered by remaining redundancy, priority and age. Fails with CONFLICT
  /// (`what=session`) if the owner's session is closed, which has also released its claims.
  ///
  /// @param owner the session id of the healer
  /// @param onDemandOnly claims only tasks with an open heal request; set while automatic healing
  ///   is off
  /// @param heldTaskIds the tasks the owner is working on. Its other claims stem from lost
  ///   responses and can be claimed again. Null disables this.
  /// @param maxPacked the number of additional tasks for small packed segments, which are healed as
  ///   a batch; null for none. Applies only if one of the first `max` tasks is packed.
  /// @param absentAfterMillis a shard that has been unreachable this long on a reachable origin is
  ///   returned as ABSENT; null disables this
  /// @param maxUploads the number of uploads of deferred shards, which do not count towards `max`
  ///   and are batched regardless of `maxPacked`; null for none
  /// @param runBytes extends the claim to up to 64 consecutive tasks, with at most this many bytes
  ///   of shards, as long as they are like its first one; null for no extension
  public record ClaimHeals(
      String owner,
      int max,
      long leaseMillis,
      boolean onDemandOnly,
      @Nullable List<Long> heldTaskIds,
      @Nullable Integer maxPacked,
      @Nullable Long absentAfterMillis,
      @Nullable Integer maxUploads,
      @Nullable Long runBytes) {
    public ClaimHeals {
      heldTaskIds = heldTaskIds == null ? null : List.copyOf(heldTaskIds);
    }

    /// Claims tasks without a batch of packed segments.
    public ClaimHeals(
        String owner,
        int max,
        long leaseMillis,
        boolean onDemandOnly,
        @Nullable List<Long> heldTaskIds) {
      this(owner, max, leaseMillis, onDemandOnly, heldTaskIds, null, null, null, null);
    }
  }

  public record ClaimedHeals(List<HealTask> tasks) {
    public ClaimedHeals {
      tasks = List.copyOf(tasks);
    }
  }

  /// A claimed task with the current state of its segment.
  ///
  /// @param attempt incremented by each claim; the fencing token for requests under this claim
  /// @param failures failed attempts since the last successful one, excluding claims lost to a
  ///   process exit
  /// @param key a key that uses the segment
  /// @param versionId the version that owns the segment, which may be a deleted one of another key
  /// @param knownDamage the reported damage; if empty, all shards must be verified first
  /// @param strategy the bucket's placement strategy; null means the pool's
  /// @param transition null unless the task is a restripe of a segment that is in the wrong storage
  ///   class
  public record HealTask(
      long taskId,
      int attempt,
      int failures,
      String bucket,
      String key,
      @Nullable String versionId,
      Segment segment,
      List<Damage> knownDamage,
      Priority priority,
      HealMode mode,
      HealCause cause,
      @Nullable PlacementStrategy strategy,
      @Nullable TransitionTarget transition) {
    public HealTask {
      knownDamage = List.copyOf(knownDamage);
    }

    /// Describes a task that keeps the segment in its storage class.
    public HealTask(
        long taskId,
        int attempt,
        int failures,
        String bucket,
        String key,
        @Nullable String versionId,
        Segment segment,
        List<Damage> knownDamage,
        Priority priority,
        HealMode mode,
        HealCause cause,
        @Nullable PlacementStrategy strategy) {
      this(
          taskId,
          attempt,
          failures,
          bucket,
          key,
          versionId,
          segment,
          knownDamage,
          priority,
          mode,
          cause,
          strategy,
          null);
    }
  }

  /// The storage class in which a segment belongs, and the narrowest layout that it may have there.
  public record TransitionTarget(String storageClass, ErasureLayout layout) {}

  /// Extends a claim. Fails with CONFLICT (`what=claim`) if it was lost.
  public record RenewHeal(long taskId, int attempt, String owner, long leaseMillis) {}

  /// Updates the locations of a live segment to reconstructed copies, each by compare-and-set on
  /// `oldAttemptId`. Copies that are not accepted become orphans. Idempotent. Fails with CONFLICT
  /// (`what` is `session` or `claim`).
  public record MoveShards(
      String sessionId, long taskId, int attempt, String writeId, List<ShardMove> moves) {
    public MoveShards {
      moves = List.copyOf(moves);
    }
  }

  /// The new location of one shard.
  ///
  /// @param oldAttemptId the copy to replace. If null, the location is added next to one on an
  ///   origin that is out, unless an intact copy of the shard exists.
  public record ShardMove(@Nullable String oldAttemptId, ShardLocation location) {}

  /// The indexes of the shards that now have the requested location.
  public record ShardsMoved(List<Integer> movedIndexes) {
    public ShardsMoved {
      movedIndexes = List.copyOf(movedIndexes);
    }
  }

  /// Ends a claim with an outcome. Idempotent by task and attempt. Fails with NOT_FOUND
  /// (`what=task`) or CONFLICT (`what=claim`).
  ///
  /// @param retryMillis the backoff for `retry` and `unrecoverable`
  /// @param verified whether every shard of the segment was verified
  public record CompleteHeal(
      long taskId,
      int attempt,
      String owner,
      HealOutcome outcome,
      @Nullable HealResult result,
      @Nullable String reason,
      long retryMillis,
      boolean verified) {}

  /// Updates the locations of up to 1024 segments and completes their tasks as healed, in one
  /// transaction. Moves between a file and a pack are skipped. Idempotent. Fails with CONFLICT
  /// (`what=session`) like [MoveShards].
  public record CompleteHeals(String sessionId, List<HealedSegment> segments) {
    public CompleteHeals {
      segments = List.copyOf(segments);
    }
  }

  /// The shards reconstructed under one claim.
  public record HealedSegment(
      long taskId, int attempt, String writeId, List<ShardMove> moves, HealResult result) {
    public HealedSegment {
      moves = List.copyOf(moves);
    }
  }

  /// The tasks that were completed. The claims on all others are unchanged.
  public record HealsCompleted(List<Long> taskIds) {
    public HealsCompleted {
      taskIds = List.copyOf(taskIds);
    }
  }

  /// Makes up to `max` backed-off tasks due immediately, lowest redundancy first.
  public record ResetHealBackoff(int max) {}

  /// The number of tasks made due. If it equals the requested maximum, more may remain.
  public record HealBackoffReset(int tasks) {}

  /// Lists the tasks of all nodes, optionally only those with the given status.
  public record ListHealTasks(@Nullable HealStatus status, int max) {}

  /// Two views of the heal queue, which may overlap.
  ///
  /// @param active the running tasks, oldest claim first
  /// @param automatic the tasks that were not created by a heal request, newest first
  public record HealTasks(List<HealTaskSummary> active, List<HealTaskSummary> automatic) {
    public HealTasks {
      active = List.copyOf(active);
      automatic = List.copyOf(automatic);
    }
  }

  /// A heal task; `started` is the start of its latest attempt, if any.
  ///
  /// @param otherKeys the first further keys that share the data
  /// @param unlistedVersions how many more live versions do
  public record HealTaskSummary(
      long taskId,
      HealStatus status,
      int attempt,
      String bucket,
      String key,
      @Nullable String versionId,
      List<String> otherKeys,
      int unlistedVersions,
      Priority priority,
      HealMode mode,
      HealCause cause,
      @Nullable Instant started) {}

  public record GetUploadBacklog() {}

  /// The deferred shards of the pool, including those of uploaded parts.
  public record UploadBacklog(long shards, long bytes) {}

  public record GetHealQueue() {}

  /// Task counts of the heal queue.
  ///
  /// @param due tasks that can be claimed now
  /// @param waiting tasks in backoff
  /// @param unrecoverable tasks whose segment cannot currently be reconstructed
  /// @param completed successful heals since the catalog was created
  /// @param failed failed attempts since the catalog was created
  public record HealQueueStats(
      long due, long waiting, long running, long unrecoverable, long completed, long failed) {}

  /// Sets the heal priority of each bucket class and applies it to open tasks that have no heal
  /// request.
  public record RemapPriorities(Priority critical, Priority important, Priority standard) {}

  private CatalogHealContract() {}
}
