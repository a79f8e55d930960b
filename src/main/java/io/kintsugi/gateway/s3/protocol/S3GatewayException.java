package io.kintsugi.gateway.s3.protocol;

import static io.kintsugi.core.UntrustedText.truncate;

import io.kintsugi.common.authorization.RefusedCredential;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import java.time.Instant;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// An S3 error response: code, message and additional XML elements. Its content is sent to the
/// client and must not contain secrets.
public final class S3GatewayException extends RuntimeException {
  /// The XML element that holds the version id of a delete marker.
  public static final String DELETE_MARKER = "DeleteMarkerVersionId";

  /// The XML element that holds the creation time of a delete marker, as an HTTP date.
  public static final String LAST_MODIFIED = "LastModified";

  private final S3ErrorCode code;
  private final transient Map<String, String> elements;
  private @Nullable Throwable hiddenCause;

  public S3GatewayException(S3ErrorCode code, String message, Map<String, String> elements) {
    super(message, null, false, false);
    this.code = code;
    this.elements = Map.copyOf(elements);
  }

  public static S3GatewayException of(S3ErrorCode code) {
    return new S3GatewayException(code, code.defaultMessage(), Map.of());
  }

  public static S3GatewayException of(S3ErrorCode code, String message) {
    return new S3GatewayException(code, message, Map.of());
  }

  public static S3GatewayException of(
      S3ErrorCode code, String message, String element, String value) {
    return new S3GatewayException(code, message, Map.of(element, value));
  }

  /// Returns the error with its default message and these elements.
  public static S3GatewayException of(S3ErrorCode code, Map<String, String> elements) {
    return new S3GatewayException(code, code.defaultMessage(), elements);
  }

  public S3ErrorCode code() {
    return code;
  }

  public String text() {
    var message = getMessage();
    return message == null ? code.defaultMessage() : message;
  }

  public Map<String, String> elements() {
    return elements;
  }

  /// Adds a cause that only [#explain] reveals.
  public S3GatewayException because(Throwable cause) {
    hiddenCause = cause instanceof S3GatewayException error ? error.hiddenCause : cause;
    return this;
  }

  /// Returns the credential behind this error, if that is disabled.
  public @Nullable RefusedCredential refusedCredential() {
    return hiddenCause == null ? null : RefusedCredential.findIn(hiddenCause);
  }

  /// Says for administrators why `cause` led to this error. Names only elements that hold no
  /// secret; an unknown access key may be one that was entered in the wrong field.
  public KintsugiException explain(Throwable cause) {
    if (code == S3ErrorCode.ACCESS_DENIED && from(cause).code != code) {
      return KintsugiException.forbidden("The object is missing, and the caller may not list it.");
    }
    if (hiddenCause instanceof KintsugiException hidden
        && (!hidden.is(FailureCode.AUTH_ERROR) || RefusedCredential.findIn(hidden) != null)) {
      return hidden;
    }
    var key = elements.getOrDefault("AWSAccessKeyId", "");
    var shown = new TreeMap<>(elements);
    shown.keySet().retainAll(Set.of("ServerTime", "Expires", "HeadersNotSigned"));
    var text =
        switch (code) {
          case SIGNATURE_DOES_NOT_MATCH -> "The secret is wrong, or a proxy changed the request.";
          case INVALID_ACCESS_KEY_ID ->
              "The key %s is unknown or revoked."
                  .formatted(key.matches("[A-Z0-9]{20}") ? key : truncate(key, 4) + "...");
          default -> text();
        };
    return cause instanceof S3GatewayException
        ? KintsugiException.invalid(shown.isEmpty() ? text : text + " " + shown)
        : KintsugiException.from(cause);
  }

  /// Translates any failure to an S3 error.
  public static S3GatewayException from(Throwable cause) {
    return cause instanceof S3GatewayException error ? error : of(KintsugiException.from(cause));
  }

  public static S3GatewayException invalidRequest(String message) {
    return of(S3ErrorCode.INVALID_REQUEST, message);
  }

  public static S3GatewayException accessDenied(String message) {
    return of(S3ErrorCode.ACCESS_DENIED, message);
  }

  public static S3GatewayException notImplemented(String message) {
    return of(S3ErrorCode.NOT_IMPLEMENTED, message);
  }

  public static S3GatewayException invalidArgument(String message) {
    return of(S3ErrorCode.INVALID_ARGUMENT, message);
  }

  public static S3GatewayException invalidArgument(String message, String name) {
    return of(S3ErrorCode.INVALID_ARGUMENT, message, "ArgumentName", name);
  }

  public static S3GatewayException invalidArgument(String message, String name, String value) {
    return new S3GatewayException(
        S3ErrorCode.INVALID_ARGUMENT,
        message,
        Map.of("ArgumentName", name, "ArgumentValue", value));
  }

