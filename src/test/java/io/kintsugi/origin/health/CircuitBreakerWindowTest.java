package io.kintsugi.origin.health;

import static org.assertj.core.api.Assertions.assertThat;

import io.kintsugi.origin.health.CircuitBreakerWindow.Outcome;
import io.kintsugi.origin.health.CircuitBreakerWindow.State;
import org.junit.jupiter.api.Test;

/// Tests the rate threshold and the trial calls of the circuit breaker (B6).
class CircuitBreakerWindowTest {
  private CircuitBreakerWindow window = CircuitBreakerWindow.CLOSED;

  private void recordOutcomes(Outcome outcome, int times) {
    for (int i = 0; i < times; i++) {
      window = window.recordOutcome(outcome, 0, 2_000);
    }
  }

  private boolean admit(long nowMillis) {
    var admission = window.admit(nowMillis);
    window = admission.window();
    return admission.admitted();
  }

  @Test
  void staysClosedBelowMinimumCalls() {
    recordOutcomes(Outcome.SLOW, 9);
    assertThat(window.state()).isEqualTo(State.CLOSED);
    assertThat(admit(0)).isTrue();
  }

  @Test
  void opensWhenHalfOfCallsAreSlow() {
    recordOutcomes(Outcome.SUCCESS, 10);
    recordOutcomes(Outcome.SLOW, 9);
    assertThat(window.state()).isEqualTo(State.CLOSED);
    recordOutcomes(Outcome.SLOW, 1);
    assertThat(window.state()).isEqualTo(State.OPEN);
    assertThat(window.count(Outcome.SLOW)).isEqualTo(10);
    assertThat(admit(1_999)).isFalse();
  }

  @Test
  void countsOnlyLastTwentyCalls() {
    recordOutcomes(Outcome.SLOW, 4);
    recordOutcomes(Outcome.SUCCESS, 30);
    assertThat(window.calls()).isEqualTo(CircuitBreakerWindow.WINDOW_SIZE);
    assertThat(window.count(Outcome.SLOW)).isZero();
    assertThat(window.count(Outcome.SUCCESS)).isEqualTo(CircuitBreakerWindow.WINDOW_SIZE);
  }

  @Test
  void closesAfterSuccessfulTrials() {
    window = window.open(0, 2_000);
    for (int i = 0; i < CircuitBreakerWindow.TRIALS; i++) {
      assertThat(admit(2_000)).isTrue();
    }
    assertThat(admit(2_000)).isFalse();
    window = window.recordOutcome(Outcome.SUCCESS, 2_100, 2_000).onCallEnded();
    assertThat(window.state()).isEqualTo(State.HALF_OPEN);
    assertThat(admit(2_100)).isTrue();
    window = window.recordOutcome(Outcome.SUCCESS, 2_100, 2_000).onCallEnded();
    window = window.recordOutcome(Outcome.SUCCESS, 2_100, 2_000).onCallEnded();
    assertThat(window).isEqualTo(CircuitBreakerWindow.CLOSED);
  }

  @Test
  void failedTrialReopens() {
    window = window.open(0, 2_000);
    assertThat(admit(2_000)).isTrue();
    window = window.recordOutcome(Outcome.FAILED, 2_500, 2_000).onCallEnded();
    assertThat(admit(4_499)).isFalse();
    assertThat(admit(4_500)).isTrue();
  }

  @Test
  void recoveryAllowsTrialsImmediately() {
    window = window.open(0, 2_000).halfOpen();
    assertThat(admit(0)).isTrue();
    assertThat(CircuitBreakerWindow.CLOSED.halfOpen()).isEqualTo(CircuitBreakerWindow.CLOSED);
  }
}
