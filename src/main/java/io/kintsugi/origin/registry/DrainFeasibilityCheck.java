package io.kintsugi.origin.registry;

import io.kintsugi.common.OriginRank;
import io.kintsugi.common.PoolTopology;
import io.kintsugi.contract.PolicyContract;
import io.kintsugi.contract.PolicyContract.GetPolicies;
import io.kintsugi.contract.catalog.CatalogOutageContract.CandidateOrigin;
import io.kintsugi.contract.catalog.CatalogRegistryContract;
import io.kintsugi.contract.catalog.CatalogRegistryContract.Drain;
import io.kintsugi.contract.catalog.CatalogRegistryContract.DrainList;
import io.kintsugi.contract.catalog.CatalogRegistryContract.FindDrainObstacles;
import io.kintsugi.contract.origin.DrainState;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.PlacementRequest;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Determines why running drains cannot finish. Nothing is stored, so a drain continues as soon as
/// the cause is gone.
final class DrainFeasibilityCheck {
  private static final Logger LOG = LoggerFactory.getLogger(DrainFeasibilityCheck.class);
  private static final Duration TIMEOUT = Duration.ofSeconds(5);

  private final RuntimeEnvironment env;
  private final OriginRegistry registry;
  private Future<Map<String, String>> latestCheck = Future.succeededFuture(Map.of());
  private Map<String, String> lastReasons = Map.of();
  private boolean slow;

  DrainFeasibilityCheck(RuntimeEnvironment env, OriginRegistry registry) {
    this.env = env;
    this.registry = registry;
  }

  /// Returns the reasons by origin id. Concurrent callers share one check, and get the previous
  /// result if it fails or is slow. After a slow check they no longer wait for the next one.
  Future<Map<String, String>> findBlocked(DrainList drains) {
    var running =
        drains.drains().stream()
            .filter(drain -> drain.state() == DrainState.RUNNING && drain.segmentsLeft() != 0)
            .filter(drain -> registry.contains(drain.originId()))
            .toList();
    if (running.isEmpty()) {
      lastReasons = Map.of();
      return Future.succeededFuture(lastReasons);
    }
    if (latestCheck.isComplete()) {
      long startNanos = env.nanos();
      latestCheck =
          check(running)
              .onSuccess(reasons -> {
                lastReasons = reasons;
                slow = env.nanos() - startNanos >= TIMEOUT.toNanos();
              })
              .onFailure(cause ->
                  LOG.info(
                      "Failed to check drains error={}", KintsugiException.from(cause).text()));
    }
    if (slow) {
      return Future.succeededFuture(lastReasons);
    }
    Promise<Map<String, String>> result = Promise.promise();
    var timeout =
        env.after(
            TIMEOUT,
            () -> {
              slow = true;
              result.tryComplete(lastReasons);
            });
    latestCheck.onComplete(_ -> {
      timeout.cancel();
      result.tryComplete(lastReasons);
    });
    return result.future();
  }

  private Future<Map<String, String>> check(List<Drain> running) {
    var bus = env.bus();
    var policies = bus.request(PolicyContract.GET_POLICIES, new GetPolicies());
    var placement =
        bus.request(
            OriginContract.PLACE_SHARDS,
            new PlacementRequest(0, List.of(), PlacementStrategy.REPLICATED, 0, 0, null, true));
    return Future.all(policies, placement)
        .compose(_ -> {
          var origins = registry.shardStates();
          var topology = PoolTopology.of(origins);
          var candidates = origins.stream().map(origin -> toCandidate(topology, origin)).toList();
          long bytesLeft = running.stream().mapToLong(Drain::bytesLeft).sum();
          var request =
              new FindDrainObstacles(
                  running.stream().map(Drain::originId).toList(),
                  candidates,
                  Objects.requireNonNullElse(placement.result().requiredAcks(), 1),
                  bytesLeft > DrainBlockReason.availableBytes(candidates));
          return bus.request(CatalogRegistryContract.FIND_DRAIN_OBSTACLES, request)
              .map(found -> DrainBlockReason.describe(request, found, policies.result()));
        });
  }

  private CandidateOrigin toCandidate(PoolTopology topology, OriginState origin) {
    long reserveBytes = registry.require(origin.id()).definition().reserveBytes();
    return topology.toCandidate(
        origin, OriginRank.acceptsShards(origin), Math.max(0, origin.freeBytes() - reserveBytes));
  }
}
