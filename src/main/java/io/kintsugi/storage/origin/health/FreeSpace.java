package io.kintsugi.storage.origin.health;

import io.kintsugi.storage.driver.StorageDriver;

/// The free space of an origin at its last probe, minus the bytes written since.
///
/// @param freeInodes -1 if the backend does not report inodes
/// @param full whether a probe or write found too little space for another shard
public record FreeSpace(long totalBytes, long freeBytes, long freeInodes, boolean full) {
  public static final long RESERVE_INODES = 1024;

  static final FreeSpace UNKNOWN = new FreeSpace(0, 0, -1, false);

  static FreeSpace of(StorageDriver.Space space, long reserveBytes) {
    long freeBytes = space.freeBytes();
    long freeInodes = space.freeInodes();
    boolean full = !hasCapacity(freeBytes, freeInodes, reserveBytes);
    return new FreeSpace(space.totalBytes(), freeBytes, freeInodes, full);
  }

  /// Returns whether there are enough inodes and `bytes` of space, which must include the reserve.
  public static boolean hasCapacity(long freeBytes, long freeInodes, long bytes) {
    boolean hasInodes = freeInodes < 0 || freeInodes >= RESERVE_INODES;
    return hasInodes && freeBytes >= bytes;
  }

  FreeSpace minus(long writtenBytes) {
    return new FreeSpace(totalBytes, Math.max(0, freeBytes - writtenBytes), freeInodes, full);
  }

  /// Overrides the probed value after a write ran out of space.
  FreeSpace limitedTo(long maxBytes, long reserveBytes) {
    return new FreeSpace(
        totalBytes, Math.min(freeBytes, maxBytes), freeInodes, maxBytes <= reserveBytes);
  }
}
