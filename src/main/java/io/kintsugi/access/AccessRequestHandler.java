package io.kintsugi.access;

import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.contract.access.AccessContract.CreateCredential;
import io.kintsugi.contract.access.AccessContract.Credential;
import io.kintsugi.contract.access.AccessContract.CredentialsChanged;
import io.kintsugi.contract.access.AccessContract.IssuedCredential;
import io.kintsugi.contract.access.AccessContract.RemoveCredential;
import io.kintsugi.contract.access.AccessContract.RemoveUser;
import io.kintsugi.contract.access.AccessContract.SetGrants;
import io.kintsugi.contract.access.AccessContract.User;
import io.kintsugi.core.bus.MessageBus;
import io.vertx.core.Future;

/// Handles the calls that issue, change or revoke credentials.
final class AccessRequestHandler {
  private final MessageBus bus;
  private final UserRepository users;
  private final CredentialRepository credentials;
  private final CredentialIssuer issuer;
  private final CredentialResolver resolver;

  AccessRequestHandler(
      MessageBus bus,
      UserRepository users,
      CredentialRepository credentials,
      CredentialIssuer issuer,
      CredentialResolver resolver) {
    this.bus = bus;
    this.users = users;
    this.credentials = credentials;
    this.issuer = issuer;
    this.resolver = resolver;
  }

  Future<IssuedCredential> createCredential(CreateCredential request) {
    return users
        .get(request.user())
        .map(user -> issuer.generate(request, user.permissions()))
        .compose(issued ->
            credentials
                .insert(issuer.protect(issued))
                .map(inserted -> {
                  if (!inserted) {
                    throw UserRepository.notFound(request.user());
                  }
                  return issued;
                }));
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

  /// Runs before the wait for the journal, so that a revocation takes effect even if that fails.
  private <T> Future<T> announceChange(T response) {
    bus.publish(AccessContract.CREDENTIALS_CHANGED, new CredentialsChanged());
    return resolver.copyInitialToken().otherwiseEmpty().map(response);
  }
}
