package io.kintsugi.federation.lookup;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.contract.TreeContract.Copy;
import io.kintsugi.contract.TreeContract.Entry;
import io.kintsugi.contract.TreeContract.EntryPage;
import io.kintsugi.contract.TreeContract.FoundEntry;
import io.kintsugi.contract.TreeContract.ListEntries;
import io.kintsugi.contract.TreeContract.Silent;
import io.kintsugi.contract.TreeContract.Source;
import io.kintsugi.contract.TreeContract.Tree;
import io.kintsugi.contract.origin.OriginFileReadContract.FileStamp;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Tests caching, invalidation and the memory bound of tree metadata (B7).
class TreeMetadataCacheTest {
  private static final Instant AT = Instant.parse("2026-05-01T00:00:00Z");
  private static final List<Silent> SILENT = List.of(new Silent("nas", "asleep"));
  private static final Tree TREE =
      new Tree("photos", List.of(new Source("nas", "", 1)), "priority", AT, 1);

  private TreeMetadataCache recall = new TreeMetadataCache(InstantSource.fixed(AT), 10_000_000);

  private static Entry entry(String key) {
    var stamp = new FileStamp(3, AT, null);
    var copy = new Copy("nas", key, stamp, Copy.CHOSEN, null, null);
    return new Entry(key, stamp, "e", "nas", null, List.of(copy));
  }

  private static ListEntries asks(
      String prefix, @Nullable String delimiter, @Nullable String after, int max) {
    return new ListEntries("photos", prefix, delimiter, after, max);
  }

  private void learn(String... keys) {
    var page =
        new EntryPage(
            Arrays.stream(keys).map(TreeMetadataCacheTest::entry).toList(),
            List.of(),
            null,
            true,
            List.of());
    recall.learn(recall.now(), TREE, asks("", null, null, 1000), page);
  }

