package io.kintsugi.s3.federation;

import io.kintsugi.contract.ObjectContract;
import io.kintsugi.contract.TreeWriteContract.StoredEntry;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.Committed;
import io.kintsugi.contract.catalog.CatalogContract.CreateBucket;
import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.catalog.CatalogContract.ListObjects;
import io.kintsugi.contract.catalog.CatalogMultipartContract;
import io.kintsugi.contract.model.WritePrecondition;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.stream.StreamTransport;
import io.kintsugi.s3.handler.MultipartHandlers;
import io.kintsugi.s3.handler.PutHandlers;
import io.kintsugi.s3.http.KeepAliveResponse;
import io.kintsugi.s3.http.S3RequestContext;
import io.kintsugi.s3.protocol.ObjectHeaders;
import io.kintsugi.s3.protocol.ReadPreconditions;
import io.kintsugi.s3.protocol.S3ErrorCode;
import io.kintsugi.s3.protocol.S3GatewayException;
import io.kintsugi.s3.protocol.S3NameValidator;
import io.kintsugi.s3.protocol.S3Operation;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Handles multipart uploads to federated buckets. Parts are staged as regular shards in an
/// internal bucket. On completion, the staged object is written to the tree as one file and
/// deleted.
public final class TreeMultipartHandlers {
  private static final Logger LOG = LoggerFactory.getLogger(TreeMultipartHandlers.class);
  private static final String BUCKET = ".trees";
  private static final Duration SWEEP = Duration.ofHours(1);

  /// How long a client can retry a failed completion.
  private static final Duration KEPT = Duration.ofDays(2);

  private final RuntimeEnvironment env;
  private final TreeWriteHandlers stores;
  private final TreeCopyHandlers copies;
  private final PutHandlers parts;
  private final MultipartHandlers uploads;
  private final KeepAliveResponse timeout;

  public TreeMultipartHandlers(
      RuntimeEnvironment env,
      TreeWriteHandlers stores,
      TreeCopyHandlers copies,
      PutHandlers parts,
      MultipartHandlers uploads,
      KeepAliveResponse timeout) {
    this.env = env;
    this.stores = stores;
    this.copies = copies;
    this.parts = parts;
    this.uploads = uploads;
    this.timeout = timeout;
    env.every(SWEEP, this::sweep);
  }

  private static String kept(String bucket, String key) {
    return S3NameValidator.key(bucket + "/" + key);
  }

  Future<Void> create(S3RequestContext requested, S3Operation.CreateUpload create) {
    ObjectHeaders.refuseUnkept(requested.head());
    TreeWriteHandlers.tellUnkept(requested);
    var info = ObjectHeaders.info(requested.head(), 0, env.clock().instant());
    var request =
        new CatalogMultipartContract.CreateUpload(
            BUCKET, kept(create.bucket(), create.key()), info);
    return env.bus()
        .request(CatalogMultipartContract.CREATE_UPLOAD, request)
        .recover(cause ->
            "bucket".equals(KintsugiException.from(cause).detail("what"))
                ? bucket()
                    .compose(
                        _ -> env.bus().request(CatalogMultipartContract.CREATE_UPLOAD, request))
                : Future.failedFuture(cause))
        .onSuccess(upload ->
            requested.exchange().answer(200, MultipartHandlers.created(create, upload.uploadId())))
        .mapEmpty();
  }

  private Future<?> bucket() {
    return env.bus()
        .request(CatalogContract.CREATE_BUCKET, new CreateBucket(BUCKET, null, null, null))
        .mapEmpty()
        .recover(cause ->
            KintsugiException.from(cause).is(FailureCode.CONFLICT)
                ? Future.succeededFuture()
                : Future.failedFuture(cause));
  }

  Future<Void> part(S3RequestContext requested, S3Operation.UploadPart put) {
    return parts.uploadPart(
        requested,
        new S3Operation.UploadPart(
            BUCKET, kept(put.bucket(), put.key()), put.uploadId(), put.number()));
  }

