package io.kintsugi.metadata.access;

import io.kintsugi.contract.access.LoginContract.ExternalIdentity;
import io.kintsugi.contract.access.LoginContract.FinishOidcLogin;
import io.kintsugi.contract.access.LoginContract.IdentityToken;
import io.kintsugi.contract.access.LoginContract.OidcLogin;
import io.kintsugi.contract.access.LoginContract.SignedIn;
import io.kintsugi.contract.access.LoginContract.StartOidcLogin;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.metadata.access.ExternalAdmission.Admitted;
import io.kintsugi.metadata.access.oidc.OidcClient;
import io.vertx.core.Future;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Admits the identities that the OpenID Connect provider vouches for, if they have a local group.
final class ExternalLoginHandler {
  private static final Logger LOG = LoggerFactory.getLogger(ExternalLoginHandler.class);

  private final @Nullable OidcClient client;
  private final ExternalAdmission admission;

  /// The client is null if no provider is configured.
  ExternalLoginHandler(@Nullable OidcClient client, ExternalAdmission admission) {
    this.client = client;
    this.admission = admission;
    if (client != null && client.settings().groups().isEmpty()) {
      LOG.warn(
          "Nobody can sign in through the identity provider; map its groups in [oidc.groups] or KINTSUGI_OIDC_GROUPS");
    }
  }

  Future<OidcLogin> start(StartOidcLogin request) {
    return requireClient().start(request.redirectUri());
  }

  Future<SignedIn> finish(FinishOidcLogin request) {
    return requireClient()
        .finish(request)
        .compose(this::admit)
        .map(admitted -> admission.openSession(request.sessionId(), admitted));
  }

  Future<ExternalIdentity> verify(IdentityToken token) {
    return requireClient().identify(token.jwt()).compose(this::admit).map(Admitted::identity);
  }

  private Future<Admitted> admit(ExternalIdentity claimed) {
    return admission.admit(claimed, () -> noGroup(claimed));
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
