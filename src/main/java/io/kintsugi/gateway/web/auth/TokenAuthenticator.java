package io.kintsugi.gateway.web.auth;

import static java.util.Objects.requireNonNull;

import io.kintsugi.common.authorization.AccessPolicy;
import io.kintsugi.common.authorization.RefusedCredential;
import io.kintsugi.common.checksum.Digests;
import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.contract.access.AccessContract.BrowserSession;
import io.kintsugi.contract.access.AccessContract.BrowserSessionRef;
import io.kintsugi.contract.access.AccessContract.CountTokenRequest;
import io.kintsugi.contract.access.AccessContract.FindToken;
import io.kintsugi.contract.access.AccessContract.OpenBrowserSession;
import io.kintsugi.contract.access.LoginFailure;
import io.kintsugi.contract.access.Permission;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.access.ShareLinkContract;
import io.kintsugi.contract.access.ShareLinkContract.IssueShareLink;
import io.kintsugi.contract.access.ShareLinkContract.OpenedShareLink;
import io.kintsugi.contract.access.ShareLinkContract.ShareLink;
import io.kintsugi.contract.access.ShareLinkContract.SharedObject;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.web.GatewayMemoryLimiter;
import io.kintsugi.gateway.web.LocalAccessPolicy;
import io.kintsugi.gateway.web.RequestClient;
import io.kintsugi.gateway.web.TrustedProxies;
import io.kintsugi.gateway.web.auth.FailedLoginThrottle.Attempt;
import io.vertx.core.Future;
import io.vertx.core.MultiMap;
import io.vertx.core.http.HttpHeaders;
import io.vertx.core.http.HttpServerRequest;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.EnumMap;
import java.util.Map;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/// Authenticates bearer tokens and applies their rate limits, for REST, gRPC and the dashboard.
///
/// In development mode a loopback caller without a token or proxy is the administrator. A token
/// that is presented is always verified. A long-lived connection must authenticate again
/// periodically to notice a revocation. Each verticle instance creates its own authenticator.
public final class TokenAuthenticator {
  private static final String SCHEME = "Bearer ";
  private static final String TOKEN_STATUS = "token_status";
  private static final int MAX_CACHED_LINKS = 250;
  private static final Principal LOOPBACK_ADMIN = Principal.administrator("loopback");

  private final RuntimeEnvironment env;
  private final boolean trustsLoopback;
  private final TrustedProxies proxies;
  private final FailedLoginThrottle throttle;
  private final CredentialCache<Principal> tokens;
  private final CredentialCache<Principal> sessions;
  private final CredentialCache<OpenedShareLink> shareLinks;
  private final Map<RateLimitClass, Integer> limits = new EnumMap<>(RateLimitClass.class);

  /// Creates the authenticator of the calling verticle.
  public TokenAuthenticator(RuntimeEnvironment env, ApiSettings settings) {
    this.env = env;
    trustsLoopback = settings.trustsLoopback();
    proxies = new TrustedProxies(settings.listener().trustedProxies(), false);
    throttle = new FailedLoginThrottle(env);
    tokens =
        CredentialCache.create(
            env, sha256 -> env.bus().request(AccessContract.FIND_TOKEN, new FindToken(sha256)));
    sessions =
        CredentialCache.create(
            env,
            idAndCookie -> {
              var parts = idAndCookie.split(" ", 2);
              return env.bus()
                  .request(
                      AccessContract.FIND_BROWSER_SESSION,
                      new BrowserSessionRef(parts[0], parts[1]));
            });
    shareLinks =
        CredentialCache.create(
            env,
            MAX_CACHED_LINKS,
            secret -> env.bus().request(ShareLinkContract.OPEN_SHARE_LINK, new ShareLink(secret)));
    for (var limitClass : RateLimitClass.values()) {
      limits.put(
          limitClass,
          settings.rateLimits().getOrDefault(limitClass, limitClass.defaultPerMinute()));
    }
  }

  /// Authenticates an HTTP request by its token or, without one, its browser session. Fails like
  /// [#authenticateToken], or with FORBIDDEN if a request that relies on a cookie or on loopback
  /// trust comes from a foreign page.
  public Future<Principal> authenticate(HttpServerRequest request) {
    return credentialOf(request)
        .get()
        .recover(cause ->
            throttle(
                new Attempt(
                    "rest", proxies.clientOf(request), GatewayMemoryLimiter.bufferedBytes(request)),
                cause));
  }

  /// Authenticates a gRPC call. One with an Origin header comes from a web page, which does not
  /// count as local.
  public Future<Principal> authenticateCall(RequestClient client, MultiMap headers) {
    boolean local = client.isDirectLoopback() && !headers.contains(HttpHeaders.ORIGIN);
    return authenticate(headers.get(HttpHeaders.AUTHORIZATION), local)
        .recover(cause -> throttle(new Attempt("grpc", client, 0), cause));
  }

