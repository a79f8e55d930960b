package io.kintsugi.federation.lookup;

import io.kintsugi.contract.TreeContract.Entry;
import io.kintsugi.contract.TreeContract.EntryPage;
import io.kintsugi.contract.TreeContract.ListEntries;
import io.kintsugi.contract.TreeContract.Tree;
import io.kintsugi.contract.catalog.CatalogWriteIntentContract.Deed;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.federation.maintenance.BackgroundFileHasher;
import io.kintsugi.federation.registry.FileOriginStateCache;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// Builds one page of a tree listing by merging the listings of all sources, buffering one page per
/// source.
///
/// A source that fails is dropped from the merge and reported as unreachable. A source with
/// unreadable directories is reported too, but still contributes its other files.
public final class TreeLister {
  private static final int PAGE_MAX = 1000;

  /// A key with its entry on each source, or a common prefix if `items` is null.
  private record Unit(String key, @Nullable List<SourceListEntry> items) {}

  private final FileLocator finder;
  private final FileMetadataLoader records;
  private final BackgroundFileHasher hasher;
  private final Tree tree;
  private final ListScope scope;
  private final int max;
  private final SortedListMerger merge;
  private final List<SourceListCursor> feeds = new ArrayList<>();
  private final Map<String, String> silent = new LinkedHashMap<>();
  private final List<Unit> units = new ArrayList<>();
  private int failed;

  public TreeLister(
      RuntimeEnvironment env,
      FileOriginStateCache origins,
      FileLocator finder,
      FileMetadataLoader records,
      BackgroundFileHasher hasher,
      Tree tree,
      ListEntries request) {
    this.finder = finder;
    this.records = records;
    this.hasher = hasher;
    this.tree = tree;
    scope = ListScope.of(request);
    max = Math.clamp(request.max(), 0, PAGE_MAX);
    merge = new SortedListMerger(tree.sources().size());
    for (int i = 0; i < tree.sources().size(); i++) {
      var source = tree.sources().get(i);
      feeds.add(new SourceListCursor(env, source, scope, max + 1));
      var why = origins.silence(source.originId());
      if (why != null) {
        drop(i, why);
      }
    }
  }

  private void drop(int source, String why) {
    failed++;
    silent.putIfAbsent(feeds.get(source).source().originId(), why);
    merge.end(source);
  }

  /// Returns whether a source failed entirely, as opposed to having unreadable directories.
  public boolean isSourceSilent() {
    return failed > 0;
  }

  public Future<EntryPage> page() {
    if (max == 0) {
      return Future.succeededFuture(
          new EntryPage(List.of(), List.of(), null, silent.isEmpty(), FileLocator.told(silent)));
    }
    return collect()
        .compose(_ -> {
          if (failed == feeds.size()) {
            return Future.failedFuture(
                FileLocator.unknown(tree, "Cannot list bucket " + tree.name(), silent));
          }
          return earlier().compose(this::resolve);
        });
  }

  /// Collects one row more than the page size, to detect whether another page follows.
  private Future<Void> collect() {
    while (units.size() <= max) {
      var wanting = merge.wanting();
      if (!wanting.isEmpty()) {
        return Future.join(wanting.stream().map(this::fill).toList()).compose(_ -> collect());
      }
      var group = merge.next();
      if (group == null) {
        break;
      }
      add(group);
    }
    return Future.succeededFuture();
  }

  private Future<Void> fill(int source) {
    var feed = feeds.get(source);
    return feed.next()
        .map(items -> {
          for (var unread : feed.takeUnread()) {
            silent.putIfAbsent(
                feed.source().originId(), "Cannot read " + unread.path() + ": " + unread.reason());
          }
          merge.add(source, items);
          if (feed.isEnded()) {
            merge.end(source);
          }
          return (Void) null;
        })
        .recover(cause -> {
          drop(source, KintsugiException.from(cause).text());
          return Future.succeededFuture();
        });
  }

  private void add(List<SourceListEntry> group) {
    var key = group.getFirst().key();
    var common = scope.commonPrefix(key);
    if (common == null) {
      units.add(new Unit(key, group));
      return;
    }
    boolean told = !units.isEmpty() && units.getLast().key().equals(common);
    if (!told && !common.equals(scope.after())) {
      units.add(new Unit(common, null));
    }
  }

