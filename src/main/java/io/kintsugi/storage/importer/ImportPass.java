package io.kintsugi.storage.importer;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.GetBucket;
import io.kintsugi.contract.importer.CatalogImportContract;
import io.kintsugi.contract.importer.CatalogImportContract.ListBucketClaims;
import io.kintsugi.contract.importer.ImportContract.ImportIssueCode;
import io.kintsugi.contract.importer.ImportContract.ImportStep;
import io.kintsugi.contract.importer.ImportContract.PassReport;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.core.SequentialFutures;
import io.vertx.core.Future;
import java.util.Set;
import java.util.stream.IntStream;

/// One attempt at a pass over all buckets of an import, from its last checkpoint.
final class ImportPass {
  private final PassContext pass;
  private final SourceConnector connector;
  private final PassReport start;

  ImportPass(PassContext pass, SourceConnector connector) {
    this.pass = pass;
    this.connector = connector;
    start = pass.tally().checkpoint();
  }

  Future<PassReport> run() {
    return pass.retry(() ->
            connector.listBuckets(pass.env(), pass.row().source(), connector.decrypt(pass.row())))
        .compose(names -> {
          pass.tally().setBucketsTotal(names.size());
          var first = requireNonNullElse(start.bucket(), "");
          var remaining =
              IntStream.range(0, names.size())
                  .filter(i -> names.get(i).compareTo(first) >= 0)
                  .boxed()
                  .toList();
          return SequentialFutures.forEach(remaining, i -> visitBucket(names.get(i), i))
              .compose(_ -> noteVanishedBuckets(Set.copyOf(names)));
        })
        .map(_ -> pass.tally().end(pass.env().clock().instant()));
  }

  private Future<?> visitBucket(String name, int bucketsDone) {
    var afterKey = name.equals(start.bucket()) ? start.afterKey() : null;
    return pass.advance(bucketsDone, name, afterKey)
        .compose(_ -> {
          var source =
              connector.open(pass.env(), pass.row().source(), connector.decrypt(pass.row()), name);
          var visited =
              new BucketPreparation(pass, name, source)
                  .run(afterKey == null)
                  .compose(bucket ->
                      new BucketWalker(bucket, bucketsDone, requireNonNullElse(afterKey, ""))
                          .run());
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
          pass.tally().report(code, name, null, null, failure.text());
          return Future.succeededFuture();
        });
  }

  private Future<Void> noteVanishedBuckets(Set<String> names) {
    return pass.request(CatalogImportContract.LIST_BUCKET_CLAIMS, new ListBucketClaims(null))
        .compose(found ->
            SequentialFutures.forEach(
                found.claims().stream()
                    .filter(claim ->
                        claim.importId().equals(pass.row().id()) && !names.contains(claim.bucket()))
                    .toList(),
                claim -> noteIfKept(claim.bucket())));
  }

  /// A claim outlives its bucket, and one that is gone on both sides is no difference.
  private Future<?> noteIfKept(String name) {
    var message = "The source no longer lists the bucket. It was kept here.";
    var code =
        pass.kind() == ImportStep.VERIFY ? ImportIssueCode.DIFFERENT : ImportIssueCode.CHANGED;
    return pass.request(CatalogContract.GET_BUCKET, new GetBucket(name))
        .onSuccess(_ -> pass.tally().report(code, name, null, null, message))
        .recover(cause ->
            KintsugiException.from(cause).is(FailureCode.NOT_FOUND)
                ? Future.succeededFuture()
                : Future.failedFuture(cause));
  }
}
