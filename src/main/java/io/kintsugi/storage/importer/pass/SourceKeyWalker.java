package io.kintsugi.storage.importer.pass;

import static java.util.Objects.requireNonNull;

import io.kintsugi.common.throttle.TaskLimiter;
import io.kintsugi.contract.importer.CatalogImportContract;
import io.kintsugi.contract.importer.CatalogImportContract.GetKeyHistories;
import io.kintsugi.contract.importer.CatalogImportContract.KeyHistories;
import io.kintsugi.contract.importer.CatalogImportContract.LocalVersion;
import io.kintsugi.contract.importer.ImportContract.ImportIssueCode;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.storage.importer.copy.BucketContext;
import io.kintsugi.storage.importer.source.HistoryAssembler;
import io.kintsugi.storage.importer.source.HistoryAssembler.History;
import io.kintsugi.storage.importer.source.SourceVersion;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.stream.Collectors;

/// Visits the keys that a bucket still has at the source, one page of the listing at a time. Unlike
/// [BucketWalker], it looks at keys that exist only here only if asked to.
record SourceKeyWalker(PassContext pass, BucketContext bucket, Visitor visitor) {
  private static final int CONCURRENT_KEYS = 32;
  private static final int PAGE_KEYS = 1_000;

  interface Visitor {
    /// Gets the versions of one key, oldest first. The source has at least one, except in
    /// [#runLocal].
    Future<?> visit(List<SourceVersion> source, List<LocalVersion> local);
  }

  /// @param afterPage gets the histories of each page once they have been visited, and returns
  ///   whether to go on
  Future<Void> run(String afterKey, Function<List<History>, Future<Boolean>> afterPage) {
    var assembler = new HistoryAssembler(afterKey);
    var next = new AtomicReference<>(pass.retry(() -> bucket.source().listPage(afterKey, null)));
    return SequentialFutures.repeat(() ->
        requireNonNull(next.get())
            .compose(page -> {
              var histories = assembler.add(page).stream().filter(this::isValid).toList();
              var markers = page.next();
              if (markers != null) {
                next.set(pass.retry(() -> bucket.source().listPage(afterKey, markers)));
              }
              return visit(histories)
                  .compose(_ -> afterPage.apply(histories))
                  .map(more -> more && markers != null);
            }));
  }

  /// Visits the keys that the bucket has here, without asking the source for their versions.
  Future<Void> runLocal() {
    return BucketWalker.forEachLocalPage(
        pass,
        bucket.name(),
        "",
        null,
        keys -> visit(keys.stream().map(key -> new History(key, List.of(), false)).toList()));
  }

  /// Visits the keys that the operator has named as hidden.
  Future<Void> runNamed() {
    var start = bucket.name() + "/";
    var keys =
        pass.row().lastSearch().names().stream()
            .filter(name -> name.startsWith(start + pass.row().source().prefix()))
            .map(name -> name.substring(start.length()))
            .toList();
    return TaskLimiter.forEach(keys, CONCURRENT_KEYS, this::visitNamed);
  }

  private Future<?> visitNamed(String key) {
    var source = new ArrayList<SourceVersion>();
    return load(List.of(key))
        .compose(found -> {
          var copies =
              found.versions().stream()
                  .filter(version -> pass.sourceId().equals(version.source()))
                  .toList();
          return bucket.attempt(
              key,
              null,
              () -> new HiddenKeyReader(pass, bucket, key).read(copies).onSuccess(source::addAll));
        })
        .compose(
            _ -> visit(source.isEmpty() ? List.of() : List.of(new History(key, source, false))));
  }

  private boolean isValid(History history) {
    if (history.tooLong()) {
      reportTooLong(history.key());
      return false;
    }
    if (history.key().indexOf('\0') >= 0) {
      bucket.report(ImportIssueCode.REFUSED, history.key(), null, "A key must not contain NUL.");
      return false;
    }
    return true;
  }

  private Future<Void> visit(List<History> histories) {
    if (histories.isEmpty()) {
      return Future.succeededFuture();
    }
    if (histories.size() > PAGE_KEYS) {
      return visitHalves(histories);
    }
    return load(histories.stream().map(History::key).toList())
        .compose(found -> {
          if (found.tooMany()) {
            return visitHalves(histories);
          }
          var local = found.versions().stream().collect(Collectors.groupingBy(LocalVersion::key));
          return TaskLimiter.forEach(
              histories,
              CONCURRENT_KEYS,
              history -> {
                pass.requireActive();
                pass.recordProgress();
                return visitor.visit(
                    history.versions(), local.getOrDefault(history.key(), List.of()));
              });
        });
  }

  private Future<Void> visitHalves(List<History> histories) {
    if (histories.size() == 1) {
      reportTooLong(histories.getFirst().key());
      return Future.succeededFuture();
    }
    return SequentialFutures.forEach(
        SequentialFutures.partition(histories, Math.ceilDiv(histories.size(), 2)), this::visit);
  }

  private void reportTooLong(String key) {
    bucket.report(ImportIssueCode.REFUSED, key, null, BucketWalker.TOO_LONG);
  }

  private Future<KeyHistories> load(List<String> keys) {
    return pass.retry(() ->
        pass.request(
            CatalogImportContract.GET_KEY_HISTORIES, new GetKeyHistories(bucket.name(), keys)));
  }
}
