package io.kintsugi.gateway.rest.support;

import static java.util.Objects.requireNonNull;

import io.kintsugi.common.authorization.AccessDecision;
import io.kintsugi.common.authorization.AccessPolicy;
import io.kintsugi.common.authorization.AccessRequest;
import io.kintsugi.common.authorization.BucketAccessRules;
import io.kintsugi.common.authorization.ConditionValues;
import io.kintsugi.common.authorization.LifecycleAuthorization;
import io.kintsugi.common.authorization.S3Action;
import io.kintsugi.contract.access.GrantLevel;
import io.kintsugi.contract.access.Permission;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.retention.RetentionRule;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.gateway.web.document.BucketDocumentLoader;
import io.kintsugi.gateway.web.document.BucketDocuments;
import io.vertx.core.Future;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// The documents of a bucket or tree, and what one caller may do with its settings.
///
/// Administrators may do everything. Others need what S3 requires of them.
public final class BucketSettingAccess {
  private final Principal principal;
  private final ConditionValues conditions;
  private final String bucket;
  private final BucketDocuments documents;
  private final BucketAccessRules rules;

  private BucketSettingAccess(
      Principal principal, ConditionValues conditions, String bucket, BucketDocuments documents) {
    this.principal = principal;
    this.conditions = conditions;
    this.bucket = bucket;
    this.documents = documents;
    rules = documents.accessRules();
  }

  /// Returns the access to a bucket without documents, such as one that is about to be created.
  public static BucketSettingAccess withoutDocuments(RestRequest request, String bucket) {
    return new BucketSettingAccess(
        requireNonNull(request.principal()),
        request.conditionValues(),
        bucket,
        BucketDocuments.NONE);
  }

  /// Fails with NOT_FOUND unless the bucket or tree of the request exists.
  ///
  /// @param texts the long documents that [#document] is to return
  public static Future<BucketSettingAccess> load(
      BucketDocumentLoader loader, RestRequest request, BucketDocumentKind... texts) {
    return withoutDocuments(request, request.bucket()).reload(loader, texts);
  }

  /// Fails with FORBIDDEN unless the caller may perform the action. The result does not reveal
  /// whether the bucket exists.
  public static Future<Void> authorize(
      BucketDocumentLoader loader,
      Principal principal,
      ConditionValues conditions,
      String bucket,
      S3Action action) {
    AccessPolicy.requireConfirmed(principal);
    return new BucketSettingAccess(principal, conditions, bucket, BucketDocuments.NONE)
        .reloadIfExists(loader)
        .map(access -> {
          access.require(action);
          return null;
        });
  }

  /// Returns the access with the bucket's present documents, or this one if it does not exist.
  public Future<BucketSettingAccess> reloadIfExists(BucketDocumentLoader loader) {
    return reload(loader)
        .recover(cause ->
            KintsugiException.from(cause).is(FailureCode.NOT_FOUND)
                ? Future.succeededFuture(this)
                : Future.failedFuture(cause));
  }

  private Future<BucketSettingAccess> reload(
      BucketDocumentLoader loader, BucketDocumentKind... texts) {
    return loader
        .loadAccessRules(bucket, principal, texts)
        .map(stored -> new BucketSettingAccess(principal, conditions, bucket, stored));
  }

  public String bucket() {
    return bucket;
  }

  public BucketAccessRules rules() {
    return rules;
  }

  public @Nullable String document(BucketDocumentKind kind) {
    return documents.text(kind);
  }

  public boolean has(BucketDocumentKind kind) {
    return documents.has(kind);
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
    rules.decide(request, null);
    var text = "You are denied " + action.policyName() + " in " + bucket;
    throw request.evaluation().explain(KintsugiException.forbidden(text));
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
