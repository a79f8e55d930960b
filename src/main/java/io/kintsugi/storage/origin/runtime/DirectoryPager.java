package io.kintsugi.storage.origin.runtime;

import io.kintsugi.common.key.Utf8Order;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.driver.StorageDriver.Listing;
import io.kintsugi.storage.driver.StorageDriver.Page;
import java.time.Duration;
import java.time.Instant;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.NavigableSet;
import java.util.TreeSet;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/// Pages through large directories without scanning them for every page. Thread-safe.
///
/// File systems return names unsorted, so one sorted page costs a scan of the whole directory. When
/// a listing continues, this class keeps the sorted result of that scan and serves later pages from
/// it. It scans again if this origin changed a name in the requested page, or if the directory's
/// modification time changed and this origin changed nothing. Only a change by another program can
/// therefore be missed, for at most [#MAX_AGE].
public final class DirectoryPager {
  private static final Duration MAX_AGE = Duration.ofMinutes(1);
  private static final int MIN_ENTRIES = 5_000;
  private static final int MAX_ENTRIES = 100_000;
  private static final int MAX_TOTAL_ENTRIES = 250_000;
  private static final int MAX_CHANGED_KEYS = 10_000;

  /// The result of one scan and the changes made since it started. Guarded by the pager.
  private static final class Snapshot {
    private final long createdNanos;
    private final NavigableSet<String> changedKeys = new TreeSet<>(Utf8Order.COMPARATOR);
    private String start;
    private Instant modified;
    private boolean changedByOrigin;

    /// Null while the scan runs.
    private @Nullable Listing listing;

    Snapshot(long createdNanos, String start, Instant modified) {
      this.createdNanos = createdNanos;
      this.start = start;
      this.modified = modified;
    }

    int size() {
      return listing == null ? 0 : listing.size();
    }
  }

  private final StorageDriver driver;
  private final LongSupplier nanos;
  private final Map<String, Snapshot> snapshots = new LinkedHashMap<>();

  public DirectoryPager(StorageDriver driver, LongSupplier nanos) {
    this.driver = driver;
    this.nanos = nanos;
  }

  /// Like [StorageDriver#list(String, String, int)]. Blocks.
  public Page list(String directory, String after, int limit) throws DriverException {
    if (after.isEmpty()) {
      return driver.list(directory, after, limit);
    }
    var modified = driver.stat(directory).modified();
    var listing = findListing(directory, after, modified);
    if (listing != null) {
      var page = listing.page(after, limit);
      if (isCurrent(directory, listing, after, page.next())) {
        return page;
      }
    }
    var snapshot = new Snapshot(nanos.getAsLong(), after, modified);
    register(directory, snapshot);
    var scanned = driver.readListing(directory, after, MAX_ENTRIES);
    retainIfLarge(directory, snapshot, scanned);
    return scanned.page(after, limit);
  }

  private synchronized @Nullable Listing findListing(
      String directory, String after, Instant modified) {
    evictExpired();
    var snapshot = snapshots.get(directory);
    if (snapshot == null || snapshot.listing == null) {
      return null;
    }
    var end = snapshot.listing.end();
    if (Utf8Order.isBefore(after, snapshot.start)
        || (end != null && !Utf8Order.isBefore(after, end))
        || !(snapshot.changedByOrigin || snapshot.modified.equals(modified))) {
      return null;
    }
    snapshot.modified = modified;
    snapshot.changedByOrigin = false;
    return snapshot.listing;
  }

  private synchronized boolean isCurrent(
      String directory, Listing listing, String after, @Nullable String next) {
    var snapshot = snapshots.get(directory);
    if (snapshot == null
        || !listing.equals(snapshot.listing)
        || Utf8Order.isBefore(after, snapshot.start)) {
      return false;
    }
    var passed = snapshot.changedKeys.headSet(after, true);
    if (!passed.isEmpty()) {
      passed.clear();
      snapshot.start = after;
    }
    return snapshot.changedKeys.isEmpty()
        || (next != null && Utf8Order.isBefore(next, snapshot.changedKeys.first()));
  }

  private synchronized void register(String directory, Snapshot snapshot) {
    snapshots.remove(directory);
    snapshots.put(directory, snapshot);
  }

  private synchronized void retainIfLarge(String directory, Snapshot snapshot, Listing listing) {
    if (listing.size() < MIN_ENTRIES) {
      snapshots.remove(directory, snapshot);
      return;
    }
    snapshot.listing = listing;
    int total = snapshots.values().stream().mapToInt(Snapshot::size).sum();
    for (var oldest = snapshots.values().iterator(); total > MAX_TOTAL_ENTRIES; oldest.remove()) {
      total -= oldest.next().size();
    }
  }

  /// Records that this origin created, replaced or removed a path. A directory's path ends in `/`.
  public synchronized void recordChange(String path) {
    int start = 0;
    while (start < path.length() && !snapshots.isEmpty()) {
      int slash = path.indexOf('/', start);
      int end = slash < 0 ? path.length() : slash + 1;
      var directory = path.substring(0, Math.max(0, start - 1));
      var snapshot = snapshots.get(directory);
      if (snapshot != null) {
        snapshot.changedByOrigin = true;
        snapshot.changedKeys.add(path.substring(start, end));
        if (snapshot.changedKeys.size() > MAX_CHANGED_KEYS) {
          snapshots.remove(directory);
        }
      }
      start = end;
    }
  }

  public synchronized void evictExpired() {
    long now = nanos.getAsLong();
    snapshots.values().removeIf(snapshot -> now - snapshot.createdNanos > MAX_AGE.toNanos());
  }
}
