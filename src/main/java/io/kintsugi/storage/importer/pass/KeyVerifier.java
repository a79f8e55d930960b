package io.kintsugi.storage.importer.pass;

import io.kintsugi.contract.catalog.CatalogAttributeContract;
import io.kintsugi.contract.catalog.CatalogAttributeContract.UpdateVersionAttributes;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.HeadObject;
import io.kintsugi.contract.catalog.CatalogContract.ObjectHead;
import io.kintsugi.contract.importer.CatalogImportContract.LocalVersion;
import io.kintsugi.contract.importer.ImportContract.ImportIssueCode;
import io.kintsugi.contract.importer.ImportContract.ImportStep;
import io.kintsugi.contract.model.object.ByteRange;
import io.kintsugi.contract.model.object.ImportAttributes;
import io.kintsugi.contract.object.ObjectContract;
import io.kintsugi.contract.object.ObjectContract.GetObject;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.core.stream.BufferLease;
import io.kintsugi.core.stream.StreamTransport;
import io.kintsugi.storage.importer.copy.BucketContext;
import io.kintsugi.storage.importer.copy.EtagCalculator;
import io.kintsugi.storage.importer.copy.KeyComparison;
import io.kintsugi.storage.importer.copy.VersionTransfer;
import io.kintsugi.storage.importer.source.ImportFailures;
import io.kintsugi.storage.importer.source.SourceMetadata;
import io.kintsugi.storage.importer.source.SourceVersion;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.util.HashMap;
import java.util.List;

/// Follows the tags and locks of a key's versions, and reports every other difference.
///
/// A full verification reads each copy from its shards, and recomputes its ETag. The original is
/// downloaded only if its own ETag does not prove that the content is equal.
final class KeyVerifier {
  private final BucketContext bucket;
  private final PassContext pass;
  private final String key;
  private final KeyComparison comparison;

  KeyVerifier(
      PassContext pass,
      BucketContext bucket,
      String key,
      List<SourceVersion> source,
      List<LocalVersion> local) {
    this.bucket = bucket;
    this.key = key;
    this.pass = pass;
    comparison = KeyComparison.of(source, local, pass.sourceId());
  }

  Future<?> run() {
    if (!comparison.isInOrder()) {
      bucket.report(ImportIssueCode.DIFFERENT, key, null, "Its versions are in another order.");
    }
    if (!comparison.foreign().isEmpty() && !comparison.source().isEmpty()) {
      bucket.report(ImportIssueCode.DIFFERENT, key, null, "The key was written here.");
    }
    for (var version : comparison.obsolete()) {
      bucket.report(
          ImportIssueCode.DIFFERENT,
          key,
          version.importedId(),
          "The source has replaced or deleted it.");
    }
    return SequentialFutures.forEach(
        comparison.source(), version -> bucket.attempt(key, version.id(), () -> verify(version)));
  }

  private Future<?> verify(SourceVersion version) {
    var copy = comparison.copyOf(version);
    if (version.isMarker()) {
      return copy == null ? Future.failedFuture(missing()) : Future.succeededFuture();
    }
    var transfer = new VersionTransfer(bucket, version);
    return transfer
        .describe()
        .recover(cause ->
            // What could not be compared is not verified.
            Future.failedFuture(
                ImportFailures.issueOf(KintsugiException.from(cause)) == ImportIssueCode.CHANGED
                    ? different(KintsugiException.from(cause).text())
                    : cause))
        .compose(metadata -> {
          if (copy == null) {
            throw missing();
          }
          var head = new HeadObject(bucket.name(), key, copy.versionId());
          return updateAttributes(copy, metadata)
              .compose(_ -> pass.request(CatalogContract.HEAD_OBJECT, head))
              .compose(found -> {
                if (!metadata.describes(found.info())) {
                  throw different("Its content type, headers or metadata differ.");
                }
                return pass.kind() == ImportStep.VERIFY
                    ? compareContent(version, transfer, found)
                    : Future.succeededFuture();
              });
        });
  }

  private Future<?> updateAttributes(LocalVersion copy, SourceMetadata metadata) {
    var state = ImportAttributes.stateOf(metadata.attributes());
    if (copy.importedId() == null) {
      return state.equals(copy.state())
          ? Future.succeededFuture()
          : Future.failedFuture(different("It was written here, and its tags or lock differ."));
    }
    if (copy.isChangedByClient() && !state.equals(copy.state())) {
      throw different("Its tags, retention or legal hold were changed here.");
    }
    if (state.equals(copy.importedState())) {
      return Future.succeededFuture();
    }
    var values = new HashMap<>(metadata.attributes());
    values.put(ImportAttributes.STATE, state);
    return pass.request(
            CatalogAttributeContract.UPDATE_VERSION_ATTRIBUTES,
            new UpdateVersionAttributes(
                bucket.name(), key, copy.versionId(), ImportAttributes.MUTABLE, values, true))
        .onSuccess(_ -> pass.tally().countUpdated());
  }

  private Future<Void> compareContent(
      SourceVersion version, VersionTransfer transfer, ObjectHead copy) {
    return bucket
        .transfer(version.sizeBytes(), () -> computeEtag(copy))
        .compose(etag ->
            etag.equals(version.etag())
                ? Future.succeededFuture(true)
                : transfer
                    .computeEtag(copy.partSizes())
                    .map(etag::equals)
                    .recover(cause ->
                        ImportFailures.issueOf(KintsugiException.from(cause))
                                == ImportIssueCode.CHANGED
                            ? Future.succeededFuture(false)
                            : Future.failedFuture(cause)))
        .compose(equal ->
            equal
                ? Future.succeededFuture()
                : Future.failedFuture(different("Its content differs.")));
  }

  private Future<String> computeEtag(ObjectHead copy) {
    pass.requireActive();
    var etag = new EtagCalculator(copy.partSizes());
    var stream = pass.env().streams().listen(StreamTransport.OBJECT_WINDOW_BYTES);
    Promise<Void> ended = Promise.promise();
    stream.exceptionHandler(ended::tryFail);
    stream.endHandler(_ -> ended.tryComplete());
    stream.handler(bytes -> {
      stream.pause();
      pass.tally().countTransferred(bytes.length());
      pass.recordProgress();
      pass.env()
          .compute(() -> etag.update(bytes))
          .onSuccess(_ -> {
            BufferLease.release(bytes);
            stream.resume();
          })
          .onFailure(ended::tryFail);
    });
    stream.resume();
    var request =
        new GetObject(bucket.name(), key, copy.versionId(), ByteRange.ALL, stream.ticket());
    var read = pass.request(ObjectContract.GET_OBJECT, request).compose(_ -> ended.future());
    return pass.stoppable(read, () -> ended.tryFail(pass.stop()))
        .onFailure(cause -> stream.cancel(KintsugiException.from(cause)))
        .map(_ -> etag.finish());
  }

  private static KintsugiException missing() {
    return different("It is missing here.");
  }

  private static KintsugiException different(String message) {
    return ImportFailures.issue(ImportIssueCode.DIFFERENT, message);
  }
}
