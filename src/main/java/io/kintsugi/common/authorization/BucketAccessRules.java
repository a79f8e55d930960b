package io.kintsugi.common.authorization;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.authorization.AccessControlList.AclPermission;
import io.kintsugi.common.authorization.PolicyStatement.Match;
import io.kintsugi.contract.access.GrantLevel;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.catalog.SiteClosure;
import io.kintsugi.contract.model.object.FormerAccess;
import io.kintsugi.contract.model.object.ImportAttributes;
import io.kintsugi.contract.model.object.VersionAttributes;
import io.kintsugi.contract.tree.TreeContract;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// The access configuration of one bucket or tree, and the authorization decision.
///
/// A Deny statement wins, in the bucket's policy or in an access policy of the caller. Otherwise a
/// request is allowed by a grant of its credential, by an Allow statement or by an ACL, and denied
/// if none applies. A policy that narrows the credential must allow the request as well.
///
/// Owning a bucket or an object allows nothing. Rights are granted to credentials, and a user's
/// read-only key would otherwise control everything that the user's other keys have created.
@Pure
public final class BucketAccessRules {
  /// The rules of a bucket without configuration, where only grants allow access.
  public static final BucketAccessRules DEFAULT = of(null, null, null, null);

  /// The name of a file that no policy singles out.
  private static final String TYPICAL_NAME = "~";

  /// The documents that the bucket's owner sets, apart from the policy.
  private record Settings(BucketAcl acl, ObjectOwnership ownership, PublicAccessBlock block) {}

  /// What follows from the bucket's past.
  private record History(AclGeneration generation, RestoredBucket restored) {}

  /// What follows from replication. See [#withNamesOfPeers].
  private record Site(
      @Nullable Boolean namesPeers, boolean isReplica, @Nullable SiteClosure closure) {}

  private final Settings settings;
  private final BucketPolicy policy;
  private final boolean isTree;
  private final History history;
  private final Site site;

  private BucketAccessRules(
      Settings settings, BucketPolicy policy, boolean isTree, History history, Site site) {
    this.settings = settings;
    this.policy = policy;
    this.isTree = isTree;
    this.history = history;
    this.site = site;
  }

  /// Uses the default for each part that is null.
  public static BucketAccessRules of(
      @Nullable BucketAcl bucketAcl,
      @Nullable BucketPolicy policy,
      @Nullable ObjectOwnership ownership,
      @Nullable PublicAccessBlock block) {
    return new BucketAccessRules(
        new Settings(
            requireNonNullElse(bucketAcl, BucketAcl.DEFAULT),
            requireNonNullElse(ownership, ObjectOwnership.OBJECT_WRITER),
            requireNonNullElse(block, PublicAccessBlock.NONE)),
        requireNonNullElse(policy, BucketPolicy.EMPTY),
        false,
        new History(AclGeneration.FIRST, RestoredBucket.NEVER),
        new Site(null, false, null));
  }

  /// Returns these rules for a tree, where a Deny also covers the aliases of a key.
  public BucketAccessRules forTree() {
    return new BucketAccessRules(settings, policy, true, history, new Site(null, false, null));
  }

  /// If the rules came from another site, they allow nothing to this site's own users, who may have
  /// the same names. Until a promotion, they do not open the bucket to this site's network either.
  ///
  /// @param value false if only the ACLs of some objects came from there, and null if nothing did
  public BucketAccessRules withNamesOfPeers(@Nullable Boolean value, boolean replica) {
    return new BucketAccessRules(
        settings, policy, isTree, history, new Site(value, replica, site.closure()));
  }

  /// Adds what follows from the bucket's past.
  public BucketAccessRules withHistory(AclGeneration current, RestoredBucket restoration) {
    return new BucketAccessRules(settings, policy, isTree, new History(current, restoration), site);
  }

  public BucketAccessRules withClosure(@Nullable SiteClosure value) {
    return new BucketAccessRules(
        settings, policy, isTree, history, new Site(site.namesPeers(), site.isReplica(), value));
  }

  /// Returns whether the bucket follows another site, and so is read-only here.
  public boolean isReplica() {
    return site.isReplica();
  }

  /// A replica's site key is that of its primary, which restores a deleted bucket from the copy.
  boolean isClosedByReplicationTo(Principal principal) {
    return principal.isSite()
        ? site.closure() != null && !site.isReplica()
        : site.closure() == SiteClosure.CLOSED && principal.isReplicated();
  }

