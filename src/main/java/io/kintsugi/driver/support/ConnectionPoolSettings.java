package io.kintsugi.driver.support;

import java.time.Duration;

/// Limits and timeouts of a [ConnectionPool].
///
/// @param timeout applies to each request and to the whole connection setup
/// @param idleTimeout a connection unused for this long is not reused
/// @param maxAge an older connection is retired once it has no borrowers
public record ConnectionPoolSettings(
    int connections, Duration timeout, Duration idle, Duration maxAge) {
  public static final ConnectionPoolSettings USUAL =
      new ConnectionPoolSettings(
          4, Duration.ofSeconds(30), Duration.ofMinutes(5), Duration.ofHours(1));

  public ConnectionPoolSettings {
    if (connections < 1) {
      throw new IllegalArgumentException("connections must be positive: " + connections);
    }
    for (var time : new Duration[] {timeout, idle, maxAge}) {
      if (time.isNegative() || time.isZero()) {
        throw new IllegalArgumentException("durations must be positive: " + time);
      }
    }
  }

  public ConnectionPoolSettings within(Duration other) {
    return new ConnectionPoolSettings(connections, other, idle, maxAge);
  }
}
