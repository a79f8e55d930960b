package io.kintsugi.gateway.s3.protocol;

import io.kintsugi.contract.notification.EventFilter;
import io.kintsugi.core.Pure;
import org.jspecify.annotations.Nullable;

/// A parsed S3 operation with its validated parameters.
@Pure
public sealed interface S3Operation {
  /// Returns the target bucket, or null.
  default @Nullable String bucket() {
    return null;
  }

  /// Returns the target key, or null.
  default @Nullable String key() {
    return null;
  }

  default @Nullable String versionId() {
    return null;
  }

  default @Nullable String uploadId() {
    return null;
  }

  /// An operation on the access configuration of a bucket or tree.
  sealed interface BucketAccess extends S3Operation {
    @Override
    String bucket();
  }

  record GetBucketPolicy(String bucket) implements BucketAccess {}

  record PutBucketPolicy(String bucket) implements BucketAccess {}

  record DeleteBucketPolicy(String bucket) implements BucketAccess {}

  record GetBucketPolicyStatus(String bucket) implements BucketAccess {}

  record GetBucketAcl(String bucket) implements BucketAccess {}

  record PutBucketAcl(String bucket) implements BucketAccess {}

  record GetPublicAccessBlock(String bucket) implements BucketAccess {}

  record PutPublicAccessBlock(String bucket) implements BucketAccess {}

  record DeletePublicAccessBlock(String bucket) implements BucketAccess {}

  record GetOwnershipControls(String bucket) implements BucketAccess {}

  record PutOwnershipControls(String bucket) implements BucketAccess {}

  record DeleteOwnershipControls(String bucket) implements BucketAccess {}

  record GetObjectAcl(String bucket, String key, @Nullable String versionId)
      implements S3Operation {}

  record PutObjectAcl(String bucket, String key, @Nullable String versionId)
      implements S3Operation {}

  record ListBuckets() implements S3Operation {}

  record CreateBucket(String bucket) implements S3Operation {}

  record HeadBucket(String bucket) implements S3Operation {}

  record DeleteBucket(String bucket) implements S3Operation {}

  record GetBucketLocation(String bucket) implements S3Operation {}

  /// An operation on the CORS rules, which regular and trees store alike.
  sealed interface BucketCors extends S3Operation {}

  record GetBucketCors(String bucket) implements BucketCors {}

  record PutBucketCors(String bucket) implements BucketCors {}

  record DeleteBucketCors(String bucket) implements BucketCors {}

  /// An operation on the events of a bucket or tree, or of all of them.
  sealed interface Notification extends S3Operation {}

  record GetBucketNotification(String bucket) implements Notification {}

  record PutBucketNotification(String bucket) implements Notification {}

  /// MinIO's stream of the events of a bucket.
  record ListenBucketNotification(String bucket, ListenOptions options) implements Notification {}

  /// MinIO's stream of the events of all buckets.
  record ListenNotification(ListenOptions options) implements Notification {}

  /// The parameters of an event stream.
  ///
  /// @param pingSeconds the interval of empty records, or null for spaces at the default interval
  record ListenOptions(EventFilter filter, @Nullable Integer pingSeconds) {
    /// Returns the text that every selected key starts with.
    public String literalPrefix() {
      return filter.prefix().split("\\*", -1)[0];
    }
  }

  /// Queries a bucket configuration that Kintsugi does not support.
  record GetBucketSetting(String bucket, Setting setting) implements S3Operation {}

  /// The parameters common to all listings.
  ///
  /// @param urlEncoded whether keys in the response are percent-encoded
  record ListOptions(String prefix, @Nullable String delimiter, int max, boolean urlEncoded) {}

  record ListObjectsV1(String bucket, ListOptions listOptions, @Nullable String marker)
      implements S3Operation {}

  record ListObjectsV2(
      String bucket,
      ListOptions listOptions,
      @Nullable String token,
      @Nullable String startAfter,
      boolean fetchOwner)
      implements S3Operation {}

  record ListObjectVersions(
      String bucket,
      ListOptions listOptions,
      @Nullable String keyMarker,
      @Nullable String versionMarker)
      implements S3Operation {}