  public TrustedProxies proxies() {
    return proxies;
  }

  /// Records a failed login. Beyond the client's limit a token fails with RATE_LIMIT_EXCEEDED. A
  /// session keeps its error, by which the dashboard knows to ask for a token.
  private Future<Principal> throttle(Attempt attempt, Throwable cause) {
    var failure = KintsugiException.from(cause);
    var status = failure.detail(TOKEN_STATUS);
    if (!failure.is(FailureCode.AUTH_ERROR) || "missing".equals(status)) {
      return Future.failedFuture(cause);
    }
    var reason = "expired".equals(status) ? LoginFailure.REFUSED : LoginFailure.UNKNOWN;
    return throttle
        .onFailure(attempt, reason, Principal.ANONYMOUS, RefusedCredential.findIn(cause))
        .transform(result ->
            Future.failedFuture(
                result.succeeded() || status == null
                    ? cause
                    : new KintsugiException(
                            FailureCode.RATE_LIMIT_EXCEEDED,
                            failure.text() + ", and too many failed logins from this address",
                            KintsugiException.from(result.cause()).details())
                        .withCause(cause)));
  }

  /// Captures the credential of a request, so that a long-lived connection can authenticate again.
  public Supplier<Future<Principal>> credentialOf(HttpServerRequest request) {
    var authorization = request.getHeader(HttpHeaders.AUTHORIZATION);
    if (authorization != null) {
      return () -> authenticate(authorization, false);
    }
    var session = SessionCredentials.read(request);
    boolean local = trustsLoopback && proxies.clientOf(request).isDirectLoopback();
    try {
      if (local && (session == null || LocalAccessPolicy.hasLoopbackHost(request))) {
        LocalAccessPolicy.requireLocalHostAndOrigin(
            request.authority(), request.getHeader(HttpHeaders.ORIGIN));
        // A frame, an image or a link has no Origin header.
        SameOriginPolicy.require(request);
        return () -> authenticate(null, true);
      }
      if (session == null) {
        return () -> authenticate(null, false);
      }
      SameOriginPolicy.requireForCookie(request);
      var idAndCookie = session.sessionId() + " " + session.cookie();
      return () -> sessions.get(idAndCookie).map(this::acceptSession);
    } catch (KintsugiException failure) {
      return () -> Future.failedFuture(failure);
    }
  }

  /// Issues a browser session for the token in an Authorization header. A session cannot be used to
  /// obtain another, which would extend its life.
  public Future<BrowserSession> openSession(@Nullable String authorization, String sessionId) {
    return authenticate(authorization, false)
        .compose(_ -> {
          var sha256 = Digests.sha256Hex(tokenOf(requireNonNull(authorization)));
          return env.bus()
              .request(
                  AccessContract.OPEN_BROWSER_SESSION, new OpenBrowserSession(sessionId, sha256));
        });
  }

  /// Ends a session on all nodes. Does nothing if it is not valid.
  public Future<?> endSession(SessionCredentials session) {
    return env.bus()
        .request(
            AccessContract.END_BROWSER_SESSION,
            new BrowserSessionRef(session.sessionId(), session.cookie()));
  }

  /// Issues a link that depends on the credential with which the request was authenticated.
  public Future<ShareLink> issueShareLink(
      HttpServerRequest request, Principal caller, SharedObject object) {
    var authorization = request.getHeader(HttpHeaders.AUTHORIZATION);
    IssueShareLink issue;
    if (isLoopbackAdministrator(caller)) {
      issue = new IssueShareLink(object, null, null);
    } else if (authorization != null) {
      issue = new IssueShareLink(object, Digests.sha256Hex(tokenOf(authorization)), null);
    } else {
      var session = requireNonNull(SessionCredentials.read(request));
      issue =
          new IssueShareLink(
              object, null, new BrowserSessionRef(session.sessionId(), session.cookie()));
    }
    return env.bus().request(ShareLinkContract.ISSUE_SHARE_LINK, issue);
  }

  /// Returns the link with its creator. Fails with AUTH_ERROR if it is forged or has ended.
  public Future<OpenedShareLink> openShareLink(String secret) {
    return shareLinks
        .get(secret)
        .map(link -> {
          var creator = link.creator() == null && trustsLoopback ? LOOPBACK_ADMIN : link.creator();
          if (creator == null || !env.clock().instant().isBefore(link.object().expires())) {
            throw KintsugiException.of(FailureCode.AUTH_ERROR, "The link has expired");
          }
          return new OpenedShareLink(link.object(), acceptToken(creator));
        });
  }

