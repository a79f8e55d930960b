package io.kintsugi.gateway.s3.authorization;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.authorization.AccessControlList;
import io.kintsugi.common.authorization.AccessDecision;
import io.kintsugi.common.authorization.AccessPolicy;
import io.kintsugi.common.authorization.AccessRequest;
import io.kintsugi.common.authorization.BucketAccessRules;
import io.kintsugi.common.authorization.BucketAcl;
import io.kintsugi.common.authorization.ConditionKeys;
import io.kintsugi.common.authorization.ConditionValues;
import io.kintsugi.common.authorization.LifecycleAuthorization;
import io.kintsugi.common.authorization.PolicyEvaluation;
import io.kintsugi.common.authorization.S3Action;
import io.kintsugi.contract.access.GrantLevel;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.catalog.BucketDocumentKind;
import io.kintsugi.contract.retention.RetentionRule;
import io.kintsugi.contract.tree.TreeContract;
import io.kintsugi.gateway.s3.auth.S3Authorizer.RequiredAccess;
import io.kintsugi.gateway.s3.protocol.CopySource;
import io.kintsugi.gateway.s3.protocol.S3ErrorCode;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.s3.protocol.S3Operation;
import io.kintsugi.gateway.s3.protocol.S3RequestHead;
import io.kintsugi.gateway.s3.protocol.TagSet;
import io.kintsugi.gateway.web.auth.HttpConditionValues;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// The authorization of one S3 request. [S3AccessControl] makes the first decision; handlers use
/// this class for what is only known later, such as the keys in a body or the version being read.
public final class RequestAccess {
  /// An action and the rules of the bucket that it applies to.
  record Check(RequiredAccess access, BucketAccessRules rules) {}

  private final Principal principal;
  private final S3RequestHead head;
  private final S3Operation operation;
  private final HttpConditionValues http;
  private final BucketAccessRules rules;

  private final PolicyEvaluation evaluation = new PolicyEvaluation();
  private @Nullable Map<String, String> headerTags;
  private Map<String, List<String>> aclEquivalents = Map.of();

  /// The check for the action of the request itself.
  private @Nullable Check targetCheck;

  /// The check for the existing object that the request refers to, which is the source of a copy.
  private @Nullable Check objectCheck;

  // Both are set only if the decision depended on the object. A tree file has no version.
  private @Nullable String authorizedVersionId;
  private @Nullable Map<String, String> authorizedAttributes;
  private Map<String, String> newObjectAttributes = Map.of();

  RequestAccess(
      Principal principal,
      S3RequestHead head,
      S3Operation operation,
      HttpConditionValues http,
      BucketAccessRules rules) {
    this.principal = principal;
    this.head = head;
    this.operation = operation;
    this.http = http;
    this.rules = rules;
  }

  /// Returns the rules of the bucket that the request addresses.
  public BucketAccessRules rules() {
    return rules;
  }

  /// Returns whether a policy of the bucket or of the caller can change a decision.
  public boolean isSubjectToPolicies() {
    return rules.hasPolicy() || principal.hasPolicies();
  }

  /// Keeps those names that ListBuckets shows to the caller. Throws AccessDenied if a policy denies
  /// that action for all buckets.
  public void retainListedBuckets(Collection<String> names) {
    // A caller who may list some prefix sees the bucket.
    var values =
        new ConditionValues() {
          @Override
          public List<String> get(String key) {
            return http.get(key);
          }

          @Override
          public boolean isCheckedElsewhere(String key) {
            return key.equals(ConditionKeys.PREFIX)
                || key.equals(ConditionKeys.DELIMITER)
                || key.equals(ConditionKeys.MAX_KEYS);
          }
        };
    Function<String, AccessRequest> listing =
        name ->
            new AccessRequest(principal, S3Action.LIST_ALL_BUCKETS, name, null, values, evaluation);
    if (BucketAccessRules.DEFAULT.decide(listing.apply(Principal.ALL_BUCKETS), null)
        == AccessDecision.DENIED_BY_ACCESS_POLICY) {
      throw S3GatewayException.of(
          S3ErrorCode.ACCESS_DENIED, "An access policy denies s3:ListAllMyBuckets.");
    }
    expectEntries(names.size());
    names.removeIf(name -> !BucketAccessRules.isListed(listing.apply(name)));
  }

