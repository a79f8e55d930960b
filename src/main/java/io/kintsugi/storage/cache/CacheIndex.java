package io.kintsugi.storage.cache;

import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The in-memory LRU index of the offline cache.
final class CacheIndex {
  /// Bounds the memory use of the index.
  private static final int MAX_ENTRIES = 200_000;

  /// @param touchedAt when the file's modification time was last updated
  record Entry(long fileBytes, Instant storedAt, Instant touchedAt) {}

  private long limitBytes;
  private final LinkedHashMap<String, Entry> entries = new LinkedHashMap<>(16, 0.75f, true);
  private long bytes;

  CacheIndex(long limitBytes) {
    this.limitBytes = limitBytes;
  }

  /// Takes effect with the next [#evict].
  void setLimitBytes(long value) {
    limitBytes = value;
  }

  boolean contains(String versionId) {
    return entries.containsKey(versionId);
  }

  /// Returns the entry and marks it as most recently used.
  @Nullable Entry get(String versionId) {
    return entries.get(versionId);
  }

  void recordTouch(String versionId, Instant now) {
    entries.computeIfPresent(
        versionId, (_, entry) -> new Entry(entry.fileBytes(), entry.storedAt(), now));
  }

  void add(String versionId, Entry entry) {
    remove(versionId);
    entries.put(versionId, entry);
    bytes += entry.fileBytes();
  }

  void remove(String versionId) {
    var removed = entries.remove(versionId);
    if (removed != null) {
      bytes -= removed.fileBytes();
    }
  }

  /// Removes the least recently used entries until the limits are met, and returns their version
  /// ids.
  List<String> evict() {
    var removed = new ArrayList<String>();
    var oldest = entries.entrySet().iterator();
    while ((bytes > limitBytes || entries.size() > MAX_ENTRIES) && oldest.hasNext()) {
      var next = oldest.next();
      removed.add(next.getKey());
      bytes -= next.getValue().fileBytes();
      oldest.remove();
    }
    return removed;
  }

  long bytes() {
    return bytes;
  }

  int size() {
    return entries.size();
  }
}
