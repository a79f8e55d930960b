package io.kintsugi.gateway.s3.sts;

import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.authorization.RefusedCredential;
import io.kintsugi.common.checksum.Digests;
import io.kintsugi.contract.access.LdapContract;
import io.kintsugi.contract.access.LdapContract.LdapLogin;
import io.kintsugi.contract.access.LoginContract;
import io.kintsugi.contract.access.LoginContract.IdentityToken;
import io.kintsugi.contract.access.LoginContract.TemporaryKeyScope;
import io.kintsugi.contract.access.LoginFailure;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.UntrustedText;
import io.kintsugi.gateway.s3.auth.S3Authenticator;
import io.kintsugi.gateway.s3.http.S3Exchange;
import io.kintsugi.gateway.s3.protocol.S3ErrorCode;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.s3.protocol.S3RequestHead;
import io.kintsugi.gateway.s3.protocol.XmlWriter;
import io.kintsugi.gateway.web.TenantScheduler.Lane;
import io.kintsugi.gateway.web.auth.AuditRecorder;
import io.kintsugi.gateway.web.auth.FailedLoginThrottle;
import io.kintsugi.gateway.web.auth.TemporaryKeyIssuer;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.buffer.Buffer;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// Handles AssumeRole and its forms for a web or LDAP identity: posts to the root of the S3 port.
public final class StsHandler {
  private static final String NAMESPACE = "https://sts.amazonaws.com/doc/2011-06-15/";
  private static final int MAX_BODY_BYTES = 32 * 1024;

  /// The buffer, its text and the decoded parameters.
  private static final int BODY_OVERHEAD_FACTOR = 4;

  private final RuntimeEnvironment env;
  private final S3Authenticator authenticator;
  private final FailedLoginThrottle throttle;
  private final TemporaryKeyIssuer issuer;

  public StsHandler(RuntimeEnvironment env, S3Authenticator authenticator) {
    this.env = env;
    this.authenticator = authenticator;
    throttle = new FailedLoginThrottle(env);
    issuer = new TemporaryKeyIssuer(env.bus(), new AuditRecorder(env, "s3"));
  }

  public static boolean accepts(S3RequestHead head, @Nullable String hostBucket) {
    return hostBucket == null && head.method().equals("POST") && head.path().equals("/");
  }

  public Future<Void> handle(S3Exchange exchange, S3RequestHead head) {
    exchange.trace().describe("AssumeRole", null, null);
    exchange.setErrorFormat(error -> errorDocument(error, exchange.id()));
    return readBody(exchange)
        .compose(body -> {
          var params = new ArrayList<>(head.params());
          params.addAll(S3RequestHead.parseQuery(body.toString(StandardCharsets.ISO_8859_1)));
          var request = StsRequest.parse(params);
          exchange.setOperationName("AssumeRole");
          if (request.ldap() != null) {
            return assumeRoleWithLdapIdentity(exchange, request.ldap(), request);
          }
          var token = request.identityToken();
          return token == null
              ? assumeRole(exchange, head, body, request)
              : assumeRoleWithWebIdentity(exchange, token, request);
        });
  }

  private Future<Void> assumeRole(
      S3Exchange exchange, S3RequestHead head, Buffer body, StsRequest request) {
    var sha256 = HexFormat.of().formatHex(Digests.newDigest("SHA-256").digest(body.getBytes()));
    return authenticator
        .authenticateSts(exchange.loginAttempt(), head, sha256)
        .compose(parent -> {
          var owner = parent.owner();
          if (owner.isSite()) {
            throw S3GatewayException.accessDenied("This key can only replicate.");
          }
          var expires = expiryOf(request);
          var limit = requireNonNullElse(owner.expires(), expires);
          var scope =
              new TemporaryKeyScope(
                  owner.user(),
                  parent.asParent(),
                  null,
                  request.policy(),
                  Collections.min(List.of(expires, limit)));
          return issue(exchange, request, scope);
        })
        .map(result -> respond(exchange, result));
  }

  private Future<Void> assumeRoleWithWebIdentity(
      S3Exchange exchange, String token, StsRequest request) {
    return env.bus()
        .request(LoginContract.VERIFY_IDENTITY_TOKEN, new IdentityToken(token))
        .recover(cause -> refuseIdentity(exchange, KintsugiException.from(cause)))
        .compose(identity ->
            issue(
                    exchange,
                    request,
                    new TemporaryKeyScope(
                        identity.user(), null, identity, request.policy(), expiryOf(request)))
                .map(result ->
                    result
                        .put("SubjectFromWebIdentityToken", identity.subject())
                        .put("Provider", identity.issuer())))
        .map(result -> respond(exchange, result));
  }

  private Future<Void> assumeRoleWithLdapIdentity(
      S3Exchange exchange, StsRequest.LdapCredentials ldap, StsRequest request) {
    var client = exchange.loginAttempt().client().network();
    return env.bus()
        .request(
            LdapContract.VERIFY_LDAP_LOGIN,
            new LdapLogin(client, ldap.name(), ldap.password().reveal()))
        .recover(cause -> refusePassword(exchange, KintsugiException.from(cause)))
        .compose(identity ->
            issue(
                exchange,
                request,
                new TemporaryKeyScope(
                    identity.user(), null, identity, request.policy(), expiryOf(request))))
        .map(result -> respond(exchange, result));
  }

