package io.kintsugi.common.authorization;

import static java.util.Objects.requireNonNull;

import io.kintsugi.common.authorization.PolicyStatement.Match;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.HeadObject;
import io.kintsugi.contract.catalog.CatalogContract.ObjectHead;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.contract.tree.TreeContract;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.util.Map;
import java.util.function.UnaryOperator;
import org.jspecify.annotations.Nullable;

/// Decides what the caller of one request may do in one bucket or tree, for every gateway.
///
/// A gateway describes its request as a [RequestedAction] and calls [#authorize]. That action is
/// then the *target*. Its object is looked up only if its ACL or its tags can change the result.
/// Handlers use the other methods for what is known later, such as the version that was opened.
/// Every refusal is FORBIDDEN, and does not reveal whether the bucket or the object exists.
public final class BucketAccess {
  private final RuntimeEnvironment env;
  private final Principal principal;
  private final String bucket;
  private final BucketAccessRules rules;
  private final ConditionValues connection;
  private final PolicyEvaluation evaluation = new PolicyEvaluation();
  private final boolean hasAttributes;
  private @Nullable RequestedAction target;
  private boolean dependsOnObject;

  /// The target's version, if the decision depended on it.
  private @Nullable ObjectHead authorized;

  /// Creates the access for one request.
  ///
  /// @param connection the values that all actions of the request have
  /// @param hasAttributes false for a tree or an unknown bucket, where nothing is looked up
  public BucketAccess(
      RuntimeEnvironment env,
      Principal principal,
      String bucket,
      BucketAccessRules rules,
      ConditionValues connection,
      boolean hasAttributes) {
    this.env = env;
    this.principal = principal;
    this.bucket = bucket;
    this.rules = rules;
    this.connection = connection;
    this.hasAttributes = hasAttributes;
  }

  /// Returns an instance for a second target in this bucket, such as the source of a copy.
  public BucketAccess forAnotherTarget() {
    return new BucketAccess(env, principal, bucket, rules, connection, hasAttributes);
  }

  public BucketAccessRules rules() {
    return rules;
  }

  public String bucket() {
    return bucket;
  }

  /// Describes an action on a key, or on the bucket if the key is null.
  public RequestedAction action(S3Action action, @Nullable String key, @Nullable String versionId) {
    return new RequestedAction(action, key, versionId, connection);
  }

  /// Returns a copy of the target, to which values can be added for another decision.
  public RequestedAction target() {
    var current = requireNonNull(target);
    return current.copyFor(current.action());
  }

  /// Makes the action the target, and fails unless it is allowed with all that it implies. Fails
  /// with NOT_FOUND if the decision needs a missing object whose key the caller may list.
  public Future<Void> authorize(RequestedAction action) {
    target = action;
    authorized = null;
    return Future.succeededFuture()
        .compose(_ -> {
          var decision = decide(action, null);
          dependsOnObject =
              decision == AccessDecision.DEPENDS_ON_OBJECT
                  || (decision.isAllowed() && mayLiftDenyOnTags(action));
          if (!dependsOnObject) {
            require(action, Map.of(), decision);
            return requireReadForPrecondition(action);
          }
          return lookUp(action)
              .compose(_ -> {
                require(action);
                return requireReadForPrecondition(action);
              });
        });
  }

  /// A write that is conditional on an ETag, a size or a time tells its caller something about the
  /// object, and therefore needs the right to read it.
  public Future<Void> requireReadForPrecondition(RequestedAction write) {
    if (!write.precondition().revealsObject()) {
      return Future.succeededFuture();
    }
    return forAnotherTarget()
        .authorize(readOf(write))
        .recover(cause ->
            KintsugiException.from(cause).is(FailureCode.NOT_FOUND)
                ? Future.succeededFuture()
                : Future.failedFuture(cause));
  }

  private RequestedAction readOf(RequestedAction other) {
    return action(S3Action.GET_OBJECT, other.key(), other.versionId());
  }

  private Future<?> lookUp(RequestedAction action) {
    var key = action.key();
    if (key == null || !hasAttributes) {
      return Future.succeededFuture();
    }
    return env.bus()
        .request(CatalogContract.HEAD_OBJECT, new HeadObject(bucket, key, action.versionId()))
        .map(found -> authorized = found)
        .recover(cause ->
            Future.failedFuture(
                KintsugiException.from(cause).is(FailureCode.NOT_FOUND) && !mayListKey()
                    ? denied(action, AccessDecision.DEPENDS_ON_OBJECT)
                    : cause));
  }

