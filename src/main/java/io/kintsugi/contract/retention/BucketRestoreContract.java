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
///
/// A suffix selects one bucket whatever the time: `NAME~ID` a deleted one, `NAME~deleted` the one
/// deleted last, and `NAME~live` the live one.
public final class BucketRestoreContract {
  public static final RpcMethod<ListBursts, Bursts> LIST_BURSTS =
      new RpcMethod<>("catalog.call.list-bursts.v1", ListBursts.class, Bursts.class);
  public static final RpcMethod<FindPastVersion, PastVersion> FIND_PAST_VERSION =
      new RpcMethod<>(
          "catalog.call.find-past-version.v1", FindPastVersion.class, PastVersion.class);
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

  /// The count of the noncurrent versions that have come back with a deleted bucket.
  public static final String OLD_VERSIONS = "old_versions";

  /// The count of the keys that have come back with a deleted bucket, but behind a delete marker.
  public static final String HIDDEN = "hidden";

  /// The count of the deleted objects that did not exist at the time, and so stay deleted.
  public static final String LEFT_OBJECTS = "left_objects";

  /// The count of the other retained versions that do not come back.
  public static final String LEFT_VERSIONS = "left_versions";

  /// What a restore does to a key.
  public enum RestoreEffect implements LabeledEnum {
    RETURNED,
    CHANGED,
    REMOVED,
    /// Created after the time, and kept.
    NEWER,
    UNCHANGED,
    /// Written or deleted by a client since the restore began.
    SKIPPED,
    /// The version has too few intact shards. It replaces no object, but gets a free name back,
    /// since its disks can return. The old versions of a deleted bucket count too.
    UNREADABLE;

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

  /// Lists the latest bursts that lie before a time, by default the end of the history.
  public record ListBursts(String bucket, @Nullable Instant before) {}

  /// Deletes and overwrites that followed each other closely.
  ///
  /// @param restoreTo the last moment before them
  public record Burst(
      Instant restoreTo,
      Instant start,
      Instant end,
      long deletes,
      long overwrites,
      boolean estimated) {}

  /// A page of bursts, newest first, which may be empty although `next` is set.
  ///
  /// @param beforeEmptying on the first page of a deleted bucket, the time that it returns to
  public record Bursts(
      List<Burst> bursts, @Nullable Instant next, @Nullable Instant beforeEmptying) {}

  /// Finds a live or retained version by the id that the history lists.
  public record FindPastVersion(String bucket, String key, String versionId) {}

  /// What is needed to read a past version.
  ///
  /// @param writtenTo the name that the bucket had when the data was written, which its key is
  ///   bound to
  /// @param dataId the internal id of the version
  public record PastVersion(String writtenTo, String dataId, long sizeBytes, String etag) {}

  /// What to restore. No prefixes and no keys mean the whole bucket.
  ///
  /// @param to null to bring back `versionId` of the only key, or else the deleted objects. A
  ///   deleted bucket then returns as it was before it was emptied
  public record RestoreScope(
      @Nullable Instant to,
      List<String> prefixes,
      List<String> keys,
      @Nullable String versionId,
      boolean removeNewer,
      boolean dryRun) {
    public RestoreScope withTime(Instant time) {
      return new RestoreScope(time, prefixes, keys, versionId, removeNewer, dryRun);
    }
  }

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
  /// @param counts keys by the label of their [RestoreEffect], and the other counts. What is left
  ///   behind is counted by dry runs with a time, and by restores of deleted buckets
  /// @param unreadableKeys the first of those that are counted as [RestoreEffect#UNREADABLE]
  /// @param complete whether soft delete covers the time
  /// @param closes whether it brings back a deleted bucket for administrators only
  /// @param exposes whether it brings data into a live bucket whose access has been widened since
  public record Restore(
      RestoreId id,
      RestoreScope scope,
      RestoreState state,
      Map<String, Long> counts,
      List<String> unreadableKeys,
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
