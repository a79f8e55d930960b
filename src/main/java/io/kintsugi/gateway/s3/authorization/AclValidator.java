package io.kintsugi.gateway.s3.authorization;

import io.kintsugi.common.authorization.AccessControlList;
import io.kintsugi.common.authorization.AccessPolicy;
import io.kintsugi.common.authorization.BucketAccessRules;
import io.kintsugi.common.authorization.PublicAccessBlock;
import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.contract.access.Permission;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.gateway.s3.protocol.S3ErrorCode;
import io.kintsugi.gateway.s3.protocol.S3GatewayException;
import io.vertx.core.Future;
import java.util.TreeSet;

/// Checks whether a bucket accepts a new ACL for itself or for one of its objects.
public record AclValidator(RuntimeEnvironment env, Principal caller) {
  /// Fails if the ACL is public although that is blocked, or if an administrator names an unknown
  /// user. Other callers must not learn which users exist.
  ///
  /// @param owner the owner of the bucket or object that the ACL is for
  public Future<Void> validate(BucketAccessRules rules, AccessControlList acl, String owner) {
    if (acl.isPublic() && rules.blocks(PublicAccessBlock.Flag.BLOCK_PUBLIC_ACLS)) {
      throw S3GatewayException.accessDenied(
          "Public ACLs are blocked by the BlockPublicAcls setting.");
    }
    var unknown = new TreeSet<String>();
    acl.entries().forEach(entry -> unknown.add(entry.grantee()));
    unknown.removeIf(
        name -> AclCodec.isGroup(name) || name.equals(owner) || name.equals(rules.owner()));
    if (unknown.isEmpty() || !AccessPolicy.allows(caller, Permission.ADMIN)) {
      return Future.succeededFuture();
    }
    return env.bus()
        .request(AccessContract.LIST_USERS, new AccessContract.ListUsers(unknown.stream().toList()))
        .compose(list -> {
          list.users().forEach(user -> unknown.remove(user.name()));
          return unknown.isEmpty()
              ? Future.succeededFuture()
              : Future.failedFuture(AclCodec.unknownUser(unknown.first()));
        });
  }

  /// Throws unless the ACL is one that a file in a tree has implicitly.
  public static void requireDefaultForTree(
      BucketAccessRules rules, AccessControlList acl, String writer) {
    if (acl.sharesBeyond(writer, rules.owner())) {
      throw S3GatewayException.of(
          S3ErrorCode.ACL_NOT_SUPPORTED,
          "The files of a tree cannot have ACLs. Use a bucket policy.");
    }
  }
}
