package io.kintsugi.catalog.bucket;

import io.kintsugi.catalog.db.SqlIds;
import io.kintsugi.catalog.object.CommitDecision.Head;
import io.kintsugi.core.Pure;
import java.util.List;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/// Whether a bucket keeps versions, and what follows for those that are there when another comes.
@Pure
public enum VersioningMode {
  /// Nobody has ever set it: each version replaces the one before.
  NEVER(null),
  ENABLED("Enabled"),
  /// What is written from now on replaces only what was written without versions.
  SUSPENDED("Suspended");

  /// What clients call the version that was written while the bucket kept none.
  public static final String NULL_ID = "null";

  private final @Nullable String word;

  VersioningMode(@Nullable String word) {
    this.word = word;
  }

  /// What becomes of the versions that were there.
  ///
  /// @param nullVersion the new one is the null version of its key
  /// @param past the one that lives on, but is no longer current
  /// @param dead those that die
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

  /// What clients call a version in such a bucket.
  public @Nullable String publicId(UUID versionId, boolean nullVersion) {
    return this == NEVER ? null : anyId(versionId, nullVersion);
  }

  public static String anyId(UUID versionId, boolean nullVersion) {
    return nullVersion ? NULL_ID : SqlIds.hex(versionId);
  }

  /// A version or marker becomes the current one of its key.
  ///
  /// @param head the current one until now
  /// @param pastNull the null version of the key, if it is alive and not the current one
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
