package io.kintsugi.cache;

import io.kintsugi.cache.CacheConfig.Mode;
import io.kintsugi.core.Pure;
import java.util.Locale;

/// Decides whether an object version is admitted to the offline cache.
@Pure
final class CacheAdmissionPolicy {
  /// An entry may use at most 1/8 of the cache, so that it cannot evict all others.
  static final int MAX_ENTRY_DIVISOR = 8;

  static final long MIN_FREE_BYTES = 1L << 30;

  enum Reason {
    WANTED,
    OFF,
    LOCAL,
    TOO_LARGE,
    THERE,
    DISK_FULL,
    /// The limit of concurrent cache writes is reached.
    BUSY;

    String wireName() {
      return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
  }

  private CacheAdmissionPolicy() {}

  /// @param remote whether any shard is on a remote origin
  /// @param alreadyCached whether an entry exists or is being written
  /// @param freeBytes the free space on the cache disk
  static Reason decide(
      CacheConfig config,
      long sizeBytes,
      boolean remote,
      boolean alreadyCached,
      boolean busy,
      long freeBytes) {
    if (config.mode() == Mode.OFF || config.limitBytes() == 0) {
      return Reason.OFF;
    }
    if (config.mode() == Mode.REMOTE && !remote) {
      return Reason.LOCAL;
    }
    if (alreadyCached) {
      return Reason.THERE;
    }
    if (CacheFile.fileBytes(sizeBytes) > config.limitBytes() / MAX_ENTRY_DIVISOR) {
      return Reason.TOO_LARGE;
    }
    if (busy) {
      return Reason.BUSY;
    }
    return freeBytes - sizeBytes < MIN_FREE_BYTES ? Reason.DISK_FULL : Reason.WANTED;
  }
}
