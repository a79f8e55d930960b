package io.kintsugi.common.authorization;

import io.kintsugi.contract.access.GrantLevel;
import io.kintsugi.contract.access.Permission;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.catalog.CatalogContract.ListBuckets;
import io.kintsugi.contract.model.bucket.BucketQuota;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import java.util.HashSet;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Makes every authorization decision, for all protocols. Whatever is not allowed here is denied.
@Pure
public final class AccessPolicy {
  private AccessPolicy() {}

  /// A credential that may have been revoked can only read the status. One that a policy narrows
  /// has no permission, because a policy can allow only access to data.
  public static boolean allows(Principal principal, Permission permission) {
    if (!principal.policiesOrNone().narrowing().isEmpty()) {
      return false;
    }
    if (principal.unconfirmed() && permission != Permission.MONITORING_READ) {
      return false;
    }
    return principal.permissions().contains(permission)
        || principal.permissions().contains(Permission.ADMIN);
  }

  /// Decides by name, so the result does not reveal whether the bucket exists. Policies are left to
  /// [BucketAccessRules], which must also be asked.
  public static boolean allows(Principal principal, GrantLevel level, String bucket) {
    if (principal.unconfirmed() || !principal.reaches(bucket, false)) {
      return false;
    }
    return principal.permissions().contains(Permission.ADMIN)
        || isGranted(principal, level, bucket)
        || (!bucket.startsWith(".") && isGrantedByPrefix(principal, level, bucket));
  }

  /// Selects at least the buckets that the caller's grants and access policies can give access to.
  public static ListBuckets candidateBuckets(Principal principal) {
    if (principal.permissions().contains(Permission.ADMIN)) {
      return new ListBuckets();
    }
    var names = new HashSet<>(principal.grants().keySet());
    CallerRules.of(principal).attached().stream()
        .flatMap(policy -> policy.allowStatements().stream())
        .forEach(statement -> names.addAll(statement.bucketNames(principal.nameInPolicies())));
    return new ListBuckets(ListBuckets.Selection.ALL, List.copyOf(names), null);
  }

  /// A name that ends in `*` covers every bucket that starts with the text before it. Internal
  /// buckets, whose names start with a dot, must be granted by name.
  private static boolean isGrantedByPrefix(Principal principal, GrantLevel level, String bucket) {
    for (var grant : principal.grants().entrySet()) {
      if (coversByPrefix(grant.getKey(), bucket) && grant.getValue().includes(level)) {
        return true;
      }
    }
    return false;
  }

  private static boolean coversByPrefix(String name, String bucket) {
    return name.endsWith("*") && bucket.regionMatches(0, name, 0, name.length() - 1);
  }

  /// Returns whether the credential has lost a grant for the bucket that was below this level.
  static boolean exceedsFormerGrant(Principal principal, GrantLevel level, String bucket) {
    var former = principal.formerGrants();
    return former != null
        && former.entrySet().stream()
            .filter(
                grant -> grant.getKey().equals(bucket) || coversByPrefix(grant.getKey(), bucket))
            .anyMatch(grant -> !grant.getValue().includes(level));
  }

  private static boolean isGranted(Principal principal, GrantLevel level, String name) {
    var granted = principal.grants().get(name);
    return granted != null && granted.includes(level);
  }

  /// Throws FORBIDDEN unless the principal has the permission.
  public static void require(Principal principal, Permission permission) {
    if (!allows(principal, permission)) {
      requireConfirmed(principal);
      throw KintsugiException.of(
          FailureCode.FORBIDDEN,
          "This call requires the permission " + permission.label(),
          "required_permission",
          permission.label());
    }
  }

  /// Throws FORBIDDEN unless the principal has at least this level in the bucket.
  public static void require(Principal principal, GrantLevel level, String bucket) {
    if (!allows(principal, level, bucket)) {
      requireConfirmed(principal);
      throw denied(level, bucket);
    }
  }

  /// Throws FORBIDDEN if a bucket that someone other than an administrator deletes has a quota. Its
  /// owner could otherwise remove the quota by creating the bucket again.
  public static void requireNoQuotaToDrop(String bucket, BucketQuota quota) {
    if (quota.hasLimit()) {
      throw KintsugiException.forbidden(
          "Cannot delete bucket "
              + bucket
              + ": it has a quota. Ask an administrator to delete it or to remove the quota.");
    }
  }

  /// Returns the user whose quota applies to a bucket that the caller creates, or null for an
  /// administrator. S3 keys have no permissions, so those of the built-in user are recognized by
  /// its name.
  public static @Nullable String quotaOwner(Principal creator) {
    return creator.user().equals(Principal.ADMIN_USER) || allows(creator, Permission.ADMIN)
        ? null
        : creator.user();
  }

  /// Returns the user whom a notification target must list, or null if the caller may use every
  /// target. That includes an unrestricted key of the built-in user, such as the initial one.
  public static @Nullable String findTargetUser(Principal principal) {
    return isAdministratorOrRootKey(principal) ? null : principal.user();
  }

  /// S3 keys have no permissions, so an unrestricted key of the built-in user counts as well.
  public static boolean isAdministratorOrRootKey(Principal principal) {
    boolean isRootKey =
        principal.user().equals(Principal.ADMIN_USER)
            && !principal.hasPolicies()
            && principal.grants().get(Principal.ALL_BUCKETS) == GrantLevel.OWNER;
    return isRootKey || allows(principal, Permission.ADMIN);
  }

  /// Throws UNAVAILABLE if the credential may have been revoked.
  public static void requireConfirmed(Principal principal) {
    if (principal.unconfirmed()) {
      throw KintsugiException.unavailable(
          "The catalog is fenced, so a stored token can only read the status and start a plain"
              + " rebuild. Use the configured token or the temporary one in the node's output.",
          FailureReason.CATALOG);
    }
  }

  public static KintsugiException denied(GrantLevel level, String bucket) {
    return KintsugiException.of(
        FailureCode.FORBIDDEN,
        "This call requires " + level.label() + " access to " + bucket,
        "required_grant",
        level.label());
  }
}
