package io.kintsugi.storage.driver.watch;

import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.driver.StorageDriver.Change;
import io.kintsugi.storage.driver.StorageDriver.WatchHandle;
import java.time.Duration;
import java.util.function.Consumer;

/// Starts a directory watch, using native notifications where the driver has them and polling
/// otherwise.
public final class DirectoryWatchers {
  /// Which changes a polling watch reports.
  public enum PollScope {
    ALL,
    /// Only modifications and deletions of paths seen by the previous poll.
    EXISTING_PATHS
  }

  private DirectoryWatchers() {}

  /// Watches a directory recursively. Polling misses changes that are undone between polls, and
  /// reports a deleted directory together with all its contents.
  ///
  /// @param interval the pause between polls
  public static WatchHandle start(
      StorageDriver driver,
      String directory,
      Duration interval,
      PollScope scope,
      Consumer<Change> listener)
      throws DriverException {
    var nativeWatch = driver.watch(directory, listener);
    return nativeWatch != null
        ? nativeWatch
        : PollingDirectoryWatcher.start(
            driver, directory, new PollingDirectoryWatcher.PollOptions(interval, scope), listener);
  }
}
