package io.kintsugi.origin.file;

import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/// Folders of people's files whose own names are known to survive a loss of power. A folder that is
/// there may be another writing's, or that of a process that died before it flushed the one above:
/// whoever publishes a file flushes what nobody has in this life. Used by many threads.
public final class SyncedDirectoryCache {
  private static final int KNOWN_MAX = 10_000;

  private final StorageDriver driver;
  private final Set<String> known = ConcurrentHashMap.newKeySet();

  public SyncedDirectoryCache(StorageDriver driver) {
    this.driver = driver;
  }

  /// Blocks. Makes a folder whose name [#settle] has to flush, even if another one bore it before.
  void make(String directory) throws DriverException {
    known.remove(directory);
    driver.createDirectory(directory);
  }

  /// Blocks. Returns when every folder that a path leads through survives.
  public void settle(String path) throws DriverException {
    for (int slash = path.indexOf('/'); slash >= 0; slash = path.indexOf('/', slash + 1)) {
      var directory = path.substring(0, slash);
      if (!known.contains(directory)) {
        flush(UserFilePaths.directory(directory));
        if (known.size() >= KNOWN_MAX) {
          // What is forgotten is flushed once more.
          known.clear();
        }
        known.add(directory);
      }
    }
  }

  private void flush(String directory) throws DriverException {
    try {
      driver.flushDirectory(directory);
    } catch (DriverException e) {
      // Who may not open it has made nothing in it.
      if (!(e.fault() instanceof DriverError.Denied)) {
        throw e;
      }
    }
  }
}
