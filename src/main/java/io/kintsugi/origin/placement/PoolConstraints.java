package io.kintsugi.origin.placement;

import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginRegistryContract.ChangePool;
import io.kintsugi.contract.origin.PoolConfig;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.Pure;
import java.util.Arrays;
import java.util.Collection;
import java.util.Objects;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/// Validates the pool configuration and decides whether enough origins are healthy to accept
/// writes.
@Pure
public final class PoolConstraints {
  static final int ORIGINS_MAX = 10_000;
  private static final long INTERVAL_MIN_MILLIS = 100;

  /// Bounds how long an idle, failed origin can appear healthy.
  private static final long INTERVAL_MAX_MILLIS = 86_400_000;

  private PoolConstraints() {}

  static PoolConfig changed(PoolConfig old, ChangePool change) {
    return normal(
        new PoolConfig(
            Objects.requireNonNullElse(change.strategy(), old.strategy()),
            Objects.requireNonNullElse(change.replicationFactor(), old.replicationFactor()),
            Objects.requireNonNullElse(
                change.healthCheckIntervalMillis(), old.healthCheckIntervalMillis()),
            Objects.requireNonNullElse(change.autoFailover(), old.autoFailover()),
            Objects.requireNonNullElse(change.minHealthyBackends(), old.minHealthyBackends())));
  }

  /// Returns the configuration, or fails with INVALID_REQUEST.
  public static PoolConfig normal(PoolConfig given) {
    var strategy = PlacementPolicy.Strategy.parse(given.strategy());
    if (given.strategy().isEmpty() || strategy.isEmpty()) {
      throw wrong(
          "strategy",
          "unknown strategy '%s'; valid strategies: %s"
              .formatted(
                  given.strategy(),
                  Arrays.stream(PlacementPolicy.Strategy.values())
                      .map(PlacementPolicy.Strategy::label)
                      .collect(Collectors.joining(", "))));
    }
    requireCount("replication_factor", given.replicationFactor());
    requireCount("min_healthy_backends", given.minHealthyBackends());
    long millis = given.healthCheckIntervalMillis();
    if (millis < INTERVAL_MIN_MILLIS || millis > INTERVAL_MAX_MILLIS) {
      throw wrong("health_check_interval", "health_check_interval must be from 100ms to 24h");
    }
    return given;
  }

  private static void requireCount(String field, int count) {
    if (count < 1 || count > ORIGINS_MAX) {
      throw wrong(field, field + " must be 1 to " + ORIGINS_MAX + ", not " + count);
    }
  }

  private static KintsugiException wrong(String field, String message) {
    return KintsugiException.of(FailureCode.INVALID_REQUEST, "Invalid pool configuration: " + message, "field", field);
  }

  /// Returns why the pool rejects writes, or null if it accepts them.
  static @Nullable String refusal(PoolConfig config, Collection<OriginState> origins) {
    long healthy = origins.stream().filter(PoolConstraints::isHealthy).count();
    // With a minimum of one, placement itself gives a more specific reason.
    return config.minHealthyBackends() == 1 || healthy >= config.minHealthyBackends()
        ? null
        : "Cannot write: %d origins are healthy, but min_healthy_backends requires %d"
            .formatted(healthy, config.minHealthyBackends());
  }

  /// Returns the number of durable copies that the Replicated strategy requires.
  static int acknowledged(PoolConfig config) {
    return Math.max(config.minHealthyBackends(), config.replicationFactor());
  }

  /// Degraded origins, such as full ones, count as healthy here.
  static boolean isHealthy(OriginState origin) {
    return origin.marker().equals("ours")
        && (origin.health().equals("healthy") || origin.health().equals("degraded"));
  }
}
