package io.kintsugi.storage.origin.runtime;

import io.kintsugi.contract.origin.UserFileAttributes;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.driver.support.PathValidator;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import org.jspecify.annotations.Nullable;

/// Tracks which directories of a file origin are known to be durable. Thread-safe.
///
/// An existing directory may have been created by a concurrent writer, or by a process that crashed
/// before flushing its parent. Each process therefore flushes the parent once before publishing a
/// file below it.
public final class SyncedDirectoryCache {
  private static final int MAX_ENTRIES = 10_000;

  private final StorageDriver driver;
  private final Set<String> synced = ConcurrentHashMap.newKeySet();

  public SyncedDirectoryCache(StorageDriver driver) {
    this.driver = driver;
  }

  /// Creates a directory and invalidates any entry for an earlier one of that name. Blocks.
  ///
  /// @param attributes null for the backend's defaults
  public void create(String directory, @Nullable UserFileAttributes attributes)
      throws DriverException {
    synced.remove(directory);
    if (attributes == null) {
      driver.createDirectory(directory);
    } else {
      driver.createDirectoryWith(directory, attributes.forDirectory());
    }
  }

  /// Makes every directory on the path durable. Blocks.
  public void syncParents(String path) throws DriverException {
    for (int slash = path.indexOf('/'); slash >= 0; slash = path.indexOf('/', slash + 1)) {
      var directory = path.substring(0, slash);
      if (!synced.contains(directory)) {
        flush(PathValidator.parent(directory));
        if (synced.size() >= MAX_ENTRIES) {
          // Eviction only costs another flush.
          synced.clear();
        }
        synced.add(directory);
      }
    }
  }

  private void flush(String directory) throws DriverException {
    try {
      driver.flushDirectory(directory);
    } catch (DriverException e) {
      // This process cannot have created anything in a directory that it may not open.
      if (!(e.error() instanceof DriverError.AccessDenied)) {
        throw e;
      }
    }
  }
}
