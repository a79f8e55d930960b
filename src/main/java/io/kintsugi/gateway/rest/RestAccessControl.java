package io.kintsugi.gateway.rest;

import static java.util.Objects.requireNonNull;
import static java.util.Objects.requireNonNullElse;

import io.kintsugi.common.authorization.AccessPolicy;
import io.kintsugi.common.authorization.ConditionValues;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.rest.RestAccessRule.Authenticated;
import io.kintsugi.gateway.rest.RestAccessRule.GrantRequired;
import io.kintsugi.gateway.rest.RestAccessRule.Open;
import io.kintsugi.gateway.rest.RestAccessRule.PermissionRequired;
import io.kintsugi.gateway.rest.openapi.ApiOperation;
import io.kintsugi.gateway.rest.openapi.OpenApiDocument;
import io.kintsugi.gateway.rest.support.BucketAccessLoader;
import io.kintsugi.gateway.rest.support.BucketSettingAccess;
import io.kintsugi.gateway.rest.support.RestRequest;
import io.kintsugi.gateway.rest.support.RestResponse;
import io.kintsugi.gateway.rest.support.RestRoute;
import io.kintsugi.gateway.rest.support.RetentionGuard;
import io.kintsugi.gateway.web.RequestClient;
import io.kintsugi.gateway.web.auth.AuditRecorder;
import io.kintsugi.gateway.web.auth.HttpConditionValues;
import io.kintsugi.gateway.web.auth.IdentityAuditActions;
import io.kintsugi.gateway.web.auth.RateLimitClass;
import io.kintsugi.gateway.web.auth.TokenAuthenticator;
import io.kintsugi.gateway.web.document.BucketDocumentLoader;
import io.vertx.core.AsyncResult;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import io.vertx.ext.web.RoutingContext;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Stream;

/// Authenticates and authorizes calls of API operations, over REST or gRPC, and audits the
/// administrative changes among them.
public final class RestAccessControl {
  /// An authenticated call.
  ///
  /// @param target what the audit log names as changed, such as the request path
  public record Caller(Principal principal, RequestClient client, String target) {}

  /// The response fields that identify a change in the audit log. None of them holds a secret.
  private static final List<String> AUDITED_FIELDS =
      List.of(
          "id",
          "name",
          "access_key",
          "user",
          "permissions",
          "grants",
          "disabled",
          "policies",
          "groups",
          "members",
          "dry_run",
          "to",
          "remove_newer",
          "undo_command",
          "outcomes",
          "soft_delete_change",
          "replication_change",
          "deleted_id",
          "before",
          "purged_versions",
          "scan_id",
          "heal_request_id");

  /// These can be as frequent as writes, so they are recorded afterwards and never refused.
  static final List<String> OBJECT_LOCK_OPERATIONS =
      List.of("putObjectRetention", "deleteObjectRetention", "putObjectLegalHold");

  private final RuntimeEnvironment env;
  private final TokenAuthenticator authenticator;
  private final AuditRecorder audit;
  private final RestBucketPolicyCheck bucketPolicies;
  private final BucketDocumentLoader documents;
  private final Map<String, RestAccessRule> rules = new HashMap<>();

  public RestAccessControl(
      RuntimeEnvironment env,
      TokenAuthenticator authenticator,
      AuditRecorder audit,
      Iterable<ApiOperation> operations) {
    this.authenticator = authenticator;
    this.audit = audit;
    this.env = env;
    documents = new BucketDocumentLoader(env);
    bucketPolicies =
        new RestBucketPolicyCheck(new BucketAccessLoader(env, authenticator.proxies()));
    operations.forEach(operation -> rules.put(operation.id(), RestAccessRule.of(operation)));
  }

