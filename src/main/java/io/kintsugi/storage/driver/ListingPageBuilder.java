package io.kintsugi.storage.driver;

import io.kintsugi.common.key.Utf8Order;
import io.kintsugi.storage.driver.StorageDriver.Entry;
import io.kintsugi.storage.driver.StorageDriver.Listing;
import io.kintsugi.storage.driver.StorageDriver.Page;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.PriorityQueue;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// Builds one sorted page from unordered directory entries. It keeps only the first `limit` names
/// after the cursor, so memory use does not depend on the directory's size.
///
/// Testing whether an entry is a directory may need I/O, so it is done only when the order depends
/// on it.
///
/// @param <T> the backend's representation of an entry
public final class ListingPageBuilder<T> {
  public interface EntryMapper<T> {
    /// Returns null if the entry was concurrently deleted.
    @Nullable Entry map(T item) throws DriverException;
  }

  private static final char SLASH = '/';

  /// A page of long names ends early.
  private static final int MAX_NAME_CHARS = 8 << 20;

  private static final int TYPICAL_NAME_CHARS = 64;

  private final class Candidate implements Comparable<Candidate> {
    private final @Nullable T item;
    private final String name;
    private @Nullable Boolean directory;

    Candidate(@Nullable T item, String name, @Nullable Boolean directory) {
      this.item = item;
      this.name = name;
      this.directory = directory;
    }

    boolean isDirectory() {
      if (directory == null) {
        directory = item != null && directoryTest.test(item);
      }
      return directory;
    }

    String key() {
      return isDirectory() ? name + SLASH : name;
    }

    @Override
    public int compareTo(Candidate other) {
      if (name.length() < other.name.length() && other.name.startsWith(name)) {
        return isDirectory() ? Character.compare(SLASH, other.name.charAt(name.length())) : -1;
      }
      if (name.length() > other.name.length() && name.startsWith(other.name)) {
        return -Integer.signum(other.compareTo(this));
      }
      return name.equals(other.name)
          ? Boolean.compare(isDirectory(), other.isDirectory())
          : Utf8Order.compare(name, other.name);
    }
  }

  private final Candidate after;
  private final int limit;
  private final Predicate<T> directoryTest;

  /// A max-heap, so that the greatest name is evicted first.
  private final PriorityQueue<Candidate> heap = new PriorityQueue<>(Collections.reverseOrder());

  private int nameChars;
  private @Nullable Candidate smallestEvicted;

  /// @param after the key to start after
  public ListingPageBuilder(String after, int limit, Predicate<T> directoryTest) {
    if (limit < 1) {
      throw new IllegalArgumentException("Page limit must be positive: " + limit);
    }
    this.after = toCandidate(after);
    this.limit = limit;
    this.directoryTest = directoryTest;
  }

  public void add(T item, String name) {
    var candidate = new Candidate(item, name, null);
    if (TempFileNames.isTemporary(name) || candidate.compareTo(after) <= 0) {
      return;
    }
    // A name beyond an evicted one would leave a gap in the page.
    if (smallestEvicted != null && candidate.compareTo(smallestEvicted) >= 0) {
      return;
    }
    heap.add(candidate);
    nameChars += name.length();
    while (heap.size() > limit || nameChars > MAX_NAME_CHARS) {
      smallestEvicted = heap.remove();
      nameChars -= smallestEvicted.name.length();
    }
  }

  public Page build(EntryMapper<T> mapper) throws DriverException {
    var sorted = sorted();
    return toPage(sorted, mapper, smallestEvicted != null ? sorted.getLast().key() : null);
  }

  /// Returns a listing that maps an entry only when its page is requested.
  ///
  /// @param end the key after which the directory continues beyond the added entries, or null
  public Listing toListing(EntryMapper<T> mapper, @Nullable String end) {
    var sorted = sorted();
    heap.clear();
    return new SortedListing(
        sorted, mapper, smallestEvicted != null ? sorted.getLast().key() : end);
  }

  private final class SortedListing implements Listing {
    private final List<Candidate> sorted;
    private final EntryMapper<T> mapper;
    private final @Nullable String end;

    SortedListing(List<Candidate> sorted, EntryMapper<T> mapper, @Nullable String end) {
      this.sorted = sorted;
      this.mapper = mapper;
      this.end = end;
    }

    @Override
    public int size() {
      return Math.max(sorted.size(), nameChars / TYPICAL_NAME_CHARS);
    }

    @Override
    public @Nullable String end() {
      return end;
    }

    @Override
    public Page page(String cursor, int pageLimit) throws DriverException {
      int index = Collections.binarySearch(sorted, toCandidate(cursor));
      int from = index < 0 ? -index - 1 : index + 1;
      int to = Math.min(sorted.size(), from + pageLimit);
      return toPage(
          sorted.subList(from, to), mapper, to < sorted.size() ? sorted.get(to - 1).key() : end);
    }
  }

  private Candidate toCandidate(String key) {
    boolean directory = key.endsWith("/");
    return new Candidate(null, directory ? key.substring(0, key.length() - 1) : key, directory);
  }

  private List<Candidate> sorted() {
    var sorted = new ArrayList<>(heap);
    Collections.sort(sorted);
    return sorted;
  }

  private Page toPage(List<Candidate> candidates, EntryMapper<T> mapper, @Nullable String next)
      throws DriverException {
    var entries = new ArrayList<Entry>();
    for (var candidate : candidates) {
      var entry = candidate.item == null ? null : mapper.map(candidate.item);
      if (entry != null) {
        entries.add(entry);
      }
    }
    return new Page(entries, next);
  }
}
