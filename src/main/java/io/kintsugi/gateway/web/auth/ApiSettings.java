package io.kintsugi.gateway.web.auth;

import com.fasterxml.jackson.annotation.JsonUnwrapped;
import io.kintsugi.gateway.web.connection.ListenerSettings;
import java.util.Map;

/// The settings that the REST and gRPC APIs have in common.
///
/// @param trustsLoopback whether local clients need no token, as in development mode
/// @param rateLimits requests per minute and token, for the classes that differ from their default
public record ApiSettings(
    @JsonUnwrapped ListenerSettings listener,
    boolean trustsLoopback,
    Map<RateLimitClass, Integer> rateLimits) {
  public ApiSettings {
    if (rateLimits.values().stream().anyMatch(perMinute -> perMinute < 1)) {
      throw new IllegalArgumentException("rateLimits must be at least 1: " + rateLimits);
    }
  }
}
