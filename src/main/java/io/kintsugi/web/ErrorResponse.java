package io.kintsugi.web;

import io.kintsugi.core.KintsugiException;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.time.Instant;
import java.util.Map;
import java.util.TreeMap;

/// A REST error response. It never exposes stack traces, bus addresses or the messages of
/// unexpected exceptions.
public record ErrorResponse(
    int status,
    RestErrorCode code,
    String message,
    JsonObject details,
    Map<String, String> headers) {
  private static final int PRECONDITION_FAILED = 412;
  private static final Map<String, String> RETRY_SOON = Map.of("Retry-After", "1");

  public ErrorResponse {
    headers = Map.copyOf(headers);
  }

  public static ErrorResponse of(int status, RestErrorCode code, String message) {
    return new ErrorResponse(status, code, message, new JsonObject(), Map.of());
  }

  public ErrorResponse with(String detail, String value) {
    return new ErrorResponse(status, code, message, details.copy().put(detail, value), headers);
  }

  public ErrorResponse header(String name, String value) {
    var more = new TreeMap<>(headers);
    more.put(name, value);
    return new ErrorResponse(status, code, message, details, more);
  }

  /// Maps a failure to its HTTP status and public error code.
  public static ErrorResponse of(KintsugiException failure) {
    return switch (failure.code()) {
      case INVALID_REQUEST -> said(RestErrorCode.INVALID_REQUEST, failure, oneField(failure));
      case INVALID_RANGE -> said(RestErrorCode.INVALID_REQUEST, failure, plain(failure));
      case VALIDATION_ERROR -> said(RestErrorCode.VALIDATION_ERROR, failure, fields(failure));
      case AUTH_ERROR -> said(RestErrorCode.AUTH_ERROR, failure, plain(failure));
      case FORBIDDEN -> said(RestErrorCode.FORBIDDEN, failure, plain(failure));
      case NOT_FOUND -> said(RestErrorCode.NOT_FOUND, failure, plain(failure));
      case CONFLICT -> said(RestErrorCode.CONFLICT, failure, plain(failure));
      case PRECONDITION_FAILED ->
          new ErrorResponse(
              PRECONDITION_FAILED,
              RestErrorCode.CONFLICT,
              failure.text(),
              plain(failure),
              Map.of());
      case QUEUE_FULL -> later(RestErrorCode.QUEUE_FULL, failure, failure.text());
      case RATE_LIMIT_EXCEEDED -> later(RestErrorCode.RATE_LIMIT_EXCEEDED, failure, failure.text());
      case CORRUPT -> said(RestErrorCode.CORRUPT, failure, plain(failure));
      case STORAGE_ERROR -> said(RestErrorCode.STORAGE_ERROR, failure, plain(failure));
      case INTERNAL_ERROR ->
          of(
              RestErrorCode.INTERNAL_ERROR.status(),
              RestErrorCode.INTERNAL_ERROR,
              "Internal error. Search the server log for this request's X-Request-Id.");
      case UNAVAILABLE -> later(unavailable(failure), failure, outside(failure));
      case TIMEOUT ->
          later(
              RestErrorCode.UNAVAILABLE,
              failure,
              "The request timed out and may or may not have been applied. Check before retrying.");
      case CANCELLED ->
          later(RestErrorCode.UNAVAILABLE, failure, "The request was cancelled");
    };
  }

  private static ErrorResponse said(
      RestErrorCode code, KintsugiException failure, JsonObject details) {
    return new ErrorResponse(code.status(), code, failure.text(), details, Map.of());
  }

  private static ErrorResponse later(
      RestErrorCode code, KintsugiException failure, String message) {
    return new ErrorResponse(code.status(), code, message, plain(failure), RETRY_SOON);
  }

  private static RestErrorCode unavailable(KintsugiException failure) {
    return "raft".equals(failure.detail("what"))
        ? RestErrorCode.RAFT_ERROR
        : RestErrorCode.UNAVAILABLE;
  }

  /// Hides the bus address of a missing handler, which is meaningless to clients.
  private static String outside(KintsugiException failure) {
    return failure.text().contains(".call.")
        ? "A component of this node is not responding. See /status/health."
        : failure.text();
  }

  private static JsonObject plain(KintsugiException failure) {
    var details = new JsonObject();
    new TreeMap<>(failure.details()).forEach(details::put);
    return details;
  }

  /// Formats a single invalid field as `{field, error}`, and passes other details through.
  private static JsonObject oneField(KintsugiException failure) {
    if (failure.details().size() == 1) {
      var only = failure.details().entrySet().iterator().next();
      if (failure.text().equals(only.getKey() + " " + only.getValue())) {
        return field(only.getKey(), only.getValue());
      }
    }
    return plain(failure);
  }

  private static JsonObject fields(KintsugiException failure) {
    var fields = new JsonArray();
    new TreeMap<>(failure.details()).forEach((name, error) -> fields.add(field(name, error)));
    return new JsonObject().put("fields", fields);
  }

  private static JsonObject field(String name, String error) {
    return new JsonObject().put("field", name).put("error", error);
  }

  public JsonObject body(Instant now) {
    return new JsonObject()
        .put("success", false)
        .put("error", true)
        .put("code", code.name())
        .put("message", message)
        .put("details", details)
        .put("timestamp", ResponseEnvelope.time(now));
  }

  public static ErrorResponse of(Throwable cause) {
    return of(KintsugiException.from(cause));
  }

  /// Returns whether the error indicates a bug.
  public boolean isUnexpected() {
    return code == RestErrorCode.INTERNAL_ERROR;
  }
}
