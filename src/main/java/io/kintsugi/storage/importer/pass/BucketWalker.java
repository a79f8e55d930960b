package io.kintsugi.storage.importer.pass;

import io.kintsugi.common.key.Utf8Order;
import io.kintsugi.common.throttle.TaskLimiter;
import io.kintsugi.contract.importer.CatalogImportContract;
import io.kintsugi.contract.importer.CatalogImportContract.GetKeyHistories;
import io.kintsugi.contract.importer.CatalogImportContract.KeyHistories;
import io.kintsugi.contract.importer.CatalogImportContract.ListKeys;
import io.kintsugi.contract.importer.CatalogImportContract.LocalVersion;
import io.kintsugi.contract.importer.ImportContract.ImportIssueCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.storage.importer.copy.BucketContext;
import io.kintsugi.storage.importer.copy.DeletionRound.Phase;
import io.kintsugi.storage.importer.copy.KeySynchronizer;
import io.kintsugi.storage.importer.source.HistoryAssembler;
import io.kintsugi.storage.importer.source.ImportFailures;
import io.kintsugi.storage.importer.source.SourceDocuments;
import io.kintsugi.storage.importer.source.SourceVersion;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Visits every key of a bucket that exists at the source or here, one page of the listing at a
/// time.
final class BucketWalker {
  static final String TOO_LONG =
      "The key has more than %s versions, or their names and tags are too large together."
          .formatted(CatalogImportContract.MAX_VERSIONS);

  private static final int CONCURRENT_KEYS = 32;
  private static final int PAGE_KEYS = 1_000;
  private static final int MAX_PLANS = 3;

  private final BucketContext bucket;
  private final PassContext pass;
  private final BucketCatchUp catchUp;
  private final int bucketsDone;
  private final String startKey;
  private final HistoryAssembler assembler;
  private final boolean hidesKeys;

  /// The keys that the operator has named as hidden, and that have not been visited yet.
  private final Set<String> named = new TreeSet<>();

  private Future<SourceDocuments.ListingPage> nextPage = Future.succeededFuture();

  /// Every key up to this one is done.
  private String cursor;

  /// @param startKey the key to continue after, or empty
  /// @param hidesKeys whether the source is MinIO, whose listing leaves out some keys
  BucketWalker(
      PassContext pass,
      BucketContext bucket,
      BucketCatchUp catchUp,
      int bucketsDone,
      String startKey,
      boolean hidesKeys) {
    this.hidesKeys = hidesKeys;
    this.bucket = bucket;
    this.bucketsDone = bucketsDone;
    this.startKey = startKey;
    this.pass = pass;
    this.catchUp = catchUp;
    assembler = new HistoryAssembler(startKey);
    cursor = startKey;
    var prefix = bucket.name() + "/";
    pass.row().lastSearch().names().stream()
        .filter(name -> name.startsWith(prefix + keyPrefix()))
        .forEach(name -> named.add(name.substring(prefix.length())));
  }

  private String keyPrefix() {
    return pass.row().source().prefix();
  }

  private Future<SourceDocuments.ListingPage> list(@Nullable Map<String, String> next) {
    return pass.retry(() -> bucket.source().listPage(startKey, next));
  }

  Future<Void> run() {
    nextPage = list(null);
    return SequentialFutures.repeat(() -> nextPage.compose(this::visitPage))
        .compose(_ -> visitKeys(List.copyOf(named), Map.of()));
  }

  private Future<Boolean> visitPage(SourceDocuments.ListingPage page) {
    catchUp.onPageListed();
    var histories = new LinkedHashMap<String, List<SourceVersion>>();
    var listed = new HashSet<String>();
    var last = cursor;
    for (var history : assembler.add(page)) {
      var key = history.key();
      if (key.indexOf('\0') >= 0) {
        bucket.report(ImportIssueCode.REFUSED, key, null, "A key must not contain NUL.");
        continue;
      }
      if (history.tooLong()) {
        reportTooLong(key);
      } else {
        histories.put(key, history.versions());
      }
      listed.add(key);
      last = Utf8Order.compare(key, last) > 0 ? key : last;
    }
    boolean more = page.next() != null;
    if (more) {
      nextPage = list(page.next());
    }
    var through = last;
    return visitUnlisted(listed, more ? through : null)
        .compose(_ -> visitKeys(List.copyOf(histories.keySet()), histories))
        .compose(_ -> {
          cursor = through;
          return more && catchUp.phase() == Phase.SURVEYING
              ? pass.advance(bucketsDone, bucket.name(), cursor).map(true)
              : Future.succeededFuture(more);
        });
  }

  /// Visits the keys in the range of a page that exist only here.
  private Future<Void> visitUnlisted(Set<String> listed, @Nullable String through) {
    return forEachLocalPage(
        pass,
        bucket.name(),
        cursor,
        through,
        keys -> visitKeys(keys.stream().filter(key -> !listed.contains(key)).toList(), Map.of()));
  }