  Future<Void> partCopy(S3RequestContext requested, S3Operation.UploadPartCopy copy) {
    return copies.part(requested, copy, BUCKET, kept(copy.bucket(), copy.key()));
  }

  Future<Void> abort(S3RequestContext requested, S3Operation.AbortUpload abort) {
    return uploads.abort(
        requested,
        new S3Operation.AbortUpload(BUCKET, kept(abort.bucket(), abort.key()), abort.uploadId()));
  }

  Future<Void> list(S3RequestContext requested, S3Operation.ListParts list) {
    return uploads.parts(requested, list, BUCKET, kept(list.bucket(), list.key()));
  }

  /// Completes the upload. After a failure the staged data remains, so the client can retry.
  Future<Void> complete(S3RequestContext requested, S3Operation.CompleteUpload complete) {
    var condition = ReadPreconditions.ofTarget(requested.head());
    var kept = kept(complete.bucket(), complete.key());
    return uploads
        .listed(requested)
        .compose(listed -> {
          var response =
              env.bus()
                  .request(
                      CatalogMultipartContract.COMPLETE_UPLOAD,
                      new CatalogMultipartContract.CompleteUpload(
                          BUCKET,
                          kept,
                          complete.uploadId(),
                          listed,
                          WritePrecondition.NONE,
                          MultipartHandlers.wholeBytes(requested)))
                  .compose(whole ->
                      moved(complete, kept, whole, condition)
                          .onSuccess(_ -> forget(kept, whole.info().etag())))
                  .map(stored ->
                      MultipartHandlers.completed(requested, complete, stored.entry().etag()));
          return timeout.answer(requested.exchange(), response);
        });
  }

  private Future<StoredEntry> moved(
      S3Operation.CompleteUpload complete,
      String kept,
      Committed whole,
      WritePrecondition condition) {
    var bytes = env.streams().await(StreamTransport.OBJECT_WINDOW_BYTES);
    bytes.pause();
    return env.bus()
        .request(
            ObjectContract.GET_OBJECT,
            new ObjectContract.GetObject(BUCKET, kept, null, null, null, null, bytes.ticket()))
        .recover(cause ->
            Future.failedFuture(
                KintsugiException.from(cause).is(FailureCode.NOT_FOUND)
                    ? S3GatewayException.of(S3ErrorCode.NO_SUCH_UPLOAD)
                    : cause))
        .compose(reading -> {
          if (!reading.versionId().equals(whole.versionId())) {
            // Another upload to the same key completed concurrently.
            return Future.failedFuture(S3GatewayException.of(S3ErrorCode.OPERATION_ABORTED));
          }
          return copies.piped(
              bytes,
              sink ->
                  stores.send(
                      sink, complete.bucket(), complete.key(), reading.lengthBytes(), condition));
        })
        .onFailure(cause -> bytes.cancel(KintsugiException.from(cause)));
  }

  private void forget(String kept, String etag) {
    env.bus()
        .request(
            CatalogContract.DELETE_OBJECTS,
            new DeleteObjects(
                BUCKET, List.of(new DeleteKey(kept, null, new WritePrecondition(etag, null)))))
        .onFailure(cause ->
            LOG.warn(
                "Failed to delete staged upload key={} error={}", kept, KintsugiException.from(cause).text()));
  }

  /// Deletes staged objects that were assembled but never written to their tree.
  private void sweep() {
    var before = env.clock().instant().minus(KEPT);
    env.bus()
        .request(CatalogContract.LIST_OBJECTS, new ListObjects(BUCKET, "", null, null, 1000))
        .onSuccess(page ->
            page.objects().stream()
                .filter(object -> object.created().isBefore(before))
                .forEach(object -> forget(object.key(), object.etag())))
        .onFailure(cause ->
            LOG.debug(
                "Failed to list staged uploads error={}", KintsugiException.from(cause).text()));
  }
}
