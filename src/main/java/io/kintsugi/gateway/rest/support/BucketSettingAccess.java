package io.kintsugi.gateway.rest.support;

import static java.util.Objects.requireNonNull;

import io.kintsugi.common.authorization.AccessDecision;
import io.kintsugi.common.authorization.AccessPolicy;
import io.kintsugi.common.authorization.AccessRequest;
import io.kintsugi.common.authorization.BucketAccessRules;
import io.kintsugi.common.authorization.BucketAcl;
import io.kintsugi.common.authorization.BucketPolicyParser;
import io.kintsugi.common.authorization.ConditionValues;
import io.kintsugi.common.authorization.LifecycleAuthorization;
import io.kintsugi.common.authorization.ObjectOwnership;
import io.kintsugi.common.authorization.PublicAccessBlock;
import io.kintsugi.common.authorization.S3Action;
import io.kintsugi.contract.access.GrantLevel;
import io.kintsugi.contract.access.Permission;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.catalog.CatalogAttributeContract;
import io.kintsugi.contract.catalog.CatalogAttributeContract.GetBucketDocuments;
import io.kintsugi.contract.retention.RetentionRule;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// The documents of a bucket or tree, and what one caller may do with its settings.
///
/// Administrators may do everything. Others need what S3 requires of them.
public final class BucketSettingAccess {
  private final Principal principal;
  private final ConditionValues conditions;
  private final String bucket;
  private final Map<BucketDocumentKind, String> documents;
  private final BucketAccessRules rules;

  private BucketSettingAccess(
      Principal principal,
      ConditionValues conditions,
      String bucket,
      Map<BucketDocumentKind, String> documents) {
    this.principal = principal;
    this.conditions = conditions;
    this.bucket = bucket;
    this.documents = documents;
    rules =
        BucketAccessRules.of(
            parse(BucketDocumentKind.ACL, BucketAcl::decode),
            parse(BucketDocumentKind.POLICY, text -> BucketPolicyParser.parse(bucket, text)),
            ObjectOwnership.fromWireName(document(BucketDocumentKind.OWNERSHIP)),
            parse(BucketDocumentKind.PUBLIC_ACCESS_BLOCK, PublicAccessBlock::decode));
  }

  /// Returns the access to a bucket without documents, such as one that is about to be created.
  public static BucketSettingAccess withoutDocuments(RestRequest request, String bucket) {
    return new BucketSettingAccess(
        requireNonNull(request.principal()), request.conditionValues(), bucket, Map.of());
  }

  /// Fails with NOT_FOUND unless the bucket or tree of the request exists.
  public static Future<BucketSettingAccess> load(RuntimeEnvironment env, RestRequest request) {
    return withoutDocuments(request, request.bucket()).reload(env);
  }

  /// Fails with FORBIDDEN unless the caller may perform the action. The result does not reveal
  /// whether the bucket exists.
  public static Future<Void> authorize(
      RuntimeEnvironment env,
      Principal principal,
      ConditionValues conditions,
      String bucket,
      S3Action action) {
    AccessPolicy.requireConfirmed(principal);
    return new BucketSettingAccess(principal, conditions, bucket, Map.of())
        .reloadIfExists(env)
        .map(access -> {
          access.require(action);
          return null;
        });
  }

  /// Returns the access with the bucket's present documents, or this one if it does not exist.
  public Future<BucketSettingAccess> reloadIfExists(RuntimeEnvironment env) {
    return reload(env)
        .recover(cause ->
            KintsugiException.from(cause).is(FailureCode.NOT_FOUND)
                ? Future.succeededFuture(this)
                : Future.failedFuture(cause));
  }

  private Future<BucketSettingAccess> reload(RuntimeEnvironment env) {
    return env.bus()
        .request(CatalogAttributeContract.GET_BUCKET_DOCUMENTS, new GetBucketDocuments(bucket))
        .map(stored -> new BucketSettingAccess(principal, conditions, bucket, stored.documents()));
  }

  public String bucket() {
    return bucket;
  }

  public BucketAccessRules rules() {
    return rules;
  }

  public @Nullable String document(BucketDocumentKind kind) {
    return documents.get(kind);
  }

  /// Returns null if there is no such document.
  public <T> @Nullable T parse(BucketDocumentKind kind, Function<String, T> parser) {
    var text = document(kind);
    return text == null ? null : parser.apply(text);
  }

  public boolean isAdministrator() {
    return AccessPolicy.allows(principal, Permission.ADMIN);
  }

  /// Internal buckets, whose names start with a dot, are not reachable through S3 and are left to
  /// administrators.
  public boolean allows(S3Action action) {
    return isAdministrator()
        || (!bucket.startsWith(".") && rules.decide(toRequest(action), null).isAllowed());
  }

  /// Throws FORBIDDEN unless the action is allowed.
  public void require(S3Action action) {
    if (allows(action)) {
      return;
    }
    var request = toRequest(action);
    if (BucketAccessRules.DEFAULT.decide(request, null) == AccessDecision.DENIED_BY_DEFAULT) {
      throw AccessPolicy.denied(action.level(), bucket);
    }
    throw KintsugiException.of(
        FailureCode.FORBIDDEN, "You are denied " + action.policyName() + " in " + bucket);
  }

  /// Throws FORBIDDEN for a writer, whom S3 only tells whether the bucket exists.
  public void requireMayCreate() {
    if (!BucketAccessRules.isAllowedByAccessPolicy(toRequest(S3Action.CREATE_BUCKET))) {
      AccessPolicy.require(principal, GrantLevel.OWNER, bucket);
    }
  }

  /// Throws FORBIDDEN if the rules could delete what a policy protects from the caller.
  public void requireLifecycleRules(List<RetentionRule> lifecycle) {
    LifecycleAuthorization.requireNotDenied(
        rules, toRequest(S3Action.PUT_BUCKET_POLICY), lifecycle);
  }

  /// Returns whether the caller may learn every key and version id.
  public boolean mayListEverything() {
    return allows(S3Action.LIST_BUCKET_VERSIONS)
        && allows(S3Action.LIST_BUCKET_UPLOADS)
        && (isAdministrator() || !(rules.hasPolicy() || principal.hasPolicies()));
  }

  private AccessRequest toRequest(S3Action action) {
    return new AccessRequest(principal, action, bucket, null, conditions);
  }
}
