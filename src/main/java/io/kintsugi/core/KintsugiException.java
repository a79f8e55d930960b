package io.kintsugi.core;

import java.util.HashMap;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/// An expected failure with a stable [FailureCode], a human-readable message and machine-readable
/// details. All three are sent across the bus. No stack trace is captured, because it would only
/// show an event loop callback.
public final class KintsugiException extends RuntimeException {
  private final FailureCode code;
  private final transient Map<String, String> details;

  public KintsugiException(FailureCode code, String message, Map<String, String> details) {
    this(code, message, details, null);
  }

  private KintsugiException(
      FailureCode code, String message, Map<String, String> details, @Nullable Throwable cause) {
    super(message, cause, false, false);
    this.code = code;
    this.details = Map.copyOf(details);
  }

  public static KintsugiException of(FailureCode code, String message) {
    return new KintsugiException(code, message, Map.of());
  }

  public static KintsugiException of(
      FailureCode code, String message, @Nullable FailureReason reason) {
    return reason == null
        ? of(code, message)
        : of(code, message, FailureReason.DETAIL_NAME, reason.toString());
  }

  /// Creates a failure with one detail.
  public static KintsugiException of(FailureCode code, String message, String name, String value) {
    return new KintsugiException(code, message, Map.of(name, value));
  }

  public static KintsugiException invalid(String message) {
    return of(FailureCode.INVALID_REQUEST, message);
  }

  public static KintsugiException invalid(String message, FailureReason reason) {
    return of(FailureCode.INVALID_REQUEST, message, reason);
  }

  public static KintsugiException notFound(String message) {
    return of(FailureCode.NOT_FOUND, message);
  }

  public static KintsugiException notFound(String message, FailureReason reason) {
    return of(FailureCode.NOT_FOUND, message, reason);
  }

  public static KintsugiException conflict(String message) {
    return of(FailureCode.CONFLICT, message);
  }

  public static KintsugiException conflict(String message, FailureReason reason) {
    return of(FailureCode.CONFLICT, message, reason);
  }

  public static KintsugiException unavailable(String message) {
    return of(FailureCode.UNAVAILABLE, message);
  }

  public static KintsugiException unavailable(String message, @Nullable FailureReason reason) {
    return of(FailureCode.UNAVAILABLE, message, reason);
  }

  public static KintsugiException forbidden(String message) {
    return of(FailureCode.FORBIDDEN, message);
  }

  public static KintsugiException cancelled(String message) {
    return of(FailureCode.CANCELLED, message);
  }

  /// Returns the first `KintsugiException` in the cause chain, or else an `INTERNAL_ERROR` that
  /// does not expose the original message.
  public static KintsugiException from(Throwable cause) {
    for (Throwable t = cause; t != null; t = t.getCause()) {
      if (t instanceof KintsugiException failure) {
        return failure;
      }
    }
    return of(FailureCode.INTERNAL_ERROR, "Internal error: " + cause.getClass().getSimpleName())
        .withCause(cause);
  }

  /// Returns a copy with the given cause. The cause is for local logs and is not sent across the
  /// bus.
  public KintsugiException withCause(Throwable cause) {
    return new KintsugiException(code, text(), details, cause);
  }

  /// Returns a copy with additional details. Existing details take precedence.
  public KintsugiException withDetails(Map<String, String> additional) {
    var merged = new HashMap<>(additional);
    merged.putAll(details);
    return new KintsugiException(code, text(), merged, getCause());
  }

  public @Nullable FailureReason reason() {
    return FailureReason.parse(detail(FailureReason.DETAIL_NAME));
  }

  public FailureCode code() {
    return code;
  }

  public String text() {
    var message = getMessage();
    return message == null ? code.name() : message;
  }

  public Map<String, String> details() {
    return details;
  }

  public @Nullable String detail(String name) {
    return details.get(name);
  }

  public boolean is(FailureCode other) {
    return code == other;
  }

  public boolean is(FailureReason other) {
    return other.toString().equals(detail(FailureReason.DETAIL_NAME));
  }
}
