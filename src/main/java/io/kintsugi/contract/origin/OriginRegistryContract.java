package io.kintsugi.contract.origin;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.origin.CatalogRegistryContract.DefinitionRow;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.PlacementRequest;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.core.bus.RpcMethod;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Bus API for adding, changing, draining and removing origins at runtime, and for configuring the
/// pool.
public final class OriginRegistryContract {
  /// Probes and registers an origin. Fails with CONFLICT if the id is or was in use, the location
  /// overlaps another origin, or a shard origin is not empty. Fails with UNAVAILABLE if it is
  /// unreachable.
  public static final RpcMethod<CreateOrigin, OriginView> CREATE_ORIGIN =
      new RpcMethod<>("origin.call.create-origin.v1", CreateOrigin.class, OriginView.class, 90_000);

  /// Changes an origin. New settings or credentials are probed first; for a shard origin they must
  /// lead to its own marker, unless it is out of service.
  public static final RpcMethod<ChangeOrigin, OriginView> CHANGE_ORIGIN =
      new RpcMethod<>("origin.call.change-origin.v1", ChangeOrigin.class, OriginView.class, 90_000);

  /// Removes an origin. It is refused for a risk, with a segment count, if it is not drained. The
  /// id of a shard origin can never be reused.
  public static final RpcMethod<RemoveOrigin, OriginRemoved> REMOVE_ORIGIN =
      new RpcMethod<>(
          "origin.call.remove-origin.v1", RemoveOrigin.class, OriginRemoved.class, 90_000);

  /// Deploys origins that a rebuild has discovered, without storing their definitions. Idempotent.
  public static final RpcMethod<AttachOrigins, EmptyResponse> ATTACH_ORIGINS =
      new RpcMethod<>(
          "origin.call.attach-origins.v1", AttachOrigins.class, EmptyResponse.class, 90_000);

  /// Completes a rebuild on this node: the recorded origins that its configuration lacks become
  /// run-time origins. Responds when that is journaled. Idempotent.
  public static final RpcMethod<RestoreOrigins, EmptyResponse> RESTORE_ORIGINS =
      new RpcMethod<>(
          "origin.call.restore-origins.v1", RestoreOrigins.class, EmptyResponse.class, 90_000);

  public static final RpcMethod<DrainOrigin, DrainView> DRAIN_ORIGIN =
      new RpcMethod<>("origin.call.drain-origin.v1", DrainOrigin.class, DrainView.class, 30_000);
  public static final RpcMethod<Rebalance, RebalanceView> REBALANCE =
      new RpcMethod<>("origin.call.rebalance.v1", Rebalance.class, RebalanceView.class, 30_000);
  public static final RpcMethod<ListViews, OriginViews> LIST_VIEWS =
      new RpcMethod<>("origin.call.list-views.v1", ListViews.class, OriginViews.class, 30_000);
  public static final RpcMethod<GetPool, PoolView> GET_POOL =
      new RpcMethod<>("origin.call.get-pool.v1", GetPool.class, PoolView.class, 30_000);
  public static final RpcMethod<ChangePool, PoolConfig> CHANGE_POOL =
      new RpcMethod<>("origin.call.change-pool.v1", ChangePool.class, PoolConfig.class, 30_000);

  /// Fails with the refusal of a change that has a risk, and changes nothing.
  public static final RpcMethod<CheckPoolChange, EmptyResponse> CHECK_POOL_CHANGE =
      new RpcMethod<>(
          "origin.call.check-pool-change.v1", CheckPoolChange.class, EmptyResponse.class, 60_000);

  /// Performs a dry run of placement and explains the decision for each origin.
  public static final RpcMethod<PlacementRequest, PlacementExplanation> EXPLAIN_PLACEMENT =
      new RpcMethod<>(
          "origin.call.explain-placement.v1", PlacementRequest.class, PlacementExplanation.class);

  /// Addressed with `at(originId)`.
  public static final RpcMethod<GetIoCounters, IoCounters> GET_IO_COUNTERS =
      new RpcMethod<>("origin.call.get-io-counters.v1", GetIoCounters.class, IoCounters.class);