  record GetBucketVersioning(String bucket) implements S3Operation {}

  record GetBucketLifecycle(String bucket) implements S3Operation {}

  record PutBucketLifecycle(String bucket) implements S3Operation {}

  record DeleteBucketLifecycle(String bucket) implements S3Operation {}

  record PutBucketVersioning(String bucket) implements S3Operation {}

  record GetBucketEncryption(String bucket) implements S3Operation {}

  record PutBucketEncryption(String bucket) implements S3Operation {}

  record DeleteBucketEncryption(String bucket) implements S3Operation {}

  record ListUploads(
      String bucket,
      ListOptions listOptions,
      @Nullable String keyMarker,
      @Nullable String uploadIdMarker)
      implements S3Operation {}

  record DeleteObjects(String bucket) implements S3Operation {}

  record PutObject(String bucket, String key) implements S3Operation {}

  record CopyObject(String bucket, String key, CopySource source) implements S3Operation {}

  /// GetObject, or HeadObject if `headOnly` is set.
  record GetObject(
      String bucket,
      String key,
      @Nullable String versionId,
      @Nullable Integer partNumber,
      boolean headOnly)
      implements S3Operation {}

  record GetObjectAttributes(String bucket, String key, @Nullable String versionId)
      implements S3Operation {}

  record GetBucketTagging(String bucket) implements S3Operation {}

  record PutBucketTagging(String bucket) implements S3Operation {}

  record DeleteBucketTagging(String bucket) implements S3Operation {}

  record GetObjectLockConfiguration(String bucket) implements S3Operation {}

  record PutObjectLockConfiguration(String bucket) implements S3Operation {}

  record GetObjectTagging(String bucket, String key, @Nullable String versionId)
      implements S3Operation {}

  record PutObjectTagging(String bucket, String key, @Nullable String versionId)
      implements S3Operation {}

  record GetObjectRetention(String bucket, String key, @Nullable String versionId)
      implements S3Operation {}

  record PutObjectRetention(String bucket, String key, @Nullable String versionId)
      implements S3Operation {}

  record GetObjectLegalHold(String bucket, String key, @Nullable String versionId)
      implements S3Operation {}

  record PutObjectLegalHold(String bucket, String key, @Nullable String versionId)
      implements S3Operation {}

  record DeleteObjectTagging(String bucket, String key, @Nullable String versionId)
      implements S3Operation {}

  record DeleteObject(String bucket, String key, @Nullable String versionId)
      implements S3Operation {}

  record CreateUpload(String bucket, String key) implements S3Operation {}

  record UploadPart(String bucket, String key, String uploadId, int number)
      implements S3Operation {}

  record UploadPartCopy(String bucket, String key, String uploadId, int number, CopySource source)
      implements S3Operation {}

  record CompleteUpload(String bucket, String key, String uploadId) implements S3Operation {}

  record AbortUpload(String bucket, String key, String uploadId) implements S3Operation {}

  record ListParts(
      String bucket, String key, String uploadId, int afterNumber, int max, boolean urlEncoded)
      implements S3Operation {}

  /// Sub-resources that clients query to discover features. Each returns either a default document
  /// or its "not configured" error.
  enum Setting {
    ACCELERATE("accelerate", "AccelerateConfiguration", null),
    LOGGING("logging", "BucketLoggingStatus", null),
    REPLICATION("replication", null, S3ErrorCode.NO_SUCH_REPLICATION),
    REQUEST_PAYMENT("requestPayment", "RequestPaymentConfiguration", null),
    WEBSITE("website", null, S3ErrorCode.NO_SUCH_WEBSITE);

    private final String param;
    private final @Nullable String rootElement;
    private final @Nullable S3ErrorCode notFoundError;

    Setting(String param, @Nullable String rootElement, @Nullable S3ErrorCode notFoundError) {
      this.param = param;
      this.rootElement = rootElement;
      this.notFoundError = notFoundError;
    }

    String param() {
      return param;
    }

    /// Returns the root element of the default document, or null if there is none.
    public @Nullable String rootElement() {
      return rootElement;
    }

    public @Nullable S3ErrorCode notFoundError() {
      return notFoundError;
    }
  }
}
