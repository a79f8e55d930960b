package io.kintsugi.origin.health;

import io.kintsugi.contract.catalog.CatalogRegistryContract;
import io.kintsugi.contract.catalog.CatalogRegistryContract.ForcedWord;
import io.kintsugi.contract.catalog.CatalogRegistryContract.GetForcedHealth;
import io.kintsugi.contract.origin.OriginHealthContract.ForceHealth;
import io.kintsugi.contract.origin.OriginHealthContract.OriginHealth;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.origin.runtime.MonitoredOrigin;
import io.vertx.core.Future;
import java.time.Duration;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Applies an operator's health override to an origin and stores it in the catalog, so that it
/// survives restarts until it expires.
public final class HealthOverride {
  private static final Logger LOG = LoggerFactory.getLogger(HealthOverride.class);

  /// Limits the effect of an override that the operator forgets to clear.
  private static final Duration MAX = Duration.ofDays(30);

  private static final Duration ASK_AGAIN = Duration.ofSeconds(5);

  private final RuntimeEnvironment env;
  private final MonitoredOrigin origin;

  /// Prevents a delayed restore from overwriting a newer override.
  private boolean known;

  public HealthOverride(RuntimeEnvironment env, MonitoredOrigin origin) {
    this.env = env;
    this.origin = origin;
  }

  /// Loads the stored override. If the catalog is unavailable, succeeds anyway and retries in the
  /// background.
  public Future<HealthOverride> recall() {
    var id = origin.state().id();
    return env.bus()
        .request(CatalogRegistryContract.GET_FORCED_HEALTH, new GetForcedHealth(id))
        .map(found -> {
          if (!known) {
            known = true;
            apply(found);
          }
          return this;
        })
        .recover(cause -> {
          LOG.debug(
              "Failed to load health override origin={} error={}", id, KintsugiException.from(cause).text());
          env.after(ASK_AGAIN, this::recall);
          return Future.succeededFuture(this);
        });
  }

  /// Ignores an override that expired while the origin was not running.
  private void apply(ForcedWord found) {
    var until = found.until();
    if (found.state() != null && until != null && until.isAfter(env.clock().instant())) {
      LOG.info("Health override restored origin={} state={} until={}", found.originId(), found.state(), until);
      origin.vitals().force(word(found.state()), until);
    }
  }

  public Future<OriginHealth> say(ForceHealth wanted) {
    var state = wanted.state();
    var word = state == null ? null : word(state);
    var until = state == null ? null : wanted.until();
    var now = env.clock().instant();
    if (state != null && (until == null || !until.isAfter(now) || until.isAfter(now.plus(MAX)))) {
      throw KintsugiException.of(
          FailureCode.INVALID_REQUEST, "until must be within the next 30 days", "field", "until");
    }
    return env.bus()
        .request(
            CatalogRegistryContract.SAVE_FORCED_HEALTH,
            new ForcedWord(wanted.originId(), state, until))
        .map(_ -> {
          known = true;
          LOG.info("Health override set origin={} state={} until={}", wanted.originId(), state, until);
          origin.vitals().force(word, until);
          return origin.health();
        });
  }

  private static HealthState.@Nullable Word word(String state) {
    return switch (state) {
      case "healthy" -> HealthState.Word.HEALTHY;
      case "unhealthy" -> HealthState.Word.UNHEALTHY;
      default ->
          throw KintsugiException.of(
              FailureCode.INVALID_REQUEST,
              "state must be healthy or unhealthy, not " + state,
              "field",
              "state");
    };
  }
}
