package io.kintsugi.storage.importer.pass;

import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.GetBucket;
import io.kintsugi.contract.importer.CatalogImportContract;
import io.kintsugi.contract.importer.CatalogImportContract.BucketClaim;
import io.kintsugi.contract.importer.CatalogImportContract.ListBucketClaims;
import io.kintsugi.contract.importer.CatalogImportContract.SaveBucketClaim;
import io.kintsugi.contract.importer.ImportContract.ImportIssueCode;
import io.kintsugi.contract.importer.ImportContract.ImportStep;
import io.kintsugi.contract.importer.ImportContract.PassCounts;
import io.kintsugi.contract.importer.ImportContract.PassReport;
import io.kintsugi.contract.importer.ImportContract.SourceCredentials;
import io.kintsugi.contract.importer.ImportContract.SourceTotals;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.storage.importer.copy.BucketContext;
import io.kintsugi.storage.importer.copy.DeletionHold;
import io.kintsugi.storage.importer.source.HistoryAssembler;
import io.kintsugi.storage.importer.source.ImportFailures;
import io.kintsugi.storage.importer.source.SourceBucket;
import io.kintsugi.storage.importer.source.SourceConnector;
import io.vertx.core.Future;
import java.util.List;
import java.util.LongSummaryStatistics;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/// One attempt at a pass over all buckets of an import, from its last checkpoint.
final class ImportPass {
  /// What a pass does with a bucket whose settings are up to date.
  interface BucketWork {
    Future<?> run(BucketContext bucket, BucketPreparation preparation, BucketCatchUp catchUp);
  }

  private final PassContext pass;
  private final SourceConnector connector;
  private final PassReport start;
  private final QuotaForecast quotas;
  private Map<String, String> identities = Map.of();
  private @Nullable SourceCredentials decrypted;
  private boolean ended;

  ImportPass(PassContext pass, SourceConnector connector) {
    this.pass = pass;
    this.connector = connector;
    start = pass.tally().checkpoint();
    quotas = new QuotaForecast(pass);
  }

  /// @param configuredKey the access key of this node's configuration
  Future<PassReport> run(String configuredKey) {
    var source = pass.row().source();
    return listBuckets()
        .compose(names -> {
          var credentials = credentials();
          var minio = new MinioSource(pass, connector.openServer(source, credentials));
          pass.tally().setBucketsTotal(names.size());
          if (!MovePass.checksSpace(pass)
              && (start.totals() == null
                  || (source.move() && pass.isFinishing() && start.bucket() == null))) {
            countVersions(names);
          }
          var first = requireNonNullElse(start.bucket(), "");
          var remaining =
              IntStream.range(0, names.size())
                  .filter(i -> names.get(i).compareTo(first) >= 0)
                  .boxed()
                  .toList();
          var reserve = new SpaceReserve(pass, minio);
          Future<?> visited =
              source.move()
                  ? new MovePass(
                          pass,
                          minio,
                          reserve,
                          (name, work) -> visitBucket(name, false, minio, reserve, work))
                      .run(names, remaining)
                  : copyBuckets(names, remaining, minio, reserve);
          return visited
              .compose(_ -> noteVanishedBuckets(Set.copyOf(names)))
              .compose(_ -> {
                reportHiddenObjects(Set.copyOf(names));
                return minio
                    .reviewUsers(
                        names,
                        credentials.accessKey(),
                        credentials.accessKey().equals(configuredKey))
                    .mapEmpty();
              })
              .andThen(_ -> minio.close());
        })
        .andThen(_ -> ended = true)
        .map(_ -> pass.tally().end(pass.env().clock().instant()));
  }

  /// Named buckets are imported even if the source reveals no identities.
  private Future<List<String>> listBuckets() {
    var named = pass.row().source().buckets();
    return (named.isEmpty()
            ? pass.retry(this::listIdentities)
            : listIdentities().otherwise(Map.of()))
        .map(found -> {
          identities = found;
          return List.copyOf(new TreeSet<>(named.isEmpty() ? found.keySet() : named));
        });
  }

  private Future<Map<String, String>> listIdentities() {
    return Future.succeededFuture(pass.row())
        .compose(row -> connector.listIdentities(pass.env(), row.source(), credentials()));
  }

  private Future<String> readIdentity(String name) {
    return pass.retry(this::listIdentities)
        .map(found -> found.getOrDefault(name, ""))
        .recover(cause ->
            SourceBucket.hasStatus(cause, 400, 403, 404, 405, 501)
                ? Future.succeededFuture("")
                : Future.failedFuture(cause));
  }

