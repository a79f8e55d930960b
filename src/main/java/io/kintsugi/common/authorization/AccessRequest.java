package io.kintsugi.common.authorization;

import io.kintsugi.contract.access.Principal;
import java.util.Locale;
import org.jspecify.annotations.Nullable;

/// One action that a caller wants to perform.
///
/// @param key null for an action on the bucket
/// @param evaluation shared by all actions of one request
public record AccessRequest(
    Principal principal,
    S3Action action,
    String bucket,
    @Nullable String key,
    ConditionValues conditionValues,
    PolicyEvaluation evaluation) {
  /// Creates the only action of a request.
  public AccessRequest(
      Principal principal,
      S3Action action,
      String bucket,
      @Nullable String key,
      ConditionValues conditionValues) {
    this(principal, action, bucket, key, conditionValues, new PolicyEvaluation());
  }

  AccessRequest withKey(@Nullable String otherKey) {
    return new AccessRequest(principal, action, bucket, otherKey, conditionValues, evaluation);
  }

  AccessRequest withBucket(String other) {
    return new AccessRequest(principal, action, other, key, conditionValues, evaluation);
  }

  AccessRequest withAction(S3Action other) {
    return new AccessRequest(principal, other, bucket, key, conditionValues, evaluation);
  }

  /// Returns the user name, or null for an anonymous caller.
  @Nullable String user() {
    return principal.isAnonymous() ? null : principal.user();
  }

  /// Returns the value of `aws:username`, or null for an anonymous caller.
  @Nullable String userVariable() {
    return principal.isAnonymous() ? null : principal.nameInPolicies();
  }

  /// Returns [#userVariable] for a comparison with folded keys.
  @Nullable String foldedUserVariable() {
    return principal.isAnonymous() ? null : principal.nameInPolicies().toLowerCase(Locale.ROOT);
  }

  /// Returns the resource as a policy names it, without the ARN prefix.
  String resource() {
    return key == null ? bucket : bucket + "/" + key;
  }
}
