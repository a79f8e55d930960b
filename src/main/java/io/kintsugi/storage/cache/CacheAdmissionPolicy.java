package io.kintsugi.storage.cache;

import io.kintsugi.contract.object.CacheContract.AdmissionDecision;
import io.kintsugi.core.Pure;
import io.kintsugi.storage.cache.CacheSettings.Mode;

/// Decides whether an object version is admitted to the offline cache.
@Pure
final class CacheAdmissionPolicy {
  /// An entry may use at most 1/8 of the cache, so that it cannot evict all others.
  static final int MAX_ENTRY_DIVISOR = 8;

  static final long MIN_FREE_BYTES = 1L << 30;

  private CacheAdmissionPolicy() {}

  /// @param remote whether any shard is on a remote origin
  /// @param alreadyCached whether an entry exists or is being written
  /// @param freeBytes the free space on the cache disk
  static AdmissionDecision decide(
      CacheSettings config,
      long sizeBytes,
      boolean remote,
      boolean alreadyCached,
      boolean busy,
      long freeBytes) {
    if (config.limitBytes() == 0) {
      return AdmissionDecision.DISABLED;
    }
    if (config.mode() == Mode.REMOTE && !remote) {
      return AdmissionDecision.NOT_REMOTE;
    }
    if (alreadyCached) {
      return AdmissionDecision.ALREADY_CACHED;
    }
    if (CacheFile.fileBytes(sizeBytes) > config.limitBytes() / MAX_ENTRY_DIVISOR) {
      return AdmissionDecision.TOO_LARGE;
    }
    if (busy) {
      return AdmissionDecision.TOO_MANY_WRITES;
    }
    return freeBytes - sizeBytes < MIN_FREE_BYTES
        ? AdmissionDecision.DISK_FULL
        : AdmissionDecision.ADMITTED;
  }
}
