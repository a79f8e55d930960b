package io.kintsugi.federation.lookup;

import com.github.benmanes.caffeine.cache.Cache;
import com.github.benmanes.caffeine.cache.Caffeine;
import io.kintsugi.contract.TreeContract.Copy;
import io.kintsugi.contract.TreeContract.Entry;
import io.kintsugi.contract.TreeContract.EntryPage;
import io.kintsugi.contract.TreeContract.FoundEntry;
import io.kintsugi.contract.TreeContract.ListEntries;
import io.kintsugi.contract.TreeContract.Silent;
import io.kintsugi.contract.TreeContract.Tree;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/// Size-bounded cache of lookup and listing results, used only when the origins of a tree cannot be
/// reached.
///
/// Every invalidation advances a sequence number. Results of requests that started before a key was
/// invalidated are discarded, so a slow lookup cannot resurrect a deleted or overwritten file.
public final class TreeMetadataCache {
  /// The results of a request that overlaps more invalidations than this are not cached.
  private static final int CHANGES_MAX = 10_000;

  /// Appended to a prefix to skip the keys that start with it.
  private static final String LAST_CHARACTER = Character.toString(Character.MAX_CODE_POINT);

  private static final int NAME_BYTES = 200;
  private static final int COPY_BYTES = 400;

  private record Name(String tree, String key) {}

  /// @param entry null for a non-empty directory, whose key ends in `/`
  private record Known(@Nullable Entry entry, Instant at) {}

  private final InstantSource clock;
  private final Cache<Name, Known> known;
  private final Map<String, NavigableSet<String>> keys = new HashMap<>();
  private final Map<Name, Long> changed = new LinkedHashMap<>();
  private long changes;
  private long forgottenChange;

  public TreeMetadataCache(InstantSource clock, long limitBytes) {
    this.clock = clock;
    known =
        Caffeine.newBuilder()
            .maximumWeight(limitBytes)
            .weigher(TreeMetadataCache::bytes)
            .executor(Runnable::run)
            .<Name, Known>removalListener((name, _, cause) -> {
              if (name != null && cause.wasEvicted()) {
                unlist(name);
              }
            })
            .build();
  }

  private static int bytes(Name name, Known what) {
    int bytes = NAME_BYTES + 2 * name.key().length();
    var entry = what.entry();
    if (entry != null) {
      for (var copy : entry.copies()) {
        bytes += COPY_BYTES + 2 * copy.path().length();
      }
    }
    return bytes;
  }

  private void unlist(Name name) {
    var of = keys.get(name.tree());
    if (of != null && of.remove(name.key()) && of.isEmpty()) {
      keys.remove(name.tree());
    }
  }

  /// Returns the sequence number to capture before starting a request whose result will be cached.
  long now() {
    return changes;
  }

  /// Evicts a key that was written or deleted and rejects in-flight results for it.
  public void changes(String tree, String key) {
    var name = new Name(tree, key);
    forget(name);
    changed.remove(name);
    changed.put(name, ++changes);
    if (changed.size() > CHANGES_MAX) {
      var oldest = changed.entrySet().iterator();
      forgottenChange = oldest.next().getValue();
      oldest.remove();
    }
  }

  private void forget(Name name) {
    known.invalidate(name);
    unlist(name);
  }

  void isGone(Tree tree, String key) {
    forget(new Name(tree.name(), key));
  }

  /// Evicts all keys of a tree whose definition changed and rejects all in-flight results.
  public void forget(String tree) {
    forgottenChange = ++changes;
    for (var key : List.copyOf(keys.getOrDefault(tree, new TreeSet<>()))) {
      forget(new Name(tree, key));
    }
  }

  /// Caches a lookup result.
  ///
  /// @param startSequence the value of [#currentSequence] when the lookup started
  void learn(long asked, Tree tree, Entry entry, List<Silent> silent) {
    var before = silent.isEmpty() ? null : known.getIfPresent(new Name(tree.name(), entry.key()));
    var whole = before == null ? entry : with(entry, before.entry(), silent);
    put(asked, tree.name(), entry.key(), new Known(whole, clock.instant()));
  }

  /// Retains previously cached identical replicas on origins that are now unreachable. If origins
  /// fail one after another, content cached from the first one can then still be found.
  private static Entry with(Entry now, @Nullable Entry before, List<Silent> silent) {
    var lead = now.copies().getFirst();
    if (before == null
        || before.copies().stream().noneMatch(copy -> isSure(copy) && isAt(copy, lead))) {
      return now;
    }
    var copies = new ArrayList<>(now.copies());
    before.copies().stream()
        .filter(TreeMetadataCache::isSure)
        .filter(copy -> silent.stream().anyMatch(one -> one.originId().equals(copy.originId())))
        .filter(copy -> now.copies().stream().noneMatch(other -> isAt(copy, other)))
        .map(copy ->
            new Copy(
                copy.originId(),
                copy.path(),
                copy.stamp(),
                Copy.SAME,
                copy.sha256(),
                copy.verified()))
        .forEach(copies::add);
    return new Entry(now.key(), now.stamp(), now.etag(), now.originId(), now.conflictOf(), copies);
  }

  private static boolean isSure(Copy copy) {
    return copy.relation().equals(Copy.CHOSEN) || copy.relation().equals(Copy.SAME);
  }

  private static boolean isAt(Copy one, Copy other) {
    return one.originId().equals(other.originId())
        && one.path().equals(other.path())
        && one.stamp().equals(other.stamp());
  }

