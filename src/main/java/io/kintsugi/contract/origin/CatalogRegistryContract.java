package io.kintsugi.contract.origin;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.heal.HealCause;
import io.kintsugi.contract.model.shard.ErasureLayout;
import io.kintsugi.contract.origin.CatalogOutageContract.CandidateOrigin;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.core.bus.RpcMethod;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Catalog RPCs for origins defined at run time, drains, rebalancing and health overrides.
public final class CatalogRegistryContract {
  public static final RpcMethod<ListDefinitions, DefinitionList> LIST_DEFINITIONS =
      new RpcMethod<>(
          "catalog.call.list-definitions.v1", ListDefinitions.class, DefinitionList.class);
  public static final RpcMethod<SaveDefinition, DefinitionRow> SAVE_DEFINITION =
      new RpcMethod<>("catalog.call.save-definition.v1", SaveDefinition.class, DefinitionRow.class);
  public static final RpcMethod<SaveDefinitions, DefinitionList> SAVE_DEFINITIONS =
      new RpcMethod<>(
          "catalog.call.save-definitions.v1", SaveDefinitions.class, DefinitionList.class);
  public static final RpcMethod<DropOrigin, OriginDropped> DROP_ORIGIN =
      new RpcMethod<>(
          "catalog.call.drop-origin.v1", DropOrigin.class, OriginDropped.class, 120_000);

  /// Answers from the counters. Fails with UNAVAILABLE while they are far behind.
  public static final RpcMethod<CountDependentData, DependentData> COUNT_DEPENDENT_DATA =
      new RpcMethod<>(
          "catalog.call.count-dependent-data.v1",
          CountDependentData.class,
          DependentData.class,
          20_000);

  public static final RpcMethod<ListDrains, DrainList> LIST_DRAINS =
      new RpcMethod<>("catalog.call.list-drains.v1", ListDrains.class, DrainList.class, 60_000);
  public static final RpcMethod<FindDrainObstacles, DrainObstacles> FIND_DRAIN_OBSTACLES =
      new RpcMethod<>(
          "catalog.call.find-drain-obstacles.v1",
          FindDrainObstacles.class,
          DrainObstacles.class,
          780_000);
  public static final RpcMethod<SaveDrain, DrainList> SAVE_DRAIN =
      new RpcMethod<>("catalog.call.save-drain.v1", SaveDrain.class, DrainList.class, 60_000);
  public static final RpcMethod<EnqueueMoves, MovesEnqueued> ENQUEUE_MOVES =
      new RpcMethod<>(
          "catalog.call.enqueue-moves.v1", EnqueueMoves.class, MovesEnqueued.class, 780_000);
  public static final RpcMethod<EnqueueRemovedShards, RemovedShardsEnqueued>
      ENQUEUE_REMOVED_SHARDS =
          new RpcMethod<>(
              "catalog.call.enqueue-removed-shards.v2",
              EnqueueRemovedShards.class,
              RemovedShardsEnqueued.class,
              60_000);
  public static final RpcMethod<CountUsage, UsageList> COUNT_USAGE =
      new RpcMethod<>("catalog.call.count-usage.v1", CountUsage.class, UsageList.class, 780_000);

  public static final RpcMethod<ListRecordedOrigins, RecordedOrigins> LIST_RECORDED_ORIGINS =
      new RpcMethod<>(
          "catalog.call.list-recorded-origins.v1",
          ListRecordedOrigins.class,
          RecordedOrigins.class);
  public static final RpcMethod<RecordOrigins, EmptyResponse> RECORD_ORIGINS =
      new RpcMethod<>("catalog.call.record-origins.v1", RecordOrigins.class, EmptyResponse.class);

  public static final RpcMethod<GetHealthOverride, HealthOverrideRow> GET_HEALTH_OVERRIDE =
      new RpcMethod<>(
          "catalog.call.get-health-override.v1", GetHealthOverride.class, HealthOverrideRow.class);

  public static final RpcMethod<HealthOverrideRow, EmptyResponse> SAVE_HEALTH_OVERRIDE =
      new RpcMethod<>(
          "catalog.call.save-health-override.v1", HealthOverrideRow.class, EmptyResponse.class);

  /// The reserved origin id under which a rebalance is stored among the drains.
  public static final String REBALANCE = "*";

  public record ListDefinitions() {}

