package io.kintsugi.contract.access;

import io.kintsugi.contract.access.AccessContract.BrowserSession;
import io.kintsugi.contract.access.AccessContract.Creator;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.bus.RpcMethod;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Bus API of the `access` verticle for passwords, OpenID Connect and temporary S3 keys.
public final class LoginContract {
  /// The detail of a failed password check that names the user, if there is one. It is for the
  /// audit log, and must not reach the client.
  public static final String KNOWN_USER = "known_user";

  /// The detail that is `expired` if an identity token is valid except for its age.
  public static final String TOKEN_STATUS = "token_status";

  /// Every temporary access key starts with this.
  public static final String TEMPORARY_KEY_PREFIX = "KT";

  private static final long LOOKUP_TIMEOUT_MILLIS = 5_000;

  /// Fails with AUTH_ERROR, alike for every cause, or with RATE_LIMIT_EXCEEDED without a check. A
  /// name that is not local fails like `LdapContract.VERIFY_LDAP_LOGIN`.
  public static final RpcMethod<PasswordLogin, SignedIn> SIGN_IN_WITH_PASSWORD =
      new RpcMethod<>("access.call.sign-in-with-password.v1", PasswordLogin.class, SignedIn.class);

  /// Like [#SIGN_IN_WITH_PASSWORD], and then replaces the password. Only the returned session is
  /// valid afterwards.
  public static final RpcMethod<ChangePassword, SignedIn> CHANGE_PASSWORD =
      new RpcMethod<>("access.call.change-password.v1", ChangePassword.class, SignedIn.class);

  /// Sets or removes a password, and ends the sessions of the previous one.
  public static final RpcMethod<SetPassword, PasswordStatus> SET_PASSWORD =
      new RpcMethod<>("access.call.set-password.v1", SetPassword.class, PasswordStatus.class);

  public static final RpcMethod<GetPasswordStatus, PasswordStatus> GET_PASSWORD_STATUS =
      new RpcMethod<>(
          "access.call.get-password-status.v1", GetPasswordStatus.class, PasswordStatus.class);

  /// Contacts neither the provider nor the database.
  public static final RpcMethod<GetLoginMethods, LoginMethods> GET_LOGIN_METHODS =
      new RpcMethod<>(
          "access.call.get-login-methods.v1",
          GetLoginMethods.class,
          LoginMethods.class,
          LOOKUP_TIMEOUT_MILLIS);

  /// Fails with NOT_FOUND if no provider is configured and with UNAVAILABLE (`what=provider`) if it
  /// cannot be reached, as do the next two calls.
  public static final RpcMethod<StartOidcLogin, OidcLogin> START_OIDC_LOGIN =
      new RpcMethod<>("access.call.start-oidc-login.v1", StartOidcLogin.class, OidcLogin.class);

  /// Works on any node. Fails with AUTH_ERROR, or FORBIDDEN for an identity without a group.
  public static final RpcMethod<FinishOidcLogin, SignedIn> FINISH_OIDC_LOGIN =
      new RpcMethod<>("access.call.finish-oidc-login.v1", FinishOidcLogin.class, SignedIn.class);

  /// Fails with AUTH_ERROR and the reason, or FORBIDDEN for an identity without a group.
  public static final RpcMethod<IdentityToken, ExternalIdentity> VERIFY_IDENTITY_TOKEN =
      new RpcMethod<>(
          "access.call.verify-identity-token.v1", IdentityToken.class, ExternalIdentity.class);

  /// Returns the current rights of an identity. Fails with AUTH_ERROR if its provider is no longer
  /// configured or none of its groups is left.
  public static final RpcMethod<ExternalIdentity, Principal> FIND_EXTERNAL_PRINCIPAL =
      new RpcMethod<>(
          "access.call.find-external-principal.v1",
          ExternalIdentity.class,
          Principal.class,
          LOOKUP_TIMEOUT_MILLIS);

  /// Stores nothing. The caller must have authenticated the parent key or the identity.
  public static final RpcMethod<TemporaryKeyScope, IssuedTemporaryKey> ISSUE_TEMPORARY_KEY =
      new RpcMethod<>(
          "access.call.issue-temporary-key.v1",
          TemporaryKeyScope.class,
          IssuedTemporaryKey.class,
          LOOKUP_TIMEOUT_MILLIS);

  /// Revokes keys that have been issued so far. Fails with NOT_FOUND for an unknown user or parent.
  public static final RpcMethod<RevokeTemporaryKeys, EmptyResponse> REVOKE_TEMPORARY_KEYS =
      new RpcMethod<>(
          "access.call.revoke-temporary-keys.v1", RevokeTemporaryKeys.class, EmptyResponse.class);

  /// Fails with AUTH_ERROR if the token was not issued with this access key, or is revoked. The
  /// caller checks the expiry and looks up the rights.
  public static final RpcMethod<TemporaryKeyRef, TemporaryKey> OPEN_TEMPORARY_KEY =
      new RpcMethod<>(
          "access.call.open-temporary-key.v1",
          TemporaryKeyRef.class,
          TemporaryKey.class,
          LOOKUP_TIMEOUT_MILLIS);

