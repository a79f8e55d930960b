package io.kintsugi.metadata.access;

import io.kintsugi.common.sql.FeatureDatabase;
import io.kintsugi.contract.access.AccessSyntax;
import io.kintsugi.contract.access.LoginContract.ExternalIdentity;
import io.kintsugi.contract.access.LoginContract.FinishOidcLogin;
import io.kintsugi.contract.access.LoginContract.IdentityToken;
import io.kintsugi.contract.access.LoginContract.LoginMethods;
import io.kintsugi.contract.access.LoginContract.OidcLogin;
import io.kintsugi.contract.access.LoginContract.SignedIn;
import io.kintsugi.contract.access.LoginContract.StartOidcLogin;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.metadata.access.oidc.OidcClient;
import io.vertx.core.Future;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Admits the identities that the OpenID Connect provider vouches for, if they have a local group.
final class ExternalLoginHandler {
  /// The names of the groups must fit into a cookie.
  private static final int MAX_GROUP_CHARS = 1_500;

  private static final Logger LOG = LoggerFactory.getLogger(ExternalLoginHandler.class);

  private final @Nullable OidcClient client;
  private final FeatureDatabase db;
  private final LoginResolver logins;
  private final BrowserSessionCodec sessions;

  /// Keeps a client that repeats a valid token from taking every database connection.
  private final KeyedSerialExecutor lookups = new KeyedSerialExecutor();

  private record Admitted(ExternalIdentity identity, Principal principal) {}

  /// The client is null if no provider is configured.
  ExternalLoginHandler(
      @Nullable OidcClient client,
      FeatureDatabase db,
      LoginResolver logins,
      BrowserSessionCodec sessions) {
    this.client = client;
    this.db = db;
    this.logins = logins;
    this.sessions = sessions;
    if (client != null && client.settings().groups().isEmpty()) {
      LOG.warn(
          "Nobody can sign in through the identity provider; map its groups in [oidc.groups] or KINTSUGI_OIDC_GROUPS");
    }
  }

  Future<LoginMethods> methods() {
    return Future.succeededFuture(
        new LoginMethods(client == null ? null : client.settings().name()));
  }

  Future<OidcLogin> start(StartOidcLogin request) {
    return requireClient().start(request.redirectUri());
  }

  Future<SignedIn> finish(FinishOidcLogin request) {
    return requireClient()
        .finish(request)
        .compose(this::admit)
        .map(admitted ->
            new SignedIn(
                admitted.principal(),
                sessions.issue(request.sessionId(), new LoginSubject(null, admitted.identity()))));
  }

  Future<ExternalIdentity> verify(IdentityToken token) {
    return requireClient().identify(token.jwt()).compose(this::admit).map(Admitted::identity);
  }

  private Future<Admitted> admit(ExternalIdentity claimed) {
    return lookups.submit(() ->
        logins
            .revocations()
            .latestStamp()
            .compose(stamp -> keepExistingGroups(claimed, stamp))
            .compose(identity ->
                logins
                    .requireExternal(identity, () -> noGroup(claimed))
                    .map(found -> new Admitted(identity, found))));
  }

  private Future<ExternalIdentity> keepExistingGroups(ExternalIdentity claimed, long stamp) {
    var names = claimed.groups().stream().filter(AccessSyntax::isGroupOrPolicyName);
    return db.query(
            "SELECT name FROM identity_group WHERE name = ANY($1) ORDER BY name",
            (Object) names.toArray(String[]::new))
        .map(rows -> {
          var groups = rows.stream().map(row -> row.getString(0)).toList();
          if (String.join("\",\"", groups).length() > MAX_GROUP_CHARS) {
            throw KintsugiException.forbidden(
                claimed.user() + " has too many groups. Map fewer of them in [oidc.groups].");
          }
          return new ExternalIdentity(
              claimed.issuer(), claimed.subject(), claimed.user(), groups, stamp);
        });
  }

  private KintsugiException noGroup(ExternalIdentity identity) {
    var reason =
        identity.groups().isEmpty()
            ? "no value of the claim \"%s\" is mapped to a group. An administrator must map one in [oidc.groups] (KINTSUGI_OIDC_GROUPS)."
            : "the claim \"%s\" leads to no enabled group with a policy or permission.";
    return KintsugiException.forbidden(
        identity.user()
            + " has no rights: "
            + reason.formatted(requireClient().settings().groupsClaim()));
  }

  private OidcClient requireClient() {
    if (client == null) {
      throw KintsugiException.notFound(
          "No identity provider is configured. Add [oidc] to the node's configuration.",
          FailureReason.PROVIDER);
    }
    return client;
  }
}