  private boolean mayLiftDenyOnTags(RequestedAction action) {
    return (action.action().changesTags() || action.action().changesObjectAcl())
        && rules.deniesIrrevocably(toRequest(readOf(action)), null) == Match.UNKNOWN;
  }

  /// Throws unless an action on the bucket or on the target's object is allowed.
  public void require(RequestedAction action) {
    require(action, authorizedAttributes(), decide(action, authorizedAttributes()));
  }

  /// Throws unless an action is allowed on an object that has these attributes.
  public void requireOn(RequestedAction action, Map<String, String> attributes) {
    require(action, attributes, decide(action, attributes));
  }

  private Map<String, String> authorizedAttributes() {
    return authorized == null ? Map.of() : authorized.info().attributes();
  }

  private void require(
      RequestedAction action, Map<String, String> attributes, AccessDecision decision) {
    if (!decision.isAllowed()) {
      // The reason for a decision on the object would tell that it exists.
      throw denied(action, dependsOnObject ? AccessDecision.DEPENDS_ON_OBJECT : decision);
    }
    if (liftsDeny(action, attributes)) {
      throw denied(readOf(action), AccessDecision.DEPENDS_ON_OBJECT);
    }
    for (var implied : action.impliedActions()) {
      var further = action.copyFor(implied);
      var result = decide(further, Map.of());
      // WRITE in the bucket's ACL includes setting the ACL and the tags of a new object.
      boolean included =
          result == AccessDecision.DENIED_BY_DEFAULT
              && decision == AccessDecision.ALLOWED_BY_ACL
              && (implied.changesObjectAcl() || implied.changesTags());
      if (!result.isAllowed() && !included) {
        throw denied(further, result);
      }
    }
  }

  /// A caller who is denied an object could otherwise read it anonymously, through another user, or
  /// after removing the tag on which the Deny depends.
  private boolean liftsDeny(RequestedAction action, Map<String, String> attributes) {
    boolean retags = action.action().changesTags();
    if (!retags && !(action.action().changesObjectAcl() && action.shares())) {
      return false;
    }
    var read = toRequest(readOf(action));
    return rules.deniesIrrevocably(read, attributes) == Match.YES
        && (!retags || rules.allowsByTags() || rules.deniesIrrevocably(read, null) != Match.YES);
  }

  /// Adds values that have become known to the target, and repeats the decision.
  public void requireAmended(UnaryOperator<RequestedAction> amendment) {
    target = amendment.apply(target());
    require(target);
  }

  /// Repeats a decision that depended on the object for the version that is about to be used,
  /// because the object may have changed since.
  public void requireObjectAccess(Map<String, String> attributes) {
    if (target != null && authorized != null) {
      require(target, attributes, decide(target, attributes));
    }
  }

  /// Throws if the target is a link to a file that is denied.
  ///
  /// @param cached whether the entry is from the offline cache
  public void requireLinkTarget(TreeContract.Entry entry, boolean cached) {
    if (target != null && rules.deniesLinkTarget(toRequest(target), entry, cached)) {
      throw denied(target, AccessDecision.DENIED_BY_POLICY);
    }
  }

  /// Returns the version to act on: the one that was authorized if the decision depended on the
  /// object, and otherwise the requested one.
  public @Nullable String pinVersion(@Nullable String requestedVersionId) {
    return authorized == null ? requestedVersionId : authorized.versionId();
  }

  /// Decides on an action on the bucket or on the target's object, or on one that does not depend
  /// on its object, such as a deletion.
  public boolean allows(RequestedAction action) {
    return decide(action, authorizedAttributes()).isAllowed();
  }

  /// Decides on a further action on the target's object, which has these attributes.
  public boolean allowsOnObject(S3Action action, Map<String, String> attributes) {
    return target != null && decide(target.copyFor(action), attributes).isAllowed();
  }

  /// Returns whether the caller may learn that the target's key does not exist.
  public boolean mayListKey() {
    if (target == null || target.key() == null) {
      return true;
    }
    try {
      return allows(
          action(S3Action.LIST_BUCKET, null, null).withValue(ConditionKeys.PREFIX, target.key()));
    } catch (RuntimeException _) {
      // A condition value that cannot be evaluated must not keep the error from being sent.
      return false;
    }
  }

