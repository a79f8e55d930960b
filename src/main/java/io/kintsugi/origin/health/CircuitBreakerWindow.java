package io.kintsugi.origin.health;

import io.kintsugi.core.Pure;
import java.util.Locale;

/// Immutable sliding-window state of a circuit breaker. It opens when at least half of the recent
/// calls were slow or failed, and closes after [#TRIALS] successful trial calls.
///
/// @param outcomes two bits per call, with the newest in the lowest bits
/// @param openUntilMillis when an open breaker admits its first trial call
@Pure
record CircuitBreakerWindow(
    State state,
    long outcomes,
    int calls,
    long openUntilMillis,
    int activeTrials,
    int successfulTrials) {
  static final CircuitBreakerWindow CLOSED = new CircuitBreakerWindow(State.CLOSED, 0, 0, 0, 0, 0);

  static final int WINDOW_SIZE = 20;

  /// The failure rate is ignored below this number of calls.
  private static final int MIN_CALLS = 10;

  /// While half-open, both the concurrency limit and the successes needed to close.
  static final int TRIALS = 3;

  private static final int OUTCOME_BITS = 2;
  private static final int OUTCOME_MASK = 3;

  enum State {
    CLOSED,
    OPEN,
    HALF_OPEN;

    String label() {
      return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
  }

  enum Outcome {
    SUCCESS(1),
    SLOW(2),
    FAILED(3);

    private final long code;

    Outcome(long code) {
      this.code = code;
    }
  }

  /// Whether a call may proceed, and the resulting state.
  record Admission(boolean admitted, CircuitBreakerWindow window) {}

  Admission admit(long nowMillis) {
    return switch (state) {
      case CLOSED -> new Admission(true, this);
      case OPEN ->
          nowMillis < openUntilMillis
              ? new Admission(false, this)
              : new Admission(
                  true, new CircuitBreakerWindow(State.HALF_OPEN, 0, 0, openUntilMillis, 1, 0));
      case HALF_OPEN ->
          activeTrials >= TRIALS
              ? new Admission(false, this)
              : new Admission(
                  true,
                  new CircuitBreakerWindow(
                      state, outcomes, calls, openUntilMillis, activeTrials + 1, successfulTrials));
    };
  }

  /// Releases the trial slot of an admitted call without recording an outcome.
  CircuitBreakerWindow onCallEnded() {
    return state == State.HALF_OPEN
        ? new CircuitBreakerWindow(
            state,
            outcomes,
            calls,
            openUntilMillis,
            Math.max(0, activeTrials - 1),
            successfulTrials)
        : this;
  }

  /// Records the outcome of an operation.
  ///
  /// @param openMillis how long the breaker stays open if this outcome opens it
  CircuitBreakerWindow recordOutcome(Outcome outcome, long nowMillis, long openMillis) {
    long newOutcomes =
        ((outcomes << OUTCOME_BITS) | outcome.code) & ((1L << (OUTCOME_BITS * WINDOW_SIZE)) - 1);
    int newCalls = Math.min(WINDOW_SIZE, calls + 1);
    var next =
        new CircuitBreakerWindow(
            state, newOutcomes, newCalls, openUntilMillis, activeTrials, successfulTrials);
    return switch (state) {
      case OPEN -> next;
      case CLOSED -> next.exceedsThreshold() ? next.open(nowMillis, openMillis) : next;
      case HALF_OPEN ->
          switch (outcome) {
            case FAILED, SLOW -> next.open(nowMillis, openMillis);
            case SUCCESS ->
                successfulTrials + 1 >= TRIALS
                    ? CLOSED
                    : new CircuitBreakerWindow(
                        state,
                        newOutcomes,
                        newCalls,
                        openUntilMillis,
                        activeTrials,
                        successfulTrials + 1);
          };
    };
  }

  CircuitBreakerWindow open(long nowMillis, long openMillis) {
    return new CircuitBreakerWindow(State.OPEN, outcomes, calls, nowMillis + openMillis, 0, 0);
  }

  /// Allows trial calls after a successful probe.
  CircuitBreakerWindow halfOpen() {
    return state == State.OPEN
        ? new CircuitBreakerWindow(State.HALF_OPEN, 0, 0, openUntilMillis, 0, 0)
        : this;
  }

  private boolean exceedsThreshold() {
    return calls >= MIN_CALLS && 2 * (count(Outcome.SLOW) + count(Outcome.FAILED)) >= calls;
  }

  int count(Outcome outcome) {
    int count = 0;
    for (int i = 0; i < calls; i++) {
      if (((outcomes >>> (OUTCOME_BITS * i)) & OUTCOME_MASK) == outcome.code) {
        count++;
      }
    }
    return count;
  }
}
