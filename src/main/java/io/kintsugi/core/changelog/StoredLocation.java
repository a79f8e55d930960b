package io.kintsugi.core.changelog;

import org.jspecify.annotations.Nullable;

/// The location of one shard.
///
/// @param durable false if the origin never confirmed a flush
/// @param packed null for a standalone file

public record StoredLocation(
    int index,
    String attemptId,
    String originId,
    String incarnation,
    boolean durable,
    @Nullable PackRange packed) {
  public record PackRange(String pack, long offset, long sizeBytes) {}
}
