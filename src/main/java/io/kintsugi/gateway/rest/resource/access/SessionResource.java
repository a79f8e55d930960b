package io.kintsugi.gateway.rest.resource.access;

import static java.util.Objects.requireNonNull;

import io.kintsugi.common.authorization.AccessPolicy;
import io.kintsugi.contract.access.AccessContract.BrowserSession;
import io.kintsugi.contract.access.Permission;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.kintsugi.gateway.rest.support.RestResponse;
import io.kintsugi.gateway.rest.support.RestRoute;
import io.kintsugi.gateway.web.auth.AuditRecorder;
import io.kintsugi.gateway.web.auth.SameOriginPolicy;
import io.kintsugi.gateway.web.auth.SessionCredentials;
import io.kintsugi.gateway.web.auth.SessionCredentials.SessionKey;
import io.kintsugi.gateway.web.auth.TokenAuthenticator;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Map;

/// REST endpoints with which a browser exchanges a token for a session, and ends it.
public record SessionResource(
    TokenAuthenticator authenticator, AuditRecorder audit, String version) {
  private static final String PATH = "/api/v1/session";

  public List<RestRoute> routes() {
    return List.of(
        RestRoute.get(PATH, this::get),
        RestRoute.post(PATH, this::signIn),
        RestRoute.delete(PATH, this::signOut));
  }

  private Future<RestResponse> get(RestRequest request) {
    return Future.succeededFuture(RestResponse.data(toJson(requireNonNull(request.principal()))));
  }

  private Future<RestResponse> signIn(RestRequest request) {
    SameOriginPolicy.require(request.http());
    var key = SessionKey.generate();
    return authenticator
        .openSession(request.header("Authorization"), key.sessionId())
        .compose(session -> opened(request, key, requireNonNull(request.principal()), session));
  }

  /// Returns the response that hands a new session to the browser. Sessions are limited like
  /// changes, because ending one adds a journaled row and must never be refused.
  Future<RestResponse> opened(
      RestRequest request, SessionKey key, Principal principal, BrowserSession session) {
    var data = toJson(principal).put("session_key", key.value()).put("link_key", key.linkKey());
    return audit
        .count(principal, authenticator.proxies().clientOf(request.http()), "signIn", PATH)
        .map(_ -> withCookie(request, data, key.sessionId(), session));
  }

  static RestResponse withCookie(
      RestRequest request, JsonObject data, String sessionId, BrowserSession session) {
    return withCookie(
        data,
        new SessionCredentials(sessionId, session.secret())
            .toSetCookie(request.http(), Duration.ofSeconds(session.lifetimeSeconds())));
  }

  private Future<RestResponse> signOut(RestRequest request) {
    SameOriginPolicy.require(request.http());
    var signedOut = JsonObject.of("signed_in", false);
    var session = SessionCredentials.read(request.http());
    return session == null
        ? Future.succeededFuture(RestResponse.data(signedOut))
        : authenticator
            .endSession(session)
            .map(_ -> withCookie(signedOut, session.toSetCookie(request.http(), Duration.ZERO)));
  }

  private static RestResponse withCookie(JsonObject data, String cookie) {
    return new RestResponse.Data(RestResponse.OK, data, Map.of("Set-Cookie", cookie));
  }

  private JsonObject toJson(Principal principal) {
    var permissions =
        Arrays.stream(Permission.values())
            .filter(permission -> AccessPolicy.allows(principal, permission))
            .map(Permission::label)
            .toList();
    var grants = new JsonObject();
    principal.grants().forEach((bucket, level) -> grants.put(bucket, level.label()));
    return new JsonObject()
        .put("user", principal.user())
        .put("credential", principal.credentialId())
        .put("permissions", permissions)
        .put("grants", grants)
        .put("signed_in", !TokenAuthenticator.isLoopbackAdministrator(principal))
        .put("has_policies", principal.hasPolicies())
        .put("version", version);
  }
}
