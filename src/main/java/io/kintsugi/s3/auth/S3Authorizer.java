package io.kintsugi.s3.auth;

import io.kintsugi.contract.access.GrantLevel;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.core.Pure;
import io.kintsugi.s3.protocol.S3Operation;
import io.kintsugi.web.auth.AccessPolicy;
import java.util.List;

/// Maps each S3 operation to the access that it needs, and checks that with [AccessPolicy]. The
/// switch has no default, so a new operation does not compile until it is listed.
@Pure
public final class S3Authorizer {
  private record RequiredAccess(GrantLevel level, String bucket) {}

  private S3Authorizer() {}

  /// Throws FORBIDDEN unless the principal may perform the operation.
  public static void authorize(Principal principal, S3Operation operation) {
    for (var access : requiredAccess(operation)) {
      AccessPolicy.require(principal, access.level(), access.bucket());
    }
  }

  private static List<RequiredAccess> requiredAccess(S3Operation operation) {
    return switch (operation) {
      // The handler lists only the buckets that the principal can read.
      case S3Operation.ListBuckets _ -> List.of();
      case S3Operation.HeadBucket op -> read(op.bucket());
      case S3Operation.GetBucketLocation op -> read(op.bucket());
      case S3Operation.GetBucketVersioning op -> read(op.bucket());
      case S3Operation.GetBucketSetting op -> read(op.bucket());
      case S3Operation.ListObjectsV1 op -> read(op.bucket());
      case S3Operation.ListObjectsV2 op -> read(op.bucket());
      case S3Operation.ListObjectVersions op -> read(op.bucket());
      case S3Operation.ListUploads op -> read(op.bucket());
      case S3Operation.ListParts op -> read(op.bucket());
      case S3Operation.GetObject op -> read(op.bucket());
      case S3Operation.GetObjectAttributes op -> read(op.bucket());
      case S3Operation.GetObjectSetting op -> read(op.bucket());
      case S3Operation.PutObject op -> write(op.bucket());
      case S3Operation.DeleteObject op -> write(op.bucket());
      case S3Operation.DeleteObjects op -> write(op.bucket());
      case S3Operation.DeleteObjectTagging op -> write(op.bucket());
      case S3Operation.CreateUpload op -> write(op.bucket());
      case S3Operation.UploadPart op -> write(op.bucket());
      case S3Operation.CompleteUpload op -> write(op.bucket());
      case S3Operation.AbortUpload op -> write(op.bucket());
      case S3Operation.CopyObject op -> copy(op.source().bucket(), op.bucket());
      case S3Operation.UploadPartCopy op -> copy(op.source().bucket(), op.bucket());
      // The handler requires ownership unless the bucket exists.
      case S3Operation.CreateBucket op -> write(op.bucket());
      case S3Operation.GetBucketLifecycle op -> read(op.bucket());
      case S3Operation.PutBucketLifecycle op -> own(op.bucket());
      case S3Operation.DeleteBucketLifecycle op -> own(op.bucket());
      case S3Operation.DeleteBucket op -> own(op.bucket());
      case S3Operation.PutBucketVersioning op -> own(op.bucket());
    };
  }

  private static List<RequiredAccess> read(String bucket) {
    return List.of(new RequiredAccess(GrantLevel.READ, bucket));
  }

  private static List<RequiredAccess> write(String bucket) {
    return List.of(new RequiredAccess(GrantLevel.WRITE, bucket));
  }

  private static List<RequiredAccess> own(String bucket) {
    return List.of(new RequiredAccess(GrantLevel.OWNER, bucket));
  }

  private static List<RequiredAccess> copy(String source, String target) {
    return List.of(
        new RequiredAccess(GrantLevel.WRITE, target), new RequiredAccess(GrantLevel.READ, source));
  }
}
