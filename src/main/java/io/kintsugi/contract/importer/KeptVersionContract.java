package io.kintsugi.contract.importer;

import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.bus.RpcMethod;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Catalog RPCs for the versions that a replica has kept because its primary may never have had
/// them, and for the settings that a rejoin has overwritten.
///
/// A kept version is retained as by soft delete, but no purge removes it. S3 does not list it, but
/// reads and copies it by its id.
public final class KeptVersionContract {
  public static final int MAX_COUNT = 10_000;

  public static final RpcMethod<KeepVersion, EmptyResponse> KEEP_VERSION =
      new RpcMethod<>("catalog.call.keep-version.v1", KeepVersion.class, EmptyResponse.class);
  public static final RpcMethod<ListKept, KeptPage> LIST_KEPT =
      new RpcMethod<>("catalog.call.list-kept.v1", ListKept.class, KeptPage.class);
  public static final RpcMethod<DiscardKept, KeptDiscarded> DISCARD_KEPT =
      new RpcMethod<>("catalog.call.discard-kept.v1", DiscardKept.class, KeptDiscarded.class);

  public static final RpcMethod<ListKept, OverwrittenPage> LIST_OVERWRITTEN =
      new RpcMethod<>("catalog.call.list-overwritten.v1", ListKept.class, OverwrittenPage.class);

  /// Forgets a page of [OverwrittenChange]s, so that only the primary's settings apply. Without a
  /// version id, that includes those of the bucket itself.
  public static final RpcMethod<DiscardKept, KeptDiscarded> DISCARD_OVERWRITTEN =
      new RpcMethod<>(
          "catalog.call.discard-overwritten.v1", DiscardKept.class, KeptDiscarded.class);

  /// A setting of a bucket, or the tags and the ACL of a version, that a rejoin has overwritten.
  ///
  /// @param key null for a setting of the bucket, like `versionId`
  /// @param former the value that this site had; empty if it had none
  public record OverwrittenChange(
      String bucket,
      @Nullable String key,
      @Nullable String versionId,
      String setting,
      String former) {}

  /// A page of overwritten changes, those of buckets first.
  ///
  /// @param next null on the last page
  public record OverwrittenPage(List<OverwrittenChange> changes, @Nullable Long next) {
    public OverwrittenPage {
      changes = List.copyOf(changes);
    }
  }

  /// Takes a live version out of its key's history. Fails with FORBIDDEN if it has a compliance
  /// lock and `evenIfLocked` is false.
  public record KeepVersion(String bucket, String key, String versionId, boolean evenIfLocked) {}

  /// Lists up to 1,000 versions, in the order in which they were kept.
  ///
  /// @param bucket null for all buckets
  /// @param after 0 for the first page
  public record ListKept(@Nullable String bucket, long after, int max) {}

  /// A page of kept versions.
  ///
  /// @param total those of all buckets, counted up to [#MAX_COUNT]
  /// @param next null on the last page
  public record KeptPage(List<KeptVersion> versions, long total, @Nullable Long next) {
    public KeptPage {
      versions = List.copyOf(versions);
    }
  }

  /// A kept version or delete marker.
  ///
  /// @param bucket ends with `~` and a number if it is deleted; it must be revived for a read
  /// @param versionId the id by which it can be read
  /// @param etag null for a delete marker
  public record KeptVersion(
      String bucket,
      String key,
      String versionId,
      long sizeBytes,
      @Nullable String etag,
      Instant modified,
      Instant keptAt,
      boolean locked) {}

  /// Leaves a page of kept versions to soft delete, whose period began when they were kept.
  ///
  /// @param versionId null for all of the bucket. Naming a version overrides its legal hold and
  ///   governance retention, which can no longer be lifted.
  /// @param after 0 for the first page
  public record DiscardKept(String bucket, @Nullable String versionId, long after) {}

  /// The result for one page.
  ///
  /// @param locked the number that remain because Object Lock protects them
  /// @param next null on the last page
  public record KeptDiscarded(long discarded, long locked, @Nullable Long next) {}

  private KeptVersionContract() {}
}
