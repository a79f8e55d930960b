package io.kintsugi.federation.lookup;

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
  private static final class Line {
    private final Deque<SourceListEntry> items = new ArrayDeque<>();
    private boolean ended;
  }

  private final List<Line> lines = new ArrayList<>();

  SortedListMerger(int sources) {
    for (int i = 0; i < sources; i++) {
      lines.add(new Line());
    }
  }

  List<Integer> wanting() {
    var wanting = new ArrayList<Integer>();
    for (int i = 0; i < lines.size(); i++) {
      if (lines.get(i).items.isEmpty() && !lines.get(i).ended) {
        wanting.add(i);
      }
    }
    return wanting;
  }

  /// Appends entries, which must sort after all earlier entries of that source.
  void add(int source, List<SourceListEntry> items) {
    lines.get(source).items.addAll(items);
  }

  void end(int source) {
    lines.get(source).ended = true;
  }

  /// Removes and returns the entries with the smallest key, or null at the end.
  @Nullable List<SourceListEntry> next() {
    if (!wanting().isEmpty()) {
      throw new IllegalStateException("Every unfinished source must have a buffered entry");
    }
    String smallest = null;
    for (var line : lines) {
      var item = line.items.peek();
      if (item != null && (smallest == null || TreeKeyOrder.isBefore(item.key(), smallest))) {
        smallest = item.key();
      }
    }
    if (smallest == null) {
      return null;
    }
    var group = new ArrayList<SourceListEntry>();
    for (var line : lines) {
      // Tolerate a source that repeats a key.
      while (!line.items.isEmpty() && line.items.element().key().equals(smallest)) {
        var item = line.items.remove();
        if (group.stream().noneMatch(other -> other.source().equals(item.source()))) {
          group.add(item);
        }
      }
    }
    return group;
  }
}
