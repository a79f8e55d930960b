package io.kintsugi.gateway.s3.handler;

import io.kintsugi.common.authorization.AccessDecision;
import io.kintsugi.common.authorization.RequestedAction;
import io.kintsugi.common.authorization.S3Action;
import io.kintsugi.common.sigv4.SigV4;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.gateway.s3.http.BufferedRequestBody;
import io.kintsugi.gateway.s3.http.S3Exchange;
import io.kintsugi.gateway.s3.http.S3RequestContext;
import io.kintsugi.gateway.s3.protocol.DeletePreconditions;
import io.kintsugi.gateway.s3.protocol.ObjectHeaders;
import io.kintsugi.gateway.s3.protocol.S3ErrorCode;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.s3.protocol.S3Operation;
import io.kintsugi.gateway.s3.protocol.S3RequestHead;
import io.kintsugi.gateway.s3.protocol.XmlRequestParser;
import io.kintsugi.gateway.s3.protocol.XmlRequestParser.DeleteRequest;
import io.kintsugi.gateway.s3.protocol.XmlRequestParser.RejectedEntry;
import io.kintsugi.gateway.s3.protocol.XmlWriter;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Handles DeleteObject and DeleteObjects.
public final class DeleteHandlers {
  private static final int MAX_DOCUMENT_BYTES = 4 * 1024 * 1024;

  private final RuntimeEnvironment env;

  public DeleteHandlers(RuntimeEnvironment env) {
    this.env = env;
  }

  public Future<Void> deleteObject(S3RequestContext context, S3Operation.DeleteObject delete) {
    var condition = parseCondition(context.head());
    var key = new CatalogContract.DeleteKey(delete.key(), delete.versionId(), condition);
    return delete(delete.bucket(), List.of(withBypass(context, key)))
        .compose(deleted -> {
          for (var outcome : deleted.keys()) {
            var code = outcome.failedCode();
            if (code != null) {
              return Future.failedFuture(toError(code));
            }
            addVersionHeaders(context.exchange(), outcome);
          }
          context.exchange().respond(204);
          return Future.succeededFuture();
        });
  }

  /// Rejects unsupported conditions, because ignoring one could delete data that the client meant
  /// to protect.
  public static WritePrecondition parseCondition(S3RequestHead head) {
    ObjectHeaders.rejectUnsupported(head);
    if (head.header("if-none-match") != null) {
      throw S3GatewayException.of(S3ErrorCode.NOT_IMPLEMENTED);
    }
    return DeletePreconditions.parse(head);
  }

  private static void addVersionHeaders(S3Exchange exchange, CatalogContract.DeletedKey outcome) {
    var versionId = outcome.versionId();
    var marker = outcome.markerId();
    exchange.addResponseHeader(
        PutHandlers.VERSION_ID_HEADER, versionId == null ? marker : versionId);
    exchange.addResponseHeader("x-amz-delete-marker", marker == null ? null : "true");
  }

  public Future<Void> deleteObjects(S3RequestContext context, String bucket) {
    return readDeleteRequest(env, context)
        .compose(document ->
            delete(bucket, distinct(document.keys()))
                .onSuccess(deleted -> respond(context, document, deleted)))
        .mapEmpty();
  }

  private static CatalogContract.DeleteKey withBypass(
      S3RequestContext context, CatalogContract.DeleteKey key) {
    return key.withBypassGovernance(
        ObjectLockHandlers.bypassesGovernance(context, toAction(context, key)));
  }

  private static RequestedAction toAction(S3RequestContext context, CatalogContract.DeleteKey key) {
    return context
        .exchange()
        .access()
        .bucket()
        .action(S3Action.DELETE_OBJECT, key.key(), key.versionId())
        .withPrecondition(key.condition());
  }

  private Future<CatalogContract.DeleteResult> delete(
      String bucket, List<CatalogContract.DeleteKey> keys) {
    return env.bus()
        .request(CatalogContract.DELETE_OBJECTS, new CatalogContract.DeleteObjects(bucket, keys));
  }

  private record VersionedKey(String key, @Nullable String versionId) {}

  private static List<CatalogContract.DeleteKey> distinct(List<CatalogContract.DeleteKey> keys) {
    var byName = new LinkedHashMap<VersionedKey, CatalogContract.DeleteKey>();
    keys.forEach(key -> byName.putIfAbsent(new VersionedKey(key.key(), key.versionId()), key));
    return List.copyOf(byName.values());
  }

