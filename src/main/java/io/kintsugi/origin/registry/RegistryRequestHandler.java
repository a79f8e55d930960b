package io.kintsugi.origin.registry;

import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOriginContract.ListOriginRows;
import io.kintsugi.contract.catalog.CatalogRegistryContract;
import io.kintsugi.contract.catalog.CatalogRegistryContract.Drain;
import io.kintsugi.contract.catalog.CatalogRegistryContract.Drains;
import io.kintsugi.contract.catalog.CatalogRegistryContract.DropOrigin;
import io.kintsugi.contract.catalog.CatalogRegistryContract.ListDrains;
import io.kintsugi.contract.catalog.CatalogRegistryContract.SaveDrain;
import io.kintsugi.contract.origin.OriginCredentials;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.contract.origin.OriginRegistryContract.ChangeOrigin;
import io.kintsugi.contract.origin.OriginRegistryContract.CreateOrigin;
import io.kintsugi.contract.origin.OriginRegistryContract.DrainOrigin;
import io.kintsugi.contract.origin.OriginRegistryContract.DrainView;
import io.kintsugi.contract.origin.OriginRegistryContract.OriginRemoved;
import io.kintsugi.contract.origin.OriginRegistryContract.OriginView;
import io.kintsugi.contract.origin.OriginRegistryContract.Rebalance;
import io.kintsugi.contract.origin.OriginRegistryContract.RebalanceView;
import io.kintsugi.contract.origin.OriginRegistryContract.RemoveOrigin;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.driver.DriverException;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.origin.config.DriverFactory;
import io.kintsugi.origin.config.OriginDefinitionMerger;
import io.vertx.core.Future;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Handles operator requests to add, change, drain, rebalance and remove origins.
public final class RegistryRequestHandler {
  private static final Logger LOG = LoggerFactory.getLogger(RegistryRequestHandler.class);
  private static final String RUNNING = "running";

  private final RuntimeEnvironment env;
  private final OriginRegistry registry;
  private final OriginPreflightCheck trial;
  private final OriginViewBuilder views;

  public RegistryRequestHandler(
      RuntimeEnvironment env,
      OriginRegistry registry,
      OriginPreflightCheck trial,
      OriginViewBuilder views) {
    this.env = env;
    this.registry = registry;
    this.trial = trial;
    this.views = views;
  }

  public void open() {
    var bus = env.bus();
    bus.handle(OriginRegistryContract.CREATE_ORIGIN, this::create);
    bus.handle(OriginRegistryContract.CHANGE_ORIGIN, this::change);
    bus.handle(OriginRegistryContract.REMOVE_ORIGIN, this::remove);
    bus.handle(OriginRegistryContract.DRAIN_ORIGIN, this::drain);
    bus.handle(OriginRegistryContract.REBALANCE, this::rebalance);
  }

  private static KintsugiException conflict(String message, String hint) {
    return new KintsugiException(
        FailureCode.CONFLICT, message, Map.of("what", "origin", "hint", hint));
  }

  /// Probes, stores and then deploys the origin. After a crash, startup deploys any stored
  /// definition.
  private Future<OriginView> create(CreateOrigin request) {
    var definition = DriverFactory.normal(request.definition());
    requireSecrets(definition, request.secrets());
    var id = definition.id();
    if (registry.has(id)) {
      throw conflict("Origin " + id + " already exists", "Choose another id.");
    }
    requireFree(definition);
    return registry.alone(
        id,
        () ->
            registry
                .open(definition, request.secrets())
                .compose(driver ->
                    trial
                        .of(definition, driver)
                        .compose(_ -> registry.save(definition, request.secrets(), 0))
                        .onFailure(_ -> abandon(driver))
                        .compose(version -> {
                          var entry = new OriginRegistryEntry(definition, version);
                          registry.add(entry);
                          LOG.info("Origin added origin={} location={}", id, DriverFactory.place(definition));
                          return entry
                              .define(definition, request.secrets(), version)
                              .compose(_ -> registry.serve(entry, driver))
                              .onFailure(
                                  cause -> entry.refused(KintsugiException.from(cause).text()));
                        }))
                .compose(_ -> views.of(id)));
  }

