package io.kintsugi.metadata.access;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.catchThrowable;

import io.kintsugi.contract.access.AccessContract.CountTokenRequest;
import io.kintsugi.gateway.rest.json.ErrorResponse;
import io.kintsugi.gateway.web.auth.RateLimitClass;
import io.vertx.core.json.JsonObject;
import java.time.Duration;
import java.time.Instant;
import org.junit.jupiter.api.Test;

/// Tests the rate limits per token and their error response (E7).
class TokenRateLimiterTest {
  private static final Instant START = Instant.parse("2024-01-20T15:30:00Z");

  private long nanos;
  private final TokenRateLimiter limiter =
      new TokenRateLimiter(() -> START.plusNanos(nanos), () -> nanos);

  @Test
  void requestBeyondTheLimitIsRejectedUntilTheWindowEnds() {
    for (int i = 0; i < 1_000; i++) {
      acquire("a", RateLimitClass.CONTROL);
    }
    nanos += Duration.ofMillis(20_500).toNanos();

    var error = ErrorResponse.of(catchThrowable(() -> acquire("a", RateLimitClass.CONTROL)));
    assertThat(error.status()).isEqualTo(429);
    assertThat(error.message()).isEqualTo("Too many requests");
    assertThat(error.headers()).containsEntry("Retry-After", "40");
    assertThat(error.details())
        .isEqualTo(
            JsonObject.of("limit", 1_000, "window", "1m", "reset_at", "2024-01-20T15:31:00Z"));
    assertThatCode(() -> acquire("b", RateLimitClass.CONTROL)).doesNotThrowAnyException();
    assertThatCode(() -> acquire("a", RateLimitClass.ADMIN)).doesNotThrowAnyException();
    assertThatCode(() -> acquire("node-2", "a", RateLimitClass.CONTROL)).doesNotThrowAnyException();

    nanos += Duration.ofSeconds(40).toNanos();
    assertThatCode(() -> acquire("a", RateLimitClass.CONTROL)).doesNotThrowAnyException();
  }

  private void acquire(String token, RateLimitClass limitClass) {
    acquire("node-1", token, limitClass);
  }

  private void acquire(String node, String token, RateLimitClass limitClass) {
    limiter
        .count(
            new CountTokenRequest(node, token, limitClass.label(), limitClass.defaultPerMinute()))
        .await();
  }
}
