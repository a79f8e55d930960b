package io.kintsugi.contract.retention;

import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.core.bus.RpcMethod;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// RPCs that read the history of a bucket and restore objects from it.
///
/// A time also selects the bucket among those that have had the name. Without one, that is the live
/// bucket, or else the one deleted last. A time outside its history fails with INVALID_REQUEST.
public final class BucketRestoreContract {
  public static final RpcMethod<ListHistory, HistoryPage> LIST_HISTORY =
      new RpcMethod<>("catalog.call.list-history.v1", ListHistory.class, HistoryPage.class);
  public static final RpcMethod<GetActivity, Activity> GET_ACTIVITY =
      new RpcMethod<>("catalog.call.get-activity.v1", GetActivity.class, Activity.class);
  public static final RpcMethod<NewRestore, Restore> START_RESTORE =
      new RpcMethod<>("retention.call.start-restore.v1", NewRestore.class, Restore.class)
          .singleton();
  public static final RpcMethod<NewRestore, Restore> CREATE_RESTORE =
      new RpcMethod<>("catalog.call.create-restore.v1", NewRestore.class, Restore.class);
  public static final RpcMethod<RestoreId, Restore> RESTORE_PAGE =
      new RpcMethod<>("catalog.call.restore-page.v1", RestoreId.class, Restore.class);
  public static final RpcMethod<RestoreId, Restore> GET_RESTORE =
      new RpcMethod<>("catalog.call.get-restore.v1", RestoreId.class, Restore.class);
  public static final RpcMethod<RestoreId, Restore> CANCEL_RESTORE =
      new RpcMethod<>("catalog.call.cancel-restore.v1", RestoreId.class, Restore.class);
  public static final RpcMethod<ListRestores, Restores> LIST_RESTORES =
      new RpcMethod<>("catalog.call.list-restores.v1", ListRestores.class, Restores.class);

  /// The count of the restored keys whose ACL has lost public or withdrawn entries.
  public static final String ACL_REDUCED = "acl_reduced";

  /// What a restore does to a key.
  public enum RestoreEffect implements LabeledEnum {
    RETURNED,
    CHANGED,
    REMOVED,
    /// Created after the time, and kept.
    NEWER,
    UNCHANGED,
    /// Written or deleted by a client since the restore began.
    SKIPPED;

    public boolean writes() {
      return this == RETURNED || this == CHANGED || this == REMOVED;
    }
  }

  public enum RestoreState implements LabeledEnum {
    RUNNING,
    DONE,
    FAILED,
    CANCELLED
  }

  /// Lists the retained versions of `key`, or else the objects `at` a time, or else deleted
  /// objects.
  ///
  /// @param retained lists the retained versions of all keys with the prefix instead
  public record ListHistory(
      String bucket,
      @Nullable Instant at,
      @Nullable String key,
      String prefix,
      boolean folders,
      boolean retained,
      @Nullable String after,
      int max) {}

  public record PastObject(
      String key,
      String versionId,
      long sizeBytes,
      String etag,
      Instant modified,
      @Nullable Instant deleted,
      RestoreEffect effect) {}

  /// A page, which may be empty although `next` is set.
  public record HistoryPage(
      List<PastObject> objects, List<String> folders, @Nullable String next, boolean complete) {}

  public record GetActivity(
      String bucket, @Nullable Instant at, @Nullable Instant from, @Nullable Instant to) {}

  public record ActivityStep(Instant start, long deletes, long overwrites, boolean estimated) {}

  public record Activity(
      Instant earliest, Instant from, Instant to, long stepSeconds, List<ActivityStep> steps) {}

  /// What to restore. No prefixes and no keys mean the whole bucket.
  ///
  /// @param to null to bring back `versionId` of the only key, or else the deleted objects
  public record RestoreScope(
      @Nullable Instant to,
      List<String> prefixes,
      List<String> keys,
      @Nullable String versionId,
      boolean removeNewer,
      boolean dryRun) {}

  /// Revives the bucket if it is deleted, under `newName` if that is given.
  public record NewRestore(
      String bucket, @Nullable String newName, RestoreScope scope, AcceptedRisks accepted) {
    public NewRestore(String bucket, @Nullable String newName, RestoreScope scope) {
      this(bucket, newName, scope, AcceptedRisks.NONE);
    }
  }

  public record RestoreId(String bucket, String id) {}

  /// A restore and its progress.
  ///
  /// @param counts keys by the label of their [RestoreEffect], and [#ACL_REDUCED]
  /// @param complete whether soft delete covers the time
  /// @param closes whether it brings back a deleted bucket for administrators only
  /// @param exposes whether it brings data into a live bucket whose access has been widened since
  public record Restore(
      RestoreId id,
      RestoreScope scope,
      RestoreState state,
      Map<String, Long> counts,
      boolean complete,
      boolean hasExpiry,
      boolean closes,
      boolean exposes,
      Instant started,
      @Nullable Instant finished,
      @Nullable String error) {}

  /// Selects the latest restores of a bucket, or all running ones if `bucket` is null.
  public record ListRestores(@Nullable String bucket) {}

  public record Restores(List<Restore> restores) {}

  private BucketRestoreContract() {}
}
