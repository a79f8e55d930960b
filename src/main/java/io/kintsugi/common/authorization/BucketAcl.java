package io.kintsugi.common.authorization;

import io.kintsugi.contract.access.Principal;
import io.kintsugi.core.Pure;

/// The owner and the ACL of a bucket. They are stored as text, for example `ann;ann=FULL_CONTROL`.
@Pure
public record BucketAcl(String owner, AccessControlList acl) {
  /// Applies to trees and to buckets that were not created through S3.
  static final BucketAcl DEFAULT =
      new BucketAcl(Principal.ADMIN_USER, AccessControlList.ownerOnly(Principal.ADMIN_USER));

  public static BucketAcl decode(String text) {
    var parts = text.split(";", 2);
    return new BucketAcl(parts[0], AccessControlList.decode(parts[1]));
  }

  public String encode() {
    return owner + ";" + acl.encode();
  }
}