  private boolean isUnknownToAuthor(Principal principal, Map<String, String> attributes) {
    var namesPeers = site.namesPeers();
    return site.closure() == SiteClosure.CLOSED
        || (namesPeers != null
            && (namesPeers || ImportAttributes.hasAclOfPeer(attributes))
            && (principal.isAnonymous() ? site.isReplica() : !principal.isReplicated()));
  }

  public BucketAccessRules withoutPolicy() {
    return new BucketAccessRules(settings, BucketPolicy.EMPTY, isTree, history, site);
  }

  public String owner() {
    return settings.acl().owner();
  }

  public ObjectOwnership ownership() {
    return settings.ownership();
  }

  public boolean hasPolicy() {
    return !policy.equals(BucketPolicy.EMPTY);
  }

  public boolean blocks(PublicAccessBlock.Flag flag) {
    return settings.block().has(flag);
  }

  public boolean aclsEnabled() {
    return settings.ownership() != ObjectOwnership.BUCKET_OWNER_ENFORCED;
  }

  /// Returns the generation whose public entries apply, or null if none do.
  public @Nullable AclGeneration publicAclGeneration() {
    return aclsEnabled() && !blocks(PublicAccessBlock.Flag.IGNORE_PUBLIC_ACLS)
        ? history.generation()
        : null;
  }

  /// Returns whether only administrators can use the bucket since its restore.
  public boolean isClosed() {
    return history.restored().closed();
  }

  boolean isClosedTo(Principal principal) {
    return history.restored().isClosedTo(principal);
  }

  /// Leaves out the ACLs of objects.
  public boolean isPublic() {
    return policy.isPublic() || acl().isPublic();
  }

  /// Returns whether the policy is public, and no public access block cancels that.
  public boolean isOpenedByPolicy() {
    return policy.isPublic() && !blocks(PublicAccessBlock.Flag.RESTRICT_PUBLIC_BUCKETS);
  }

  /// Throws INVALID_REQUEST if a new block forbids public policies, yet would put one into force.
  public void requireNotOpenedBy(PublicAccessBlock next) {
    if (next.has(PublicAccessBlock.Flag.BLOCK_PUBLIC_POLICY)
        && !next.has(PublicAccessBlock.Flag.RESTRICT_PUBLIC_BUCKETS)
        && blocks(PublicAccessBlock.Flag.RESTRICT_PUBLIC_BUCKETS)
        && policy.isPublic()) {
      throw KintsugiException.invalid(
          "This block would put the bucket's public policy into force. Keep RestrictPublicBuckets"
              + " on, or remove the public statements first.");
    }
  }

  /// Returns whether the bucket's ACL is public, and no public access block cancels that.
  public boolean isOpenedByAcl() {
    return acl().isPublic();
  }

  public AccessControlList acl() {
    return aclsEnabled() ? inEffect(settings.acl().acl()) : AccessControlList.ownerOnly(owner());
  }

  private AccessControlList inEffect(AccessControlList stored) {
    return publicAclGeneration() == null
        ? stored.withoutPublicEntries()
        : history.generation().fromStored(stored);
  }

  /// Returns the form in which a new ACL is stored. It lacks the entries that would be ignored.
  public AccessControlList toStored(AccessControlList acl) {
    return publicAclGeneration() == null
        ? acl.withoutPublicEntries()
        : history.generation().toStored(acl);
  }

  /// Returns the owner of an object.
  ///
  /// @param storedOwner the object's owner attribute, which is absent for the bucket's owner
  public String objectOwner(@Nullable String storedOwner) {
    return storedOwner == null || !aclsEnabled() ? owner() : storedOwner;
  }

  public String ownerOf(Map<String, String> attributes) {
    return objectOwner(attributes.get(VersionAttributes.OWNER));
  }

  public AccessControlList aclOf(Map<String, String> attributes) {
    var stored = attributes.get(VersionAttributes.ACL);
    return stored == null || !aclsEnabled()
        ? AccessControlList.ownerOnly(ownerOf(attributes))
        : inEffect(AccessControlList.decode(stored));
  }

