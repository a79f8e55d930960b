package io.kintsugi.heal.queue;

import io.kintsugi.core.Pure;
import java.time.Duration;

/// Retry schedule of failed heal tasks: two short delays for transient errors, then exponential
/// backoff.
@Pure
public final class HealBackoff {
  /// Unrecoverable segments are rechecked because an origin may return with their shards.
  public static final Duration UNRECOVERABLE = Duration.ofHours(1);

  private static final Duration FIRST = Duration.ofSeconds(5);
  private static final Duration SECOND = Duration.ofSeconds(30);
  private static final Duration THIRD = Duration.ofMinutes(1);
  private static final int DOUBLINGS_MAX = 6;

  private HealBackoff() {}

  /// @param failures failed attempts so far, from 1; attempts ended by a process exit do not count
  public static Duration after(int failures) {
    if (failures <= 1) {
      return FIRST;
    }
    if (failures == 2) {
      return SECOND;
    }
    return THIRD.multipliedBy(1L << Math.min(failures - 3, DOUBLINGS_MAX));
  }
}
