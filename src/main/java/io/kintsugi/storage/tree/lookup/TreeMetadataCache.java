package io.kintsugi.storage.tree.lookup;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.kintsugi.common.key.Utf8Order;
import io.kintsugi.contract.tree.TreeContract.Copy;
import io.kintsugi.contract.tree.TreeContract.Entry;
import io.kintsugi.contract.tree.TreeContract.EntryPage;
import io.kintsugi.contract.tree.TreeContract.FoundEntry;
import io.kintsugi.contract.tree.TreeContract.ListEntries;
import io.kintsugi.contract.tree.TreeContract.ReplicaRelation;
import io.kintsugi.contract.tree.TreeContract.Tree;
import io.kintsugi.contract.tree.TreeContract.UnreachableOrigin;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// Size-bounded cache of lookup and listing results. They are served only when the origins of a
/// tree cannot be reached.
///
/// Every invalidation advances a sequence number. Results of requests that started before a key was
/// invalidated are discarded, so a slow lookup cannot resurrect a deleted or overwritten file.
public final class TreeMetadataCache {
  /// The results of a request that overlaps more invalidations than this are not cached.
  private static final int MAX_TRACKED_CHANGES = 10_000;

  /// Appended to a prefix to skip the keys that start with it.
  private static final String LAST_CHARACTER = Character.toString(Character.MAX_CODE_POINT);

  private static final int NAME_BYTES = 200;
  private static final int COPY_BYTES = 400;

  private record CacheKey(String tree, String key) {}

  /// @param entry null for a non-empty directory, whose key ends in `/`
  private record CachedEntry(@Nullable Entry entry, Instant observedAt) {}

  private final InstantSource clock;
  private final Cache<CacheKey, CachedEntry> cache;
  private final Map<String, NavigableSet<String>> keysByTree = new HashMap<>();
  private final Map<CacheKey, Long> changeSequences = new LinkedHashMap<>();
  private long sequence;
  private long minValidSequence;

  public TreeMetadataCache(InstantSource clock, long limitBytes) {
    this.clock = clock;
    cache =
        Caffeine.newBuilder()
            .maximumWeight(limitBytes)
            .weigher(TreeMetadataCache::estimateBytes)
            .executor(Runnable::run)
            .<CacheKey, CachedEntry>removalListener((cacheKey, _, cause) -> {
              if (cacheKey != null && cause.wasEvicted()) {
                removeFromIndex(cacheKey);
              }
            })
            .build();
  }

  /// Changes the size limit, and evicts what no longer fits.
  public void setLimitBytes(long limitBytes) {
    cache.policy().eviction().orElseThrow().setMaximum(limitBytes);
  }

  private static int estimateBytes(CacheKey cacheKey, CachedEntry value) {
    int bytes = NAME_BYTES + 2 * cacheKey.key().length();
    var entry = value.entry();
    if (entry != null) {
      var info = entry.info();
      if (info != null) {
        bytes += NAME_BYTES;
        for (var values : List.of(info.headers(), info.metadata())) {
          bytes += values.values().stream().mapToInt(text -> NAME_BYTES + text.length()).sum();
        }
      }
      for (var copy : entry.copies()) {
        bytes += COPY_BYTES + 2 * copy.path().length();
      }
    }
    return bytes;
  }

  private void removeFromIndex(CacheKey cacheKey) {
    var treeKeys = keysByTree.get(cacheKey.tree());
    if (treeKeys != null && treeKeys.remove(cacheKey.key()) && treeKeys.isEmpty()) {
      keysByTree.remove(cacheKey.tree());
    }
  }

  /// Returns the sequence number to capture before starting a request whose result will be cached.
  long currentSequence() {
    return sequence;
  }

  /// Evicts a key that was written or deleted and rejects in-flight results for it.
  public void invalidateKey(String tree, String key) {
    var cacheKey = new CacheKey(tree, key);
    evict(cacheKey);
    changeSequences.remove(cacheKey);
    changeSequences.put(cacheKey, ++sequence);
    if (changeSequences.size() > MAX_TRACKED_CHANGES) {
      var oldest = changeSequences.entrySet().iterator();
      minValidSequence = oldest.next().getValue();
      oldest.remove();
    }
  }

  private void evict(CacheKey cacheKey) {
    cache.invalidate(cacheKey);
    removeFromIndex(cacheKey);
  }

  void evictAbsent(Tree tree, String key) {
    evict(new CacheKey(tree.name(), key));
  }

  /// Evicts all keys of a tree whose definition changed and rejects all in-flight results.
  public void evict(String tree) {
    minValidSequence = ++sequence;
    for (var key : List.copyOf(keysByTree.getOrDefault(tree, new TreeSet<>()))) {
      evict(new CacheKey(tree, key));
    }
  }

