package io.kintsugi.gateway.s3.auth;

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
    return switch (operation) {
      // The handler lists only the buckets that the principal can read.
      case S3Operation.ListBuckets _ -> List.of();
      case S3Operation.GetBucketPolicy op -> bucket(S3Action.GET_BUCKET_POLICY, op.bucket());
      case S3Operation.PutBucketPolicy op -> bucket(S3Action.PUT_BUCKET_POLICY, op.bucket());
      case S3Operation.DeleteBucketPolicy op -> bucket(S3Action.DELETE_BUCKET_POLICY, op.bucket());
      case S3Operation.GetBucketPolicyStatus op ->
          bucket(S3Action.GET_BUCKET_POLICY_STATUS, op.bucket());
      case S3Operation.GetBucketAcl op -> bucket(S3Action.GET_BUCKET_ACL, op.bucket());
      case S3Operation.PutBucketAcl op -> bucket(S3Action.PUT_BUCKET_ACL, op.bucket());
      case S3Operation.GetPublicAccessBlock op ->
          bucket(S3Action.GET_PUBLIC_ACCESS_BLOCK, op.bucket());
      case S3Operation.PutPublicAccessBlock op ->
          bucket(S3Action.PUT_PUBLIC_ACCESS_BLOCK, op.bucket());
      case S3Operation.DeletePublicAccessBlock op ->
          bucket(S3Action.PUT_PUBLIC_ACCESS_BLOCK, op.bucket());
      case S3Operation.GetOwnershipControls op ->
          bucket(S3Action.GET_OWNERSHIP_CONTROLS, op.bucket());
      case S3Operation.PutOwnershipControls op ->
          bucket(S3Action.PUT_OWNERSHIP_CONTROLS, op.bucket());
      case S3Operation.DeleteOwnershipControls op ->
          bucket(S3Action.PUT_OWNERSHIP_CONTROLS, op.bucket());
      case S3Operation.GetObjectAcl op ->
          object(S3Action.GET_OBJECT_ACL, op.bucket(), op.key(), op.versionId());
      case S3Operation.PutObjectAcl op ->
          object(S3Action.PUT_OBJECT_ACL, op.bucket(), op.key(), op.versionId());
      case S3Operation.HeadBucket op -> bucket(S3Action.LIST_BUCKET, op.bucket());
      case S3Operation.GetBucketCors op -> bucket(S3Action.GET_BUCKET_CORS, op.bucket());
      case S3Operation.PutBucketCors op -> bucket(S3Action.PUT_BUCKET_CORS, op.bucket());
      case S3Operation.DeleteBucketCors op -> bucket(S3Action.PUT_BUCKET_CORS, op.bucket());
      case S3Operation.GetBucketNotification op ->
          bucket(S3Action.GET_BUCKET_NOTIFICATION, op.bucket());
      case S3Operation.PutBucketNotification op ->
          bucket(S3Action.PUT_BUCKET_NOTIFICATION, op.bucket());
      case S3Operation.ListenBucketNotification op ->
          bucket(S3Action.LISTEN_BUCKET_NOTIFICATION, op.bucket());
      // Each event is authorized as a ListenBucketNotification on its bucket.
      case S3Operation.ListenNotification _ -> List.of();
      case S3Operation.GetBucketLocation op -> bucket(S3Action.GET_BUCKET_LOCATION, op.bucket());
      case S3Operation.GetBucketVersioning op ->
          bucket(S3Action.GET_BUCKET_VERSIONING, op.bucket());
      case S3Operation.PutBucketVersioning op ->
          bucket(S3Action.PUT_BUCKET_VERSIONING, op.bucket());
      case S3Operation.GetBucketSetting op -> bucket(readAction(op.setting()), op.bucket());
      case S3Operation.GetBucketEncryption op -> bucket(S3Action.GET_ENCRYPTION, op.bucket());
      case S3Operation.PutBucketEncryption op -> bucket(S3Action.PUT_ENCRYPTION, op.bucket());
      case S3Operation.DeleteBucketEncryption op -> bucket(S3Action.PUT_ENCRYPTION, op.bucket());
      case S3Operation.ListObjectsV1 op -> bucket(S3Action.LIST_BUCKET, op.bucket());
      case S3Operation.ListObjectsV2 op -> bucket(S3Action.LIST_BUCKET, op.bucket());
      case S3Operation.ListObjectVersions op -> bucket(S3Action.LIST_BUCKET_VERSIONS, op.bucket());
      case S3Operation.ListUploads op -> bucket(S3Action.LIST_BUCKET_UPLOADS, op.bucket());
      case S3Operation.ListParts op ->
          object(S3Action.LIST_MULTIPART_UPLOAD_PARTS, op.bucket(), op.key(), null);
      case S3Operation.GetObject op ->
          object(S3Action.GET_OBJECT, op.bucket(), op.key(), op.versionId());
      case S3Operation.GetObjectAttributes op ->
          object(S3Action.GET_OBJECT_ATTRIBUTES, op.bucket(), op.key(), op.versionId());

      case S3Operation.PutObject op -> object(S3Action.PUT_OBJECT, op.bucket(), op.key(), null);
      case S3Operation.DeleteObject op ->
          object(S3Action.DELETE_OBJECT, op.bucket(), op.key(), op.versionId());
      // Each key is authorized after the body has been read.
      case S3Operation.DeleteObjects op -> bucket(S3Action.DELETE_OBJECT, op.bucket());
      case S3Operation.GetBucketTagging op -> bucket(S3Action.GET_BUCKET_TAGGING, op.bucket());
      case S3Operation.PutBucketTagging op -> bucket(S3Action.PUT_BUCKET_TAGGING, op.bucket());
      case S3Operation.DeleteBucketTagging op -> bucket(S3Action.PUT_BUCKET_TAGGING, op.bucket());
      case S3Operation.GetObjectLockConfiguration op ->
          bucket(S3Action.GET_OBJECT_LOCK, op.bucket());
      case S3Operation.PutObjectLockConfiguration op ->
          bucket(S3Action.PUT_OBJECT_LOCK, op.bucket());
      case S3Operation.GetObjectTagging op ->
          object(S3Action.GET_OBJECT_TAGGING, op.bucket(), op.key(), op.versionId());
      case S3Operation.PutObjectTagging op ->
          object(S3Action.PUT_OBJECT_TAGGING, op.bucket(), op.key(), op.versionId());
      case S3Operation.GetObjectRetention op ->
          object(S3Action.GET_OBJECT_RETENTION, op.bucket(), op.key(), op.versionId());
      case S3Operation.PutObjectRetention op ->
          object(S3Action.PUT_OBJECT_RETENTION, op.bucket(), op.key(), op.versionId());
      case S3Operation.GetObjectLegalHold op ->
          object(S3Action.GET_OBJECT_LEGAL_HOLD, op.bucket(), op.key(), op.versionId());
      case S3Operation.PutObjectLegalHold op ->
          object(S3Action.PUT_OBJECT_LEGAL_HOLD, op.bucket(), op.key(), op.versionId());
      case S3Operation.DeleteObjectTagging op ->
          object(S3Action.DELETE_OBJECT_TAGGING, op.bucket(), op.key(), op.versionId());
      case S3Operation.CreateUpload op -> object(S3Action.PUT_OBJECT, op.bucket(), op.key(), null);
      case S3Operation.UploadPart op -> object(S3Action.PUT_OBJECT, op.bucket(), op.key(), null);
      case S3Operation.CompleteUpload op ->
          object(S3Action.PUT_OBJECT, op.bucket(), op.key(), null);
      case S3Operation.AbortUpload op ->
          object(S3Action.ABORT_MULTIPART_UPLOAD, op.bucket(), op.key(), null);
      case S3Operation.CopyObject op -> copy(op.source(), op.bucket(), op.key());
      case S3Operation.UploadPartCopy op -> copy(op.source(), op.bucket(), op.key());
      // The handler requires the owner level unless the bucket exists.
      case S3Operation.CreateBucket op -> bucket(S3Action.CREATE_BUCKET, op.bucket());
      case S3Operation.DeleteBucket op -> bucket(S3Action.DELETE_BUCKET, op.bucket());
      case S3Operation.GetBucketLifecycle op -> bucket(S3Action.GET_LIFECYCLE, op.bucket());
      case S3Operation.PutBucketLifecycle op -> bucket(S3Action.PUT_LIFECYCLE, op.bucket());
      case S3Operation.DeleteBucketLifecycle op -> bucket(S3Action.PUT_LIFECYCLE, op.bucket());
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

  private static List<RequiredAccess> bucket(S3Action action, String bucket) {
    return List.of(new RequiredAccess(action, bucket, null, null));
  }

  private static List<RequiredAccess> object(
      S3Action action, String bucket, String key, @Nullable String versionId) {
    return List.of(new RequiredAccess(action.forVersion(versionId), bucket, key, versionId));
  }

  private static List<RequiredAccess> copy(CopySource source, String bucket, String key) {
    return List.of(
        new RequiredAccess(S3Action.PUT_OBJECT, bucket, key, null),
        object(S3Action.GET_OBJECT, source.bucket(), source.key(), source.versionId()).getFirst());
  }
}
