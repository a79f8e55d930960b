package io.kintsugi.cache;

import io.vertx.core.json.JsonObject;
import java.nio.file.Path;
import java.util.List;

/// The configuration of the offline cache.
///
/// @param limitBytes the maximum total size of the cache files
record CacheConfig(Path directory, Mode mode, long limitBytes) {
  private static final long DEFAULT_LIMIT_BYTES = 10_000_000_000L;

  /// Selects which objects are cached.
  enum Mode {
    OFF("off"),
    /// Only objects with shards on remote origins.
    REMOTE("remote"),
    ALL("all");

    private final String wireName;

    Mode(String wireName) {
      this.wireName = wireName;
    }

    String wireName() {
      return wireName;
    }
  }

  static CacheConfig parse(JsonObject config) {
    var directory = config.getString("directory");
    if (directory == null) {
      throw new IllegalArgumentException("cache: directory is missing");
    }
    long limitBytes = config.getLong("limitBytes", DEFAULT_LIMIT_BYTES);
    if (limitBytes < 0) {
      throw new IllegalArgumentException("cache: limitBytes must not be negative");
    }
    return new CacheConfig(
        Path.of(directory), parseMode(config.getString("cacheMode", "remote")), limitBytes);
  }

  private static Mode parseMode(String wireName) {
    for (var mode : Mode.values()) {
      if (mode.wireName().equals(wireName)) {
        return mode;
      }
    }
    throw new IllegalArgumentException(
        "cache: cacheMode must be one of " + List.of("off", "remote", "all") + ", not " + wireName);
  }
}
