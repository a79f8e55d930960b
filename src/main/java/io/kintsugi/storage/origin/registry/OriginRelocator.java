package io.kintsugi.storage.origin.registry;

import io.kintsugi.common.job.IdlePacer;
import io.kintsugi.common.job.PeriodicJob;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOriginContract.GetCluster;
import io.kintsugi.contract.model.task.TaskKind;
import io.kintsugi.contract.origin.CatalogRegistryContract;
import io.kintsugi.contract.origin.CatalogRegistryContract.SaveDefinition;
import io.kintsugi.contract.origin.CatalogRegistryContract.SaveDefinitions;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.CheckOrigin;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginJournalContract;
import io.kintsugi.contract.origin.OriginJournalContract.ListJournal;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.storage.origin.config.DriverFactory;
import io.kintsugi.storage.origin.config.OriginDefinitionMerger;
import io.vertx.core.Future;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Recognizes local disks that are mounted at each other's paths, and updates the paths of their
/// origins. The reopened origins check their markers as usual, so a wrong move cannot harm data.
public final class OriginRelocator {
  private static final Logger LOG = LoggerFactory.getLogger(OriginRelocator.class);
  private static final Duration CHECK_INTERVAL = Duration.ofSeconds(2);
  private static final long MARKER_TIMEOUT_MILLIS = 5_000;

  private final RuntimeEnvironment env;
  private final OriginRegistry registry;

  public OriginRelocator(RuntimeEnvironment env, OriginRegistry registry) {
    this.env = env;
    this.registry = registry;
  }

  /// Paths can be stored only once the catalog is no longer fenced.
  public void start() {
    var job =
        new PeriodicJob(env, TaskKind.ORIGIN_RELOCATION, this::check)
            .every(CHECK_INTERVAL)
            .whenIdle(IdlePacer.IDLE_INTERVAL)
            .start();
    env.bus().subscribe(CatalogJournalContract.FENCE_CHANGED, _ -> job.runNow());
    env.bus().subscribe(OriginContract.ORIGIN_CHANGED, _ -> job.runNow());
  }

  private Future<Void> check() {
    var hosts =
        registry.shardStates().stream()
            .filter(origin -> origin.marker() == MarkerState.FOREIGN && isMovable(origin.id()))
            .map(OriginState::id)
            .toList();
    if (hosts.isEmpty()) {
      return Future.succeededFuture();
    }
    return findDisks(hosts)
        .map(OriginRelocationPlan::decide)
        .compose(moves ->
            moves.isEmpty()
                ? Future.succeededFuture()
                : registry.runExclusive(moves.keySet(), () -> relocate(moves)));
  }

  private boolean isMovable(String id) {
    return registry.contains(id)
        && registry.require(id).isDeployed()
        && registry.require(id).definition().kind() == OriginKind.LOCAL;
  }

  /// Maps each of these origins to the origin whose missing disk is at its path, if there is one.
  private Future<Map<String, String>> findDisks(List<String> hosts) {
    return env.bus()
        .request(CatalogOriginContract.GET_CLUSTER, new GetCluster())
        .compose(cluster -> {
          var found = new HashMap<String, String>();
          var lookups =
              hosts.stream()
                  .map(host ->
                      findOwner(host, cluster.clusterId())
                          .onSuccess(owner -> owner.ifPresent(id -> found.put(host, id))))
                  .toList();
          return Future.all(lookups).map(_ -> found);
        });
  }

  /// The journal listing carries the authenticated marker and does not require ownership.
  private Future<Optional<String>> findOwner(String host, String clusterId) {
    var bus = env.bus();
    return bus.request(
            OriginJournalContract.LIST_JOURNAL.at(host), new ListJournal(), MARKER_TIMEOUT_MILLIS)
        .compose(disk -> {
          var id = disk.markerOriginId();
          if (id == null
              || id.equals(host)
              || !isMovable(id)
              || !clusterId.equals(disk.clusterId())) {
            return Future.succeededFuture(Optional.<String>empty());
          }
          // If the origin still has its disk or has been replaced, this is a copy or an old disk.
          return bus.request(OriginContract.CHECK_ORIGIN.at(id), new CheckOrigin(id))
              .map(owner ->
                  !owner.owned() && Objects.equals(owner.incarnation(), disk.markerIncarnation())
                      ? Optional.of(id)
                      : Optional.<String>empty());
        })
        .otherwise(Optional.empty());
  }

  /// Stores all paths in one transaction, because a partial update would lose one of them.
  private Future<Void> relocate(Map<String, String> moves) {
    var definitions = new ArrayList<OriginDefinition>();
    var saves = new ArrayList<SaveDefinition>();
    moves.forEach((id, host) -> {
      var entry = registry.require(id);
      var path = DriverFactory.location(registry.require(host).definition());
      var definition = OriginDefinitionMerger.withPath(entry.definition(), path);
      definitions.add(definition);
      saves.add(registry.toSaveRequest(definition, entry.credentials(), entry.version()));
    });
    return env.bus()
        .request(CatalogRegistryContract.SAVE_DEFINITIONS, new SaveDefinitions(saves))
        .compose(_ -> Future.join(definitions.stream().map(this::reopen).toList()))
        .mapEmpty();
  }

  private Future<Void> reopen(OriginDefinition definition) {
    var entry = registry.require(definition.id());
    LOG.warn(
        "Origin path changed because disks were swapped origin={} from={} to={}",
        definition.id(),
        DriverFactory.location(entry.definition()),
        DriverFactory.location(definition));
    return registry
        .undeploy(entry)
        .compose(_ -> entry.update(definition, entry.credentials(), entry.version() + 1))
        .compose(_ -> registry.deploy(entry));
  }
}
