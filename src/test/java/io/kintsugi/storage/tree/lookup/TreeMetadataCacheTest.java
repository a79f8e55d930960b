package io.kintsugi.storage.tree.lookup;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.key.Utf8Order;
import io.kintsugi.contract.origin.OriginFileReadContract.Fingerprint;
import io.kintsugi.contract.tree.TreeContract.ConflictPolicy;
import io.kintsugi.contract.tree.TreeContract.Copy;
import io.kintsugi.contract.tree.TreeContract.Entry;
import io.kintsugi.contract.tree.TreeContract.EntryPage;
import io.kintsugi.contract.tree.TreeContract.FoundEntry;
import io.kintsugi.contract.tree.TreeContract.ListEntries;
import io.kintsugi.contract.tree.TreeContract.ReplicaRelation;
import io.kintsugi.contract.tree.TreeContract.Source;
import io.kintsugi.contract.tree.TreeContract.Tree;
import io.kintsugi.contract.tree.TreeContract.UnreachableOrigin;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests caching, invalidation and the memory bound of tree metadata (B7).
class TreeMetadataCacheTest {
  private static final Instant AT = Instant.parse("2026-05-01T00:00:00Z");
  private static final List<UnreachableOrigin> UNREACHABLE =
      List.of(new UnreachableOrigin("nas", "asleep"));
  private static final Tree TREE =
      new Tree(
          "photos",
          List.of(new Source("nas", "", 1)),
          ConflictPolicy.PRIORITY,
          AT,
          1,
          false,
          1,
          null,
          false,
          List.of());

  private TreeMetadataCache cache = new TreeMetadataCache(InstantSource.fixed(AT), 10_000_000);

  private static Entry entry(String key) {
    var fingerprint = new Fingerprint(3, AT, null);
    var copy = new Copy("nas", key, fingerprint, ReplicaRelation.CHOSEN, null, null, null);
    return new Entry(key, fingerprint, "e", "nas", null, List.of(copy), null);
  }

  private static ListEntries listRequest(
      String prefix, @Nullable String delimiter, @Nullable String after, int max) {
    return new ListEntries("photos", prefix, delimiter, after, max);
  }

  private void cacheListing(String... keys) {
    var page =
        new EntryPage(
            Arrays.stream(keys).map(TreeMetadataCacheTest::entry).toList(),
            List.of(),
            null,
            true,
            List.of(),
            null,
            List.of());
    cache.update(cache.currentSequence(), TREE, listRequest("", null, null, 1000), page);
  }

