package io.kintsugi.storage.origin.registry;

import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOriginContract.ListOriginRows;
import io.kintsugi.contract.metadata.JournalContract;
import io.kintsugi.contract.metadata.JournalContract.RepairJournal;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.origin.CatalogRegistryContract;
import io.kintsugi.contract.origin.CatalogRegistryContract.Drain;
import io.kintsugi.contract.origin.CatalogRegistryContract.DrainList;
import io.kintsugi.contract.origin.CatalogRegistryContract.DropOrigin;
import io.kintsugi.contract.origin.CatalogRegistryContract.ListDrains;
import io.kintsugi.contract.origin.CatalogRegistryContract.SaveDrain;
import io.kintsugi.contract.origin.DrainAction;
import io.kintsugi.contract.origin.DrainState;
import io.kintsugi.contract.origin.OriginCredentials;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginFinding;
import io.kintsugi.contract.origin.OriginLifecycle;
import io.kintsugi.contract.origin.OriginRegistryContract;
import io.kintsugi.contract.origin.OriginRegistryContract.AttachOrigins;
import io.kintsugi.contract.origin.OriginRegistryContract.ChangeOrigin;
import io.kintsugi.contract.origin.OriginRegistryContract.CreateOrigin;
import io.kintsugi.contract.origin.OriginRegistryContract.DrainOrigin;
import io.kintsugi.contract.origin.OriginRegistryContract.DrainView;
import io.kintsugi.contract.origin.OriginRegistryContract.OriginRemoved;
import io.kintsugi.contract.origin.OriginRegistryContract.OriginView;
import io.kintsugi.contract.origin.OriginRegistryContract.Rebalance;
import io.kintsugi.contract.origin.OriginRegistryContract.RebalanceView;
import io.kintsugi.contract.origin.OriginRegistryContract.RemoveOrigin;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.origin.config.CredentialReferenceCheck;
import io.kintsugi.storage.origin.config.DriverFactory;
import io.kintsugi.storage.origin.config.OriginDefinitionMerger;
import io.kintsugi.storage.origin.config.OriginLocationGuard.Backend;
import io.vertx.core.Future;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Handles operator requests to add, change, drain, rebalance and remove origins. Requests that
/// must open an origin are forwarded to its node.
public final class RegistryRequestHandler {
  private static final Logger LOG = LoggerFactory.getLogger(RegistryRequestHandler.class);
  static final String NODE_PREFIX = "node:";

  private final RuntimeEnvironment env;
  private final OriginRegistry registry;
  private final OriginDirectory directory;
  private final OriginPreflightCheck preflightCheck;
  private final PoolChangeGuard guard;
  private final OriginViewBuilder views;
  private final OriginRecorder recorder;
  private final OriginClassAssigner classes;

  public RegistryRequestHandler(
      RuntimeEnvironment env,
      OriginRegistry registry,
      OriginDirectory directory,
      OriginPreflightCheck preflightCheck,
      PoolChangeGuard guard,
      OriginViewBuilder views,
      OriginRecorder recorder) {
    this.env = env;
    this.registry = registry;
    this.directory = directory;
    this.preflightCheck = preflightCheck;
    this.guard = guard;
    this.views = views;
    this.recorder = recorder;
    classes = new OriginClassAssigner(env.bus(), registry, guard);
  }

  public void registerHandlers() {
    var bus = env.bus();
    bus.handle(
        OriginRegistryContract.CREATE_ORIGIN,
        routeToNode(OriginRegistryContract.CREATE_ORIGIN, CreateOrigin::node, this::create));
    bus.handle(
        OriginRegistryContract.CHANGE_ORIGIN,
        routeToNode(
            OriginRegistryContract.CHANGE_ORIGIN,
            request -> registry.require(request.originId()).owner(),
            this::change));
    bus.handle(OriginRegistryContract.REMOVE_ORIGIN, request -> reported(remove(request)));
    bus.handle(OriginRegistryContract.DRAIN_ORIGIN, request -> reported(drain(request)));
    bus.handle(OriginRegistryContract.REBALANCE, this::rebalance);
    bus.handle(OriginRegistryContract.ATTACH_ORIGINS, this::attach);
  }