  /// Caches a lookup result.
  ///
  /// @param startSequence the value of [#currentSequence] when the lookup started
  void update(long startSequence, Tree tree, Entry entry, List<UnreachableOrigin> unreachable) {
    var previous =
        unreachable.isEmpty() ? null : cache.getIfPresent(new CacheKey(tree.name(), entry.key()));
    var merged =
        previous == null ? entry : mergeUnreachableReplicas(entry, previous.entry(), unreachable);
    put(startSequence, tree.name(), entry.key(), new CachedEntry(merged, clock.instant()));
  }

  /// Retains previously cached identical replicas on origins that are now unreachable. If origins
  /// fail one after another, content cached from the first one can then still be found.
  private static Entry mergeUnreachableReplicas(
      Entry current, @Nullable Entry previous, List<UnreachableOrigin> unreachable) {
    var primary = current.copies().getFirst();
    if (previous == null
        || previous.copies().stream()
            .noneMatch(copy -> isVerified(copy) && isSameFile(copy, primary))) {
      return current;
    }
    var copies = new ArrayList<>(current.copies());
    previous.copies().stream()
        .filter(TreeMetadataCache::isVerified)
        .filter(copy ->
            unreachable.stream().anyMatch(origin -> origin.originId().equals(copy.originId())))
        .filter(copy -> current.copies().stream().noneMatch(other -> isSameFile(copy, other)))
        .map(copy ->
            new Copy(
                copy.originId(),
                copy.path(),
                copy.fingerprint(),
                ReplicaRelation.SAME,
                copy.sha256(),
                copy.verified(),
                null))
        .forEach(copies::add);
    return new Entry(
        current.key(),
        current.fingerprint(),
        current.etag(),
        current.originId(),
        current.conflictOf(),
        copies,
        current.info());
  }

  private static boolean isVerified(Copy copy) {
    return copy.relation() == ReplicaRelation.CHOSEN || copy.relation() == ReplicaRelation.SAME;
  }

  private static boolean isSameFile(Copy copy, Copy other) {
    return copy.originId().equals(other.originId())
        && copy.path().equals(other.path())
        && copy.fingerprint().equals(other.fingerprint());
  }

  private void put(long startSequence, String tree, String key, CachedEntry value) {
    var cacheKey = new CacheKey(tree, key);
    if (startSequence >= minValidSequence
        && changeSequences.getOrDefault(cacheKey, 0L) <= startSequence) {
      if (!cache.asMap().containsKey(cacheKey)) {
        keysByTree.computeIfAbsent(tree, _ -> new TreeSet<>(Utf8Order.COMPARATOR)).add(key);
      }
      cache.put(cacheKey, value);
    }
  }

  /// Caches a listing page. If the page is complete, evicts the keys in its range that it lacks.
  ///
  /// @param startSequence the value of [#currentSequence] when the listing started
  void update(long startSequence, Tree tree, ListEntries request, EntryPage page) {
    var scope = ListScope.of(request);
    if (page.complete() && request.max() > 0) {
      var listed = new ArrayList<>(page.commonPrefixes());
      page.entries().forEach(entry -> listed.add(entry.key()));
      listed.sort(Utf8Order.COMPARATOR);
      var remaining = new ArrayDeque<>(listed);
      var next = page.next();
      var absent = new ArrayList<String>();
      forEachRow(
          tree,
          scope,
          (row, _) -> {
            boolean covered = next == null || Utf8Order.isBefore(row, next);
            if (covered && !isListed(remaining, row)) {
              absent.add(row);
            }
            return covered;
          });
      absent.forEach(row -> evictRow(tree, scope, row));
    }
    if (!scope.recursive()) {
      var directory = new CachedEntry(null, clock.instant());
      page.commonPrefixes().forEach(key -> put(startSequence, tree.name(), key, directory));
    }
    page.entries().forEach(entry -> update(startSequence, tree, entry, page.unreachable()));
  }

  /// A directory also counts as listed if a key below it is.
  ///
  /// @param remaining the sorted rows of the page, of which those before `row` are removed
  private static boolean isListed(Deque<String> remaining, String row) {
    while (!remaining.isEmpty() && Utf8Order.isBefore(remaining.element(), row)) {
      remaining.remove();
    }
    var next = remaining.peek();
    return next != null && (next.equals(row) || (row.endsWith("/") && next.startsWith(row)));
  }

