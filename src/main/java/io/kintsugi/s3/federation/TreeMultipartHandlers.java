package io.kintsugi.s3.federation;

import static io.kintsugi.contract.TreeWriteContract.STAGING_BUCKET;

import io.kintsugi.contract.ObjectContract;
import io.kintsugi.contract.TreeWriteContract.StoredEntry;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.CommitResult;
import io.kintsugi.contract.catalog.CatalogContract.CreateBucket;
import io.kintsugi.contract.catalog.CatalogContract.DeleteKey;
import io.kintsugi.contract.catalog.CatalogContract.DeleteObjects;
import io.kintsugi.contract.catalog.CatalogMultipartContract;
import io.kintsugi.contract.catalog.CatalogMultipartContract.Upload;
import io.kintsugi.contract.catalog.CatalogMultipartContract.UploadPage;
import io.kintsugi.contract.model.ByteRange;
import io.kintsugi.contract.model.ObjectChecksum;
import io.kintsugi.contract.model.WritePrecondition;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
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
import io.kintsugi.web.DownloadWindow;
import io.vertx.core.Future;
import java.util.List;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Handles multipart uploads to trees. Parts are staged as regular shards in an internal bucket. On
/// completion, the staged object is written to the tree as one file and deleted.
public final class TreeMultipartHandlers {
  private static final Logger LOG = LoggerFactory.getLogger(TreeMultipartHandlers.class);

  private final RuntimeEnvironment env;
  private final TreeWriteHandlers writeHandlers;
  private final TreeCopyHandlers copyHandlers;
  private final PutHandlers putHandlers;
  private final MultipartHandlers multipartHandlers;
  private final KeepAliveResponse keepAlive;

  public TreeMultipartHandlers(
      RuntimeEnvironment env,
      TreeWriteHandlers writeHandlers,
      TreeCopyHandlers copyHandlers,
      PutHandlers putHandlers,
      MultipartHandlers multipartHandlers,
      KeepAliveResponse keepAlive) {
    this.env = env;
    this.writeHandlers = writeHandlers;
    this.copyHandlers = copyHandlers;
    this.putHandlers = putHandlers;
    this.multipartHandlers = multipartHandlers;
    this.keepAlive = keepAlive;
  }

  private static String stagingKey(String bucket, String key) {
    return S3NameValidator.validateKey(bucket + "/" + key);
  }

  Future<Void> create(S3RequestContext context, S3Operation.CreateUpload create) {
    ObjectHeaders.rejectUnsupported(context.head());

    var info = ObjectHeaders.parseUploadInfo(context.head(), env.clock().instant());
    var request =
        new CatalogMultipartContract.CreateUpload(
            STAGING_BUCKET, stagingKey(create.bucket(), create.key()), info);
    return env.bus()
        .request(CatalogMultipartContract.CREATE_UPLOAD, request)
        .recover(cause ->
            KintsugiException.from(cause).is(FailureReason.BUCKET)
                ? ensureStagingBucket()
                    .compose(
                        _ -> env.bus().request(CatalogMultipartContract.CREATE_UPLOAD, request))
                : Future.failedFuture(cause))
        .onSuccess(upload -> MultipartHandlers.respondCreated(context, create, upload))
        .mapEmpty();
  }

  private Future<?> ensureStagingBucket() {
    return env.bus()
        .request(CatalogContract.CREATE_BUCKET, new CreateBucket(STAGING_BUCKET, null, null, null))
        .mapEmpty()
        .recover(cause ->
            KintsugiException.from(cause).is(FailureCode.CONFLICT)
                ? Future.succeededFuture()
                : Future.failedFuture(cause));
  }

  Future<Void> uploadPart(S3RequestContext context, S3Operation.UploadPart put) {
    return putHandlers.uploadPart(
        context,
        new S3Operation.UploadPart(
            STAGING_BUCKET, stagingKey(put.bucket(), put.key()), put.uploadId(), put.number()));
  }

  Future<Void> copyPart(S3RequestContext context, S3Operation.UploadPartCopy copy) {
    return copyHandlers.copyPart(
        context, copy, STAGING_BUCKET, stagingKey(copy.bucket(), copy.key()));
  }

  Future<Void> abort(S3RequestContext context, S3Operation.AbortUpload abort) {
    return multipartHandlers.abort(
        context,
        new S3Operation.AbortUpload(
            STAGING_BUCKET, stagingKey(abort.bucket(), abort.key()), abort.uploadId()));
  }

