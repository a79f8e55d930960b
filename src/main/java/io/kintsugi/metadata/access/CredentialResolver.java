package io.kintsugi.metadata.access;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.authorization.RefusedCredential;
import io.kintsugi.common.checksum.Digests;
import io.kintsugi.contract.access.AccessContract.FindS3Key;
import io.kintsugi.contract.access.AccessContract.FindToken;
import io.kintsugi.contract.access.AccessContract.S3Key;
import io.kintsugi.contract.access.AccessSyntax;
import io.kintsugi.contract.access.CredentialKind;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.access.ProvenanceContract;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Secret;
import io.vertx.core.Future;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Resolves the credentials that gateways receive. The configured and the initial administrator
/// token are accepted while the database is down, so that an operator can diagnose the outage.
final class CredentialResolver {
  private static final Logger LOG = LoggerFactory.getLogger(CredentialResolver.class);
  private static final long INITIAL_TOKEN_LOOKUP_SECONDS = 1;

  private final CredentialRepository repository;
  private final IdentityRepository identities;
  private final CredentialIndex index;
  private final CredentialIssuer issuer;
  private final FencedAccess fencedAccess;
  private final HostTokenResolver hostTokens;
  private final TemporaryKeyRevocations revocations;
  private final KeyedSerialExecutor copies = new KeyedSerialExecutor();
  private Optional<StoredCredential> initialToken = Optional.empty();
  private List<String> configuredTokenHashes = List.of();
  private @Nullable String configuredLoginName;
  private @Nullable String configuredLoginHash;

  CredentialResolver(
      CredentialRepository repository,
      IdentityRepository identities,
      CredentialIndex index,
      CredentialIssuer issuer,
      FencedAccess fencedAccess,
      HostTokenResolver hostTokens,
      TemporaryKeyRevocations revocations) {
    this.revocations = revocations;
    this.repository = repository;
    this.identities = identities;
    this.index = index;
    this.issuer = issuer;
    this.fencedAccess = fencedAccess;
    this.hostTokens = hostTokens;
  }

  void setConfiguredTokens(@Nullable Secret token, @Nullable Secret login) {
    configuredTokenHashes =
        Stream.concat(Stream.ofNullable(token), Stream.ofNullable(login))
            .map(secret -> Digests.sha256Hex(secret.reveal()))
            .toList();
    configuredLoginName = login == null ? null : login.reveal().split(":", 2)[0];
    configuredLoginHash = login == null ? null : Digests.sha256Hex(login.reveal());
  }

  /// Returns the token that a user and password stand for, if they are the configured login.
  Optional<FindToken> findConfiguredLogin(String user, String password) {
    return Optional.ofNullable(configuredLoginName)
        .filter(name -> AccessSyntax.toUserName(name).equals(user))
        .map(name -> new FindToken(Digests.sha256Hex(name + ":" + password)))
        .filter(this::isConfigured);
  }

  boolean isLoginName(String user) {
    return configuredLoginName != null && AccessSyntax.toUserName(configuredLoginName).equals(user);
  }

  boolean hasConfiguredToken() {
    return !configuredTokenHashes.isEmpty();
  }

  /// Updates the copy of the initial token that is used during an outage of the database.
  Future<Void> copyInitialToken() {
    return copies.submit(
        () -> repository.findInitialToken().onSuccess(found -> initialToken = found).mapEmpty());
  }

  private Optional<StoredCredential> findInitial(FindToken token) {
    return initialToken.filter(
        stored -> Digests.constantTimeEquals(stored.protectedSecret(), token.sha256()));
  }

  boolean worksWithoutDatabase(FindToken token) {
    return isConfigured(token)
        || findInitial(token).isPresent()
        || fencedAccess.findTemporaryToken(token.sha256()).isPresent();
  }

  private boolean isConfigured(FindToken token) {
    return configuredTokenHashes.stream()
        .anyMatch(hash -> Digests.constantTimeEquals(hash, token.sha256()));
  }