  /// Addressed with `at(originId)`.
  public static final RpcMethod<GetTraffic, TrafficReport> GET_TRAFFIC =
      new RpcMethod<>("origin.call.get-traffic.v1", GetTraffic.class, TrafficReport.class, 2_000);

  public record GetTraffic() {}

  /// The traffic of the current month.
  ///
  /// @param traffic null for an origin that is neither remote nor limited, and while the stored
  ///   counts are unknown
  public record TrafficReport(@Nullable MonthlyTraffic traffic, TrafficBudget budget) {}

  public record RestoreOrigins() {}

  public record AttachOrigins(List<DefinitionRow> definitions) {
    public AttachOrigins {
      definitions = List.copyOf(definitions);
    }
  }

  /// A new origin.
  ///
  /// @param node the node that has the disk, or null for the node that receives the request
  /// @param storageClass the class that it joins, or null for none
  public record CreateOrigin(
      OriginDefinition definition,
      OriginCredentials credentials,
      @Nullable String node,
      AcceptedRisks accepted,
      @Nullable String storageClass) {
    public CreateOrigin(
        OriginDefinition definition,
        OriginCredentials credentials,
        @Nullable String node,
        AcceptedRisks accepted) {
      this(definition, credentials, node, accepted, null);
    }

    public CreateOrigin(
        OriginDefinition definition, OriginCredentials credentials, @Nullable String node) {
      this(definition, credentials, node, AcceptedRisks.NONE);
    }
  }

  /// A partial update of an origin. Null fields are unchanged.
  ///
  /// @param settings entries to set; an empty value removes the entry
  /// @param sizeThresholdBytes -1 removes the threshold
  /// @param limits see [TrafficLimits#merge]
  /// @param credentials entries to set; an empty value removes the entry
  public record OriginChange(
      @Nullable Map<String, String> settings,
      @Nullable Integer priority,
      @Nullable String domain,
      @Nullable Boolean enabled,
      @Nullable Boolean readEnabled,
      @Nullable Boolean writeEnabled,
      @Nullable Long reserveBytes,
      @Nullable Long capacityBytes,
      @Nullable Double costPerGb,
      @Nullable Long sizeThresholdBytes,
      @Nullable Double weight,
      @Nullable OriginCredentials credentials,
      @Nullable Boolean remote,
      @Nullable TrafficLimits limits) {
    public OriginChange {
      settings = settings == null ? null : Map.copyOf(settings);
    }

    /// Applies all fields except settings and credentials, which the caller merges.
    public OriginDefinition.Builder applyTo(OriginDefinition current) {
      return current.toBuilder()
          .priority(priority)
          .domain(domain)
          .enabled(enabled)
          .readEnabled(readEnabled)
          .writeEnabled(writeEnabled)
          .reserveBytes(reserveBytes)
          .capacityBytes(capacityBytes)
          .costPerGb(costPerGb)
          .sizeThresholdBytes(sizeThresholdBytes)
          .weight(weight)
          .remote(remote)
          .limits(limits);
    }
  }

  public record ChangeOrigin(String originId, OriginChange change, AcceptedRisks accepted) {
    public ChangeOrigin(String originId, OriginChange change) {
      this(originId, change, AcceptedRisks.NONE);
    }
  }

  public record RemoveOrigin(String originId, AcceptedRisks accepted) {}

  /// Describes a change that the caller is about to make.
  ///
  /// @param action completes "Cannot" in a refusal
  /// @param definitions the new definitions of origins that exist
  /// @param unhealthyIds the origins that are to be forced unhealthy
  /// @param config the new settings of the pool, or null if they stay
  public record CheckPoolChange(
      String action,
      List<OriginDefinition> definitions,
      List<String> drainingIds,
      List<String> unhealthyIds,
      @Nullable PoolConfig config,
      AcceptedRisks accepted) {
    public CheckPoolChange {
      definitions = List.copyOf(definitions);
      drainingIds = List.copyOf(drainingIds);
      unhealthyIds = List.copyOf(unhealthyIds);
    }
  }

  /// The result of removing an origin.
  ///
  /// @param segments the number of segments that lost a shard
  public record OriginRemoved(String originId, long segments) {}

