package io.kintsugi.contract.catalog;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.shard.PackLocation;
import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.core.bus.RpcMethod;
import java.time.Duration;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Catalog RPCs for garbage collection: garbage shards, orphans, pack compaction and safe mode.
///
/// Each deletion decision is made in one statement on PostgreSQL's clock and is final: no new
/// reference to the returned data can be committed. Requests with an `epoch` fail with CONFLICT
/// (`what=lease`) unless it is the epoch of the current GC lease.
public final class CatalogGcContract {

  public static final RpcMethod<DiscardShards, EmptyResponse> DISCARD_SHARDS =
      new RpcMethod<>("catalog.call.discard-shards.v1", DiscardShards.class, EmptyResponse.class);
  public static final RpcMethod<RetireSegments, SegmentsRetired> RETIRE_SEGMENTS =
      new RpcMethod<>(
          "catalog.call.retire-segments.v1", RetireSegments.class, SegmentsRetired.class, 60_000);
  public static final RpcMethod<ListGarbageShards, GarbageShardPage> LIST_GARBAGE_SHARDS =
      new RpcMethod<>(
          "catalog.call.list-garbage-shards.v1", ListGarbageShards.class, GarbageShardPage.class);
  public static final RpcMethod<ConfirmDeleted, EmptyResponse> CONFIRM_DELETED =
      new RpcMethod<>("catalog.call.confirm-deleted.v1", ConfirmDeleted.class, EmptyResponse.class);
  public static final RpcMethod<RecordPacks, EmptyResponse> RECORD_PACKS =
      new RpcMethod<>("catalog.call.record-packs.v1", RecordPacks.class, EmptyResponse.class);
  public static final RpcMethod<RecordQuarantine, EmptyResponse> RECORD_QUARANTINE =
      new RpcMethod<>(
          "catalog.call.record-quarantine.v1", RecordQuarantine.class, EmptyResponse.class);
  public static final RpcMethod<ClassifyOrphans, OrphanClassification> CLASSIFY_ORPHANS =
      new RpcMethod<>(
          "catalog.call.classify-orphans.v1", ClassifyOrphans.class, OrphanClassification.class);
  public static final RpcMethod<RecordOrphanResults, EmptyResponse> RECORD_ORPHAN_RESULTS =
      new RpcMethod<>(
          "catalog.call.record-orphan-results.v1", RecordOrphanResults.class, EmptyResponse.class);
  public static final RpcMethod<FindSparsePacks, SparsePacks> FIND_SPARSE_PACKS =
      new RpcMethod<>(
          "catalog.call.find-sparse-packs.v1", FindSparsePacks.class, SparsePacks.class, 60_000);
  public static final RpcMethod<MoveRecords, RecordsMoved> MOVE_RECORDS =
      new RpcMethod<>("catalog.call.move-records.v1", MoveRecords.class, RecordsMoved.class);
  public static final RpcMethod<GetGarbageStats, GarbageStats> GET_GARBAGE_STATS =
      new RpcMethod<>(
          "catalog.call.get-garbage-stats.v1", GetGarbageStats.class, GarbageStats.class, 780_000);
  public static final RpcMethod<RecordVerifyStats, EmptyResponse> RECORD_VERIFY_STATS =
      new RpcMethod<>(
          "catalog.call.record-verify-stats.v1", RecordVerifyStats.class, EmptyResponse.class);
  public static final RpcMethod<GetVerifyStats, VerifyStats> GET_VERIFY_STATS =
      new RpcMethod<>("catalog.call.get-verify-stats.v1", GetVerifyStats.class, VerifyStats.class);
  public static final RpcMethod<SetSafeMode, EmptyResponse> SET_SAFE_MODE =
      new RpcMethod<>("catalog.call.set-safe-mode.v1", SetSafeMode.class, EmptyResponse.class);

  public static final RpcMethod<HoldData, EmptyResponse> HOLD_DATA =
      new RpcMethod<>("catalog.call.hold-data.v1", HoldData.class, EmptyResponse.class);

  /// Keeps the segments of versions from garbage collection for a [#LIFETIME], or ends that early.
  ///
  /// @param holder a random id of the caller, whose holds are independent of any other's
  /// @param held the ids of versions that own segments; none of them may be in `released`
  public record HoldData(String holder, List<String> held, List<String> released) {
    public static final Duration LIFETIME = Duration.ofMinutes(5);

