package io.kintsugi.metadata.access;

import static java.util.Objects.requireNonNull;

import io.kintsugi.contract.access.LoginContract.ExternalIdentity;
import io.kintsugi.contract.access.Principal;
import io.vertx.core.Future;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/// Finds the current rights of those who signed in with a password or at the identity provider.
///
/// An external identity has no account. Its name is one that no user can have, and its rights are
/// those of its groups alone.
///
/// The issuer is that of the configured provider, if there is one.
record LoginResolver(
    PasswordRepository passwords,
    IdentityRepository identities,
    FencedAccess fencedAccess,
    @Nullable String issuer) {
  /// Fails with AUTH_ERROR if the password has changed or its user can no longer sign in.
  Future<Principal> find(LoginSubject subject) {
    var password = subject.password();
    var found =
        password == null
            ? findExternal(requireNonNull(subject.identity()))
            : passwords
                .find(password.user())
                .compose(current ->
                    current.filter(stored -> stored.id().equals(password.id())).isPresent()
                        ? findUser(password.user())
                        : Future.succeededFuture(Optional.empty()));
    return found.map(principal -> principal.orElseThrow(BrowserSessionHandler::ended));
  }

  /// Returns nothing if the user is disabled or does not exist.
  Future<Optional<Principal>> findUser(String user) {
    return identities
        .rightsOf(user, List.of())
        .map(rights ->
            Optional.of(rights)
                .filter(UserRights::maySignIn)
                .map(_ -> toPrincipal(user, Principal.PASSWORD_ID_PREFIX + user, rights)));
  }

  /// Returns nothing if the groups give no rights or the provider has been replaced.
  Future<Optional<Principal>> findExternal(ExternalIdentity identity) {
    if (!identity.issuer().equals(issuer)) {
      return Future.succeededFuture(Optional.empty());
    }
    return identities
        .rightsOf(identity.user(), identity.groups())
        .map(rights ->
            rights.permissions().isEmpty() && rights.policies().isEmpty()
                ? Optional.empty()
                : Optional.of(toPrincipal(identity.user(), identity.user(), rights)));
  }

  /// Like a stored S3 key, a temporary one has no permissions and does not work while fenced.
  Future<Principal> findForS3(ExternalIdentity identity) {
    fencedAccess.requireS3KeysUsable();
    return findExternal(identity)
        .map(found -> found.orElseThrow(BrowserSessionHandler::ended).withPermissions(List.of()));
  }

  private Principal toPrincipal(String user, String credentialId, UserRights rights) {
    return fencedAccess.restrictStoredToken(
        rights.applyTo(new Principal(user, credentialId, rights.permissions(), Map.of(), null)));
  }
}