  private void put(long asked, String tree, String key, Known what) {
    var name = new Name(tree, key);
    if (asked >= forgottenChange && changed.getOrDefault(name, 0L) <= asked) {
      keys.computeIfAbsent(tree, _ -> new TreeSet<>(TreeKeyOrder.INSTANCE)).add(key);
      known.put(name, what);
    }
  }

  /// Caches a listing page. If the page is complete, evicts the keys in its range that it lacks.
  ///
  /// @param startSequence the value of [#currentSequence] when the listing started
  void learn(long asked, Tree tree, ListEntries request, EntryPage page) {
    var scope = ListScope.of(request);
    if (page.complete() && request.max() > 0) {
      var told = new TreeSet<>(TreeKeyOrder.INSTANCE);
      told.addAll(page.commonPrefixes());
      page.entries().forEach(entry -> told.add(entry.key()));
      var next = page.next();
      var gone = new ArrayList<String>();
      each(
          tree,
          scope,
          (unit, _) -> {
            boolean covered = next == null || TreeKeyOrder.isBefore(unit, next);
            if (covered && !isTold(told, unit)) {
              gone.add(unit);
            }
            return covered;
          });
      gone.forEach(unit -> forgetAll(tree, scope, unit));
    }
    if (!scope.deep()) {
      var directory = new Known(null, clock.instant());
      page.commonPrefixes().forEach(key -> put(asked, tree.name(), key, directory));
    }
    page.entries().forEach(entry -> learn(asked, tree, entry, page.silent()));
  }

  /// A directory also counts as listed if a key below it is.
  private static boolean isTold(NavigableSet<String> told, String unit) {
    var next = told.ceiling(unit);
    return next != null && (next.equals(unit) || (unit.endsWith("/") && next.startsWith(unit)));
  }

  /// Evicts a key, or all keys under a common prefix.
  private void forgetAll(Tree tree, ListScope scope, String unit) {
    isGone(tree, unit);
    if (unit.endsWith("/") || unit.equals(scope.commonPrefix(unit))) {
      var all = keys.getOrDefault(tree.name(), new TreeSet<>(TreeKeyOrder.INSTANCE));
      for (var key = all.ceiling(unit);
          key != null && key.startsWith(unit);
          key = all.ceiling(unit)) {
        isGone(tree, key);
      }
    }
  }

  private interface Visitor {
    /// @param row a key or common prefix
    /// @param key the first cached key of that row
    /// @return whether to continue
    boolean meets(String unit, String key);
  }

  /// Visits the cached keys and common prefixes in listing order.
  private void each(Tree tree, ListScope scope, Visitor visitor) {
    var all = keys.get(tree.name());
    if (all == null) {
      return;
    }
    var after = scope.after();
    var key =
        after == null || TreeKeyOrder.isBefore(after, scope.prefix())
            ? all.ceiling(scope.prefix())
            : all.higher(after);
    while (key != null && scope.side(key) == ListScope.Side.WITHIN) {
      var common = scope.commonPrefix(key);
      // Skip the common prefix that ended the previous page.
      if (!(common != null && common.equals(after))
          && !visitor.meets(common == null ? key : common, key)) {
        return;
      }
      var last = common == null ? key : common + LAST_CHARACTER;
      key = all.higher(TreeKeyOrder.isBefore(last, key) ? key : last);
    }
  }

  /// Returns the cached entry, or null on a miss.
  @Nullable FoundEntry find(Tree tree, String key, List<Silent> silent) {
    var found = known.getIfPresent(new Name(tree.name(), key));
    if (found == null) {
      return null;
    }
    var entry = found.entry();
    return entry == null ? null : new FoundEntry(entry, false, silent, found.at());
  }

  /// Returns a listing page built from the cache, or null if no cached key matches.
  @Nullable EntryPage page(Tree tree, ListEntries request, List<Silent> silent) {
    var page = new Page(request.max());
    var scope = ListScope.of(request);
    each(
        tree,
        scope,
        (unit, key) -> {
          var found = known.getIfPresent(new Name(tree.name(), key));
          boolean many = scope.commonPrefix(key) != null;
          return found == null || (!many && found.entry() == null) || page.add(unit, many, found);
        });
    var asOf = page.asOf;
    return asOf == null
        ? null
        : new EntryPage(page.entries, page.prefixes, page.next, false, silent, asOf);
  }

  private static final class Page {
    private final int max;
    private final List<Entry> entries = new ArrayList<>();
    private final List<String> prefixes = new ArrayList<>();
    private @Nullable String last;
    private @Nullable String next;
    private @Nullable Instant asOf;

    Page(int max) {
      this.max = max;
    }

    /// Returns false if the page is full.
    boolean add(String unit, boolean many, Known found) {
      if (entries.size() + prefixes.size() >= max) {
        next = last;
        return false;
      }
      var entry = found.entry();
      if (many || entry == null) {
        prefixes.add(unit);
      } else {
        entries.add(entry);
      }
      last = unit;
      asOf = asOf == null || found.at().isBefore(asOf) ? found.at() : asOf;
      return true;
    }
  }

  /// Returns the replicas that may be served for an entry, verified ones first.
  static List<Copy> readable(Entry entry) {
    return entry.copies().stream()
        .filter(copy -> isSure(copy) || copy.relation().equals(Copy.UNVERIFIED))
        .sorted(Comparator.comparing(copy -> !isSure(copy)))
        .toList();
  }
}