  /// Returns a handler that runs on the node that `nodeOf` returns, or here if that is null.
  private <Q extends Record> Function<Q, Future<OriginView>> routeToNode(
      RpcMethod<Q, OriginView> method,
      Function<Q, @Nullable String> nodeOf,
      Function<Q, Future<OriginView>> handler) {
    var bus = env.bus();
    bus.handle(method.at(NODE_PREFIX + env.node()), request -> reported(handler.apply(request)));
    return request -> {
      var node = nodeOf.apply(request);
      if (node == null || node.equals(env.node())) {
        return reported(handler.apply(request));
      }
      return bus.request(method.at(NODE_PREFIX + node), request)
          .recover(cause -> Future.failedFuture(describeForwardFailure(node, cause)))
          .compose(view -> directory.reload().otherwiseEmpty().map(view));
    };
  }

  private static KintsugiException describeForwardFailure(String node, Throwable cause) {
    var failure = KintsugiException.from(cause);
    return failure.is(FailureCode.UNAVAILABLE) && !failure.is(FailureReason.ORIGIN)
        ? KintsugiException.unavailable(
                "Node %s cannot handle the request: %s. Check that the node is running. If it is gone for good, remove it ('kintsugi nodes remove %s')."
                    .formatted(node, failure.text(), node),
                FailureReason.ORIGIN)
            .withCause(cause)
        : failure;
  }

  private <T> Future<T> reported(Future<T> change) {
    return change.onSuccess(_ -> directory.reportReconfiguration());
  }

  /// In a cluster, only a node's own configuration gives it a configured disk.
  private Future<EmptyResponse> attach(AttachOrigins request) {
    return Future.all(
            request.definitions().stream()
                .filter(row ->
                    !directory.isClustered()
                        || row.version() > 0
                        || row.definition().kind().isShared())
                .map(registry::attach)
                .toList())
        .compose(_ -> directory.claimUnowned())
        .map(new EmptyResponse());
  }

  private static KintsugiException conflict(String message, String hint) {
    return KintsugiException.conflict(message, FailureReason.ORIGIN)
        .withDetails(Map.of("hint", hint));
  }

  /// In a cluster, a disk that belongs or belonged to the pool keeps the id in its marker.
  private Future<OriginView> create(CreateOrigin request) {
    var definition = DriverFactory.validateAndNormalize(request.definition());
    validateCredentials(definition, request.credentials());
    return classes
        .check(request)
        .compose(_ ->
            directory.takeOverAdded(
                definition,
                disk -> {
                  requireNoOverlap(disk);
                  return admit(new Backend(disk, request.credentials()), null);
                }))
        .compose(movedId ->
            movedId
                .map(id ->
                    request.storageClass() == null
                        ? views.build(id)
                        : classes.assignAndRun(id, request.storageClass(), () -> views.build(id)))
                .orElseGet(() -> createNew(definition, request)));
  }

  /// Probes, stores and then deploys the origin. After a crash, startup deploys any stored
  /// definition.
  private Future<OriginView> createNew(OriginDefinition definition, CreateOrigin request) {
    var id = definition.id();
    if (registry.contains(id)) {
      throw conflict(
          "Origin " + id + " already exists",
          "Choose another id, or edit that origin ('kintsugi origins set %s').".formatted(id));
    }
    requireNoOverlap(definition);
    var findings = new ArrayList<OriginFinding>();
    Function<List<OriginFinding>, Boolean> accept =
        found ->
            findings.addAll(
                OriginPreflightCheck.requireAccepted(
                    "add origin " + id, found, request.accepted()));
    return registry
        .runExclusive(
            id,
            () ->
                admit(new Backend(definition, request.credentials()), null)
                    .compose(
                        _ -> preflightCheck.requireOutsideMinio(definition, request.accepted()))
                    .compose(_ -> registry.inspectMount(definition))
                    .map(accept)
                    .compose(_ -> registry.openDriver(definition, request.credentials()))
                    .compose(driver ->
                        preflightCheck
                            .check(definition, driver, registry.transitionTo(definition))
                            .compose(_ -> preflightCheck.survey(definition, driver))
                            .map(accept)
                            .onFailure(_ -> preflightCheck.closeQuietly(driver))
                            .compose(_ ->
                                saveAndDeploy(pinEncryption(definition, driver), request, driver))))
        .compose(_ -> awaitJournal(definition))
        .compose(_ -> views.build(id))
        .map(view -> view.withChecks(findings));
  }