  Future<Void> listParts(S3RequestContext context, S3Operation.ListParts list) {
    return multipartHandlers.listParts(
        context, list, STAGING_BUCKET, stagingKey(list.bucket(), list.key()));
  }

  Future<Void> listUploads(S3RequestContext context, S3Operation.ListUploads list) {
    var root = list.bucket() + "/";
    var marker = list.keyMarker();
    var request =
        new CatalogMultipartContract.ListUploads(
            STAGING_BUCKET,
            root + list.listOptions().prefix(),
            marker == null ? null : root + marker,
            marker == null ? null : list.uploadIdMarker(),
            list.listOptions().max());
    return env.bus()
        .request(CatalogMultipartContract.LIST_UPLOADS, request)
        .recover(cause ->
            KintsugiException.from(cause).is(FailureReason.BUCKET)
                ? Future.succeededFuture(new UploadPage(List.of(), false))
                : Future.failedFuture(cause))
        .onSuccess(page -> {
          var uploads =
              page.uploads().stream()
                  .map(upload ->
                      new Upload(
                          upload.uploadId(),
                          list.bucket(),
                          upload.key().substring(root.length()),
                          upload.info(),
                          upload.created()))
                  .toList();
          context
              .exchange()
              .respond(
                  200,
                  MultipartHandlers.toXml(
                      list,
                      new UploadPage(uploads, page.truncated()),
                      context.exchange().access().rules()));
        })
        .mapEmpty();
  }

  /// Completes the upload. After a failure the staged data remains, so the client can retry.
  Future<Void> complete(S3RequestContext context, S3Operation.CompleteUpload complete) {
    var condition = ReadPreconditions.parseWriteCondition(context.head());
    var stagingKey = stagingKey(complete.bucket(), complete.key());
    return multipartHandlers
        .readCompletion(
            context,
            new S3Operation.CompleteUpload(STAGING_BUCKET, stagingKey, complete.uploadId()),
            WritePrecondition.NONE)
        .compose(request -> {
          var response =
              env.bus()
                  .request(CatalogMultipartContract.COMPLETE_UPLOAD, request)
                  .compose(staged ->
                      writeToTree(context, complete, stagingKey, staged, condition)
                          .onSuccess(_ -> deleteStaged(stagingKey, staged.info().etag()))
                          .map(stored ->
                              MultipartHandlers.completeResult(
                                  context,
                                  complete,
                                  stored.entry().etag(),
                                  ObjectChecksum.fromHeaders(staged.info().headers()))));
          return keepAlive.respond(context.exchange(), response);
        });
  }

  private Future<StoredEntry> writeToTree(
      S3RequestContext context,
      S3Operation.CompleteUpload complete,
      String stagingKey,
      CommitResult staged,
      WritePrecondition condition) {
    return DownloadWindow.runCopy(
        env,
        context.caller(),
        window ->
            env.bus()
                .request(
                    ObjectContract.GET_OBJECT,
                    new ObjectContract.GetObject(
                        STAGING_BUCKET,
                        stagingKey,
                        null,
                        ByteRange.ALL,
                        window.source().ticket(),
                        null,
                        context.caller()))
                .recover(cause ->
                    Future.failedFuture(
                        KintsugiException.from(cause).is(FailureCode.NOT_FOUND)
                            ? S3GatewayException.of(S3ErrorCode.NO_SUCH_UPLOAD)
                            : cause))
                .compose(opened -> {
                  if (!opened.versionId().equals(staged.versionId())) {
                    // Another upload to the same key completed concurrently.
                    return Future.failedFuture(
                        S3GatewayException.of(S3ErrorCode.OPERATION_ABORTED));
                  }
                  return copyHandlers.pipe(
                      window,
                      null,
                      sink ->
                          writeHandlers.send(
                              context,
                              sink,
                              complete.bucket(),
                              complete.key(),
                              opened.info(),
                              condition));
                }));
  }

  private void deleteStaged(String stagingKey, String etag) {
    env.bus()
        .request(
            CatalogContract.DELETE_OBJECTS,
            new DeleteObjects(
                STAGING_BUCKET,
                List.of(new DeleteKey(stagingKey, null, new WritePrecondition(etag, null)))))
        .onFailure(cause ->
            LOG.warn(
                "Failed to delete staged upload key={} error={}",
                stagingKey,
                KintsugiException.from(cause).text()));
  }
}
