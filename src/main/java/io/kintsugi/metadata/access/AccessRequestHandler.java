package io.kintsugi.metadata.access;

import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.contract.access.AccessContract.CreateCredential;
import io.kintsugi.contract.access.AccessContract.Credential;
import io.kintsugi.contract.access.AccessContract.CredentialsChanged;
import io.kintsugi.contract.access.AccessContract.IssuedCredential;
import io.kintsugi.contract.access.AccessContract.RemoveCredential;
import io.kintsugi.contract.access.AccessContract.RemoveUser;
import io.kintsugi.contract.access.AccessContract.SetGrants;
import io.kintsugi.contract.access.AccessContract.User;
import io.kintsugi.contract.access.IdentityContract.ChangeUser;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.MessageBus;
import io.vertx.core.Future;
import java.util.List;
import java.util.function.Function;

/// Handles the calls that issue, change or revoke credentials.
final class AccessRequestHandler {
  private final MessageBus bus;
  private final UserRepository users;
  private final IdentityRepository identities;
  private final CredentialRepository credentials;
  private final CredentialIssuer issuer;
  private final CredentialResolver resolver;

  AccessRequestHandler(
      MessageBus bus,
      UserRepository users,
      IdentityRepository identities,
      CredentialRepository credentials,
      CredentialIssuer issuer,
      CredentialResolver resolver) {
    this.bus = bus;
    this.users = users;
    this.identities = identities;
    this.credentials = credentials;
    this.issuer = issuer;
    this.resolver = resolver;
  }

  Future<IssuedCredential> createCredential(CreateCredential request) {
    AccessValidator.requireUserName("user", request.user());
    return identities
        .rightsOf(request.user(), List.of())
        .map(rights -> {
          if (!rights.exists()) {
            throw UserRepository.notFound(request.user());
          }
          return issuer.generate(request, rights.permissions());
        })
        .compose(issued ->
            credentials
                .insert(issuer.protect(issued))
                .compose(inserted ->
                    inserted ? Future.succeededFuture(issued) : explainRefusal(request.user())));
  }

  private Future<IssuedCredential> explainRefusal(String user) {
    return users
        .get(user)
        .compose(_ ->
            Future.failedFuture(
                KintsugiException.of(
                    FailureCode.CONFLICT,
                    "Cannot create the key: its access key is in use. Remove that key first.")));
  }

  Future<User> changeUser(ChangeUser request) {
    return identities
        .changeUser(request)
        .compose(this::announceChange)
        .compose(_ -> users.get(request.name()));
  }

  Future<User> removeUser(RemoveUser request) {
    return users.remove(request.name()).compose(this::announceChange);
  }

  Future<Credential> setGrants(SetGrants request) {
    return credentials.setGrants(request).compose(this::announceChange);
  }

  Future<Credential> removeCredential(RemoveCredential request) {
    return credentials.remove(request).compose(this::announceChange);
  }

  /// Returns a handler that runs a change, and then tells the gateways.
  <Q, A> Function<Q, Future<A>> announced(Function<Q, Future<A>> change) {
    return request -> change.apply(request).compose(this::announceChange);
  }

  /// Runs before the wait for the journal, so that a revocation takes effect even if that fails.
  private <T> Future<T> announceChange(T response) {
    bus.publish(AccessContract.CREDENTIALS_CHANGED, new CredentialsChanged());
    return resolver.copyInitialToken().otherwiseEmpty().map(response);
  }
}
