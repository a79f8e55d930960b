package io.kintsugi.storage.driver;

import io.kintsugi.common.key.Utf8Order;
import io.kintsugi.storage.driver.StorageDriver.Kind;
import java.time.Duration;
import java.time.Instant;
import java.util.Set;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/// Removes the temporary files and incomplete uploads that crashed processes left on a backend.
///
/// @param before only older items are removed; by the backend's clock, this must be further in the
///   past than any write can last
/// @param excluded top-level directories to skip because they never contain temporary files
/// @param isOwned selects the names whose incomplete uploads may be aborted
public record TempFileCleanup(
    StorageDriver driver, Instant before, Set<String> excluded, Predicate<String> isOwned) {
  private static final int BATCH_SIZE = 1000;

  /// How many entries are sampled to find a subdirectory before assuming that there is none.
  private static final int MAX_SAMPLES = 8;

  private static final int STOP_DESCENT_ONE_IN = 4;

  public TempFileCleanup {
    excluded = Set.copyOf(excluded);
  }

  /// The outcome of a sweep.
  ///
  /// @param removed the number of files and uploads removed
  /// @param unreadable the number of directories and files skipped because of errors
  /// @param complete true if every directory was visited
  public record SweepResult(int removed, int unreadable, boolean complete) {}

  /// Removes a temporary file, or a temporary directory with its files. Idempotent.
  public static void remove(StorageDriver driver, String path) throws DriverException {
    try {
      if (driver.stat(path).kind() != Kind.DIRECTORY) {
        driver.remove(path);
        return;
      }
      for (var name : driver.list(path)) {
        driver.remove(path + "/" + name);
      }
      driver.removeDirectory(path);
    } catch (DriverException e) {
      if (!e.isNotFound()) {
        throw e;
      }
    }
  }

  /// Sweeps without a time limit and returns the number of items removed.
  public static int sweep(
      StorageDriver driver, Instant before, Set<String> excluded, Predicate<String> isOwned)
      throws DriverException {
    var cleanup = new TempFileCleanup(driver, before, excluded, isOwned);
    return cleanup.new SweepPass("", Long.MAX_VALUE).run().removed();
  }

  /// Sweeps for at most `limit`. Starting at a random directory ensures that repeated partial
  /// sweeps eventually cover everything.
  public SweepResult sweep(Duration limit, RandomGenerator random) throws DriverException {
    return new SweepPass(randomStartPrefix(random), limit.toNanos()).run();
  }

  /// Returns a random directory with a trailing `/`, or `""` for the root.
  private String randomStartPrefix(RandomGenerator random) throws DriverException {
    var prefix = "";
    while (true) {
      var child =
          random.nextInt(STOP_DESCENT_ONE_IN) == 0 ? null : randomSubdirectory(prefix, random);
      if (child == null) {
        return prefix;
      }
      prefix = child;
    }
  }

  private @Nullable String randomSubdirectory(String parentPrefix, RandomGenerator random)
      throws DriverException {
    try {
      // Keeps fewer and fewer of the later names of a huge directory.
      var seen = new AtomicInteger();
      var names =
          driver.list(
              toDirectory(parentPrefix),
              _ -> seen.incrementAndGet() <= BATCH_SIZE || random.nextInt(seen.get()) < BATCH_SIZE);
      for (int i = 0; i < MAX_SAMPLES && !names.isEmpty(); i++) {
        var path = parentPrefix + names.get(random.nextInt(names.size()));
        if (!excluded.contains(path) && driver.stat(path).kind() == Kind.DIRECTORY) {
          return path + "/";
        }
      }
      return null;
    } catch (DriverException e) {
      if (!parentPrefix.isEmpty() && isSkippable(e.error())) {
        return null;
      }
      throw e;
    }
  }

  private static String toDirectory(String prefix) {
    return prefix.isEmpty() ? "" : prefix.substring(0, prefix.length() - 1);
  }

  /// Returns whether the path was concurrently deleted or the error affects only that path.
  private static boolean isSkippable(DriverError error) {
    return error instanceof DriverError.NotFound || DirectoryWalker.isPathSpecific(error);
  }

  /// Walks from the start directory to the end, then wraps around from the root.
  private final class SweepPass {
    private final String startPrefix;
    private final long startNanos = System.nanoTime();
    private final long limitNanos;
    private int removed;
    private int unreadable;

    SweepPass(String startPrefix, long limitNanos) {
      this.startPrefix = startPrefix;
      this.limitNanos = limitNanos;
    }

    SweepResult run() throws DriverException {
      removed = driver.abortStaleUploads(before, isOwned);
      sweepDirectory(startPrefix);
      boolean complete = sweepRange(startPrefix, null);
      if (complete && !startPrefix.isEmpty()) {
        sweepDirectory("");
        complete = sweepRange("", startPrefix);
      }
      return new SweepResult(removed, unreadable, complete);
    }

    /// Returns false if the time limit was reached.
    private boolean sweepRange(String after, @Nullable String end) throws DriverException {
      var walker = DirectoryWalker.skippingUnreadable(driver, "", after);
      while (true) {
        var batch = walker.next(BATCH_SIZE);
        unreadable += batch.unreadable().size();
        boolean restarted = false;
        for (var visited : batch.entries()) {
          var cursor = visited.cursor();
          if (end != null && Utf8Order.compare(cursor, end) >= 0) {
            return true;
          }
          if (System.nanoTime() - startNanos >= limitNanos) {
            return false;
          }
          if (excluded.contains(visited.path())) {
            walker =
                DirectoryWalker.skippingUnreadable(driver, "", visited.path() + (char) ('/' + 1));
            restarted = true;
            break;
          }
          if (visited.entry().kind() == Kind.DIRECTORY) {
            sweepDirectory(cursor);
          }
        }
        if (batch.end() && !restarted) {
          return true;
        }
      }
    }

    private void sweepDirectory(String prefix) throws DriverException {
      try {
        for (var name : driver.list(toDirectory(prefix), TempFileNames::isTemporary)) {
          sweepFile(prefix + name);
        }
      } catch (DriverException e) {
        if (prefix.isEmpty() || !isSkippable(e.error())) {
          throw e;
        }
      }
    }

    private void sweepFile(String path) throws DriverException {
      try {
        var entry = driver.stat(path);
        if (entry.kind() != Kind.OTHER && entry.modified().isBefore(before)) {
          remove(driver, path);
          removed++;
        }
      } catch (DriverException e) {
        if (!isSkippable(e.error())) {
          throw e;
        }
        unreadable += DirectoryWalker.isPathSpecific(e.error()) ? 1 : 0;
      }
    }
  }
}
