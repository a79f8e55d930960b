package io.kintsugi.storage.origin.health;

import io.kintsugi.core.RetryPolicy;
import java.time.Duration;
import java.time.Instant;

/// Decides for how long a refused write outweighs the probes that say the backend would accept one.
///
/// A probe does not see a user's quota or a cloud's cap, so only another write can tell whether the
/// condition has ended. Each such write that fails doubles the time until the next.
final class RefusalBackoff {
  private static final Duration INITIAL_DELAY = Duration.ofMinutes(1);
  private static final Duration MAX_DELAY = Duration.ofMinutes(16);

  /// A refusal this long after the last delay has ended starts over.
  private static final Duration MEMORY = Duration.ofHours(1);

  private Instant until = Instant.MIN;
  private int repeats;

  /// Starts a delay, unless one is running. Returns whether it did.
  boolean start(Instant now) {
    if (isActive(now)) {
      return false;
    }
    repeats = now.isBefore(until.plus(MEMORY)) ? repeats + 1 : 0;
    until = now.plus(RetryPolicy.exponentialDelay(INITIAL_DELAY, repeats, MAX_DELAY));
    return true;
  }

  boolean isActive(Instant now) {
    return now.isBefore(until);
  }

  void reset() {
    until = Instant.MIN;
  }
}