  /// Returns the ACL of an object without what a rejoin keeps from applying.
  public AccessControlList appliedAclOf(Map<String, String> attributes) {
    var acl = aclOf(attributes);
    for (var former : FormerAccess.statesOf(attributes)) {
      acl = acl.narrowedTo(aclOf(former), ownerOf(attributes));
    }
    return acl;
  }

  /// Returns the attributes that store the owner and the ACL of an object, without the defaults.
  public Map<String, String> toAttributes(String objectOwner, AccessControlList acl) {
    var attributes = new HashMap<String, String>();
    if (!objectOwner.equals(owner())) {
      attributes.put(VersionAttributes.OWNER, objectOwner);
    }
    if (!acl.equals(AccessControlList.ownerOnly(objectOwner))) {
      attributes.put(VersionAttributes.ACL, toStored(acl).encode());
    }
    return attributes;
  }

  /// Decides whether a request is allowed. If a rejoin has overwritten the tags or the ACL of the
  /// version, the former ones must allow it too.
  ///
  /// @param attributes those of the object version, or null if it has not been looked up
  public AccessDecision decide(AccessRequest request, @Nullable Map<String, String> attributes) {
    var decision = decideOn(request, attributes);
    if (attributes != null) {
      for (var former : FormerAccess.attributesOf(attributes)) {
        decision = decision.isAllowed() ? decideOn(request, former) : decision;
      }
    }
    return decision;
  }

  private AccessDecision decideOn(AccessRequest request, @Nullable Map<String, String> attributes) {
    var principal = request.principal();
    request.evaluation().setDenial(null);
    if (isClosedByReplicationTo(principal)) {
      return AccessDecision.DENIED_BY_NARROWING;
    }
    boolean granted = AccessPolicy.allows(principal, request.action().level(), request.bucket());
    if (principal.isSite()) {
      return granted && !isTree && request.action().isNeededByReplica()
          ? AccessDecision.ALLOWED_BY_GRANT
          : AccessDecision.DENIED_BY_NARROWING;
    }
    if (!isWithinReach(request)) {
      return AccessDecision.DENIED_BY_NARROWING;
    }
    if (isClosedTo(principal)) {
      return AccessDecision.DENIED_BY_POLICY;
    }
    boolean ignoresPolicy = !hasPolicy() || (granted && managesPolicy(request.action()));
    if (granted && ignoresPolicy && !principal.hasPolicies()) {
      return AccessDecision.ALLOWED_BY_GRANT;
    }
    var tags = attributes == null ? null : VersionAttributes.tags(attributes);
    var caller = CallerRules.of(principal);
    var deniedToCaller = deniesToCaller(caller, request, tags);
    if (deniedToCaller == Match.YES) {
      return AccessDecision.DENIED_BY_ACCESS_POLICY;
    }
    var denied = ignoresPolicy ? Match.NO : policy.denies(request, tags, isTree);
    if (denied == Match.YES) {
      return AccessDecision.DENIED_BY_POLICY;
    }
    var excluded = caller.excludes(request, tags);
    if (excluded == Match.YES) {
      return AccessDecision.DENIED_BY_NARROWING;
    }
    if (deniedToCaller.or(denied).or(excluded) == Match.UNKNOWN) {
      return AccessDecision.DEPENDS_ON_OBJECT;
    }
    if (granted) {
      return AccessDecision.ALLOWED_BY_GRANT;
    }
    var allowed =
        caller
            .allows(request, tags, isTree)
            .or(isRestricted(request) ? Match.NO : policy.allows(request, tags));
    if (allowed == Match.YES) {
      return AccessDecision.ALLOWED_BY_POLICY;
    }
    var byAcl = decideByAcl(request, attributes);
    return allowed == Match.UNKNOWN && !byAcl.isAllowed()
        ? AccessDecision.DEPENDS_ON_OBJECT
        : byAcl;
  }

  private Match deniesToCaller(
      CallerRules caller, AccessRequest request, @Nullable Map<String, String> tags) {
    var result = caller.denies(request, tags, isTree);
    for (var name : history.restored().formerNames()) {
      result = result.or(caller.denies(request.withBucket(name), tags, isTree));
    }
    return result;
  }

  /// Notification rules are a replica's own, and would let its primary use its targets.
  private boolean isWithinReach(AccessRequest request) {
    var reach = request.principal().reach();
    return reach == null
        || (request.principal().reaches(request.bucket(), isTree)
            && !(reach.following() && request.action() == S3Action.PUT_BUCKET_NOTIFICATION));
  }

