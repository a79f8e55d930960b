package io.kintsugi.storage.importer.pass;

import io.kintsugi.contract.catalog.CatalogAttributeContract;
import io.kintsugi.contract.catalog.CatalogAttributeContract.UpdateVersionAttributes;
import io.kintsugi.contract.catalog.CatalogContract.ObjectHead;
import io.kintsugi.contract.importer.ImportContract.ImportIssueCode;
import io.kintsugi.contract.model.object.ByteRange;
import io.kintsugi.contract.model.object.ImportAttributes;
import io.kintsugi.contract.model.object.ObjectInfo;
import io.kintsugi.contract.object.ObjectContract;
import io.kintsugi.contract.object.ObjectContract.GetObject;
import io.kintsugi.contract.object.ObjectContract.ObjectOpened;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.stream.BufferLease;
import io.kintsugi.core.stream.StreamTransport;
import io.kintsugi.storage.importer.copy.BucketContext;
import io.kintsugi.storage.importer.copy.ContentCrc;
import io.kintsugi.storage.importer.copy.EtagCalculator;
import io.kintsugi.storage.importer.copy.VersionTransfer;
import io.kintsugi.storage.importer.source.ImportFailures;
import io.kintsugi.storage.importer.source.SourceMetadata;
import io.kintsugi.storage.importer.source.SourceVersion;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.util.HashMap;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Compares one copy with its original, for a verification or before a move deletes the original.
record CopyVerifier(PassContext pass, BucketContext bucket) {
  /// Gives the copy the original's tags and lock, unless a client has changed them here.
  ///
  /// @param importedState the digest of the copy's tags and lock as they were imported
  /// @param presentState the same as they are now
  Future<?> followAttributes(
      String key,
      String versionId,
      String importedState,
      String presentState,
      SourceMetadata metadata) {
    var state = ImportAttributes.stateOf(metadata.attributes());
    if (!presentState.equals(importedState) && !state.equals(presentState)) {
      throw different("Its tags, retention or legal hold were changed here.");
    }
    if (state.equals(importedState)) {
      return Future.succeededFuture();
    }
    var values = new HashMap<>(metadata.attributes());
    values.put(ImportAttributes.STATE, state);
    return pass.request(
            CatalogAttributeContract.UPDATE_VERSION_ATTRIBUTES,
            new UpdateVersionAttributes(
                bucket.name(), key, versionId, ImportAttributes.MUTABLE, values, true))
        .onSuccess(_ -> pass.tally().countUpdated());
  }

  /// Compares a copy with the parts that were just received for it, which saves a second MD5.
  /// Returns its metadata, or empty if [#compareContent] has to decide.
  ///
  /// @param current whether it should be the current version here, whose lookup is cheaper
  Future<Optional<ObjectInfo>> readNewCopy(
      SourceVersion version, String copyId, boolean current, List<ContentCrc> received) {
    if (received.isEmpty()) {
      return Future.succeededFuture(Optional.empty());
    }
    var crc = new ContentCrc();
    Function<Buffer, Future<?>> update =
        bytes -> {
          crc.update(bytes);
          return Future.succeededFuture();
        };
    return read(version, current ? null : copyId, update)
        .map(opened ->
            Optional.of(opened.info())
                .filter(_ -> opened.versionId().equals(copyId) && crc.consistsOf(received)))
        .otherwise(Optional.empty());
  }

  /// Reads the copy from its shards.
  Future<Void> compareContent(SourceVersion version, ObjectHead copy) {
    var transfer = new VersionTransfer(bucket, version);
    return computeEtag(version, copy)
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

  private Future<String> computeEtag(SourceVersion version, ObjectHead copy) {
    var etag = new EtagCalculator(copy.partSizes());
    return read(version, copy.versionId(), bytes -> pass.env().compute(() -> etag.update(bytes)))
        .map(_ -> etag.finish());
  }

  /// Small copies are still in the page cache. Large ones would only evict what clients read.
  private Future<ObjectOpened> read(
      SourceVersion version, @Nullable String versionId, Function<Buffer, Future<?>> consumer) {
    return version.sizeBytes() < BucketContext.LARGE_BYTES
        ? read(ObjectContract.GET_OBJECT, version.key(), versionId, consumer)
        : pass.largeReadBacks()
            .run(() -> read(ObjectContract.READ_BACK_OBJECT, version.key(), versionId, consumer));
  }

  private Future<ObjectOpened> read(
      RpcMethod<GetObject, ObjectOpened> method,
      String key,
      @Nullable String versionId,
      Function<Buffer, Future<?>> consumer) {
    pass.requireActive();
    var stream = pass.env().streams().listen(StreamTransport.OBJECT_WINDOW_BYTES);
    Promise<Void> ended = Promise.promise();
    stream.exceptionHandler(ended::tryFail);
    stream.endHandler(_ -> ended.tryComplete());
    stream.handler(bytes -> {
      stream.pause();
      pass.tally().countTransferred(bytes.length());
      pass.recordProgress();
      consumer
          .apply(bytes)
          .onSuccess(_ -> {
            BufferLease.release(bytes);
            stream.resume();
          })
          .onFailure(ended::tryFail);
    });
    stream.resume();
    var request = new GetObject(bucket.name(), key, versionId, ByteRange.ALL, stream.ticket());
    var read = pass.request(method, request).compose(opened -> ended.future().map(opened));
    return pass.stoppable(read, () -> ended.tryFail(pass.stop()))
        .onFailure(cause -> stream.cancel(KintsugiException.from(cause)));
  }

  private static KintsugiException different(String message) {
    return ImportFailures.issue(ImportIssueCode.DIFFERENT, message);
  }
}
