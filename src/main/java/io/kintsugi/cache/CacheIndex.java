package io.kintsugi.cache;

import java.time.Instant;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The in-memory LRU index of the offline cache.
final class CacheIndex {
  /// Bounds the memory use of the index.
  private static final int MAX_COPIES = 200_000;

  /// @param touchedAt when the file's modification time was last updated
  record Copy(long fileBytes, Instant stored, Instant told) {}

  private final long limitBytes;
  private final LinkedHashMap<String, Copy> copies = new LinkedHashMap<>(16, 0.75f, true);
  private long bytes;

  CacheIndex(long limitBytes) {
    this.limitBytes = limitBytes;
  }

  boolean has(String versionId) {
    return copies.containsKey(versionId);
  }

  /// Returns the entry and marks it as most recently used.
  @Nullable Copy use(String versionId) {
    return copies.get(versionId);
  }

  void told(String versionId, Instant now) {
    copies.computeIfPresent(versionId, (_, copy) -> new Copy(copy.fileBytes(), copy.stored(), now));
  }

  void add(String versionId, Copy copy) {
    remove(versionId);
    copies.put(versionId, copy);
    bytes += copy.fileBytes();
  }

  void remove(String versionId) {
    var gone = copies.remove(versionId);
    if (gone != null) {
      bytes -= gone.fileBytes();
    }
  }

  /// Removes the least recently used entries until the limits are met, and returns their version
  /// ids.
  List<String> evict() {
    var gone = new ArrayList<String>();
    var oldest = copies.entrySet().iterator();
    while ((bytes > limitBytes || copies.size() > MAX_COPIES) && oldest.hasNext()) {
      var next = oldest.next();
      gone.add(next.getKey());
      bytes -= next.getValue().fileBytes();
      oldest.remove();
    }
    return gone;
  }

  long bytes() {
    return bytes;
  }

  int size() {
    return copies.size();
  }
}
