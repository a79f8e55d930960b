package io.kintsugi.gateway.rest.grpc;

import io.kintsugi.gateway.rest.json.ErrorResponse;
import io.vertx.grpc.common.GrpcStatus;
import io.vertx.grpc.server.GrpcServerResponse;
import java.util.Base64;

/// Ends a gRPC call with the status that corresponds to a REST error. The trailers carry the REST
/// error code and details.
final class GrpcErrorMapper {
  /// Clients commonly accept 8 KiB of trailers.
  private static final int MAX_DETAILS_BYTES = 3_000;

  private static final int MAX_MESSAGE_LENGTH = 1_000;

  private GrpcErrorMapper() {}

  static void fail(GrpcServerResponse<?, ?> response, ErrorResponse error) {
    var trailers = response.trailers();
    trailers.set("kintsugi-error-code", error.code().name());
    var details = error.details().toBuffer();
    if (!error.details().isEmpty() && details.length() <= MAX_DETAILS_BYTES) {
      trailers.set(
          "kintsugi-error-details-bin",
          Base64.getEncoder().withoutPadding().encodeToString(details.getBytes()));
    }
    var retryAfter = error.headers().get("Retry-After");
    if (retryAfter != null) {
      trailers.set("retry-after", retryAfter);
    }
    var message = error.message();
    response
        .status(status(error))
        .statusMessage(message.substring(0, Math.min(message.length(), MAX_MESSAGE_LENGTH)))
        .end();
  }

  private static GrpcStatus status(ErrorResponse error) {
    return switch (error.code()) {
      case INVALID_REQUEST, VALIDATION_ERROR -> GrpcStatus.INVALID_ARGUMENT;
      case AUTH_ERROR -> GrpcStatus.UNAUTHENTICATED;
      case FORBIDDEN -> GrpcStatus.PERMISSION_DENIED;
      case NOT_FOUND -> GrpcStatus.NOT_FOUND;
      case CONFLICT -> GrpcStatus.FAILED_PRECONDITION;
      case QUEUE_FULL, RATE_LIMIT_EXCEEDED, QUOTA_EXCEEDED, STORAGE_ERROR ->
          GrpcStatus.RESOURCE_EXHAUSTED;
      case CORRUPT -> GrpcStatus.DATA_LOSS;
      case INTERNAL_ERROR -> GrpcStatus.INTERNAL;
      case RAFT_ERROR, UNAVAILABLE -> GrpcStatus.UNAVAILABLE;
    };
  }
}
