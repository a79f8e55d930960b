package io.kintsugi.maintenance.heal.repair;

import io.kintsugi.core.Pure;
import io.kintsugi.core.RetryPolicy;
import java.time.Duration;

/// Retry schedule of failed heal tasks: two short delays for transient errors, then exponential
/// backoff.
@Pure
public final class HealBackoff {
  /// Unrecoverable segments are rechecked because an origin may return with their shards.
  public static final Duration UNRECOVERABLE_DELAY = Duration.ofHours(1);

  private static final Duration FIRST_DELAY = Duration.ofSeconds(5);
  private static final Duration SECOND_DELAY = Duration.ofSeconds(30);
  private static final Duration BASE_DELAY = Duration.ofMinutes(1);
  private static final Duration MAX_DELAY = Duration.ofMinutes(64);

  private HealBackoff() {}

  /// Returns the delay before the next attempt.
  ///
  /// @param failures failed attempts so far, from 1; attempts ended by a process exit do not count
  public static Duration delayAfter(int failures) {
    if (failures <= 1) {
      return FIRST_DELAY;
    }
    if (failures == 2) {
      return SECOND_DELAY;
    }
    return RetryPolicy.exponentialDelay(BASE_DELAY, failures - 3, MAX_DELAY);
  }
}
