package io.kintsugi.federation.lookup;

import io.kintsugi.common.OfflineCacheClient;
import io.kintsugi.contract.TreeContract.Copy;
import io.kintsugi.contract.TreeContract.EntryPage;
import io.kintsugi.contract.TreeContract.FoundEntry;
import io.kintsugi.contract.TreeContract.ListEntries;
import io.kintsugi.contract.TreeContract.OpenedEntry;
import io.kintsugi.contract.TreeContract.ReadEntry;
import io.kintsugi.contract.TreeContract.Silent;
import io.kintsugi.contract.TreeContract.Tree;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.federation.read.FileRangeResolver;
import io.kintsugi.federation.read.TreeFileReader;
import io.vertx.core.Future;
import java.util.List;
import java.util.function.BiFunction;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Serves list, lookup and read requests from the origins of a tree, and falls back to cached
/// metadata and content when they are unreachable.
public final class TreeMetadataService {
  private final BiFunction<Tree, ListEntries, Future<EntryPage>> listing;
  private final FileLocator finder;
  private final TreeFileReader reader;
  private final OfflineCacheClient copies;
  private final TreeMetadataCache recall;

  public TreeMetadataService(
      BiFunction<Tree, ListEntries, Future<EntryPage>> listing,
      FileLocator finder,
      TreeFileReader reader,
      OfflineCacheClient copies,
      TreeMetadataCache recall) {
    this.listing = listing;
    this.finder = finder;
    this.reader = reader;
    this.copies = copies;
    this.recall = recall;
  }

  public Future<EntryPage> list(Tree tree, ListEntries request) {
    long asked = recall.now();
    return listing
        .apply(tree, request)
        .onSuccess(page -> recall.learn(asked, tree, request, page))
        .recover(cause ->
            remembered(tree, cause, silent -> told(recall.page(tree, request, silent), cause)));
  }

  public Future<FoundEntry> find(Tree tree, String key) {
    long asked = recall.now();
    return finder
        .find(tree, key)
        .map(FileLocator.Found::told)
        .onSuccess(found -> recall.learn(asked, tree, found.entry(), found.silent()))
        .onFailure(cause -> forgetIfGone(tree, key, cause))
        .recover(cause ->
            remembered(tree, cause, silent -> told(recall.find(tree, key, silent), cause)));
  }

  public Future<OpenedEntry> read(Tree tree, ReadEntry wanted) {
    long asked = recall.now();
    return reader
        .read(tree, wanted)
        .onSuccess(opened -> recall.learn(asked, tree, opened.entry(), opened.silent()))
        .onFailure(cause -> forgetIfGone(tree, wanted.key(), cause))
        .recover(cause ->
            remembered(
                tree,
                cause,
                silent ->
                    told(recall.find(tree, wanted.key(), silent), cause)
                        .compose(found ->
                            copy(
                                found, wanted, TreeMetadataCache.readable(found.entry()), cause))));
  }

  private void forgetIfGone(Tree tree, String key, Throwable cause) {
    if (KintsugiException.from(cause).is(FailureCode.NOT_FOUND)) {
      recall.isGone(tree, key);
    }
  }

  /// Tries the offline cache entry of each candidate replica in turn.
  private Future<OpenedEntry> copy(
      FoundEntry found, ReadEntry wanted, List<Copy> left, Throwable cause) {
    if (left.isEmpty()) {
      return Future.failedFuture(cause);
    }
    var entry = FileContentVersion.ledBy(found.entry(), left.getFirst());
    var slice = FileRangeResolver.of(wanted, entry.stamp().sizeBytes());
    return copies
        .read(
            TreeFileReader.copyId(left.getFirst()),
            slice.offset(),
            slice.lengthBytes(),
            wanted.into())
        .map(copy ->
            new OpenedEntry(
                entry,
                slice.offset(),
                slice.lengthBytes(),
                OpenedEntry.CACHE,
                false,
                found.silent(),
                copy.stored()))
        .recover(_ -> copy(found, wanted, left.subList(1, left.size()), cause));
  }

  private static <T> Future<T> remembered(
      Tree tree, Throwable cause, Function<List<Silent>, Future<T>> memory) {
    var silent = FileLocator.silent(tree, KintsugiException.from(cause));
    return silent.isEmpty() ? Future.failedFuture(cause) : memory.apply(silent);
  }

  private static <T> Future<T> told(@Nullable T known, Throwable otherwise) {
    return known == null ? Future.failedFuture(otherwise) : Future.succeededFuture(known);
  }
}
