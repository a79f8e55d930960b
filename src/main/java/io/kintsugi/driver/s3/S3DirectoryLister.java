package io.kintsugi.driver.s3;

import io.kintsugi.driver.DriverError;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver.Entry;
import io.kintsugi.driver.StorageDriver.Kind;
import io.kintsugi.driver.StorageDriver.Page;
import io.kintsugi.driver.TempFileNames;
import io.kintsugi.driver.Utf8NameOrder;
import io.kintsugi.driver.s3.client.S3ResponseParser;
import io.kintsugi.driver.s3.client.S3ResponseParser.Item;
import io.kintsugi.driver.support.ListingPageBuilder;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// Builds one page of a directory listing from ListObjectsV2 responses, compensating for servers
/// that repeat or misorder entries.
final class S3DirectoryLister {
  private static final int KEYS_MAX = 1000;

  /// Extra keys requested to make up for markers and temporary files, which are filtered out.
  private static final int HIDDEN = 2;

  private final S3BucketOperations place;
  private final String directory;
  private final String directoryKey;
  private final String after;
  private final int limit;
  private final List<Entry> entries = new ArrayList<>();

  /// Used to drop a common prefix that the next response repeats.
  private final Set<String> toldLast = new HashSet<>();

  /// Includes hidden keys.
  private boolean any;

  S3DirectoryLister(S3BucketOperations place, String directory, String after, int limit)
      throws DriverException {
    if (limit < 1) {
      throw new IllegalArgumentException("Page limit must be positive: " + limit);
    }
    this.place = place;
    this.directory = directory;
    this.after = after;
    this.limit = limit;
    directoryKey = place.directoryKey(directory);
  }

  Page page() throws DriverException {
    if (!isPlain(after)) {
      return pageOfAll();
    }
    String token = null;
    do {
      var found = ask(token, after, Math.min(KEYS_MAX, limit + 1 + HIDDEN));
      add(found);
      token = found.token();
    } while (token != null && entries.size() <= limit);
    requireAny();
    if (!entries.stream().allMatch(entry -> isPlain(entry.name()))) {
      return pageOfAll();
    }
    return entries.size() > limit
        ? new Page(entries.subList(0, limit), entries.get(limit - 1).key())
        : new Page(entries, null);
  }

  private void requireAny() throws DriverException {
    if (!any && (after.isEmpty() || !place.hasKeys(directory))) {
      throw new DriverException(new DriverError.NotFound(directory));
    }
  }

  /// Returns whether the name sorts the same in UTF-8 and UTF-16. Some servers use the latter.
  private static boolean isPlain(String name) {
    return name.chars().allMatch(c -> c < Character.MIN_SURROGATE);
  }

  /// Lists the entire directory and sorts locally.
  private Page pageOfAll() throws DriverException {
    var chosen = new ListingPageBuilder<Entry>(after, limit, entry -> entry.kind() == Kind.FOLDER);
    toldLast.clear();
    String token = null;
    do {
      entries.clear();
      var found = ask(token, "", KEYS_MAX);
      add(found);
      entries.forEach(entry -> chosen.add(entry, entry.name()));
      token = found.token();
    } while (token != null);
    requireAny();
    return chosen.page(entry -> entry);
  }

  private S3ResponseParser.Listing ask(@Nullable String token, String startAfter, int keys)
      throws DriverException {
    var params = new HashMap<String, String>();
    params.put("prefix", directoryKey);
    params.put("delimiter", "/");
    params.put("max-keys", Integer.toString(keys));
    if (token != null) {
      params.put("continuation-token", token);
    } else if (!startAfter.isEmpty()) {
      params.put("start-after", directoryKey + startAfter);
    }
    return place.list(directory, params);
  }

  /// Merges objects and common prefixes into sorted order and drops repeated entries.
  private void add(S3ResponseParser.Listing found) {
    any |= !found.items().isEmpty() || !found.prefixes().isEmpty();
    var page = new ArrayList<Entry>();
    var before = Set.copyOf(toldLast);
    toldLast.clear();
    found.items().forEach(item -> add(page, item));
    found.prefixes().forEach(prefix -> add(page, prefix));
    page.removeIf(entry -> before.contains(entry.key()));
    page.forEach(entry -> toldLast.add(entry.key()));
    page.sort((a, b) -> Utf8NameOrder.INSTANCE.compare(a.key(), b.key()));
    entries.addAll(page);
  }

  private void add(List<Entry> page, Item item) {
    var name = within(item.key());
    boolean hidden = name.equals(S3BucketOperations.MARK) || TempFileNames.is(name);
    // Other tools use keys that end in a slash as directory markers.
    if (!hidden && !name.isEmpty() && !name.contains("/")) {
      var tag = item.etag().isEmpty() ? null : item.etag();
      offer(page, new Entry(name, Kind.FILE, item.sizeBytes(), item.modified(), tag));
    }
  }

  private void add(List<Entry> page, String prefix) {
    var name = within(prefix);
    if (name.length() > 1 && name.endsWith("/")) {
      var segment = name.substring(0, name.length() - 1);
      offer(page, new Entry(segment, Kind.FOLDER, 0, Instant.EPOCH, null));
    }
  }

  private void offer(List<Entry> page, Entry entry) {
    if (Utf8NameOrder.INSTANCE.compare(entry.key(), after) > 0) {
      page.add(entry);
    }
  }

  private String within(String key) {
    return key.startsWith(directoryKey) ? key.substring(directoryKey.length()) : "";
  }
}
