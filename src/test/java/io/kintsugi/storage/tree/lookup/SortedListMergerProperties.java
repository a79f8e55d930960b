package io.kintsugi.storage.tree.lookup;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.common.key.Utf8Order;
import io.kintsugi.contract.origin.OriginFileReadContract.Fingerprint;
import io.kintsugi.contract.tree.TreeContract.Source;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeSet;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/// Compares the merge of random listings with a reference model (B2).
class SortedListMergerProperties {
  private static final Fingerprint FINGERPRINT = new Fingerprint(1, Instant.EPOCH, null);
  private static final String[] PIECES = {"a", "b", "/", "-", " ", "é", "\uFF5E", "😀", ".", "0"};

  @ParameterizedTest
  @ValueSource(longs = {1, 2, 3, 4, 5, 6, 7, 8, 9, 10})
  @DisplayName("B2: the merge yields each key once, in UTF-8 order, with all its sources")
  void mergeEqualsSortedUnion(long seed) {
    var random = new Random(seed);
    var listings = new ArrayList<List<String>>();
    var sources = new ArrayList<Source>();
    for (int i = 0; i < 1 + random.nextInt(6); i++) {
      sources.add(new Source("o" + i, "", i));
      listings.add(keys(random));
    }
    assertThat(merged(sources, listings, random)).isEqualTo(model(listings));
  }

  private static List<String> keys(Random random) {
    var keys = new TreeSet<>(Utf8Order.COMPARATOR);
    for (int i = random.nextInt(60); i > 0; i--) {
      var key = new StringBuilder();
      for (int j = 1 + random.nextInt(4); j > 0; j--) {
        key.append(PIECES[random.nextInt(PIECES.length)]);
      }
      keys.add(key.toString());
    }
    return List.copyOf(keys);
  }

  /// Feeds the merger pages of random length, including empty ones.
  private static List<String> merged(
      List<Source> sources, List<List<String>> listings, Random random) {
    var merger = new SortedListMerger(sources.size());
    var offsets = new int[sources.size()];
    var result = new ArrayList<String>();
    while (true) {
      for (int i : merger.sourcesNeedingInput()) {
        var listing = listings.get(i);
        int to = Math.min(listing.size(), offsets[i] + random.nextInt(4));
        var source = sources.get(i);
        merger.add(
            i,
            listing.subList(offsets[i], to).stream()
                .map(key -> new SourceListEntry(source, key, FINGERPRINT, false, null))
                .toList());
        offsets[i] = to;
        if (to == listing.size()) {
          merger.end(i);
        }
      }
      if (!merger.sourcesNeedingInput().isEmpty()) {
        continue;
      }
      var group = merger.next();
      if (group == null) {
        return result;
      }
      result.add(
          group.getFirst().key()
              + group.stream().map(item -> "|" + item.source().originId()).toList());
    }
  }

  private static List<String> model(List<List<String>> listings) {
    Map<String, List<String>> owners = new HashMap<>();
    for (int i = 0; i < listings.size(); i++) {
      for (var key : listings.get(i)) {
        owners.computeIfAbsent(key, _ -> new ArrayList<>()).add("|o" + i);
      }
    }
    return owners.keySet().stream()
        .sorted((a, b) ->
            Arrays.compareUnsigned(
                a.getBytes(StandardCharsets.UTF_8), b.getBytes(StandardCharsets.UTF_8)))
        .map(key -> key + owners.get(key))
        .toList();
  }
}