  /// Remembers a server's offer to encrypt, which someone on the network could otherwise hide
  /// later.
  private static OriginDefinition pinEncryption(OriginDefinition definition, StorageDriver driver) {
    var settings = new HashMap<>(definition.settings());
    if (!settings.containsKey("encrypt") && driver.pinEncryption()) {
      settings.put("encrypt", "true");
    }
    return definition.toBuilder().settings(settings).build();
  }

  private Future<Void> saveAndDeploy(
      OriginDefinition definition, CreateOrigin request, StorageDriver driver) {
    var id = definition.id();
    return classes
        .assignAndRun(
            id, request.storageClass(), () -> registry.save(definition, request.credentials(), 0))
        .onFailure(_ -> preflightCheck.closeQuietly(driver))
        .compose(version -> {
          var entry = new OriginRegistryEntry(definition, version);
          registry.add(entry);
          LOG.info("Origin added origin={} location={}", id, DriverFactory.location(definition));
          return entry
              .update(definition, request.credentials(), version)
              .compose(_ -> directory.adopt(id))
              .onFailure(_ -> preflightCheck.closeQuietly(driver))
              .compose(_ -> deployIfOwned(entry, driver))
              .onFailure(cause -> entry.onDeployFailed(KintsugiException.from(cause).text()));
        });
  }

  /// Waits until a rebuild would find a remote origin's address and credentials. It runs after the
  /// origin has been reopened, because the journal may have no other origin that works.
  private Future<Void> awaitJournal(OriginDefinition definition) {
    return definition.kind().credentialNames().isEmpty()
        ? Future.succeededFuture()
        : recorder.recordAndPublish();
  }

  private Future<Void> admit(Backend backend, @Nullable Backend previous) {
    boolean unchanged =
        previous != null
            && previous.definition().settings().equals(backend.definition().settings())
            && previous.credentials().equals(backend.credentials());
    return unchanged
        ? Future.succeededFuture()
        : preflightCheck.runBlocking(
            backend.definition(), registry.admissionCheck(backend, previous));
  }

  /// Another node may have claimed a shared origin first.
  private Future<Void> deployIfOwned(OriginRegistryEntry entry, StorageDriver driver) {
    if (entry.isHostedHere()) {
      return registry.deploy(entry, driver);
    }
    preflightCheck.closeQuietly(driver);
    return Future.succeededFuture();
  }

  private void requireNoOverlap(OriginDefinition definition) {
    for (var other : registry.findOverlapping(definition)) {
      throw conflict(
          "Location %s overlaps %s"
              .formatted(DriverFactory.location(definition), OriginRegistry.describe(other)),
          other.holdsFiles()
              ? "Give each origin a separate location. A tree can use a subdirectory of an existing origin."
              : "Give each origin a separate location. If this is its new disk, replace that origin ('kintsugi origins replace %s')."
                  .formatted(other.id()));
    }
  }

  private static void validateCredentials(
      OriginDefinition definition, OriginCredentials credentials) {
    var validNames = definition.kind().storableCredentialNames();
    for (var credential : credentials.values().entrySet()) {
      var name = credential.getKey();
      if (credential.getValue().length() > OriginCredentials.MAX_VALUE_CHARS) {
        throw KintsugiException.of(
            FailureCode.INVALID_REQUEST,
            "Credential '%s' is longer than %d characters"
                .formatted(name, OriginCredentials.MAX_VALUE_CHARS),
            "field",
            "credentials." + name);
      }
      if (!validNames.contains(name)) {
        throw KintsugiException.of(
            FailureCode.INVALID_REQUEST,
            "Unknown credential '%s' for kind %s; valid credentials: %s"
                .formatted(name, definition.kind(), validNames),
            "field",
            "credentials." + name);
      }
    }
  }

