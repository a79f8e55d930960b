package io.kintsugi.driver;

import io.kintsugi.driver.StorageDriver.Kind;
import java.time.Duration;
import java.time.Instant;
import java.util.Set;
import java.util.function.Predicate;
import java.util.random.RandomGenerator;
import org.jspecify.annotations.Nullable;

/// What a process that died in the middle of its writing left behind, and nobody sees: files under
/// names that [TempFileNames#is] knows, in all folders but some, and what the place itself keeps of
/// names that are the caller's own.
///
/// @param before what was begun later is left alone: longer ago than any writing can last, by the
///   clock of the place
/// @param apart folders of the root to pass over, in which nothing is ever published
/// @param own whether a name is the caller's own
public record TempFileCleanup(
    StorageDriver driver, Instant before, Set<String> apart, Predicate<String> own) {
  private static final int BATCH = 1000;

  /// A folder in which something bears so many names that are none may seem to have no folders.
  private static final int TRIES = 8;

  private static final int STOPS_ONE_IN = 4;

  public TempFileCleanup {
    apart = Set.copyOf(apart);
  }

  /// What was done.
  ///
  /// @param count how much was taken away
  /// @param unread folders and leftovers that were passed over because they err
  /// @param whole every folder was come to
  public record Swept(int count, int unread, boolean whole) {}

  /// Takes all of them away.
  ///
  /// @return how much was taken away
  public static int sweep(
      StorageDriver driver, Instant before, Set<String> apart, Predicate<String> own)
      throws DriverException {
    var all = new TempFileCleanup(driver, before, apart, own);
    return all.new Round("", Long.MAX_VALUE).run().count();
  }

  /// Takes them away for so long. It begins anywhere, so that each folder has its turn sooner or
  /// later where there is not the time for all.
  public Swept sweep(Duration limit, RandomGenerator random) throws DriverException {
    return new Round(somewhere(random), limit.toNanos()).run();
  }

  /// Any folder, with `/` at its end; the root is `""`.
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

  /// Whether a folder that gives this is passed over: it went meanwhile, or is ill by itself.
  private static boolean passesOver(DriverError fault) {
    return fault instanceof DriverError.NotFound || DirectoryWalker.isOfOne(fault);
  }

  /// One way through the folders: from one of them to the end, and from the root to that one.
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

    /// False if there was no time for all of it.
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