  /// Succeeds if the caller may perform the operation, and stores the principal in the context. An
  /// open operation treats a caller whose token is not accepted as anonymous.
  Future<Void> check(RoutingContext context, ApiOperation operation) {
    Supplier<ConditionValues> conditions =
        () -> new HttpConditionValues(context.request(), clientOf(context), env.clock().instant());
    context.put(RestRequest.CONDITIONS_KEY, conditions);
    var authenticated =
        authenticator
            .authenticate(context.request())
            .map(principal -> {
              context.put(RestRequest.PRINCIPAL_KEY, principal);
              RestRequest.traceOf(context).identify(principal);
              return principal;
            });
    return switch (rule(operation)) {
      case Open _ -> authenticated.transform(_ -> Future.succeededFuture());
      case Authenticated _ ->
          authenticated
              .compose(principal -> authenticator.countRequest(principal, RateLimitClass.ADMIN))
              .mapEmpty();
      case GrantRequired grant ->
          authenticated.compose(
              principal -> bucketPolicies.load(context, operation, principal, grant));
      case PermissionRequired(_, _, _, var action) when action != null ->
          authenticated.compose(principal -> {
            var bucket = requireNonNull(context.pathParam("name"));
            return authorize(
                callerOf(context),
                operation,
                _ ->
                    BucketSettingAccess.authorize(
                        documents, principal, conditions.get(), bucket, action));
          });
      case PermissionRequired _ ->
          authenticated.compose(_ -> authorize(callerOf(context), operation));
    };
  }

  /// Fails with FORBIDDEN if a policy denies a validated request, or if nothing allows it.
  Future<Void> authorizeData(ApiOperation operation, RestRequest request) {
    return rule(operation) instanceof GrantRequired
        ? Future.succeededFuture().compose(_ -> RestBucketPolicyCheck.authorize(operation, request))
        : Future.succeededFuture();
  }

  /// Returns the failure of a handler as its caller may see it.
  Throwable conceal(ApiOperation operation, RestRequest request, Throwable cause) {
    return rule(operation) instanceof GrantRequired
        ? RestBucketPolicyCheck.concealMissingKey(request, cause)
        : cause;
  }

  RequestClient clientOf(RoutingContext context) {
    return authenticator.proxies().clientOf(context.request());
  }

  private Caller callerOf(RoutingContext context) {
    return new Caller(
        requireNonNull(context.<Principal>get(RestRequest.PRINCIPAL_KEY)),
        clientOf(context),
        context.normalizedPath());
  }

  /// Counts a call against the rate limit and checks the permission that the operation requires.
  public Future<Void> authorize(Caller caller, ApiOperation operation) {
    return authorize(caller, operation, Future::failedFuture);
  }

  /// @param withoutPermission decides on a caller who lacks the permission
  private Future<Void> authorize(
      Caller caller, ApiOperation operation, Function<Throwable, Future<Void>> withoutPermission) {
    var rule = (PermissionRequired) rule(operation);
    return authenticator
        .authorize(
            principalFor(operation, caller.principal()), rule.permission(), rule.limitClass())
        .recover(cause ->
            KintsugiException.from(cause).is(FailureCode.FORBIDDEN)
                ? withoutPermission.apply(cause)
                : Future.failedFuture(cause))
        .recover(cause ->
            rule.audited() && KintsugiException.from(cause).is(FailureCode.FORBIDDEN)
                ? recordEnded(caller, operation, Future.failedFuture(cause))
                    .compose(_ -> Future.failedFuture(cause))
                : Future.failedFuture(cause));
  }

  private Future<?> recordEnded(Caller caller, ApiOperation operation, AsyncResult<?> result) {
    var outcome = audit.outcomeOf(result);
    return audit.recordEvent(
        caller.principal(), caller.client(), operation.id(), caller.target(), outcome);
  }

  /// Lets the credentials of a fenced node start a rebuild and follow it to its end. The handler
  /// refuses the options that discard data.
  private static Principal principalFor(ApiOperation operation, Principal principal) {
    return switch (operation.id()) {
      case "getCatalog" ->
          principal.credentialId().equals(Principal.TEMPORARY_TOKEN_ID)
              ? Principal.administrator(Principal.TEMPORARY_TOKEN_ID)
              : principal.withUnconfirmed(false);
      case "rebuildCatalog" -> principal.withUnconfirmed(false);
      default -> principal;
    };
  }