  private Future<OriginView> change(ChangeOrigin request) {
    var id = request.originId();
    var entry = registry.require(id);
    var definition =
        DriverFactory.validateAndNormalize(
            OriginDefinitionMerger.merge(entry.definition(), request.change()));
    var credentials =
        OriginDefinitionMerger.merge(entry.credentials(), request.change().credentials());
    validateCredentials(definition, credentials);
    var previous = new Backend(entry.definition(), entry.credentials());
    CredentialReferenceCheck.requireSuppliedAgain(
        previous.definition(), previous.credentials(), definition, request.change().credentials());
    boolean moved =
        !DriverFactory.location(definition).equals(DriverFactory.location(entry.definition()));
    if (moved) {
      requireNoOverlap(definition);
    }
    // Judged by the request, so that its retry waits too.
    var settings = request.change().settings();
    boolean changesAccess =
        request.change().credentials() != null || (settings != null && !settings.isEmpty());
    // Even unchanged credentials test the connection, which is how a changed host key is shown.
    boolean needsReopen =
        OriginDefinitionMerger.requiresReopen(entry.definition(), definition)
            || request.change().credentials() != null
            || (definition.enabled() && !entry.isDeployed());
    return registry
        .runExclusive(
            id,
            () ->
                admit(new Backend(definition, credentials), previous)
                    .compose(_ ->
                        moved
                            ? preflightCheck.requireOutsideMinio(definition, request.accepted())
                            : Future.succeededFuture())
                    .compose(_ ->
                        guard.run(
                            PoolChange.redefine(entry.definition(), definition),
                            request.accepted(),
                            () ->
                                needsReopen && definition.enabled()
                                    ? reopen(entry, definition, credentials, request.accepted())
                                    : saveChange(entry, definition, credentials))))
        .compose(_ -> {
          LOG.info("Origin changed origin={}", id);
          return registry.reload();
        })
        .compose(_ -> changesAccess ? awaitJournal(definition) : Future.succeededFuture())
        .onSuccess(_ -> recorder.recordSoon())
        .compose(_ -> views.build(id));
  }

  private Future<Void> saveChange(
      OriginRegistryEntry entry, OriginDefinition definition, OriginCredentials credentials) {
    return registry
        .save(definition, credentials, entry.version())
        .compose(version -> entry.update(definition, credentials, version))
        .compose(_ -> definition.enabled() ? Future.succeededFuture() : registry.undeploy(entry));
  }

  private Future<Void> reopen(
      OriginRegistryEntry entry,
      OriginDefinition definition,
      OriginCredentials credentials,
      AcceptedRisks accepted) {
    var transition = registry.transitionTo(definition);
    return registry
        .openDriver(definition, credentials)
        .compose(driver ->
            preflightCheck
                .check(definition, driver, transition)
                .compose(_ ->
                    transition.moved()
                        ? preflightCheck.requireSafeServer(definition, driver, accepted)
                        : Future.succeededFuture())
                .compose(_ -> registry.save(definition, credentials, entry.version()))
                .onFailure(_ -> preflightCheck.closeQuietly(driver))
                .compose(version ->
                    registry
                        .undeploy(entry)
                        .compose(_ -> entry.update(definition, credentials, version))
                        .compose(_ ->
                            entry.owner() == null
                                ? directory.adopt(definition.id())
                                : Future.succeededFuture())
                        .compose(_ -> deployIfOwned(entry, driver))));
  }

  private Future<OriginRemoved> remove(RemoveOrigin request) {
    var id = request.originId();
    if (!registry.contains(id)) {
      return removeUnconfigured(request);
    }
    var entry = registry.require(id);
    if (entry.definition().holdsFiles() && (registry.isConfigured(id) || entry.version() == 0)) {
      throw conflict(
          "Cannot remove origin " + id + ": it is defined in the configuration file",
          "Remove it from the file and reload, or disable it ('kintsugi origins set %s enabled=false')."
              .formatted(id));
    }
    return removeFromCatalog(request);
  }

  private Future<OriginRemoved> removeFromCatalog(RemoveOrigin request) {
    var id = request.originId();
    var drop = new DropOrigin(id, request.accepted());
    return registry.runExclusive(
        id,
        () ->
            guard.run(
                PoolChange.remove(id),
                request.accepted(),
                () -> requireDrained(drop).compose(_ -> drop(drop))));
  }

