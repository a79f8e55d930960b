package io.kintsugi.storage.origin.health;

import io.kintsugi.core.Pure;

/// The recent outcomes of a circuit breaker's calls, which decide whether to trip it. It trips when
/// at least half of them were slow or failed, or when any of the [#TRIALS] calls after an open
/// period was.
///
/// @param outcomes two bits per call, with the newest in the lowest bits
/// @param onTrial whether the window started after an open period and has too few successes yet
@Pure
record CircuitBreakerWindow(long outcomes, int calls, boolean onTrial) {
  static final CircuitBreakerWindow EMPTY = new CircuitBreakerWindow(0, 0, false);
  static final CircuitBreakerWindow ON_TRIAL = new CircuitBreakerWindow(0, 0, true);

  static final int WINDOW_SIZE = 20;

  /// The failure rate is ignored below this number of calls.
  private static final int MIN_CALLS = 10;

  /// Both the concurrency limit of a trial and the successes that end it.
  static final int TRIALS = 3;

  private static final int OUTCOME_BITS = 2;
  private static final int OUTCOME_MASK = 3;

  enum Outcome {
    SUCCESS(1),
    SLOW(2),
    FAILED(3);

    private final long code;

    Outcome(long code) {
      this.code = code;
    }
  }

  CircuitBreakerWindow add(Outcome outcome) {
    long newOutcomes =
        ((outcomes << OUTCOME_BITS) | outcome.code) & ((1L << (OUTCOME_BITS * WINDOW_SIZE)) - 1);
    return new CircuitBreakerWindow(newOutcomes, Math.min(WINDOW_SIZE, calls + 1), onTrial);
  }

  boolean shouldTrip() {
    int bad = count(Outcome.SLOW) + count(Outcome.FAILED);
    return onTrial ? bad > 0 : calls >= MIN_CALLS && 2 * bad >= calls;
  }

  boolean hasPassedTrial() {
    return onTrial && calls >= TRIALS && !shouldTrip();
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
