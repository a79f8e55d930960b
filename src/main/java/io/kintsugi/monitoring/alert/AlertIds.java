package io.kintsugi.monitoring.alert;

import io.kintsugi.core.RuntimeEnvironment;
import java.time.Instant;
import java.util.UUID;
import java.util.random.RandomGenerator;

/// Generates ids and timestamps.
final class AlertIds {
  private AlertIds() {}

  /// Returns a version 4 UUID.
  static String next(RandomGenerator random) {
    return new UUID(
            (random.nextLong() & ~0xF000L) | 0x4000L, (random.nextLong() >>> 2) | Long.MIN_VALUE)
        .toString();
  }

  /// Returns the time in whole milliseconds, which survive storage unchanged.
  static Instant now(RuntimeEnvironment env) {
    return Instant.ofEpochMilli(env.clock().millis());
  }
}
