package io.kintsugi.storage.origin.runtime;

import io.kintsugi.contract.catalog.CatalogTrafficContract;
import io.kintsugi.contract.catalog.CatalogTrafficContract.CompareTags;
import io.kintsugi.contract.catalog.CatalogTrafficContract.SaveTags;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.format.OriginMarker;
import io.kintsugi.core.format.PackName;
import io.kintsugi.core.format.StoragePaths;
import io.kintsugi.storage.driver.DriverException;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.driver.support.OperationBudget;
import io.kintsugi.storage.origin.io.IoTask;
import io.vertx.core.Context;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Tells scans which files an object store has, from listings of a thousand files per request, and
/// whether their stored checksums (tags) are still those that it reported when they were written.
/// Confined to the origin's context.
///
/// Scans ask in the order of names, so the rest of a page is kept for the next lookups. A file that
/// the catalog knows must never be absent from the answer merely because the page is old. A name is
/// therefore listed again if it was written since, and also if it was looked up before, which means
/// that another scan has begun.
///
/// The tags of new files are saved in batches. Those that a crash loses are learned from the next
/// listing.
public final class ListingCache {
  private static final Logger LOG = LoggerFactory.getLogger(ListingCache.class);
  private static final Duration MAX_AGE = Duration.ofMinutes(2);
  private static final Duration SAVE_DELAY = Duration.ofSeconds(1);
  private static final int MAX_UNSAVED_TAGS = 10_000;

  /// Sorts after every character in the names of shards and packs.
  private static final String END = "~";

  /// A listed file.
  ///
  /// @param tag empty if the backend reports none
  /// @param changed whether the tag differs from the recorded one
  public record ListedFile(String name, long sizeBytes, String tag, boolean changed) {}

  /// The files of one lookup, ordered by name.
  ///
  /// @param markerVerified whether the marker verified after they were listed
  public record ListedFiles(List<ListedFile> files, boolean markerVerified) {
    public ListedFiles {
      files = List.copyOf(files);
    }

    public @Nullable ListedFile find(String name) {
      return files.stream().filter(file -> file.name().equals(name)).findAny().orElse(null);
    }
  }

  /// All files after `after` and up to `until`.
  private record Window(
      String after,
      String until,
      NavigableMap<String, StorageDriver.Entry> entries,
      Set<String> changed,
      boolean markerVerified,
      int requests) {
    boolean covers(String prefix) {
      return after.compareTo(prefix) < 0 && (prefix + END).compareTo(until) <= 0;
    }

    ListedFiles select(String prefix) {
      var files =
          entries.subMap(prefix, prefix + END).values().stream()
              .map(entry ->
                  new ListedFile(
                      entry.name(),
                      entry.sizeBytes(),
                      tagOf(entry),
                      changed.contains(entry.name())))
              .toList();
      return new ListedFiles(files, markerVerified);
    }
  }

  private final ShardOrigin origin;
  private final RuntimeEnvironment env;
  private final StorageDriver.FlatListing listing;
  private final KeyedSerialExecutor lookups = new KeyedSerialExecutor();
  private final Map<String, String> unsavedTags = new HashMap<>();
  private Future<?> tagsSaved = Future.succeededFuture();
  private @Nullable Window window;

  /// The names and prefixes for which the window is out of date. Null if all of it is.
  private @Nullable NavigableSet<String> outdated;

  private RuntimeEnvironment.Timer expiry = () -> false;

  ListingCache(Context context, ShardOrigin origin, StorageDriver.FlatListing listing) {
    this.origin = origin;
    this.listing = listing;
    env = origin.env();
    listing.reportWritesTo((name, tag) -> context.runOnContext(_ -> onWritten(name, tag)));
  }

  /// Lists the shard files or packs whose paths start with `prefix`.
  public Future<ListedFiles> lookUp(String prefix, String incarnation) {
    return lookups.submit(() -> {
      var cached = window;
      Future<Window> current =
          cached != null && cached.covers(prefix) && isCurrent(prefix)
              ? Future.succeededFuture(cached)
              : fetch(prefix, incarnation);
      return current.map(found -> {
        markOutdated(prefix);
        return found.select(prefix);
      });
    });
  }

  private boolean isCurrent(String prefix) {
    return outdated != null
        && outdated.subSet(prefix, prefix + END).isEmpty()
        && !outdated.contains(prefix.substring(0, prefix.lastIndexOf('/') + 1));
  }

