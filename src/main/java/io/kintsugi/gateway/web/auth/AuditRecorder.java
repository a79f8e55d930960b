package io.kintsugi.gateway.web.auth;

import io.kintsugi.common.authorization.AccessPolicy;
import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.contract.access.AccessContract.AuditEntry;
import io.kintsugi.contract.access.Permission;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.UntrustedText;
import io.kintsugi.gateway.web.RequestClient;
import io.vertx.core.Future;
import java.time.Instant;
import java.util.UUID;
import java.util.function.Supplier;
import java.util.regex.Pattern;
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
  private static final Pattern CONTROL_CHARACTER = Pattern.compile("\\p{Cc}");
  private static final int MAX_TARGET_LENGTH = 1_200;

  private final RuntimeEnvironment env;
  private final String protocol;

  /// Creates the recorder of one gateway.
  ///
  /// @param protocol `rest`, `grpc` or `s3`
  public AuditRecorder(RuntimeEnvironment env, String protocol) {
    this.env = env;
    this.protocol = protocol;
  }

  /// Records a call that has changed nothing in the store. Never fails.
  ///
  /// @param outcome [#OK] or the name of a failure code
  public Future<?> recordEvent(
      Principal principal, RequestClient client, String action, String target, String outcome) {
    var entry = toEntry(newCall(principal, client, action), target, outcome);
    return admit(entry)
        .compose(_ -> store(entry).onFailure(cause -> logUnstored(entry, cause)))
        .otherwiseEmpty();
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
    return count(principal, client, action, target.get())
        .compose(_ -> run(newCall(principal, client, action), target, change));
  }

  /// Counts a call towards the limit on changes, without recording it. Fails like [#record].
  public Future<?> count(Principal principal, RequestClient client, String action, String target) {
    var call = newCall(principal, client, action);
    return AccessPolicy.allows(principal.withUnconfirmed(false), Permission.ADMIN)
        ? Future.succeededFuture()
        : admit(toEntry(call, target, FailureCode.RATE_LIMIT_EXCEEDED.name()));
  }

  private Call newCall(Principal principal, RequestClient client, String action) {
    return new Call(
        UUID.randomUUID().toString(),
        env.clock().instant(),
        principal,
        client.addressText(),
        action);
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

  private <T> Future<T> run(Call call, Supplier<String> target, Supplier<Future<T>> change) {
    return store(toEntry(call, target.get(), null))
        .transform(started ->
            Future.succeededFuture()
                .compose(_ -> change.get())
                .transform(result -> {
                  var outcome =
                      result.succeeded()
                          ? OK
                          : KintsugiException.from(result.cause()).code().name();
                  var entry = toEntry(call, target.get(), outcome);
                  var stored = store(entry).onFailure(cause -> logUnstored(entry, cause));
                  // Do not make the caller wait twice for a database that is down.
                  return (started.succeeded() ? stored : Future.succeededFuture())
                      .transform(_ ->
                          result.succeeded()
                              ? Future.succeededFuture(result.result())
                              : Future.<T>failedFuture(result.cause()));
                }));
  }

  private record Call(String id, Instant time, Principal principal, String client, String action) {}

  private AuditEntry toEntry(Call call, String target, @Nullable String outcome) {
    return new AuditEntry(
        call.id(),
        call.time(),
        env.node(),
        call.principal().user(),
        call.principal().credentialId(),
        protocol,
        call.client(),
        call.action(),
        sanitize(target),
        outcome);
  }

  private static String sanitize(String target) {
    var text = CONTROL_CHARACTER.matcher(TokenRedactor.redact(target)).replaceAll("?");
    return UntrustedText.truncate(text, MAX_TARGET_LENGTH);
  }

  private Future<?> store(AuditEntry entry) {
    return env.bus().request(AccessContract.RECORD_AUDIT_ENTRY, entry);
  }

  private static void logUnstored(AuditEntry entry, Throwable cause) {
    LOG.warn(
        "Audit entry was not stored user={} credential={} client={} action={} target=\"{}\""
            + " outcome={} cause=\"{}\"",
        entry.user(),
        entry.credentialId(),
        entry.client(),
        entry.action(),
        entry.target(),
        entry.outcome(),
        KintsugiException.from(cause).text());
  }
}
