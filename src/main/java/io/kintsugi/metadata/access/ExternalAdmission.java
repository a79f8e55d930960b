package io.kintsugi.metadata.access;

import io.kintsugi.common.sql.FeatureDatabase;
import io.kintsugi.contract.access.AccessSyntax;
import io.kintsugi.contract.access.LoginContract.ExternalIdentity;
import io.kintsugi.contract.access.LoginContract.SignedIn;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.KintsugiException;
import io.vertx.core.Future;
import java.util.function.Supplier;

/// Admits a person for whom the OpenID Connect provider or the LDAP directory has vouched, if a
/// local group gives them rights.
final class ExternalAdmission {
  record Admitted(ExternalIdentity identity, Principal principal) {}

  /// The names of the groups must fit into a cookie.
  private static final int MAX_GROUP_CHARS = 1_500;

  private final FeatureDatabase db;
  private final LoginResolver logins;
  private final BrowserSessionCodec sessions;

  /// Keeps a client that repeats a valid token from taking every database connection.
  private final KeyedSerialExecutor lookups = new KeyedSerialExecutor();

  ExternalAdmission(FeatureDatabase db, LoginResolver logins, BrowserSessionCodec sessions) {
    this.db = db;
    this.logins = logins;
    this.sessions = sessions;
  }

  /// Fails with `noRights`. An identity without a revocation stamp gets the latest.
  Future<Admitted> admit(ExternalIdentity claimed, Supplier<KintsugiException> noRights) {
    var known = claimed.revocationStamp();
    return lookups.submit(() ->
        (known == null ? logins.revocations().latestStamp() : Future.succeededFuture(known))
            .compose(stamp -> keepExistingGroups(claimed, stamp))
            .compose(identity ->
                logins
                    .requireExternal(identity, noRights)
                    .map(found -> new Admitted(identity, found))));
  }

  SignedIn openSession(String sessionId, Admitted admitted) {
    return new SignedIn(
        admitted.principal(),
        sessions.issue(sessionId, new LoginSubject(null, admitted.identity())));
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
                "%s has too many groups. Map fewer of them in [%s.groups]."
                    .formatted(claimed.credentialId(), claimed.comesFromLdap() ? "ldap" : "oidc"));
          }
          return new ExternalIdentity(
              claimed.issuer(), claimed.subject(), claimed.user(), groups, stamp);
        });
  }
}
