package io.kintsugi.driver;

import io.kintsugi.driver.StorageDriver.Entry;
import io.kintsugi.driver.StorageDriver.Identity;
import io.kintsugi.driver.StorageDriver.Kind;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Walks a directory tree in UTF-8 byte order of full paths, where directory paths end in `/`. A
/// walk can be resumed after any path, even by another process.
///
/// The end is reported only if everything was listed and the root's identity is unchanged. After an
/// exception, [#next] may be called again to retry. The walk is not a snapshot: concurrent changes
/// may or may not be seen. Blocking and not thread-safe.
public final class DirectoryWalker {
  private static final int PAGE_ENTRIES = 4096;

  /// Bounds memory: deeper levels discard their page on descent and list it again on return.
  private static final int LEVELS_KEPT = 16;

  /// A visited entry.
  ///
  /// @param cursor its path, usable for resuming the walk after it
  public record Found(String cursor, Entry entry) {
    /// Returns the path relative to the backend root, without a trailing slash.
    public String path() {
      return entry.kind() == Kind.FOLDER ? cursor.substring(0, cursor.length() - 1) : cursor;
    }
  }

  /// A path that could not be inspected. Nothing is known about it or its descendants.
  ///
  /// @param path ends in `/` for a directory
  public record Unread(String path, DriverError fault) {}

  /// One batch of results.
  ///
  /// @param unreadable the paths skipped while collecting the entries
  /// @param end true if the walk is complete
  public record Batch(List<Found> found, List<Unread> unread, boolean end) {
    public Batch {
      found = List.copyOf(found);
      unread = List.copyOf(unread);
    }
  }

  /// The listing state of one directory on the current path.
  private static final class Level {
    /// Ends in `/`; empty for the root.
    private final String prefix;

    private final Deque<Entry> page = new ArrayDeque<>();

    /// The last key returned to the caller.
    private String given;

    /// The key after which the next page starts, or null after the last page.
    private @Nullable String next;

    Level(String prefix, String given) {
      this.prefix = prefix;
      this.given = given;
      next = given;
    }

    String directory() {
      return prefix.isEmpty() ? "" : prefix.substring(0, prefix.length() - 1);
    }

    void drop() {
      page.clear();
      next = given;
    }
  }

  private final StorageDriver driver;
  private final int pageEntries;
  private final Deque<Level> levels = new ArrayDeque<>();
  private final String top;
  private final boolean patient;
  private final List<Unread> unread = new ArrayList<>();
  private @Nullable Identity root;

  /// @param directory the directory to walk; `""` for the root
  /// @param after the last [WalkEntry#cursor] of an earlier walk; `""` to start at the beginning
  public DirectoryWalker(StorageDriver driver, String directory, String after) {
    this(driver, directory, after, PAGE_ENTRIES, false);
  }

  public DirectoryWalker(StorageDriver driver, String directory, String after, int pageEntries) {
    this(driver, directory, after, pageEntries, false);
  }

  /// Creates a walker that reports unreadable subdirectories and continues instead of failing.
  public static DirectoryWalker patient(StorageDriver driver, String directory, String after) {
    return new DirectoryWalker(driver, directory, after, PAGE_ENTRIES, true);
  }

  private DirectoryWalker(
      StorageDriver driver, String directory, String after, int pageEntries, boolean patient) {
    this.driver = driver;
    this.pageEntries = pageEntries;
    this.patient = patient;
    top = directory.isEmpty() ? "" : directory + "/";
    descend(after.isEmpty() || after.equals(top) ? "" : within(after));
  }

  private String within(String after) {
    if (!after.startsWith(top)) {
      throw new IllegalArgumentException("Cursor is not below " + top + ": " + after);
    }
    return after.substring(top.length());
  }

  /// Rebuilds the level stack from a cursor, with one level per path segment.
  private void descend(String after) {
    var prefix = top;
    var rest = after;
    while (true) {
      int slash = rest.indexOf('/');
      if (slash < 0) {
        levels.push(new Level(prefix, rest));
        return;
      }
      levels.push(new Level(prefix, rest.substring(0, slash + 1)));
      prefix += rest.substring(0, slash + 1);
      rest = rest.substring(slash + 1);
    }
  }

  /// Returns up to `limit` entries. A batch is shorter only at the end or before an error.
  public Batch next(int limit) throws DriverException {
    if (root == null) {
      root = driver.identity();
    }
    var found = new ArrayList<Found>();
    try {
      while (found.size() < limit && !levels.isEmpty()) {
        var level = levels.element();
        if (level.page.isEmpty() && !fill(level)) {
          ascend();
        }
        take(level, limit, found);
      }
    } catch (DriverException e) {
      if (found.isEmpty()) {
        throw e;
      }
      // Return the entries collected so far. The next call retries the failed operation.
    }
    var passed = List.copyOf(unread);
    unread.clear();
    return new Batch(found, passed, levels.isEmpty());
  }

  private void take(Level level, int limit, List<Found> found) {
    while (found.size() < limit && !level.page.isEmpty()) {
      var entry = level.page.remove();
      level.given = entry.key();
      found.add(new Found(level.prefix + entry.key(), entry));
      if (entry.kind() == Kind.UNTOLD) {
        unread.add(
            new Unread(
                level.prefix + entry.key(),
                new DriverError.Io(level.prefix + entry.key(), "cannot read file attributes")));
      }
      if (entry.kind() == Kind.FOLDER) {
        if (levels.size() >= LEVELS_KEPT) {
          level.drop();
        }
        levels.push(new Level(level.prefix + entry.key(), ""));
        return;
      }
    }
  }

  /// Returns false if the directory has no more entries.
  private boolean fill(Level level) throws DriverException {
    while (level.page.isEmpty() && level.next != null) {
      try {
        var page = driver.list(level.directory(), level.next, pageEntries);
        level.page.addAll(page.entries());
        level.next = page.next();
      } catch (DriverException e) {
        boolean gone = e.fault() instanceof DriverError.NotFound;
        if (level.prefix.equals(top) || !(gone || (patient && isOfOne(e.fault())))) {
          throw e;
        }
        // The directory was deleted or is unreadable. A wider failure will surface at a parent
        // level.
        if (!gone) {
          unread.add(new Unread(level.prefix, e.fault()));
        }
        level.next = null;
      }
    }
    return !level.page.isEmpty();
  }

  /// Returns whether the error concerns a single path rather than the whole backend.
  public static boolean isOfOne(DriverError fault) {
    return fault instanceof DriverError.Denied
        || fault instanceof DriverError.Io
        || fault instanceof DriverError.Unsayable;
  }

  private void ascend() throws DriverException {
    if (levels.size() == 1 && !driver.identity().equals(root)) {
      throw new DriverException(
          new DriverError.Disconnected("", "the root directory was replaced during the walk"));
    }
    levels.pop();
  }
}
