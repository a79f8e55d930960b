package io.kintsugi.gateway.s3.authorization;

import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.authorization.AccessControlList;
import io.kintsugi.common.authorization.AccessDecision;
import io.kintsugi.common.authorization.AccessPolicy;
import io.kintsugi.common.authorization.AccessRequest;
import io.kintsugi.common.authorization.AclHeaders;
import io.kintsugi.common.authorization.BucketAccess;
import io.kintsugi.common.authorization.BucketAccessRules;
import io.kintsugi.common.authorization.BucketAcl;
import io.kintsugi.common.authorization.LifecycleAuthorization;
import io.kintsugi.common.authorization.RequestedAction;
import io.kintsugi.common.authorization.RequestedAction.Step;
import io.kintsugi.common.authorization.S3Action;
import io.kintsugi.contract.access.GrantLevel;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.contract.retention.RetentionRule;
import io.kintsugi.gateway.s3.protocol.S3ErrorCode;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// The authorization of one S3 request: the [BucketAccess] of its bucket and of a copy's source,
/// and the decisions that only S3 has. [S3AccessControl] makes the first decision.
public final class RequestAccess {
  private final Principal principal;
  private final BucketAccess bucket;
  private @Nullable BucketAccess source;
  private @Nullable RequestedAction creation;
  private Map<String, String> newObjectAttributes = Map.of();
  private boolean namesStorageClass;

  RequestAccess(Principal principal, BucketAccess bucket) {
    this.principal = principal;
    this.bucket = bucket;
  }

  /// Returns the access to the bucket that the request addresses.
  public BucketAccess bucket() {
    return bucket;
  }

  /// Returns the access to the existing object that the request uses, which is the source of a
  /// copy.
  public BucketAccess object() {
    return requireNonNullElse(source, bucket);
  }

  public BucketAccessRules rules() {
    return bucket.rules();
  }

  /// Keeps those names that ListBuckets shows to the caller. Throws AccessDenied if a policy denies
  /// that action for all buckets.
  public void retainListedBuckets(Collection<String> names) {
    // A caller who may list some prefix sees the bucket.
    var action = bucket.action(S3Action.LIST_ALL_BUCKETS, null, null).withStep(Step.BEFORE_LISTING);
    var all = bucket.toRequest(action);
    if (BucketAccessRules.DEFAULT.decide(all, null) == AccessDecision.DENIED_BY_ACCESS_POLICY) {
      throw bucket.denied(action, AccessDecision.DENIED_BY_ACCESS_POLICY);
    }
    bucket.expectDecisions(names.size());
    names.removeIf(name ->
        !BucketAccessRules.isListed(
            new AccessRequest(principal, all.action(), name, null, action, all.evaluation())));
  }

  /// Returns whether a caller who has passed the check of CreateBucket may create a new bucket.
  public boolean mayCreateBucket(String name) {
    return AccessPolicy.allows(principal, GrantLevel.OWNER, name)
        || BucketAccessRules.isAllowedByAccessPolicy(bucket.toRequest(requireNonNull(creation)));
  }

  /// Requires the actions for the settings with which a bucket is created. Throws AccessDenied.
  public void requireInitialDocuments(Map<BucketDocumentKind, String> documents) {
    var acl = BucketAcl.decode(requireNonNull(documents.get(BucketDocumentKind.ACL)));
    var create = AclHeaders.withAcl(requireNonNull(creation), acl.acl(), acl.owner(), acl.owner());
    requireWithoutBucket(create);
    for (var kind : documents.keySet()) {
      var action =
          switch (kind) {
            case ACL ->
                acl.acl().equals(AccessControlList.ownerOnly(acl.owner()))
                    ? null
                    : S3Action.PUT_BUCKET_ACL;
            case OWNERSHIP -> S3Action.PUT_OWNERSHIP_CONTROLS;
            case TAGGING -> S3Action.PUT_BUCKET_TAGGING;
            case OBJECT_LOCK -> S3Action.PUT_OBJECT_LOCK;
            default -> throw new IllegalArgumentException("No action for the document " + kind);
          };
      if (action != null) {
        requireWithoutBucket(create.copyFor(action));
      }
    }
  }

  /// Only grants and access policies apply to the creation of a bucket.
  void authorizeCreation(RequestedAction create) {
    creation = create;
    requireWithoutBucket(create);
  }

  private void requireWithoutBucket(RequestedAction action) {
    var request = bucket.toRequest(action);
    var decision = BucketAccessRules.DEFAULT.decide(request, null);
    if (!decision.isAllowed()) {
      throw decision == AccessDecision.DENIED_BY_DEFAULT
              && action.action() == S3Action.CREATE_BUCKET
          ? AccessPolicy.denied(GrantLevel.OWNER, request.bucket())
          : bucket.denied(action, decision);
    }
  }

  /// Returns the owner, ACL and storage class attributes for the object that the request creates.
  public Map<String, String> newObjectAttributes() {
    return newObjectAttributes;
  }

  /// Throws AccessDenied if a rule could delete something that a Deny keeps the caller from
  /// deleting. A caller who may replace the bucket policy could lift its Deny, and is exempt from
  /// it.
  public void requireLifecycleRules(List<RetentionRule> lifecycle) {
    var replace = bucket.toRequest(bucket.action(S3Action.PUT_BUCKET_POLICY, null, null));
    LifecycleAuthorization.requireNotDenied(rules(), replace, lifecycle);
  }

  /// Repeats the decision with the ACL that the request sets, in whatever form. Throws
  /// AccessDenied.
  ///
  /// @param owner the owner of the bucket or object that the ACL is for
  public void requireWithAcl(AccessControlList acl, String owner) {
    if (acl.sharesBeyond(owner, rules().owner())) {
      bucket.requireAmended(action -> AclHeaders.withAcl(action, acl, owner, rules().owner()));
    }
  }

  /// Repeats the decision with the tags or the lock in the request body. Throws AccessDenied.
  public void requireWithBody(Map<String, String> attributes) {
    bucket.requireAmended(
        action -> action.withAttributes(attributes).withStep(Step.COMPLETE_OPERATION));
  }

  /// Replaces "not found" with AccessDenied for a caller who may not list the key. As in MinIO,
  /// callers with an access policy keep it, but do not learn that the key once existed.
  public S3GatewayException concealMissingKey(S3GatewayException error) {
    boolean missing =
        error.code() == S3ErrorCode.NO_SUCH_KEY
            || error.code() == S3ErrorCode.NO_SUCH_VERSION
            || error.elements().containsKey(S3GatewayException.DELETE_MARKER);
    if (!missing || object().mayListKey()) {
      return error;
    }
    return S3GatewayException.of(
        object().isAllowedAnyObjectUnderPolicy() ? error.code() : S3ErrorCode.ACCESS_DENIED);
  }

  /// Returns whether the storage class in the request has become an attribute, and must not be
  /// stored as a header too.
  public boolean namesStorageClass() {
    return namesStorageClass;
  }

  void setStorageClass(String assigned, boolean headerStored) {
    var attributes = new HashMap<>(newObjectAttributes);
    attributes.put(VersionAttributes.STORAGE_CLASS, assigned);
    setNewObjectAttributes(attributes);
    namesStorageClass = !headerStored;
  }

  void setSource(BucketAccess access) {
    source = access;
  }

  void setNewObjectAttributes(Map<String, String> attributes) {
    newObjectAttributes = Map.copyOf(attributes);
  }
}
