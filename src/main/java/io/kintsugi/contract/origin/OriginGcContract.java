package io.kintsugi.contract.origin;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.shard.PackLocation;
import io.kintsugi.contract.model.shard.ShardStatus;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.bus.RpcMethod;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Bus API with which garbage collection reclaims space on a shard origin.
///
/// Calls are addressed with `at(originId)` and are safe to retry. The origin does not check
/// references: the caller must have confirmed with the catalog, immediately before, that the files
/// are garbage. Removals and moves fail with UNAVAILABLE in safe mode.
public final class OriginGcContract {
  /// Deletes standalone shard files or quarantined files.
  public static final RpcMethod<PathBatch, PathResults> REMOVE_PATHS =
      new RpcMethod<>("origin.call.remove-paths.v1", PathBatch.class, PathResults.class, 300_000);

  /// Moves standalone shard files and sealed packs to `quarantine/`, which is never read.
  public static final RpcMethod<PathBatch, PathResults> QUARANTINE_PATHS =
      new RpcMethod<>(
          "origin.call.quarantine-paths.v1", PathBatch.class, PathResults.class, 300_000);

  /// Moves quarantined files back to their original paths.
  public static final RpcMethod<PathBatch, PathResults> RESTORE_PATHS =
      new RpcMethod<>("origin.call.restore-paths.v1", PathBatch.class, PathResults.class, 300_000);

  /// Verifies records of one pack and copies them to the active pack, leaving the originals
  /// unchanged. Responds once the copies are durable. Each record succeeds or fails independently.
  public static final RpcMethod<CopyRecords, RecordsCopied> COPY_RECORDS =
      new RpcMethod<>(
          "origin.call.copy-records.v1", CopyRecords.class, RecordsCopied.class, 120_000);

  public static final RpcMethod<ListQuarantine, QuarantinePage> LIST_QUARANTINE =
      new RpcMethod<>("origin.call.list-quarantine.v1", ListQuarantine.class, QuarantinePage.class);

  /// Stops appending to a pack, so that it can be compacted or deleted. Idempotent.
  public static final RpcMethod<SealPack, EmptyResponse> SEAL_PACK =
      new RpcMethod<>("origin.call.seal-pack.v1", SealPack.class, EmptyResponse.class);

  /// Writes the origin's ballast file if it is missing and there is space for it.
  public static final RpcMethod<EnsureBallast, EmptyResponse> ENSURE_BALLAST =
      new RpcMethod<>(
          "origin.call.ensure-ballast.v1", EnsureBallast.class, EmptyResponse.class, 60_000);

  /// Enters or leaves safe mode, which blocks shard writes and deletions.
  public static final RpcMethod<SetSafeMode, OriginState> SET_SAFE_MODE =
      new RpcMethod<>("origin.call.set-safe-mode.v1", SetSafeMode.class, OriginState.class);

  public record SealPack(String incarnation, String pack) {}

  public record EnsureBallast(String incarnation) {}

  /// At most 256 files to remove, quarantine or restore.
  ///
  /// @param names the original paths, `objects/...` or `packs/...`
  /// @param quarantined whether a removal applies to the quarantined file instead of the original
  ///   path
  public record PathBatch(
      String incarnation, List<String> names, boolean quarantined, IoClass ioClass) {
    public PathBatch {
      names = List.copyOf(names);
    }
  }

  /// One result per path, in request order. Returned only if the marker verified afterwards.
  public record PathResults(List<PathResult> results) {
    public PathResults {
      results = List.copyOf(results);
    }
  }

  /// The result for one path.
  ///
  /// @param done whether the requested state is durable
  /// @param found false if the file was at neither source nor destination
  /// @param sizeBytes the size of the file, if found
  /// @param failure the error message if not done
  public record PathResult(
      String name, boolean done, boolean found, long sizeBytes, @Nullable String failure) {}

  /// The records to copy from `pack`, ordered by offset and at most 4 MiB in total.
  public record CopyRecords(
      String incarnation, String pack, List<RecordCopy> records, IoClass ioClass) {
    public CopyRecords {
      records = List.copyOf(records);
    }
  }

  /// A packed shard as recorded in the catalog.
  ///
  /// @param name the name of the copy: the shard's name with a new attempt id
  /// @param footerSha256 hex encoded
  public record RecordCopy(String name, long offset, long sizeBytes, String footerSha256) {}

  /// One result per record, in request order.
  ///
  /// @param markerVerified whether the marker verified afterwards; if not, no shard may be treated
  ///   as missing
  public record RecordsCopied(List<RecordCopied> records, boolean markerVerified) {
    public RecordsCopied {
      records = List.copyOf(records);
    }
  }

  /// The result of copying one record.
  ///
  /// @param packLocation the location of the copy, or null if there is none
  /// @param status the result of fully verifying the original
  /// @param manifestOnly whether only header or footer is damaged
  /// @param detail describes the damage or the write failure
  public record RecordCopied(
      @Nullable PackLocation packLocation,
      ShardStatus status,
      boolean manifestOnly,
      @Nullable String detail) {}

  /// Requests one page of quarantined files, ordered by name.
  ///
  /// @param max 1 to 1000
  public record ListQuarantine(String incarnation, @Nullable String after, int max) {}

  /// One page of quarantined files.
  ///
  /// @param names the original paths, `objects/...` or `packs/...`
  /// @param nextAfter null on the last page
  public record QuarantinePage(List<String> names, @Nullable String nextAfter) {
    public QuarantinePage {
      names = List.copyOf(names);
    }
  }

  /// Enters safe mode for the given reason, or leaves it if the reason is null.
  public record SetSafeMode(@Nullable String reason) {}

  private OriginGcContract() {}
}
