package io.kintsugi.storage.driver.support;

import java.time.Duration;

/// Limits and timeouts of a [ConnectionPool].
///
/// @param timeout applies to each request and to the whole connection setup
/// @param idleTimeout a connection unused for this long is not reused
/// @param maxAge an older connection is retired once it has no borrowers
public record ConnectionPoolSettings(
    int maxConnections, Duration timeout, Duration idleTimeout, Duration maxAge) {
  public static final ConnectionPoolSettings DEFAULT =
      new ConnectionPoolSettings(
          4, Duration.ofSeconds(30), Duration.ofMinutes(5), Duration.ofHours(1));

  public ConnectionPoolSettings {
    if (maxConnections < 1) {
      throw new IllegalArgumentException("connections must be positive: " + maxConnections);
    }
    for (var time : new Duration[] {timeout, idleTimeout, maxAge}) {
      if (time.isNegative() || time.isZero()) {
        throw new IllegalArgumentException("durations must be positive: " + time);
      }
    }
  }

  public ConnectionPoolSettings withTimeout(Duration newTimeout) {
    return new ConnectionPoolSettings(maxConnections, newTimeout, idleTimeout, maxAge);
  }
}
