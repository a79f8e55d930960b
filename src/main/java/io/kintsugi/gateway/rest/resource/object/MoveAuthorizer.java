package io.kintsugi.gateway.rest.resource.object;

import io.kintsugi.common.authorization.AccessDecision;
import io.kintsugi.common.authorization.AccessPolicy;
import io.kintsugi.common.authorization.AclHeaders;
import io.kintsugi.common.authorization.BucketAccess;
import io.kintsugi.common.authorization.ConditionKeys;
import io.kintsugi.common.authorization.ConditionValues;
import io.kintsugi.common.authorization.PublicAccessBlock;
import io.kintsugi.common.authorization.RequestedAction;
import io.kintsugi.common.authorization.S3Action;
import io.kintsugi.common.placement.StorageClassCache;
import io.kintsugi.common.placement.StorageClasses;
import io.kintsugi.contract.model.object.EncryptionMode;
import io.kintsugi.contract.model.object.StoredHeaders;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.contract.model.object.WritePrecondition;
import io.kintsugi.contract.retention.MoveScope;
import io.kintsugi.contract.retention.ObjectMoveContract.MoveCandidate;
import io.kintsugi.contract.retention.ObjectMoveContract.MovePage;
import io.kintsugi.contract.retention.ObjectMoveContract.MoveRefusals;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.rest.support.BucketAccessLoader;
import io.kintsugi.gateway.web.auth.TokenAuthenticator;
import io.vertx.core.Future;
import java.time.Instant;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/// Authorizes each object of a move as the S3 requests that it amounts to: a CopyObject that sets
/// the same tags and ACL, and a DeleteObject.
///
/// The decision uses the caller's present rights and the present time, and the connection from
/// which the move was started.
final class MoveAuthorizer {
  private static final int MAX_DECISIONS_PER_OBJECT = 7;
  private static final int LISTED_KEYS = 1_000;
  private static final List<String> CONNECTION_KEYS =
      List.of(
          ConditionKeys.SOURCE_IP,
          ConditionKeys.SECURE_TRANSPORT,
          ConditionKeys.TLS_VERSION,
          ConditionKeys.REFERER,
          ConditionKeys.USER_AGENT,
          ConditionKeys.CONTENT_SHA256);

  private final RuntimeEnvironment env;
  private final TokenAuthenticator authenticator;
  private final BucketAccessLoader loader;
  private final StorageClassCache storageClasses;

  MoveAuthorizer(RuntimeEnvironment env, TokenAuthenticator authenticator) {
    this.env = env;
    this.authenticator = authenticator;
    loader = new BucketAccessLoader(env, authenticator.proxies());
    storageClasses = new StorageClassCache(env);
  }

  private record StoredConnection(Map<String, String> values, Instant now)
      implements ConditionValues {
    @Override
    public List<String> get(String key) {
      return switch (key) {
        case ConditionKeys.CURRENT_TIME -> List.of(now.toString());
        case ConditionKeys.EPOCH_TIME -> List.of(Long.toString(now.getEpochSecond()));
        default -> ConditionValues.optional(values.get(key));
      };
    }
  }

  /// Returns what later decisions need to know of the request's connection.
  static Map<String, String> describeConnection(BucketAccess access) {
    var request = access.action(S3Action.LIST_BUCKET, null, null);
    var values = new HashMap<String, String>();
    CONNECTION_KEYS.forEach(key -> request.get(key).forEach(value -> values.put(key, value)));
    return values;
  }

  Future<MoveRefusals> authorize(MovePage page) {
    var connection = new StoredConnection(page.caller().connection(), env.clock().instant());
    return authenticator
        .findDelegator(page.caller().delegation())
        .compose(principal -> {
          AccessPolicy.requireConfirmed(principal);
          return loader.load(connection, principal, page.id().bucket(), false, true);
        })
        .compose(loaded ->
            storageClasses
                .get()
                .compose(classes -> env.compute(() -> decide(loaded.access(), page, classes))));
  }

