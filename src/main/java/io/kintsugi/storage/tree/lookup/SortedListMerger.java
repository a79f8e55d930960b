package io.kintsugi.storage.tree.lookup;

import io.kintsugi.common.key.Utf8Order;
import io.kintsugi.core.Pure;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// K-way merge of sorted source listings that groups entries by key. The caller refills the
/// buffers: every unfinished source needs a buffered entry before the next key can be determined.
@Pure
final class SortedListMerger {
  private static final class SourceBuffer {
    private final Deque<SourceListEntry> items = new ArrayDeque<>();
    private boolean ended;
  }

  private final List<SourceBuffer> buffers = new ArrayList<>();

  SortedListMerger(int sources) {
    for (int i = 0; i < sources; i++) {
      buffers.add(new SourceBuffer());
    }
  }

  List<Integer> sourcesNeedingInput() {
    var empty = new ArrayList<Integer>();
    for (int i = 0; i < buffers.size(); i++) {
      if (buffers.get(i).items.isEmpty() && !buffers.get(i).ended) {
        empty.add(i);
      }
    }
    return empty;
  }

  /// Appends entries, which must sort after all earlier entries of that source.
  void add(int source, List<SourceListEntry> items) {
    buffers.get(source).items.addAll(items);
  }

  void end(int source) {
    buffers.get(source).ended = true;
  }

  /// Removes and returns the entries with the smallest key, or null at the end.
  @Nullable List<SourceListEntry> next() {
    if (!sourcesNeedingInput().isEmpty()) {
      throw new IllegalStateException("Every unfinished source must have a buffered entry");
    }
    String smallest = null;
    for (var buffer : buffers) {
      var item = buffer.items.peek();
      if (item != null && (smallest == null || Utf8Order.isBefore(item.key(), smallest))) {
        smallest = item.key();
      }
    }
    if (smallest == null) {
      return null;
    }
    var group = new ArrayList<SourceListEntry>();
    for (var buffer : buffers) {
      // Tolerate a source that repeats a key.
      while (!buffer.items.isEmpty() && buffer.items.element().key().equals(smallest)) {
        var item = buffer.items.remove();
        if (group.isEmpty()
            || group.stream().noneMatch(other -> other.source().equals(item.source()))) {
          group.add(item);
        }
      }
    }
    return group;
  }
}