  Future<Principal> findToken(FindToken request) {
    if (isConfigured(request)) {
      return Future.succeededFuture(
          Principal.administrator(
              request.sha256().equals(configuredLoginHash)
                  ? ProvenanceContract.CONFIGURED_LOGIN_ID
                  : CredentialProvenance.CONFIGURED_TOKEN_ID));
    }
    var temporary = fencedAccess.findTemporaryToken(request.sha256());
    if (temporary.isPresent()) {
      return Future.succeededFuture(temporary.get());
    }
    var lookup = findIndexed(request.sha256(), repository::findToken);
    var initial = findInitial(request);
    if (initial.isPresent()) {
      lookup = lookup.timeout(INITIAL_TOKEN_LOOKUP_SECONDS, TimeUnit.SECONDS).otherwise(initial);
    }
    return lookup
        .compose(found -> toPrincipal(found.orElseThrow(CredentialResolver::unknown)))
        .map(fencedAccess::restrictStoredToken)
        .recover(cause ->
            hostTokens
                .find(request.sha256())
                .compose(host ->
                    host.isPresent()
                        ? Future.succeededFuture(host.get())
                        : Future.failedFuture(cause)));
  }

  /// Returns what a new session or share link of this token must hold for [#findOpener]. The
  /// built-in user cannot be disabled, and must be able to sign in while the database is down.
  Future<Long> stampFor(FindToken token) {
    return findToken(token)
        .compose(principal ->
            principal.user().equals(Principal.ADMIN_USER)
                ? Future.succeededFuture(0L)
                : revocations.latestStamp());
  }

  /// Like [#findToken] for a session or share link, which stays ended when its user is enabled
  /// again.
  Future<Principal> findOpener(FindToken token, @Nullable Long stamp) {
    return findToken(token)
        .compose(principal ->
            principal.user().equals(Principal.ADMIN_USER)
                ? Future.succeededFuture(principal)
                : revocations
                    .hasEndedLogin(principal.user(), requireNonNullElse(stamp, 0L))
                    .compose(ended ->
                        ended
                            ? Future.failedFuture(BrowserSessionHandler.ended())
                            : Future.succeededFuture(principal)));
  }

  Future<S3Key> findS3Key(FindS3Key request) {
    fencedAccess.requireS3KeysUsable();
    return findIndexed(request.accessKey(), id -> repository.find(CredentialKind.S3_KEY, id))
        .map(found -> found.orElseThrow(CredentialResolver::unknown))
        .compose(stored -> toPrincipal(stored).map(caller -> new S3Key(caller, decrypt(stored))));
  }

  /// Adds the current policies of the user. A disabled credential or user counts as unknown.
  private Future<Principal> toPrincipal(StoredCredential stored) {
    var credential = stored.credential();
    return identities
        .rightsOf(credential.user(), List.of(), stored.sharing())
        .map(rights -> {
          if (credential.disabled() || !rights.maySignIn()) {
            var state = (credential.disabled() ? "The key" : "The user") + " is disabled.";
            throw new RefusedCredential(credential.user(), credential.id(), state)
                .attachTo(unknown());
          }
          return rights.applyTo(credential.toPrincipal().withFormerGrants(stored.formerGrants()));
        });
  }

  private Future<Optional<StoredCredential>> findIndexed(
      String name, Function<String, Future<Optional<StoredCredential>>> query) {
    return index
        .mayContain(name)
        .compose(indexed ->
            indexed
                ? query
                    .apply(name)
                    .onSuccess(found -> {
                      if (found.isEmpty()) {
                        index.onStaleEntry();
                      }
                    })
                : Future.succeededFuture(Optional.empty()));
  }

  private String decrypt(StoredCredential stored) {
    try {
      return issuer.decryptS3Secret(stored);
    } catch (IllegalArgumentException e) {
      LOG.warn(
          "Cannot decrypt an S3 secret; restore the cluster key or replace the S3 key"
              + " accessKey={} cause=\"{}\"",
          stored.credential().id(),
          e.getMessage());
      throw unknown();
    }
  }

  static KintsugiException unknown() {
    return KintsugiException.of(
        FailureCode.AUTH_ERROR, "The credential is not valid or has been revoked");
  }
}