  private List<String> recalled(String prefix, @Nullable String delimiter, int max) {
    var told = new ArrayList<String>();
    String after = null;
    do {
      var page = recall.page(TREE, asks(prefix, delimiter, after, max), SILENT);
      if (page == null) {
        return told;
      }
      assertThat(page.complete()).isFalse();
      assertThat(page.asOf()).isEqualTo(AT);
      var units = new ArrayList<>(page.entries().stream().map(Entry::key).toList());
      units.addAll(page.commonPrefixes());
      units.sort(TreeKeyOrder.INSTANCE);
      assertThat(units).isNotEmpty().hasSizeLessThanOrEqualTo(max);
      told.addAll(units);
      after = page.next();
    } while (after != null);
    return told;
  }

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3, 4})
  @DisplayName("B7: cached listings do not depend on the page size")
  void pagesAreAsTheyWere(long seed) {
    var random = new Random(seed);
    var all = new TreeSet<>(TreeKeyOrder.INSTANCE);
    for (int i = 0; i < 60; i++) {
      all.add("dir" + random.nextInt(4) + (random.nextBoolean() ? "/" : "-") + random.nextInt(30));
    }
    learn(all.toArray(String[]::new));
    for (var prefix : List.of("", "dir1", "dir1/", "dir2/1", "nothing")) {
      for (var delimiter : Arrays.asList(null, "/", "-")) {
        var expected = new TreeSet<>(TreeKeyOrder.INSTANCE);
        for (var key : all) {
          if (key.startsWith(prefix)) {
            int at = delimiter == null ? -1 : key.indexOf(delimiter, prefix.length());
            expected.add(at < 0 ? key : key.substring(0, at + 1));
          }
        }
        int max = 1 + random.nextInt(7);
        assertThat(recalled(prefix, delimiter, max))
            .as("prefix=%s delimiter=%s max=%d", prefix, delimiter, max)
            .containsExactlyElementsOf(expected);
      }
    }
  }

  @Test
  @DisplayName("B7: common prefixes are cached")
  void foldersAreRemembered() {
    var page = new EntryPage(List.of(entry("a")), List.of("2025/", "2026/"), null, true, List.of());
    recall.learn(recall.now(), TREE, asks("", "/", null, 1000), page);
    assertThat(recalled("", "/", 10)).containsExactly("2025/", "2026/", "a");
    assertThat(recalled("", null, 10)).containsExactly("a");
    assertThat(recall.page(TREE, asks("2026/", "/", null, 10), SILENT)).isNull();
  }

  @Test
  @DisplayName("B7: stale results do not restore an invalidated key")
  void whatChangedDoesNotComeBack() {
    learn("a", "b", "c");
    long asked = recall.now();
    recall.changes("photos", "b");
    assertThat(recalled("", null, 10)).containsExactly("a", "c");
    assertThat(recall.find(TREE, "b", SILENT)).isNull();
    // The result of a request that started before the invalidation.
    recall.learn(asked, TREE, entry("b"), List.of());
    assertThat(recall.find(TREE, "b", SILENT)).isNull();
    recall.learn(recall.now(), TREE, entry("b"), List.of());
    assertThat(recall.find(TREE, "b", SILENT))
        .isEqualTo(new FoundEntry(entry("b"), false, SILENT, AT));
  }

  @Test
  void whatEverybodyMissesIsForgotten() {
    learn("a", "dir/1", "dir/2", "z");
    recall.learn(
        recall.now(),
        TREE,
        asks("", "/", null, 1000),
        new EntryPage(List.of(entry("a")), List.of(), null, true, List.of()));
    assertThat(recalled("", null, 10)).containsExactly("a");
    learn("a", "b", "c");
    // Neither a truncated nor an incomplete page proves that other keys are absent.
    recall.learn(
        recall.now(),
        TREE,
        asks("", null, null, 1),
        new EntryPage(List.of(entry("a")), List.of(), "a", true, List.of()));
    recall.learn(
        recall.now(),
        TREE,
        asks("", null, null, 10),
        new EntryPage(List.of(entry("a")), List.of(), null, false, SILENT));
    assertThat(recalled("", null, 10)).containsExactly("a", "b", "c");
    long asked = recall.now();
    recall.forget("photos");
    recall.learn(asked, TREE, entry("of its former sources"), List.of());
    assertThat(recall.page(TREE, asks("", null, null, 10), SILENT)).isNull();
  }

  private void learn(ListEntries request, @Nullable String next, String... keys) {
    var entries = Arrays.stream(keys).map(TreeMetadataCacheTest::entry).toList();
    recall.learn(
        recall.now(), TREE, request, new EntryPage(entries, List.of(), next, true, List.of()));
  }

  @Test
  void aPageTellsNothingOfWhatComesBehindIt() {
    learn("b", "dir/1", "dir/2", "dir/3");
    learn(asks("", null, null, 1), "a", "a");
    assertThat(recalled("", null, 10)).containsExactly("a", "b", "dir/1", "dir/2", "dir/3");
    var above = new EntryPage(List.of(), List.of("dir/", "old/"), null, true, List.of());
    recall.learn(recall.now(), TREE, asks("", "/", "b", 10), above);
    learn(asks("", null, "b", 1), "dir/1", "dir/1");
    assertThat(recalled("", null, 10)).containsExactly("a", "b", "dir/1", "dir/2", "dir/3");
    assertThat(recalled("", "/", 10)).containsExactly("a", "b", "dir/", "old/");
    learn(asks("", null, "dir/1", 10), null, "dir/3");
    assertThat(recalled("", "/", 10)).containsExactly("a", "b", "dir/");
    assertThat(recalled("dir/", "/", 10)).containsExactly("dir/1", "dir/3");
  }

  /// U+1F3FF ends in the highest low surrogate.
  @Test
  void anyCharacterMayBeADelimiter() {
    var odd = Character.toString(0x1F3FF);
    learn("a" + odd + "1", "a" + odd + "2", "b");
    assertThat(recalled("", odd, 1)).containsExactly("a" + odd, "b");
    learn("a\uFFFF1", "a\uFFFF2", "b");
    assertThat(recalled("", "\uFFFF", 1)).containsExactly("a\uFFFF", "b");
  }

  private static Copy copy(String origin, String relation) {
    return new Copy(origin, "k", new FileStamp(3, AT, null), relation, null, null);
  }

  @Test
  @DisplayName("B7: replicas on unreachable origins stay cached")
  void copiesOfTheSilentAreKept() {
    var stamp = new FileStamp(3, AT, null);
    var both = List.of(copy("nas", Copy.CHOSEN), copy("box", Copy.SAME), copy("usb", Copy.DIFFERS));
    recall.learn(recall.now(), TREE, new Entry("k", stamp, "e", "nas", null, both), List.of());
    var left = new Entry("k", stamp, "e", "box", null, List.of(copy("box", Copy.CHOSEN)));
    recall.learn(recall.now(), TREE, left, SILENT);
    var found = recall.find(TREE, "k", SILENT);
    assertThat(found).isNotNull();
    assertThat(found.entry().copies())
        .containsExactly(copy("box", Copy.CHOSEN), copy("nas", Copy.SAME));
    recall.learn(recall.now(), TREE, left, List.of());
    assertThat(recall.find(TREE, "k", SILENT)).isEqualTo(new FoundEntry(left, false, SILENT, AT));
  }

  private static long usedHeap() {
    System.gc();
    return Runtime.getRuntime().totalMemory() - Runtime.getRuntime().freeMemory();
  }

  /// Entries share no objects, as after deserialization.
  private void learnPage(int from) {
    var entries = new ArrayList<Entry>();
    for (int i = from; i < from + 1000; i++) {
      var key = "photos/%d/%07d.jpg".formatted(i / 500, i);
      var copies = new ArrayList<Copy>();
      for (var origin : List.of("nas", "box")) {
        var stamp = new FileStamp(i, AT.plusSeconds(i), "tag" + i);
        var path = "pictures/" + key;
        copies.add(new Copy(origin, path, stamp, Copy.SAME, "%064d".formatted(i), AT.plusNanos(i)));
      }
      var lead = copies.getFirst().stamp();
      entries.add(new Entry(key, lead, "%040d".formatted(i), "nas", null, copies));
    }
    var page = new EntryPage(entries, List.of(), "photos/" + (from + 999), true, List.of());
    recall.learn(recall.now(), TREE, asks("", null, "photos/" + from, 1000), page);
  }

  @Test
  @DisplayName("B7, B11: heap use stays within metadata_cache_mb")
  void itTakesNoMoreMemoryThanItMay() {
    long limit = 20_000_000;
    recall = new TreeMetadataCache(InstantSource.fixed(AT), limit);
    for (int i = 0; i < 60; i++) {
      learnPage(1000 * i);
    }
    assertThat(recalled("photos/", "/", 1000)).isNotEmpty();
    // Measure back to back to limit noise from other threads.
    long with = usedHeap();
    recall = new TreeMetadataCache(InstantSource.fixed(AT), limit);
    assertThat(with - usedHeap()).isBetween(limit / 3, limit * 11 / 10);
  }

  @Test
  @DisplayName("B7, B11: entries beyond metadata_cache_mb are evicted")
  void itKeepsToItsRoom() {
    recall = new TreeMetadataCache(InstantSource.fixed(AT), 50_000);
    var keys = new ArrayList<String>();
    for (int i = 0; i < 1000; i++) {
      keys.add("%04d".formatted(i));
    }
    learn(keys.toArray(String[]::new));
    assertThat(recalled("", null, 1000)).isNotEmpty().hasSizeLessThan(100);
    recall = new TreeMetadataCache(InstantSource.fixed(AT), 0);
    learn("a");
    assertThat(recalled("", null, 10)).isEmpty();
  }
}
