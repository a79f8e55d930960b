package io.kintsugi.storage.origin.runtime;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.driver.TempFileCleanup;
import io.kintsugi.storage.driver.TempFileNames;
import io.kintsugi.storage.driver.support.PathValidator;

/// Keeps a former owner of a shared origin from replacing or removing a newer file.
///
/// That node may have been paused between its lease check and its rename. Before this node first
/// changes a directory, it therefore removes the temporary files and directories of other processes
/// there. A late publication then has nothing to rename, and a late removal nowhere to rename to.
final class FormerOwnerFence {
  private static final int MAX_DIRECTORIES = 10_000;

  private final StorageDriver driver;
  private final Cache<String, Boolean> cleared =
      Caffeine.newBuilder().maximumSize(MAX_DIRECTORIES).executor(Runnable::run).build();

  FormerOwnerFence(StorageDriver driver) {
    this.driver = driver;
  }

  /// Must succeed before the path is changed. Blocks.
  void protect(String path) throws DriverException {
    var directory = PathValidator.parent(path);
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
