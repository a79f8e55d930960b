package io.kintsugi.storage.driver.watch;

import io.kintsugi.storage.driver.DirectoryWalker;
import io.kintsugi.storage.driver.DriverError;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.driver.StorageDriver.Change;
import io.kintsugi.storage.driver.support.Closeables;
import io.kintsugi.storage.driver.watch.DirectoryWatchers.PollScope;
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
final class PollingDirectoryWatcher implements StorageDriver.WatchHandle {
  private static final Logger LOG = LoggerFactory.getLogger(PollingDirectoryWatcher.class);
  private static final int BATCH_SIZE = 4096;
  private static final long JOIN_MILLIS = 5_000;

  /// @param interval the pause between walks
  record PollOptions(Duration interval, PollScope scope) {}

  private final StorageDriver driver;
  private final String directory;
  private final PollOptions options;
  private final Consumer<Change> listener;
  private final Thread thread;
  private final ReentrantLock lock = new ReentrantLock();
  private final Condition closeSignal = lock.newCondition();
  private volatile boolean closed;

  /// This and the following fields are confined to the watch thread.
  private @Nullable DirectorySnapshot previous;

  private @Nullable DirectorySnapshot inProgress;
  private @Nullable DirectoryWalker walker;

  private PollingDirectoryWatcher(
      StorageDriver driver, String directory, PollOptions options, Consumer<Change> listener) {
    this.driver = driver;
    this.directory = directory;
    this.options = options;
    this.listener = listener;
    thread = Thread.ofPlatform().daemon().name("watch-" + directory).unstarted(this::run);
  }

  /// Starts polling. The first walk only records a baseline and reports nothing.
  static PollingDirectoryWatcher start(
      StorageDriver driver, String directory, PollOptions options, Consumer<Change> listener) {
    var watch = new PollingDirectoryWatcher(driver, directory, options, listener);
    watch.thread.start();
    return watch;
  }

  private void run() {
    try {
      while (!closed) {
        try {
          poll();
        } catch (DriverException e) {
          LOG.debug("Directory poll failed directory={} error={}", directory, e.error().describe());
          if (!isResumable(e.error())) {
            discardWalk();
          }
        }
        awaitNextPoll();
      }
    } catch (IOException e) {
      if (!closed) {
        listener.accept(
            new Change.WatchFailed(
                new DriverError.Io(
                    directory, "cannot store the directory snapshot in the temporary directory")));
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    } finally {
      discardWalk();
      Closeables.closeQuietly(() -> close(previous));
    }
  }

  private static boolean isResumable(DriverError error) {
    return error instanceof DriverError.Timeout
        || error instanceof DriverError.Throttled
        || error instanceof DriverError.TooManyOpenFiles;
  }

  private void discardWalk() {
    walker = null;
    var old = inProgress;
    inProgress = null;
    Closeables.closeQuietly(() -> close(old));
  }

  private static void close(@Nullable DirectorySnapshot snapshot) throws IOException {
    if (snapshot != null) {
      snapshot.close();
    }
  }

  private void poll() throws DriverException, IOException {
    var activeWalker = walker;
    var snapshot = inProgress;
    if (activeWalker == null || snapshot == null) {
      activeWalker = new DirectoryWalker(driver, directory, "");
      snapshot = DirectorySnapshot.create();
      walker = activeWalker;
      inProgress = snapshot;
    }
    boolean end = false;
    while (!end && !closed) {
      var batch = activeWalker.next(BATCH_SIZE);
      for (var visited : batch.entries()) {
        snapshot.add(visited);
      }
      end = batch.end();
    }
    if (!end) {
      return;
    }
    walker = null;
    inProgress = null;
    snapshot.finish();
    var old = previous;
    previous = snapshot;
    if (old != null) {
      try (old) {
        DirectorySnapshot.diff(old, snapshot, options.scope(), this::emit);
      }
    }
  }

  private void emit(Change change) {
    if (!closed) {
      listener.accept(change);
    }
  }

  private void awaitNextPoll() throws InterruptedException {
    long nanos = options.interval().toNanos();
    lock.lock();
    try {
      while (!closed && nanos > 0) {
        nanos = closeSignal.awaitNanos(nanos);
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
      closeSignal.signalAll();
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