  private List<String> listCached(String prefix, @Nullable String delimiter, int max) {
    var result = new ArrayList<String>();
    String after = null;
    do {
      var page = cache.list(TREE, listRequest(prefix, delimiter, after, max), UNREACHABLE);
      if (page == null) {
        return result;
      }
      assertThat(page.complete()).isFalse();
      assertThat(page.asOf()).isEqualTo(AT);
      var rows = new ArrayList<>(page.entries().stream().map(Entry::key).toList());
      rows.addAll(page.commonPrefixes());
      rows.sort(Utf8Order.COMPARATOR);
      assertThat(rows).isNotEmpty().hasSizeLessThanOrEqualTo(max);
      result.addAll(rows);
      after = page.next();
    } while (after != null);
    return result;
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3, 4})
  @DisplayName("B7: cached listings do not depend on the page size")
  void listingIsIndependentOfPageSize(long seed) {
    var random = new Random(seed);
    var all = new TreeSet<>(Utf8Order.COMPARATOR);
    for (int i = 0; i < 60; i++) {
      all.add("dir" + random.nextInt(4) + (random.nextBoolean() ? "/" : "-") + random.nextInt(30));
    }
    cacheListing(all.toArray(String[]::new));
    for (var prefix : List.of("", "dir1", "dir1/", "dir2/1", "nothing")) {
      for (var delimiter : Arrays.asList(null, "/", "-")) {
        var expected = new TreeSet<>(Utf8Order.COMPARATOR);
        for (var key : all) {
          if (key.startsWith(prefix)) {
            int at = delimiter == null ? -1 : key.indexOf(delimiter, prefix.length());
            expected.add(at < 0 ? key : key.substring(0, at + 1));
          }
        }
        int max = 1 + random.nextInt(7);
        assertThat(listCached(prefix, delimiter, max))
            .as("prefix=%s delimiter=%s max=%d", prefix, delimiter, max)
            .containsExactlyElementsOf(expected);
      }
    }
  }

  @Test
  @DisplayName("B7: common prefixes are cached")
  void cachesCommonPrefixes() {
    var page =
        new EntryPage(
            List.of(entry("a")), List.of("2025/", "2026/"), null, true, List.of(), null, List.of());
    cache.update(cache.currentSequence(), TREE, listRequest("", "/", null, 1000), page);
    assertThat(listCached("", "/", 10)).containsExactly("2025/", "2026/", "a");
    assertThat(listCached("", null, 10)).containsExactly("a");
    assertThat(cache.list(TREE, listRequest("2026/", "/", null, 10), UNREACHABLE)).isNull();
  }

  @Test
  @DisplayName("B7: stale results do not restore an invalidated key")
  void staleResultDoesNotRestoreInvalidatedKey() {
    cacheListing("a", "b", "c");
    long startSequence = cache.currentSequence();
    cache.invalidateKey("photos", "b");
    assertThat(listCached("", null, 10)).containsExactly("a", "c");
    assertThat(cache.find(TREE, "b", UNREACHABLE)).isNull();
    // The result of a request that started before the invalidation.
    cache.update(startSequence, TREE, entry("b"), List.of());
    assertThat(cache.find(TREE, "b", UNREACHABLE)).isNull();
    cache.update(cache.currentSequence(), TREE, entry("b"), List.of());
    assertThat(cache.find(TREE, "b", UNREACHABLE))
        .isEqualTo(new FoundEntry(entry("b"), false, UNREACHABLE, AT));
  }

  @Test
  void completeListingEvictsAbsentKeys() {
    cacheListing("a", "dir/1", "dir/2", "z");
    cache.update(
        cache.currentSequence(),
        TREE,
        listRequest("", "/", null, 1000),
        new EntryPage(List.of(entry("a")), List.of(), null, true, List.of(), null, List.of()));
    assertThat(listCached("", null, 10)).containsExactly("a");
    cacheListing("a", "b", "c");
    // Neither a truncated nor an incomplete page proves that other keys are absent.
    cache.update(
        cache.currentSequence(),
        TREE,
        listRequest("", null, null, 1),
        new EntryPage(List.of(entry("a")), List.of(), "a", true, List.of(), null, List.of()));
    cache.update(
        cache.currentSequence(),
        TREE,
        listRequest("", null, null, 10),
        new EntryPage(List.of(entry("a")), List.of(), null, false, UNREACHABLE, null, List.of()));
    assertThat(listCached("", null, 10)).containsExactly("a", "b", "c");
    long startSequence = cache.currentSequence();
    cache.evict("photos");
    cache.update(startSequence, TREE, entry("of its former sources"), List.of());
    assertThat(cache.list(TREE, listRequest("", null, null, 10), UNREACHABLE)).isNull();
  }

  private void cacheListing(ListEntries request, @Nullable String next, String... keys) {
    var entries = Arrays.stream(keys).map(TreeMetadataCacheTest::entry).toList();
    cache.update(
        cache.currentSequence(),
        TREE,
        request,
        new EntryPage(entries, List.of(), next, true, List.of(), null, List.of()));
  }

  @Test
  void pageDoesNotEvictKeysOutsideItsRange() {
    cacheListing("b", "dir/1", "dir/2", "dir/3");
    cacheListing(listRequest("", null, null, 1), "a", "a");
    assertThat(listCached("", null, 10)).containsExactly("a", "b", "dir/1", "dir/2", "dir/3");
    var above =
        new EntryPage(List.of(), List.of("dir/", "old/"), null, true, List.of(), null, List.of());
    cache.update(cache.currentSequence(), TREE, listRequest("", "/", "b", 10), above);
    cacheListing(listRequest("", null, "b", 1), "dir/1", "dir/1");
    assertThat(listCached("", null, 10)).containsExactly("a", "b", "dir/1", "dir/2", "dir/3");
    assertThat(listCached("", "/", 10)).containsExactly("a", "b", "dir/", "old/");
    cacheListing(listRequest("", null, "dir/1", 10), null, "dir/3");
    assertThat(listCached("", "/", 10)).containsExactly("a", "b", "dir/");
    assertThat(listCached("dir/", "/", 10)).containsExactly("dir/1", "dir/3");
  }

  /// U+1F3FF ends in the highest low surrogate.
  @Test
  void supportsAnyDelimiter() {
    var delimiter = Character.toString(0x1F3FF);
    cacheListing("a" + delimiter + "1", "a" + delimiter + "2", "b");
    assertThat(listCached("", delimiter, 1)).containsExactly("a" + delimiter, "b");
    cacheListing("a\uFFFF1", "a\uFFFF2", "b");
    assertThat(listCached("", "\uFFFF", 1)).containsExactly("a\uFFFF", "b");
  }

  private static Copy copy(String origin, ReplicaRelation relation) {
    return new Copy(origin, "k", new Fingerprint(3, AT, null), relation, null, null, null);
  }

  @Test
  @DisplayName("B7: replicas on unreachable origins stay cached")
  void retainsReplicasOnUnreachableOrigins() {
    var fingerprint = new Fingerprint(3, AT, null);
    var both =
        List.of(
            copy("nas", ReplicaRelation.CHOSEN),
            copy("box", ReplicaRelation.SAME),
            copy("usb", ReplicaRelation.DIFFERS));
    cache.update(
        cache.currentSequence(),
        TREE,
        new Entry("k", fingerprint, "e", "nas", null, both, null),
        List.of());
    var left =
        new Entry(
            "k", fingerprint, "e", "box", null, List.of(copy("box", ReplicaRelation.CHOSEN)), null);
    cache.update(cache.currentSequence(), TREE, left, UNREACHABLE);
    var found = cache.find(TREE, "k", UNREACHABLE);
    assertThat(found).isNotNull();
    assertThat(found.entry().copies())
        .containsExactly(copy("box", ReplicaRelation.CHOSEN), copy("nas", ReplicaRelation.SAME));
    cache.update(cache.currentSequence(), TREE, left, List.of());
    assertThat(cache.find(TREE, "k", UNREACHABLE))
        .isEqualTo(new FoundEntry(left, false, UNREACHABLE, AT));
  }

  private static long usedHeap() {
    System.gc();
    return Runtime.getRuntime().totalMemory() - Runtime.getRuntime().freeMemory();
  }

  /// Entries share no objects, as after deserialization.
  private void cacheLargePage(int from) {
    var entries = new ArrayList<Entry>();
    for (int i = from; i < from + 1000; i++) {
      var key = "photos/%d/%07d.jpg".formatted(i / 500, i);
      var copies = new ArrayList<Copy>();
      for (var origin : List.of("nas", "box")) {
        var fingerprint = new Fingerprint(i, AT.plusSeconds(i), "tag" + i);
        var path = "pictures/" + key;
        copies.add(
            new Copy(
                origin,
                path,
                fingerprint,
                ReplicaRelation.SAME,
                "%064d".formatted(i),
                AT.plusNanos(i),
                null));
      }
      var primary = copies.getFirst().fingerprint();
      entries.add(new Entry(key, primary, "%040d".formatted(i), "nas", null, copies, null));
    }
    var page =
        new EntryPage(
            entries, List.of(), "photos/" + (from + 999), true, List.of(), null, List.of());
    cache.update(
        cache.currentSequence(), TREE, listRequest("", null, "photos/" + from, 1000), page);
  }

  @Test
  @DisplayName("B7, B11: heap use stays within metadata_cache_mb")
  @Tag("slow")
  void heapUseStaysWithinLimit() {
    long limit = 20_000_000;
    cache = new TreeMetadataCache(InstantSource.fixed(AT), limit);
    for (int i = 0; i < 60; i++) {
      cacheLargePage(1000 * i);
    }
    assertThat(listCached("photos/", "/", 1000)).isNotEmpty();
    // Measure back to back to limit noise from other threads.
    long heapWithCache = usedHeap();
    cache = new TreeMetadataCache(InstantSource.fixed(AT), limit);
    assertThat(heapWithCache - usedHeap()).isBetween(limit / 3, limit * 11 / 10);
  }

  @Test
  @DisplayName("B7, B11: entries beyond metadata_cache_mb are evicted")
  void evictsWhenFull() {
    cache = new TreeMetadataCache(InstantSource.fixed(AT), 50_000);
    var keys = new ArrayList<String>();
    for (int i = 0; i < 1000; i++) {
      keys.add("%04d".formatted(i));
    }
    cacheListing(keys.toArray(String[]::new));
    assertThat(listCached("", null, 1000)).isNotEmpty().hasSizeLessThan(100);
    cache.setLimitBytes(0);
    assertThat(listCached("", null, 1000)).isEmpty();
    cache = new TreeMetadataCache(InstantSource.fixed(AT), 0);
    cacheListing("a");
    assertThat(listCached("", null, 10)).isEmpty();
  }
}