  /// Controls a drain.
  public record DrainOrigin(String originId, DrainAction action, AcceptedRisks accepted) {
    public DrainOrigin(String originId, DrainAction action) {
      this(originId, action, AcceptedRisks.NONE);
    }
  }

  /// The progress of a drain.
  ///
  /// @param state none, running, blocked, paused or drained
  /// @param movedSegments shards moved since the drain started
  /// @param blockedReason why the drain cannot finish and how to resolve that; null unless blocked
  public record DrainView(
      String originId,
      DrainState state,
      @Nullable Instant startedAt,
      long segmentsLeft,
      long bytesLeft,
      long movedSegments,
      long movedBytes,
      @Nullable String blockedReason) {

    /// Returns this drain as blocked, or unchanged if it is not running or the reason is null.
    public DrainView withBlockedReason(@Nullable String reason) {
      return reason == null || state != DrainState.RUNNING
          ? this
          : new DrainView(
              originId,
              DrainState.BLOCKED,
              startedAt,
              segmentsLeft,
              bytesLeft,
              movedSegments,
              movedBytes,
              reason);
    }
  }

  /// Controls a rebalance.
  ///
  /// @param originId the origin to move shards to or from, or null for all origins
  public record Rebalance(@Nullable String originId, DrainAction action) {}

  /// The progress of a rebalance.
  ///
  /// @param state none, running or done
  /// @param originId null if all origins take part
  /// @param utilization the used fraction of each origin, from 0 to 1
  public record RebalanceView(
      DrainState state,
      @Nullable String originId,
      @Nullable Instant startedAt,
      long movedSegments,
      long movedBytes,
      Map<String, Double> utilization) {
    public RebalanceView {
      utilization = Map.copyOf(utilization);
    }
  }

  public record ListViews() {}

  public record OriginViews(List<OriginView> origins) {
    public OriginViews {
      origins = List.copyOf(origins);
    }
  }

  /// The definition, state and statistics of an origin, as shown to operators.
  ///
  /// @param source `file`, or `runtime` once the origin was created or changed through the API
  /// @param credentials the names of the credentials, never their values
  public record OriginView(
      OriginDefinition definition,
      OriginState state,
      String source,
      List<String> credentials,
      IoCounters ioCounters,
      SpaceUsage usage,
      @Nullable DrainView drain,
      List<OriginFinding> checks) {
    public OriginView {
      checks = List.copyOf(checks);
      credentials = List.copyOf(credentials);
    }

    /// Adds what was found when the origin was added.
    public OriginView withChecks(List<OriginFinding> all) {
      return new OriginView(definition, state, source, credentials, ioCounters, usage, drain, all);
    }
  }

  public record GetIoCounters() {}

  /// I/O totals since the origin was deployed.
  public record IoCounters(
      long reads, long writes, long bytesRead, long bytesWritten, long errors) {
    public static final IoCounters NONE = new IoCounters(0, 0, 0, 0, 0);
  }

  public record GetPool() {}

  /// The current state of the pool.
  ///
  /// @param rebalance null if there is none
  public record PoolView(
      PoolConfig config, List<OriginView> origins, @Nullable RebalanceView rebalance) {
    public PoolView {
      origins = List.copyOf(origins);
    }
  }

  /// A partial update of [PoolConfig]. Null fields are unchanged.
  public record ChangePool(
      @Nullable PlacementStrategy strategy,
      @Nullable Integer replicationFactor,
      @Nullable Long healthCheckIntervalMillis,
      @Nullable Boolean autoFailover,
      @Nullable Integer minHealthyBackends,
      AcceptedRisks accepted) {}

  /// The result of a placement dry run.
  ///
  /// @param rejectionReason why the pool rejects all writes, or null
  public record PlacementExplanation(
      PlacementStrategy strategy,
      List<CandidateExplanation> candidates,
      @Nullable String rejectionReason) {
    public PlacementExplanation {
      candidates = List.copyOf(candidates);
    }
  }

  /// Why one origin was chosen or skipped.
  ///
  /// @param position the zero-based position among the chosen origins, or null if skipped
  /// @param rank the human-readable value by which the strategy ranked the origin
  public record CandidateExplanation(
      String originId, @Nullable Integer position, String reason, String rank) {}

  private OriginRegistryContract() {}
}