  private void markOutdated(String name) {
    if (outdated != null) {
      outdated.add(name);
    }
  }

  void invalidate() {
    window = null;
    outdated = null;
  }

  private Future<Window> fetch(String prefix, String incarnation) {
    window = null;
    outdated = new TreeSet<>();
    expiry.cancel();
    expiry = env.after(MAX_AGE, this::invalidate);
    return origin
        .run(() -> list(prefix, incarnation))
        .compose(this::compareTags)
        .onSuccess(listed -> {
          origin.traffic().charge(listed.requests(), 0);
          if (!listed.markerVerified()) {
            origin.check();
          } else if (outdated != null) {
            window = listed;
          }
        });
  }

  /// Blocks.
  private Window list(String prefix, String incarnation) throws DriverException {
    var directory = prefix.substring(0, prefix.indexOf('/'));
    var after = prefix.substring(0, prefix.length() - 1);
    var entries = new TreeMap<String, StorageDriver.Entry>();
    var budget = new OperationBudget(directory);
    var until = after;
    int requests = 0;
    while (until.compareTo(prefix + END) < 0) {
      var page = listing.listBelow(directory, until);
      requests++;
      budget.recordResponse(!page.entries().isEmpty());
      for (var entry : page.entries()) {
        if (isShardOrPack(entry.name())) {
          entries.put(budget.retain(entry.name()), entry);
        }
      }
      until = Objects.requireNonNullElse(page.next(), directory + "/" + END);
    }
    return new Window(after, until, entries, Set.of(), hasMarker(incarnation), requests + 1);
  }

  private boolean hasMarker(String incarnation) throws DriverException {
    var bytes =
        IoTask.unlessMissing(
            () -> origin.driver().readSmall(OriginMarker.FILE_NAME, OriginMarker.MAX_BYTES + 1),
            new byte[0]);
    return OriginMarker.decodeAnyCluster(bytes, origin.keys())
            instanceof OriginMarker.Decoded.Authentic(var marker)
        && marker.originId().equals(origin.id())
        && marker.incarnation().equals(incarnation);
  }

  private Future<Window> compareTags(Window listed) {
    if (!listed.markerVerified()) {
      return Future.succeededFuture(listed);
    }
    var tags = new HashMap<String, String>();
    listed.entries().forEach((name, entry) -> tags.put(name, tagOf(entry)));
    var request = new CompareTags(origin.id(), listed.after(), listed.until(), tags);
    return saveTags()
        .compose(_ -> env.bus().request(CatalogTrafficContract.COMPARE_TAGS, request))
        .map(changed ->
            new Window(
                listed.after(),
                listed.until(),
                listed.entries(),
                Set.copyOf(changed.names()),
                true,
                listed.requests()))
        // A rebuild needs only the names.
        .recover(cause ->
            KintsugiException.from(cause).is(FailureReason.CATALOG)
                ? Future.succeededFuture(listed)
                : Future.failedFuture(cause));
  }

  private static String tagOf(StorageDriver.Entry entry) {
    return Objects.requireNonNullElse(entry.tag(), "");
  }

  private static boolean isShardOrPack(String name) {
    return StoragePaths.parse(name).isPresent() || PackName.parse(name).isPresent();
  }

  private void onWritten(String name, String tag) {
    if (origin.listings() != null && isShardOrPack(name)) {
      markOutdated(name);
      recordTag(name, tag);
    }
  }

  /// Records the tag of a file whose content is known to be right.
  public void recordTag(String name, String tag) {
    if (unsavedTags.isEmpty()) {
      env.after(SAVE_DELAY, this::saveTags);
    }
    if (unsavedTags.size() < MAX_UNSAVED_TAGS) {
      unsavedTags.put(name, tag);
    }
  }

  /// Never fails.
  private Future<?> saveTags() {
    if (!unsavedTags.isEmpty()) {
      var request = new SaveTags(origin.id(), unsavedTags);
      unsavedTags.clear();
      var saved =
          env.bus()
              .request(CatalogTrafficContract.SAVE_TAGS, request)
              .onFailure(cause -> LOG.debug("Tags not saved origin={}", origin.id(), cause));
      tagsSaved = Future.join(tagsSaved, saved).otherwiseEmpty().mapEmpty();
    }
    return tagsSaved;
  }
}
