package io.kintsugi.driver;

import io.kintsugi.driver.StorageDriver.Kind;
import java.time.Duration;
import java.time.Instant;
import java.util.Set;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/// Removes the temporary files and incomplete uploads that crashed processes left on a backend.
///
/// @param before only older items are removed; by the backend's clock, this must be further in the
///     past than any write can last
/// @param excluded top-level directories to skip because they never contain temporary files
/// @param isOwned selects the names whose incomplete uploads may be aborted
public record TempFileCleanup(
    StorageDriver driver, Instant before, Set<String> apart, Predicate<String> own) {
  private static final int BATCH = 1000;

  /// How many entries are sampled to find a subdirectory before assuming that there is none.
  private static final int TRIES = 8;

  private static final int STOPS_ONE_IN = 4;

  public TempFileCleanup {
    apart = Set.copyOf(apart);
  }

  /// The outcome of a sweep.
  ///
  /// @param removed the number of files and uploads removed
  /// @param unreadable the number of directories and files skipped because of errors
  /// @param complete true if every directory was visited
  public record Swept(int count, int unread, boolean whole) {}

  /// Sweeps without a time limit and returns the number of items removed.
  public static int sweep(
      StorageDriver driver, Instant before, Set<String> apart, Predicate<String> own)
      throws DriverException {
    var all = new TempFileCleanup(driver, before, apart, own);
    return all.new Round("", Long.MAX_VALUE).run().count();
  }

  /// Sweeps for at most `limit`. Starting at a random directory ensures that repeated partial
  /// sweeps eventually cover everything.
  public Swept sweep(Duration limit, RandomGenerator random) throws DriverException {
    return new Round(somewhere(random), limit.toNanos()).run();
  }

  /// Returns a random directory with a trailing `/`, or `""` for the root.
  private String somewhere(RandomGenerator random) throws DriverException {
    var at = "";
    while (true) {
      var child = random.nextInt(STOPS_ONE_IN) == 0 ? null : anyDirectory(at, random);
      if (child == null) {
        return at;
      }
      at = child;
    }
  }

  private @Nullable String anyDirectory(String within, RandomGenerator random)
      throws DriverException {
    try {
      var names = driver.list(directory(within));
      for (int i = 0; i < TRIES && !names.isEmpty(); i++) {
        var path = within + names.get(random.nextInt(names.size()));
        if (!apart.contains(path) && driver.stat(path).kind() == Kind.FOLDER) {
          return path + "/";
        }
      }
      return null;
    } catch (DriverException e) {
      if (!within.isEmpty() && passesOver(e.fault())) {
        return null;
      }
      throw e;
    }
  }

  private static String directory(String prefix) {
    return prefix.isEmpty() ? "" : prefix.substring(0, prefix.length() - 1);
  }

  /// Returns whether the path was concurrently deleted or the error affects only that path.
  private static boolean passesOver(DriverError fault) {
    return fault instanceof DriverError.NotFound || DirectoryWalker.isOfOne(fault);
  }

  /// Walks from the start directory to the end, then wraps around from the root.
  private final class Round {
    private final String begin;
    private final long beganNanos = System.nanoTime();
    private final long limitNanos;
    private int count;
    private int unread;

    Round(String begin, long limitNanos) {
      this.begin = begin;
      this.limitNanos = limitNanos;
    }

    Swept run() throws DriverException {
      count = driver.giveUp(before, own);
      sweepDirectory(begin);
      boolean whole = goOn(begin, null);
      if (whole && !begin.isEmpty()) {
        sweepDirectory("");
        whole = goOn("", begin);
      }
      return new Swept(count, unread, whole);
    }

    /// Returns false if the time limit was reached.
    private boolean goOn(String after, @Nullable String end) throws DriverException {
      var walk = DirectoryWalker.patient(driver, "", after);
      while (true) {
        var batch = walk.next(BATCH);
        unread += batch.unread().size();
        boolean around = false;
        for (var found : batch.found()) {
          var cursor = found.cursor();
          if (end != null && Utf8NameOrder.INSTANCE.compare(cursor, end) >= 0) {
            return true;
          }
          if (System.nanoTime() - beganNanos >= limitNanos) {
            return false;
          }
          if (apart.contains(found.path())) {
            walk = DirectoryWalker.patient(driver, "", found.path() + (char) ('/' + 1));
            around = true;
            break;
          }
          if (found.entry().kind() == Kind.FOLDER) {
            sweepDirectory(cursor);
          }
        }
        if (batch.end() && !around) {
          return true;
        }
      }
    }

    private void sweepDirectory(String prefix) throws DriverException {
      try {
        for (var name : driver.list(directory(prefix))) {
          if (TempFileNames.is(name)) {
            sweepFile(prefix + name);
          }
        }
      } catch (DriverException e) {
        if (prefix.isEmpty() || !passesOver(e.fault())) {
          throw e;
        }
      }
    }

    private void sweepFile(String path) throws DriverException {
      try {
        var entry = driver.stat(path);
        if (entry.kind() == Kind.FILE && entry.modified().isBefore(before)) {
          driver.remove(path);
          count++;
        }
      } catch (DriverException e) {
        if (!passesOver(e.fault())) {
          throw e;
        }
        unread += DirectoryWalker.isOfOne(e.fault()) ? 1 : 0;
      }
    }
  }
}
