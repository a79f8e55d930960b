package io.kintsugi.catalog.bucket;

import io.kintsugi.catalog.db.SqlIds;
import io.kintsugi.catalog.object.CommitDecision.Head;
import io.kintsugi.core.Pure;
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

  private final @Nullable String word;

  VersioningMode(@Nullable String word) {
    this.word = word;
  }

  /// The effect of a new version on the existing versions of its key.
  ///
  /// @param nullVersion whether the new version is the null version
  /// @param superseded the version that is retained as noncurrent
  public record Succession(boolean nullVersion, @Nullable UUID past, List<UUID> dead) {
    public Succession {
      dead = List.copyOf(dead);
    }
  }

  public static VersioningMode of(@Nullable String word) {
    for (var versioning : values()) {
      if (versioning.word != null && versioning.word.equals(word)) {
        return versioning;
      }
    }
    return NEVER;
  }

  static void requireWord(@Nullable String word) {
    if (word != null && of(word) == NEVER) {
      throw SqlIds.invalid("versioning must be one of [Enabled, Suspended]");
    }
  }

  /// Returns the version id shown to clients, or null if the bucket is unversioned.
  public @Nullable String publicId(UUID versionId, boolean nullVersion) {
    return this == NEVER ? null : anyId(versionId, nullVersion);
  }

  public static String anyId(UUID versionId, boolean nullVersion) {
    return nullVersion ? NULL_ID : SqlIds.hex(versionId);
  }

  /// Computes the effect of adding a version or delete marker.
  ///
  /// @param head the current version
  /// @param noncurrentNull the key's null version if it exists and is not current
  public Succession succeed(@Nullable Head head, @Nullable Head pastNull) {
    if (this == ENABLED) {
      return new Succession(false, head == null ? null : head.versionId(), List.of());
    }
    if (head != null && head.nullVersion()) {
      return new Succession(true, null, List.of(head.versionId()));
    }
    return new Succession(
        true,
        head == null ? null : head.versionId(),
        pastNull == null ? List.of() : List.of(pastNull.versionId()));
  }
}