  /// Finds conflict aliases that may belong on this page although their keys sort before it.
  private Future<NavigableMap<String, Entry>> earlier() {
    NavigableMap<String, Entry> aliases = new TreeMap<>(TreeKeyOrder.INSTANCE);
    var places = new ArrayList<String>();
    if (tree.conflicts().equals(FileContentVersion.KEEP_BOTH)) {
      if (scope.after() != null) {
        places.addAll(ConflictAliases.before(scope.after()));
      }
      places.addAll(ConflictAliases.before(scope.prefix()));
    }
    Future<Void> done = Future.succeededFuture();
    for (var key : places.stream().distinct().toList()) {
      done =
          done.compose(_ -> finder.versions(tree, key))
              .map(shown -> {
                alias(aliases, key, shown.versions());
                return null;
              });
    }
    return done.map(aliases);
  }

  private Future<EntryPage> resolve(NavigableMap<String, Entry> aliases) {
    var files = units.stream().filter(unit -> unit.items() != null).toList();
    return records
        .of(tree, files.stream().map(Unit::items).toList())
        .compose(found ->
            finder
                .deeds(tree, files.stream().map(Unit::key).toList())
                .map(deeds -> page(found, deeds, aliases)));
  }

  private EntryPage page(
      List<List<FileReplica>> found, Map<String, Deed> deeds, NavigableMap<String, Entry> aliases) {
    var shown = new TreeMap<String, Entry>(TreeKeyOrder.INSTANCE);
    var prefixes = new TreeMap<String, Boolean>(TreeKeyOrder.INSTANCE);
    int at = 0;
    for (var unit : units) {
      if (unit.items() == null) {
        prefixes.put(unit.key(), true);
        continue;
      }
      var seen =
          WriteIntentOverlay.of(deeds.get(unit.key()), found.get(at++), silent.keySet()).shown();
      hasher.want(seen);
      var versions = FileContentVersion.of(seen, tree.conflicts());
      if (!versions.isEmpty()) {
        shown.put(unit.key(), versions.getFirst().entry(unit.key(), null));
        alias(aliases, unit.key(), versions);
      }
    }
    boolean more = units.size() > max;
    place(aliases, shown, more ? units.getLast().key() : null);
    return cut(shown, prefixes, more);
  }

  private void alias(
      NavigableMap<String, Entry> aliases, String key, List<FileContentVersion> versions) {
    for (int i = 1; i < versions.size(); i++) {
      var version = versions.get(i);
      var alias = ConflictAliases.of(key, version.lead().source().originId(), aliases::containsKey);
      aliases.put(alias, version.entry(alias, key));
    }
  }

  /// Adds the aliases that sort before `bound`. Later ones are found again by the next page.
  private void place(
      NavigableMap<String, Entry> aliases,
      NavigableMap<String, Entry> shown,
      @Nullable String bound) {
    for (var alias : List.copyOf(aliases.values())) {
      var conflictOf = alias.conflictOf();
      if (conflictOf == null) {
        continue;
      }
      var key =
          shown.containsKey(alias.key())
              ? ConflictAliases.of(alias.key(), alias.originId(), shown::containsKey)
              : alias.key();
      boolean known = bound == null || TreeKeyOrder.isBefore(key, bound);
      if (known && scope.side(key) == ListScope.Side.WITHIN && scope.commonPrefix(key) == null) {
        shown.put(
            key,
            new Entry(
                key, alias.stamp(), alias.etag(), alias.originId(), conflictOf, alias.copies()));
      }
    }
  }

  private EntryPage cut(
      NavigableMap<String, Entry> shown, NavigableMap<String, Boolean> prefixes, boolean more) {
    var keys = new ArrayList<String>(shown.keySet());
    keys.addAll(prefixes.keySet());
    keys.sort(TreeKeyOrder.INSTANCE);
    boolean cut = more || keys.size() > max;
    var kept = keys.size() > max ? keys.subList(0, max) : keys;
    var entries = new ArrayList<Entry>();
    var common = new ArrayList<String>();
    for (var key : kept) {
      var entry = shown.get(key);
      if (entry == null) {
        common.add(key);
      } else {
        entries.add(entry);
      }
    }
    return new EntryPage(
        entries,
        common,
        cut ? next(kept, keys.size() > max) : null,
        silent.isEmpty(),
        FileLocator.told(silent));
  }

  /// Returns the continuation key, skipping keys that were examined but are hidden.
  private String next(List<String> kept, boolean full) {
    var looked = units.size() > max ? units.get(max - 1).key() : units.getLast().key();
    return full || (!kept.isEmpty() && TreeKeyOrder.isBefore(looked, kept.getLast()))
        ? kept.getLast()
        : looked;
  }
}