  /// Requires a drain even if the origin is empty, because it could still receive writes.
  private Future<Void> requireDrained(DropOrigin request) {
    var id = request.originId();
    if (!registry.contains(id) || request.givesUpShards()) {
      return Future.succeededFuture();
    }
    var entry = registry.require(id);
    // The disk of a node that is down reports no incarnation.
    boolean initialized =
        entry.effectiveState().incarnation() != null
            || (!entry.isHostedHere() && !entry.definition().holdsFiles());
    return initialized && !entry.isDraining()
        ? views.build(id).compose(view -> Future.failedFuture(inUse(id, view.usage().segments())))
        : Future.succeededFuture();
  }

  private static KintsugiException inUse(String id, long segments) {
    return Risk.LOWER_PROTECTION
        .refusal(
            segments == 0
                ? "Origin %s is in use: it holds no shards, but can receive some".formatted(id)
                : "Origin %s is in use: %d segments have a shard on it, and would lack that until it is rebuilt"
                    .formatted(id, segments))
        .withDetails(
            Map.of(
                FailureReason.DETAIL_NAME,
                FailureReason.ORIGIN.toString(),
                "segments",
                Long.toString(segments),
                "hint",
                "Drain it first ('kintsugi origins drain %s').".formatted(id)));
  }

  private Future<OriginRemoved> drop(DropOrigin request) {
    var id = request.originId();
    boolean holdsShards = !registry.contains(id) || !registry.require(id).definition().holdsFiles();
    return (holdsShards && !request.givesUpShards()
            ? moveJournal(id)
            : Future.<Void>succeededFuture())
        .compose(_ -> env.bus().request(CatalogRegistryContract.DROP_ORIGIN, request))
        .compose(dropped -> {
          LOG.warn("Origin removed origin={} segments={}", id, dropped.segments());
          return (holdsShards ? markRemoved(id) : Future.<Void>succeededFuture())
              .compose(_ -> registry.remove(id))
              .map(new OriginRemoved(id, dropped.segments()));
        });
  }

  private Future<Void> moveJournal(String id) {
    return repairJournal()
        .recover(cause ->
            Future.failedFuture(
                conflict(
                        "Cannot remove origin %s: the journal is not yet on the remaining origins (%s)"
                            .formatted(id, KintsugiException.from(cause).text()),
                        "Make the remaining origins writable, or add one ('kintsugi origins add ID KIND FIELD=VALUE'), and try again.")
                    .withCause(cause)));
  }

  /// Records the removal on all origins, including the removed one, which must still be deployed.
  private Future<Void> markRemoved(String id) {
    if (registry.contains(id)) {
      // After a forced removal, its copy of the journal must no longer count.
      registry.require(id).setDraining(true);
    }
    return repairJournal()
        .onFailure(cause ->
            LOG.warn(
                "Journal repair failed after a removal origin={} error={}",
                id,
                KintsugiException.from(cause).text()))
        .otherwiseEmpty();
  }

  private Future<Void> repairJournal() {
    return env.bus().request(JournalContract.REPAIR, new RepairJournal()).mapEmpty();
  }

  /// Removes an origin that is no longer configured but still has a catalog row.
  private Future<OriginRemoved> removeUnconfigured(RemoveOrigin request) {
    return env.bus()
        .request(CatalogOriginContract.LIST_ORIGIN_ROWS, new ListOriginRows())
        .compose(rows -> {
          boolean inCatalog =
              rows.rows().stream()
                  .anyMatch(row ->
                      row.originId().equals(request.originId())
                          && row.state() != OriginLifecycle.REMOVED);
          if (!inCatalog) {
            registry.require(request.originId());
          }
          return removeFromCatalog(request)
              .recover(cause -> Future.failedFuture(suggestRebuild(request.originId(), cause)));
        });
  }

  /// An origin without a definition cannot be drained.
  private static Throwable suggestRebuild(String id, Throwable cause) {
    var failure = KintsugiException.from(cause);
    return Risk.refusedBy(failure) != Risk.LOWER_PROTECTION
        ? cause
        : conflict(
                failure.text(),
                "First mark it as lost, which rebuilds them ('kintsugi origins mark-lost %s')."
                    .formatted(id))
            .withDetails(failure.details());
  }

  private Future<DrainView> drain(DrainOrigin request) {
    var id = request.originId();
    var entry = registry.require(id);
    requireShardOrigin(entry);
    var change =
        PoolChange.drain(
            "drain origin " + id,
            request.action() == DrainAction.START && !entry.isDraining() ? List.of(id) : List.of());
    return guard
        .run(change, request.accepted(), () -> saveDrain(entry, request))
        .compose(_ -> views.buildDrainViews())
        .map(drains ->
            drains.getOrDefault(id, new DrainView(id, DrainState.NONE, null, 0, 0, 0, 0, null)));
  }