  private static MoveRefusals decide(BucketAccess access, MovePage page, StorageClasses classes) {
    requireScope(access, page.scope());
    access.expectDecisions(MAX_DECISIONS_PER_OBJECT * page.candidates().size());
    var refusals = new HashMap<String, String>();
    for (var candidate : page.candidates()) {
      try {
        requireObject(access, page.scope(), candidate, classes);
      } catch (KintsugiException e) {
        if (!e.is(FailureCode.FORBIDDEN)) {
          throw e;
        }
        refusals.put(candidate.key(), e.text());
      }
    }
    return new MoveRefusals(refusals);
  }

  /// Throws FORBIDDEN unless the caller may list what is selected, and may move some object.
  static void requireScope(BucketAccess access, MoveScope scope) {
    for (var needed : List.of(S3Action.DELETE_OBJECT, S3Action.PUT_OBJECT)) {
      var action = access.action(needed, scope.source(), null);
      if (!access.rules().mayAllowForSomeKey(access.toRequest(action))) {
        throw access.denied(action, AccessDecision.DENIED_BY_DEFAULT);
      }
    }
    if (!MoveScope.namesFolder(scope.source())) {
      return;
    }
    access.expectDecisions(scope.names().size());
    for (var entry : scope.entries()) {
      var list = access.action(S3Action.LIST_BUCKET, null, null);
      access.require(
          MoveScope.namesFolder(entry)
              ? list.withListing(entry, null, LISTED_KEYS)
              : list.withListing(scope.source(), "/", LISTED_KEYS));
    }
  }

  private static void requireObject(
      BucketAccess access, MoveScope scope, MoveCandidate object, StorageClasses classes) {
    var key = object.key();
    var attributes = object.attributes();
    access.requireOn(access.action(S3Action.GET_OBJECT, key, null), attributes);
    if (!VersionAttributes.tags(attributes).isEmpty()) {
      access.requireOn(access.action(S3Action.GET_OBJECT_TAGGING, key, null), attributes);
    }
    var copy = describeCopy(access, scope, object);
    var requestedClass = attributes.getOrDefault(VersionAttributes.STORAGE_CLASS, "");
    if (!requestedClass.isEmpty()) {
      copy.withValues(ConditionKeys.STORAGE_CLASS, classes.namesOf(requestedClass));
    }
    var rules = access.rules();
    var acl = rules.aclOf(attributes);
    var owner = rules.ownerOf(attributes);
    if (acl.sharesBeyond(owner, rules.owner())) {
      access.requireOn(access.action(S3Action.GET_OBJECT_ACL, key, null), attributes);
      if (acl.isPublic() && rules.blocks(PublicAccessBlock.Flag.BLOCK_PUBLIC_ACLS)) {
        throw KintsugiException.forbidden(
            "Its ACL is public, which the bucket blocks for new objects. Make it private first.");
      }
      copy = AclHeaders.withAcl(copy, acl, owner, rules.owner());
    }
    access.require(copy);
    access.require(access.action(S3Action.DELETE_OBJECT, key, null));
  }

  private static RequestedAction describeCopy(
      BucketAccess access, MoveScope scope, MoveCandidate object) {
    var encryption = object.encryption() == EncryptionMode.SSE_S3 ? "AES256" : null;
    return access
        .action(S3Action.PUT_OBJECT, scope.targetOf(object.key()), null)
        .withCopySource(access.bucket(), object.key())
        .withEquivalents(ConditionKeys.METADATA_DIRECTIVE, List.of("COPY"))
        .withValue("s3:x-amz-server-side-encryption", encryption)
        .withValue("s3:" + StoredHeaders.STORAGE_CLASS, object.storageClass())
        .withAttributes(VersionAttributes.ofTags(VersionAttributes.tags(object.attributes())))
        .withPrecondition(
            scope.overwrite() ? WritePrecondition.NONE : new WritePrecondition(null, "*"));
  }
}
