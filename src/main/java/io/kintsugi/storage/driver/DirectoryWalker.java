package io.kintsugi.storage.driver;

import io.kintsugi.storage.driver.StorageDriver.Entry;
import io.kintsugi.storage.driver.StorageDriver.Identity;
import io.kintsugi.storage.driver.StorageDriver.Kind;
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
  private static final int MAX_BUFFERED_LEVELS = 16;

  /// Ends a cycle of directories, which a server can present. Linux has the same limit in bytes.
  private static final int MAX_PATH_CHARS = 4096;

  /// A visited entry.
  ///
  /// @param cursor its path, usable for resuming the walk after it
  public record WalkEntry(String cursor, Entry entry) {
    /// Returns the path relative to the backend root, without a trailing slash.
    public String path() {
      return entry.kind() == Kind.DIRECTORY ? cursor.substring(0, cursor.length() - 1) : cursor;
    }
  }

  /// A path that could not be inspected. Nothing is known about it or its descendants.
  ///
  /// @param path ends in `/` for a directory
  public record UnreadablePath(String path, DriverError error) {}

  /// One batch of results.
  ///
  /// @param unreadable the paths skipped while collecting the entries
  /// @param end true if the walk is complete
  public record Batch(List<WalkEntry> entries, List<UnreadablePath> unreadable, boolean end) {
    public Batch {
      entries = List.copyOf(entries);
      unreadable = List.copyOf(unreadable);
    }
  }

  /// Reads one page of a directory, like [StorageDriver#list(String, String, int)].
  public interface PageReader {
    StorageDriver.Page list(String directory, String after, int limit) throws DriverException;
  }

  /// The listing state of one directory on the current path.
  private static final class Level {
    /// Ends in `/`; empty for the root.
    private final String prefix;

    private final Deque<Entry> page = new ArrayDeque<>();

    /// The last key returned to the caller.
    private String lastKey;

    /// The key after which the next page starts, or null after the last page.
    private @Nullable String nextCursor;

    Level(String prefix, String lastKey) {
      this.prefix = prefix;
      this.lastKey = lastKey;
      nextCursor = lastKey;
    }

    String directory() {
      return prefix.isEmpty() ? "" : prefix.substring(0, prefix.length() - 1);
    }

    void discardPage() {
      page.clear();
      nextCursor = lastKey;
    }
  }

  private final StorageDriver driver;
  private final PageReader pages;
  private final int pageEntries;
  private final Deque<Level> levels = new ArrayDeque<>();
  private final String startPrefix;
  private final boolean skipUnreadable;
  private final List<UnreadablePath> unreadable = new ArrayList<>();
  private @Nullable Identity rootIdentity;

  /// @param directory the directory to walk; `""` for the root
  /// @param after the last [WalkEntry#cursor] of an earlier walk; `""` to start at the beginning
  public DirectoryWalker(StorageDriver driver, String directory, String after) {
    this(driver, directory, after, PAGE_ENTRIES);
  }

  public DirectoryWalker(StorageDriver driver, String directory, String after, int pageEntries) {
    this(driver, driver::list, directory, after, pageEntries, false);
  }

  /// Creates a walker that reports unreadable subdirectories and continues instead of failing.
  public static DirectoryWalker skippingUnreadable(
      StorageDriver driver, String directory, String after) {
    return skippingUnreadable(driver, driver::list, directory, after);
  }

  public static DirectoryWalker skippingUnreadable(
      StorageDriver driver, PageReader pages, String directory, String after) {
    return new DirectoryWalker(driver, pages, directory, after, PAGE_ENTRIES, true);
  }

  private DirectoryWalker(
      StorageDriver driver,
      PageReader pages,
      String directory,
      String after,
      int pageEntries,
      boolean skipUnreadable) {
    this.driver = driver;
    this.pages = pages;
    this.pageEntries = pageEntries;
    this.skipUnreadable = skipUnreadable;
    startPrefix = directory.isEmpty() ? "" : directory + "/";
    seek(after.isEmpty() || after.equals(startPrefix) ? "" : relativize(after));
  }

  private String relativize(String after) {
    if (!after.startsWith(startPrefix)) {
      throw new IllegalArgumentException("Cursor is not below " + startPrefix + ": " + after);
    }
    return after.substring(startPrefix.length());
  }

  /// Rebuilds the level stack from a cursor, with one level per path segment.
  private void seek(String after) {
    var prefix = startPrefix;
    var remaining = after;
    while (true) {
      int slash = remaining.indexOf('/');
      if (slash < 0) {
        levels.push(new Level(prefix, remaining));
        return;
      }
      levels.push(new Level(prefix, remaining.substring(0, slash + 1)));
      prefix += remaining.substring(0, slash + 1);
      remaining = remaining.substring(slash + 1);
    }
  }

  /// Returns up to `limit` entries. A batch is shorter only at the end or before an error.
  public Batch next(int limit) throws DriverException {
    return next(limit, () -> {});
  }

  /// Like [#next(int)], for a caller that may give up.
  ///
  /// @param beforeListing runs before each listing; if it throws, the walker must be discarded
  public Batch next(int limit, Runnable beforeListing) throws DriverException {
    if (rootIdentity == null) {
      rootIdentity = driver.identity();
    }
    var entries = new ArrayList<WalkEntry>();
    try {
      while (entries.size() < limit && !levels.isEmpty()) {
        var level = levels.element();
        if (level.page.isEmpty() && !fetchPage(level, beforeListing)) {
          ascend();
        }
        drainPage(level, limit, entries);
      }
    } catch (DriverException e) {
      if (entries.isEmpty()) {
        throw e;
      }
      // Return the entries collected so far. The next call retries the failed operation.
    }
    var skipped = List.copyOf(unreadable);
    unreadable.clear();
    return new Batch(entries, skipped, levels.isEmpty());
  }

  private void drainPage(Level level, int limit, List<WalkEntry> entries) {
    while (entries.size() < limit && !level.page.isEmpty()) {
      var entry = level.page.remove();
      level.lastKey = entry.key();
      entries.add(new WalkEntry(level.prefix + entry.key(), entry));
      if (entry.kind() == Kind.UNREADABLE) {
        unreadable.add(
            new UnreadablePath(
                level.prefix + entry.key(),
                new DriverError.Io(level.prefix + entry.key(), "cannot read file attributes")));
      }
      if (entry.kind() == Kind.DIRECTORY) {
        if (levels.size() >= MAX_BUFFERED_LEVELS) {
          level.discardPage();
        }
        levels.push(new Level(level.prefix + entry.key(), ""));
        return;
      }
    }
  }

  /// Returns false if the directory has no more entries.
  private boolean fetchPage(Level level, Runnable beforeListing) throws DriverException {
    while (level.page.isEmpty() && level.nextCursor != null) {
      try {
        if (level.prefix.length() > MAX_PATH_CHARS) {
          throw new DriverException(
              new DriverError.InvalidName(level.directory(), "the path is too long"));
        }
        beforeListing.run();
        var page = pages.list(level.directory(), level.nextCursor, pageEntries);
        level.page.addAll(page.entries());
        level.nextCursor = page.next();
      } catch (DriverException e) {
        boolean missing = e.isNotFound();
        if (level.prefix.equals(startPrefix)
            || !(missing || (skipUnreadable && isPathSpecific(e.error())))) {
          throw e;
        }
        // The directory was deleted or is unreadable. A wider failure will surface at a parent
        // level.
        if (!missing) {
          unreadable.add(new UnreadablePath(level.prefix, e.error()));
        }
        level.nextCursor = null;
      }
    }
    return !level.page.isEmpty();
  }

  /// Returns whether the error concerns a single path rather than the whole backend.
  public static boolean isPathSpecific(DriverError error) {
    return error instanceof DriverError.AccessDenied
        || error instanceof DriverError.Io
        || error instanceof DriverError.InvalidName;
  }

  private void ascend() throws DriverException {
    if (levels.size() == 1 && !driver.identity().equals(rootIdentity)) {
      throw new DriverException(
          new DriverError.Disconnected("", "the root directory was replaced during the walk"));
    }
    levels.pop();
  }
}
