package io.kintsugi.storage.importer.source;

import io.kintsugi.common.key.Utf8Order;
import io.kintsugi.contract.importer.CatalogImportContract;
import io.kintsugi.contract.importer.ImportContract.ImportIssueCode;
import io.kintsugi.core.Pure;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// Groups the pages of a listing into the complete histories of keys.
@Pure
public final class HistoryAssembler {
  /// How many pages in a row may bring nothing new before the listing counts as endless.
  private static final int MAX_IDLE_PAGES = 200;

  /// The limit on the keys, ids and ETags of one history, which is more than one page can hold.
  private static final int MAX_HISTORY_CHARS = 10 << 20;

  /// The versions of a key, oldest first.
  ///
  /// @param tooLong true if they exceed the limit; `versions` is then empty
  public record History(String key, List<SourceVersion> versions, boolean tooLong) {}

  /// The key that the next page may continue, with its versions so far.
  private Map<String, List<SourceVersion>> open = new LinkedHashMap<>();

  private String highestKey;
  private @Nullable String tooLongKey;
  private @Nullable Map<String, String> lastNext;
  private int idlePages;
  private final Map<String, Long> charsByKey = new HashMap<>();

  public HistoryAssembler(String afterKey) {
    highestKey = afterKey;
  }

  /// Returns the histories that this page completes.
  public List<History> add(SourceDocuments.ListingPage page) {
    var byKey = open;
    var previousKey = highestKey;
    for (var version : page.versions()) {
      var versions = byKey.computeIfAbsent(version.key(), _ -> new ArrayList<>());
      long chars = charsByKey.merge(version.key(), countChars(version), Long::sum);
      if (versions.size() < CatalogImportContract.MAX_VERSIONS && chars <= MAX_HISTORY_CHARS) {
        versions.add(versions.isEmpty() ? version : version.withKey(versions.getFirst().key()));
      } else {
        tooLongKey = version.key();
      }
      if (Utf8Order.compare(version.key(), highestKey) > 0) {
        highestKey = version.key();
      }
    }
    open = new LinkedHashMap<>();
    var next = page.next();
    if (next != null) {
      idlePages = highestKey.equals(previousKey) ? idlePages + 1 : 0;
      if (next.equals(lastNext) || idlePages > MAX_IDLE_PAGES) {
        throw ImportFailures.issue(
            ImportIssueCode.UNREADABLE, "The source's listing does not get past " + highestKey);
      }
      lastNext = next;
      // MinIO appends the position in its cache to the marker.
      var marker = next.getOrDefault("key-marker", "").replaceFirst("\\[minio_cache:[^\\]]*]$", "");
      var openKey = byKey.containsKey(marker) ? marker : highestKey;
      var versions = byKey.remove(openKey);
      if (versions != null) {
        open.put(openKey, versions);
      }
    }
    charsByKey.keySet().retainAll(open.keySet());
    return byKey.entrySet().stream()
        .map(entry ->
            entry.getKey().equals(tooLongKey)
                ? new History(entry.getKey(), List.of(), true)
                : new History(entry.getKey(), oldestFirst(entry.getValue()), false))
        .toList();
  }

  private static long countChars(SourceVersion version) {
    var etag = version.etag();
    return (long) version.key().length()
        + version.id().length()
        + (etag == null ? 0 : etag.length());
  }

  /// The order of the listing decides, since times may be equal or even reversed. Only if a server
  /// may have listed its delete markers apart are they merged with the versions by time.
  public static List<SourceVersion> oldestFirst(List<SourceVersion> listed) {
    var ids = new HashSet<String>();
    var distinct = listed.stream().filter(version -> ids.add(version.id())).toList();
    long switches =
        IntStream.range(1, distinct.size())
            .filter(i -> distinct.get(i).isMarker() != distinct.get(i - 1).isMarker())
            .count();
    if (switches != 1) {
      return distinct.reversed();
    }
    var first = new ArrayDeque<SourceVersion>();
    var second = new ArrayDeque<SourceVersion>();
    distinct.forEach(version ->
        (version.isMarker() == distinct.getFirst().isMarker() ? first : second).add(version));
    var merged = new ArrayList<SourceVersion>();
    while (!first.isEmpty() && !second.isEmpty()) {
      var one = first.element();
      var other = second.element();
      boolean otherIsNewer =
          !one.latest() && (other.latest() || other.modified().isAfter(one.modified()));
      merged.add((otherIsNewer ? second : first).remove());
    }
    merged.addAll(first);
    merged.addAll(second);
    return merged.reversed();
  }
}
