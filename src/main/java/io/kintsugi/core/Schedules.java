package io.kintsugi.core;

import java.time.Duration;
import java.time.Instant;

/// The rule for schedules that count from a stored time: a time in the future was recorded by a
/// wrong clock, and must not postpone anything.
@Pure
public final class Schedules {
  /// Allows for the differences between the clocks of nodes and the database.
  private static final Duration MAX_CLOCK_SKEW = Duration.ofMinutes(1);

  private Schedules() {}

  /// Returns whether the interval has passed since an event, or the event is in the future.
  public static boolean isDue(Instant event, Duration interval, Instant now) {
    return !now.isBefore(event.plus(interval)) || isInFuture(event, now);
  }

  public static boolean isInFuture(Instant event, Instant now) {
    return event.isAfter(now.plus(MAX_CLOCK_SKEW));
  }

  /// Returns when to repeat work whose cost grows with the store, so that it takes a tenth of the
  /// time. A run of less than a second causes no pause.
  public static Instant afterCostlyRun(Instant start, Instant end) {
    return end.plusSeconds(9 * Duration.between(start, end).toSeconds());
  }
}
