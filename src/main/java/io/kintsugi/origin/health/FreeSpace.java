package io.kintsugi.origin.health;

import io.kintsugi.driver.StorageDriver;
import io.kintsugi.origin.placement.PlacementPolicy;

/// Room on an origin as its last look found it, less what was written since.
///
/// @param freeInodes -1 where nobody counts them
/// @param full whether a look or a write found too little room for one shard more
public record FreeSpace(long totalBytes, long freeBytes, long freeInodes, boolean full) {
  static final FreeSpace UNSEEN = new FreeSpace(0, 0, -1, false);

  static FreeSpace of(StorageDriver.Space space, long reserveBytes) {
    long freeBytes = space.freeBytes();
    long freeInodes = space.freeInodes();
    boolean full = !PlacementPolicy.hasRoom(freeBytes, freeInodes, reserveBytes);
    return new FreeSpace(space.totalBytes(), freeBytes, freeInodes, full);
  }

  FreeSpace less(long writtenBytes) {
    return new FreeSpace(totalBytes, Math.max(0, freeBytes - writtenBytes), freeInodes, full);
  }

  /// A write that found no room tells more than an older look at the free bytes.
  FreeSpace exhausted() {
    return new FreeSpace(totalBytes, 0, freeInodes, true);
  }
}
