package io.kintsugi.gateway.rest.resource.access;

import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.authorization.RefusedCredential;
import io.kintsugi.contract.access.AccessContract.ListObtained;
import io.kintsugi.contract.access.AccessSyntax;
import io.kintsugi.contract.access.LdapContract;
import io.kintsugi.contract.access.LdapContract.LdapLogin;
import io.kintsugi.contract.access.LoginContract;
import io.kintsugi.contract.access.LoginContract.ChangePassword;
import io.kintsugi.contract.access.LoginContract.ExternalIdentity;
import io.kintsugi.contract.access.LoginContract.FinishOidcLogin;
import io.kintsugi.contract.access.LoginContract.GetLoginMethods;
import io.kintsugi.contract.access.LoginContract.GetPasswordStatus;
import io.kintsugi.contract.access.LoginContract.PasswordLogin;
import io.kintsugi.contract.access.LoginContract.PasswordStatus;
import io.kintsugi.contract.access.LoginContract.SetPassword;
import io.kintsugi.contract.access.LoginContract.SignedIn;
import io.kintsugi.contract.access.LoginContract.StartOidcLogin;
import io.kintsugi.contract.access.LoginContract.TemporaryKeyScope;
import io.kintsugi.contract.access.LoginFailure;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.rest.json.JsonFieldReader;
import io.kintsugi.gateway.rest.json.ResponseEnvelope;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.kintsugi.gateway.rest.support.RestResponse;
import io.kintsugi.gateway.rest.support.RestRoute;
import io.kintsugi.gateway.web.TrustedProxies;
import io.kintsugi.gateway.web.auth.AuditRecorder;
import io.kintsugi.gateway.web.auth.FailedLoginThrottle;
import io.kintsugi.gateway.web.auth.FailedLoginThrottle.Attempt;
import io.kintsugi.gateway.web.auth.SameOriginPolicy;
import io.kintsugi.gateway.web.auth.SessionCredentials;
import io.kintsugi.gateway.web.auth.SessionCredentials.SessionKey;
import io.kintsugi.gateway.web.auth.TemporaryKeyIssuer;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// REST endpoints that manage passwords, and open a browser session with a password or through the
/// identity provider.
public final class LoginResource {
  private static final String PATH = "/api/v1/login";
  private static final String USER_PASSWORD = "/api/v1/users/{name}/password";
  private static final Duration MIN_KEY_LIFETIME = Duration.ofMinutes(15);

  private final RuntimeEnvironment env;
  private final TrustedProxies proxies;
  private final SessionResource sessions;
  private final FailedLoginThrottle throttle;
  private final AuditRecorder audit;

  public LoginResource(RuntimeEnvironment env, TrustedProxies proxies, SessionResource sessions) {
    this.env = env;
    this.proxies = proxies;
    this.sessions = sessions;
    throttle = new FailedLoginThrottle(env);
    audit = new AuditRecorder(env, "rest");
  }

  public List<RestRoute> routes() {
    return List.of(
        RestRoute.get(PATH, _ -> getMethods()),
        RestRoute.post(PATH + "/password", this::signInWithPassword),
        RestRoute.put(PATH + "/password", this::changePassword),
        RestRoute.post(PATH + "/ldap/key", this::getKeyWithLdap),
        RestRoute.post(PATH + "/oidc", this::startOidcLogin),
        RestRoute.post(PATH + "/oidc/callback", this::finishOidcLogin),
        RestRoute.get(USER_PASSWORD, this::getPassword),
        RestRoute.put(
            USER_PASSWORD,
            request -> setPassword(request, request.body(body -> body.requiredText("password")))),
        RestRoute.delete(USER_PASSWORD, request -> setPassword(request, null)));
  }

  private Future<RestResponse> getMethods() {
    return env.bus()
        .request(LoginContract.GET_LOGIN_METHODS, new GetLoginMethods())
        .map(methods ->
            RestResponse.data(
                JsonObject.of("provider", methods.providerName(), "ldap", methods.ldap())));
  }

  private Future<RestResponse> signInWithPassword(RestRequest request) {
    var key = SessionKey.generate();
    var login =
        readLogin(
            request, key.sessionId(), request.body(body -> body.requiredText("user").strip()));
    var signedIn = env.bus().request(LoginContract.SIGN_IN_WITH_PASSWORD, login);
    return open(request, key, "signInWithPassword", signedIn);
  }

  /// The current password is the only proof that counts, so no token or session can be turned into
  /// a password. The session from which the change is made gets a new cookie and stays open.
  private Future<RestResponse> changePassword(RestRequest request) {
    var caller = request.principal();
    var session = caller == null ? null : SessionCredentials.read(request.http());
    var login = readLogin(request, session == null ? "" : session.sessionId(), null);
    var change = new ChangePassword(login, request.body(body -> body.requiredText("new_password")));
    var http = request.http();
    return env.bus()
        .request(LoginContract.SIGN_IN_WITH_PASSWORD, login)
        .compose(signedIn ->
            audit.record(
                signedIn.principal(),
                proxies.clientOf(http),
                "changePassword",
                () -> String.valueOf(http.path()),
                () -> env.bus().request(LoginContract.CHANGE_PASSWORD, change)))
        .recover(cause -> refuse(request, KintsugiException.from(cause)))
        .map(signedIn -> {
          var data = JsonObject.of("user", login.user());
          return session != null
                  && requireNonNull(caller)
                      .credentialId()
                      .equals(signedIn.principal().credentialId())
              ? SessionResource.withCookie(request, data, session.sessionId(), signedIn.session())
              : RestResponse.data(data);
        });
  }