  private static S3GatewayException of(KintsugiException failure) {
    var reason = failure.reason();
    return switch (failure.code()) {
      case NOT_FOUND -> notFound(reason, failure);
      case CONFLICT -> conflict(reason, failure.text());
      case PRECONDITION_FAILED ->
          of(
              reason == FailureReason.KEY
                  ? S3ErrorCode.NO_SUCH_KEY
                  : S3ErrorCode.PRECONDITION_FAILED);
      case INVALID_RANGE -> {
        var size = failure.detail("size");
        Map<String, String> elements = size == null ? Map.of() : Map.of("ActualObjectSize", size);
        yield of(S3ErrorCode.INVALID_RANGE, elements);
      }
      case INVALID_REQUEST, VALIDATION_ERROR -> invalid(reason, failure.text());
      case AUTH_ERROR -> of(S3ErrorCode.ACCESS_DENIED);
      case FORBIDDEN -> of(S3ErrorCode.ACCESS_DENIED, failure.text());
      case QUOTA_EXCEEDED ->
          of(
              "buckets".equals(failure.detail("quota"))
                  ? S3ErrorCode.TOO_MANY_BUCKETS
                  : S3ErrorCode.QUOTA_EXCEEDED,
              failure.text());
      case UNAVAILABLE ->
          of(
              reason == FailureReason.CATALOG
                  ? S3ErrorCode.SERVICE_UNAVAILABLE
                  : S3ErrorCode.SLOW_DOWN,
              failure.text());
      case QUEUE_FULL, RATE_LIMIT_EXCEEDED -> of(S3ErrorCode.SLOW_DOWN, failure.text());
      case TIMEOUT -> of(S3ErrorCode.SERVICE_UNAVAILABLE);
      case CANCELLED -> of(S3ErrorCode.REQUEST_TIMEOUT);
      case STORAGE_ERROR -> of(S3ErrorCode.INSUFFICIENT_STORAGE, failure.text());
      case CORRUPT ->
          of(
              S3ErrorCode.INTERNAL_ERROR,
              "The object is damaged and has too few intact shards to be reconstructed.");
      case INTERNAL_ERROR -> of(S3ErrorCode.INTERNAL_ERROR);
    };
  }

  /// A key hidden by a delete marker is NoSuchKey. Reading the marker itself is MethodNotAllowed.
  private static S3GatewayException notFound(
      @Nullable FailureReason reason, KintsugiException failure) {
    var marker = failure.detail("marker");
    if (marker == null) {
      return of(notFoundCode(reason));
    }
    var code =
        reason == FailureReason.DELETE_MARKER
            ? S3ErrorCode.METHOD_NOT_ALLOWED
            : S3ErrorCode.NO_SUCH_KEY;
    var created = failure.detail("created");
    var elements = new TreeMap<>(Map.of(DELETE_MARKER, marker));
    if (code == S3ErrorCode.METHOD_NOT_ALLOWED && created != null) {
      elements.put("ResourceType", "DeleteMarker");
      elements.put(LAST_MODIFIED, HttpHeaderFormat.formatDate(Instant.parse(created)));
    }
    return of(code, elements);
  }

  private static S3ErrorCode notFoundCode(@Nullable FailureReason reason) {
    return switch (reason) {
      case BUCKET -> S3ErrorCode.NO_SUCH_BUCKET;
      case UPLOAD -> S3ErrorCode.NO_SUCH_UPLOAD;
      case VERSION -> S3ErrorCode.NO_SUCH_VERSION;
      case PART -> S3ErrorCode.INVALID_PART;
      case null, default -> S3ErrorCode.NO_SUCH_KEY;
    };
  }

  private static S3GatewayException conflict(@Nullable FailureReason reason, String message) {
    return switch (reason) {
      case BUCKET_NOT_EMPTY -> of(S3ErrorCode.BUCKET_NOT_EMPTY);
      case BUCKET -> of(S3ErrorCode.BUCKET_ALREADY_OWNED_BY_YOU);
      case BUCKET_STATE -> of(S3ErrorCode.INVALID_BUCKET_STATE, message);
      case PARENT_IS_FILE -> of(S3ErrorCode.PARENT_IS_FILE, message);
      case KEY_IS_DIRECTORY -> of(S3ErrorCode.KEY_IS_FOLDER, message);
      case ORIGIN -> of(S3ErrorCode.OPERATION_ABORTED, message);
      case null, default -> of(S3ErrorCode.OPERATION_ABORTED);
    };
  }

  private static S3GatewayException invalid(@Nullable FailureReason reason, String message) {
    return switch (reason) {
      case CHECKSUM_MISMATCH -> of(S3ErrorCode.BAD_DIGEST, message);
      case INVALID_PART -> of(S3ErrorCode.INVALID_PART);
      case INVALID_PART_ORDER -> of(S3ErrorCode.INVALID_PART_ORDER);
      case ENTITY_TOO_SMALL -> of(S3ErrorCode.ENTITY_TOO_SMALL);
      case RETENTION_TOO_LONG -> of(S3ErrorCode.INVALID_RETENTION_PERIOD, message);
      case KEY -> of(S3ErrorCode.INVALID_ARGUMENT, message);
      case null, default -> of(S3ErrorCode.INVALID_REQUEST, message);
    };
  }
}
