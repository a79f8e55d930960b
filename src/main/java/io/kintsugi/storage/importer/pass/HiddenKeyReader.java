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
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;

/// Finds the versions of a key that MinIO leaves out of a bucket's listing, as it does with `a/b`
/// while `a` is an object or has versions.
///
/// A listing of just that key shows it, unless `a` is its direct parent. Then each version must be
/// asked for: the current one, those that a search of the drives has named, and those that were
/// copied before.
record HiddenKeyReader(PassContext pass, BucketContext bucket, String key) {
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
                    .find(key, null)
                    .compose(current ->
                        current.isEmpty()
                            ? Future.succeededFuture(List.of())
                            : complete(current.get(), copies))
                : Future.succeededFuture(HistoryAssembler.oldestFirst(listed)));
  }

  private Future<List<SourceVersion>> complete(SourceVersion current, List<LocalVersion> copies) {
    var known = new LinkedHashMap<String, SourceVersion>();
    for (var copy : copies) {
      var id = requireNonNull(copy.importedId());
      known.put(
          id, new SourceVersion(key, id, copy.sizeBytes(), copy.etag(), copy.modified(), false));
    }
    var olderIds =
        new LinkedHashSet<>(pass.row().lastSearch().versionIds().getOrDefault(name(), List.of()));
    olderIds.addAll(known.keySet());
    olderIds.remove(current.id());

    var history = new ArrayList<SourceVersion>();
    Consumer<SourceVersion> add =
        found -> {
          var copied = known.get(found.id());
          history.add(copied != null && isSame(copied, found) ? copied : found);
        };
    return SequentialFutures.forEach(
            List.copyOf(olderIds),
            id -> bucket.source().find(key, id).onSuccess(found -> found.ifPresent(add)))
        .map(_ -> {
          add.accept(current);
          if (bucket.source().isVersioned() && !isHistoryKnown()) {
            pass.tally().recordMissingHistory();
            bucket.report(
                ImportIssueCode.HIDDEN,
                key,
                null,
                "MinIO does not list its versions, so older ones may be missing here.");
          }
          return history;
        });
  }

  private String name() {
    return bucket.name() + "/" + key;
  }

  /// A search of the drives hands over its names in batches, and only the last one is remembered.
  private boolean isHistoryKnown() {
    var search = pass.row().lastSearch();
    return search.versionIds().containsKey(name())
        || (!search.drives().isEmpty() && !search.names().contains(name()));
  }

  /// A listing has times in milliseconds, and a delete marker may have been found without one.
  private static boolean isSame(SourceVersion copied, SourceVersion current) {
    return copied.id().equals(current.id())
        && Objects.equals(copied.etag(), current.etag())
        && (current.isMarker()
            || copied.modified().getEpochSecond() == current.modified().getEpochSecond());
  }
}
