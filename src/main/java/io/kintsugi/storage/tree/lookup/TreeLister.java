package io.kintsugi.storage.tree.lookup;

import io.kintsugi.common.key.ConflictAliases;
import io.kintsugi.common.key.Utf8Order;
import io.kintsugi.contract.origin.OriginFileReadContract.UnreadablePath;
import io.kintsugi.contract.tree.CatalogTreeObjectContract.TreeObject;
import io.kintsugi.contract.tree.CatalogTreeObjectContract.TreeObjects;
import io.kintsugi.contract.tree.CatalogWriteIntentContract.WriteIntent;
import io.kintsugi.contract.tree.TreeContract.ConflictPolicy;
import io.kintsugi.contract.tree.TreeContract.Entry;
import io.kintsugi.contract.tree.TreeContract.EntryPage;
import io.kintsugi.contract.tree.TreeContract.ListEntries;
import io.kintsugi.contract.tree.TreeContract.Tree;
import io.kintsugi.contract.tree.TreeContract.UnreachableOrigin;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.storage.tree.maintenance.BackgroundFileHasher;
import io.kintsugi.storage.tree.registry.FileOriginStateCache;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Builds one page of a tree listing by merging the listings of all sources, buffering one page per
/// source.
///
/// A source that fails is dropped from the merge and reported as unreachable. A source with
/// unreadable directories is reported too, but still contributes its other files.
public final class TreeLister {
  private static final int MAX_PAGE_SIZE = 1000;
  private static final int SPARE_ENTRIES_DIVISOR = 16;

  /// A key with its entry on each source, or a common prefix if `items` is null.
  private record Row(String key, @Nullable List<SourceListEntry> items) {}

  /// An origin can list directories without end, none of which adds a row.
  private static final Duration MAX_TIME_PER_SOURCE = Duration.ofMinutes(2);

  private final RuntimeEnvironment env;
  private final FileLocator locator;
  private final FileMetadataLoader metadataLoader;
  private final BackgroundFileHasher hasher;
  private final Tree tree;
  private final ListScope scope;
  private final int max;
  private final SortedListMerger merger;
  private final List<SourceListCursor> cursors = new ArrayList<>();
  private final Map<String, String> unreachable = new LinkedHashMap<>();
  private final Map<String, String> unreadableKeys = new HashMap<>();
  private final List<Row> rows = new ArrayList<>();
  private final Map<String, List<TreeObject>> objects = new HashMap<>();
  private final NavigableSet<String> skipped = new TreeSet<>(Utf8Order.COMPARATOR);
  private int failedSources;
  private int minRequestEntries = 32;
  private @Nullable Long deadlineNanos;

  TreeLister(
      RuntimeEnvironment env,
      FileOriginStateCache origins,
      FileLocator locator,
      FileMetadataLoader metadataLoader,
      BackgroundFileHasher hasher,
      Tree tree,
      ListEntries request) {
    this.env = env;
    this.locator = locator;
    this.metadataLoader = metadataLoader;
    this.hasher = hasher;
    this.tree = tree;
    scope = ListScope.of(request);
    max = Math.clamp(request.max(), 0, MAX_PAGE_SIZE);
    merger = new SortedListMerger(tree.sources().size());
    for (int i = 0; i < tree.sources().size(); i++) {
      var source = tree.sources().get(i);
      cursors.add(new SourceListCursor(env, tree, source, scope, max + 1, true));
      var reason = origins.unreachableReason(source.originId());
      if (reason != null) {
        dropSource(i, reason);
      }
    }
  }

  private void dropSource(int source, String reason) {
    failedSources++;
    var originId = cursors.get(source).source().originId();
    unreachable.put(originId, reason);
    unreadableKeys.remove(originId);
    merger.end(source);
  }

  /// Returns whether a source failed entirely, as opposed to having unreadable directories.
  public boolean hasFailedSource() {
    return failedSources > 0;
  }

  /// Like [#listPage()], but fails with TIMEOUT instead of asking a source for more once the caller
  /// has stopped waiting.
  public Future<EntryPage> listPage(Duration timeout) {
    deadlineNanos = env.nanos() + timeout.toNanos();
    return listPage();
  }

  public Future<EntryPage> listPage() {
    if (max == 0) {
      return Future.succeededFuture(
          new EntryPage(
              List.of(),
              List.of(),
              null,
              unreachable.isEmpty(),
              FileLocator.toUnreachableOrigins(unreachable),
              null,
              List.of()));
    }
    return collectRows()
        .compose(_ -> {
          if (failedSources == cursors.size()) {
            return Future.failedFuture(
                FileLocator.originsUnavailable(
                    tree, "Cannot list bucket " + tree.name(), unreachable));
          }
          return findAliasesOfEarlierKeys().compose(this::resolve);
        });
  }

