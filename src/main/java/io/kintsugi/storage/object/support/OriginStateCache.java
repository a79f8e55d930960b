package io.kintsugi.storage.object.support;

import io.kintsugi.contract.model.shard.ShardLocation;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Caches the last known state of each origin. The state guides source selection, but is never
/// evidence that data is intact or damaged.
public final class OriginStateCache {
  private static final Logger LOG = LoggerFactory.getLogger(OriginStateCache.class);
  private static final long TTL_NANOS = 10_000_000_000L;
  private static final long LIST_TIMEOUT_MILLIS = 5_000;

  private final RuntimeEnvironment env;
  private final Map<String, OriginState> states = new HashMap<>();
  private boolean loaded;
  private long requestedNanos;

  public OriginStateCache(RuntimeEnvironment env) {
    this.env = env;
    env.bus().subscribe(OriginContract.ORIGIN_CHANGED, state -> states.put(state.id(), state));
  }

  /// Waits for the initial load, then refreshes in the background. Never fails.
  public Future<Void> ensureLoaded() {
    if (!loaded) {
      return refresh();
    }
    if (env.nanos() - requestedNanos > TTL_NANOS) {
      refresh();
    }
    return Future.succeededFuture();
  }

  private Future<Void> refresh() {
    requestedNanos = env.nanos();
    return env.bus()
        .request(OriginContract.LIST_ORIGINS, new ListOrigins(), LIST_TIMEOUT_MILLIS)
        .onSuccess(response -> {
          loaded = true;
          states.clear();
          response.origins().forEach(state -> states.put(state.id(), state));
        })
        .onFailure(
            cause -> LOG.debug("Failed to refresh origin states error={}", cause.getMessage()))
        .otherwiseEmpty()
        .mapEmpty();
  }

  public List<OriginState> all() {
    return List.copyOf(states.values());
  }

  public Set<String> ids() {
    return Set.copyOf(states.keySet());
  }

  public @Nullable OriginState find(String originId) {
    return states.get(originId);
  }

  public boolean isFromPreviousIncarnation(ShardLocation location) {
    var state = states.get(location.originId());
    return state != null
        && state.incarnation() != null
        && !state.incarnation().equals(location.incarnation());
  }
}
