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
    State state, long outcomes, int calls, long untilMillis, int trying, int good) {
  static final CircuitBreakerWindow CLOSED = new CircuitBreakerWindow(State.CLOSED, 0, 0, 0, 0, 0);

  static final int WINDOW = 20;

  /// The failure rate is ignored below this number of calls.
  private static final int CALLS_MIN = 10;

  /// While half-open, both the concurrency limit and the successes needed to close.
  static final int TRIALS = 3;

  private static final int BITS = 2;
  private static final int MASK = 3;

  enum State {
    CLOSED,
    OPEN,
    HALF_OPEN;

    String word() {
      return name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
  }

  enum Outcome {
    WELL(1),
    SLOW(2),
    FAILED(3);

    private final long code;

    Outcome(long code) {
      this.code = code;
    }
  }

  /// Whether a call may proceed, and the resulting state.
  record Admission(boolean admitted, CircuitBreakerWindow gate) {}

  Admission admit(long nowMillis) {
    return switch (state) {
      case CLOSED -> new Admission(true, this);
      case OPEN ->
          nowMillis < untilMillis
              ? new Admission(false, this)
              : new Admission(
                  true, new CircuitBreakerWindow(State.HALF_OPEN, 0, 0, untilMillis, 1, 0));
      case HALF_OPEN ->
          trying >= TRIALS
              ? new Admission(false, this)
              : new Admission(
                  true,
                  new CircuitBreakerWindow(state, outcomes, calls, untilMillis, trying + 1, good));
    };
  }

  /// Releases the trial slot of an admitted call without recording an outcome.
  CircuitBreakerWindow left() {
    return state == State.HALF_OPEN
        ? new CircuitBreakerWindow(
            state, outcomes, calls, untilMillis, Math.max(0, trying - 1), good)
        : this;
  }

  /// Records the outcome of an operation.
  ///
  /// @param openMillis how long the breaker stays open if this outcome opens it
  CircuitBreakerWindow saw(Outcome outcome, long nowMillis, long openMillis) {
    long seen = ((outcomes << BITS) | outcome.code) & ((1L << (BITS * WINDOW)) - 1);
    int counted = Math.min(WINDOW, calls + 1);
    var next = new CircuitBreakerWindow(state, seen, counted, untilMillis, trying, good);
    return switch (state) {
      case OPEN -> next;
      case CLOSED -> next.isBad() ? next.opened(nowMillis, openMillis) : next;
      case HALF_OPEN ->
          switch (outcome) {
            case FAILED, SLOW -> next.opened(nowMillis, openMillis);
            case WELL ->
                good + 1 >= TRIALS
                    ? CLOSED
                    : new CircuitBreakerWindow(state, seen, counted, untilMillis, trying, good + 1);
          };
    };
  }

  CircuitBreakerWindow opened(long nowMillis, long openMillis) {
    return new CircuitBreakerWindow(State.OPEN, outcomes, calls, nowMillis + openMillis, 0, 0);
  }

  /// Allows trial calls after a successful probe.
  CircuitBreakerWindow tried() {
    return state == State.OPEN
        ? new CircuitBreakerWindow(State.HALF_OPEN, 0, 0, untilMillis, 0, 0)
        : this;
  }

  private boolean isBad() {
    return calls >= CALLS_MIN && 2 * (count(Outcome.SLOW) + count(Outcome.FAILED)) >= calls;
  }

  int count(Outcome outcome) {
    int count = 0;
    for (int i = 0; i < calls; i++) {
      if (((outcomes >>> (BITS * i)) & MASK) == outcome.code) {
        count++;
      }
    }
    return count;
  }
}
