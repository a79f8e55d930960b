package io.kintsugi.gateway.s3.handler;

import io.kintsugi.common.authorization.AccessDecision;
import io.kintsugi.common.authorization.RequestedAction;
import io.kintsugi.common.authorization.S3Action;
import io.kintsugi.common.sigv4.SigV4;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.ListVersions;
import io.kintsugi.contract.catalog.CatalogContract.VersionPage;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.PagingLoop;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.SequentialFutures;
import io.kintsugi.gateway.s3.http.BufferedRequestBody;
import io.kintsugi.gateway.s3.http.S3Exchange;
import io.kintsugi.gateway.s3.http.S3RequestContext;
import io.kintsugi.gateway.s3.protocol.DeletePreconditions;
import io.kintsugi.gateway.s3.protocol.S3ErrorCode;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.s3.protocol.S3Operation;
import io.kintsugi.gateway.s3.protocol.XmlRequestParser;
import io.kintsugi.gateway.s3.protocol.XmlRequestParser.DeleteRequest;
import io.kintsugi.gateway.s3.protocol.XmlRequestParser.RejectedEntry;
import io.kintsugi.gateway.s3.protocol.XmlWriter;
import io.kintsugi.gateway.web.TenantScheduler.Lane;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/// Handles DeleteObject and DeleteObjects.
public final class DeleteHandlers {
  private static final int MAX_DOCUMENT_BYTES = 4 * 1024 * 1024;
  private static final int PAGE_SIZE = 1000;

  private final RuntimeEnvironment env;

  public DeleteHandlers(RuntimeEnvironment env) {
    this.env = env;
  }

  public Future<Void> deleteObject(S3RequestContext context, S3Operation.DeleteObject delete) {
    if (DeletePreconditions.isForced(context.head())) {
      return deleteAllVersions(context, delete.bucket(), delete.key());
    }
    var condition = DeletePreconditions.parse(context.head());
    var key = new CatalogContract.DeleteKey(delete.key(), delete.versionId(), condition);
    return delete(delete.bucket(), List.of(withBypass(context, key)))
        .compose(deleted -> {
          requireDeleted(deleted).forEach(each -> addVersionHeaders(context.exchange(), each));
          context.exchange().respond(204);
          return Future.succeededFuture();
        });
  }

  /// Deletes all versions of a key and of the keys in the folder of that name, as the caller could
  /// by listing them and deleting each by its id. A failure leaves the earlier pages deleted.
  private Future<Void> deleteAllVersions(S3RequestContext context, String bucket, String key) {
    if (context.documents().requireExists().has(BucketDocumentKind.OBJECT_LOCK)) {
      throw S3GatewayException.invalidRequest(
          "A forced delete is not allowed in a bucket with Object Lock. Delete versions by their id.");
    }
    var exchange = context.exchange();
    var access = exchange.access().bucket();
    access.require(
        access.action(S3Action.LIST_BUCKET_VERSIONS, null, null).withListing(key, null, PAGE_SIZE));
    exchange.turns().assign(context.caller(), Lane.BULK);
    return SequentialFutures.forEach(
            key.endsWith("/") ? List.of(key) : List.of(key, key + "/"),
            name -> deleteVersions(context, bucket, name))
        .onSuccess(_ -> exchange.respond(204));
  }

  /// Each page takes a turn of its own, so that a large folder does not hold up other requests.
  ///
  /// @param name a key, which is listed before all that start with it, or a folder with its slash
  private Future<Void> deleteVersions(S3RequestContext context, String bucket, String name) {
    Predicate<String> selected = key -> name.endsWith("/") || key.equals(name);
    return PagingLoop.<ListVersions, VersionPage>forEach(
        next -> {
          var first = new ListVersions(bucket, name, null, null, null, PAGE_SIZE);
          context.exchange().turns().release();
          return context
              .exchange()
              .awaitTurn()
              .compose(_ -> context.exchange().requireStillAuthorized())
              .compose(_ ->
                  env.bus().request(CatalogContract.LIST_VERSIONS, next == null ? first : next));
        },
        page ->
            page.nextKey() == null || !selected.test(page.nextKey())
                ? null
                : new ListVersions(
                    bucket, name, null, page.nextKey(), page.nextVersion(), PAGE_SIZE),
        page ->
            deletePage(
                context,
                bucket,
                page.versions().stream()
                    .filter(version -> selected.test(version.key()))
                    .map(version ->
                        new CatalogContract.DeleteKey(
                            version.key(), version.publicId(), WritePrecondition.NONE))
                    .toList()));
  }

  /// Deletes nothing unless the caller may delete all of the versions.
  private Future<?> deletePage(
      S3RequestContext context, String bucket, List<CatalogContract.DeleteKey> versions) {
    if (versions.isEmpty()) {
      return Future.succeededFuture();
    }
    var access = context.exchange().access().bucket();
    access.expectDecisions(versions.size());
    return context
        .exchange()
        .compute(() -> {
          versions.forEach(version -> access.require(toAction(context, version)));
          return versions;
        })
        .compose(allowed -> delete(bucket, allowed))
        .map(DeleteHandlers::requireDeleted);
  }

  private static List<CatalogContract.DeletedKey> requireDeleted(
      CatalogContract.DeleteResult result) {
    for (var outcome : result.keys()) {
      var code = outcome.failedCode();
      if (code != null) {
        throw toError(code);
      }
    }
    return result.keys();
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