  /// An attempt to open a browser session with a password.
  ///
  /// @param client the client's IPv4 address or IPv6 network
  /// @param user the local user that the name stands for
  /// @param typedName for the LDAP directory, or null if only a local password counts
  public record PasswordLogin(
      String sessionId, String client, String user, String password, @Nullable String typedName) {
    public PasswordLogin(String sessionId, String client, String user, String password) {
      this(sessionId, client, user, password, null);
    }

    @Override
    public String toString() {
      return "PasswordLogin[client=" + client + "]";
    }
  }

  public record ChangePassword(PasswordLogin login, String newPassword) {
    @Override
    public String toString() {
      return "ChangePassword[" + login + "]";
    }
  }

  public record SignedIn(Principal principal, BrowserSession session) {}

  /// A null password removes the user's password.
  public record SetPassword(String user, @Nullable String password, @Nullable Creator creator) {
    @Override
    public String toString() {
      return "SetPassword[]";
    }
  }

  public record GetPasswordStatus(String user) {}

  /// The time is null if the user has no password.
  public record PasswordStatus(String user, @Nullable Instant changed) {}

  public record GetLoginMethods() {}

  /// The name is null if no provider is configured.
  public record LoginMethods(@Nullable String providerName, boolean ldap) {}

  public record StartOidcLogin(String redirectUri) {}

  /// A login that waits for the provider.
  ///
  /// @param loginKey the encrypted secrets of the login, which the browser keeps meanwhile
  public record OidcLogin(String authorizationUrl, String loginKey) {
    @Override
    public String toString() {
      return "OidcLogin[]";
    }
  }

  /// The state and the code are those with which the provider sent the browser back.
  public record FinishOidcLogin(String sessionId, String loginKey, String state, String code) {
    @Override
    public String toString() {
      return "FinishOidcLogin[]";
    }
  }

  public record IdentityToken(String jwt) {
    @Override
    public String toString() {
      return "IdentityToken[]";
    }
  }

  /// A person for whom the provider or the LDAP directory has vouched.
  ///
  /// @param subject the provider's id of the person, or their escaped account name in the directory
  /// @param user a name in [Principal#EXTERNAL_NAME_SYNTAX]
  /// @param groups the local groups to which the claims were mapped
  /// @param revocationStamp that of the latest revocation at the sign-in, which tells those groups
  ///   from later ones of the same name
  public record ExternalIdentity(
      String issuer,
      String subject,
      String user,
      List<String> groups,
      @Nullable Long revocationStamp) {
    /// No provider can have it, because it is not a URL.
    public static final String LDAP_ISSUER = "ldap";

    /// A provider cannot revoke a key, nor can a directory that is away.
    public static final Duration MAX_KEY_LIFETIME = Duration.ofHours(12);

    public ExternalIdentity {
      groups = List.copyOf(groups);
    }

    public ExternalIdentity(String issuer, String subject, String user, List<String> groups) {
      this(issuer, subject, user, groups, null);
    }

    public boolean comesFromLdap() {
      return issuer.equals(LDAP_ISSUER);
    }

    /// Returns what the audit log shows beside the user.
    public String credentialId() {
      return comesFromLdap() ? Principal.LDAP_NAME_PREFIX + subject : user;
    }
  }

  /// The key that called AssumeRole.
  ///
  /// @param secretSha256 tells the key from a later one with the same access key
  public record ParentKey(String accessKey, String secretSha256) {
    @Override
    public String toString() {
      return "ParentKey[" + accessKey + "]";
    }
  }

  /// Whose rights a temporary key has, and for how long. It has either a parent or an identity.
  ///
  /// @param policy the session policy, or null for all of those rights
  public record TemporaryKeyScope(
      String user,
      @Nullable ParentKey parent,
      @Nullable ExternalIdentity identity,
      @Nullable String policy,
      Instant expires) {}

  /// Exactly one member is set.
  ///
  /// @param user a user or an external identity
  /// @param accessKey a parent key, or one temporary key
  public record RevokeTemporaryKeys(@Nullable String user, @Nullable String accessKey) {}

  public record TemporaryKeyRef(String accessKey, String sessionToken) {
    @Override
    public String toString() {
      return "TemporaryKeyRef[" + accessKey + "]";
    }
  }

  public record IssuedTemporaryKey(String accessKey, String secretKey, String sessionToken) {
    @Override
    public String toString() {
      return "IssuedTemporaryKey[" + accessKey + "]";
    }
  }

  /// The content of a session token.
  ///
  /// @param revocationStamp that of the latest revocation when the key was issued
  /// @param tagTestsStored null in a key of 1.0.0-rc.3, whose policy restores and copies cannot
  ///   heed. Such a key is refused if that tests tags
  public record TemporaryKey(
      String secretKey,
      TemporaryKeyScope scope,
      long revocationStamp,
      @Nullable Boolean tagTestsStored) {
    @Override
    public String toString() {
      return "TemporaryKey[" + scope + "]";
    }
  }

  private LoginContract() {}
}
