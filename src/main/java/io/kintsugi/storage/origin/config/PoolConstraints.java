package io.kintsugi.storage.origin.config;

import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginRegistryContract.ChangePool;
import io.kintsugi.contract.origin.PoolConfig;
import io.kintsugi.core.Pure;
import io.kintsugi.core.ValidationErrors;
import java.util.Collection;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Validates the pool configuration and decides whether enough origins are healthy to accept
/// writes.
@Pure
public final class PoolConstraints {
  static final int MAX_ORIGINS = 10_000;
  private static final long MIN_INTERVAL_MILLIS = 100;

  /// Bounds how long an idle, failed origin can appear healthy.
  private static final long MAX_INTERVAL_MILLIS = 86_400_000;

  private PoolConstraints() {}

  public static PoolConfig merge(PoolConfig current, ChangePool change) {
    return validate(
        new PoolConfig(
            Objects.requireNonNullElse(change.strategy(), current.strategy()),
            Objects.requireNonNullElse(change.replicationFactor(), current.replicationFactor()),
            Objects.requireNonNullElse(
                change.healthCheckIntervalMillis(), current.healthCheckIntervalMillis()),
            Objects.requireNonNullElse(change.autoFailover(), current.autoFailover()),
            Objects.requireNonNullElse(change.minHealthyBackends(), current.minHealthyBackends())));
  }

  /// Returns the configuration, or fails with INVALID_REQUEST or VALIDATION_ERROR.
  public static PoolConfig validate(PoolConfig config) {
    var errors = new ValidationErrors();
    checkCount(errors, "replication_factor", config.replicationFactor());
    checkCount(errors, "min_healthy_backends", config.minHealthyBackends());
    long millis = config.healthCheckIntervalMillis();
    errors.check(
        millis >= MIN_INTERVAL_MILLIS && millis <= MAX_INTERVAL_MILLIS,
        "health_check_interval",
        "must be from 100ms to 24h");
    errors.throwIfAny();
    return config;
  }

  private static void checkCount(ValidationErrors errors, String field, int count) {
    errors.check(
        count >= 1 && count <= MAX_ORIGINS,
        field,
        "must be 1 to " + MAX_ORIGINS + ", not " + count);
  }

  /// Returns why the pool rejects writes, or null if it accepts them.
  public static @Nullable String rejectionReason(
      PoolConfig config, Collection<OriginState> origins) {
    long healthy = origins.stream().filter(OriginState::online).count();
    // With a minimum of one, placement itself gives a more specific reason.
    return config.minHealthyBackends() == 1 || healthy >= config.minHealthyBackends()
        ? null
        : "Cannot write: %d origins are healthy, but min_healthy_backends requires %d"
            .formatted(healthy, config.minHealthyBackends());
  }

  /// Returns the number of durable copies that the Replicated strategy requires.
  public static int requiredAcks(PoolConfig config) {
    return Math.max(config.minHealthyBackends(), config.replicationFactor());
  }
}