    public HoldData {
      held = List.copyOf(held);
      released = List.copyOf(released);
    }
  }

  /// Turns shards that their writer has given up into garbage without a grace period, except those
  /// that a location refers to. A segment that is not committed yet never will be, even if its
  /// commit is still under way. Idempotent.
  ///
  /// @param sessionId the session that wrote the shards, which may have ended
  /// @param shards 1 to 1000
  public record DiscardShards(String sessionId, List<WrittenShard> shards) {
    public DiscardShards {
      shards = List.copyOf(shards);
    }
  }

  /// A shard that was sent to an origin, completely or in part.
  ///
  /// @param sizeBytes the size of the complete shard
  public record WrittenShard(String writeId, ShardLocation location, long sizeBytes) {}

  /// Converts the locations of segments that have been dead for the grace period into garbage
  /// shards. Also purges tombstones, old task history and garbage shards of removed or replaced
  /// origins.
  ///
  /// @param max the number of segments, 1 to 1000
  /// @param urgent shortens the grace period to a few seconds because the pool is out of space
  public record RetireSegments(long epoch, int max, boolean urgent) {}

  /// The number of retired segments. If `more` is set, the caller should repeat the request.
  public record SegmentsRetired(long segments, boolean more) {}

  /// Lists the garbage shards of an origin whose grace period has passed, oldest first.
  ///
  /// @param skip the number of leading shards to skip because their deletion failed
  /// @param max 1 to 1000
  /// @param urgent shortens the grace period to a few seconds because the pool is out of space
  public record ListGarbageShards(
      long epoch, String originId, String incarnation, int skip, int max, boolean urgent) {}

  public record GarbageShardPage(List<GarbageShard> shards) {
    public GarbageShardPage {
      shards = List.copyOf(shards);
    }
  }

  /// A shard that is still stored on an origin but no longer referenced.
  ///
  /// @param pack the pack that holds it, or null if it is a file of its own
  public record GarbageShard(
      String writeId, int shardIndex, String attemptId, @Nullable String pack, long sizeBytes) {
    public boolean packed() {
      return pack != null;
    }
  }

  /// Confirms that 1 to 1000 garbage shards were deleted from an origin. Idempotent.
  public record ConfirmDeleted(
      String originId, String incarnation, List<GarbageShard> shards, long freedBytes) {
    public ConfirmDeleted {
      shards = List.copyOf(shards);
    }
  }

  /// Reports the sealed packs of an origin. Unreferenced ones become orphan candidates.
  public record RecordPacks(String originId, List<SealedPack> packs) {
    public RecordPacks {
      packs = List.copyOf(packs);
    }
  }

  public record SealedPack(String name, long sizeBytes) {}

  /// Reports files found in quarantine. The grace period of previously unknown files starts now.
  public record RecordQuarantine(String originId, List<String> names) {
    public RecordQuarantine {
      names = List.copyOf(names);
    }
  }

  /// Decides what to do with a page of an origin's orphan candidates, in name order.
  ///
  /// @param max 1 to 1000
  /// @param release ends the grace periods of the files that can no longer be committed
  public record ClassifyOrphans(
      long epoch, String originId, @Nullable String after, int max, boolean release) {}

  /// The actions for one page of orphan candidates. Unlisted files need no action.
  ///
  /// @param quarantine files marked for deletion that no running transaction can still reference
  /// @param restore files that are marked for deletion or quarantined but are referenced
  /// @param remove files that are still unreferenced after the grace period in quarantine
  /// @param nextAfter null on the last page
  public record OrphanClassification(
      List<String> quarantine,
      List<String> restore,
      List<String> remove,
      @Nullable String nextAfter) {
    public OrphanClassification {
      quarantine = List.copyOf(quarantine);
      restore = List.copyOf(restore);
      remove = List.copyOf(remove);
    }
  }

  /// Records the actions taken for an [OrphanClassification]. A retry counts the deleted files
  /// twice.
  ///
  /// @param resolved files that were restored or no longer exist
  /// @param deletedFiles how many of the resolved files were deleted
  public record RecordOrphanResults(
      String originId,
      List<QuarantinedFile> quarantined,
      List<String> resolved,
      long deletedFiles,
      long freedBytes) {
    public RecordOrphanResults {
      quarantined = List.copyOf(quarantined);
      resolved = List.copyOf(resolved);
    }
  }

