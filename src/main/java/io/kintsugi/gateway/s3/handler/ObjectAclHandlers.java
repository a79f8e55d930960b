package io.kintsugi.gateway.s3.handler;

import io.kintsugi.common.authorization.AccessControlList;
import io.kintsugi.contract.catalog.CatalogAttributeContract;
import io.kintsugi.contract.catalog.CatalogAttributeContract.UpdateVersionAttributes;
import io.kintsugi.contract.catalog.CatalogContract.ObjectHead;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.s3.authorization.AclCodec;
import io.kintsugi.gateway.s3.authorization.AclValidator;
import io.kintsugi.gateway.s3.http.BufferedRequestBody;
import io.kintsugi.gateway.s3.http.S3RequestContext;
import io.kintsugi.gateway.s3.protocol.S3ErrorCode;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.s3.protocol.S3Operation;
import io.vertx.core.Future;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Handles GetObjectAcl and PutObjectAcl.
public final class ObjectAclHandlers {
  static final int MAX_DOCUMENT_BYTES = 64 * 1024;

  private final RuntimeEnvironment env;
  private final ObjectSource objectSource;

  public ObjectAclHandlers(RuntimeEnvironment env, ObjectSource objectSource) {
    this.env = env;
    this.objectSource = objectSource;
  }

  public Future<Void> get(S3RequestContext context, S3Operation.GetObjectAcl get) {
    var exchange = context.exchange();
    return find(context, get.bucket(), get.key(), get.versionId())
        .map(object -> {
          var rules = exchange.access().rules();
          var attributes = object.info().attributes();
          exchange.addResponseHeader(PutHandlers.VERSION_ID_HEADER, object.publicId());
          exchange.respond(
              200, AclCodec.toXml(rules.ownerOf(attributes), rules.appliedAclOf(attributes)));
          return null;
        });
  }

  /// Changes the version that was looked up, so that an ACL never lands on a newer object.
  public Future<Void> put(S3RequestContext context, S3Operation.PutObjectAcl put) {
    var rules = context.exchange().access().rules();
    return BufferedRequestBody.read(env, context, MAX_DOCUMENT_BYTES, true)
        .compose(body ->
            find(context, put.bucket(), put.key(), put.versionId())
                .compose(object ->
                    parse(env, context, body, rules.ownerOf(object.info().attributes()))
                        .compose(acl -> store(object, rules.toStored(acl)))))
        .map(object -> {
          context.exchange().addResponseHeader(PutHandlers.VERSION_ID_HEADER, object.publicId());
          context.exchange().respond(200);
          return null;
        });
  }

  /// Accepts only the ACL that every file has implicitly.
  public Future<Void> putOnFile(S3RequestContext context, S3Operation.PutObjectAcl put) {
    var rules = context.exchange().access().rules();
    return BufferedRequestBody.read(env, context, MAX_DOCUMENT_BYTES, true)
        .compose(body -> parse(env, context, body, rules.owner()))
        .compose(acl -> {
          AclValidator.requireDefaultForTree(rules, acl, rules.owner());
          return find(context, put.bucket(), put.key(), put.versionId());
        })
        .onSuccess(_ -> context.exchange().respond(200))
        .mapEmpty();
  }

  private Future<ObjectHead> store(ObjectHead object, AccessControlList acl) {
    return env.bus()
        .request(
            CatalogAttributeContract.UPDATE_VERSION_ATTRIBUTES,
            new UpdateVersionAttributes(
                object.bucket(),
                object.key(),
                object.versionId(),
                List.of(),
                Map.of(VersionAttributes.ACL, acl.encode())));
  }

  private Future<ObjectHead> find(
      S3RequestContext context, String bucket, String key, @Nullable String versionId) {
    return objectSource.head(
        context.exchange(), new S3Operation.GetObject(bucket, key, versionId, null, true));
  }

  /// Returns the validated ACL of PutBucketAcl or PutObjectAcl, from its headers or its body.
  static Future<AccessControlList> parse(
      RuntimeEnvironment env, S3RequestContext context, byte[] body, String owner) {
    var rules = context.exchange().access().rules();
    if (!rules.aclsEnabled()) {
      throw S3GatewayException.of(S3ErrorCode.ACL_NOT_SUPPORTED);
    }
    var fromHeaders = AclCodec.fromHeaders(context.head(), owner, rules.owner());
    if (fromHeaders != null && body.length > 0) {
      throw S3GatewayException.of(
          S3ErrorCode.UNEXPECTED_CONTENT, "Specify an ACL either in headers or in the body.");
    }
    var acl = fromHeaders == null ? AclCodec.fromXml(body, owner) : fromHeaders;
    context.exchange().describeChange(acl.describe(owner, rules.owner()));
    context.exchange().access().requireWithAcl(acl, owner);
    return new AclValidator(env, context.authenticated().principal())
        .validate(rules, acl, owner)
        .map(acl);
  }
}
