package io.kintsugi.gateway.web.auth;

import io.kintsugi.common.authorization.AccessPolicy;
import io.kintsugi.common.sigv4.SigV4;
import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.contract.access.AccessContract.AuditEntry;
import io.kintsugi.contract.access.GrantLevel;
import io.kintsugi.contract.access.Permission;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.UntrustedText;
import io.kintsugi.core.diagnostics.LogThrottle;
import io.kintsugi.gateway.web.RequestClient;
import io.vertx.core.AsyncResult;
import io.vertx.core.Future;
import java.util.List;
import java.util.UUID;
import java.util.function.Function;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Records changes, denied calls, sign-ins and what is issued in the audit log.
///
/// An entry is stored before the change and completed after it, so a crash cannot hide a change. If
/// the database is down, the change still runs and the entry goes to the server log instead: an
/// operator must be able to act during an outage.
///
/// Only the changes of administrators can add entries without a limit. Beyond it, a change is
/// refused, so that none goes unrecorded, and an event is only counted.
public final class AuditRecorder {
  public static final String OK = "OK";

  private static final Logger LOG = LoggerFactory.getLogger(AuditRecorder.class);
  private static final int MAX_TARGET_LENGTH = 1_200;
  private static final int MAX_PATH_LENGTH = 900;

  /// Until a call has succeeded, an id that was not generated may be a secret pasted by mistake.
  private static final String UNCONFIRMED_ID =
      "^(/api/v1/(session/)?(keys|tokens)/)(?!KS[A-Z0-9]{18}\\b|token-[a-z0-9]{12}\\b).+";

  private final RuntimeEnvironment env;
  private final String protocol;
  private final Function<Throwable, String> toOutcome;
  private final LogThrottle unstoredLog;

  /// Keeps one tenant's entries from occupying the connections that verify all credentials.
  private final KeyedSerialExecutor writes = new KeyedSerialExecutor();

  /// Creates the recorder of one gateway.
  ///
  /// @param protocol `rest`, `grpc` or `s3`
  public AuditRecorder(RuntimeEnvironment env, String protocol) {
    this(env, protocol, cause -> KintsugiException.from(cause).code().name());
  }

  /// For a protocol that has its own error codes.
  public AuditRecorder(
      RuntimeEnvironment env, String protocol, Function<Throwable, String> toOutcome) {
    this.toOutcome = toOutcome;
    this.env = env;
    this.protocol = protocol;
    unstoredLog = new LogThrottle(LOG, env::nanos);
  }

  /// Records a call that has ended, and that no limit may refuse. Never fails.
  ///
  /// @param outcome [#OK] or the name of a failure code
  public Future<?> recordEvent(
      Principal principal, RequestClient client, String action, String target, String outcome) {
    var entry = withResult(newEntry(principal, client, action), target, outcome);
    return admit(entry).compose(_ -> store(principal, entry)).otherwiseEmpty();
  }

  /// Runs a change and returns its result once the outcome has been recorded. Fails with
  /// RATE_LIMIT_EXCEEDED, without running it, if the caller has reached the limit.
  ///
  /// @param action the name of the operation
  /// @param target names what is changed, without secrets. It is evaluated before and after the
  ///   change, so it can include the id of a new resource.
  public <T> Future<T> record(
      Principal principal,
      RequestClient client,
      String action,
      Supplier<String> target,
      Supplier<Future<T>> change) {
    var call = newEntry(principal, client, action);
    return admitChange(principal, call, target.get())
        .compose(_ -> run(principal, call, target, change));
  }

  /// Like [#record], with an entry for each of the things that one call does.
  public <T> Future<T> recordEach(
      Principal principal,
      RequestClient client,
      List<String> actions,
      Supplier<String> target,
      Supplier<Future<T>> change) {
    var rest = actions.subList(1, actions.size());
    return record(
        principal,
        client,
        actions.getFirst(),
        target,
        rest.isEmpty() ? change : () -> recordEach(principal, client, rest, target, change));
  }

