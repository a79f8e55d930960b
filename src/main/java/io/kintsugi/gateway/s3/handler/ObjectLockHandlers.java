package io.kintsugi.gateway.s3.handler;

import io.kintsugi.common.authorization.RequestedAction;
import io.kintsugi.common.authorization.S3Action;
import io.kintsugi.common.journal.StoredPolicyCodec;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.catalog.CatalogAttributeContract;
import io.kintsugi.contract.catalog.CatalogAttributeContract.UpdateVersionAttributes;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.HeadObject;
import io.kintsugi.contract.model.object.ObjectRetention;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.s3.bucket.BucketDocumentCache;
import io.kintsugi.gateway.s3.http.BufferedRequestBody;
import io.kintsugi.gateway.s3.http.S3RequestContext;
import io.kintsugi.gateway.s3.protocol.ObjectLockFormat;
import io.kintsugi.gateway.s3.protocol.S3ErrorCode;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.s3.protocol.S3Operation;
import io.kintsugi.gateway.s3.protocol.XmlWriter;
import io.vertx.core.Future;
import java.util.List;
import java.util.Map;
import java.util.function.Function;

/// Handles the Object Lock configuration of buckets, and the retention and legal hold of versions.
/// The catalog enforces the locks.
public final class ObjectLockHandlers {
  private final RuntimeEnvironment env;
  private final BucketDocumentCache documents;

  public ObjectLockHandlers(RuntimeEnvironment env, BucketDocumentCache documents) {
    this.env = env;
    this.documents = documents;
  }

  public Future<Void> getConfiguration(S3RequestContext context) {
    var document = context.documents().requireExists().text(BucketDocumentKind.OBJECT_LOCK);
    if (document == null) {
      throw S3GatewayException.of(S3ErrorCode.NO_SUCH_OBJECT_LOCK);
    }
    context
        .exchange()
        .respond(200, ObjectLockFormat.toXml(StoredPolicyCodec.decodeObjectLock(document)));
    return Future.succeededFuture();
  }

  public Future<Void> putConfiguration(S3RequestContext context, String bucket) {
    return BufferedRequestBody.readXml(env, context, ObjectLockFormat.CONFIGURATION_ROOT)
        .map(ObjectLockFormat::parseConfiguration)
        .compose(configuration ->
            documents.put(
                bucket, BucketDocumentKind.OBJECT_LOCK, StoredPolicyCodec.encode(configuration)))
        .onSuccess(_ -> context.exchange().respond(200));
  }

  public Future<Void> getRetention(S3RequestContext context, S3Operation.GetObjectRetention get) {
    return respondWith(
        context,
        new HeadObject(
            get.bucket(),
            get.key(),
            context.exchange().access().object().pinVersion(get.versionId())),
        attributes -> {
          var retention = ObjectRetention.fromAttributes(attributes);
          if (retention == null) {
            throw S3GatewayException.of(S3ErrorCode.NO_SUCH_OBJECT_LOCK_OF_OBJECT);
          }
          return XmlWriter.document("Retention")
              .put("Mode", retention.mode())
              .put("RetainUntilDate", retention.until());
        });
  }

  public Future<Void> putRetention(S3RequestContext context, S3Operation.PutObjectRetention put) {
    requireEnabled(context);
    return BufferedRequestBody.readXml(env, context, "Retention")
        .compose(root -> {
          var retention = ObjectLockFormat.parseRetention(root, env.clock().instant());
          var access = context.exchange().access();
          var attributes = retention == null ? Map.<String, String>of() : retention.toAttributes();
          access.requireWithBody(attributes);
          return update(
              context,
              new UpdateVersionAttributes(
                  put.bucket(),
                  put.key(),
                  access.object().pinVersion(put.versionId()),
                  List.of(VersionAttributes.RETENTION_PREFIX),
                  attributes,
                  bypassesGovernance(context, access.bucket().target())));
        });
  }

  public Future<Void> getLegalHold(S3RequestContext context, S3Operation.GetObjectLegalHold get) {
    return respondWith(
        context,
        new HeadObject(
            get.bucket(),
            get.key(),
            context.exchange().access().object().pinVersion(get.versionId())),
        attributes -> {
          var status = attributes.get(VersionAttributes.LEGAL_HOLD);
          if (status == null) {
            throw S3GatewayException.of(S3ErrorCode.NO_SUCH_OBJECT_LOCK_OF_OBJECT);
          }
          return XmlWriter.document("LegalHold").put("Status", status);
        });
  }

  public Future<Void> putLegalHold(S3RequestContext context, S3Operation.PutObjectLegalHold put) {
    requireEnabled(context);
    return BufferedRequestBody.readXml(env, context, "LegalHold")
        .map(ObjectLockFormat::parseLegalHold)
        .onSuccess(status -> context.exchange().describeChange("status=" + status))
        .compose(status -> {
          var access = context.exchange().access();
          access.requireWithBody(Map.of(VersionAttributes.LEGAL_HOLD, status));
          return update(
              context,
              new UpdateVersionAttributes(
                  put.bucket(),
                  put.key(),
                  access.object().pinVersion(put.versionId()),
                  List.of(),
                  Map.of(VersionAttributes.LEGAL_HOLD, status)));
        });
  }

  /// Returns whether the request asks to bypass governance retention and is allowed to.
  static boolean bypassesGovernance(S3RequestContext context, RequestedAction action) {
    return context.asksForBypass()
        && context
            .exchange()
            .access()
            .bucket()
            .allows(action.copyFor(S3Action.BYPASS_GOVERNANCE_RETENTION));
  }

  static void requireEnabled(S3RequestContext context) {
    if (context.documents().requireExists().text(BucketDocumentKind.OBJECT_LOCK) == null) {
      throw S3GatewayException.invalidRequest("Bucket is missing Object Lock Configuration");
    }
  }

  private Future<Void> respondWith(
      S3RequestContext context,
      HeadObject version,
      Function<Map<String, String>, XmlWriter> toXml) {
    requireEnabled(context);
    return env.bus()
        .request(CatalogContract.HEAD_OBJECT, version)
        .map(object -> toXml.apply(object.info().attributes()))
        .onSuccess(xml -> context.exchange().respond(200, xml))
        .mapEmpty();
  }

  private Future<Void> update(S3RequestContext context, UpdateVersionAttributes update) {
    return env.bus()
        .request(CatalogAttributeContract.UPDATE_VERSION_ATTRIBUTES, update)
        .onSuccess(object -> {
          context.exchange().addResponseHeader(PutHandlers.VERSION_ID_HEADER, object.publicId());
          context.exchange().respond(200);
        })
        .mapEmpty();
  }
}
