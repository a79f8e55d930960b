package io.kintsugi.contract.model.shard;

/// The result of checking a shard at its catalog location. An unknown status never counts as
/// healthy, and only [#MISSING], [#CORRUPT], [#STALE] and [#ABSENT] may trigger a heal.
public enum ShardStatus {
  /// Verified to the depth of the scan mode.
  HEALTHY,
  /// Not found, and the origin's marker was still valid after the check.
  MISSING,
  /// Readable, but failed verification.
  CORRUPT,
  /// Intact, but belongs to a different write.
  STALE,
  /// Unreachable for longer than `rebuild_after`, or on an origin that is marked lost.
  ABSENT,
  /// The origin did not respond or returned an I/O error.
  UNREACHABLE,
  /// Not verifiable, for example because this node lacks the key that sealed the shard.
  UNKNOWN;

  /// Returns whether this status justifies a heal.
  public boolean isDamage() {
    return this == MISSING || this == CORRUPT || this == STALE || this == ABSENT;
  }
}
