package io.kintsugi.storage.origin.runtime;

import io.kintsugi.contract.origin.CatalogRegistryContract;
import io.kintsugi.contract.origin.CatalogRegistryContract.GetHealthOverride;
import io.kintsugi.contract.origin.CatalogRegistryContract.HealthOverrideRow;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.OriginHealthContract.ForceHealth;
import io.kintsugi.contract.origin.OriginHealthContract.OriginHealth;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.Schedules;
import io.vertx.core.Future;
import java.time.Duration;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Applies an operator's health override to an origin and stores it in the catalog, so that it
/// survives restarts until it expires.
public final class HealthOverride {
  private static final Logger LOG = LoggerFactory.getLogger(HealthOverride.class);

  /// Limits the effect of an override that the operator forgets to clear.
  private static final Duration MAX_DURATION = Duration.ofDays(30);

  private static final Duration RETRY_DELAY = Duration.ofSeconds(5);

  private final RuntimeEnvironment env;
  private final AbstractOrigin origin;

  /// Prevents a delayed restore from overwriting a newer override.
  private boolean initialized;

  public HealthOverride(RuntimeEnvironment env, AbstractOrigin origin) {
    this.env = env;
    this.origin = origin;
  }

  /// Loads the stored override. If the catalog is unavailable, succeeds anyway and retries in the
  /// background.
  public Future<HealthOverride> restore() {
    var id = origin.state().id();
    return env.bus()
        .request(CatalogRegistryContract.GET_HEALTH_OVERRIDE, new GetHealthOverride(id))
        .map(stored -> {
          if (!initialized) {
            initialized = true;
            apply(stored);
          }
          return this;
        })
        .recover(cause -> {
          LOG.debug(
              "Failed to load health override origin={} error={}",
              id,
              KintsugiException.from(cause).text());
          env.after(RETRY_DELAY, this::restore);
          return Future.succeededFuture(this);
        });
  }

  /// Ignores an override that expired while the origin was not running, or that was set while the
  /// clock was far ahead.
  private void apply(HealthOverrideRow stored) {
    var until = stored.until();
    if (stored.state() != null
        && until != null
        && !Schedules.isDue(until.minus(MAX_DURATION), MAX_DURATION, env.clock().instant())) {
      LOG.info(
          "Health override restored origin={} state={} until={}",
          stored.originId(),
          stored.state(),
          until);
      origin.healthTracker().setOverride(stored.state(), until);
    }
  }

  public Future<OriginHealth> set(ForceHealth request) {
    var state = request.state();
    if (state == HealthStatus.DEGRADED || state == HealthStatus.UNKNOWN) {
      throw KintsugiException.of(
          FailureCode.INVALID_REQUEST,
          "state must be healthy or unhealthy, not " + state,
          "field",
          "state");
    }
    var until = state == null ? null : request.until();
    var now = env.clock().instant();
    if (state != null
        && (until == null || !until.isAfter(now) || until.isAfter(now.plus(MAX_DURATION)))) {
      throw KintsugiException.of(
          FailureCode.INVALID_REQUEST, "until must be within the next 30 days", "field", "until");
    }
    return env.bus()
        .request(
            CatalogRegistryContract.SAVE_HEALTH_OVERRIDE,
            new HealthOverrideRow(request.originId(), state, until))
        .map(_ -> {
          initialized = true;
          LOG.info(
              "Health override set origin={} state={} until={}", request.originId(), state, until);
          origin.healthTracker().setOverride(state, until);
          return origin.healthReport();
        });
  }
}