  /// Returns whether a caller who has passed the check of CreateBucket may create a new bucket.
  public boolean mayCreateBucket(String bucket) {
    var create = new RequiredAccess(S3Action.CREATE_BUCKET, bucket, null, null);
    return AccessPolicy.allows(principal, GrantLevel.OWNER, bucket)
        || BucketAccessRules.isAllowedByAccessPolicy(toRequest(create, null));
  }

  /// Requires the actions for the settings with which a bucket is created. Throws AccessDenied.
  public void requireInitialDocuments(String bucket, Map<BucketDocumentKind, String> documents) {
    var privateAcl = new BucketAcl(principal.user(), AccessControlList.ownerOnly(principal.user()));
    documents.forEach((kind, text) -> {
      var action =
          switch (kind) {
            case ACL -> text.equals(privateAcl.encode()) ? null : S3Action.PUT_BUCKET_ACL;
            case OWNERSHIP -> S3Action.PUT_OWNERSHIP_CONTROLS;
            case TAGGING -> S3Action.PUT_BUCKET_TAGGING;
            case OBJECT_LOCK -> S3Action.PUT_OBJECT_LOCK;
            default -> throw new IllegalArgumentException("No action for the document " + kind);
          };
      if (action != null) {
        var check =
            new Check(new RequiredAccess(action, bucket, null, null), BucketAccessRules.DEFAULT);
        require(check, decide(check, null));
      }
    });
  }

  /// Returns the owner and ACL attributes for the object that the request creates.
  public Map<String, String> newObjectAttributes() {
    return newObjectAttributes;
  }

  /// Prepares for decisions on each of the entries in the request body.
  public void expectEntries(int count) {
    evaluation.allowEntries(count);
  }

  /// Decides on a further action in the bucket that the request addresses.
  public boolean allows(S3Action action, String bucket, String key, @Nullable String versionId) {
    var check = new Check(new RequiredAccess(action, bucket, key, versionId), rules);
    return decide(check, requireNonNullElse(authorizedAttributes, Map.of()), null).isAllowed();
  }

  /// Decides on a further action on the object that the request reads.
  public boolean allowsOnObject(S3Action action, Map<String, String> attributes) {
    if (objectCheck == null) {
      return false;
    }
    var read = objectCheck.access();
    var access =
        new RequiredAccess(
            action.forVersion(read.versionId()), read.bucket(), read.key(), read.versionId());
    return decide(new Check(access, objectCheck.rules()), attributes, null).isAllowed();
  }

  /// Returns whether the caller may read the tags of the source of a copy.
  public boolean mayReadSourceTags() {
    return allowsOnObject(
        S3Action.GET_OBJECT_TAGGING, requireNonNullElse(authorizedAttributes, Map.of()));
  }

  /// Repeats a decision that depended on the object for the version that is about to be served,
  /// because the object may have been replaced since. Throws AccessDenied.
  public void requireObjectAccess(Map<String, String> attributes) {
    if (objectCheck != null && authorizedAttributes != null) {
      require(objectCheck, decide(objectCheck, attributes, null));
    }
  }

  /// Throws AccessDenied if the file that the request reads is a link to one that is denied.
  ///
  /// @param cached whether the entry is from the offline cache
  public void requireLinkTarget(TreeContract.Entry entry, boolean cached) {
    if (objectCheck != null
        && objectCheck
            .rules()
            .deniesLinkTarget(toRequest(objectCheck.access(), null), entry, cached)) {
      require(objectCheck, AccessDecision.DENIED_BY_POLICY);
    }
  }

