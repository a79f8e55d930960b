package io.kintsugi.storage.tree.lookup;

import io.kintsugi.common.filesystem.PathExclusions;
import io.kintsugi.common.key.Utf8Order;
import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.contract.origin.OriginFileReadContract.FilePage;
import io.kintsugi.contract.origin.OriginFileReadContract.ListFiles;
import io.kintsugi.contract.origin.OriginFileReadContract.UnreadablePath;
import io.kintsugi.contract.tree.TreeContract.Source;
import io.kintsugi.contract.tree.TreeContract.Tree;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.storage.tree.registry.TreePathMapper;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/// Pages through the files of one tree source that fall within a [ListScope].
public final class SourceListCursor {
  private static final long TIMEOUT_MILLIS = 10_000;

  private final RuntimeEnvironment env;
  private final Source source;
  private final List<String> exclude;
  private final ListScope scope;
  private final int pageSize;
  private final List<UnreadablePath> unreadable = new ArrayList<>();
  private final List<String> skipped = new ArrayList<>();
  private final boolean describeDirectories;
  private String cursor;
  private boolean exhausted;
  private long elapsedNanos;

  /// Creates a cursor over files only.
  public SourceListCursor(
      RuntimeEnvironment env, Tree tree, Source source, ListScope scope, int pageSize) {
    this(env, tree, source, scope, pageSize, false);
  }

  SourceListCursor(
      RuntimeEnvironment env,
      Tree tree,
      Source source,
      ListScope scope,
      int pageSize,
      boolean describeDirectories) {
    this.describeDirectories = describeDirectories;
    this.env = env;
    this.source = source;
    this.scope = scope;
    this.pageSize = pageSize;
    exclude = tree.exclude();
    boolean mayMatch = scope.isValid() && !PathExclusions.isExcluded(exclude, scope.directory());
    var start = mayMatch ? scope.startAfter() : null;
    cursor = start == null ? "" : start;
    exhausted = start == null;
  }

  Source source() {
    return source;
  }

  public boolean isExhausted() {
    return exhausted;
  }

  /// Returns how long the origin has taken for all pages so far.
  Duration elapsed() {
    return Duration.ofNanos(elapsedNanos);
  }

  /// Returns the unreadable paths skipped since the last call. They may contain matching keys.
  public List<UnreadablePath> drainUnreadable() {
    var taken = List.copyOf(unreadable);
    unreadable.clear();
    return taken;
  }

  /// Like [#next], but fails if the listed directory itself is unreadable.
  Future<List<SourceListEntry>> nextOfReadableDirectory() {
    return next()
        .map(items -> {
          if (items.isEmpty() && !unreadable.isEmpty()) {
            throw KintsugiException.unavailable(unreadable.getFirst().reason());
          }
          return items;
        });
  }

  /// Returns the keys of the special files and unfollowed links on the last page.
  List<String> skipped() {
    return List.copyOf(skipped);
  }

  /// Fetches the next page, which may be empty even if the cursor is not exhausted.
  public Future<List<SourceListEntry>> next() {
    return next(pageSize);
  }

  /// Like [#next()], with another page size.
  Future<List<SourceListEntry>> next(int maxEntries) {
    if (exhausted) {
      return Future.succeededFuture(List.of());
    }
    long startNanos = env.nanos();
    return env.bus()
        .request(
            OriginFileReadContract.LIST_FILES.at(source.originId()),
            new ListFiles(
                scope.directoryOn(source),
                cursor,
                maxEntries,
                scope.recursive(),
                source.path(),
                describeDirectories,
                TIMEOUT_MILLIS,
                exclude),
            TIMEOUT_MILLIS)
        .andThen(_ -> elapsedNanos += env.nanos() - startNanos)
        .map(this::acceptPage);
  }

  private List<SourceListEntry> acceptPage(FilePage page) {
    skipped.clear();
    page.skipped().stream()
        .map(path -> scope.directory() + path)
        .filter(key -> scope.positionOf(key) == ListScope.Position.WITHIN)
        .forEach(skipped::add);
    for (var failed : page.unreadable()) {
      var key = scope.directory() + failed.path();
      if (failed.path().isEmpty() || key.startsWith(scope.prefix())) {
        unreadable.add(new UnreadablePath(key, failed.reason()));
      }
    }
    var items = new ArrayList<SourceListEntry>();
    for (var file : page.files()) {
      var key = scope.directory() + file.path();
      switch (scope.positionOf(key)) {
        case BEFORE -> {}
        case WITHIN -> {
          if (TreePathMapper.isValidKey(key) || TreePathMapper.isDirectoryKey(key)) {
            items.add(
                new SourceListEntry(source, key, file.fingerprint(), file.emptyDirectory(), null));
          } else if (!key.isEmpty()) {
            skipped.add(key + " " + OriginFileReadContract.UNUSABLE_NAME);
          }
        }
        case AFTER -> {
          exhausted = true;
          return items;
        }
      }
    }
    var next = page.next();
    if (next == null) {
      exhausted = true;
    } else {
      cursor = items.isEmpty() ? next : skipCommonPrefix(items.getLast().key(), next);
    }
    return items;
  }

  /// One file stands for its common prefix. Without the skip, a page with an unusual delimiter
  /// could walk the whole tree.
  private String skipCommonPrefix(String lastKey, String next) {
    var common = scope.recursive() && !lastKey.endsWith("/") ? scope.commonPrefix(lastKey) : null;
    if (common == null) {
      return next;
    }
    var end =
        common.substring(scope.directory().length()) + Character.toString(Character.MAX_CODE_POINT);
    return Utf8Order.isBefore(next, end) ? end : next;
  }
}
