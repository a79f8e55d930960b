package io.kintsugi.gateway.s3.auth;

import io.kintsugi.contract.access.LoginFailure;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.gateway.s3.protocol.DeletePreconditions;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.s3.protocol.S3Region;
import io.kintsugi.gateway.s3.protocol.S3RequestHead;
import io.kintsugi.gateway.web.auth.FailedLoginThrottle;
import io.kintsugi.gateway.web.auth.FailedLoginThrottle.Attempt;
import io.vertx.core.Future;
import java.time.InstantSource;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/// Determines the caller of a request from its Signature Version 4 or 2.
public final class S3Authenticator {
  private final S3KeyResolver keys;
  private final FailedLoginThrottle throttle;
  private final InstantSource clock;
  private final S3Region region;
  private final boolean acceptsSignatureV2;

  public S3Authenticator(
      S3KeyResolver keys,
      FailedLoginThrottle throttle,
      InstantSource clock,
      S3Region region,
      boolean acceptsSignatureV2) {
    this.keys = keys;
    this.throttle = throttle;
    this.clock = clock;
    this.region = region;
    this.acceptsSignatureV2 = acceptsSignatureV2;
  }

  /// Verifies the signature without reading the body. Throws or fails with [S3GatewayException].
  ///
  /// @param rawPath the path as the client encoded it
  /// @param hostBucket the bucket of a virtual-hosted-style request, or null for path style
  public Future<AuthenticatedRequest> authenticate(
      Attempt attempt, S3RequestHead head, String rawPath, @Nullable String hostBucket) {
    if (!isSigned(head)) {
      return Future.succeededFuture(AuthenticatedRequest.anonymous(head));
    }
    if (SigV2Signature.isUsedBy(head)) {
      requireSignatureV2();
      // Version 2 cannot sign it, so the holder of a URL for one key could purge a whole folder.
      if (head.header(DeletePreconditions.FORCE_HEADER) != null) {
        throw SigV4Signature.notSigned(DeletePreconditions.FORCE_HEADER);
      }
      var signature = SigV2Signature.parse(head, rawPath, hostBucket);
      return verify(
          attempt,
          S3KeyRef.of(signature.accessKey(), head),
          credentials -> signature.authenticate(credentials, clock.instant()));
    }
    var signature = SigV4Signature.parse(head);
    return verify(
        attempt,
        S3KeyRef.of(signature.accessKey(), head),
        credentials ->
            AuthenticatedRequest.authenticate(
                head,
                signature,
                credentials,
                region.requiredFor(head, hostBucket),
                clock.instant()));
  }

  /// Verifies the signature of a form's policy. The caller must check the policy itself.
  ///
  /// @param fields the form's values by lower-case name
  /// @param head the PutObject request that the form stands for
  public Future<AuthenticatedRequest> authenticateForm(
      Attempt attempt, Map<String, String> fields, S3RequestHead head) {
    var signature = FormSignature.parse(fields, region);
    if (signature == null) {
      return Future.succeededFuture(AuthenticatedRequest.anonymous(head));
    }
    if (signature.date() == null) {
      requireSignatureV2();
    }
    return verify(
        attempt,
        S3KeyRef.of(signature.accessKey(), head),
        credentials -> {
          signature.verify(credentials);
          return new AuthenticatedRequest(
              credentials.principalAt(clock.instant()),
              head,
              new PayloadSigningMode.Unsigned(),
              null,
              credentials);
        });
  }

  /// Verifies a call of AssumeRole, in any region, and returns its key. A temporary key is refused,
  /// because it could otherwise extend its life or shed its session policy.
  ///
  /// @param bodySha256 computed from the body, so that the signature always covers the parameters
  public Future<S3Credentials> authenticateSts(
      Attempt attempt, S3RequestHead head, String bodySha256) {
    var signature = SigV4Signature.parseSts(head);
    var key = S3KeyRef.of(signature.accessKey(), head);
    return verify(
        attempt,
        key,
        credentials -> {
          signature.checkTime(clock.instant());
          signature.checkSignature(
              head, bodySha256, credentials.stsSigningKey(signature.date(), signature.region()));
          credentials.principalAt(clock.instant());
          if (key.sessionToken() != null) {
            throw S3GatewayException.accessDenied("A temporary key cannot call AssumeRole.");
          }
          return credentials;
        });
  }

  /// Returns the request with the current rights of its key. Fails if the key is no longer valid,
  /// or if its access key has been given another secret.
  public Future<AuthenticatedRequest> refresh(AuthenticatedRequest request) {
    var proven = request.key();
    if (proven == null) {
      return Future.succeededFuture(request);
    }
    return keys.resolve(S3KeyRef.of(proven.accessKey(), request.head()))
        .map(credentials -> {
          if (!credentials.hasSameSecret(proven)) {
            throw AuthenticatedRequest.invalidAccessKey(proven.accessKey());
          }
          return new AuthenticatedRequest(
              credentials.principalAt(clock.instant()),
              request.head(),
              request.payload(),
              request.signer(),
              credentials);
        });
  }

  private <T> Future<T> verify(Attempt attempt, S3KeyRef key, Function<S3Credentials, T> check) {
    var resolved = keys.resolve(key).onSuccess(found -> attempt.onClaimed().accept(found.owner()));
    return resolved
        .map(check)
        .onSuccess(_ -> throttle.onSuccess(resolved.result().sourceId()))
        .recover(cause -> {
          var reason = loginFailureOf(cause);
          if (reason == null) {
            return Future.failedFuture(cause);
          }
          var claimed = resolved.succeeded() ? resolved.result().owner() : Principal.ANONYMOUS;
          // A throttled client gets the same error, because SDKs would retry SlowDown.
          return throttle
              .onFailure(
                  attempt, reason, claimed, S3GatewayException.from(cause).refusedCredential())
              .transform(_ -> Future.failedFuture(cause));
        });
  }

  /// Returns null for errors that say nothing about the secret, such as a wrong region or clock.
  private static @Nullable LoginFailure loginFailureOf(Throwable cause) {
    return switch (S3GatewayException.from(cause).code()) {
      case INVALID_ACCESS_KEY_ID, INVALID_TOKEN -> LoginFailure.UNKNOWN;
      case SIGNATURE_DOES_NOT_MATCH -> LoginFailure.WRONG_SIGNATURE;
      case ACCESS_DENIED, EXPIRED_TOKEN -> LoginFailure.REFUSED;
      default -> null;
    };
  }

  /// An incomplete signature also counts, so that it is reported instead of being ignored.
  public static boolean isSigned(S3RequestHead head) {
    var authorization = head.header("authorization");
    return (authorization != null && !authorization.isEmpty())
        || SigV4Signature.isPresigned(head)
        || SigV2Signature.isUsedBy(head);
  }

  private void requireSignatureV2() {
    if (!acceptsSignatureV2) {
      throw SigV4Signature.unsupported();
    }
  }
}