  public record DefinitionList(List<DefinitionRow> rows) {
    public DefinitionList {
      rows = List.copyOf(rows);
    }
  }

  /// The latest definition of an origin.
  ///
  /// @param wrappedSecrets its credentials encrypted with the cluster key, or null
  /// @param version starts at 1
  public record DefinitionRow(
      OriginDefinition definition, @Nullable String wrappedSecrets, long version) {}

  /// Saves a definition by compare-and-set; version 0 creates it. Idempotent and journaled. Fails
  /// with CONFLICT (`what=origin`) on a version mismatch or if the id belongs to a removed origin.
  public record SaveDefinition(
      OriginDefinition definition, @Nullable String wrappedSecrets, long expectedVersion) {}

  /// Saves all definitions or none. Does not wait for the journal, whose origins may be unusable
  /// until the definitions apply.
  public record SaveDefinitions(List<SaveDefinition> definitions) {
    public SaveDefinitions {
      definitions = List.copyOf(definitions);
    }
  }

  /// Permanently marks an origin as removed and deletes its definition, credentials and drain.
  /// Refused for a risk if a tree uses the origin or live segments have a shard on it (the detail
  /// `segments` has their number).
  public record DropOrigin(String originId, AcceptedRisks accepted) {
    /// Returns whether the origin need not be drained.
    public boolean givesUpShards() {
      return accepted.contains(Risk.LOWER_PROTECTION) || accepted.contains(Risk.DATA_LOSS);
    }
  }

  /// Counts the live data that can be read with the leaving origins, but not from the remaining
  /// ones alone.
  ///
  /// @param permanent also counts data that the leaving origins make readable only together with
  ///   origins that are in neither list, and may return
  public record CountDependentData(
      List<String> leavingIds, List<String> remainingIds, boolean permanent) {
    public CountDependentData {
      leavingIds = List.copyOf(leavingIds);
      remainingIds = List.copyOf(remainingIds);
    }
  }

  /// The result of [CountDependentData].
  ///
  /// @param objects versions, without the parts of open uploads
  public record DependentData(long objects, long segments) {
    public static final DependentData NONE = new DependentData(0, 0);
  }

  /// The number of segments that still depended on the removed origin.
  public record OriginDropped(long segments) {}

  /// Lists all drains.
  ///
  /// @param countRemaining also counts the data left to move, which is slow on large origins
  public record ListDrains(boolean countRemaining) {}

  public record DrainList(List<Drain> drains) {
    public DrainList {
      drains = List.copyOf(drains);
    }
  }

  /// The progress of draining an origin, or of a [#REBALANCE].
  ///
  /// @param state running, paused or done
  /// @param targetOriginId the origin a rebalance is limited to; null for all
  /// @param segmentsLeft live segments with a shard that has no copy elsewhere; -1 if not counted
  public record Drain(
      String originId,
      DrainState state,
      @Nullable String targetOriginId,
      Instant startedAt,
      long segmentsLeft,
      long bytesLeft,
      long movedSegments,
      long movedBytes) {}

  /// Finds the data on the source origins that can be neither moved nor restriped, in one page of
  /// the segments.
  ///
  /// @param minReplicas the replicas that a Replicated bucket must keep
  /// @param countBytes also computes the required space
  /// @param after null for the first page
  public record FindDrainObstacles(
      List<String> sourceOriginIds,
      List<CandidateOrigin> candidates,
      int minReplicas,
      boolean countBytes,
      @Nullable String after) {
    public FindDrainObstacles {
      sourceOriginIds = List.copyOf(sourceOriginIds);
      candidates = List.copyOf(candidates);
    }

    public FindDrainObstacles withAfter(@Nullable String newAfter) {
      return new FindDrainObstacles(sourceOriginIds, candidates, minReplicas, countBytes, newAfter);
    }

    public FindDrainObstacles inClass(String storageClass) {
      var members =
          candidates.stream().filter(origin -> origin.storageClass().equals(storageClass)).toList();
      return new FindDrainObstacles(sourceOriginIds, members, minReplicas, countBytes, after);
    }

    public int writableDomains() {
      return (int)
          candidates.stream()
              .filter(CandidateOrigin::writable)
              .map(CandidateOrigin::domain)
              .distinct()
              .count();
    }
  }

