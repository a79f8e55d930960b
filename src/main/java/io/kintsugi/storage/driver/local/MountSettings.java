package io.kintsugi.storage.driver.local;

import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/// Settings for a [MountedDriver].
///
/// @param path the backend root
/// @param mountPoint the path that must be mounted before any access; null disables the check
public record MountSettings(Path path, @Nullable Path mountPoint) {
  /// Uses the mount point itself as the root.
  public MountSettings(Path path) {
    this(path, path);
  }
}