  /// Returns whether the request's action could be allowed for some key of the bucket.
  public boolean mayAllowForSomeKey(AccessRequest request) {
    return AccessPolicy.allows(request.principal(), request.action().level(), request.bucket())
        || (!isRestricted(request) && policy.mayAllow(request.user(), request.action()))
        || CallerRules.of(request.principal()).mayAllowUnder(request.withKey(""), isTree)
        || decideByAcl(request, null).isAllowed();
  }

  /// Returns whether a Deny applies that the caller cannot lift by replacing the bucket policy.
  Match deniesIrrevocably(AccessRequest request, @Nullable Map<String, String> attributes) {
    var tags = attributes == null ? null : VersionAttributes.tags(attributes);
    var denied = deniesToCaller(CallerRules.of(request.principal()), request, tags);
    var replace = request.withAction(S3Action.PUT_BUCKET_POLICY).withKey(null);
    return !hasPolicy() || decide(replace, null).isAllowed()
        ? denied
        : denied.or(policy.denies(request, tags, isTree));
  }

  /// Returns whether the tags of an object can make the bucket policy allow something.
  boolean allowsByTags() {
    return policy.allowStatements().stream()
        .anyMatch(allow -> allow.conditions().stream().anyMatch(PolicyCondition::usesExistingTag));
  }

  /// Returns false if neither an Allow statement nor the bucket's ACL can apply to the caller.
  public boolean hasAllowFor(AccessRequest request) {
    var principal = request.principal();
    return !principal.policiesOrNone().attached().isEmpty()
        || acl().entries().stream().anyMatch(entry -> applies(entry.grantee(), owner(), request))
        || policy.allowStatements().stream().anyMatch(allow -> allow.names(principal.user()));
  }

  /// Returns whether the action is allowed for the typical key in the folder that is the request's
  /// key, or may be for certain keys there. This is a hint for a user interface, not a decision.
  public boolean mayAllowInFolder(AccessRequest request) {
    var decision = decide(request.withKey(request.key() + TYPICAL_NAME), Map.of());
    return decision.isAllowed()
        || (decision == AccessDecision.DENIED_BY_DEFAULT
            && allowStatements(request).anyMatch(allow -> allow.mayMatchInFolder(request)));
  }

  /// Returns the starts of the `s3:prefix` values in the caller's Allow statements, sorted. A
  /// caller who may not list the whole bucket may be allowed to list these.
  public List<String> namedPrefixes(AccessRequest request) {
    var narrowing =
        CallerRules.of(request.principal()).narrowing().stream()
            .flatMap(each -> each.allowStatements().stream());
    return Stream.concat(allowStatements(request), narrowing)
        .flatMap(allow -> allow.namedPrefixes(request))
        .distinct()
        .sorted()
        .toList();
  }

  private Stream<PolicyStatement> allowStatements(AccessRequest request) {
    return Stream.concat(
            CallerRules.of(request.principal()).attached().stream(),
            isRestricted(request) ? Stream.empty() : Stream.of(policy))
        .flatMap(each -> each.allowStatements().stream());
  }

  /// Returns whether an access policy of the caller allows the request, whatever its grants are.
  public static boolean isAllowedByAccessPolicy(AccessRequest request) {
    return CallerRules.of(request.principal()).allows(request, Map.of(), false) == Match.YES;
  }

  /// Returns whether ListBuckets shows the bucket of a request for that action. Without the action,
  /// callers still see the buckets that they may list or locate, unless it is denied.
  public static boolean isListed(AccessRequest request) {
    var decision = DEFAULT.decide(request, null);
    return decision.isAllowed()
        || (decision != AccessDecision.DENIED_BY_ACCESS_POLICY
            && Stream.of(S3Action.LIST_BUCKET, S3Action.GET_BUCKET_LOCATION)
                .anyMatch(action -> DEFAULT.decide(request.withAction(action), null).isAllowed()));
  }

  /// Returns whether a Deny may apply to some key that starts with the request's key.
  public boolean mayDenyUnder(AccessRequest request) {
    var caller = CallerRules.of(request.principal());
    return policy.mayDenyUnder(request)
        || caller.mayDenyUnder(request)
        || history.restored().formerNames().stream()
            .map(request::withBucket)
            .anyMatch(caller::mayDenyUnder);
  }

