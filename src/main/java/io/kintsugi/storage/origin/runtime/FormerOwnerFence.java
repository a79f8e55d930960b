package io.kintsugi.storage.origin.runtime;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.driver.TempFileCleanup;
import io.kintsugi.storage.driver.TempFileNames;
import io.kintsugi.storage.driver.support.PathValidator;
import java.time.Duration;
import java.util.function.LongSupplier;

/// Keeps a former owner of a shared origin from replacing or removing a newer file.
///
/// That node may have been paused between its lease check and its rename. Before this node first
/// changes a directory, it therefore removes the temporary files and directories of other processes
/// there. A late publication then has nothing to rename, and a late removal nowhere to rename to.
///
/// On an object store, a multipart upload takes the place of the temporary file. Before this node
/// first changes a key, it aborts the uploads of that key that are older than its ownership.
final class FormerOwnerFence {
  private static final int MAX_CLEARED = 10_000;

  private final StorageDriver driver;
  private final boolean hasDirectories;
  private final LongSupplier nanos;
  private final long startNanos;

  /// Directories, or the keys of an object store.
  private final Cache<String, Boolean> cleared =
      Caffeine.newBuilder().maximumSize(MAX_CLEARED).executor(Runnable::run).build();

  FormerOwnerFence(StorageDriver driver, boolean hasDirectories, LongSupplier nanos) {
    this.driver = driver;
    this.hasDirectories = hasDirectories;
    this.nanos = nanos;
    startNanos = nanos.getAsLong();
  }

  /// Must succeed before the path is changed. Blocks.
  ///
  /// @param path ends with a slash for a directory, whose marker is never uploaded in parts
  void protect(String path) throws DriverException {
    if (hasDirectories) {
      clearDirectory(PathValidator.parent(path));
    } else if (!path.endsWith("/") && cleared.getIfPresent(path) == null) {
      driver.abortForeignUploads(path, Duration.ofNanos(nanos.getAsLong() - startNanos));
      cleared.put(path, true);
    }
  }

  private void clearDirectory(String directory) throws DriverException {
    if (cleared.getIfPresent(directory) != null) {
      return;
    }
    try {
      for (var name : driver.list(directory, TempFileNames::isForeign)) {
        TempFileCleanup.remove(driver, directory.isEmpty() ? name : directory + "/" + name);
      }
      cleared.put(directory, true);
    } catch (DriverException e) {
      if (!e.isNotFound()) {
        throw e;
      }
    }
  }
}
