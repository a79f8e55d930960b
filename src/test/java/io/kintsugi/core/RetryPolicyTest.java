package io.kintsugi.core;

import static org.assertj.core.api.Assertions.assertThat;

import io.vertx.core.Future;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.DisplayName;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/// Tests retries (B6) in simulated time.
class RetryPolicyTest {
  private final SimulatedTime time = new SimulatedTime(null);
  private final List<Long> attemptMillis = new ArrayList<>();

  private Future<String> run(FailureCode code, int successfulAttempt) {
    return RetryPolicy.run(
        time,
        RetryPolicy.DELAYS,
        () -> {
          attemptMillis.add(time.nanos() / 1_000_000);
          return attemptMillis.size() == successfulAttempt
              ? Future.succeededFuture("well")
              : Future.failedFuture(KintsugiException.of(code, "not now"));
        });
  }

  @Test
  @DisplayName("test_retry_delays_match_spec")
  void retriesOnSpecifiedSchedule() {
    assertThat(RetryPolicy.DELAYS)
        .containsExactly(Duration.ofMillis(100), Duration.ofMillis(500), Duration.ofMillis(2_000));
    var outcome = run(FailureCode.UNAVAILABLE, -1);
    time.advance(Duration.ofSeconds(10));
    assertThat(attemptMillis).containsExactly(0L, 100L, 600L, 2_600L);
    assertThat(outcome.failed()).isTrue();
  }

  @Test
  @DisplayName("test_retry_config_default")
  void defaultsToThreeRetries() {
    assertThat(RetryPolicy.DELAYS).hasSize(3);
    assertThat(RetryPolicy.DELAYS.getFirst()).isEqualTo(Duration.ofMillis(100));
  }

  @Test
  @DisplayName("test_backoff_calculation")
  void usesFixedDelays() {
    run(FailureCode.UNAVAILABLE, -1);
    time.advance(Duration.ofSeconds(10));
    var delays = new ArrayList<Long>();
    for (int retry = 1; retry < attemptMillis.size(); retry++) {
      delays.add(attemptMillis.get(retry) - attemptMillis.get(retry - 1));
    }
    assertThat(delays).containsExactly(100L, 500L, 2_000L);
  }

  @Test
  @DisplayName("test_retry_with_backoff")
  void stopsRetryingAfterSuccess() {
    var outcome = run(FailureCode.TIMEOUT, 3);
    time.advance(Duration.ofMillis(599));
    assertThat(outcome.isComplete()).isFalse();
    time.advance(Duration.ofSeconds(10));
    assertThat(outcome.result()).isEqualTo("well");
    assertThat(attemptMillis).hasSize(3);
  }

  @ParameterizedTest
  @EnumSource(
      names = {"UNAVAILABLE", "TIMEOUT"},
      mode = EnumSource.Mode.EXCLUDE)
  @DisplayName("B6: permanent failures are not retried")
  void doesNotRetryPermanentFailures(FailureCode code) {
    assertThat(run(code, -1).failed()).isTrue();
    time.advance(Duration.ofSeconds(10));
    assertThat(attemptMillis).containsExactly(0L);
  }
}
