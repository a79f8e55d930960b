package io.kintsugi.gateway.rest.json;

import io.kintsugi.core.bus.RpcMethod;
import io.vertx.core.json.JsonObject;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import org.jspecify.annotations.Nullable;

/// Builds the `{success, data, timestamp}` envelope of successful REST responses.
public final class ResponseEnvelope {
  private ResponseEnvelope() {}

  public static JsonObject success(JsonObject data, Instant now) {
    return new JsonObject().put("success", true).put("data", data).put("timestamp", time(now));
  }

  /// Formats an instant with second precision, such as `2024-01-15T10:30:00Z`.
  public static String time(Instant instant) {
    return instant.truncatedTo(ChronoUnit.SECONDS).toString();
  }

  public static @Nullable String timeOrNull(@Nullable Instant instant) {
    return instant == null ? null : time(instant);
  }

  /// Returns the reason for a task's state without the bus addresses that it may quote.
  public static @Nullable String reasonOrNull(@Nullable String reason) {
    return reason == null ? null : RpcMethod.redactAddresses(reason);
  }
}
