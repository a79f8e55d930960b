package io.kintsugi.metadata.access;

import static java.util.Objects.requireNonNull;

import io.kintsugi.contract.access.LoginContract.ExternalIdentity;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.Future;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Finds the current rights of those who signed in with a password, at the identity provider or
/// through the LDAP directory.
///
/// An external identity has no account. Its name is one that no user can have, and its rights are
/// those of its groups alone.
///
/// The issuer is that of the configured provider, if there is one.
record LoginResolver(
    PasswordRepository passwords,
    IdentityRepository identities,
    FencedAccess fencedAccess,
    TemporaryKeyRevocations revocations,
    LdapFollower ldap,
    @Nullable String issuer) {
  /// Fails with AUTH_ERROR if the password has changed or its user can no longer sign in.
  Future<Principal> find(LoginSubject subject) {
    var password = subject.password();
    if (password == null) {
      return requireExternal(requireNonNull(subject.identity()), BrowserSessionHandler::ended);
    }
    return passwords
        .find(password.user())
        .compose(current ->
            current.filter(stored -> stored.id().equals(password.id())).isPresent()
                ? findUser(password.user())
                : Future.succeededFuture(Optional.<Principal>empty()))
        .compose(found ->
            found.isPresent()
                ? Future.succeededFuture(found.get())
                : refuse(BrowserSessionHandler.ended(), password.user(), true));
  }

  /// Fails a login with a password, and tells the audit log if that is because something is
  /// disabled.
  ///
  /// @param mayNeedKey whether the password may have depended on the key that the user is named
  ///   after
  <T> Future<T> refuse(KintsugiException failure, String user, boolean mayNeedKey) {
    return identities.refuse(
        failure, user, Principal.PASSWORD_ID_PREFIX + user, mayNeedKey ? null : "");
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

  /// Fails with `refusal` if the groups give no rights, the provider has been replaced, or the
  /// directory no longer vouches for the person.
  Future<Principal> requireExternal(
      ExternalIdentity identity, Supplier<KintsugiException> refusal) {
    if (!identity.comesFromLdap() && !identity.issuer().equals(issuer)) {
      return Future.failedFuture(refusal.get());
    }
    return revocations
        .remainingGroups(identity)
        .compose(groups ->
            identity.comesFromLdap()
                ? presentRightsOf(identity, groups, refusal)
                : identities.rightsOf(identity.user(), groups))
        .compose(rights ->
            rights.permissions().isEmpty() && rights.policies().isEmpty()
                ? identities.refuseExternal(refusal.get(), identity)
                : Future.succeededFuture(
                    toPrincipal(identity.user(), identity.credentialId(), rights)));
  }

  /// What changes in the directory after a sign-in can only narrow it. A group allows something if
  /// the person was in it then and is now, and denies if they were, are or may be.
  private Future<UserRights> presentRightsOf(
      ExternalIdentity identity, List<String> atSignIn, Supplier<KintsugiException> refusal) {
    return revocations
        .isRevoked(identity)
        .compose(revoked ->
            revoked ? Future.failedFuture(refusal.get()) : ldap.groupsOf(identity.user()))
        .compose(found -> {
          var present = found.orElseThrow(refusal);
          var allowing = atSignIn.stream().filter(present.confirmed()::contains).toList();
          var denying =
              Stream.of(atSignIn, present.confirmed(), present.unverified())
                  .flatMap(List::stream)
                  .filter(group -> !allowing.contains(group))
                  .toList();
          var rights = identities.rightsOf(identity.user(), allowing);
          return denying.isEmpty()
              ? rights
              : rights.compose(
                  own -> identities.rightsOf(identity.user(), denying).map(own::withDenialsOf));
        });
  }

  /// Like a stored S3 key, a temporary one has no permissions and does not work while fenced.
  Future<Principal> findForS3(ExternalIdentity identity) {
    fencedAccess.requireS3KeysUsable();
    return requireExternal(identity, BrowserSessionHandler::ended)
        .map(found -> found.withPermissions(List.of()));
  }

  private Principal toPrincipal(String user, String credentialId, UserRights rights) {
    return fencedAccess.restrictStoredToken(
        rights.applyTo(new Principal(user, credentialId, rights.permissions(), Map.of(), null)));
  }
}
