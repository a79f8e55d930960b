package io.kintsugi.driver.watch;

import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.driver.StorageDriver.Change;
import io.kintsugi.driver.StorageDriver.Watching;
import java.time.Duration;
import java.util.function.Consumer;

/// Ways to hear of changes that others make.
public final class DirectoryWatchers {
  /// What is told where the place is looked at again and again.
  public enum Told {
    ALL,
    /// Nothing of a name that nothing bore at the look before.
    OF_KNOWN_NAMES
  }

  private DirectoryWatchers() {}

  /// Watches a folder of any place: by what it tells itself, or else by looking again and again.
  /// Where it is looked for, what vanishes and comes back between two looks is not told, and a
  /// folder that vanished is told with all that was in it.
  ///
  /// @param interval how long it rests between two looks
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
