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

/// What was last seen of trees, for the time when nobody can tell how they are. It takes a bounded
/// part of memory; what was not asked for longest goes first. What is written or deleted here is
/// forgotten before that begins, so that nothing comes back to life.
public final class TreeMetadataCache {
  /// Questions under way that began before so many changes teach nothing.
  private static final int CHANGES_MAX = 10_000;

  /// Nothing that begins like a text comes behind this text with it at its end.
  private static final String LAST_CHARACTER = Character.toString(Character.MAX_CODE_POINT);

  private static final int NAME_BYTES = 200;
  private static final int COPY_BYTES = 400;

  private record Name(String tree, String key) {}

  /// @param entry null: the key ends in `/`, and something was below it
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

  /// To be taken before a question is asked whose answer is to be learned.
  long now() {
    return changes;
  }

  /// A key is about to change, or just has.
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

  /// Every origin said that it is not there.
  void isGone(Tree tree, String key) {
    forget(new Name(tree.name(), key));
  }

  /// A tree was made, changed or given up.
  public void forget(String tree) {
    forgottenChange = ++changes;
    for (var key : List.copyOf(keys.getOrDefault(tree, new TreeSet<>()))) {
      forget(new Name(tree, key));
    }
  }

  /// @param asked what [#now] was then
  /// @param silent whose copies are not among those of the entry
  void learn(long asked, Tree tree, Entry entry, List<Silent> silent) {
    var before = silent.isEmpty() ? null : known.getIfPresent(new Name(tree.name(), entry.key()));
    var whole = before == null ? entry : with(entry, before.entry(), silent);
    put(asked, tree.name(), entry.key(), new Known(whole, clock.instant()));
  }

  /// With the copies on origins that did not tell now, as far as they had the same content: where
  /// one origin falls silent after the other, what was read from the first is still of use.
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

  /// What is not on a page where it would be is gone, if everybody told.
  ///
  /// @param asked what [#now] was then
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

  /// A folder is told of by what is below it, too.
  private static boolean isTold(NavigableSet<String> told, String unit) {
    var next = told.ceiling(unit);
    return next != null && (next.equals(unit) || (unit.endsWith("/") && next.startsWith(unit)));
  }

  /// A key, or all that a common prefix stands for.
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
    /// @param unit a key, or what stands for many
    /// @param key the first of these
    /// @return whether the next one is wanted
    boolean meets(String unit, String key);
  }

  /// What would stand on the pages of a listing, one after the other.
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
      // What a common prefix stands for was told by it on the page before.
      if (!(common != null && common.equals(after))
          && !visitor.meets(common == null ? key : common, key)) {
        return;
      }
      var last = common == null ? key : common + LAST_CHARACTER;
      key = all.higher(TreeKeyOrder.isBefore(last, key) ? key : last);
    }
  }

  /// A key as it was last seen; null: it was not, or that was forgotten.
  ///
  /// @param silent why nobody can tell how it is now
  @Nullable FoundEntry find(Tree tree, String key, List<Silent> silent) {
    var found = known.getIfPresent(new Name(tree.name(), key));
    if (found == null) {
      return null;
    }
    var entry = found.entry();
    return entry == null ? null : new FoundEntry(entry, false, silent, found.at());
  }

  /// What was last seen of a part of a tree; null: nothing is known.
  ///
  /// @param silent why nobody can tell how it is now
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

  /// One that fills.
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

    /// Whether there was room.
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

  /// Copies whose bytes may be given out for this key, the surest first.
  static List<Copy> readable(Entry entry) {
    return entry.copies().stream()
        .filter(copy -> isSure(copy) || copy.relation().equals(Copy.UNVERIFIED))
        .sorted(Comparator.comparing(copy -> !isSure(copy)))
        .toList();
  }
}
