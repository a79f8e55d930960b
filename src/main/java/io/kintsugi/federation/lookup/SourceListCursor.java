package io.kintsugi.federation.lookup;

import io.kintsugi.contract.TreeContract.Source;
import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.contract.origin.OriginFileReadContract.FilePage;
import io.kintsugi.contract.origin.OriginFileReadContract.ListFiles;
import io.kintsugi.contract.origin.OriginFileReadContract.UnreadPath;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.List;

/// Pages through the files of one tree source that fall within a [ListScope].
public final class SourceListCursor {
  private static final long TIMEOUT_MILLIS = 10_000;

  private final RuntimeEnvironment env;
  private final Source source;
  private final ListScope scope;
  private final int pageItems;
  private final List<UnreadPath> unread = new ArrayList<>();
  private String cursor;
  private boolean ended;

  public SourceListCursor(RuntimeEnvironment env, Source source, ListScope scope, int pageItems) {
    this.env = env;
    this.source = source;
    this.scope = scope;
    this.pageItems = pageItems;
    var start = scope.isPossible() ? scope.start() : null;
    cursor = start == null ? "" : start;
    ended = start == null;
  }

  Source source() {
    return source;
  }

  public boolean isEnded() {
    return ended;
  }

  /// Returns the unreadable paths skipped since the last call. They may contain matching keys.
  public List<UnreadPath> takeUnread() {
    var taken = List.copyOf(unread);
    unread.clear();
    return taken;
  }

  /// Fetches the next page, which may be empty even if the cursor is not exhausted.
  public Future<List<SourceListEntry>> next() {
    if (ended) {
      return Future.succeededFuture(List.of());
    }
    return env.bus()
        .request(
            OriginFileReadContract.LIST_FILES.at(source.originId()),
            new ListFiles(
                scope.directoryOn(source), cursor, pageItems, scope.deep(), source.path()),
            TIMEOUT_MILLIS)
        .map(this::take);
  }

  private List<SourceListEntry> take(FilePage page) {
    for (var one : page.unread()) {
      var key = scope.directory() + one.path();
      if (key.startsWith(scope.prefix())) {
        unread.add(new UnreadPath(key, one.reason()));
      }
    }
    var items = new ArrayList<SourceListEntry>();
    for (var file : page.files()) {
      var key = scope.directory() + file.path();
      switch (scope.side(key)) {
        case BEFORE -> {}
        case WITHIN -> items.add(new SourceListEntry(source, key, file.stamp()));
        case BEHIND -> {
          ended = true;
          return items;
        }
      }
    }
    var next = page.next();
    if (next == null) {
      ended = true;
    } else {
      cursor = next;
    }
    return items;
  }
}
