package io.kintsugi.gateway.s3.http;

import io.kintsugi.contract.access.AccessSyntax;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.s3.protocol.S3ErrorCode;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.kintsugi.gateway.s3.protocol.S3Operation;
import io.kintsugi.gateway.web.auth.AuditRecorder;
import io.vertx.core.AsyncResult;
import io.vertx.core.Future;
import java.util.function.Supplier;

/// Records the S3 operations that change configuration or access in the audit log.
///
/// Every write to a bucket's own path is such a change, so a new operation is covered. Grants,
/// locks and bypasses on objects can be as frequent as uploads, so they neither wait nor are
/// refused.
public final class S3ChangeAuditor {
  private final AuditRecorder audit;

  public S3ChangeAuditor(RuntimeEnvironment env) {
    audit = new AuditRecorder(env, "s3", S3ChangeAuditor::toOutcome);
  }

  /// Runs the handler of an authorized operation.
  public Future<Void> run(
      S3RequestContext context, S3Operation operation, Supplier<Future<Void>> handler) {
    // Some clients create their bucket before every upload.
    if (!isChange(context, operation)
        || (operation instanceof S3Operation.CreateBucket && context.documents().exists())) {
      return handler.get();
    }
    if (operation.key() != null || operation instanceof S3Operation.DeleteObjects) {
      return Future.succeededFuture()
          .compose(_ -> handler.get())
          .andThen(result -> recordEnded(context, operation, result));
    }
    return audit.record(
        context.authenticated().accountable(),
        context.exchange().client(),
        actionOf(operation),
        () -> targetOf(context, operation),
        () -> context.exchange().requireStillAuthorized().compose(_ -> handler.get()));
  }

  /// Records an operation afterwards, if it is a change. Ignores the failures of anonymous clients.
  public void recordEnded(S3RequestContext context, S3Operation operation, AsyncResult<?> result) {
    if (isChange(context, operation) && (result.succeeded() || !context.caller().isEmpty())) {
      audit.recordEvent(
          context.authenticated().accountable(),
          context.exchange().client(),
          actionOf(operation),
          targetOf(context, operation),
          audit.outcomeOf(result));
    }
  }

  private static boolean isChange(S3RequestContext context, S3Operation operation) {
    var method = context.head().method();
    return (operation.key() == null && (method.equals("PUT") || method.equals("DELETE")))
        || (context.asksForBypass() && actionOf(operation).matches("deleteObjects?"))
        || !context.exchange().change.isEmpty()
        || operation instanceof S3Operation.PutObjectAcl
        || operation instanceof S3Operation.PutObjectRetention
        || operation instanceof S3Operation.PutObjectLegalHold;
  }

  private static String actionOf(S3Operation operation) {
    var name = operation.getClass().getSimpleName();
    return Character.toLowerCase(name.charAt(0)) + name.substring(1);
  }

  private static String targetOf(S3RequestContext context, S3Operation operation) {
    var path = "/" + operation.bucket() + (operation.key() == null ? "" : "/" + operation.key());
    var id = context.authenticated().principal().credentialId();
    return AuditRecorder.objectTarget(path, operation.versionId(), context.asksForBypass())
        + (AccessSyntax.isTemporaryAccessKey(id) ? " temporary_key=" + id : "")
        + context.exchange().change;
  }

  private static String toOutcome(Throwable cause) {
    var code = S3GatewayException.from(cause).code();
    return code == S3ErrorCode.ACCESS_DENIED ? FailureCode.FORBIDDEN.name() : code.name();
  }
}
