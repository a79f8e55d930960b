package io.kintsugi.storage.cache;

import static io.kintsugi.core.Arguments.require;

import io.kintsugi.contract.model.LabeledEnum;
import java.nio.file.Path;

/// The settings of the offline cache.
///
/// @param limitBytes the maximum total size of the cache files; 0 turns the cache off
public record CacheSettings(Path directory, Mode mode, long limitBytes) {
  /// Selects which objects are cached.
  public enum Mode implements LabeledEnum {

    /// Only objects with shards on remote origins.
    REMOTE,
    ALL
  }

  public CacheSettings {
    require(limitBytes >= 0, "limitBytes must not be negative");
  }
}
