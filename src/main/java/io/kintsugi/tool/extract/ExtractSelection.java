package io.kintsugi.tool.extract;

import org.jspecify.annotations.Nullable;

/// The objects to list or copy.
///
/// @param bucket null for all buckets except the internal ones, whose names start with a dot
/// @param allVersions includes noncurrent versions and delete markers
public record ExtractSelection(@Nullable String bucket, String prefix, boolean allVersions) {
  boolean includesBucket(String name) {
    return bucket == null ? !name.startsWith(".") : bucket.equals(name);
  }

  boolean includes(String bucketName, String key) {
    return includesBucket(bucketName) && key.startsWith(prefix);
  }
}