  /// Returns a secret by which a background task finds the caller's rights later. It is a share
  /// link to no object, so it gives nothing by itself, and ends with the caller's credential.
  public Future<String> delegate(HttpServerRequest request, Principal caller, String bucket) {
    // An identity provider does not report that it has disabled someone.
    boolean external = Principal.isExternal(caller.user());
    var expires = env.clock().instant().plus(external ? Duration.ofHours(12) : Duration.ofDays(30));
    return issueShareLink(
            request, caller, new SharedObject(bucket, "", null, "none", null, expires))
        .map(ShareLink::secret);
  }

  /// Returns the caller of [#delegate] with its present rights, or fails with AUTH_ERROR.
  public Future<Principal> findDelegator(String secret) {
    return openShareLink(secret).map(link -> requireNonNull(link.creator()));
  }

  /// Returns whether the caller was trusted without a credential, in development mode.
  public static boolean isLoopbackAdministrator(Principal principal) {
    return principal.equals(LOOPBACK_ADMIN);
  }

  /// Authenticates the value of an Authorization header. Fails like [#authenticateToken].
  ///
  /// @param local whether the caller is a program on this host, as opposed to a foreign web page
  private Future<Principal> authenticate(@Nullable String authorization, boolean local) {
    if (authorization == null && local && trustsLoopback) {
      return Future.succeededFuture(LOOPBACK_ADMIN);
    }
    if (authorization == null
        || !authorization.regionMatches(true, 0, SCHEME, 0, SCHEME.length())) {
      return Future.failedFuture(
          KintsugiException.of(
              FailureCode.AUTH_ERROR,
              "This call requires a token. Add the header Authorization: Bearer <token>",
              TOKEN_STATUS,
              "missing"));
    }
    return authenticateToken(tokenOf(authorization));
  }

  private static String tokenOf(String authorization) {
    return authorization.substring(SCHEME.length()).strip();
  }

  /// Fails with AUTH_ERROR if the token is unknown, revoked or expired, and with UNAVAILABLE or
  /// TIMEOUT if it cannot be verified. An unknown and a revoked token fail alike; only the complete
  /// secret of an expired token reveals when it expired.
  public Future<Principal> authenticateToken(String token) {
    return tokens
        .get(Digests.sha256Hex(token))
        .recover(cause ->
            Future.failedFuture(
                KintsugiException.from(cause).is(FailureCode.AUTH_ERROR)
                    ? tokenFailure(Map.of(TOKEN_STATUS, "invalid")).withCause(cause)
                    : cause))
        .map(this::acceptToken);
  }

  private Principal acceptToken(Principal principal) {
    if (principal.hasExpiredAt(env.clock().instant())) {
      var expiresAt = requireNonNull(principal.expires()).truncatedTo(ChronoUnit.SECONDS);
      throw tokenFailure(Map.of(TOKEN_STATUS, "expired", "expires_at", expiresAt.toString()));
    }
    throttle.onSuccess(principal.credentialId());
    return principal;
  }

  private static KintsugiException tokenFailure(Map<String, String> details) {
    return new KintsugiException(
        FailureCode.AUTH_ERROR, "Invalid or expired authentication token", details);
  }

  /// The holder of a session cookie need not hold the token, and so learns nothing about it.
  private Principal acceptSession(Principal principal) {
    if (principal.hasExpiredAt(env.clock().instant())) {
      throw KintsugiException.of(FailureCode.AUTH_ERROR, "The session has expired. Sign in again.");
    }
    throttle.onSuccess(principal.credentialId());
    return principal;
  }

  /// Counts a call against the token's rate limit and checks its permission. Fails with
  /// RATE_LIMIT_EXCEEDED, whose `retry_after` detail is in seconds, or FORBIDDEN.
  public Future<Void> authorize(
      Principal principal, Permission permission, RateLimitClass limitClass) {
    return countRequest(principal, limitClass)
        .compose(_ -> {
          AccessPolicy.require(principal, permission);
          return Future.succeededFuture();
        });
  }

  /// Like [#authorize], for a call that needs no permission.
  public Future<?> countRequest(Principal principal, RateLimitClass limitClass) {
    if (principal.equals(LOOPBACK_ADMIN)) {
      return Future.succeededFuture();
    }
    int perMinute = limits.getOrDefault(limitClass, limitClass.defaultPerMinute());
    return env.bus()
        .request(
            AccessContract.COUNT_TOKEN_REQUEST,
            new CountTokenRequest(
                env.node(), principal.credentialId(), limitClass.label(), perMinute));
  }
}