  /// Throws AccessDenied if a rule could delete something that a Deny keeps the caller from
  /// deleting. A caller who may replace the bucket policy could lift its Deny, and is exempt from
  /// it.
  public void requireLifecycleRules(String bucket, List<RetentionRule> lifecycle) {
    var replace =
        new AccessRequest(principal, S3Action.PUT_BUCKET_POLICY, bucket, null, http, evaluation);
    LifecycleAuthorization.requireNotDenied(rules, replace, lifecycle);
  }

  /// Repeats the decision with the ACL that the request sets, in whatever form. Throws
  /// AccessDenied.
  ///
  /// @param owner the owner of the bucket or object that the ACL is for
  public void requireWithAcl(AccessControlList acl, String owner) {
    if (targetCheck != null && isSubjectToPolicies() && acl.sharesBeyond(owner, rules.owner())) {
      aclEquivalents = AclCodec.equivalentHeaders(acl, owner, rules.owner());
      require(targetCheck, decide(targetCheck, authorizedAttributes));
    }
  }

  /// Returns the version to act on: the one that was authorized if the decision depended on the
  /// object, and otherwise the requested one.
  public @Nullable String pinVersion(@Nullable String requestedVersionId) {
    return authorizedVersionId == null ? requestedVersionId : authorizedVersionId;
  }

  /// Repeats the decision with the tags in the request body. Throws AccessDenied.
  public void requireWithTags(Map<String, String> tags) {
    requireWithBody(new S3ConditionValues.BodyValues(tags, null, null, null));
  }

  /// Repeats the decision with the lock settings in the request body. Throws AccessDenied.
  public void requireWithLock(
      @Nullable String mode, @Nullable String retainUntil, @Nullable String legalHold) {
    requireWithBody(new S3ConditionValues.BodyValues(Map.of(), mode, retainUntil, legalHold));
  }

  /// Decides on a copy as if its request had set the tags that it takes from its source. Throws
  /// AccessDenied.
  public void requireInheritedTags(S3Operation.CopyObject copy, Map<String, String> tags) {
    if (tags.isEmpty()) {
      return;
    }
    var values = new S3ConditionValues.BodyValues(tags, null, null, null);
    var write =
        new Check(new RequiredAccess(S3Action.PUT_OBJECT, copy.bucket(), copy.key(), null), rules);
    require(write, decide(write, null, values));
    requireImplied(write, S3Action.PUT_OBJECT_TAGGING, values);
  }

  /// Requires a further action for the object that a write creates. WRITE in the bucket's ACL
  /// includes setting the ACL and the tags of that object.
  void requireImplied(Check write, S3Action action, S3ConditionValues.@Nullable BodyValues body) {
    var object = write.access();
    var check =
        new Check(new RequiredAccess(action, object.bucket(), object.key(), null), write.rules());
    var decision = decide(check, Map.of(), body);
    boolean included =
        decision == AccessDecision.DENIED_BY_DEFAULT
            && (action == S3Action.PUT_OBJECT_ACL || action == S3Action.PUT_OBJECT_TAGGING)
            && decide(write, null, body) == AccessDecision.ALLOWED_BY_ACL;
    if (!included) {
      require(check, decision);
    }
  }

  private void requireWithBody(S3ConditionValues.BodyValues body) {
    if (objectCheck != null) {
      require(objectCheck, decide(objectCheck, authorizedAttributes, body));
    }
  }

  /// Replaces "not found" with AccessDenied for a caller who may not list the key.
  public S3GatewayException concealMissingKey(S3GatewayException error) {
    boolean missing =
        error.code() == S3ErrorCode.NO_SUCH_KEY
            || error.code() == S3ErrorCode.NO_SUCH_VERSION
            || error.elements().containsKey(S3GatewayException.DELETE_MARKER);
    return !missing || mayListKey() ? error : S3GatewayException.of(S3ErrorCode.ACCESS_DENIED);
  }

