package io.kintsugi.gateway.s3.auth;

import static java.util.Objects.requireNonNull;

import io.kintsugi.common.authorization.S3Action;
import io.kintsugi.core.Pure;
import io.kintsugi.gateway.s3.protocol.CopySource;
import io.kintsugi.gateway.s3.protocol.S3Operation;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// Maps each S3 operation to the actions that it needs. The switch has no default, so a new
/// operation does not compile until it is listed.
@Pure
public final class S3Authorizer {
  /// An action on a bucket, or on an object if `key` is set.
  public record RequiredAccess(
      S3Action action, String bucket, @Nullable String key, @Nullable String versionId) {}

  private S3Authorizer() {}

  /// Returns the access to the operation's target, followed by that to the source of a copy.
  public static List<RequiredAccess> requiredAccess(S3Operation operation) {
    var action = actionOf(operation);
    if (action == null) {
      return List.of();
    }
    var target =
        access(action, requireNonNull(operation.bucket()), operation.key(), operation.versionId());
    return switch (operation) {
      case S3Operation.CopyObject copy -> List.of(target, readOf(copy.source()));
      case S3Operation.UploadPartCopy copy -> List.of(target, readOf(copy.source()));
      default -> List.of(target);
    };
  }

  private static @Nullable S3Action actionOf(S3Operation operation) {
    return switch (operation) {
      // The handler lists only the buckets that the principal can read.
      case S3Operation.ListBuckets _ -> null;
      case S3Operation.GetBucketPolicy _ -> S3Action.GET_BUCKET_POLICY;
      case S3Operation.PutBucketPolicy _ -> S3Action.PUT_BUCKET_POLICY;
      case S3Operation.DeleteBucketPolicy _ -> S3Action.DELETE_BUCKET_POLICY;
      case S3Operation.GetBucketPolicyStatus _ -> S3Action.GET_BUCKET_POLICY_STATUS;
      case S3Operation.GetBucketAcl _ -> S3Action.GET_BUCKET_ACL;
      case S3Operation.PutBucketAcl _ -> S3Action.PUT_BUCKET_ACL;
      case S3Operation.GetPublicAccessBlock _ -> S3Action.GET_PUBLIC_ACCESS_BLOCK;
      case S3Operation.PutPublicAccessBlock _ -> S3Action.PUT_PUBLIC_ACCESS_BLOCK;
      case S3Operation.DeletePublicAccessBlock _ -> S3Action.PUT_PUBLIC_ACCESS_BLOCK;
      case S3Operation.GetOwnershipControls _ -> S3Action.GET_OWNERSHIP_CONTROLS;
      case S3Operation.PutOwnershipControls _ -> S3Action.PUT_OWNERSHIP_CONTROLS;
      case S3Operation.DeleteOwnershipControls _ -> S3Action.PUT_OWNERSHIP_CONTROLS;
      case S3Operation.GetObjectAcl _ -> S3Action.GET_OBJECT_ACL;
      case S3Operation.PutObjectAcl _ -> S3Action.PUT_OBJECT_ACL;
      case S3Operation.HeadBucket _ -> S3Action.LIST_BUCKET;
      case S3Operation.GetBucketCors _ -> S3Action.GET_BUCKET_CORS;
      case S3Operation.PutBucketCors _ -> S3Action.PUT_BUCKET_CORS;
      case S3Operation.DeleteBucketCors _ -> S3Action.PUT_BUCKET_CORS;
      case S3Operation.GetBucketNotification _ -> S3Action.GET_BUCKET_NOTIFICATION;
      case S3Operation.PutBucketNotification _ -> S3Action.PUT_BUCKET_NOTIFICATION;
      case S3Operation.ListenBucketNotification _ -> S3Action.LISTEN_BUCKET_NOTIFICATION;
      // Each event is authorized as a ListenBucketNotification on its bucket.
      case S3Operation.ListenNotification _ -> null;
      case S3Operation.GetBucketLocation _ -> S3Action.GET_BUCKET_LOCATION;
      case S3Operation.GetBucketVersioning _ -> S3Action.GET_BUCKET_VERSIONING;
      case S3Operation.PutBucketVersioning _ -> S3Action.PUT_BUCKET_VERSIONING;
      case S3Operation.GetBucketSetting op -> readAction(op.setting());
      case S3Operation.GetBucketEncryption _ -> S3Action.GET_ENCRYPTION;
      case S3Operation.PutBucketEncryption _ -> S3Action.PUT_ENCRYPTION;
      case S3Operation.DeleteBucketEncryption _ -> S3Action.PUT_ENCRYPTION;
      case S3Operation.ListObjectsV1 _ -> S3Action.LIST_BUCKET;
      case S3Operation.ListObjectsV2 _ -> S3Action.LIST_BUCKET;
      case S3Operation.ListObjectVersions _ -> S3Action.LIST_BUCKET_VERSIONS;
      case S3Operation.ListUploads _ -> S3Action.LIST_BUCKET_UPLOADS;
      case S3Operation.ListParts _ -> S3Action.LIST_MULTIPART_UPLOAD_PARTS;
      case S3Operation.GetObject _ -> S3Action.GET_OBJECT;
      case S3Operation.GetObjectAttributes _ -> S3Action.GET_OBJECT_ATTRIBUTES;

      case S3Operation.PutObject _ -> S3Action.PUT_OBJECT;
      case S3Operation.DeleteObject _ -> S3Action.DELETE_OBJECT;
      // Each key is authorized after the body has been read.
      case S3Operation.DeleteObjects _ -> S3Action.DELETE_OBJECT;
      case S3Operation.GetBucketTagging _ -> S3Action.GET_BUCKET_TAGGING;
      case S3Operation.PutBucketTagging _ -> S3Action.PUT_BUCKET_TAGGING;
      case S3Operation.DeleteBucketTagging _ -> S3Action.PUT_BUCKET_TAGGING;
      case S3Operation.GetObjectLockConfiguration _ -> S3Action.GET_OBJECT_LOCK;
      case S3Operation.PutObjectLockConfiguration _ -> S3Action.PUT_OBJECT_LOCK;
      case S3Operation.GetObjectTagging _ -> S3Action.GET_OBJECT_TAGGING;
      case S3Operation.PutObjectTagging _ -> S3Action.PUT_OBJECT_TAGGING;
      case S3Operation.GetObjectRetention _ -> S3Action.GET_OBJECT_RETENTION;
      case S3Operation.PutObjectRetention _ -> S3Action.PUT_OBJECT_RETENTION;
      case S3Operation.GetObjectLegalHold _ -> S3Action.GET_OBJECT_LEGAL_HOLD;
      case S3Operation.PutObjectLegalHold _ -> S3Action.PUT_OBJECT_LEGAL_HOLD;
      case S3Operation.DeleteObjectTagging _ -> S3Action.DELETE_OBJECT_TAGGING;
      case S3Operation.CreateUpload _ -> S3Action.PUT_OBJECT;
      case S3Operation.UploadPart _ -> S3Action.PUT_OBJECT;
      case S3Operation.CompleteUpload _ -> S3Action.PUT_OBJECT;
      case S3Operation.AbortUpload _ -> S3Action.ABORT_MULTIPART_UPLOAD;
      case S3Operation.CopyObject _ -> S3Action.PUT_OBJECT;
      case S3Operation.UploadPartCopy _ -> S3Action.PUT_OBJECT;
      // The handler requires the owner level unless the bucket exists.
      case S3Operation.CreateBucket _ -> S3Action.CREATE_BUCKET;
      case S3Operation.DeleteBucket _ -> S3Action.DELETE_BUCKET;
      case S3Operation.GetBucketLifecycle _ -> S3Action.GET_LIFECYCLE;
      case S3Operation.PutBucketLifecycle _ -> S3Action.PUT_LIFECYCLE;
      case S3Operation.DeleteBucketLifecycle _ -> S3Action.PUT_LIFECYCLE;
    };
  }

  private static S3Action readAction(S3Operation.Setting setting) {
    return switch (setting) {
      case ACCELERATE -> S3Action.GET_ACCELERATE;
      case LOGGING -> S3Action.GET_BUCKET_LOGGING;
      case REPLICATION -> S3Action.GET_REPLICATION;
      case REQUEST_PAYMENT -> S3Action.GET_REQUEST_PAYMENT;
      case WEBSITE -> S3Action.GET_BUCKET_WEBSITE;
    };
  }

  private static RequiredAccess access(
      S3Action action, String bucket, @Nullable String key, @Nullable String versionId) {
    return new RequiredAccess(action.forVersion(versionId), bucket, key, versionId);
  }

  private static RequiredAccess readOf(CopySource source) {
    return access(S3Action.GET_OBJECT, source.bucket(), source.key(), source.versionId());
  }
}
