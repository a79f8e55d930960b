package io.kintsugi.gateway.rest.json;

import io.kintsugi.common.authorization.RefusedCredential;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.bus.RpcMethod;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.time.Instant;
import java.util.List;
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
  private static final int RAFT_RETRY_SECONDS = 5;
  private static final Map<String, String> RETRY_SOON = Map.of("Retry-After", "1");

  public ErrorResponse {
    headers = Map.copyOf(headers);
  }

  public static ErrorResponse of(int status, RestErrorCode code, String message) {
    return new ErrorResponse(status, code, message, new JsonObject(), Map.of());
  }

  public ErrorResponse withDetail(String detail, String value) {
    return new ErrorResponse(status, code, message, details.copy().put(detail, value), headers);
  }

  public ErrorResponse withHeader(String name, String value) {
    var merged = new TreeMap<>(headers);
    merged.put(name, value);
    return new ErrorResponse(status, code, message, details, merged);
  }

  /// Maps a failure to its HTTP status and public error code.
  public static ErrorResponse of(KintsugiException failure) {
    return switch (failure.code()) {
      case INVALID_REQUEST ->
          withFailureMessage(RestErrorCode.INVALID_REQUEST, failure, singleFieldDetails(failure));
      case INVALID_RANGE ->
          withFailureMessage(RestErrorCode.INVALID_REQUEST, failure, detailsOf(failure));
      case VALIDATION_ERROR ->
          withFailureMessage(RestErrorCode.VALIDATION_ERROR, failure, fieldListDetails(failure));
      case AUTH_ERROR ->
          withFailureMessage(RestErrorCode.AUTH_ERROR, failure, detailsOf(failure))
              .withHeader("WWW-Authenticate", "Bearer");
      case FORBIDDEN -> withFailureMessage(RestErrorCode.FORBIDDEN, failure, detailsOf(failure));
      case QUOTA_EXCEEDED ->
          withFailureMessage(RestErrorCode.QUOTA_EXCEEDED, failure, detailsOf(failure));
      case NOT_FOUND -> withFailureMessage(RestErrorCode.NOT_FOUND, failure, detailsOf(failure));
      case CONFLICT -> withFailureMessage(RestErrorCode.CONFLICT, failure, detailsOf(failure));
      case PRECONDITION_FAILED ->
          new ErrorResponse(
              PRECONDITION_FAILED,
              RestErrorCode.CONFLICT,
              failure.text(),
              detailsOf(failure),
              Map.of());
      case QUEUE_FULL -> retryable(RestErrorCode.QUEUE_FULL, failure, failure.text());
      case RATE_LIMIT_EXCEEDED -> rateLimited(failure);
      case CORRUPT -> withFailureMessage(RestErrorCode.CORRUPT, failure, detailsOf(failure));
      case STORAGE_ERROR ->
          withFailureMessage(RestErrorCode.STORAGE_ERROR, failure, detailsOf(failure));
      case INTERNAL_ERROR ->
          of(
              RestErrorCode.INTERNAL_ERROR.status(),
              RestErrorCode.INTERNAL_ERROR,
              "Internal error. Search the server log for this request's X-Request-Id.");
      case UNAVAILABLE -> unavailable(failure);
      case TIMEOUT ->
          retryable(
              RestErrorCode.UNAVAILABLE,
              failure,
              "The request timed out and may or may not have been applied. Check before retrying.");
      case CANCELLED -> retryable(RestErrorCode.UNAVAILABLE, failure, "The request was cancelled");
    };
  }

  private static ErrorResponse withFailureMessage(
      RestErrorCode code, KintsugiException failure, JsonObject details) {
    return new ErrorResponse(code.status(), code, failure.text(), details, Map.of());
  }

  private static ErrorResponse retryable(
      RestErrorCode code, KintsugiException failure, String message) {
    return new ErrorResponse(code.status(), code, message, detailsOf(failure), RETRY_SOON);
  }

  /// Moves the waiting time from the details to the Retry-After header.
  private static ErrorResponse rateLimited(KintsugiException failure) {
    var response = retryable(RestErrorCode.RATE_LIMIT_EXCEEDED, failure, failure.text());
    var limit = failure.detail("limit");
    var retryAfter = failure.detail("retry_after");
    if (limit == null || retryAfter == null) {
      return response;
    }
    response.details().put("limit", Long.parseLong(limit)).remove("retry_after");
    return response.withHeader("Retry-After", retryAfter);
  }

  private static ErrorResponse unavailable(KintsugiException failure) {
    if (!failure.is(FailureReason.RAFT)) {
      return retryable(
          RestErrorCode.UNAVAILABLE, failure, RpcMethod.redactAddresses(failure.text()));
    }
    var response = retryable(RestErrorCode.RAFT_ERROR, failure, "Failed to achieve consensus");
    response
        .details()
        .put("retry_after", RAFT_RETRY_SECONDS + "s")
        .put("hint", RpcMethod.redactAddresses(failure.text()))
        .remove(FailureReason.DETAIL_NAME);
    for (var name : List.of("term", "required_nodes", "available_nodes")) {
      var number = failure.detail(name);
      if (number != null) {
        response.details().put(name, Long.parseLong(number));
      }
    }
    return response.withHeader("Retry-After", Integer.toString(RAFT_RETRY_SECONDS));
  }

  private static JsonObject detailsOf(KintsugiException failure) {
    var details = new JsonObject();
    new TreeMap<>(failure.details()).forEach(details::put);
    details.remove(RefusedCredential.DETAIL);
    return details;
  }

  /// Formats a single invalid field as `{field, constraint}`, and passes other details through.
  private static JsonObject singleFieldDetails(KintsugiException failure) {
    var text = failure.text();
    if (failure.details().size() == 1) {
      var only = failure.details().entrySet().iterator().next();
      if (text.equals(only.getKey() + " " + only.getValue())) {
        return JsonObject.of("field", only.getKey(), "constraint", only.getValue());
      }
    }
    var details = detailsOf(failure);
    var field = failure.detail("field");
    if (field != null && !details.containsKey("constraint")) {
      details.put(
          "constraint", text.startsWith(field + " ") ? text.substring(field.length() + 1) : text);
    }
    return details;
  }

  private static JsonObject fieldListDetails(KintsugiException failure) {
    var fields = new JsonArray();
    new TreeMap<>(failure.details())
        .forEach((name, error) -> fields.add(JsonObject.of("field", name, "error", error)));
    return new JsonObject().put("fields", fields);
  }

  /// The message of a VALIDATION_ERROR only repeats its fields, so the body has a fixed one.
  public JsonObject toJson(Instant now) {
    return new JsonObject()
        .put("success", false)
        .put("error", true)
        .put("code", code.name())
        .put(
            "message",
            code == RestErrorCode.VALIDATION_ERROR ? "Invalid request parameters" : message)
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