  /// Returns whether the caller has an access policy, and was allowed the target whatever its
  /// object is. A refusal would tell such a caller that the key is missing, just as "not found"
  /// does.
  public boolean isAllowedAnyObjectUnderPolicy() {
    return principal.hasPolicies() && !dependsOnObject;
  }

  /// Returns the tag attributes that the target, a copy, takes from its source. They are authorized
  /// like tags in the request. Throws if the caller may not read them, because a copy without them
  /// could escape a policy.
  public Map<String, String> authorizeCopiedTags(
      BucketAccess source, Map<String, String> sourceAttributes) {
    source.requireObjectAccess(sourceAttributes);
    source.requireIfTagged(S3Action.GET_OBJECT_TAGGING, sourceAttributes);
    var tags = VersionAttributes.ofTags(VersionAttributes.tags(sourceAttributes));
    require(target().withAttributes(tags));
    return tags;
  }

  /// Throws if the target's object, which has these attributes, has tags and the action on it is
  /// not allowed.
  public void requireIfTagged(S3Action action, Map<String, String> attributes) {
    if (!VersionAttributes.tags(attributes).isEmpty()) {
      var onTags = target().copyFor(action);
      require(onTags, attributes, decide(onTags, attributes));
    }
  }

  /// Returns the owner of an object that the caller writes.
  ///
  /// @param handsOver whether the request has the ACL `bucket-owner-full-control`
  public String newObjectOwner(boolean handsOver) {
    boolean toBucketOwner =
        principal.isAnonymous()
            || !rules.aclsEnabled()
            || (handsOver && rules.ownership() == ObjectOwnership.BUCKET_OWNER_PREFERRED);
    return toBucketOwner ? rules.owner() : principal.user();
  }

  /// Returns the attributes of a private object that the caller writes.
  public Map<String, String> newObjectAttributes() {
    var owner = newObjectOwner(false);
    return rules.toAttributes(owner, AccessControlList.ownerOnly(owner));
  }

  /// Returns whether a policy of the bucket or of the caller can change a decision.
  public boolean isSubjectToPolicies() {
    return rules.hasPolicy() || principal.hasPolicies();
  }

  /// Prepares for this many further decisions.
  public void expectDecisions(int count) {
    evaluation.allowEntries(count);
  }

  private AccessDecision decide(RequestedAction action, @Nullable Map<String, String> attributes) {
    return rules.decide(toRequest(action), attributes);
  }

  public AccessRequest toRequest(RequestedAction action) {
    return new AccessRequest(principal, action.action(), bucket, action.key(), action, evaluation);
  }

  /// Returns the refusal of an action, for the reason that the decision gives.
  public KintsugiException denied(RequestedAction action, AccessDecision decision) {
    return evaluation.explain(toRefusal(action, decision));
  }

  private KintsugiException toRefusal(RequestedAction action, AccessDecision decision) {
    var subject = action.action().policyName() + " in " + bucket + ".";
    if (!principal.reaches(bucket, false)) {
      return KintsugiException.forbidden(
          "A replicated identity reaches only replicated buckets, and is denied " + subject);
    }
    if (rules.isClosedByReplicationTo(principal)) {
      return KintsugiException.forbidden(
          "Replication has closed the bucket to the other site and its users, and denies "
              + subject);
    }
    if (decision == AccessDecision.DENIED_BY_ACCESS_POLICY) {
      return KintsugiException.forbidden("An access policy denies " + subject);
    }
    if (decision == AccessDecision.DENIED_BY_NARROWING) {
      return KintsugiException.forbidden("The policy of this credential does not allow " + subject);
    }
    var level = action.action().level();
    if (AccessPolicy.allows(principal, level, bucket)
        || BucketAccessRules.isAllowedByAccessPolicy(toRequest(action))) {
      if (rules.isClosedTo(principal)) {
        return KintsugiException.forbidden(
            "Bucket %s has been restored, and is closed until an administrator opens it ('kintsugi buckets open %s')."
                .formatted(bucket, bucket));
      }
      var policy = principal.hasPolicies() ? "A policy" : "The bucket policy";
      return KintsugiException.forbidden(policy + " denies " + subject);
    }
    return KintsugiException.of(
        FailureCode.FORBIDDEN,
        "Access denied: %s in %s requires the grant %s, or a policy or ACL that allows it."
            .formatted(action.action().policyName(), bucket, level.label()),
        "required_grant",
        level.label());
  }
}
