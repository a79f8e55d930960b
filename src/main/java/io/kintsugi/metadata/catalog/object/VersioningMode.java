package io.kintsugi.metadata.catalog.object;

import io.kintsugi.contract.model.object.ImportAttributes;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import io.kintsugi.metadata.catalog.db.SqlIds;
import io.kintsugi.metadata.catalog.object.CommitDecision.VersionRef;
import java.util.List;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/// The versioning mode of a bucket, which determines what happens to a key's existing versions when
/// a new one is written.
@Pure
public enum VersioningMode {
  /// Versioning was never configured; each write replaces the previous version.
  NEVER(null),
  ENABLED("Enabled"),
  /// A write replaces only the key's null version.
  SUSPENDED("Suspended");

  /// The S3 id of the *null version*, which is written while versioning is off or suspended.
  public static final String NULL_ID = "null";

  private final @Nullable String status;

  VersioningMode(@Nullable String status) {
    this.status = status;
  }

  /// The effect of a new version on the existing versions of its key.
  ///
  /// @param nullVersion whether the new version is the null version
  /// @param superseded the version that is retained as noncurrent
  public record VersionTransition(
      boolean nullVersion, @Nullable UUID superseded, List<UUID> deleted) {
    public VersionTransition {
      deleted = List.copyOf(deleted);
    }
  }

  public static VersioningMode fromStatus(@Nullable String status) {
    for (var versioning : values()) {
      if (versioning.status != null && versioning.status.equals(status)) {
        return versioning;
      }
    }
    return NEVER;
  }

  public static void requireValidStatus(@Nullable String status) {
    if (status != null && fromStatus(status) == NEVER) {
      throw KintsugiException.invalid("versioning must be one of [Enabled, Suspended]");
    }
  }

  /// Returns the version id shown to clients, or null if the bucket is unversioned.
  public @Nullable String publicId(UUID versionId, boolean nullVersion) {
    return this == NEVER ? null : formatId(versionId, nullVersion);
  }

  /// Returns the id shown to clients, which for an imported version is the one from its source.
  static String formatId(UUID versionId, boolean nullVersion, @Nullable String importedId) {
    return importedId != null && ImportAttributes.isVersionId(importedId)
        ? importedId
        : formatId(versionId, nullVersion);
  }

  public static String formatId(UUID versionId, boolean nullVersion) {
    return nullVersion ? NULL_ID : SqlIds.hex(versionId);
  }

  /// Computes the effect of adding a version or delete marker.
  ///
  /// @param head the current version
  /// @param noncurrentNull the key's null version if it exists and is not current
  public VersionTransition transition(
      @Nullable VersionRef head, @Nullable VersionRef noncurrentNull) {
    if (this == ENABLED) {
      return new VersionTransition(false, head == null ? null : head.versionId(), List.of());
    }
    if (head != null && head.nullVersion()) {
      return new VersionTransition(true, null, List.of(head.versionId()));
    }
    return new VersionTransition(
        true,
        head == null ? null : head.versionId(),
        noncurrentNull == null ? List.of() : List.of(noncurrentNull.versionId()));
  }
}