  /// Returns whether a Deny covers a file that the key of a tree leads to through a symbolic link.
  ///
  /// @param cached whether the entry is from the offline cache, which does not know about links
  public boolean deniesLinkTarget(AccessRequest request, TreeContract.Entry entry, boolean cached) {
    return cached
        ? mayDenyUnder(request.withKey(""))
        : entry.copies().stream()
            .map(TreeContract.Copy::linkedKey)
            .filter(Objects::nonNull)
            .map(request::withKey)
            .anyMatch(target ->
                policy
                        .denies(target, Map.of(), true)
                        .or(CallerRules.of(target.principal()).denies(target, Map.of(), true))
                    != Match.NO);
  }

  /// No bucket policy can take these actions from a credential with the owner grant.
  private static boolean managesPolicy(S3Action action) {
    return action == S3Action.GET_BUCKET_POLICY
        || action == S3Action.PUT_BUCKET_POLICY
        || action == S3Action.DELETE_BUCKET_POLICY;
  }

  private boolean isRestricted(AccessRequest request) {
    return isUnknownToAuthor(request.principal(), Map.of())
        || (policy.isPublic()
            && blocks(PublicAccessBlock.Flag.RESTRICT_PUBLIC_BUCKETS)
            && !hasGrant(request));
  }

  private static boolean hasGrant(AccessRequest request) {
    return AccessPolicy.allows(request.principal(), GrantLevel.READ, request.bucket());
  }

  private AccessDecision decideByAcl(
      AccessRequest request, @Nullable Map<String, String> attributes) {
    var required = requiredPermission(request.action().allowedWith());
    if (required == null || !aclsEnabled() || isUnknownToAuthor(request.principal(), Map.of())) {
      return AccessDecision.DENIED_BY_DEFAULT;
    }
    boolean permitted;
    if (request.action().scope() == S3Action.Scope.BUCKET || required == AclPermission.WRITE) {
      permitted = permits(acl(), owner(), request, required);
    } else if (attributes == null) {
      return AccessDecision.DEPENDS_ON_OBJECT;
    } else {
      permitted = permits(aclOf(attributes), ownerOf(attributes), request, required);
      permitted &= !isUnknownToAuthor(request.principal(), attributes);
    }
    return permitted ? AccessDecision.ALLOWED_BY_ACL : AccessDecision.DENIED_BY_DEFAULT;
  }

  /// WRITE always refers to the bucket's ACL.
  private static @Nullable AclPermission requiredPermission(S3Action action) {
    return switch (action) {
      case LIST_BUCKET, LIST_BUCKET_VERSIONS, LIST_BUCKET_UPLOADS, GET_OBJECT, GET_OBJECT_VERSION ->
          AclPermission.READ;
      case PUT_OBJECT, DELETE_OBJECT, ABORT_MULTIPART_UPLOAD, LIST_MULTIPART_UPLOAD_PARTS ->
          AclPermission.WRITE;
      case GET_BUCKET_ACL, GET_OBJECT_ACL, GET_OBJECT_VERSION_ACL -> AclPermission.READ_ACP;
      case PUT_BUCKET_ACL, PUT_OBJECT_ACL, PUT_OBJECT_VERSION_ACL -> AclPermission.WRITE_ACP;
      default -> null;
    };
  }

  private boolean permits(
      AccessControlList acl, String resourceOwner, AccessRequest request, AclPermission required) {
    return acl.entries().stream()
        .anyMatch(
            entry -> entry.includes(required) && applies(entry.grantee(), resourceOwner, request));
  }

  /// An entry for a user does not extend a grant for the bucket, even after that has been removed.
  /// An owner's entry is only a record of ownership.
  private boolean applies(String grantee, String resourceOwner, AccessRequest request) {
    var principal = request.principal();
    return switch (grantee) {
      case AccessControlList.ALL_USERS -> true;
      case AccessControlList.AUTHENTICATED_USERS -> !principal.isAnonymous();
      default ->
          grantee.equals(request.user())
              && !grantee.equals(resourceOwner)
              && !grantee.equals(owner())
              && !hasGrant(request)
              && !AccessPolicy.exceedsFormerGrant(
                  principal, request.action().level(), request.bucket());
    };
  }
}
