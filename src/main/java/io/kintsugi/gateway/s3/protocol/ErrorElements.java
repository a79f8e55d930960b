package io.kintsugi.gateway.s3.protocol;

import io.kintsugi.core.Pure;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// Completes the elements of an error document with those that name what the request addressed.
@Pure
public final class ErrorElements {
  private ErrorElements() {}

  public static Map<String, String> of(
      S3GatewayException error, String method, @Nullable S3Operation operation) {
    var elements = new TreeMap<String, String>();
    // An error of a copy may concern either its source or its target.
    boolean unambiguous =
        !(operation instanceof S3Operation.CopyObject
            || operation instanceof S3Operation.UploadPartCopy);
    var bucket = operation != null && unambiguous ? operation.bucket() : null;
    var key = operation != null && unambiguous ? operation.key() : null;
    switch (error.code()) {
      case NO_SUCH_BUCKET, BUCKET_NOT_EMPTY, BUCKET_ALREADY_OWNED_BY_YOU ->
          put(elements, "BucketName", bucket);
      case NO_SUCH_KEY -> put(elements, "Key", key);
      case NO_SUCH_VERSION -> {
        put(elements, "Key", key);
        if (operation instanceof S3Operation.GetObject get) {
          put(elements, "VersionId", get.versionId());
        }
      }
      case NO_SUCH_UPLOAD, INVALID_PART, INVALID_PART_ORDER ->
          put(elements, "UploadId", operation == null ? null : operation.uploadId());
      case METHOD_NOT_ALLOWED -> put(elements, "Method", method);
      default -> {}
    }
    elements.putAll(error.elements());
    return elements;
  }

  private static void put(Map<String, String> elements, String name, @Nullable String value) {
    if (value != null) {
      elements.put(name, value);
    }
  }
}