  private PasswordLogin readLogin(
      RestRequest request, String sessionId, @Nullable String typedName) {
    SameOriginPolicy.require(request.http());
    return request.body(body ->
        new PasswordLogin(
            sessionId,
            proxies.clientOf(request.http()).network(),
            AccessSyntax.toUserName(body.requiredText("user").strip()),
            body.requiredText("password"),
            typedName));
  }

  /// AssumeRoleWithLDAPIdentity for the command line, which knows only this port.
  private Future<RestResponse> getKeyWithLdap(RestRequest request) {
    SameOriginPolicy.require(request.http());
    var client = proxies.clientOf(request.http());
    var login =
        request.body(body ->
            new LdapLogin(
                client.network(), body.requiredText("user"), body.requiredText("password")));
    long lifetimeMillis = request.body(LoginResource::readKeyLifetimeMillis);
    return env.bus()
        .request(LdapContract.VERIFY_LDAP_LOGIN, login)
        .recover(cause -> refuse(request, KintsugiException.from(cause)))
        .compose(identity -> {
          var expires =
              env.clock().instant().plusMillis(lifetimeMillis).truncatedTo(ChronoUnit.SECONDS);
          var scope = new TemporaryKeyScope(identity.user(), null, identity, null, expires);
          return new TemporaryKeyIssuer(env.bus(), audit)
              .issue(scope, client)
              .map(key ->
                  RestResponse.data(
                      JsonObject.of(
                          "user", identity.user(),
                          "access_key", key.accessKey(),
                          "secret_key", key.secretKey(),
                          "session_token", key.sessionToken(),
                          "expires_at", ResponseEnvelope.timeOrNull(expires))));
        });
  }

  private static long readKeyLifetimeMillis(JsonFieldReader body) {
    long maxMillis = ExternalIdentity.MAX_KEY_LIFETIME.toMillis();
    long millis = requireNonNullElse(body.durationMillis("expires_in"), maxMillis);
    if (millis < MIN_KEY_LIFETIME.toMillis() || millis > maxMillis) {
      body.reject("expires_in", "must be between 15min and 12h");
    }
    return millis;
  }

  /// The provider sends the browser back to the dashboard at the address under which it was opened.
  private Future<RestResponse> startOidcLogin(RestRequest request) {
    var http = request.http();
    SameOriginPolicy.require(http);
    var origin = request.header("Origin");
    if (origin == null) {
      origin = (proxies.clientOf(http).secure() ? "https://" : "http://") + http.authority();
    }
    var path = request.query(query -> query.requiredText("path"));
    return env.bus()
        .request(LoginContract.START_OIDC_LOGIN, new StartOidcLogin(origin + path))
        .map(login ->
            RestResponse.data(
                JsonObject.of(
                    "authorization_url", login.authorizationUrl(), "login_key", login.loginKey())));
  }

  private Future<RestResponse> finishOidcLogin(RestRequest request) {
    SameOriginPolicy.require(request.http());
    var key = SessionKey.generate();
    var finish =
        request.body(body ->
            new FinishOidcLogin(
                key.sessionId(),
                body.requiredText("login_key"),
                body.requiredText("state"),
                body.requiredText("code")));
    return open(
        request,
        key,
        "finishOidcLogin",
        env.bus().request(LoginContract.FINISH_OIDC_LOGIN, finish));
  }

  private Future<RestResponse> open(
      RestRequest request, SessionKey key, String action, Future<SignedIn> login) {
    var client = proxies.clientOf(request.http());
    var path = String.valueOf(request.http().path());
    return login
        .recover(cause -> refuse(request, KintsugiException.from(cause)))
        .compose(signedIn ->
            audit
                .recordEvent(signedIn.principal(), client, action, path, AuditRecorder.OK)
                .compose(
                    _ -> sessions.opened(request, key, signedIn.principal(), signedIn.session())));
  }

  /// A failure gets no audit entry of its own, because anybody can cause one.
  private <T> Future<T> refuse(RestRequest request, KintsugiException failure) {
    var attempt = new Attempt("rest", proxies.clientOf(request.http()), request.http().bytesRead());
    var user = failure.detail(LoginContract.KNOWN_USER);
    var reason =
        switch (failure.code()) {
          case AUTH_ERROR -> user == null ? LoginFailure.UNKNOWN : LoginFailure.WRONG_PASSWORD;
          case FORBIDDEN, RATE_LIMIT_EXCEEDED -> LoginFailure.REFUSED;
          default -> null;
        };
    if (reason == null) {
      return Future.failedFuture(failure);
    }
    var claimed =
        user == null ? Principal.ANONYMOUS : new Principal(user, "", List.of(), Map.of(), null);
    var disabled = RefusedCredential.findIn(failure);
    var visible =
        user == null && disabled == null
            ? failure
            : KintsugiException.of(failure.code(), failure.text());
    return throttle
        .onFailure(attempt, reason, claimed, disabled)
        .compose(_ -> Future.failedFuture(visible));
  }

  private Future<RestResponse> getPassword(RestRequest request) {
    return env.bus()
        .request(
            LoginContract.GET_PASSWORD_STATUS, new GetPasswordStatus(request.pathParam("name")))
        .map(status -> RestResponse.data(toJson(status)));
  }

  private Future<RestResponse> setPassword(RestRequest request, @Nullable String password) {
    return env.bus()
        .request(
            LoginContract.SET_PASSWORD,
            new SetPassword(request.pathParam("name"), password, request.creator()))
        .compose(status ->
            LineageFields.withObtained(
                env.bus(),
                toJson(status),
                new ListObtained(Principal.PASSWORD_ID_PREFIX + status.user())));
  }

  private static JsonObject toJson(PasswordStatus status) {
    return new JsonObject()
        .put("user", status.user())
        .put("has_password", status.changed() != null)
        .put("changed_at", ResponseEnvelope.timeOrNull(status.changed()));
  }
}
