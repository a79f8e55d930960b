package io.kintsugi.gateway.s3.protocol;

import io.kintsugi.core.Pure;
import org.jspecify.annotations.Nullable;

/// Recognizes the operations on the access configuration of a bucket.
@Pure
final class AccessOperationParser {
  private AccessOperationParser() {}

  /// Returns null for any other operation.
  static S3Operation.@Nullable BucketAccess parse(
      String method, @Nullable String subResource, String bucket) {
    return switch (method + " " + subResource) {
      case "GET policy" -> new S3Operation.GetBucketPolicy(bucket);
      case "PUT policy" -> new S3Operation.PutBucketPolicy(bucket);
      case "DELETE policy" -> new S3Operation.DeleteBucketPolicy(bucket);
      case "GET policyStatus" -> new S3Operation.GetBucketPolicyStatus(bucket);
      case "GET acl" -> new S3Operation.GetBucketAcl(bucket);
      case "PUT acl" -> new S3Operation.PutBucketAcl(bucket);
      case "GET publicAccessBlock" -> new S3Operation.GetPublicAccessBlock(bucket);
      case "PUT publicAccessBlock" -> new S3Operation.PutPublicAccessBlock(bucket);
      case "DELETE publicAccessBlock" -> new S3Operation.DeletePublicAccessBlock(bucket);
      case "GET ownershipControls" -> new S3Operation.GetOwnershipControls(bucket);
      case "PUT ownershipControls" -> new S3Operation.PutOwnershipControls(bucket);
      case "DELETE ownershipControls" -> new S3Operation.DeleteOwnershipControls(bucket);
      default -> null;
    };
  }
}
