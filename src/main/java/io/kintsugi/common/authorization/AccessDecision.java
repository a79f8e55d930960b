package io.kintsugi.common.authorization;

/// The result of an authorization, with its reason.
public enum AccessDecision {
  ALLOWED_BY_GRANT,
  ALLOWED_BY_POLICY,
  ALLOWED_BY_ACL,
  /// A Deny statement of the bucket policy applies.
  DENIED_BY_POLICY,
  /// A Deny statement of a policy of the user, a group or the credential applies.
  DENIED_BY_ACCESS_POLICY,
  /// The policy that narrows the credential does not allow the request.
  DENIED_BY_NARROWING,
  /// Nothing allows the request.
  DENIED_BY_DEFAULT,
  /// The object's ACL or tags are needed. A caller that cannot supply them must deny the request.
  DEPENDS_ON_OBJECT;

  public boolean isAllowed() {
    return this == ALLOWED_BY_GRANT || this == ALLOWED_BY_POLICY || this == ALLOWED_BY_ACL;
  }
}