  /// Collects one row more than the page size, to detect whether another page follows.
  private Future<Void> collectRows() {
    while (rows.size() <= max) {
      var emptySources = merger.sourcesNeedingInput();
      if (!emptySources.isEmpty()) {
        if (deadlineNanos != null && env.nanos() - deadlineNanos > 0) {
          return Future.failedFuture(
              KintsugiException.of(
                  FailureCode.TIMEOUT,
                  "Listing bucket " + tree.name() + " took too long. Use a longer prefix."));
        }
        return Future.join(emptySources.stream().map(this::fill).toList())
            .compose(_ -> collectRows());
      }
      var group = merger.next();
      if (group == null) {
        break;
      }
      addRow(group);
    }
    return Future.succeededFuture();
  }

  /// Asks for little more than the missing rows, because what is left over is read in vain. Some
  /// entries add no row, such as directories, so each further request may be larger.
  private int entriesToRequest() {
    int missing = max + 1 - rows.size();
    minRequestEntries = Math.min(2 * minRequestEntries, max + 1);
    return Math.max(missing + missing / SPARE_ENTRIES_DIVISOR, minRequestEntries);
  }

  private Future<Void> fill(int source) {
    var cursor = cursors.get(source);
    if (cursor.elapsed().compareTo(MAX_TIME_PER_SOURCE) > 0) {
      dropSource(source, "The origin keeps listing entries that do not fill the page");
      return Future.succeededFuture();
    }
    return cursor
        .next(entriesToRequest())
        .compose(
            items -> {
              cursor
                  .drainUnreadable()
                  .forEach(path -> addUnreadable(cursor.source().originId(), path));
              cursor.skipped().stream().limit(MAX_PAGE_SIZE - skipped.size()).forEach(skipped::add);
              return loadMarkers(items)
                  .<Void>map(_ -> {
                    merger.add(source, items);
                    if (cursor.isExhausted()) {
                      merger.end(source);
                    }
                    return null;
                  });
            },
            cause -> {
              dropSource(source, KintsugiException.from(cause).text());
              return Future.succeededFuture();
            });
  }

  private void addUnreadable(String originId, UnreadablePath path) {
    var reason =
        "Cannot read %s: %s. Make it readable, or exclude it from the tree."
            .formatted(path.path(), path.reason());
    if (unreachable.putIfAbsent(originId, reason) == null) {
      unreadableKeys.put(originId, path.path());
    }
  }

  /// Directories that are not markers must be known before they count towards the page size.
  private Future<?> loadMarkers(List<SourceListEntry> items) {
    var keys =
        items.stream().filter(TreeLister::isDescribedDirectory).map(SourceListEntry::key).toList();
    return locator.findKeys(tree, keys).onSuccess(this::addObjects);
  }

  private void addObjects(TreeObjects found) {
    objects.putAll(found.objects().stream().collect(Collectors.groupingBy(TreeObject::key)));
  }

  private static boolean isDescribedDirectory(SourceListEntry item) {
    return item.key().endsWith("/") && item.fingerprint() != null;
  }

  private void addRow(List<SourceListEntry> group) {
    var key = group.getFirst().key();
    if (isDescribedDirectory(group.getFirst())
        && DirectoryMarkers.toEntry(group, objects.getOrDefault(key, List.of())) == null) {
      return;
    }
    var common = scope.commonPrefix(key);
    if (common == null) {
      rows.add(new Row(key, group));
      return;
    }
    boolean alreadyListed = !rows.isEmpty() && rows.getLast().key().equals(common);
    if (!alreadyListed && !common.equals(scope.after())) {
      rows.add(new Row(common, null));
    }
  }

  /// Finds conflict aliases that may belong on this page although their keys sort before it.
  private Future<NavigableMap<String, Entry>> findAliasesOfEarlierKeys() {
    NavigableMap<String, Entry> aliases = new TreeMap<>(Utf8Order.COMPARATOR);
    var candidateKeys = new ArrayList<String>();
    if (tree.conflicts() == ConflictPolicy.KEEP_BOTH) {
      if (scope.after() != null) {
        candidateKeys.addAll(ConflictAliases.keysWithAliasesAfter(scope.after()));
      }
      candidateKeys.addAll(ConflictAliases.keysWithAliasesAfter(scope.prefix()));
    }
    Future<Void> done = Future.succeededFuture();
    for (var key : candidateKeys.stream().distinct().toList()) {
      done =
          done.compose(_ -> locator.findVersions(tree, key))
              .map(visible -> {
                visible.unreachable().forEach(unreachable::putIfAbsent);
                addAliases(aliases, key, visible.versions());
                return null;
              });
    }
    return done.map(aliases);
  }

