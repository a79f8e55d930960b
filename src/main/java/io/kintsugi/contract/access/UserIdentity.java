package io.kintsugi.contract.access;

import java.util.List;

/// What is attached to a user.
///
/// @param disabled whether all credentials of the user are refused
public record UserIdentity(boolean disabled, List<String> groups, List<String> policies) {
  public static final UserIdentity NONE = new UserIdentity(false, List.of(), List.of());

  public UserIdentity {
    groups = List.copyOf(groups);
    policies = List.copyOf(policies);
  }
}
