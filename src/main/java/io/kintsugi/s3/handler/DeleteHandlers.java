package io.kintsugi.s3.handler;

import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.model.WritePrecondition;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.s3.http.BufferedRequestBody;
import io.kintsugi.s3.http.S3Exchange;
import io.kintsugi.s3.http.S3RequestContext;
import io.kintsugi.s3.protocol.ObjectHeaders;
import io.kintsugi.s3.protocol.ReadPreconditions;
import io.kintsugi.s3.protocol.S3ErrorCode;
import io.kintsugi.s3.protocol.S3GatewayException;
import io.kintsugi.s3.protocol.S3Operation;
import io.kintsugi.s3.protocol.S3RequestHead;
import io.kintsugi.s3.protocol.XmlRequestParser;
import io.kintsugi.s3.protocol.XmlWriter;
import io.vertx.core.Future;
import java.util.LinkedHashMap;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Handles DeleteObject and DeleteObjects.
public final class DeleteHandlers {
  private static final int DOCUMENT_BYTES_MAX = 4 * 1024 * 1024;

  private final RuntimeEnvironment env;

  public DeleteHandlers(RuntimeEnvironment env) {
    this.env = env;
  }

  public Future<Void> one(S3RequestContext requested, S3Operation.DeleteObject delete) {
    var condition = condition(requested.head());
    var key = new CatalogContract.DeleteKey(delete.key(), delete.versionId(), condition);
    return delete(delete.bucket(), List.of(key))
        .compose(deleted -> {
          for (var outcome : deleted.keys()) {
            var code = outcome.failedCode();
            if (code != null) {
              return Future.failedFuture(error(code));
            }
            tell(requested.exchange(), outcome);
          }
          requested.exchange().answer(204);
          return Future.succeededFuture();
        });
  }

  /// Rejects unsupported conditions, because ignoring one could delete data that the client meant
  /// to protect.
  public static WritePrecondition condition(S3RequestHead head) {
    ObjectHeaders.refuseUnkept(head);
    if (head.header("if-none-match") != null) {
      throw S3GatewayException.of(S3ErrorCode.NOT_IMPLEMENTED);
    }
    var match = head.header("if-match");
    return match == null
        ? WritePrecondition.NONE
        : new WritePrecondition(ReadPreconditions.etag(match), null);
  }

  private static void tell(S3Exchange exchange, CatalogContract.DeletedKey outcome) {
    var named = outcome.versionId();
    var marker = outcome.markerId();
    exchange.announce(PutHandlers.VERSION_ID, named == null ? marker : named);
    exchange.announce("x-amz-delete-marker", marker == null ? null : "true");
  }

  public Future<Void> many(S3RequestContext requested, String bucket) {
    if (!requested.isProtected()) {
      throw S3GatewayException.of(
          S3ErrorCode.INVALID_REQUEST, "Missing required header for this request: Content-MD5");
    }
    return BufferedRequestBody.read(env, requested, DOCUMENT_BYTES_MAX, true)
        .map(XmlRequestParser::delete)
        .compose(document ->
            delete(bucket, distinct(document.keys()))
                .onSuccess(
                    deleted -> requested.exchange().answer(200, result(deleted, document.quiet()))))
        .mapEmpty();
  }

  private Future<CatalogContract.Deleted> delete(
      String bucket, List<CatalogContract.DeleteKey> keys) {
    return env.bus()
        .request(CatalogContract.DELETE_OBJECTS, new CatalogContract.DeleteObjects(bucket, keys));
  }

  private record Named(String key, @Nullable String versionId) {}

  private static List<CatalogContract.DeleteKey> distinct(List<CatalogContract.DeleteKey> keys) {
    var byName = new LinkedHashMap<Named, CatalogContract.DeleteKey>();
    keys.forEach(key -> byName.putIfAbsent(new Named(key.key(), key.versionId()), key));
    return List.copyOf(byName.values());
  }

  private static XmlWriter result(CatalogContract.Deleted deleted, boolean quiet) {
    var xml = XmlWriter.document("DeleteResult");
    for (var outcome : deleted.keys()) {
      var code = outcome.failedCode();
      if (code != null) {
        var error = error(code);
        xml.open("Error")
            .put("Key", outcome.key())
            .put("VersionId", outcome.versionId())
            .put("Code", error.code().word())
            .put("Message", error.text())
            .close();
      } else if (!quiet) {
        var marker = outcome.markerId();
        xml.open("Deleted")
            .put("Key", outcome.key())
            .put("VersionId", outcome.versionId())
            .put("DeleteMarker", marker == null ? null : true)
            .put("DeleteMarkerVersionId", marker)
            .close();
      }
    }
    return xml;
  }

  private static S3GatewayException error(String failureCode) {
    for (var code : FailureCode.values()) {
      if (code.name().equals(failureCode)) {
        return S3GatewayException.from(KintsugiException.of(code, "The object was not deleted."));
      }
    }
    return S3GatewayException.of(S3ErrorCode.INTERNAL_ERROR);
  }
}
