package io.kintsugi.storage.importer.pass;

import static java.util.Objects.requireNonNull;

import io.kintsugi.contract.importer.CatalogImportContract.LocalVersion;
import io.kintsugi.contract.importer.ImportContract.ImportIssueCode;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.storage.importer.copy.BucketContext;
import io.kintsugi.storage.importer.source.HistoryAssembler;
import io.kintsugi.storage.importer.source.SourceVersion;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/// Finds the versions of a key that MinIO leaves out of a bucket's listing, as it does with `a/b`
/// while `a` is an object or has versions.
///
/// A listing of just that key shows it, unless `a` is its direct parent. Then only its current
/// version can be found, and those that were copied before.
record HiddenKeyReader(BucketContext bucket, String key) {
  /// Returns the versions, oldest first.
  ///
  /// @param copies the versions here that are from this source, oldest first
  Future<List<SourceVersion>> read(List<LocalVersion> copies) {
    return bucket
        .source()
        .listKey(key)
        .compose(listed ->
            listed.isEmpty()
                ? bucket
                    .source()
                    .findCurrent(key)
                    .compose(current ->
                        current.isEmpty()
                            ? Future.succeededFuture(List.of())
                            : complete(current.get(), copies))
                : Future.succeededFuture(HistoryAssembler.oldestFirst(listed)));
  }

  private Future<List<SourceVersion>> complete(SourceVersion current, List<LocalVersion> copies) {
    var history = new ArrayList<SourceVersion>();
    var known =
        copies.stream()
            .map(copy ->
                new SourceVersion(
                    key,
                    requireNonNull(copy.importedId()),
                    copy.sizeBytes(),
                    copy.etag(),
                    copy.modified(),
                    false))
            .toList();
    var older = known.stream().filter(version -> !version.id().equals(current.id())).toList();
    return SequentialFutures.forEach(
            older,
            version ->
                bucket
                    .source()
                    .isDeleted(key, version.id())
                    .onSuccess(deleted -> {
                      if (!deleted) {
                        history.add(version);
                      }
                    }))
        .map(_ -> {
          history.add(
              known.stream()
                  .filter(version -> isSame(version, current))
                  .findFirst()
                  .orElse(current));
          if (bucket.source().isVersioned()) {
            bucket.report(
                ImportIssueCode.HIDDEN,
                key,
                null,
                "MinIO does not list its versions, so older ones may be missing here.");
          }
          return history;
        });
  }

  /// A listing has times in milliseconds, and a delete marker may have been found without one.
  private static boolean isSame(SourceVersion copied, SourceVersion current) {
    return copied.id().equals(current.id())
        && Objects.equals(copied.etag(), current.etag())
        && (current.isMarker()
            || copied.modified().getEpochSecond() == current.modified().getEpochSecond());
  }
}
