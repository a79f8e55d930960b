package io.kintsugi.storage.tree.lookup;

import io.kintsugi.contract.tree.TreeContract;
import io.kintsugi.contract.tree.TreeContract.Copy;
import io.kintsugi.contract.tree.TreeContract.EntryPage;
import io.kintsugi.contract.tree.TreeContract.FoundEntry;
import io.kintsugi.contract.tree.TreeContract.ListEntries;
import io.kintsugi.contract.tree.TreeContract.OpenedEntry;
import io.kintsugi.contract.tree.TreeContract.Tree;
import io.kintsugi.contract.tree.TreeContract.UnreachableOrigin;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.storage.tree.read.TreeDownload;
import io.kintsugi.storage.tree.read.TreeFileReader;
import io.kintsugi.storage.tree.registry.TreePathMapper;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.List;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Serves list, lookup and read requests from the origins of a tree, and falls back to cached
/// metadata and content when they are unreachable.
public final class TreeMetadataService {

  private final FileLocator locator;
  private final TreeFileReader reader;
  private final TreeMetadataCache metadataCache;

  public TreeMetadataService(
      FileLocator locator, TreeFileReader reader, TreeMetadataCache metadataCache) {

    this.locator = locator;
    this.reader = reader;
    this.metadataCache = metadataCache;
  }

  public Future<EntryPage> list(Tree tree, ListEntries request) {
    long startSequence = metadataCache.currentSequence();
    return locator
        .newLister(tree, request)
        .listPage(Duration.ofMillis(TreeContract.LIST_ENTRIES.timeoutMillis()))
        .onSuccess(page -> metadataCache.update(startSequence, tree, request, page))
        .recover(cause ->
            fallBackToCache(
                tree,
                cause,
                unreachable -> valueOrFail(metadataCache.list(tree, request, unreachable), cause)));
  }

  public Future<FoundEntry> find(Tree tree, String key) {
    long startSequence = metadataCache.currentSequence();
    var lookup =
        TreePathMapper.isDirectoryKey(key)
            ? locator.findMarker(tree, key)
            : locator.find(tree, key).map(FileLocator.LocatedFile::toResponse);
    return lookup
        .onSuccess(
            found -> metadataCache.update(startSequence, tree, found.entry(), found.unreachable()))
        .onFailure(cause -> evictIfOutdated(tree, key, cause))
        .recover(cause ->
            fallBackToCache(
                tree,
                cause,
                unreachable -> valueOrFail(metadataCache.find(tree, key, unreachable), cause)));
  }

  public Future<OpenedEntry> read(Tree tree, TreeDownload request) {
    long startSequence = metadataCache.currentSequence();
    return reader
        .read(tree, request)
        .onSuccess(opened ->
            metadataCache.update(startSequence, tree, opened.entry(), opened.unreachable()))
        .onFailure(cause -> evictIfOutdated(tree, request.key(), cause))
        .recover(cause ->
            fallBackToCache(
                tree,
                cause,
                unreachable ->
                    valueOrFail(metadataCache.find(tree, request.key(), unreachable), cause)
                        .compose(found ->
                            readCached(
                                found,
                                request,
                                TreeMetadataCache.readableReplicas(found.entry()),
                                cause))));
  }

  private void evictIfOutdated(Tree tree, String key, Throwable cause) {
    var failure = KintsugiException.from(cause);
    if (failure.is(FailureCode.NOT_FOUND)) {
      metadataCache.evictAbsent(tree, key);
    } else if (failure.is(FailureReason.KEY)) {
      // The file has changed in place, so what is cached may be older than an edit.
      metadataCache.invalidateKey(tree.name(), key);
    }
  }

  /// Tries the offline cache entry of each candidate replica in turn.
  private Future<OpenedEntry> readCached(
      FoundEntry found, TreeDownload request, List<Copy> candidates, Throwable cause) {
    if (candidates.isEmpty()) {
      return Future.failedFuture(cause);
    }
    var entry = FileContentVersion.withPrimary(found.entry(), candidates.getFirst());
    var slice = request.range().resolve(entry.fingerprint().sizeBytes());
    return reader
        .readCached(candidates.getFirst(), slice, request)
        .map(storedAt ->
            new OpenedEntry(
                entry,
                slice.offset(),
                slice.lengthBytes(),
                OpenedEntry.CACHE,
                false,
                found.unreachable(),
                storedAt))
        .recover(cacheFailure ->
            KintsugiException.from(cacheFailure).is(FailureReason.SLOW_DOWN)
                ? Future.failedFuture(cacheFailure)
                : readCached(found, request, candidates.subList(1, candidates.size()), cause));
  }

  private static <T> Future<T> fallBackToCache(
      Tree tree, Throwable cause, Function<List<UnreachableOrigin>, Future<T>> cacheLookup) {
    var unreachable = FileLocator.unreachableOrigins(tree, KintsugiException.from(cause));
    return unreachable.isEmpty() ? Future.failedFuture(cause) : cacheLookup.apply(unreachable);
  }

  private static <T> Future<T> valueOrFail(@Nullable T value, Throwable failure) {
    return value == null ? Future.failedFuture(failure) : Future.succeededFuture(value);
  }
}
