package io.kintsugi.contract.model.scan;

import org.jspecify.annotations.Nullable;

/// The objects that a targeted scan checks: one key, a prefix, or with neither the whole bucket.
///
/// @param versionId one version of `object`, or null for all versions
public record ScanTarget(
    String bucket, @Nullable String object, @Nullable String prefix, @Nullable String versionId) {}
