package io.kintsugi.object.support;

import java.util.ArrayDeque;
import java.util.LinkedHashMap;
import org.jspecify.annotations.Nullable;

/// A queue that takes turns between owners, and is FIFO for each of them. An owner with a thousand
/// entries delays another one by a single entry.
final class FairQueue<T> {
  /// The owner whose turn it is comes first. No list is empty.
  private final LinkedHashMap<String, ArrayDeque<T>> byOwner = new LinkedHashMap<>();

  private int size;

  void add(String owner, T entry) {
    byOwner.computeIfAbsent(owner, _ -> new ArrayDeque<>()).add(entry);
    size++;
  }

  @Nullable T peek() {
    return size == 0 ? null : byOwner.firstEntry().getValue().getFirst();
  }

  /// Removes the entry that [#peek] returns, and ends the turn of its owner.
  void removeFirst() {
    var first = byOwner.pollFirstEntry();
    first.getValue().removeFirst();
    size--;
    if (!first.getValue().isEmpty()) {
      byOwner.put(first.getKey(), first.getValue());
    }
  }

  /// Returns whether the entry was queued.
  boolean remove(String owner, T entry) {
    var entries = byOwner.get(owner);
    if (entries == null || !entries.remove(entry)) {
      return false;
    }
    size--;
    if (entries.isEmpty()) {
      byOwner.remove(owner);
    }
    return true;
  }

  int size() {
    return size;
  }
}