  public record QuarantinedFile(String name, long sizeBytes) {}

  /// Finds the packs that are worth compacting among up to 64 packs of an origin.
  ///
  /// @param livePercent a pack is sparse if its live data is below this percentage of its size
  /// @param withExposed whether to find the [exposed][SparsePack#exposed] packs as well
  public record FindSparsePacks(
      String originId,
      String incarnation,
      List<SealedPack> packs,
      int livePercent,
      boolean withExposed) {
    public FindSparsePacks {
      packs = List.copyOf(packs);
    }

    public FindSparsePacks(
        String originId, String incarnation, List<SealedPack> packs, int livePercent) {
      this(originId, incarnation, packs, livePercent, false);
    }
  }

  public record SparsePacks(List<SparsePack> packs) {
    public SparsePacks {
      packs = List.copyOf(packs);
    }
  }

  /// A pack that is worth compacting.
  ///
  /// @param exposed whether its garbage may show digests of encrypted objects, from before format 5
  public record SparsePack(
      String name, long sizeBytes, long liveBytes, long liveRecords, boolean exposed) {
    public SparsePack(String name, long sizeBytes, long liveBytes, long liveRecords) {
      this(name, sizeBytes, liveBytes, liveRecords, false);
    }
  }

  /// Updates shard locations from an old pack to verified copies on the same origin. Only locations
  /// of live segments that still refer to the old pack change. Idempotent. Fails with CONFLICT
  /// (`what=session`) if the session cannot commit the copies.
  ///
  /// @param sessionId the session that wrote the copies
  /// @param pack the old pack
  public record MoveRecords(
      long epoch,
      String sessionId,
      String originId,
      String incarnation,
      String pack,
      List<RecordMove> moves) {
    public MoveRecords {
      moves = List.copyOf(moves);
    }
  }

  /// A copied shard; `packed` is the location of the copy.
  public record RecordMove(
      String writeId, int shardIndex, String oldAttemptId, String attemptId, PackLocation packed) {}

  /// The number of locations that now refer to the copies.
  public record RecordsMoved(int moved) {}

  public record GetGarbageStats() {}

  /// Statistics on pending and collected garbage.
  ///
  /// @param deadSegments deleted segments that are not retired yet
  /// @param graceMillis how long deleted data is retained
  /// @param purgeSoon whether versions are retained for less than a day
  public record GarbageStats(
      List<OriginGarbageStats> origins, long deadSegments, long graceMillis, boolean purgeSoon) {
    public GarbageStats {
      origins = List.copyOf(origins);
    }
  }

  /// The garbage statistics of one origin.
  ///
  /// @param orphans files unreferenced for longer than the grace period and not yet quarantined
  /// @param referencedShards counted only if there are over 1000 unreferenced or quarantined files,
  ///   and capped at five times their number
  /// @param safeModeReason null unless the origin is in safe mode
  public record OriginGarbageStats(
      String originId,
      long garbageShards,
      long garbageBytes,
      long unreferenced,
      long orphans,
      long quarantined,
      long quarantinedBytes,
      long collectedFiles,
      long collectedBytes,
      long referencedShards,
      @Nullable String safeModeReason) {}

  /// Records the results of reading and verifying shards during a scan.
  public record RecordVerifyStats(List<VerifySample> samples) {
    public RecordVerifyStats {
      samples = List.copyOf(samples);
    }
  }

  /// The verification result for a batch of shards on one origin. Damage found outside a scan is
  /// recorded as a sample with no intact shards.
  ///
  /// @param damaged the number of corrupt or stale shards
  public record VerifySample(String originId, int verified, int damaged) {}

  public record GetVerifyStats(String originId) {}

  /// The recent verification samples of an origin, newest first.
  ///
  /// @param safeModeReason null unless the origin is in safe mode
  /// @param referencedShards capped at 1000; 0 unless the origin is in safe mode
  public record VerifyStats(
      List<VerifySample> samples,
      @Nullable String safeModeReason,
      int samplesSinceSafeMode,
      long referencedShards) {
    public VerifyStats {
      samples = List.copyOf(samples);
    }
  }

  /// Puts an origin into safe mode. A null `reason` leaves safe mode and clears the verification
  /// samples. Idempotent.
  public record SetSafeMode(String originId, @Nullable String reason) {}

  private CatalogGcContract() {}
}
