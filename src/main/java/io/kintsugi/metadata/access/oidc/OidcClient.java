package io.kintsugi.metadata.access.oidc;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.common.encryption.SealedRecords;
import io.kintsugi.contract.access.LoginContract.ExternalIdentity;
import io.kintsugi.contract.access.LoginContract.FinishOidcLogin;
import io.kintsugi.contract.access.LoginContract.OidcLogin;
import io.kintsugi.contract.access.OidcSettings;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.Schedules;
import io.kintsugi.core.UntrustedText;
import io.kintsugi.core.diagnostics.LogThrottle;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.http.HttpClosedException;
import io.vertx.core.json.JsonObject;
import io.vertx.ext.auth.User;
import io.vertx.ext.auth.oauth2.OAuth2AuthorizationURL;
import io.vertx.ext.auth.oauth2.OAuth2FlowType;
import io.vertx.ext.auth.oauth2.Oauth2Credentials;
import java.io.IOException;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Establishes identities with the configured provider, by the authorization code flow with PKCE or
/// from an identity token that a client already has.
///
/// The secrets of a login in progress are sealed and kept by the browser, so any node can finish
/// the login, and starting one takes no memory. Confined to one event loop.
public final class OidcClient {
  static final Duration LOGIN_LIFETIME = Duration.ofMinutes(10);

  /// Anybody can make up a code, and each one is a request to the provider.
  private static final int MAX_EXCHANGES = 16;

  private static final Logger LOG = LoggerFactory.getLogger(OidcClient.class);
  private static final String PURPOSE = "oidc-login";
  private static final int SECRET_BYTES = 32;

  private record PendingLogin(
      String state, String nonce, String codeVerifier, String redirectUri, Instant started) {}

  private final RuntimeEnvironment env;
  private final OidcSettings settings;
  private final SealedRecords sealed;
  private final OidcDiscovery discovery;
  private final ClaimMapper mapper;
  private final SecureRandom random = new SecureRandom();
  private final LogThrottle log;
  private int exchanges;

  /// Does not contact the provider.
  public OidcClient(
      Vertx vertx, RuntimeEnvironment env, OidcSettings settings, SealedRecords sealed) {
    this.env = env;
    this.settings = settings;
    this.sealed = sealed;
    discovery = new OidcDiscovery(vertx, env, settings);
    mapper = new ClaimMapper(settings);
    log = new LogThrottle(LOG, env::nanos);
  }

  public OidcSettings settings() {
    return settings;
  }

  /// The redirect URI need not be trusted, because the provider accepts only registered ones.
  public Future<OidcLogin> start(String redirectUri) {
    var login =
        new PendingLogin(newSecret(), newSecret(), newSecret(), redirectUri, env.clock().instant());
    var challenge = Digests.newDigest("SHA-256").digest(login.codeVerifier().getBytes(UTF_8));
    var url =
        new OAuth2AuthorizationURL()
            .setScopes(settings.scopes())
            .setState(login.state())
            .putAdditionalParameter("redirect_uri", redirectUri)
            .putAdditionalParameter("nonce", login.nonce())
            .putAdditionalParameter("code_challenge", toText(challenge))
            .putAdditionalParameter("code_challenge_method", "S256");
    return discovery
        .get()
        .map(provider ->
            new OidcLogin(provider.client().authorizeURL(url), sealed.seal(PURPOSE, login)));
  }

  public Future<ExternalIdentity> finish(FinishOidcLogin request) {
    var login =
        sealed
            .open(PURPOSE, request.loginKey(), PendingLogin.class)
            .filter(pending -> Digests.constantTimeEquals(pending.state(), request.state()))
            .orElseThrow(() -> refused("This browser did not start the login."));
    if (Schedules.isDue(login.started(), LOGIN_LIFETIME, env.clock().instant())) {
      throw refused("The login took too long.");
    }
    if (exchanges == MAX_EXCHANGES) {
      throw KintsugiException.of(
          FailureCode.RATE_LIMIT_EXCEEDED, "Too many logins are in progress. Try again shortly.");
    }
    exchanges++;
    return discovery
        .get()
        .compose(provider -> redeem(provider, login, request.code()))
        .map(mapper::toIdentity)
        .andThen(_ -> exchanges--);
  }

  private Future<JsonObject> redeem(
      OidcDiscovery.Provider provider, PendingLogin login, String code) {
    var credentials =
        new Oauth2Credentials()
            .setFlow(OAuth2FlowType.AUTH_CODE)
            .setCode(code)
            .setCodeVerifier(login.codeVerifier())
            .setRedirectUri(login.redirectUri());
    return call(provider.client().authenticate(credentials))
        .compose(tokens ->
            verify(tokens.principal().getString("id_token", ""), List.of(settings.clientId()))
                .compose(claims -> {
                  if (!login.nonce().equals(claims.getValue("nonce"))
                      || !settings.clientId().equals(claims.getValue("azp", settings.clientId()))) {
                    throw IdentityTokenVerifier.invalid("it belongs to another login");
                  }
                  return mapper.isComplete(claims) || !provider.hasUserInfo()
                      ? Future.succeededFuture(claims)
                      : addUserInfo(provider, tokens, claims);
                }));
  }

  /// Some providers leave the claims of a scope out of the identity token.
  private Future<JsonObject> addUserInfo(
      OidcDiscovery.Provider provider, User tokens, JsonObject claims) {
    return call(provider.client().userInfo(tokens))
        .map(info -> {
          if (!claims.getString("sub").equals(info.getValue("sub"))) {
            throw refused("The provider's user information is about another user.");
          }
          return ClaimMapper.merge(claims, info);
        });
  }

  /// The library reports an error response as a bare message, and a network failure as it is.
  private <T> Future<T> call(Future<T> response) {
    return response
        .timeout(OidcDiscovery.TIMEOUT_SECONDS, TimeUnit.SECONDS)
        .recover(cause -> {
          var text = UntrustedText.sanitize(String.valueOf(cause.getMessage()));
          if (cause instanceof IOException
              || cause instanceof TimeoutException
              || cause instanceof HttpClosedException) {
            if (log.tryAcquire()) {
              LOG.warn("Cannot reach the identity provider cause=\"{}\"", text);
            }
            return Future.failedFuture(OidcDiscovery.unavailable());
          }
          return Future.failedFuture(refused("The provider refused the login (" + text + ")."));
        });
  }

  /// Verifies a token that a client has obtained by itself.
  public Future<ExternalIdentity> identify(String token) {
    var audiences = new ArrayList<>(settings.audiences());
    audiences.addFirst(settings.clientId());
    return verify(token, audiences).map(mapper::toIdentity);
  }

  /// An unknown key may be a new one, so the keys are loaded again before the token is refused.
  private Future<JsonObject> verify(String token, List<String> audiences) {
    Function<OidcDiscovery.Provider, Future<JsonObject>> check =
        provider ->
            env.compute(() -> provider.verifier().verify(token, audiences, env.clock().instant()));
    return discovery
        .get()
        .compose(check)
        .recover(cause ->
            IdentityTokenVerifier.isUnknownKey(cause)
                ? discovery.reload().compose(check)
                : Future.failedFuture(cause));
  }

  private static KintsugiException refused(String reason) {
    return KintsugiException.of(FailureCode.AUTH_ERROR, reason + " Sign in again.");
  }

  private String newSecret() {
    var bytes = new byte[SECRET_BYTES];
    random.nextBytes(bytes);
    return toText(bytes);
  }

  private static String toText(byte[] bytes) {
    return Base64.getUrlEncoder().withoutPadding().encodeToString(bytes);
  }
}
