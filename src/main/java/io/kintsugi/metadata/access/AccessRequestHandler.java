package io.kintsugi.metadata.access;

import static java.util.Objects.requireNonNull;

import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.contract.access.AccessContract.CreateCredential;
import io.kintsugi.contract.access.AccessContract.Credential;
import io.kintsugi.contract.access.AccessContract.CredentialsChanged;
import io.kintsugi.contract.access.AccessContract.IssuedCredential;
import io.kintsugi.contract.access.AccessContract.RemoveUser;
import io.kintsugi.contract.access.AccessContract.SetGrants;
import io.kintsugi.contract.access.AccessContract.User;
import io.kintsugi.contract.access.AccessSyntax;
import io.kintsugi.contract.access.CredentialKind;
import io.kintsugi.contract.access.IdentityContract.ChangeUser;
import io.kintsugi.contract.access.LoginContract.RevokeTemporaryKeys;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.MessageBus;
import io.vertx.core.Future;
import java.util.List;
import java.util.function.Function;

/// Handles the calls that issue, change or revoke credentials.
record AccessRequestHandler(
    MessageBus bus,
    UserRepository users,
    IdentityRepository identities,
    CredentialRepository credentials,
    CredentialIssuer issuer,
    KeyWriter writer,
    CredentialResolver resolver,
    TemporaryKeyRevocations revocations) {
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
            writer
                .insert(issuer.protect(issued), request)
                .compose(inserted ->
                    inserted ? Future.succeededFuture(issued) : explainRefusal(request.user())));
  }

  private Future<IssuedCredential> explainRefusal(String user) {
    return users
        .get(user)
        .compose(_ ->
            Future.failedFuture(
                KintsugiException.conflict(
                    "Cannot create the key: its access key is in use. Remove that key first.")));
  }

  Future<User> changeUser(ChangeUser request, PromotionRecorder promotions) {
    return identities
        .changeUser(request, promotions)
        .compose(this::announceChange)
        .compose(_ -> users.get(request.name()));
  }

  Future<User> removeUser(RemoveUser request) {
    return users
        .remove(request.name())
        .compose(user -> revoke(new RevokeTemporaryKeys(user.name(), null), user));
  }

  Future<Credential> setGrants(SetGrants request) {
    return credentials.setGrants(request).compose(this::announceChange);
  }

  Future<EmptyResponse> revokeTemporaryKeys(RevokeTemporaryKeys request) {
    return requireSubject(request).compose(_ -> revoke(request, new EmptyResponse()));
  }

  /// External identities and temporary keys are not stored, so only their form can be checked.
  private Future<?> requireSubject(RevokeTemporaryKeys request) {
    var user = request.user();
    if (user != null) {
      return user.matches(Principal.EXTERNAL_NAME_SYNTAX)
          ? Future.succeededFuture()
          : users.get(user);
    }
    var key = requireNonNull(request.accessKey());
    return AccessSyntax.isTemporaryAccessKey(key) || issuer.isConfiguredKey(key)
        ? Future.succeededFuture()
        : credentials
            .find(CredentialKind.S3_KEY, key)
            .map(found ->
                found.orElseThrow(() -> CredentialRepository.notFound(CredentialKind.S3_KEY)));
  }

  private <T> Future<T> revoke(RevokeTemporaryKeys keys, T response) {
    return revocations.revoke(keys).compose(_ -> announceChange(response));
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