  /// The result of [FindDrainObstacles].
  ///
  /// @param requiredBytes a lower bound of the space that the drains need; 0 if not counted
  /// @param nextAfter null on the last page
  public record DrainObstacles(
      List<DrainObstacle> obstacles, long requiredBytes, @Nullable String nextAfter) {
    public DrainObstacles {
      obstacles = List.copyOf(obstacles);
    }
  }

  /// Data of one bucket that cannot leave the listed origins.
  public record DrainObstacle(
      Kind kind, String bucket, ErasureLayout layout, List<String> originIds) {
    public enum Kind {
      /// Too few failure domains have room for the bucket's layout.
      LAYOUT,
      /// The data belongs to a multipart upload, which is restriped only after its completion.
      OPEN_UPLOAD,
      /// Too few replicas would remain.
      REPLICA_COUNT,
      /// The data was erasure coded before its bucket became Replicated.
      STRATEGY
    }

    public DrainObstacle {
      originIds = List.copyOf(originIds);
    }
  }

  /// Sets the state of a drain, or deletes it if `state` is null. Any state other than running
  /// dequeues its unclaimed tasks. The change is journaled.
  public record SaveDrain(
      String originId, @Nullable DrainState state, @Nullable String targetOriginId) {}

  /// Enqueues move tasks for live segments that have a shard on a source origin, no open task and a
  /// free failure domain. Segments of Replicated buckets are also drained if enough replicas exist
  /// elsewhere, and are never rebalanced.
  ///
  /// @param cause `drain` or `rebalance`
  /// @param max the number of tasks, 1 to 10,000
  /// @param minReplicas how many replicas are enough; null if unknown
  public record EnqueueMoves(
      HealCause cause,
      List<String> sourceOriginIds,
      List<CandidateOrigin> candidates,
      int max,
      @Nullable Integer minReplicas) {
    public EnqueueMoves {
      sourceOriginIds = List.copyOf(sourceOriginIds);
      candidates = List.copyOf(candidates);
    }
  }

  /// The result of [EnqueueMoves].
  ///
  /// @param waiting segments with no free failure domain; counted only if nothing was enqueued
  public record MovesEnqueued(long enqueued, long waiting) {}

  /// Scans a page of live segments and reports their shards on removed origins as missing.
  ///
  /// @param after the write id to continue after; null for the first page
  /// @param max the number of segments to scan, 1 to 10,000
  public record EnqueueRemovedShards(@Nullable String after, int max) {}

  /// The number of segments enqueued from one page. `nextAfter` is null on the last page.
  public record RemovedShardsEnqueued(long enqueued, @Nullable String nextAfter) {}

  public record CountUsage() {}

  public record UsageList(List<OriginUsage> origins) {
    public UsageList {
      origins = List.copyOf(origins);
    }
  }

  public record OriginUsage(String originId, SpaceUsage usage) {}

  public record ListRecordedOrigins() {}

  /// The origins that depend on a node's configuration, files or environment.
  ///
  /// @param origins by id
  /// @param recoveredIds the origins of a recovered catalog that no node has restored yet
  public record RecordedOrigins(Map<String, RecordedOrigin> origins, List<String> recoveredIds) {
    public static final RecordedOrigins NONE = new RecordedOrigins(Map.of(), List.of());

    public RecordedOrigins {
      origins = Map.copyOf(origins);
      recoveredIds = List.copyOf(recoveredIds);
    }
  }

  /// An origin as its node runs it, with the values of the files and variables that it refers to.
  ///
  /// @param row its version is that of the run-time definition, or 0 if there is none
  public record RecordedOrigin(String node, DefinitionRow row) {}

  /// Stores records, except those whose version is outdated, and deletes the records of origins
  /// that have left the configuration. Idempotent.
  ///
  /// @param restoredIds the recovered origins that the caller has restored
  public record RecordOrigins(List<RecordedOrigin> origins, List<String> restoredIds) {
    public RecordOrigins {
      origins = List.copyOf(origins);
      restoredIds = List.copyOf(restoredIds);
    }
  }

  public record GetHealthOverride(String originId) {}

  /// An operator's override of an origin's measured health.
  ///
  /// @param state `healthy` or `unhealthy`; null if there is no override
  /// @param until the expiry time; null if there is no override
  public record HealthOverrideRow(
      String originId, @Nullable HealthStatus state, @Nullable Instant until) {}

  private CatalogRegistryContract() {}
}