  boolean mayListKey() {
    if (objectCheck == null) {
      return true;
    }
    var object = objectCheck.access();
    var listing = new RequiredAccess(S3Action.LIST_BUCKET, object.bucket(), object.key(), null);
    var request =
        new AccessRequest(
            principal,
            S3Action.LIST_BUCKET,
            object.bucket(),
            null,
            valuesOf(listing, null),
            evaluation);
    try {
      return objectCheck.rules().decide(request, null).isAllowed();
    } catch (RuntimeException _) {
      // A condition value that cannot be evaluated must not keep the error from being sent.
      return false;
    }
  }

  AccessDecision decide(Check check, @Nullable Map<String, String> attributes) {
    return decide(check, attributes, null);
  }

  private AccessDecision decide(
      Check check,
      @Nullable Map<String, String> attributes,
      S3ConditionValues.@Nullable BodyValues body) {
    return check.rules().decide(toRequest(check.access(), body), attributes);
  }

  AccessRequest toRequest(RequiredAccess access, S3ConditionValues.@Nullable BodyValues body) {
    return new AccessRequest(
        principal,
        access.action(),
        access.bucket(),
        access.key(),
        valuesOf(access, body),
        evaluation);
  }

  private S3ConditionValues valuesOf(
      RequiredAccess access, S3ConditionValues.@Nullable BodyValues body) {
    return new S3ConditionValues(
        http, head, operation, access, this::headerTags, aclEquivalents, body);
  }

  private Map<String, String> headerTags() {
    if (headerTags == null) {
      headerTags = TagSet.fromHeader(head);
    }
    return headerTags;
  }

  boolean setsTags(RequiredAccess access) {
    return !valuesOf(access, null).tags().isEmpty();
  }

  void setTargetCheck(Check check) {
    targetCheck = check;
  }

  void setObjectCheck(Check check) {
    objectCheck = check;
  }

  void setAuthorizedVersion(@Nullable String versionId, Map<String, String> attributes) {
    authorizedVersionId = versionId;
    authorizedAttributes = attributes;
  }

  void setNewObjectAttributes(Map<String, String> attributes) {
    newObjectAttributes = Map.copyOf(attributes);
  }

  /// Throws AccessDenied, with the reason, unless the decision allows the action. The message does
  /// not reveal whether the bucket or the object exists.
  void require(Check check, AccessDecision decision) {
    if (decision.isAllowed()) {
      return;
    }
    var access = check.access();
    var action = access.action().policyName() + " in " + access.bucket();
    if (decision == AccessDecision.DENIED_BY_ACCESS_POLICY) {
      throw S3GatewayException.of(
          S3ErrorCode.ACCESS_DENIED, "An access policy denies " + action + ".");
    }
    if (decision == AccessDecision.DENIED_BY_NARROWING) {
      throw S3GatewayException.of(
          S3ErrorCode.ACCESS_DENIED, "The policy of this key does not allow " + action + ".");
    }
    boolean granted = BucketAccessRules.DEFAULT.decide(toRequest(access, null), null).isAllowed();
    throw S3GatewayException.of(
        S3ErrorCode.ACCESS_DENIED,
        granted
            ? (principal.hasPolicies() ? "A policy" : "The bucket policy")
                + " denies "
                + action
                + "."
            : "Access denied: %s requires the grant %s, or a policy or ACL that allows it."
                .formatted(action, access.action().level().label()));
  }

  static boolean createsObject(S3Operation operation) {
    return operation instanceof S3Operation.PutObject
        || operation instanceof S3Operation.CopyObject
        || operation instanceof S3Operation.CreateUpload;
  }

  static @Nullable CopySource copySource(S3Operation operation) {
    return switch (operation) {
      case S3Operation.CopyObject copy -> copy.source();
      case S3Operation.UploadPartCopy copy -> copy.source();
      default -> null;
    };
  }
}
