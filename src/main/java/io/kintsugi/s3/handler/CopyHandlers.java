package io.kintsugi.s3.handler;

import io.kintsugi.contract.ObjectContract;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.model.ObjectInfo;
import io.kintsugi.contract.model.WritePrecondition;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.s3.http.KeepAliveResponse;
import io.kintsugi.s3.http.S3Exchange;
import io.kintsugi.s3.http.S3RequestContext;
import io.kintsugi.s3.protocol.ByteRange;
import io.kintsugi.s3.protocol.CopySource;
import io.kintsugi.s3.protocol.ObjectHeaders;
import io.kintsugi.s3.protocol.ReadPreconditions;
import io.kintsugi.s3.protocol.S3ErrorCode;
import io.kintsugi.s3.protocol.S3GatewayException;
import io.kintsugi.s3.protocol.S3Operation;
import io.kintsugi.s3.protocol.S3RequestHead;
import io.kintsugi.s3.protocol.XmlWriter;
import io.vertx.core.Future;
import org.jspecify.annotations.Nullable;

/// Handles CopyObject and UploadPartCopy between regular buckets.
public final class CopyHandlers {
  private static final String SOURCE_CONDITIONS = "x-amz-copy-source-";
  private static final String SOURCE_VERSION_ID = "x-amz-copy-source-version-id";

  private final RuntimeEnvironment env;
  private final KeepAliveResponse timeout;

  public CopyHandlers(RuntimeEnvironment env, KeepAliveResponse timeout) {
    this.env = env;
    this.timeout = timeout;
  }

  public Future<Void> object(S3RequestContext requested, S3Operation.CopyObject copy) {
    var head = requested.head();
    ObjectHeaders.refuseUnkept(head);
    boolean replaces = ObjectHeaders.replacesMetadata(head);
    var source = copy.source();
    boolean ofItself =
        source.versionId() == null
            && source.bucket().equals(copy.bucket())
            && source.key().equals(copy.key());
    if (!replaces && ofItself) {
      throw S3GatewayException.of(
          S3ErrorCode.INVALID_REQUEST,
          "This copy request is illegal because it is trying to copy an object to itself without"
              + " changing the object's metadata, storage class, website redirect location or"
              + " encryption attributes.");
    }
    var info = replaces ? ObjectHeaders.info(head, 0, env.clock().instant()) : null;
    var response =
        sourceCondition(head, source)
            .compose(condition -> ask(requested, copy, condition, info))
            .map(stored -> {
              var exchange = requested.exchange();
              exchange.announce(PutHandlers.VERSION_ID, stored.publicId());
              exchange.announce(SOURCE_VERSION_ID, stored.sourcePublicId());
              return XmlWriter.document("CopyObjectResult")
                  .put("LastModified", stored.info().created())
                  .put("ETag", ObjectHeaders.quoted(stored.info().etag()));
            })
            .recover(CopyHandlers::ofMarker);
    return timeout.answer(requested.exchange(), response);
  }

  private Future<ObjectContract.Stored> ask(
      S3RequestContext requested,
      S3Operation.CopyObject copy,
      WritePrecondition condition,
      @Nullable ObjectInfo info) {
    var source = copy.source();
    return askWhileAwaited(
        requested.exchange(),
        ObjectContract.COPY_OBJECT,
        new ObjectContract.CopyObject(
            source.bucket(),
            source.key(),
            source.versionId(),
            condition,
            copy.bucket(),
            copy.key(),
            info,
            ReadPreconditions.ofTarget(requested.head()),
            requested.exchange().id()));
  }

  public Future<Void> part(S3RequestContext requested, S3Operation.UploadPartCopy copy) {
    var head = requested.head();
    ObjectHeaders.refuseUnkept(head);
    var text = head.header("x-amz-copy-source-range");
    var range = text == null ? null : ByteRange.parseOfCopy(text);
    var source = copy.source();
    var response =
        sourceCondition(head, source)
            .compose(condition ->
                askWhileAwaited(
                    requested.exchange(),
                    ObjectContract.COPY_PART,
                    new ObjectContract.CopyPart(
                        source.bucket(),
                        source.key(),
                        source.versionId(),
                        condition,
                        range == null ? null : range.first(),
                        range == null ? null : range.last(),
                        copy.bucket(),
                        copy.key(),
                        copy.uploadId(),
                        copy.number(),
                        requested.exchange().id())))
            .map(stored -> {
              requested.exchange().announce(SOURCE_VERSION_ID, stored.sourcePublicId());
              return XmlWriter.document("CopyPartResult")
                  .put("LastModified", env.clock().instant())
                  .put("ETag", ObjectHeaders.quoted(stored.etag()));
            })
            .recover(CopyHandlers::ofMarker);
    return timeout.answer(requested.exchange(), response);
  }

  /// Abandons the copy if the client gives up, so that it cannot overwrite the client's next write.
  private <Q extends Record, A extends Record> Future<A> askWhileAwaited(
      S3Exchange exchange, RpcMethod<Q, A> call, Q request) {
    var response = env.bus().request(call, request);
    exchange.onGivenUp(
        response,
        () ->
            env.bus()
                .publish(
                    ObjectContract.COPY_FORSAKEN, new ObjectContract.CopyForsaken(exchange.id())));
    return response;
  }

  /// Reports a delete marker at the source without the marker headers, which clients would
  /// attribute to the target.
  private static Future<XmlWriter> ofMarker(Throwable cause) {
    var failure = KintsugiException.from(cause);
    if (!failure.is(FailureCode.NOT_FOUND) || failure.detail("marker") == null) {
      return Future.failedFuture(cause);
    }
    return Future.failedFuture(
        "delete-marker".equals(failure.detail("what"))
            ? S3GatewayException.of(
                S3ErrorCode.INVALID_REQUEST,
                "The source of a copy request may not specifically refer to a delete marker by"
                    + " version id.")
            : S3GatewayException.of(S3ErrorCode.NO_SUCH_KEY));
  }

  /// Evaluates the source conditions, including dates, and pins the copy to the evaluated ETag.
  private Future<WritePrecondition> sourceCondition(S3RequestHead head, CopySource source) {
    var conditions = ReadPreconditions.of(head, SOURCE_CONDITIONS);
    if (conditions.isEmpty()) {
      return Future.succeededFuture(WritePrecondition.NONE);
    }
    return env.bus()
        .request(
            CatalogContract.HEAD_OBJECT,
            new CatalogContract.HeadObject(source.bucket(), source.key(), source.versionId()))
        .compose(found ->
            conditions.judge(found.info()) == ReadPreconditions.Verdict.GO_ON
                ? Future.succeededFuture(new WritePrecondition(found.info().etag(), null))
                : Future.failedFuture(S3GatewayException.of(S3ErrorCode.PRECONDITION_FAILED)));
  }
}
