package io.kintsugi.contract.access;

import com.fasterxml.jackson.annotation.JsonIgnore;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// A caller and the rights of the credential that it presented.
///
/// @param credentialId the token id or S3 access key; never a secret
/// @param grants levels by bucket name, by prefix such as `team-*`, or for [#ALL_BUCKETS]
/// @param expires null if the credential does not expire
/// @param unconfirmed whether the credential comes from a fenced database and may have been revoked
/// @param policies null if no access policy applies
/// @param spelling the access key that the user is named after, if it differs from the name
/// @param reach null unless the identity is shared with another site
/// @param formerGrants those that the credential has lost, or null. They allow nothing.
public record Principal(
    String user,
    String credentialId,
    List<Permission> permissions,
    Map<String, GrantLevel> grants,
    @Nullable Instant expires,
    boolean unconfirmed,
    @Nullable CallerPolicies policies,
    @Nullable String spelling,
    @Nullable SiteReach reach,
    @Nullable Map<String, GrantLevel> formerGrants) {
  /// The regular expression for the name of a user.
  public static final String USER_NAME_SYNTAX = "[a-z0-9][a-z0-9._@-]{0,63}";

  /// Starts the name of an identity from the OpenID Connect provider. No user's name has a colon.
  public static final String OIDC_NAME_PREFIX = "oidc:";

  /// Starts the name of a person from the LDAP directory, which goes on with the UUID of their
  /// entry, and their credential id, which goes on with their account name.
  public static final String LDAP_NAME_PREFIX = "ldap:";

  public static final String LDAP_NAME_SYNTAX =
      LDAP_NAME_PREFIX + "[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}";

  public static final String EXTERNAL_NAME_SYNTAX =
      "(?:" + OIDC_NAME_PREFIX + "[\\w.~%@:-]{1,255}|" + LDAP_NAME_SYNTAX + ")";

  /// The built-in user, who owns the configured and initial credentials.
  public static final String ADMIN_USER = "admin";

  /// The other site of a replication, which may read the objects of its grants and the feed.
  public static final String SITE_USER = "site:peer";

  /// The credential id of the token that a node prints while its catalog is fenced.
  public static final String TEMPORARY_TOKEN_ID = "temporary";

  /// Starts the credential id of a user who has signed in with a password.
  public static final String PASSWORD_ID_PREFIX = "password:";

  public static final String ALL_BUCKETS = "*";

  /// The name under which the block store is granted.
  public static final String BLOCK_STORE = ".blocks";

  /// The caller of an S3 request without a signature. No user can have its name.
  public static final Principal ANONYMOUS = new Principal("", "", List.of(), Map.of(), null);

  public Principal {
    permissions = List.copyOf(permissions);
    grants = Map.copyOf(grants);
    policies = CallerPolicies.NONE.equals(policies) ? null : policies;
    formerGrants = formerGrants == null || formerGrants.isEmpty() ? null : Map.copyOf(formerGrants);
  }

  public Principal(
      String user,
      String credentialId,
      List<Permission> permissions,
      Map<String, GrantLevel> grants,
      @Nullable Instant expires) {
    this(user, credentialId, permissions, grants, expires, false, null, null, null, null);
  }

  public Principal withUnconfirmed(boolean value) {
    return new Principal(
        user,
        credentialId,
        permissions,
        grants,
        expires,
        value,
        policies,
        spelling,
        reach,
        formerGrants);
  }

  public Principal withSpelling(@Nullable String value) {
    return new Principal(
        user,
        credentialId,
        permissions,
        grants,
        expires,
        unconfirmed,
        policies,
        user.equals(value) ? null : value,
        reach,
        formerGrants);
  }

  /// Returns the value of `aws:username`: the name under which the user was created.
  public String nameInPolicies() {
    return spelling == null ? user : spelling;
  }

  public Principal withPermissions(List<Permission> value) {
    return new Principal(
        user,
        credentialId,
        value,
        grants,
        expires,
        unconfirmed,
        policies,
        spelling,
        reach,
        formerGrants);
  }

  /// Replaces the policies of the user and the user's groups.
  public Principal withAttachedPolicies(List<String> documents, String... names) {
    var narrowing = policiesOrNone().narrowing();
    return withPolicies(new CallerPolicies(documents, narrowing, List.of(names)));
  }

  /// Keeps only those rights that the policy also allows, and none of the permissions.
  ///
  /// @param document null to keep all rights
  public Principal narrowedBy(@Nullable String document) {
    if (document == null) {
      return this;
    }
    var present = policiesOrNone();
    var narrowing = new ArrayList<>(present.narrowing());
    narrowing.add(document);
    return withPolicies(new CallerPolicies(present.attached(), narrowing, present.names()));
  }

  private Principal withPolicies(CallerPolicies value) {
    return new Principal(
        user,
        credentialId,
        permissions,
        grants,
        expires,
        unconfirmed,
        value,
        spelling,
        reach,
        formerGrants);
  }

  public CallerPolicies policiesOrNone() {
    return policies == null ? CallerPolicies.NONE : policies;
  }

  public boolean hasPolicies() {
    return policies != null;
  }

  public Principal withCredentialId(String value) {
    return new Principal(
        user,
        value,
        permissions,
        grants,
        expires,
        unconfirmed,
        policies,
        spelling,
        reach,
        formerGrants);
  }

  /// Returns whether a user name or credential id is that of an identity without an account here.
  public static boolean isExternal(String nameOrId) {
    return nameOrId.startsWith(OIDC_NAME_PREFIX) || nameOrId.startsWith(LDAP_NAME_PREFIX);
  }

  /// Returns the built-in user with all rights.
  public static Principal administrator(String credentialId) {
    return new Principal(ADMIN_USER, credentialId, List.of(Permission.ADMIN), Map.of(), null);
  }

  @JsonIgnore
  public boolean isAnonymous() {
    return user.isEmpty();
  }

  @JsonIgnore
  public boolean isSite() {
    return user.equals(SITE_USER);
  }

  @JsonIgnore
  public boolean isReplicated() {
    return reach != null;
  }

  public Principal withReach(@Nullable SiteReach value) {
    return new Principal(
        user,
        credentialId,
        permissions,
        grants,
        expires,
        unconfirmed,
        policies,
        spelling,
        value,
        formerGrants);
  }

  public Principal withFormerGrants(Map<String, GrantLevel> value) {
    return new Principal(
        user,
        credentialId,
        permissions,
        grants,
        expires,
        unconfirmed,
        policies,
        spelling,
        reach,
        value);
  }

  public boolean reaches(String bucket, boolean isTree) {
    return reach == null || reach.includes(bucket, isTree) || !reach.ownPolicies().isEmpty();
  }

  public boolean hasExpiredAt(Instant now) {
    return expires != null && !now.isBefore(expires);
  }
}
