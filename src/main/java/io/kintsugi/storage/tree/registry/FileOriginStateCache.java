package io.kintsugi.storage.tree.registry;

import io.kintsugi.common.job.IdlePacer;
import io.kintsugi.common.placement.OriginRank;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginFileReadContract;
import io.kintsugi.contract.origin.OriginFileReadContract.ListFileOrigins;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.storage.tree.lookup.FileReplica;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Caches the health of origins with the `files` role, updated by events and by polling.
public final class FileOriginStateCache {
  private static final Logger LOG = LoggerFactory.getLogger(FileOriginStateCache.class);
  private static final Duration RELOAD_INTERVAL = Duration.ofSeconds(2);

  private final RuntimeEnvironment env;
  private final Map<String, OriginState> states = new HashMap<>();
  private Runnable recoveryListener = () -> {};

  public FileOriginStateCache(RuntimeEnvironment env) {
    this.env = env;
  }

  public Future<Void> start() {
    env.bus().subscribe(OriginFileReadContract.FILE_ORIGIN_CHANGED, this::update);
    new IdlePacer(env).every(RELOAD_INTERVAL, this::load);
    return load();
  }

  /// Sets the task to run whenever an unreachable or stalled origin responds again.
  public void onOriginRecovered(Runnable task) {
    recoveryListener = task;
  }

  private void update(OriginState state) {
    boolean wasResponsive = isResponsive(state.id());
    states.put(state.id(), state);
    if (!wasResponsive && isResponsive(state.id())) {
      recoveryListener.run();
    }
  }

  /// Returns the origins that are reachable and have not stalled.
  public List<String> responsiveOrigins() {
    return states.keySet().stream().filter(this::isResponsive).sorted().toList();
  }

  private boolean isResponsive(String id) {
    return unreachableReason(id) == null && !isStalled(id);
  }

  public boolean isStalled(String id) {
    var state = states.get(id);
    return state != null && state.stalled();
  }

  Future<Void> load() {
    return env.bus()
        .request(OriginFileReadContract.LIST_FILE_ORIGINS, new ListFileOrigins())
        .map(found -> {
          var registeredIds = found.origins().stream().map(OriginState::id).toList();
          states.keySet().retainAll(registeredIds);
          found.origins().forEach(this::update);
          return (Void) null;
        })
        .recover(cause -> {
          LOG.debug(
              "Failed to reload file origins: error={}", KintsugiException.from(cause).text());
          return Future.succeededFuture();
        });
  }

  public @Nullable OriginState state(String id) {
    return states.get(id);
  }

  public boolean isRemote(String id) {
    var state = states.get(id);
    return state != null && state.kind() != OriginKind.LOCAL;
  }

  /// Returns why an origin should be skipped, or null if it should be tried. An unhealthy origin
  /// that currently responds, such as a flapping one, is tried because it may have the only
  /// replica.
  public @Nullable String unreachableReason(String id) {
    var state = states.get(id);
    if (state == null) {
      return "origin is not registered with role files";
    }
    if (state.health() != HealthStatus.UNHEALTHY || state.consecutiveFailures() == 0) {
      return null;
    }
    return state.reason() == null ? "origin is unhealthy" : state.reason();
  }

  /// Orders replicas by origin health, then priority, then latency.
  public Comparator<FileReplica> readPreference() {
    return Comparator.<FileReplica, OriginRank>comparing(this::rank)
        .thenComparingInt(FileReplica::sourceIndex);
  }

  private OriginRank rank(FileReplica replica) {
    int priority = replica.source().priority();
    var state = states.get(replica.originId());
    if (state == null) {
      return new OriginRank(
          OriginRank.Tier.UNHEALTHY, Integer.MAX_VALUE, priority, Double.MAX_VALUE);
    }
    var tier =
        switch (state.health()) {
          case HEALTHY -> OriginRank.Tier.HEALTHY;
          case UNHEALTHY -> OriginRank.Tier.UNHEALTHY;
          default -> OriginRank.Tier.DEGRADED;
        };
    return new OriginRank(tier, state.consecutiveFailures(), priority, state.latencyP50Millis());
  }
}
