package io.kintsugi.authorization;

import io.kintsugi.contract.access.Principal;
import org.jspecify.annotations.Nullable;

/// One action that a caller wants to perform.
///
/// @param key null for an action on the bucket
public record AccessRequest(
    Principal principal,
    S3Action action,
    String bucket,
    @Nullable String key,
    ConditionValues conditionValues) {
  /// Returns the user name, or null for an anonymous caller.
  @Nullable String user() {
    return principal.isAnonymous() ? null : principal.user();
  }

  /// Returns the resource as a policy names it, without the ARN prefix.
  String resource() {
    return key == null ? bucket : bucket + "/" + key;
  }
}
