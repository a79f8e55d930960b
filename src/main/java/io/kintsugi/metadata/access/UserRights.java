package io.kintsugi.metadata.access;

import io.kintsugi.common.authorization.BucketPolicyParser;
import io.kintsugi.contract.access.Permission;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.access.SiteReach;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// What a user's account and groups give to each of the user's credentials.
///
/// @param exists false if no user has the name; the rest then comes from the given groups alone
/// @param permissions those of the user and of the enabled groups
/// @param policies the documents that are attached to the user and to the enabled groups
/// @param denials the Deny statements of the groups whose Allow statements do not count, such as
///   disabled ones
/// @param spelling the access key that the user is named after, if there is one
record UserRights(
    boolean exists,
    boolean disabled,
    List<Permission> permissions,
    List<String> policies,
    List<String> policyNames,
    List<String> denials,
    @Nullable String spelling,
    @Nullable SiteReach reach) {
  static final UserRights ADMINISTRATOR =
      new UserRights(
          true, false, List.of(Permission.ADMIN), List.of(), List.of(), List.of(), null, null);

  UserRights withReach(SiteReach value) {
    return new UserRights(
        exists, disabled, permissions, policies, policyNames, denials, spelling, value);
  }

  /// Adds what other rights deny, and nothing that they allow.
  UserRights withDenialsOf(UserRights other) {
    var all = new ArrayList<>(denials);
    all.addAll(other.denials);
    other.policies.forEach(
        document -> BucketPolicyParser.keepDenyStatements(document).ifPresent(all::add));
    return new UserRights(
        exists, disabled, permissions, policies, policyNames, all, spelling, reach);
  }

  boolean maySignIn() {
    return exists && !disabled;
  }

  /// Attaches the policies, and removes the permissions that the user no longer has.
  Principal applyTo(Principal principal) {
    var held = principal.permissions();
    var kept =
        permissions.contains(Permission.ADMIN)
            ? held
            : permissions.stream()
                .filter(each -> held.contains(each) || held.contains(Permission.ADMIN))
                .toList();
    return principal
        .withPermissions(kept)
        .withReach(kept.contains(Permission.ADMIN) ? null : reach)
        .withSpelling(spelling)
        .withAttachedPolicies(
            Stream.concat(policies.stream(), denials.stream()).toList(),
            policyNames.toArray(String[]::new));
  }
}