  private <T> Future<T> refusePassword(S3Exchange exchange, KintsugiException failure) {
    if (!failure.is(FailureCode.AUTH_ERROR)) {
      return refuseIdentity(exchange, failure);
    }
    var user = failure.detail(LoginContract.KNOWN_USER);
    return throttle
        .onFailure(
            exchange.loginAttempt(),
            user == null ? LoginFailure.UNKNOWN : LoginFailure.WRONG_PASSWORD,
            user == null ? Principal.ANONYMOUS : new Principal(user, "", List.of(), Map.of(), null),
            null)
        .transform(_ -> Future.failedFuture(S3GatewayException.accessDenied(failure.text())));
  }

  private <T> Future<T> refuseIdentity(S3Exchange exchange, KintsugiException failure) {
    if (failure.is(FailureReason.PROVIDER)) {
      var code =
          failure.is(FailureCode.NOT_FOUND)
              ? S3ErrorCode.INVALID_IDENTITY_TOKEN
              : S3ErrorCode.IDP_COMMUNICATION_ERROR;
      return Future.failedFuture(S3GatewayException.of(code, failure.text()));
    }
    if (!failure.is(FailureCode.AUTH_ERROR) && !failure.is(FailureCode.FORBIDDEN)) {
      return Future.failedFuture(failure);
    }
    var code =
        failure.is(FailureCode.FORBIDDEN)
            ? S3ErrorCode.ACCESS_DENIED
            : "expired".equals(failure.detail(LoginContract.TOKEN_STATUS))
                ? S3ErrorCode.EXPIRED_IDENTITY_TOKEN
                : S3ErrorCode.INVALID_IDENTITY_TOKEN;
    var reason =
        code == S3ErrorCode.INVALID_IDENTITY_TOKEN ? LoginFailure.UNKNOWN : LoginFailure.REFUSED;
    return throttle
        .onFailure(
            exchange.loginAttempt(), reason, Principal.ANONYMOUS, RefusedCredential.findIn(failure))
        .transform(_ -> Future.failedFuture(S3GatewayException.of(code, failure.text())));
  }

  private Instant expiryOf(StsRequest request) {
    return env.clock().instant().plus(request.duration()).truncatedTo(ChronoUnit.SECONDS);
  }

  /// Returns the response, with its result element still open.
  private Future<XmlWriter> issue(
      S3Exchange exchange, StsRequest request, TemporaryKeyScope scope) {
    var user = scope.user();
    var turns = exchange.turns();
    turns.assign(user, Lane.METADATA);
    return turns
        .acquire()
        .compose(_ -> issuer.issue(scope, exchange.loginAttempt().client()))
        .map(key ->
            XmlWriter.document(request.action() + "Response", NAMESPACE)
                .open(request.action() + "Result")
                .open("Credentials")
                .put("AccessKeyId", key.accessKey())
                .put("SecretAccessKey", key.secretKey())
                .put("SessionToken", key.sessionToken())
                .put("Expiration", scope.expires().truncatedTo(ChronoUnit.SECONDS).toString())
                .close()
                .open("AssumedRoleUser")
                .put("Arn", "arn:aws:sts:::assumed-role/" + user + "/" + request.sessionName())
                .put("AssumedRoleId", key.accessKey() + ":" + request.sessionName())
                .close());
  }

  private static @Nullable Void respond(S3Exchange exchange, XmlWriter result) {
    exchange.addResponseHeader("Cache-Control", "no-store");
    exchange.respond(200, result.close().open("ResponseMetadata").put("RequestId", exchange.id()));
    return null;
  }

  /// The client is not authenticated yet, so the body counts as a request head does: by what has
  /// arrived, against the budget that closes the slowest connections first.
  private static Future<Buffer> readBody(S3Exchange exchange) {
    var body = Buffer.buffer();
    Promise<Buffer> read = Promise.promise();
    var tracker = exchange.idleTracker();
    exchange
        .request()
        .handler(bytes -> {
          if (body.length() + bytes.length() > MAX_BODY_BYTES) {
            read.tryFail(StsRequest.invalid("The request exceeds " + MAX_BODY_BYTES + " bytes."));
          } else if (!read.future().isComplete()) {
            tracker.recordProgress(bytes.length());
            tracker.setBufferedBodyBytes(
                (long) BODY_OVERHEAD_FACTOR * body.appendBuffer(bytes).length());
          }
        })
        .endHandler(_ -> {
          tracker.suspend();
          read.tryComplete(body);
        });
    exchange.onDisconnect(() -> read.tryFail(S3GatewayException.of(S3ErrorCode.INCOMPLETE_BODY)));
    tracker.onIdle(() -> read.tryFail(S3GatewayException.of(S3ErrorCode.REQUEST_TIMEOUT)));
    if (exchange.awaitsContinue()) {
      exchange.sendContinue();
    }
    tracker.resume();
    exchange.request().resume();
    return read.future();
  }

  private static XmlWriter errorDocument(S3GatewayException error, String requestId) {
    var code =
        switch (error.code()) {
          case INVALID_ACCESS_KEY_ID, INVALID_TOKEN -> "InvalidClientTokenId";
          case AUTHORIZATION_HEADER_MALFORMED -> "IncompleteSignature";
          case INVALID_URI -> "MalformedQueryString";
          case INTERNAL_ERROR -> "InternalFailure";
          case SLOW_DOWN -> "ServiceUnavailable";
          default -> error.code().wireName();
        };
    return XmlWriter.document("ErrorResponse", NAMESPACE)
        .open("Error")
        .put("Type", error.code().status() < 500 ? "Sender" : "Receiver")
        .put("Code", code)
        .put("Message", UntrustedText.printable(error.text()))
        .close()
        .put("RequestId", requestId);
  }
}