  /// Fails the verification of a finish if hidden objects may be missing, unless that is accepted.
  private void reportHiddenObjects(Set<String> buckets) {
    var search = pass.row().lastSearch();
    long elsewhere =
        search.names().stream()
            .filter(name -> !buckets.contains(name.substring(0, name.indexOf('/'))))
            .count();
    if (elsewhere > 0) {
      var message =
          "Of the hidden names, %s are in buckets that are not imported.".formatted(elsewhere);
      pass.tally().report(ImportIssueCode.HIDDEN, "", null, null, message);
    }

    var gaps = pass.tally().listingGaps();
    if (gaps == null || (pass.writes() && !ImportTransitions.isForced(pass.row()))) {
      return;
    }
    var gap = HiddenObjectCheck.findGap(search, gaps);
    boolean fails =
        gap != null
            && pass.kind().compares()
            && pass.isFinishing()
            && !search.accepted().contains(Risk.HIDDEN_OBJECTS);
    var message =
        gap == null
            ? HiddenObjectCheck.describe(requireNonNull(search.searched()))
            : gap + HiddenObjectCheck.advice(pass.row().id());
    pass.tally()
        .report(
            fails ? ImportIssueCode.DIFFERENT : ImportIssueCode.HIDDEN, "", null, null, message);
  }

  private SourceBucket open(String name) {
    return connector.open(pass.env(), pass.row().source(), credentials(), name);
  }

  /// Decrypts only once, because a pass can outlast the retirement of the key.
  private SourceCredentials credentials() {
    decrypted = decrypted == null ? connector.decrypt(pass.row()) : decrypted;
    return decrypted;
  }

  /// Lists all buckets beside the first pass, so that it can tell its progress. The pass itself
  /// reports what cannot be listed.
  private void countVersions(List<String> names) {
    var sizes = new LongSummaryStatistics();
    SequentialFutures.forEach(
            names,
            name ->
                Future.succeededFuture(name)
                    .map(this::open)
                    .compose(bucket -> {
                      var assembler = new HistoryAssembler("");
                      var next = new AtomicReference<@Nullable Map<String, String>>();
                      return SequentialFutures.repeat(() ->
                              ended
                                  ? Future.succeededFuture(false)
                                  : pass.retry(() -> bucket.listPage("", next.get()))
                                      .map(page -> {
                                        assembler
                                            .add(page)
                                            .forEach(history ->
                                                history
                                                    .versions()
                                                    .forEach(version ->
                                                        sizes.accept(version.sizeBytes())));
                                        next.set(page.next());
                                        return page.next() != null;
                                      }))
                          .andThen(_ -> bucket.close());
                    })
                    .otherwiseEmpty())
        .onSuccess(_ -> pass.tally().setTotals(new SourceTotals(sizes.getCount(), sizes.getSum())));
  }

  private Future<?> copyBuckets(
      List<String> names, List<Integer> remaining, MinioSource minio, SpaceReserve reserve) {
    return estimateSpace(reserve)
        .compose(_ ->
            SequentialFutures.forEach(remaining, i -> copyBucket(names.get(i), i, minio, reserve)))
        // Only now is it known whether the source is MinIO.
        .compose(_ -> estimateSpace(reserve).mapEmpty());
  }

  private Future<?> estimateSpace(SpaceReserve reserve) {
    if (pass.kind() != ImportStep.DRY_RUN) {
      return Future.succeededFuture();
    }
    return reserve
        .survey(null)
        .onSuccess(pool -> {
          long freeBytes = pool.roomBytes();
          pass.tally()
              .estimateSpace(
                  pool.layout(), freeBytes == Long.MAX_VALUE ? null : Long.valueOf(freeBytes));
        });
  }

  private Future<?> copyBucket(
      String name, int bucketsDone, MinioSource minio, SpaceReserve reserve) {
    var afterKey = name.equals(start.bucket()) ? start.afterKey() : null;
    return pass.advance(bucketsDone, name, afterKey)
        .compose(_ ->
            visitBucket(
                name,
                afterKey != null,
                minio,
                reserve,
                (bucket, preparation, catchUp) ->
                    walk(bucket, catchUp, bucketsDone, afterKey, minio.isDetected())
                        .compose(_ -> preparation.settleLifecycle().mapEmpty())
                        .compose(_ -> preparation.saveClaim())
                        .compose(_ -> preparation.applyQuota().mapEmpty())));
  }

