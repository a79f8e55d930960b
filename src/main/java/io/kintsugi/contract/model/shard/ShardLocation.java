package io.kintsugi.contract.model.shard;

import org.jspecify.annotations.Nullable;

/// The storage location of one shard of a segment.
///
/// @param index the shard index, 0 to k+m-1
/// @param attemptId the id of the put, heal or move that wrote the shard: 32 hex digits, which end
///   its file name
/// @param incarnation the origin's incarnation at write time; the shard counts as missing once it
///   changes
/// @param durable false if the origin never confirmed a flush, in which case the shard needs
///   healing
/// @param packed the position in a pack, or null for a standalone file
public record ShardLocation(
    int index,
    String attemptId,
    String originId,
    String incarnation,
    boolean durable,
    @Nullable PackLocation packed) {
  /// Takes the place of the incarnation of a deferred shard. It matches no origin, so there is
  /// nothing to read or to delete.
  public static final String DEFERRED = "deferred";

  /// Creates the location of a shard that will be uploaded after its write was acknowledged.
  public static ShardLocation ofDeferred(int index, String attemptId, String originId) {
    return new ShardLocation(index, attemptId, originId, DEFERRED, false);
  }

  /// Returns whether the shard is absent by design, and not because its write failed.
  public boolean deferred() {
    return incarnation.equals(DEFERRED);
  }

  /// Creates the location of a standalone shard file.
  public ShardLocation(
      int index, String attemptId, String originId, String incarnation, boolean durable) {
    this(index, attemptId, originId, incarnation, durable, null);
  }

  /// Returns this planned location with the outcome of its write.
  public ShardLocation written(boolean flushed, @Nullable PackLocation position) {
    return new ShardLocation(index, attemptId, originId, incarnation, flushed, position);
  }
}