  /// Checks the permission again during a long call, without counting against the rate limit.
  public void requirePermission(Principal principal, ApiOperation operation) {
    AccessPolicy.require(principal, ((PermissionRequired) rule(operation)).permission());
  }

  /// Runs the handler of an authorized request, unless [RetentionGuard] refuses it.
  public Future<RestResponse> invoke(ApiOperation operation, RestRoute route, RestRequest request) {
    return isAudited(operation)
        ? new RetentionGuard(env.bus())
            .check(operation.id(), request)
            .compose(_ -> route.handler().apply(request))
        : route.handler().apply(request);
  }

  boolean isAudited(ApiOperation operation) {
    return switch (rule(operation)) {
      case PermissionRequired rule -> rule.audited();
      case Authenticated rule -> rule.audited();
      default -> false;
    };
  }

  Future<RestResponse> runAudited(
      RoutingContext context,
      ApiOperation operation,
      RestRequest request,
      Supplier<Future<RestResponse>> handler) {
    var query = context.queryParams();
    boolean bypass = request.query(fields -> fields.isSet("bypass_governance"));
    if (OBJECT_LOCK_OPERATIONS.contains(operation.id())
        || (bypass && operation.id().matches("deleteObjects?"))) {
      var caller = callerOf(context);
      var path = "/" + context.pathParam("name") + "/" + requireNonNullElse(query.get("key"), "");
      var target = AuditRecorder.objectTarget(path, query.get("version_id"), bypass);
      var object = new Caller(caller.principal(), caller.client(), target);
      return handler.get().andThen(result -> recordEnded(object, operation, result));
    }
    if (!isAudited(operation)) {
      return handler.get();
    }
    var caller = callerOf(context);
    var risks = String.join(",", query.getAll(OpenApiDocument.ACCEPT_RISK));
    // No setting of a bucket or a storage class is a secret.
    var target =
        caller.target()
            + (risks.isEmpty() ? "" : " accept_risk=" + risks)
            + (operation.id().matches("putBucket|(create|change)StorageClass")
                ? request.describeBody()
                : "");
    return record(
        new Caller(caller.principal(), caller.client(), target),
        actionsOf(operation, request),
        handler);
  }

  private static List<String> actionsOf(ApiOperation operation, RestRequest request) {
    if (!operation.id().matches("change(User|Group|S3Key)")) {
      return List.of(operation.id());
    }
    return request.body(body ->
        IdentityAuditActions.of(
            operation.id(),
            body.flag("disabled"),
            body.has("permissions")
                || Stream.of("policies", "groups", "members")
                    .flatMap(name -> Stream.of("add_" + name, "remove_" + name))
                    .anyMatch(field -> !body.textsOrEmpty(field).isEmpty())));
  }

  /// Runs a handler, with an audit entry if the operation is an administrative change.
  public Future<RestResponse> runAudited(
      Caller caller, ApiOperation operation, Supplier<Future<RestResponse>> handler) {
    return isAudited(operation) ? record(caller, List.of(operation.id()), handler) : handler.get();
  }

  private Future<RestResponse> record(
      Caller caller, List<String> actions, Supplier<Future<RestResponse>> handler) {
    var target = new StringBuilder(caller.target());
    return audit.recordEach(
        caller.principal(),
        caller.client(),
        actions,
        target::toString,
        () ->
            handler
                .get()
                .map(response -> {
                  if (response instanceof RestResponse.Data reply) {
                    appendAuditedFields(target, reply.data());
                  }
                  return response;
                }));
  }

  private static void appendAuditedFields(StringBuilder target, JsonObject data) {
    for (var field : AUDITED_FIELDS) {
      var value = data.getValue(field);
      if (value != null) {
        target.append(' ').append(field).append('=').append(value);
      }
    }
  }

  private RestAccessRule rule(ApiOperation operation) {
    return requireNonNull(rules.get(operation.id()));
  }
}