  private Future<Void> saveDrain(OriginRegistryEntry entry, DrainOrigin request) {
    var id = request.originId();
    return views
        .loadDrains()
        .compose(current -> {
          var existing = findDrain(current, id);

          var state = nextDrainState(request, existing);
          return env.bus()
              .request(CatalogRegistryContract.SAVE_DRAIN, new SaveDrain(id, state, null));
        })
        .compose(_ -> {
          entry.setDraining(request.action() != DrainAction.CANCEL);
          LOG.info("Drain updated origin={} action={}", id, request.action());
          return registry.reload();
        });
  }

  private static void requireShardOrigin(OriginRegistryEntry entry) {
    if (entry.definition().holdsFiles()) {
      throw conflict(
          "Origin " + entry.definition().id() + " is a file origin and has no shards to move",
          "Change the sources of its trees ('kintsugi trees add BUCKET ORIGIN...').");
    }
  }

  /// Returns the state to store, or null to delete the drain.
  private static @Nullable DrainState nextDrainState(
      DrainOrigin request, @Nullable Drain existing) {
    if (existing == null && request.action() != DrainAction.START) {
      throw conflict(
          "Origin " + request.originId() + " is not being drained",
          "Start a drain first ('kintsugi origins drain %s').".formatted(request.originId()));
    }
    return switch (request.action()) {
      case START, RESUME -> DrainState.RUNNING;
      case PAUSE -> DrainState.PAUSED;
      case CANCEL -> null;
    };
  }

  static @Nullable Drain findDrain(DrainList drains, String id) {
    return drains.drains().stream()
        .filter(drain -> drain.originId().equals(id))
        .findFirst()
        .orElse(null);
  }

  private Future<RebalanceView> rebalance(Rebalance request) {
    if (request.originId() != null) {
      var entry = registry.require(request.originId());
      requireShardOrigin(entry);
      if (request.action() == DrainAction.START) {
        requireInPool(entry);
      }
    }
    return env.bus()
        .request(CatalogRegistryContract.LIST_DRAINS, new ListDrains(false))
        .map(drains -> nextRebalance(request, findDrain(drains, CatalogRegistryContract.REBALANCE)))
        .compose(next -> env.bus().request(CatalogRegistryContract.SAVE_DRAIN, next))
        .compose(_ -> env.bus().request(CatalogRegistryContract.LIST_DRAINS, new ListDrains(false)))
        .map(drains ->
            Objects.requireNonNullElseGet(
                views.toRebalanceView(drains),
                () -> new RebalanceView(DrainState.NONE, null, null, 0, 0, new HashMap<>())));
  }

  /// The rebalance would otherwise report success without having moved anything.
  private static void requireInPool(OriginRegistryEntry entry) {
    var id = entry.definition().id();
    if (!entry.effectiveDefinition().enabled()) {
      throw conflict(
          "Cannot rebalance origin " + id + ": it is disabled",
          "Enable it first ('kintsugi origins set %s enabled=true').".formatted(id));
    }
    if (entry.isDraining()) {
      throw conflict(
          "Cannot rebalance origin " + id + ": it is draining or drained",
          "Cancel the drain first ('kintsugi tasks cancel drain/%s').".formatted(id));
    }
  }

  /// Pausing and resuming keep the origin that the rebalance was started for.
  private static SaveDrain nextRebalance(Rebalance request, @Nullable Drain existing) {
    var id = CatalogRegistryContract.REBALANCE;
    return switch (request.action()) {
      case START -> new SaveDrain(id, DrainState.RUNNING, request.originId());
      case CANCEL -> new SaveDrain(id, null, request.originId());
      case PAUSE, RESUME -> {
        if (existing == null || existing.state() == DrainState.DONE) {
          throw conflict(
              "No rebalance is in progress", "Start one first ('kintsugi origins rebalance').");
        }
        var state = request.action() == DrainAction.PAUSE ? DrainState.PAUSED : DrainState.RUNNING;
        yield new SaveDrain(id, state, existing.targetOriginId());
      }
    };
  }
}
