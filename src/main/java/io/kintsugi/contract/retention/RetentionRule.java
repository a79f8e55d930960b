package io.kintsugi.contract.retention;

import org.jspecify.annotations.Nullable;

/// Describes what expires under one key prefix. A null age means never.
///
/// @param expireAfterMillis the age at which a current version is deleted, or hidden by a delete
///   marker if the bucket keeps versions
/// @param noncurrentAfterMillis how long a version is kept after it became noncurrent
/// @param keepNoncurrent how many of a key's newest noncurrent versions are kept at any age
/// @param removeDeleteMarkers whether a delete marker is removed once it is its key's only version
/// @param abortUploadsAfterMillis the age at which an open multipart upload is aborted
public record RetentionRule(
    String id,
    boolean enabled,
    String prefix,
    @Nullable Long expireAfterMillis,
    @Nullable Long noncurrentAfterMillis,
    int keepNoncurrent,
    boolean removeDeleteMarkers,
    @Nullable Long abortUploadsAfterMillis) {
  public static final int MAX_KEEP_NONCURRENT = 100;
}
