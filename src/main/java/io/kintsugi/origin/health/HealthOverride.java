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

/// An operator's word on the health of an origin. The catalog keeps it until its time is over, so
/// that a next life of this node goes by it as well.
public final class HealthOverride {
  private static final Logger LOG = LoggerFactory.getLogger(HealthOverride.class);

  /// What is forced for longer is forgotten by people.
  private static final Duration MAX = Duration.ofDays(30);

  private static final Duration ASK_AGAIN = Duration.ofSeconds(5);

  private final RuntimeEnvironment env;
  private final MonitoredOrigin origin;

  /// Whether it is known what an earlier life was told.
  private boolean known;

  public HealthOverride(RuntimeEnvironment env, MonitoredOrigin origin) {
    this.env = env;
    this.origin = origin;
  }

  /// Goes by what an earlier life was told. A catalog that does not answer stops nobody: it is
  /// asked again until it does.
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
              "origin={} forced health not read: {}", id, KintsugiException.from(cause).text());
          env.after(ASK_AGAIN, this::recall);
          return Future.succeededFuture(this);
        });
  }

  /// A word whose time was over while nobody served the origin is none.
  private void apply(ForcedWord found) {
    var until = found.until();
    if (found.state() != null && until != null && until.isAfter(env.clock().instant())) {
      LOG.info("origin={} forced={} until={}", found.originId(), found.state(), until);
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
          FailureCode.INVALID_REQUEST, "until must lie within the next 30 days", "field", "until");
    }
    return env.bus()
        .request(
            CatalogRegistryContract.SAVE_FORCED_HEALTH,
            new ForcedWord(wanted.originId(), state, until))
        .map(_ -> {
          known = true;
          LOG.info("origin={} forced={} until={}", wanted.originId(), state, until);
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
