package io.kintsugi.gateway.s3.tree;

import io.kintsugi.contract.catalog.CatalogMultipartContract;
import io.kintsugi.contract.catalog.CatalogMultipartContract.UploadLocation;
import io.kintsugi.contract.model.checksum.ObjectChecksum;
import io.kintsugi.contract.model.object.UploadCondition;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.s3.handler.MultipartHandlers;
import io.kintsugi.gateway.s3.handler.PutHandlers;
import io.kintsugi.gateway.s3.http.KeepAliveResponse;
import io.kintsugi.gateway.s3.http.S3RequestContext;
import io.kintsugi.gateway.s3.protocol.ObjectHeaders;
import io.kintsugi.gateway.s3.protocol.ReadPreconditions;
import io.kintsugi.gateway.s3.protocol.S3NameValidator;
import io.kintsugi.gateway.s3.protocol.S3Operation;
import io.kintsugi.gateway.web.TreeUploadStaging;
import io.vertx.core.Future;

/// Handles multipart uploads to trees, whose parts wait in the [TreeUploadStaging].
public final class TreeMultipartHandlers {
  private final RuntimeEnvironment env;
  private final TreeUploadStaging staging;
  private final TreeCopyHandlers copyHandlers;
  private final PutHandlers putHandlers;
  private final MultipartHandlers multipartHandlers;
  private final KeepAliveResponse keepAlive;

  public TreeMultipartHandlers(
      RuntimeEnvironment env,
      TreeCopyHandlers copyHandlers,
      PutHandlers putHandlers,
      MultipartHandlers multipartHandlers,
      KeepAliveResponse keepAlive) {
    this.env = env;
    staging = new TreeUploadStaging(env);
    this.copyHandlers = copyHandlers;
    this.putHandlers = putHandlers;
    this.multipartHandlers = multipartHandlers;
    this.keepAlive = keepAlive;
  }

  private static String stagingKey(String bucket, String key) {
    return S3NameValidator.validateKey(TreeUploadStaging.keyOf(bucket, key));
  }

  Future<Void> create(S3RequestContext context, S3Operation.CreateUpload create) {
    var info =
        UploadCondition.TREE_FILE.addTo(
            ObjectHeaders.parseUploadInfo(context.head(), env.clock().instant()),
            ReadPreconditions.parseWriteCondition(context.head()));
    return staging
        .create(
            context.authenticated().principal(), stagingKey(create.bucket(), create.key()), info)
        .onSuccess(upload -> MultipartHandlers.respondCreated(context, create, upload))
        .mapEmpty();
  }

  private Future<UploadLocation> locate(String bucket, String key, String uploadId) {
    return staging.locate(stagingKey(bucket, key), uploadId);
  }

  Future<Void> uploadPart(S3RequestContext context, S3Operation.UploadPart put) {
    return locate(put.bucket(), put.key(), put.uploadId())
        .map(at -> new S3Operation.UploadPart(at.bucket(), at.key(), put.uploadId(), put.number()))
        .compose(staged -> putHandlers.uploadPart(context, staged));
  }

  Future<Void> copyPart(S3RequestContext context, S3Operation.UploadPartCopy copy) {
    return locate(copy.bucket(), copy.key(), copy.uploadId())
        .compose(at -> copyHandlers.copyPart(context, copy, at.bucket(), at.key()));
  }

  Future<Void> abort(S3RequestContext context, S3Operation.AbortUpload abort) {
    return locate(abort.bucket(), abort.key(), abort.uploadId())
        .compose(at ->
            at.assembledEtag() == null
                ? multipartHandlers.abort(
                    context, new S3Operation.AbortUpload(at.bucket(), at.key(), abort.uploadId()))
                : staging
                    .deleteAssembled(at, at.assembledEtag())
                    .onSuccess(_ -> context.exchange().respond(204))
                    .mapEmpty());
  }

  Future<Void> listParts(S3RequestContext context, S3Operation.ListParts list) {
    return locate(list.bucket(), list.key(), list.uploadId())
        .compose(at -> multipartHandlers.listParts(context, list, at.bucket(), at.key()));
  }

  Future<Void> listUploads(S3RequestContext context, S3Operation.ListUploads list) {
    var request =
        new CatalogMultipartContract.ListUploads(
            list.bucket(),
            list.listOptions().prefix(),
            list.keyMarker(),
            list.uploadIdMarker(),
            list.listOptions().max());
    var exchange = context.exchange();
    return staging
        .list(request)
        .onSuccess(page ->
            exchange.respond(200, MultipartHandlers.toXml(list, page, exchange.access().rules())))
        .mapEmpty();
  }

  /// Completes the upload. After a transient failure the staged data remains for a retry.
  Future<Void> complete(S3RequestContext context, S3Operation.CompleteUpload complete) {
    var condition = ReadPreconditions.parseWriteCondition(context.head());
    var located = locate(complete.bucket(), complete.key(), complete.uploadId());
    return located
        .map(at -> new S3Operation.CompleteUpload(at.bucket(), at.key(), complete.uploadId()))
        .compose(op -> multipartHandlers.readCompletion(context, op, WritePrecondition.NONE))
        .compose(request -> {
          var response =
              env.bus()
                  .request(CatalogMultipartContract.COMPLETE_UPLOAD, request)
                  .compose(staged ->
                      staging
                          .publish(
                              located.result(),
                              staged,
                              UploadCondition.TREE_FILE.combine(
                                  staged.info().attributes(), condition),
                              context.caller())
                          .map(stored ->
                              MultipartHandlers.completeResult(
                                  context,
                                  complete,
                                  stored.entry().etag(),
                                  ObjectChecksum.fromHeaders(staged.info().headers()))));
          return keepAlive.respond(context.exchange(), response);
        });
  }
}
