package io.kintsugi.gateway.rest;

import io.kintsugi.common.authorization.S3Action;
import io.kintsugi.contract.access.GrantLevel;
import io.kintsugi.contract.access.Permission;
import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.gateway.rest.openapi.ApiOperation;
import io.kintsugi.gateway.web.auth.RateLimitClass;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// What an operation requires of its caller, as declared by `x-permission` and `x-rate-limit`.
sealed interface RestAccessRule {
  /// Any caller, without a rate limit.
  record Open() implements RestAccessRule {}

  /// Any valid token or session. The handler shows only what concerns its caller.
  ///
  /// @param audited whether the operation changes the caller's keys
  record Authenticated(boolean audited) implements RestAccessRule {}

  /// A token with a permission.
  ///
  /// @param audited whether the operation is an administrative change
  /// @param bucketAction if set, it suffices to be allowed this in the bucket `name`
  record PermissionRequired(
      Permission permission,
      RateLimitClass limitClass,
      boolean audited,
      @Nullable S3Action bucketAction)
      implements RestAccessRule {}

  /// A token with a grant, without a rate limit.
  ///
  /// @param blockStore true for the block store, false for the tree in the `name` path parameter
  record GrantRequired(GrantLevel level, boolean blockStore) implements RestAccessRule {}

  /// Throws if the declaration is invalid, which prevents the server from starting.
  static RestAccessRule of(ApiOperation operation) {
    var declared = operation.permission();
    if (operation.isPublic()) {
      return new Open();
    }
    if (declared.equals("authenticated")) {
      return new Authenticated(
          !operation.method().equals("GET") && operation.path().contains("/keys"));
    }
    if (declared.startsWith("data:")) {
      boolean blockStore = operation.path().startsWith("/api/v1/blocks");
      if (!blockStore && !operation.path().contains("{name}")) {
        throw new IllegalStateException(
            "Operation " + operation.id() + " requires a grant but names no bucket");
      }
      return new GrantRequired(
          LabeledEnum.parse(GrantLevel.class, declared.substring("data:".length())), blockStore);
    }
    var permission = LabeledEnum.parse(Permission.class, declared);
    boolean administrative =
        permission == Permission.ADMIN || permission == Permission.MONITORING_WRITE;
    return new PermissionRequired(
        permission,
        LabeledEnum.parse(RateLimitClass.class, operation.rateLimit()),
        administrative && !operation.method().equals("GET"),
        bucketActionOf(operation));
  }

  private static @Nullable S3Action bucketActionOf(ApiOperation operation) {
    var name = operation.bucketAction();
    if (name == null) {
      return null;
    }
    return Stream.of(S3Action.values())
        .filter(action -> action.policyName().equals(name) && operation.path().contains("{name}"))
        .findFirst()
        .orElseThrow(() ->
            new IllegalStateException(
                "Operation " + operation.id() + " has an invalid x-bucket-action"));
  }
}