  private void abandon(StorageDriver driver) {
    env.compute(
            () -> {
              driver.close();
              return true;
            })
        .onFailure(cause ->
            LOG.debug(
                "Failed to close driver error={}",
                cause instanceof DriverException e ? e.fault().text() : cause.toString()));
  }

  private void requireFree(OriginDefinition definition) {
    for (var neighbour : registry.neighbours(definition)) {
      throw conflict(
          "Location %s overlaps %s"
              .formatted(DriverFactory.place(definition), OriginRegistry.said(neighbour)),
          "Give each origin a separate location. A federated bucket can use a subdirectory of an existing origin.");
    }
  }

  private static void requireSecrets(OriginDefinition definition, OriginCredentials secrets) {
    var known =
        io.kintsugi.contract.origin.OriginKind.of(definition.kind()).orElseThrow().secrets();
    for (var name : secrets.values().keySet()) {
      if (!known.contains(name)) {
        throw KintsugiException.of(
            FailureCode.INVALID_REQUEST,
            "Unknown credential '" + name + "' for kind " + definition.kind() + "; valid credentials: " + known,
            "field",
            "credentials." + name);
      }
    }
  }

  private Future<OriginView> change(ChangeOrigin request) {
    var id = request.originId();
    var entry = registry.require(id);
    var definition =
        DriverFactory.normal(OriginDefinitionMerger.changed(entry.definition(), request.change()));
    var secrets = OriginDefinitionMerger.changed(entry.secrets(), request.change().secrets());
    requireSecrets(definition, secrets);
    if (!DriverFactory.place(definition).equals(DriverFactory.place(entry.definition()))) {
      requireFree(definition);
    }
    boolean moves =
        OriginDefinitionMerger.movesPlace(entry.definition(), definition)
            || !secrets.equals(entry.secrets())
            || (definition.enabled() && !entry.isServed());
    return registry
        .alone(
            id,
            () ->
                moves && definition.enabled()
                    ? move(entry, definition, secrets)
                    : registry
                        .save(definition, secrets, entry.version())
                        .compose(version -> entry.define(definition, secrets, version))
                        .compose(_ ->
                            definition.enabled()
                                ? Future.succeededFuture()
                                : registry.release(entry)))
        .compose(_ -> {
          LOG.info("Origin changed origin={}", id);
          return registry.reload();
        })
        .compose(_ -> views.of(id));
  }

  private Future<Void> move(
      OriginRegistryEntry entry, OriginDefinition definition, OriginCredentials secrets) {
    return registry
        .open(definition, secrets)
        .compose(driver ->
            trial
                .of(definition, driver)
                .compose(_ -> registry.save(definition, secrets, entry.version()))
                .onFailure(_ -> abandon(driver))
                .compose(version ->
                    registry
                        .release(entry)
                        .compose(_ -> entry.define(definition, secrets, version))
                        .compose(_ -> registry.serve(entry, driver))));
  }

  /// Requires a drain first, even if the origin is empty, because it could still receive writes.
  private Future<OriginRemoved> remove(RemoveOrigin request) {
    var id = request.originId();
    if (!registry.has(id)) {
      return removeUnnamed(request);
    }
    var entry = registry.require(id);
    if (entry.definition().holdsFiles() && registry.isConfigured(id)) {
      throw conflict(
          "Cannot remove origin " + id + ": it is defined in the configuration file",
          "Remove it from the file and restart, or disable it with enabled=false.");
    }
    boolean enrolled = entry.told().incarnation() != null;
    if (enrolled && !entry.isDraining() && !request.force()) {
      return views
          .of(id)
          .compose(view ->
              Future.failedFuture(
                  new KintsugiException(
                      FailureCode.CONFLICT,
                      "Origin %s is in use: %d segments have a shard on it"
                          .formatted(id, view.usage().segments()),
                      Map.of(
                          "what",
                          "origin",
                          "segments",
                          Long.toString(view.usage().segments()),
                          "hint",
                          "Drain it first, or set force=true if its data is lost."))));
    }
    return drop(request);
  }

