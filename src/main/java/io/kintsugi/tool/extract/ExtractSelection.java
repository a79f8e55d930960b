package io.kintsugi.tool.extract;

import java.time.Instant;
import org.jspecify.annotations.Nullable;

/// The objects to list or copy.
///
/// @param bucket null for all buckets except the internal ones, whose names start with a dot
/// @param allVersions includes noncurrent and retained versions, and delete markers
/// @param at the time whose state is wanted, or null for the latest
public record ExtractSelection(
    @Nullable String bucket, String prefix, boolean allVersions, @Nullable Instant at) {
  boolean includesLifetime(Instant committed, @Nullable Instant deleted) {
    return at == null
        ? deleted == null || allVersions
        : !committed.isAfter(at) && (deleted == null || deleted.isAfter(at));
  }

  /// @param name may have the suffix of a deleted bucket
  boolean includesBucket(String name) {
    return bucket == null ? !name.startsWith(".") : bucket.equals(name.split("~", 2)[0]);
  }

  boolean includes(String bucketName, String key) {
    return includesBucket(bucketName) && key.startsWith(prefix);
  }
}