  /// Prepares a bucket for the work, and reports a failure that concerns only this bucket.
  private Future<?> visitBucket(
      String name, boolean resumed, MinioSource minio, SpaceReserve reserve, BucketWork work) {
    return Future.succeededFuture(name)
        .map(this::open)
        .compose(source -> {
          var identity = identities.getOrDefault(name, "");
          var catchUp =
              new BucketCatchUp(pass, reserve, name, identity, () -> readIdentity(name), resumed);
          var preparation = new BucketPreparation(pass, name, source, minio, catchUp);
          var visited =
              preparation
                  .run(!resumed)
                  .compose(bucket -> {
                    reserve.useBucket(preparation.bucket());
                    var before = pass.tally().counts();
                    return work.run(bucket, preparation, catchUp)
                        .compose(_ -> forecastQuota(name, before).mapEmpty());
                  });
          return pass.stoppable(visited, source::close).andThen(_ -> source.close());
        })
        .recover(cause -> {
          var failure = KintsugiException.from(cause);
          var code =
              failure.is(FailureCode.NOT_FOUND) && failure.is(FailureReason.BUCKET)
                  ? ImportIssueCode.CONFLICT
                  : ImportFailures.issueOf(failure);
          if (code == null || RetryPolicy.isRetryable(failure)) {
            return Future.failedFuture(cause);
          }
          return (SourceBucket.hasStatus(cause, 404)
                  ? listOwnClaims(name)
                  : Future.succeededFuture(List.<BucketClaim>of()))
              .compose(claims -> {
                if (!claims.isEmpty()) {
                  return reportVanished(claims.getFirst()).mapEmpty();
                }
                pass.tally().report(code, name, null, null, failure.text());
                return Future.succeededFuture();
              });
        });
  }

  private Future<?> forecastQuota(String bucket, PassCounts before) {
    var after = pass.tally().counts();
    return pass.kind() == ImportStep.DRY_RUN
        ? quotas.add(
            bucket, after.copied() - before.copied(), after.copiedBytes() - before.copiedBytes())
        : Future.succeededFuture();
  }

  private Future<Void> walk(
      BucketContext bucket,
      BucketCatchUp catchUp,
      int bucketsDone,
      @Nullable String afterKey,
      boolean hidesKeys) {
    if (hidesKeys) {
      pass.tally().recordHidingSource();
    }
    Function<String, BucketWalker> walkAfter =
        key -> new BucketWalker(pass, bucket, catchUp, bucketsDone, key, hidesKeys);
    return walkAfter
        .apply(requireNonNullElse(afterKey, ""))
        .run()
        .compose(_ ->
            pass.writes() ? catchUp.settle(bucket, walkAfter.apply("")) : Future.succeededFuture());
  }

  private Future<List<BucketClaim>> listOwnClaims(@Nullable String bucket) {
    var id = pass.row().id();
    return pass.request(CatalogImportContract.LIST_BUCKET_CLAIMS, new ListBucketClaims(bucket))
        .map(found -> found.claims().stream().filter(each -> each.importId().equals(id)).toList());
  }

  private Future<Void> noteVanishedBuckets(Set<String> names) {
    return listOwnClaims(null)
        .compose(claims ->
            SequentialFutures.forEach(
                claims.stream().filter(claim -> !names.contains(claim.bucket())).toList(),
                this::reportVanished));
  }

  /// A claim outlives its bucket, and one that is gone on both sides is no difference.
  private Future<?> reportVanished(BucketClaim claim) {
    var name = claim.bucket();
    var policy = DeletionPolicy.of(claim.settings()).afterVanishing();
    pass.tally().clearHold(name);
    if (policy.hold() != null && policy.hold().decision() != DeletionHold.Decision.OPEN) {
      return Future.succeededFuture();
    }
    var advice =
        pass.row().source().move()
            ? "What was moved exists only here, so do not delete it. Restore it at the source, or keep the copies"
            : "Restore it, delete it here, or keep the copies";
    var message =
        "%s It was kept here, without imported lifecycle rules. %s (`kintsugi import sync %s --keep-copies %s`)."
            .formatted(DeletionHold.Reason.VANISHED.describe(), advice, pass.row().id(), name);
    var code = pass.kind().compares() ? ImportIssueCode.DIFFERENT : ImportIssueCode.CONFLICT;
    return pass.request(CatalogContract.GET_BUCKET, new GetBucket(name))
        .compose(_ -> BucketPreparation.removeImportedLifecycle(pass, claim))
        .compose(withoutRules -> {
          pass.tally().recordHold(name, 0);
          pass.tally().report(code, name, null, null, message);
          var next = new SaveBucketClaim(policy.storeIn(withoutRules), pass.env().epoch());
          return next.claim().equals(claim)
              ? Future.succeededFuture()
              : pass.request(CatalogImportContract.SAVE_BUCKET_CLAIM, next).mapEmpty();
        })
        .recover(cause ->
            ImportFailures.isMissing(cause)
                ? Future.succeededFuture()
                : Future.failedFuture(cause));
  }
}
