package io.kintsugi.origin.health;

import io.kintsugi.contract.origin.OriginHealthContract;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Vertx;
import java.time.Duration;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// The breakers of one origin, one for each kind of operation: what cannot be written may well be
/// read.
public final class CircuitBreakerGroup {
  private final Map<IoOperationType, OriginCircuitBreaker> breakers =
      new EnumMap<>(IoOperationType.class);

  /// @param slow an operation that takes longer is slow
  public CircuitBreakerGroup(Vertx vertx, RuntimeEnvironment env, String originId, Duration slow) {
    for (var operation : IoOperationType.values()) {
      if (operation != IoOperationType.PROBE) {
        breakers.put(operation, new OriginCircuitBreaker(vertx, env, originId, operation, slow));
      }
    }
  }

  /// Probes are listings to them.
  OriginCircuitBreaker of(IoOperationType operation) {
    return Objects.requireNonNull(
        breakers.get(operation == IoOperationType.PROBE ? IoOperationType.LIST : operation));
  }

  void probed(long nanos, boolean regained) {
    breakers.values().forEach(breaker -> breaker.probed(nanos, regained));
  }

  /// Which kinds do not get through as usual; null if all do.
  @Nullable String reason() {
    for (var entry : breakers.entrySet()) {
      if (!entry.getValue().isClosed()) {
        return "it fails or dawdles at each " + entry.getKey().word();
      }
    }
    return null;
  }

  List<OriginHealthContract.Breaker> states() {
    return breakers.values().stream().map(OriginCircuitBreaker::state).toList();
  }
}