  /// Visits the keys within the import's prefix that a bucket has here.
  ///
  /// @param through null to go on to the end
  static Future<Void> forEachLocalPage(
      PassContext pass,
      String bucket,
      String afterKey,
      @Nullable String through,
      Function<List<String>, Future<Void>> visitor) {
    var prefix = pass.row().source().prefix();
    String[] after = {Utf8Order.isBefore(afterKey, prefix) ? keyBefore(prefix) : afterKey};
    var bound = through == null && !prefix.isEmpty() ? Utf8Order.prefixUpperBound(prefix) : through;
    return SequentialFutures.repeat(() ->
        pass.retry(() ->
                pass.request(
                    CatalogImportContract.LIST_KEYS,
                    new ListKeys(bucket, after[0], bound, PAGE_KEYS)))
            .compose(page -> {
              var keys = page.keys();
              if (keys.isEmpty()) {
                return Future.succeededFuture(false);
              }
              after[0] = keys.getLast();
              return visitor
                  .apply(keys.stream().filter(key -> key.startsWith(prefix)).toList())
                  .map(keys.size() == PAGE_KEYS);
            }));
  }

  /// Returns a text that sorts shortly before all keys with the prefix.
  private static String keyBefore(String prefix) {
    int last = prefix.codePointBefore(prefix.length());
    var head = prefix.substring(0, prefix.length() - Character.charCount(last));
    return last > 1 && last < Character.MIN_SURROGATE ? head + (char) (last - 1) + '\uffff' : head;
  }

  Future<Void> visitKeys(List<String> keys, Map<String, List<SourceVersion>> source) {
    if (keys.isEmpty()) {
      return Future.succeededFuture();
    }
    if (keys.size() > PAGE_KEYS) {
      return visitHalves(keys, source);
    }
    return loadHistories(keys)
        .compose(found -> {
          if (found.tooMany()) {
            return visitHalves(keys, source);
          }
          var local = found.versions().stream().collect(Collectors.groupingBy(LocalVersion::key));
          return TaskLimiter.forEach(
              keys,
              CONCURRENT_KEYS,
              key -> {
                var here = local.getOrDefault(key, List.of());
                return source.containsKey(key)
                    ? visitKey(key, source.get(key), here)
                    : visitUnlistedKey(key, here);
              });
        });
  }

  /// A key that the source may hide is asked for by name before it counts as deleted.
  private Future<?> visitUnlistedKey(String key, List<LocalVersion> local) {
    var copies =
        local.stream().filter(version -> pass.sourceId().equals(version.source())).toList();
    if (!named.contains(key) && (!hidesKeys || copies.isEmpty())) {
      return visitKey(key, List.of(), local);
    }
    var versions = new ArrayList<SourceVersion>();
    return bucket
        .attempt(
            key,
            null,
            () -> new HiddenKeyReader(pass, bucket, key).read(copies).onSuccess(versions::addAll))
        .compose(issue -> {
          if (issue.isEmpty() && versions.isEmpty() && local.isEmpty()) {
            bucket.report(ImportIssueCode.HIDDEN, key, null, "The source has no such key.");
          }
          named.remove(key);
          return issue.isPresent() ? Future.succeededFuture() : visitKey(key, versions, local);
        });
  }

  private Future<Void> visitKey(String key, List<SourceVersion> source, List<LocalVersion> local) {
    named.remove(key);
    return visitKey(key, source, local, 1)
        .onSuccess(_ -> {
          if (catchUp.phase() == Phase.SURVEYING) {
            var now = pass.env().clock().instant();
            source.forEach(version -> pass.tally().countExamined(version, now));
          }
        });
  }

  private Future<Void> visitHalves(List<String> keys, Map<String, List<SourceVersion>> source) {
    if (keys.size() == 1) {
      reportTooLong(keys.getFirst());
      return Future.succeededFuture();
    }
    return SequentialFutures.forEach(
        SequentialFutures.partition(keys, Math.ceilDiv(keys.size(), 2)),
        half -> visitKeys(half, source));
  }

  private void reportTooLong(String key) {
    bucket.report(ImportIssueCode.REFUSED, key, null, TOO_LONG);
  }

  private Future<KeyHistories> loadHistories(List<String> keys) {
    return pass.retry(() ->
        pass.request(
            CatalogImportContract.GET_KEY_HISTORIES, new GetKeyHistories(bucket.name(), keys)));
  }

  /// Starts over if the key has changed here, which includes a commit whose response was lost.
  private Future<Void> visitKey(
      String key, List<SourceVersion> source, List<LocalVersion> local, int plan) {
    pass.requireActive();
    pass.recordProgress();
    Future<?> visited =
        switch (pass.kind()) {
          case COPY -> catchUp.synchronize(bucket, key, source, local, plan == 1);
          case DRY_RUN ->
              new KeySynchronizer(bucket, key, source, local, Set.of(), new ImportRules()).run();
          default -> new KeyVerifier(pass, bucket, key, source, local).run();
        };
    return visited
        .<Void>mapEmpty()
        .recover(cause -> {
          if (!ImportFailures.isOutdatedPlan(KintsugiException.from(cause))) {
            return Future.failedFuture(cause);
          }
          if (plan == MAX_PLANS) {
            bucket.report(ImportIssueCode.CONFLICT, key, null, "The key keeps changing here.");
            return Future.succeededFuture();
          }
          return loadHistories(List.of(key))
              .compose(found -> visitKey(key, source, found.versions(), plan + 1));
        });
  }
}
