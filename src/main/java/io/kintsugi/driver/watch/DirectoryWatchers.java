package io.kintsugi.driver.watch;

import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.driver.StorageDriver.Change;
import io.kintsugi.driver.StorageDriver.Watching;
import java.time.Duration;
import java.util.function.Consumer;

/// Starts a directory watch, using native notifications where the driver has them and polling
/// otherwise.
public final class DirectoryWatchers {
  /// Which changes a polling watch reports.
  public enum Told {
    ALL,
    /// Only modifications and deletions of paths seen by the previous poll.
    OF_KNOWN_NAMES
  }

  private DirectoryWatchers() {}

  /// Watches a directory recursively. Polling misses changes that are undone between polls, and
  /// reports a deleted directory together with all its contents.
  ///
  /// @param interval the pause between polls
  public static Watching begin(
      StorageDriver driver,
      String directory,
      Duration interval,
      Told what,
      Consumer<Change> listener)
      throws DriverException {
    var told = driver.watch(directory, listener);
    return told != null
        ? told
        : PollingDirectoryWatcher.begin(
            driver, directory, new PollingDirectoryWatcher.Manner(interval, what), listener);
  }
}