  /// Counts a call towards the limit on changes, without recording it. Fails like [#record].
  public Future<?> count(Principal principal, RequestClient client, String action, String target) {
    return admitChange(principal, newEntry(principal, client, action), target);
  }

  /// Encodes and shortens an object's name, so that it can neither forge nor displace a field.
  public static String objectTarget(String path, @Nullable String versionId, boolean bypass) {
    return UntrustedText.truncate(SigV4.uriEncode(path, true), MAX_PATH_LENGTH)
        + (bypass ? " bypass_governance=true" : "")
        + (versionId == null ? "" : " version_id=" + SigV4.uriEncode(versionId, true));
  }

  public String outcomeOf(AsyncResult<?> result) {
    return result.succeeded() ? OK : toOutcome.apply(result.cause());
  }

  private Future<?> admitChange(Principal principal, AuditEntry call, String target) {
    var refusal = isAdministrator(principal) ? null : FailureCode.RATE_LIMIT_EXCEEDED.name();
    return admit(withResult(call, target, refusal));
  }

  /// A stored S3 key has no permissions, so the administrator's is recognized by its grant.
  private static boolean isAdministrator(Principal principal) {
    return AccessPolicy.allows(principal.withUnconfirmed(false), Permission.ADMIN)
        || (principal.user().equals(Principal.ADMIN_USER)
            && !principal.hasPolicies()
            && principal.grants().get(Principal.ALL_BUCKETS) == GrantLevel.OWNER);
  }

  /// Fails only beyond the limit, so that no other failure loses an entry.
  private Future<?> admit(AuditEntry entry) {
    return env.bus()
        .request(AccessContract.ADMIT_AUDIT_ENTRY, entry)
        .recover(cause ->
            KintsugiException.from(cause).is(FailureCode.RATE_LIMIT_EXCEEDED)
                ? Future.failedFuture(cause)
                : Future.succeededFuture());
  }

  private <T> Future<T> run(
      Principal principal, AuditEntry call, Supplier<String> target, Supplier<Future<T>> change) {
    return store(principal, withResult(call, target.get(), null))
        .transform(started -> {
          var result = Future.succeededFuture().compose(_ -> change.get());
          return result.transform(_ -> {
            var entry = withResult(call, target.get(), outcomeOf(result));
            var stored = store(principal, entry);
            // Do not make the caller wait twice for a database that is down.
            return started.succeeded() ? stored.transform(_ -> result) : result;
          });
        });
  }

  private AuditEntry newEntry(Principal principal, RequestClient client, String action) {
    return new AuditEntry(
        UUID.randomUUID().toString(),
        env.clock().instant(),
        env.node(),
        principal.user(),
        principal.credentialId(),
        protocol,
        client.addressText(),
        action,
        "",
        null);
  }

  private static AuditEntry withResult(AuditEntry call, String target, @Nullable String outcome) {
    var text = UntrustedText.printable(TokenRedactor.redact(target));
    var safe = OK.equals(outcome) ? text : text.replaceFirst(UNCONFIRMED_ID, "$1***");
    return call.withResult(UntrustedText.truncate(safe, MAX_TARGET_LENGTH), outcome);
  }

  private Future<?> store(Principal principal, AuditEntry entry) {
    return writes
        .submit(
            isAdministrator(principal) ? entry.id() + entry.outcome() : entry.user(),
            () -> env.bus().request(AccessContract.RECORD_AUDIT_ENTRY, entry))
        .onFailure(cause -> logUnstored(entry, cause));
  }

  private void logUnstored(AuditEntry entry, Throwable cause) {
    if (entry.outcome() == null || !unstoredLog.tryAcquire()) {
      return;
    }
    LOG.warn(
        "Audit entry was not stored user={} credential={} client={} action={} target=\"{}\""
            + " outcome={} cause=\"{}\"",
        entry.user(),
        entry.credentialId(),
        entry.client(),
        entry.action(),
        entry.target().replace('"', '\''),
        entry.outcome(),
        KintsugiException.from(cause).text());
  }
}
