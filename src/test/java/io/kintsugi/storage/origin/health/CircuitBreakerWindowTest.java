package io.kintsugi.storage.origin.health;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.storage.origin.health.CircuitBreakerWindow.Outcome;
import org.junit.jupiter.api.Test;

/// Tests the rate threshold of the circuit breaker (B6).
class CircuitBreakerWindowTest {
  private CircuitBreakerWindow window = CircuitBreakerWindow.EMPTY;

  private void recordOutcomes(Outcome outcome, int times) {
    for (int i = 0; i < times; i++) {
      window = window.add(outcome);
    }
  }

  @Test
  void staysClosedBelowMinimumCalls() {
    recordOutcomes(Outcome.SLOW, 9);
    assertThat(window.shouldTrip()).isFalse();
  }

  @Test
  void opensWhenHalfOfCallsAreSlow() {
    recordOutcomes(Outcome.SUCCESS, 10);
    recordOutcomes(Outcome.SLOW, 9);
    assertThat(window.shouldTrip()).isFalse();
    recordOutcomes(Outcome.SLOW, 1);
    assertThat(window.shouldTrip()).isTrue();
    assertThat(window.count(Outcome.SLOW)).isEqualTo(10);
  }

  @Test
  void countsOnlyLastTwentyCalls() {
    recordOutcomes(Outcome.SLOW, 4);
    recordOutcomes(Outcome.SUCCESS, 30);
    assertThat(window.calls()).isEqualTo(CircuitBreakerWindow.WINDOW_SIZE);
    assertThat(window.count(Outcome.SLOW)).isZero();
    assertThat(window.count(Outcome.SUCCESS)).isEqualTo(CircuitBreakerWindow.WINDOW_SIZE);
  }
}
