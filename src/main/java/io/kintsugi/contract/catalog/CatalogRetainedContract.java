package io.kintsugi.contract.catalog;

import io.kintsugi.contract.catalog.CatalogContract.CommitResult;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.core.bus.RpcMethod;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Catalog RPCs for versions that soft delete retains, or that share their data.
public final class CatalogRetainedContract {
  public static final RpcMethod<ShareVersions, ShareResults> SHARE_VERSIONS =
      new RpcMethod<>("catalog.call.share-versions.v1", ShareVersions.class, ShareResults.class);

  public static final RpcMethod<PurgeRetained, Purged> PURGE_RETAINED =
      new RpcMethod<>("catalog.call.purge-retained.v1", PurgeRetained.class, Purged.class, 60_000);

  public static final RpcMethod<MakeUndoable, EmptyResponse> MAKE_UNDOABLE =
      new RpcMethod<>("catalog.call.make-undoable.v1", MakeUndoable.class, EmptyResponse.class);

  /// Announces that the node is about to delete or overwrite a version by inference. Its removal
  /// then retains it for at least seven days. Does nothing unless the version is live.
  ///
  /// @param versionId the internal id
  public record MakeUndoable(String bucket, String key, String versionId) {}

  /// Commits versions that use the data of earlier versions, for at most 1,000 distinct keys.
  ///
  /// @param restore if true, sources may be retained, quotas do not apply, and no data is destroyed
  public record ShareVersions(String bucket, List<SharedVersion> versions, boolean restore) {
    public ShareVersions {
      versions = List.copyOf(versions);
    }
  }

  /// A compare-and-set on the current version of a key. The ids are the internal ones.
  ///
  /// @param sourceId a version of the same key or of the copy's source key, or null to delete the
  ///   object
  /// @param expectedHeadId the current version or delete marker, or null if there is none
  /// @param copy null to restore the source's metadata
  public record SharedVersion(
      String key,
      @Nullable String sourceId,
      @Nullable String expectedHeadId,
      @Nullable ClientCopy copy) {
    /// Returns the key that the source must have.
    public String keyOfSource() {
      return copy == null || copy.sourceKey() == null ? key : copy.sourceKey();
    }
  }

  /// A client's copy, which is idempotent by its new id. The size, ETag and data key never change.
  ///
  /// @param info for an SSE-C source of another key, with the data key wrapped for the new one
  /// @param condition replaces the expected head, and fails the call with PRECONDITION_FAILED
  /// @param sourceKey null for the same key. A source of another key must not have been deleted.
  public record ClientCopy(
      String versionId, ObjectInfo info, WritePrecondition condition, @Nullable String sourceKey) {
    public ClientCopy(String versionId, ObjectInfo info, WritePrecondition condition) {
      this(versionId, info, condition, null);
    }
  }

  public enum ShareOutcome {
    COMMITTED,
    KEY_CHANGED,
    SOURCE_GONE,
    /// Too few shards of the source are known to be intact.
    SOURCE_UNREADABLE
  }

  /// The result for one key. `committed` is the new version, unless that is a delete marker.
  public record ShareResult(ShareOutcome outcome, @Nullable CommitResult committed) {}

  public record ShareResults(List<ShareResult> results) {
    public ShareResults {
      results = List.copyOf(results);
    }
  }

  /// Purges one page of retained versions. The call that finds none drops an empty deleted bucket.
  ///
  /// @param deletedSeq selects a deleted bucket
  /// @param throughSeq from the previous page, so that what is deleted meanwhile stays retained
  public record PurgeRetained(
      String bucket,
      @Nullable Long deletedSeq,
      @Nullable Instant before,
      @Nullable Long throughSeq) {}

  /// What a page has purged. `bytes` omits the data that other versions still use.
  public record Purged(long versions, long bytes, long throughSeq) {}

  private CatalogRetainedContract() {}
}
