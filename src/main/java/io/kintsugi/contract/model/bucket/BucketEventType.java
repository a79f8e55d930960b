package io.kintsugi.contract.model.bucket;

import io.kintsugi.contract.model.LabeledEnum;
import java.util.List;
import org.jspecify.annotations.Nullable;

/// What happened to an object or a bucket. The labels are stored in the change log and must never
/// change.
///
/// Amazon S3 and MinIO name some of these events differently. A subscriber gets the name that it
/// has asked for, and Amazon's if it has asked for both.

public enum BucketEventType implements LabeledEnum {
  PUT("ObjectCreated:Put", null),
  POST("ObjectCreated:Post", null),
  COPY("ObjectCreated:Copy", null),
  COMPLETE_UPLOAD("ObjectCreated:CompleteMultipartUpload", null),
  DELETE("ObjectRemoved:Delete", null),
  DELETE_MARKER("ObjectRemoved:DeleteMarkerCreated", null),
  EXPIRY("LifecycleExpiration:Delete", "ObjectRemoved:Delete"),
  EXPIRY_MARKER("LifecycleExpiration:DeleteMarkerCreated", "ObjectRemoved:DeleteMarkerCreated"),
  PUT_TAGGING("ObjectTagging:Put", "ObjectCreated:PutTagging"),
  DELETE_TAGGING("ObjectTagging:Delete", "ObjectCreated:DeleteTagging"),
  PUT_RETENTION("ObjectCreated:PutRetention", null),
  PUT_LEGAL_HOLD("ObjectCreated:PutLegalHold", null),
  PUT_ACL("ObjectAcl:Put", null),
  BUCKET_CREATED("BucketCreated:*", null),
  BUCKET_REMOVED("BucketRemoved:*", null);

  private final String eventName;
  private final @Nullable String minioName;

  BucketEventType(String eventName, @Nullable String minioName) {
    this.eventName = "s3:" + eventName;
    this.minioName = minioName == null ? null : "s3:" + minioName;
  }

  /// Returns the names of the event, such as `s3:ObjectCreated:Put`, in order of preference.
  public List<String> eventNames() {
    return minioName == null ? List.of(eventName) : List.of(eventName, minioName);
  }
}
