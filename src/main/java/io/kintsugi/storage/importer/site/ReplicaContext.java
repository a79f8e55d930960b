package io.kintsugi.storage.importer.site;

import io.kintsugi.common.key.Utf8Order;
import io.kintsugi.common.lease.LeaseTerm;
import io.kintsugi.contract.importer.CatalogImportContract;
import io.kintsugi.contract.importer.CatalogImportContract.GetKeyHistories;
import io.kintsugi.contract.importer.CatalogImportContract.KeyPage;
import io.kintsugi.contract.importer.CatalogImportContract.ListKeys;
import io.kintsugi.contract.importer.CatalogImportContract.LocalVersion;
import io.kintsugi.contract.importer.ReplicationContract.SiteProblemCode;
import io.kintsugi.contract.importer.SiteBacklogContract;
import io.kintsugi.contract.importer.SiteBacklogContract.AddBacklog;
import io.kintsugi.contract.importer.SiteBacklogContract.AddedKeys;
import io.kintsugi.contract.importer.SiteBacklogContract.BacklogItem;
import io.kintsugi.contract.importer.SiteBucketContract.ExportSiteBuckets;
import io.kintsugi.contract.importer.SiteBucketContract.SiteBucket;
import io.kintsugi.contract.importer.SiteBucketContract.SiteBucketPage;
import io.kintsugi.contract.importer.SiteFeedContract;
import io.kintsugi.contract.importer.SiteFeedContract.FeedCursor;
import io.kintsugi.contract.importer.SiteFeedContract.ReadSiteHistories;
import io.kintsugi.contract.importer.SiteFeedContract.SiteHistories;
import io.kintsugi.contract.importer.SiteFeedContract.SiteHistory;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.PagingLoop;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.storage.importer.copy.CopyContext;
import io.kintsugi.storage.importer.source.SourceClient;
import io.kintsugi.storage.importer.source.SourceConnector;
import io.vertx.core.Future;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.Optional;
import java.util.SequencedMap;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// What the parts of one [SiteFollower] share: its connections, its backlog, and its view of the
/// buckets and keys on both sites. A [RestoreCopy] uses the same view in the other direction.
final class ReplicaContext {
  private static final int MAX_BUCKETS = 100_000;
  private static final int VERSION_BYTES = 512;
  private static final long LIGHT_KEY_BYTES = 128 << 10;

  /// The first of the requested keys, with their versions on both sites.
  ///
  /// @param keys maps a key to empty if its history is too long on either site
  /// @param exists whether the primary has the bucket
  /// @param heavy whether the histories take so much memory that only few such pages may be held
  /// @param fingerprint that of the primary's bucket when the keys were read, if it is known
  record ComparedKeys(
      SequencedMap<String, Optional<ReplicatedKey>> keys,
      boolean exists,
      boolean more,
      boolean heavy,
      @Nullable String fingerprint) {}

  final LeaseTerm term;
  final SiteFollower.Link link;
  final CopyContext copy;
  final SiteClient client;
  final SiteBuckets buckets;

  /// Downloads have their own connections, so that they cannot hold up the feed.
  final SourceClient downloads;

  /// Transactions that change several entries would deadlock with each other.
  private final KeyedSerialExecutor backlogWrites = new KeyedSerialExecutor();

  private final Set<Future<?>> running = new HashSet<>();
  private final NavigableSet<String> absent = new TreeSet<>();
  private List<String> trees = List.of();

  ReplicaContext(LeaseTerm term, SourceConnector connector, SiteFollower.Link link) {
    this.term = term;
    this.link = link;
    copy = new ReplicaCopyContext(term, link.bytesPerSecond());
    downloads = connector.openServer(link.source(), link.credentials());
    var feed = connector.openServer(link.source(), link.credentials());
    client = new SiteClient(term, feed, link.siteId(), link.peerId());
    buckets = new SiteBuckets(term, link.softDelete(), link.identities());
  }

  /// Starts work that [#stop] waits for.
  <T> Future<T> run(Supplier<Future<T>> work) {
    var started =
        Future.succeededFuture()
            .compose(_ -> {
              copy.requireActive();
              return work.get();
            });
    running.add(started);
    return started.andThen(_ -> running.remove(started));
  }

  Future<Void> stop() {
    copy.stop();
    client.close();
    downloads.close();
    return Future.join(List.copyOf(running)).<Void>mapEmpty().otherwiseEmpty();
  }

  List<String> paused() {
    return List.copyOf(link.pausedBuckets());
  }

  List<String> trees() {
    return trees;
  }

  /// Returns the buckets that the invitation names and the primary lacks.
  List<String> absentBuckets() {
    return List.copyOf(absent);
  }

  boolean covers(String bucket) {
    return link.source().buckets().isEmpty() || link.source().buckets().contains(bucket);
  }

  <Q extends Record, A extends Record> Future<A> write(RpcMethod<Q, A> method, Q request) {
    return backlogWrites.submit(() -> run(() -> copy.request(method, request)));
  }

  Future<AddedKeys> add(List<BacklogItem> items) {
    return items.isEmpty()
        ? Future.succeededFuture(new AddedKeys(List.of(), List.of()))
        : write(SiteBacklogContract.ADD_BACKLOG, AddBacklog.of(items, paused(), term.epoch()));
  }

  Future<SiteBucketPage> listBuckets(String after) {
    return client
        .buckets(new ExportSiteBuckets(List.of(), List.of(), after))
        .onSuccess(page -> {
          trees = after.isEmpty() ? page.trees() : trees;
          var last = page.next();
          recordAbsent(
              name -> name.compareTo(after) > 0 && (last == null || name.compareTo(last) <= 0),
              page);
        });
  }

