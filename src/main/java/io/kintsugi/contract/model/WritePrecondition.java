package io.kintsugi.contract.model;

import org.jspecify.annotations.Nullable;

/// Conditions on the current version of a key, checked atomically at commit.
///
/// @param ifMatch an unquoted ETag, or `*` to require that the key exists
/// @param ifNoneMatch an unquoted ETag, or `*` to require that the key does not exist
public record WritePrecondition(@Nullable String ifMatch, @Nullable String ifNoneMatch) {
  public static final WritePrecondition NONE = new WritePrecondition(null, null);
}