  /// Evicts a key, or all keys under a common prefix.
  private void evictRow(Tree tree, ListScope scope, String row) {
    evictAbsent(tree, row);
    if (row.endsWith("/") || row.equals(scope.commonPrefix(row))) {
      var treeKeys = keysByTree.getOrDefault(tree.name(), new TreeSet<>(Utf8Order.COMPARATOR));
      for (var key = treeKeys.ceiling(row);
          key != null && key.startsWith(row);
          key = treeKeys.ceiling(row)) {
        evictAbsent(tree, key);
      }
    }
  }

  private interface Visitor {
    /// @param row a key or common prefix
    /// @param key the first cached key of that row
    /// @return whether to continue
    boolean visit(String row, String key);
  }

  /// Visits the cached keys and common prefixes in listing order.
  private void forEachRow(Tree tree, ListScope scope, Visitor visitor) {
    var treeKeys = keysByTree.get(tree.name());
    if (treeKeys == null) {
      return;
    }
    var after = scope.after();
    var keys =
        (after == null || Utf8Order.isBefore(after, scope.prefix())
                ? treeKeys.tailSet(scope.prefix(), true)
                : treeKeys.tailSet(after, false))
            .iterator();
    while (keys.hasNext()) {
      var key = keys.next();
      if (scope.positionOf(key) != ListScope.Position.WITHIN) {
        return;
      }
      var common = scope.commonPrefix(key);
      // Skip the common prefix that ended the previous page.
      if (!(common != null && common.equals(after))
          && !visitor.visit(common == null ? key : common, key)) {
        return;
      }
      if (common != null) {
        var last = common + LAST_CHARACTER;
        keys = treeKeys.tailSet(Utf8Order.isBefore(last, key) ? key : last, false).iterator();
      }
    }
  }

  /// Returns the replicas that the last lookup or listing of a key has seen.
  List<Copy> findCopies(Tree tree, String key) {
    var cached = cache.getIfPresent(new CacheKey(tree.name(), key));
    return cached == null || cached.entry() == null ? List.of() : cached.entry().copies();
  }

  /// Returns the cached entry, or null on a miss.
  @Nullable FoundEntry find(Tree tree, String key, List<UnreachableOrigin> unreachable) {
    var cached = cache.getIfPresent(new CacheKey(tree.name(), key));
    if (cached == null) {
      return null;
    }
    var entry = cached.entry();
    return entry == null ? null : new FoundEntry(entry, false, unreachable, cached.observedAt());
  }

  /// Returns a listing page built from the cache, or null if no cached key matches.
  @Nullable EntryPage list(Tree tree, ListEntries request, List<UnreachableOrigin> unreachable) {
    var page = new PageBuilder(request.max());
    var scope = ListScope.of(request);
    forEachRow(
        tree,
        scope,
        (row, key) -> {
          // An ordinary read may evict, and so change the keys that are being visited.
          var cached = cache.policy().getIfPresentQuietly(new CacheKey(tree.name(), key));
          boolean isPrefix = scope.commonPrefix(key) != null;
          return cached == null
              || (!isPrefix && cached.entry() == null)
              || page.add(row, isPrefix, cached);
        });
    var asOf = page.asOf;
    return asOf == null
        ? null
        : new EntryPage(
            page.entries, page.prefixes, page.next, false, unreachable, asOf, List.of());
  }

  private static final class PageBuilder {
    private final int max;
    private final List<Entry> entries = new ArrayList<>();
    private final List<String> prefixes = new ArrayList<>();
    private @Nullable String last;
    private @Nullable String next;
    private @Nullable Instant asOf;

    PageBuilder(int max) {
      this.max = max;
    }

    /// Returns false if the page is full.
    boolean add(String row, boolean isPrefix, CachedEntry cached) {
      if (entries.size() + prefixes.size() >= max) {
        next = last;
        return false;
      }
      var entry = cached.entry();
      if (isPrefix || entry == null) {
        prefixes.add(row);
      } else {
        entries.add(entry);
      }
      last = row;
      asOf = asOf == null || cached.observedAt().isBefore(asOf) ? cached.observedAt() : asOf;
      return true;
    }
  }

  /// Returns the replicas that may be served for an entry, verified ones first.
  static List<Copy> readableReplicas(Entry entry) {
    if (entry.copies().stream()
        .limit(1)
        .anyMatch(copy -> copy.relation() == ReplicaRelation.CORRUPT)) {
      // The primary may hold an edit, which the others lack.
      return List.of();
    }
    return entry.copies().stream()
        .filter(copy -> isVerified(copy) || copy.relation() == ReplicaRelation.UNVERIFIED)
        .sorted(Comparator.comparing(copy -> !isVerified(copy)))
        .toList();
  }
}
