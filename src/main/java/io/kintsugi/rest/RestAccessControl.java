package io.kintsugi.rest;

import static java.util.Objects.requireNonNull;

import io.kintsugi.contract.access.Principal;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.rest.RestAccessRule.GrantRequired;
import io.kintsugi.rest.RestAccessRule.Open;
import io.kintsugi.rest.RestAccessRule.PermissionRequired;
import io.kintsugi.rest.openapi.ApiOperation;
import io.kintsugi.rest.support.RestRequest;
import io.kintsugi.rest.support.RestResponse;
import io.kintsugi.web.auth.AccessPolicy;
import io.kintsugi.web.auth.AuditRecorder;
import io.kintsugi.web.auth.TokenAuthenticator;
import io.vertx.core.Future;
import io.vertx.core.json.JsonObject;
import io.vertx.ext.web.RoutingContext;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Supplier;

/// Authenticates and authorizes REST requests, and audits the administrative changes among them.
final class RestAccessControl {
  /// The response fields that identify a change in the audit log. None of them holds a secret.
  private static final List<String> AUDITED_FIELDS =
      List.of(
          "id",
          "name",
          "access_key",
          "user",
          "permissions",
          "grants",
          "scan_id",
          "heal_request_id");

  private final TokenAuthenticator authenticator;
  private final AuditRecorder audit;
  private final Map<String, RestAccessRule> rules = new HashMap<>();

  RestAccessControl(
      TokenAuthenticator authenticator, AuditRecorder audit, Iterable<ApiOperation> operations) {
    this.authenticator = authenticator;
    this.audit = audit;
    operations.forEach(operation -> rules.put(operation.id(), RestAccessRule.of(operation)));
  }

  /// Succeeds if the caller may perform the operation, and stores the principal in the context. An
  /// open operation treats a caller whose token is not accepted as anonymous.
  Future<Void> check(RoutingContext context, ApiOperation operation) {
    var authenticated =
        authenticator
            .authenticate(context.request())
            .map(principal -> {
              context.put(RestRequest.PRINCIPAL_KEY, principal);
              return principal;
            });
    return switch (rule(operation)) {
      case Open _ -> authenticated.transform(_ -> Future.succeededFuture());
      case GrantRequired(var level, var blockStore) ->
          authenticated.compose(principal -> {
            var name = blockStore ? Principal.BLOCK_STORE : context.pathParam("name");
            AccessPolicy.require(principal, level, requireNonNull(name));
            return Future.succeededFuture();
          });
      case PermissionRequired rule ->
          authenticated.compose(principal -> authorize(context, operation, principal, rule));
    };
  }

  private Future<Void> authorize(
      RoutingContext context,
      ApiOperation operation,
      Principal principal,
      PermissionRequired rule) {
    try {
      authenticator.authorize(principal, rule.permission(), rule.limitClass());
      return Future.succeededFuture();
    } catch (KintsugiException failure) {
      // Calls beyond the rate limit are not recorded, so that a token cannot flood the log.
      return failure.is(FailureCode.FORBIDDEN)
          ? runAudited(context, operation, () -> Future.failedFuture(failure)).mapEmpty()
          : Future.failedFuture(failure);
    }
  }

  boolean isAudited(ApiOperation operation) {
    return rule(operation) instanceof PermissionRequired rule && rule.audited();
  }

  /// Runs a handler, with an audit entry if the operation is an administrative change.
  Future<RestResponse> runAudited(
      RoutingContext context, ApiOperation operation, Supplier<Future<RestResponse>> handler) {
    if (!isAudited(operation)) {
      return handler.get();
    }
    var target = new StringBuilder(context.normalizedPath());
    return audit.record(
        requireNonNull(context.<Principal>get(RestRequest.PRINCIPAL_KEY)),
        context.request().remoteAddress(),
        operation.id(),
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