  private static void respond(
      S3RequestContext context, DeleteRequest document, CatalogContract.DeleteResult deleted) {
    var exchange = context.exchange();
    if (context.asksForBypass()) {
      var gone = deleted.keys().stream().filter(key -> key.failedCode() == null).toList();
      var names = gone.stream().limit(10).map(key -> SigV4.uriEncode(key.key(), true)).toList();
      exchange.describeChange("deleted=" + gone.size() + " keys=" + String.join(",", names));
    }
    var xml = XmlWriter.document("DeleteResult");
    for (var outcome : deleted.keys()) {
      var code = outcome.failedCode();
      if (code != null) {
        var error = toError(code);
        addError(exchange, xml, new RejectedEntry(outcome.key(), outcome.versionId(), error));
      } else if (!document.quiet()) {
        var marker = outcome.markerId();
        xml.open("Deleted")
            .put("Key", outcome.key())
            .put("VersionId", outcome.versionId())
            .put("DeleteMarker", marker == null ? null : true)
            .put("DeleteMarkerVersionId", marker)
            .close();
      }
    }
    document.rejected().forEach(entry -> addError(exchange, xml, entry));
    exchange.respond(200, xml);
  }

  private static S3GatewayException toError(String failureCode) {
    var code = FailureCode.parse(failureCode, FailureCode.INTERNAL_ERROR);
    return S3GatewayException.from(
        KintsugiException.of(
            code,
            switch (code) {
              case FORBIDDEN -> "Access Denied because object protected by object lock.";
              case QUOTA_EXCEEDED ->
                  "Another delete marker would exceed the quota. Delete versions or markers by their id, or retry later.";
              default -> "The object was not deleted.";
            }));
  }

  /// Reads a DeleteObjects body, which S3 requires to be covered by a checksum, and authorizes each
  /// of its keys.
  public static Future<DeleteRequest> readDeleteRequest(
      RuntimeEnvironment env, S3RequestContext context) {
    if (!context.hasIntegrityCheck()) {
      throw S3GatewayException.invalidRequest(
          "Missing required header for this request: Content-MD5");
    }
    var exchange = context.exchange();
    return BufferedRequestBody.parse(
            env, context, MAX_DOCUMENT_BYTES, true, XmlRequestParser::parseDelete)
        .compose(document ->
            // A large policy and 1,000 long keys would occupy the event loop for too long.
            exchange.access().bucket().isSubjectToPolicies()
                ? exchange.compute(() -> authorizeKeys(context, document))
                : Future.succeededFuture(authorizeKeys(context, document)))
        .compose(document -> authorizePreconditions(context, document));
  }

  private static DeleteRequest authorizeKeys(S3RequestContext context, DeleteRequest document) {
    var access = context.exchange().access().bucket();
    access.expectDecisions(document.keys().size());
    var allowed = new ArrayList<CatalogContract.DeleteKey>();
    var rejected = new ArrayList<>(document.rejected());
    for (var key : document.keys()) {
      context.exchange().requireConnected();
      if (access.allows(toAction(context, key))) {
        allowed.add(withBypass(context, key));
      } else {
        if (rejected.isEmpty()) {
          var refusal = access.denied(toAction(context, key), AccessDecision.DENIED_BY_DEFAULT);
          context.exchange().explain(S3GatewayException.from(refusal), refusal);
        }
        rejected.add(toDenied(key));
      }
    }
    return new DeleteRequest(allowed, document.quiet(), rejected);
  }

  /// Takes one key at a time, because each may need a lookup, and yields the event loop in between.
  private static Future<DeleteRequest> authorizePreconditions(
      S3RequestContext context, DeleteRequest document) {
    var access = context.exchange().access().bucket();
    var allowed = new ArrayList<>(document.keys());
    var rejected = new ArrayList<>(document.rejected());
    return SequentialFutures.forEach(
            allowed.stream().filter(key -> key.condition().revealsObject()).toList(),
            key ->
                context
                    .exchange()
                    .compute(() -> toAction(context, key))
                    .compose(access::requireReadForPrecondition)
                    .recover(cause -> {
                      if (!KintsugiException.from(cause).is(FailureCode.FORBIDDEN)) {
                        return Future.failedFuture(cause);
                      }
                      allowed.remove(key);
                      rejected.add(toDenied(key));
                      return Future.succeededFuture();
                    }))
        .map(_ -> new DeleteRequest(allowed, document.quiet(), rejected));
  }

  private static RejectedEntry toDenied(CatalogContract.DeleteKey key) {
    return new RejectedEntry(
        key.key(), key.versionId(), S3GatewayException.of(S3ErrorCode.ACCESS_DENIED));
  }

  /// Adds an error to a `DeleteResult`.
  public static void addError(S3Exchange exchange, XmlWriter xml, RejectedEntry entry) {
    exchange.explain(entry.error(), entry.error());
    xml.open("Error")
        .put("Key", entry.key())
        .put("VersionId", entry.versionId())
        .put("Code", entry.error().code().wireName())
        .put("Message", entry.error().text())
        .close();
  }
}
