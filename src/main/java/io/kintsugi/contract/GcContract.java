package io.kintsugi.contract;

import io.kintsugi.contract.model.SubsystemStatus;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.bus.Topic;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Event-bus API of garbage collection (GC) and of safe mode, which suspends deletions on an
/// origin.
public final class GcContract {
  public static final RpcMethod<SubsystemStatus.Ask, SubsystemStatus> STATUS =
      new RpcMethod<>("collect.call.status.v1", SubsystemStatus.Ask.class, SubsystemStatus.class);
  public static final RpcMethod<GetCollection, Collection> GET_COLLECTION =
      new RpcMethod<>("collect.call.get-collection.v1", GetCollection.class, Collection.class);

  /// Starts a GC pass unless one is running. Responds without waiting for the pass to end.
  public static final RpcMethod<RunCollection, Collection> RUN_COLLECTION =
      new RpcMethod<>("collect.call.run-collection.v1", RunCollection.class, Collection.class);

  /// Takes an origin out of safe mode if it is healthy and scans have found its data intact since
  /// it entered safe mode. Otherwise the response gives the reason for staying.
  public static final RpcMethod<ReviewBrake, BrakeMoved> REVIEW_BRAKE =
      new RpcMethod<>("collect.call.review-brake.v1", ReviewBrake.class, BrakeMoved.class);

  public static final Topic<BrakeMoved> BRAKE_MOVED =
      new Topic<>("collect.event.brake-moved.v1", BrakeMoved.class);

  /// Published when an origin has implausibly many orphans. GC keeps them until an operator
  /// confirms.
  public static final Topic<OrphansDoubted> ORPHANS_DOUBTED =
      new Topic<>("collect.event.orphans-doubted.v1", OrphansDoubted.class);

  public record GetCollection() {}

  /// Options of a GC pass.
  ///
  /// @param confirmOrphans id of an origin whose orphans may be collected regardless of their
  ///     number, or null. The catalog's own safeguards still apply
  public record RunCollection(@Nullable String believe) {}

  /// Identifies the origin to take out of safe mode.
  ///
  /// @param force whether to skip the health and scan checks
  public record ReviewBrake(String originId, boolean force) {}

  /// Safe-mode state of an origin.
  ///
  /// @param reason why the origin is in safe mode, or null if it is not
  public record BrakeMoved(String originId, @Nullable String reason) {}

  /// The counts that exceeded the orphan limit.
  ///
  /// @param orphans files that would have been collected
  /// @param referencedFiles files on the origin that the catalog references
  public record OrphansDoubted(String originId, long orphans, long names) {}

  /// Pending and reclaimed garbage across all origins.
  ///
  /// @param lastPass when the last pass ended, or null before the first
  /// @param deadSegments deleted segments that are still in their grace period
  public record Collection(
      boolean running,
      @Nullable Instant lastPass,
      long graceMillis,
      long deadSegments,
      List<OriginCollection> origins) {
    public Collection {
      origins = List.copyOf(origins);
    }
  }

  /// GC statistics of one origin.
  ///
  /// @param state the result of the last pass, such as `done`, or the reason it skipped the origin
  /// @param pendingFiles garbage shards that have not been deleted yet
  /// @param unreferenced files without a catalog row, of which `orphans` are confirmed orphans
  public record OriginCollection(
      String originId,
      String state,
      long waitingNames,
      long waitingBytes,
      long unreferenced,
      long orphans,
      long quarantined,
      long quarantinedBytes,
      long collectedNames,
      long collectedBytes,
      @Nullable String braked,
      Compaction compaction) {}

  /// Pack compaction statistics of one origin.
  ///
  /// @param sparsePacks packs that held little live data at the last check
  /// @param reclaimableBytes dead bytes in those packs
  /// @param pack the pack being compacted, or null
  /// @param movedRecords records moved since the node started
  /// @param movedBytes total size of those records
  public record Compaction(
      long sparsePacks,
      long reclaimableBytes,
      @Nullable String pack,
      long movedRecords,
      long movedBytes) {
    public static final Compaction NONE = new Compaction(0, 0, null, 0, 0);
  }

  private GcContract() {}
}
