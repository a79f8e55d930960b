package io.kintsugi.metadata.catalog.object;

import io.kintsugi.contract.catalog.CatalogRetainedContract.ShareResults;
import io.kintsugi.contract.catalog.CatalogRetainedContract.ShareVersions;
import io.kintsugi.contract.catalog.CatalogRetainedContract.SharedVersion;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.metadata.catalog.db.RequestBatcher;
import io.vertx.core.Future;
import java.util.List;
import java.util.function.Function;
import java.util.stream.Stream;

/// Lets the concurrent copies of a bucket share one [ShareTransaction], as when rclone renames a
/// folder.
///
/// Copies that have a key in common run alone. So do those of a batch that was refused, so that
/// each gets its own answer. That is safe, because a copy is idempotent by its new id.
final class CopyBatcher {
  private final Function<ShareVersions, Future<ShareResults>> transaction;
  private final RequestBatcher<SharedVersion, Future<ShareResults>> batcher =
      new RequestBatcher<>(this::runBatch);

  CopyBatcher(Function<ShareVersions, Future<ShareResults>> transaction) {
    this.transaction = transaction;
  }

  Future<ShareResults> share(ShareVersions request) {
    var versions = request.versions();
    boolean isCopy =
        !request.restore() && versions.size() == 1 && versions.getFirst().copy() != null;
    return isCopy
        ? batcher.submit(request.bucket(), versions.getFirst()).compose(result -> result)
        : transaction.apply(request);
  }

  private Future<List<Future<ShareResults>>> runBatch(String bucket, List<SharedVersion> copies) {
    if (copies.size() == 1 || haveCommonKey(copies)) {
      return runAlone(bucket, copies);
    }
    return transaction
        .apply(new ShareVersions(bucket, copies, /* restore= */ false))
        .map(batch ->
            batch.results().stream()
                .map(result -> Future.succeededFuture(new ShareResults(List.of(result))))
                .toList())
        .recover(cause ->
            RetryPolicy.isRetryable(KintsugiException.from(cause))
                ? Future.failedFuture(cause)
                : runAlone(bucket, copies));
  }

  private Future<List<Future<ShareResults>>> runAlone(String bucket, List<SharedVersion> copies) {
    var results =
        copies.stream()
            .map(copy -> new ShareVersions(bucket, List.of(copy), /* restore= */ false))
            .map(transaction)
            .toList();
    return Future.join(results).transform(_ -> Future.succeededFuture(results));
  }

  private static boolean haveCommonKey(List<SharedVersion> copies) {
    var keys =
        copies.stream()
            .flatMap(copy -> Stream.of(copy.key(), copy.keyOfSource()).distinct())
            .toList();
    return keys.stream().distinct().count() < keys.size();
  }
}
