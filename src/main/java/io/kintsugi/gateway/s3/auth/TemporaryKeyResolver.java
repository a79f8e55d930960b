package io.kintsugi.gateway.s3.auth;

import static java.util.Objects.requireNonNull;

import io.kintsugi.contract.access.LoginContract;
import io.kintsugi.contract.access.LoginContract.ExternalIdentity;
import io.kintsugi.contract.access.LoginContract.TemporaryKey;
import io.kintsugi.contract.access.LoginContract.TemporaryKeyRef;
import io.kintsugi.contract.access.LoginContract.TemporaryKeyScope;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.s3.protocol.S3ErrorCode;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.web.auth.CredentialCache;
import io.vertx.core.Future;
import java.time.InstantSource;
import java.util.function.Function;

/// Finds the secret and the rights of a temporary key.
///
/// Its session token says only whose rights it has. Those are looked up like any others, so a
/// revocation or a changed policy reaches the temporary key just as fast. The lookup is shared by
/// all keys of one parent or identity, and their number therefore adds no load on the database.
final class TemporaryKeyResolver {
  /// An entry can hold a session policy twice. A miss costs a message, but no query of its own.
  private static final int MAX_CACHED_KEYS = 250;

  private final InstantSource clock;
  private final Function<String, Future<S3Credentials>> permanentKeys;
  private final CredentialCache<TemporaryKey> tokens;
  private final CredentialCache<Principal> identities;

  TemporaryKeyResolver(
      RuntimeEnvironment env, Function<String, Future<S3Credentials>> permanentKeys) {
    this.permanentKeys = permanentKeys;
    clock = env.clock();
    tokens =
        CredentialCache.create(
            env,
            MAX_CACHED_KEYS,
            tokenAndKey -> {
              var parts = tokenAndKey.split("\n", 2);
              return env.bus()
                  .request(
                      LoginContract.OPEN_TEMPORARY_KEY, new TemporaryKeyRef(parts[1], parts[0]));
            });
    identities =
        CredentialCache.create(
            env,
            MAX_CACHED_KEYS,
            json ->
                env.bus()
                    .request(
                        LoginContract.FIND_EXTERNAL_PRINCIPAL,
                        JsonCodec.decode(json, ExternalIdentity.class)));
  }

  /// Fails with InvalidToken if the token is forged, revoked or without rights, or with
  /// ExpiredToken.
  Future<S3Credentials> resolve(String accessKey, String sessionToken) {
    return tokens
        .get(sessionToken + "\n" + accessKey)
        .recover(cause -> refuse(cause, "The token is not valid or has been revoked."))
        .compose(key -> {
          var scope = key.scope();
          if (!clock.instant().isBefore(scope.expires())) {
            throw S3GatewayException.of(S3ErrorCode.EXPIRED_TOKEN);
          }
          return findOwner(scope)
              .recover(cause -> refuse(cause, "The key or identity behind the token is revoked."))
              .map(owner ->
                  new S3Credentials(
                      owner.withCredentialId(accessKey).narrowedBy(scope.policy()),
                      key.secretKey(),
                      owner.credentialId()));
        });
  }

  private Future<Principal> findOwner(TemporaryKeyScope scope) {
    var parent = scope.parent();
    if (parent == null) {
      return identities.get(JsonCodec.encodeToString(requireNonNull(scope.identity())));
    }
    return permanentKeys
        .apply(parent.accessKey())
        .map(current -> {
          if (!current.asParent().equals(parent)) {
            throw AuthenticatedRequest.invalidAccessKey(parent.accessKey());
          }
          return current.owner();
        });
  }

  private static <T> Future<T> refuse(Throwable cause, String message) {
    var code = S3GatewayException.from(cause).code();
    return Future.failedFuture(
        code == S3ErrorCode.ACCESS_DENIED || code == S3ErrorCode.INVALID_ACCESS_KEY_ID
            ? S3GatewayException.of(S3ErrorCode.INVALID_TOKEN, message).because(cause)
            : cause);
  }
}
