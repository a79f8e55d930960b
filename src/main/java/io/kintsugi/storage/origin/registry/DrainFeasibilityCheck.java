package io.kintsugi.storage.origin.registry;

import io.kintsugi.common.placement.OriginRank;
import io.kintsugi.common.placement.PoolTopology;
import io.kintsugi.contract.metadata.RuntimeSettingsContract;
import io.kintsugi.contract.metadata.RuntimeSettingsContract.GetPolicies;
import io.kintsugi.contract.origin.CatalogRegistryContract.Drain;
import io.kintsugi.contract.origin.CatalogRegistryContract.DrainList;
import io.kintsugi.contract.origin.CatalogRegistryContract.FindDrainObstacles;
import io.kintsugi.contract.origin.DrainState;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.PlacementRequest;
import io.kintsugi.contract.origin.OutageContract;
import io.kintsugi.contract.origin.OutageContract.GetOutages;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Determines why running drains cannot finish. Nothing is stored, so a drain continues as soon as
/// the cause is gone.
final class DrainFeasibilityCheck {
  private static final Logger LOG = LoggerFactory.getLogger(DrainFeasibilityCheck.class);
  private static final Duration TIMEOUT = Duration.ofSeconds(5);

  private final RuntimeEnvironment env;
  private final OriginRegistry registry;
  private final DrainObstacleSearch search;
  private Map<String, String> lastReasons = Map.of();

  DrainFeasibilityCheck(RuntimeEnvironment env, OriginRegistry registry) {
    this.env = env;
    this.registry = registry;
    search = new DrainObstacleSearch(env);
  }

  /// Returns the reasons by origin id, or the previous ones if the check fails or is slow.
  Future<Map<String, String>> findBlocked(DrainList drains) {
    var running =
        drains.drains().stream()
            .filter(drain -> drain.state() == DrainState.RUNNING && drain.segmentsLeft() != 0)
            .filter(drain -> registry.contains(drain.originId()))
            .toList();
    if (running.isEmpty()) {
      search.reset();
      lastReasons = Map.of();
      return Future.succeededFuture(lastReasons);
    }
    return check(running)
        .compose(reasons -> addSourceReasons(running, reasons))
        .onSuccess(reasons -> lastReasons = reasons)
        .timeout(TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
        .otherwise(cause -> {
          LOG.info("Failed to check drains error={}", KintsugiException.from(cause).text());
          return lastReasons;
        });
  }

  private Future<Map<String, String>> check(List<Drain> running) {
    var bus = env.bus();
    var policies = bus.request(RuntimeSettingsContract.GET_POLICIES, new GetPolicies());
    var placement =
        bus.request(
            OriginContract.PLACE_SHARDS,
            new PlacementRequest(
                0, List.of(), PlacementStrategy.REPLICATED, 0, 0, null, true, null));
    return Future.all(policies, placement)
        .compose(_ -> {
          var origins = registry.shardStates();
          var candidates =
              PoolTopology.toCandidates(origins, OriginRank::acceptsShards, this::availableBytes);
          long bytesLeft = running.stream().mapToLong(Drain::bytesLeft).sum();
          var request =
              new FindDrainObstacles(
                  running.stream().map(Drain::originId).toList(),
                  candidates,
                  Objects.requireNonNullElse(placement.result().requiredAcks(), 1),
                  bytesLeft > DrainBlockReason.availableBytes(candidates),
                  null);
          return search
              .find(request)
              .map(findings ->
                  DrainBlockReason.describe(
                      findings.request(), findings.found(), policies.result()));
        });
  }

  private Future<Map<String, String>> addSourceReasons(
      List<Drain> running, Map<String, String> poolReasons) {
    return env.bus()
        .request(OutageContract.GET_OUTAGES, new GetOutages(), TIMEOUT.toMillis() / 2)
        .map(outages -> {
          Map<String, String> reasons = new HashMap<>(poolReasons);
          for (var drain : running) {
            var entry = registry.require(drain.originId());
            var reason =
                DrainBlockReason.describeSource(
                    entry.effectiveDefinition(), entry.effectiveState(), outages);
            if (reason != null) {
              reasons.merge(drain.originId(), reason, (pool, source) -> source + " " + pool);
            }
          }
          return reasons;
        })
        .otherwise(poolReasons);
  }

  private long availableBytes(OriginState origin) {
    long reserveBytes = registry.require(origin.id()).definition().reserveBytes();
    return Math.max(0, origin.freeBytes() - reserveBytes);
  }
}