  private Future<EntryPage> resolve(NavigableMap<String, Entry> aliases) {
    var files =
        rows.stream().filter(row -> row.items() != null && !row.key().endsWith("/")).toList();
    var keys = files.stream().map(Row::key).toList();
    var groups = files.stream().map(row -> Objects.requireNonNull(row.items())).toList();
    return locator
        .askCatalog(tree, keys, FileMetadataLoader.fileNames(groups))
        .map(known -> {
          addObjects(known);
          var intents = new HashMap<String, WriteIntent>();
          known.intents().forEach(intent -> intents.put(intent.key(), intent));
          return buildPage(metadataLoader.join(tree, groups, known.records()), intents, aliases);
        });
  }

  private EntryPage buildPage(
      List<List<FileReplica>> found,
      Map<String, WriteIntent> intents,
      NavigableMap<String, Entry> aliases) {
    // Only aliases are out of order, so the page is cheap to sort at the end.
    var visible = new LinkedHashMap<String, Entry>();
    var prefixes = new ArrayList<String>();
    int index = 0;
    for (var row : rows) {
      if (row.items() == null) {
        prefixes.add(row.key());
        continue;
      }
      var recorded = objects.getOrDefault(row.key(), List.of());
      if (row.key().endsWith("/")) {
        visible.put(
            row.key(), Objects.requireNonNull(DirectoryMarkers.toEntry(row.items(), recorded)));
        continue;
      }
      var replicas =
          WriteIntentOverlay.of(intents.get(row.key()), found.get(index++), unreachable.keySet())
              .visible();
      hasher.submit(replicas);
      var versions = FileContentVersion.of(replicas, tree.conflicts());
      if (!versions.isEmpty()) {
        visible.put(row.key(), versions.getFirst().withObjects(recorded).toEntry(row.key(), null));
      }
      if (versions.size() > 1) {
        addAliases(
            aliases,
            row.key(),
            versions.stream().map(version -> version.withObjects(recorded)).toList());
      }
    }
    boolean hasMore = rows.size() > max;
    mergeAliases(aliases, visible, hasMore ? rows.getLast().key() : null);
    return truncate(visible, prefixes, hasMore);
  }

  private void addAliases(
      NavigableMap<String, Entry> aliases, String key, List<FileContentVersion> versions) {
    for (int i = 1; i < versions.size(); i++) {
      var version = versions.get(i);
      var alias = ConflictAliases.aliasFor(key, version.primary().originId(), aliases::containsKey);
      aliases.put(alias, version.toEntry(alias, key));
    }
  }

  /// Adds the aliases that sort before `bound`. Later ones are found again by the next page.
  private void mergeAliases(
      NavigableMap<String, Entry> aliases, Map<String, Entry> visible, @Nullable String bound) {
    for (var alias : List.copyOf(aliases.values())) {
      var conflictOf = alias.conflictOf();
      if (conflictOf == null) {
        continue;
      }
      var key =
          visible.containsKey(alias.key())
              ? ConflictAliases.aliasFor(alias.key(), alias.originId(), visible::containsKey)
              : alias.key();
      boolean withinBound = bound == null || Utf8Order.isBefore(key, bound);
      if (withinBound
          && scope.positionOf(key) == ListScope.Position.WITHIN
          && scope.commonPrefix(key) == null) {
        visible.put(
            key,
            new Entry(
                key,
                alias.fingerprint(),
                alias.etag(),
                alias.originId(),
                conflictOf,
                alias.copies(),
                alias.info()));
      }
    }
  }

  private EntryPage truncate(Map<String, Entry> visible, List<String> prefixes, boolean hasMore) {
    var keys = new ArrayList<String>(visible.keySet());
    keys.addAll(prefixes);
    keys.sort(Utf8Order.COMPARATOR);
    boolean truncated = hasMore || keys.size() > max;
    var pageKeys = keys.size() > max ? keys.subList(0, max) : keys;
    var entries = new ArrayList<Entry>();
    var common = new ArrayList<String>();
    for (var key : pageKeys) {
      var entry = visible.get(key);
      if (entry == null) {
        common.add(key);
      } else {
        entries.add(entry);
      }
    }
    var next = truncated ? nextMarker(pageKeys, keys.size() > max) : null;
    return new EntryPage(
        entries,
        common,
        next,
        unreachable.isEmpty(),
        unreachable.entrySet().stream()
            .map(entry ->
                new UnreachableOrigin(
                    entry.getKey(), entry.getValue(), unreadableKeys.get(entry.getKey())))
            .toList(),
        null,
        List.copyOf(next == null ? skipped : skipped.headSet(next, true)));
  }

  /// Returns the continuation key, skipping keys that were examined but are hidden.
  private String nextMarker(List<String> pageKeys, boolean full) {
    var lastExamined = rows.size() > max ? rows.get(max - 1).key() : rows.getLast().key();
    return full || (!pageKeys.isEmpty() && Utf8Order.isBefore(lastExamined, pageKeys.getLast()))
        ? pageKeys.getLast()
        : lastExamined;
  }
}
