package io.kintsugi.gateway.web.auth;

import static java.util.Objects.requireNonNull;

import io.kintsugi.contract.access.LoginContract;
import io.kintsugi.contract.access.LoginContract.IssuedTemporaryKey;
import io.kintsugi.contract.access.LoginContract.TemporaryKeyScope;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.gateway.web.RequestClient;
import io.vertx.core.Future;
import java.util.List;
import java.util.Map;

/// Obtains a temporary key for an authenticated caller, and records it in the audit log, which is
/// the only list of such keys.
public record TemporaryKeyIssuer(MessageBus bus, AuditRecorder audit) {
  public Future<IssuedTemporaryKey> issue(TemporaryKeyScope scope, RequestClient client) {
    var identity = scope.identity();
    var credentialId =
        identity == null ? requireNonNull(scope.parent()).accessKey() : identity.credentialId();
    var action =
        identity == null
            ? "assumeRole"
            : identity.comesFromLdap() ? "assumeRoleWithLDAPIdentity" : "assumeRoleWithWebIdentity";
    return bus.request(LoginContract.ISSUE_TEMPORARY_KEY, scope)
        .compose(key ->
            audit
                .recordEvent(
                    new Principal(scope.user(), credentialId, List.of(), Map.of(), null),
                    client,
                    action,
                    "access_key=%s expires_at=%s".formatted(key.accessKey(), scope.expires()),
                    AuditRecorder.OK)
                .map(key));
  }
}