  /// Returns a page that has this bucket, or none.
  Future<SiteBucketPage> findBucket(String name) {
    return client
        .buckets(new ExportSiteBuckets(List.of(), List.of(name), ""))
        .onSuccess(page -> recordAbsent(name::equals, page));
  }

  private void recordAbsent(Predicate<String> isRequested, SiteBucketPage page) {
    link.source().buckets().stream().filter(isRequested).forEach(absent::add);
    page.buckets().forEach(bucket -> absent.remove(bucket.name()));
  }

  /// Returns the replicated buckets of both sites, or only those that this one lacks.
  Future<List<String>> listBucketNames(boolean all) {
    var names = new TreeSet<String>();
    return forEachBucket(bucket -> names.add(bucket.name()))
        .compose(_ -> buckets.list(null))
        .map(local -> all ? names.addAll(local.keySet()) : names.removeAll(local.keySet()))
        .map(_ -> names.stream().filter(this::covers).toList());
  }

  /// Visits the primary's buckets, off the event loop.
  Future<?> forEachBucket(Consumer<SiteBucket> action) {
    int[] listed = {0};
    return PagingLoop.<String, SiteBucketPage>forEach(
        after -> listBuckets(Objects.requireNonNullElse(after, "")),
        SiteBucketPage::next,
        page -> {
          listed[0] += Math.max(1, page.buckets().size());
          if (listed[0] > MAX_BUCKETS) {
            throw SiteProblemCode.INVALID_RESPONSE.toException(
                "The primary lists more than " + MAX_BUCKETS + " buckets.");
          }
          return term.compute(
                  () -> {
                    page.buckets().forEach(action);
                    return page;
                  })
              .mapEmpty();
        });
  }

  /// Returns whether the primary's bucket has a version of one of the first keys here.
  Future<Boolean> sharesVersions(String bucket) {
    return listFirstKeys(bucket, SiteFeedContract.MAX_KEYS)
        .compose(keys ->
            keys.isEmpty()
                ? Future.succeededFuture(false)
                : readKeys(bucket, keys, null)
                    .map(page ->
                        page.keys().values().stream()
                            .flatMap(Optional::stream)
                            .anyMatch(key -> !key.comparison().copies().isEmpty())));
  }

  /// Reads the first keys of a bucket that the primary no longer has.
  Future<ComparedKeys> readAbandoned(String bucket, int max) {
    return listFirstKeys(bucket, max)
        .compose(keys -> pair(bucket, keys, new SiteHistories(null, List.of(), false), false));
  }

  private Future<List<String>> listFirstKeys(String bucket, int max) {
    return copy.request(CatalogImportContract.LIST_KEYS, new ListKeys(bucket, "", null, max))
        .map(KeyPage::keys);
  }

  Future<ComparedKeys> readKeys(String bucket, List<String> keys, @Nullable FeedCursor cursor) {
    return client
        .histories(new ReadSiteHistories(bucket, keys, "", cursor))
        .compose(page ->
            pair(
                bucket,
                page.more() ? keys.subList(0, page.histories().size()) : keys,
                page,
                page.more()));
  }

  /// Reads the next keys that either site has.
  Future<ComparedKeys> readRange(String bucket, String after, @Nullable FeedCursor cursor) {
    int max = SiteFeedContract.MAX_KEYS;
    return client
        .histories(new ReadSiteHistories(bucket, List.of(), after, cursor))
        .compose(page -> {
          var through = page.more() ? page.histories().getLast().key() : null;
          return copy.request(
                  CatalogImportContract.LIST_KEYS, new ListKeys(bucket, after, through, max))
              .compose(local -> {
                var keys = new TreeSet<String>(Utf8Order::compare);
                keys.addAll(local.keys());
                page.histories().forEach(history -> keys.add(history.key()));
                boolean more = page.more() || keys.size() >= max;
                return pair(bucket, keys.stream().limit(max).toList(), page, more);
              });
        });
  }

  private Future<ComparedKeys> pair(
      String bucket, List<String> keys, SiteHistories page, boolean more) {
    return copy.request(CatalogImportContract.GET_KEY_HISTORIES, new GetKeyHistories(bucket, keys))
        .compose(found -> {
          if (found.tooMany() && keys.size() > 1) {
            return pair(bucket, keys.subList(0, keys.size() / 2), page, true);
          }
          var local = found.versions().stream().collect(Collectors.groupingBy(LocalVersion::key));
          var remote = new HashMap<String, SiteHistory>();
          page.histories().forEach(history -> remote.put(history.key(), history));
          var pairs = new LinkedHashMap<String, Optional<ReplicatedKey>>();
          long bytes = (long) VERSION_BYTES * found.versions().size();
          for (var key : keys) {
            var history = remote.getOrDefault(key, new SiteHistory(key, List.of(), false));
            for (var version : history.versions()) {
              bytes += VERSION_BYTES + 4L * version.attributes().toString().length();
            }
            pairs.put(
                key,
                history.tooLong() || found.tooMany()
                    ? Optional.empty()
                    : Optional.of(new ReplicatedKey(history, local.getOrDefault(key, List.of()))));
          }
          boolean heavy = bytes > LIGHT_KEY_BYTES * keys.size();
          return Future.succeededFuture(
              new ComparedKeys(
                  pairs, page.bucketCreated() != null, more, heavy, page.fingerprint()));
        });
  }
}
