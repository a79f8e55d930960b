package io.kintsugi.core.format;

import java.util.Set;

/// The state of a shard that was read. Only [#CORRUPT] and [#STALE] justify a repair.
public enum ShardCheckStatus {
  /// No defect was found at the depth that was checked.
  HEALTHY,
  /// The shard was read and failed verification.
  CORRUPT,
  /// The shard is fully intact but belongs to another write.
  STALE,
  /// The shard uses an unknown key or a newer format. It counts as neither healthy nor damaged.
  UNKNOWN;

  /// Derives the status from the defects found.
  ///
  /// Damage takes precedence because checksums do not depend on the key. Unverifiable content comes
  /// next, then identity. [#STALE] requires that all blocks were read; a shallower check reports
  /// another write's shard as corrupt.
  public static ShardCheckStatus classify(
      Set<ShardDefect.Reason> reasons, ShardChecker.Depth depth) {
    boolean damaged = false;
    boolean unverifiable = false;
    for (var reason : reasons) {
      switch (reason.kind()) {
        case DAMAGE -> damaged = true;
        case UNVERIFIABLE -> unverifiable = true;
        case IDENTITY -> {}
      }
    }
    if (damaged) {
      return CORRUPT;
    }
    if (unverifiable) {
      return UNKNOWN;
    }
    if (reasons.contains(ShardDefect.Reason.OTHER_WRITE)) {
      return depth.readsBlocks() ? STALE : CORRUPT;
    }
    return reasons.contains(ShardDefect.Reason.OTHER_INDEX) ? CORRUPT : HEALTHY;
  }
}
