package io.kintsugi.core;

import org.jspecify.annotations.Nullable;

/// Stable error codes shared by all features, each with the HTTP status that the REST API returns.
public enum FailureCode {
  /// The input is malformed or has one invalid field.
  INVALID_REQUEST(400),
  /// Several fields or query parameters are invalid. The `fields` detail lists them.
  VALIDATION_ERROR(400),
  AUTH_ERROR(401),
  FORBIDDEN(403),
  /// A write does not fit into its bucket's quota. The details are `quota` (`bytes` or `objects`),
  /// `limit` and `used`.
  QUOTA_EXCEEDED(403),
  /// A bucket, key, upload, origin or other resource does not exist.
  NOT_FOUND(404),
  CONFLICT(409),
  /// A precondition such as `If-Match` is not met.
  PRECONDITION_FAILED(412),
  INVALID_RANGE(416),
  QUEUE_FULL(429),
  RATE_LIMIT_EXCEEDED(429),
  /// The data failed verification and cannot be reconstructed. Corrupt data is never served.
  CORRUPT(500),
  INTERNAL_ERROR(500),
  /// A temporary failure, such as a missing handler, too few origins or overload. Retryable.
  UNAVAILABLE(503),
  /// No response arrived in time. The outcome is unknown, so retry with the same id.
  TIMEOUT(503),
  /// The caller disconnected or cancelled the operation.
  CANCELLED(499),
  /// The target storage has no free capacity.
  STORAGE_ERROR(507);

  private final int status;

  FailureCode(int status) {
    this.status = status;
  }

  public int status() {
    return status;
  }

  /// Returns the named code, or `fallback` if it is absent or unknown to this version.
  public static FailureCode parse(@Nullable String name, FailureCode fallback) {
    for (var code : values()) {
      if (code.name().equals(name)) {
        return code;
      }
    }
    return fallback;
  }
}
