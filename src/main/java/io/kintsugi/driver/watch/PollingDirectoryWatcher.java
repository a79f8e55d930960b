package io.kintsugi.driver.watch;

import io.kintsugi.driver.DirectoryWalker;
import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.driver.StorageDriver.Change;
import io.kintsugi.driver.support.Closeables;
import io.kintsugi.driver.watch.DirectoryWatchers.Told;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Detects changes on backends without notifications. A dedicated thread periodically walks the
/// directory and compares names, sizes, times and tags with the previous walk.
///
/// Snapshots are stored in unlinked temporary files, so memory use is bounded and nothing outlives
/// the process. Changes are reported only after a complete walk. A failed walk is resumed or
/// restarted, so an outage delays events but does not end the watch.
final class PollingDirectoryWatcher implements StorageDriver.Watching {
  private static final Logger LOG = LoggerFactory.getLogger(PollingDirectoryWatcher.class);
  private static final int BATCH = 4096;
  private static final long JOIN_MILLIS = 5_000;

  /// @param interval the pause between walks
  record Manner(Duration interval, Told told) {}

  private final StorageDriver driver;
  private final String directory;
  private final Manner manner;
  private final Consumer<Change> listener;
  private final Thread thread;
  private final ReentrantLock lock = new ReentrantLock();
  private final Condition ended = lock.newCondition();
  private volatile boolean closed;

  /// This and the following fields are confined to the watch thread.
  private @Nullable DirectorySnapshot before;

  private @Nullable DirectorySnapshot growing;
  private @Nullable DirectoryWalker walk;

  private PollingDirectoryWatcher(
      StorageDriver driver, String directory, Manner manner, Consumer<Change> listener) {
    this.driver = driver;
    this.directory = directory;
    this.manner = manner;
    this.listener = listener;
    thread = Thread.ofPlatform().daemon().name("watch-" + directory).unstarted(this::run);
  }

  /// Starts polling. The first walk only records a baseline and reports nothing.
  static PollingDirectoryWatcher begin(
      StorageDriver driver, String directory, Manner manner, Consumer<Change> listener) {
    var watch = new PollingDirectoryWatcher(driver, directory, manner, listener);
    watch.thread.start();
    return watch;
  }

  private void run() {
    try {
      while (!closed) {
        try {
          look();
        } catch (DriverException e) {
          LOG.debug("Directory poll failed directory={} error={}", directory, e.fault().text());
          if (!isTemporary(e.fault())) {
            forget();
          }
        }
        rest();
      }
    } catch (IOException e) {
      if (!closed) {
        listener.accept(
            new Change.Ended(new DriverError.Io(directory, "cannot store the directory snapshot in the temporary directory")));
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      forget();
      Closeables.quietly(() -> close(before));
    }
  }

  private static boolean isTemporary(DriverError fault) {
    return fault instanceof DriverError.Timeout
        || fault instanceof DriverError.Throttled
        || fault instanceof DriverError.TooManyFiles;
  }

  private void forget() {
    walk = null;
    var old = growing;
    growing = null;
    Closeables.quietly(() -> close(old));
  }

  private static void close(@Nullable DirectorySnapshot sighting) throws IOException {
    if (sighting != null) {
      sighting.close();
    }
  }

  private void look() throws DriverException, IOException {
    var on = walk;
    var seen = growing;
    if (on == null || seen == null) {
      on = new DirectoryWalker(driver, directory, "");
      seen = DirectorySnapshot.begin();
      walk = on;
      growing = seen;
    }
    boolean end = false;
    while (!end && !closed) {
      var batch = on.next(BATCH);
      for (var found : batch.found()) {
        seen.add(found);
      }
      end = batch.end();
    }
    if (!end) {
      return;
    }
    walk = null;
    growing = null;
    seen.end();
    var old = before;
    before = seen;
    if (old != null) {
      try (old) {
        DirectorySnapshot.compare(old, seen, manner.told(), this::tell);
      }
    }
  }

  private void tell(Change change) {
    if (!closed) {
      listener.accept(change);
    }
  }

  private void rest() throws InterruptedException {
    long nanos = manner.interval().toNanos();
    lock.lock();
    try {
      while (!closed && nanos > 0) {
        nanos = ended.awaitNanos(nanos);
      }
    } finally {
      lock.unlock();
    }
  }

  @Override
  public void close() {
    lock.lock();
    try {
      closed = true;
      ended.signalAll();
    } finally {
      lock.unlock();
    }
    if (thread.equals(Thread.currentThread())) {
      return;
    }
    try {
      if (!thread.join(Duration.ofMillis(JOIN_MILLIS))) {
        // The thread is blocked on an unresponsive backend.
        thread.interrupt();
        thread.join(JOIN_MILLIS);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