  private Future<OriginRemoved> drop(RemoveOrigin request) {
    var id = request.originId();
    return registry.alone(
        id,
        () ->
            env.bus()
                .request(CatalogRegistryContract.DROP_ORIGIN, new DropOrigin(id, request.force()))
                .compose(dropped -> {
                  LOG.warn("Origin removed origin={} segments={}", id, dropped.segments());
                  return registry.forget(id).map(new OriginRemoved(id, dropped.segments()));
                }));
  }

  /// Removes an origin that is no longer configured but still has a catalog row.
  private Future<OriginRemoved> removeUnnamed(RemoveOrigin request) {
    return env.bus()
        .request(CatalogOriginContract.LIST_ORIGIN_ROWS, new ListOriginRows())
        .compose(rows -> {
          boolean missed =
              rows.rows().stream()
                  .anyMatch(row ->
                      row.originId().equals(request.originId())
                          && !row.state().equals(OriginMarkerPolicy.REMOVED));
          if (!missed) {
            registry.require(request.originId());
          }
          return drop(request);
        });
  }

  private Future<DrainView> drain(DrainOrigin request) {
    var id = request.originId();
    var entry = registry.require(id);
    requireShards(entry);
    return views
        .drains()
        .compose(now -> {
          var running = find(now, id);
          boolean cancel = request.action().equals("cancel");
          var state = state(request, running);
          return env.bus()
              .request(
                  CatalogRegistryContract.SAVE_DRAIN,
                  new SaveDrain(id, cancel ? null : state, null));
        })
        .compose(_ -> {
          entry.drain(!request.action().equals("cancel"));
          LOG.info("Drain updated origin={} action={}", id, request.action());
          return registry.reload();
        })
        .compose(_ -> views.drains())
        .map(drains -> OriginViewBuilder.drain(id, find(drains, id)));
  }

  private static void requireShards(OriginRegistryEntry entry) {
    if (entry.definition().holdsFiles()) {
      throw conflict(
          "Origin " + entry.definition().id() + " is a file origin and has no shards to move",
          "Choose a shard origin.");
    }
  }

  private static String state(DrainOrigin request, @Nullable Drain running) {
    return switch (request.action()) {
      case "start" -> RUNNING;
      case "pause", "resume", "cancel" -> {
        if (running == null) {
          throw conflict("Origin " + request.originId() + " is not being drained", "Start a drain first.");
        }
        yield request.action().equals("resume") ? RUNNING : "paused";
      }
      default ->
          throw KintsugiException.of(
              FailureCode.INVALID_REQUEST,
              "action must be start, pause, resume or cancel, not '" + request.action() + "'",
              "field",
              "action");
    };
  }

  static @Nullable Drain find(Drains drains, String id) {
    return drains.drains().stream()
        .filter(drain -> drain.originId().equals(id))
        .findFirst()
        .orElse(null);
  }

  private Future<RebalanceView> rebalance(Rebalance request) {
    if (request.originId() != null) {
      requireShards(registry.require(request.originId()));
    }
    boolean start = request.action().equals("start");
    if (!start && !request.action().equals("cancel")) {
      throw KintsugiException.of(
          FailureCode.INVALID_REQUEST,
          "action must be start or cancel, not '" + request.action() + "'",
          "field",
          "action");
    }
    return env.bus()
        .request(
            CatalogRegistryContract.SAVE_DRAIN,
            new SaveDrain(
                CatalogRegistryContract.REBALANCE, start ? RUNNING : null, request.originId()))
        .compose(_ -> env.bus().request(CatalogRegistryContract.LIST_DRAINS, new ListDrains(false)))
        .map(drains ->
            Objects.requireNonNullElseGet(
                views.rebalance(drains),
                () -> new RebalanceView("none", null, null, 0, 0, new HashMap<>())));
  }
}
