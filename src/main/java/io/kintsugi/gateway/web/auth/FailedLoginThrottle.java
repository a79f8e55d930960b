package io.kintsugi.gateway.web.auth;

import io.kintsugi.common.authorization.RefusedCredential;
import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.contract.access.AccessContract.FailedLogin;
import io.kintsugi.contract.access.LoginFailure;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.web.RequestClient;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/// Reports the logins of a gateway instance, and delays the responses of a client that has had too
/// many failures.
///
/// It acts only after a credential has failed, so a valid one is unaffected even if it comes from
/// the same address. A delayed request occupies a connection and memory that valid ones may need,
/// so only a few small ones are delayed at a time. Confined to one event loop.
public final class FailedLoginThrottle {
  static final Duration DELAY = Duration.ofSeconds(1);
  static final int MAX_DELAYED = 64;
  static final long MAX_DELAYED_BODY_BYTES = 16 * 1024;
  private static final long USE_REPORT_NANOS = Duration.ofMinutes(1).toNanos();

  /// A request that presents a credential.
  ///
  /// @param protocol `s3`, `rest` or `grpc`
  /// @param bodyBytes the most memory that the body can take until the request is answered
  /// @param onClaimed receives the owner of an S3 key before its signature is checked
  public record Attempt(
      String protocol, RequestClient client, long bodyBytes, Consumer<Principal> onClaimed) {
    public Attempt(String protocol, RequestClient client, long bodyBytes) {
      this(protocol, client, bodyBytes, _ -> {});
    }
  }

  private final RuntimeEnvironment env;
  private final Set<String> reportedUses = new HashSet<>();
  private long reportedSinceNanos;
  private int delayedCount;

  public FailedLoginThrottle(RuntimeEnvironment env) {
    this.env = env;
    reportedSinceNanos = env.nanos();
  }

  /// Reports the first use in each minute of a credential whose secret was proven.
  public void onSuccess(String credentialId) {
    if (env.nanos() - reportedSinceNanos >= USE_REPORT_NANOS) {
      reportedSinceNanos = env.nanos();
      reportedUses.clear();
    }
    if (reportedUses.add(credentialId)) {
      var use = new AccessContract.CredentialUsed(credentialId, env.clock().instant());
      env.bus().publish(AccessContract.CREDENTIAL_USED, use);
    }
  }

  /// Like the next method, but names a credential that was refused because something is disabled.
  public Future<Void> onFailure(
      Attempt attempt,
      LoginFailure reason,
      Principal claimed,
      @Nullable RefusedCredential disabled) {
    return disabled == null
        ? onFailure(attempt, reason, claimed)
        : onFailure(
            attempt,
            LoginFailure.DISABLED,
            new Principal(disabled.user(), disabled.id(), List.of(), Map.of(), null));
  }

  /// Completes when the failure may be sent. Fails with RATE_LIMIT_EXCEEDED if the client is over
  /// its limit, and with nothing else.
  ///
  /// @param claimed the owner of the access key, or the anonymous principal if there is none
  public Future<Void> onFailure(Attempt attempt, LoginFailure reason, Principal claimed) {
    var login =
        new FailedLogin(
            env.node(),
            attempt.protocol(),
            attempt.client().network(),
            reason,
            claimed.user(),
            claimed.credentialId());
    return env.bus()
        .request(AccessContract.RECORD_FAILED_LOGIN, login)
        .transform(result ->
            result.failed()
                    && KintsugiException.from(result.cause()).is(FailureCode.RATE_LIMIT_EXCEEDED)
                ? delay(attempt).compose(_ -> Future.failedFuture(result.cause()))
                : Future.succeededFuture());
  }

  private Future<Void> delay(Attempt attempt) {
    if (delayedCount == MAX_DELAYED || attempt.bodyBytes() > MAX_DELAYED_BODY_BYTES) {
      return Future.succeededFuture();
    }
    delayedCount++;
    return env.timer(DELAY).andThen(_ -> delayedCount--);
  }
}
