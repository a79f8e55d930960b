package io.kintsugi.storage.origin.registry;

import io.kintsugi.common.filesystem.MountCheck;
import io.kintsugi.common.placement.LocalMachine;
import io.kintsugi.common.placement.OriginHardware;
import io.kintsugi.common.placement.StorageClassCache;
import io.kintsugi.common.placement.StorageClasses;
import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOriginContract.ListOriginRows;
import io.kintsugi.contract.catalog.CatalogOriginContract.OriginRows;
import io.kintsugi.contract.origin.CatalogRegistryContract;
import io.kintsugi.contract.origin.CatalogRegistryContract.DefinitionRow;
import io.kintsugi.contract.origin.CatalogRegistryContract.Drain;
import io.kintsugi.contract.origin.CatalogRegistryContract.ListDefinitions;
import io.kintsugi.contract.origin.CatalogRegistryContract.ListDrains;
import io.kintsugi.contract.origin.CatalogRegistryContract.RecordedOrigins;
import io.kintsugi.contract.origin.CatalogRegistryContract.SaveDefinition;
import io.kintsugi.contract.origin.OriginCapacityContract.OriginSpace;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginCredentials;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginFinding;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OriginLifecycle;
import io.kintsugi.contract.origin.PoolConfig;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.driver.local.HardwareProbe;
import io.kintsugi.storage.origin.config.CredentialCipher;
import io.kintsugi.storage.origin.config.CredentialReferenceCheck;
import io.kintsugi.storage.origin.config.DriverFactory;
import io.kintsugi.storage.origin.config.OriginConfig;
import io.kintsugi.storage.origin.config.OriginDefinitionMerger;
import io.kintsugi.storage.origin.config.OriginLocationGuard;
import io.kintsugi.storage.origin.config.OriginLocationGuard.Backend;
import io.kintsugi.storage.origin.config.OriginLocationGuard.KnownOrigins;
import io.kintsugi.storage.origin.io.OriginIoExecutor;
import io.kintsugi.storage.origin.marker.FirstUseCheck;
import io.kintsugi.storage.origin.registry.OriginPreflightCheck.Transition;
import io.vertx.core.Context;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.TimeUnit;
import java.util.function.BiFunction;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Holds all origins of the cluster and deploys a host verticle for each enabled one that this node
/// owns. Definitions come from the configuration file and from the catalog, which takes precedence.
/// [OriginDirectory] assigns the owners.
public final class OriginRegistry {
  private static final Logger LOG = LoggerFactory.getLogger(OriginRegistry.class);

  /// Opening a driver reads its credential files, which may be on a hung mount.
  private static final long OPEN_TIMEOUT_SECONDS = 60;

  static final String RELOAD_ACTION = "reload the configuration";

  /// Creates the host verticle of one origin.
  public interface HostFactory {
    HostedOrigin create(
        OriginConfig config,
        OriginConfig.LiveConfig liveConfig,
        StorageDriver driver,
        FirstUseCheck firstUseCheck,
        Consumer<OriginState> stateListener);
  }

  private final RuntimeEnvironment env;
  private final Vertx vertx;
  private OriginConfig config;
  private final DriverFactory driverFactory;
  private final CredentialCipher cipher;
  private final HostFactory hostFactory;
  private final Runnable onStateChanged;
  private final Map<String, OriginRegistryEntry> entries = new LinkedHashMap<>();
  private final Set<String> lockedIds = new HashSet<>();
  private @Nullable Duration probeInterval;
  private final Set<String> configuredIds = new HashSet<>();
  private final OriginLocationGuard guard;
  private final StorageClassCache storageClasses;
  private final HardwareTracker hardware = new HardwareTracker();
  private final ServerAddresses servers;

  private final boolean simulatesHardware = LocalMachine.isSimulated();

  private List<OriginDefinition> configuredDefinitions = List.of();
  private Map<String, String> foundPaths = Map.of();

  /// A copy for the I/O threads, on which drivers check their roots.
  private volatile KnownOrigins knownOrigins = new KnownOrigins(List.of(), List.of());

  public OriginRegistry(
      RuntimeEnvironment env,
      Vertx vertx,
      OriginConfig config,
      DriverFactory driverFactory,
      KeyRing keys,
      HostFactory hostFactory,
      Runnable onStateChanged) {
    this.env = env;
    this.vertx = vertx;
    this.config = config;
    this.driverFactory = driverFactory;
    this.cipher = new CredentialCipher(keys);
    this.hostFactory = hostFactory;
    this.guard = new OriginLocationGuard(config.access());
    storageClasses = new StorageClassCache(env, this::refreshIfInUse);
    this.onStateChanged =
        () -> {
          refreshKnownOrigins();
          refreshClasses();
          refreshHardware();
          onStateChanged.run();
        };
    servers =
        new ServerAddresses(
            host -> vertx.executeBlocking(() -> HardwareProbe.ofHost(host), false),
            env::nanos,
            this::refreshIfInUse);
  }

  public StorageClasses storageClasses() {
    return storageClasses.current();
  }

  public Future<StorageClasses> reloadStorageClasses() {
    return storageClasses.reload();
  }

  private void refreshIfInUse() {
    if (!entries.isEmpty()) {
      onStateChanged.run();
    }
  }

  private void refreshClasses() {
    entries.forEach((id, entry) -> entry.setStorageClass(storageClasses().classOfOrigin(id)));
  }

  Collection<OriginRegistryEntry> entries() {
    return entries.values();
  }

  HardwareTracker hardware() {
    return hardware;
  }

  /// Gives each origin the disk, server or bucket that it is on.
  void refreshHardware() {
    if (simulatesHardware) {
      return;
    }
    var mounted = new ArrayList<OriginRegistryEntry>();
    for (var entry : entries.values()) {
      var definition = entry.effectiveDefinition();
      var id = definition.id();
      var remote = OriginHardware.ofRemote(definition);
      if (remote != null) {
        // The owner's addresses count, so that all nodes agree.
        entry.setHardware(
            entry.isHostedHere() && definition.enabled()
                ? addAddresses(id, remote)
                : ServerAddresses.recall(remote, hardware.lastSeen(id)));
      } else if (!entry.isHostedHere()) {
        var lastSeen = hardware.lastSeen(id);
        entry.setHardware(
            lastSeen == null && definition.holdsFiles() ? entry.reportedHardware() : lastSeen);
      } else if (definition.holdsFiles()) {
        var reported = entry.reportedHardware();
        entry.setHardware(reported == null ? null : addAddresses(id, reported));
      } else {
        mounted.add(entry);
      }
    }
    var found = hardware.update(mounted.stream().map(this::probedStateOf).toList());
    mounted.forEach(entry -> entry.setHardware(found.get(entry.definition().id())));
  }

  private String addAddresses(String originId, String named) {
    var complete = servers.complete(named, hardware.lastSeen(originId));
    hardware.restore(originId, complete);
    return complete;
  }

  private OriginState probedStateOf(OriginRegistryEntry entry) {
    var state = entry.probedState();
    var named = state.hardware();
    return named == null
        ? state
        : state.withHardware(servers.complete(named, hardware.lastSeen(state.id())));
  }

  public Map<String, OriginDefinition> shardDefinitions() {
    return entries.values().stream()
        .filter(entry -> !entry.definition().holdsFiles())
        .collect(
            Collectors.toMap(e -> e.definition().id(), OriginRegistryEntry::effectiveDefinition));
  }

  /// Excludes file origins, which take no part in placement, scans or garbage collection.
  public List<OriginState> shardStates() {
    return states(false);
  }

  public List<OriginSpace> shardSpaces() {
    return entries.values().stream()
        .filter(entry -> !entry.definition().holdsFiles())
        .map(OriginRegistryEntry::space)
        .toList();
  }

  public List<OriginState> fileStates() {
    return states(true);
  }

  private List<OriginState> states(boolean files) {
    return entries.values().stream()
        .filter(entry -> entry.definition().holdsFiles() == files)
        .map(OriginRegistryEntry::effectiveState)
        .toList();
  }

  OriginRegistryEntry require(String id) {
    var entry = entries.get(id);
    if (entry == null) {
      throw KintsugiException.notFound("Origin " + id + " does not exist", FailureReason.ORIGIN);
    }
    return entry;
  }

  public boolean contains(String id) {
    return entries.containsKey(id);
  }

  /// Returns whether this node's configuration defines the origin, so that a restart would restore
  /// it.
  boolean isConfigured(String id) {
    return configuredIds.contains(id);
  }

  private KnownOrigins refreshKnownOrigins() {
    var origins = new KnownOrigins(reachableDefinitions().toList(), configuredDefinitions);
    knownOrigins = origins;
    return origins;
  }

  private Stream<OriginDefinition> reachableDefinitions() {
    return entries.values().stream()
        .filter(entry -> entry.definition().kind().isShared() || entry.isHostedHere())
        .map(OriginRegistryEntry::definition);
  }

  /// Completes with a finding if the origin's disk seems not to be mounted, and otherwise with
  /// none.
  ///
  /// @param others the origins of this node with which it is compared
  Future<List<OriginFinding>> inspectMount(
      OriginDefinition definition, Collection<OriginDefinition> others) {
    return inspectMount(definition, others, MountCheck::findSuspects);
  }

  Future<List<OriginFinding>> inspectMount(OriginDefinition definition) {
    return inspectMount(definition, reachableDefinitions().toList());
  }

  private Future<List<OriginFinding>> inspectMount(
      OriginDefinition definition,
      Collection<OriginDefinition> others,
      BiFunction<Collection<OriginDefinition>, Path, Map<String, String>> check) {
    var dataDir = config.access().dataDir();
    if (dataDir == null || definition.kind() != OriginKind.LOCAL) {
      return Future.succeededFuture(List.of());
    }
    var origins = new ArrayList<>(others);
    origins.removeIf(other -> other.id().equals(definition.id()));
    origins.add(definition.toBuilder().enabled(true).build());
    return vertx
        .executeBlocking(() -> check.apply(origins, dataDir), false)
        .map(suspects ->
            Stream.ofNullable(Objects.requireNonNull(suspects).get(definition.id()))
                .map(text ->
                    OriginFinding.warning(
                            "The %s, and its shards would fill that. Mount its disk first."
                                .formatted(text))
                        .withRisk(Risk.UNMOUNTED_DISK))
                .toList());
  }

  /// Returns a blocking task that runs [OriginLocationGuard#admit].
  Runnable admissionCheck(Backend backend, @Nullable Backend previous) {
    var origins = refreshKnownOrigins();
    return () -> guard.admit(backend, previous, origins);
  }

  Future<StorageDriver> openDriver(OriginDefinition definition, OriginCredentials credentials) {
    refreshKnownOrigins();
    return openDriver(definition, credentials, () -> knownOrigins);
  }

  /// Opens an origin of a configuration file that is not in effect yet.
  Future<StorageDriver> openTrialDriver(OriginDefinition definition, ConfiguredOrigins file) {
    var origins = new KnownOrigins(file.effective(), file.definitions());
    return openDriver(definition, OriginCredentials.NONE, () -> origins);
  }

  private Future<StorageDriver> openDriver(
      OriginDefinition definition, OriginCredentials credentials, Supplier<KnownOrigins> origins) {
    return vertx
        .executeBlocking(
            () -> {
              OriginLocationGuard.requireNoRemoteShards(definition, origins.get());
              var driver =
                  driverFactory.open(
                      definition, credentials, guard.secretFileReader(definition, origins));
              guard.restrict(driver, definition, origins);
              return Optional.of(driver);
            },
            false)
        .timeout(OPEN_TIMEOUT_SECONDS, TimeUnit.SECONDS)
        .map(opened -> Objects.requireNonNull(opened).orElseThrow());
  }

  /// The origins of a configuration file that has been checked against the catalog.
  ///
  /// @param ids all ids in the file
  /// @param definitions omits the origins that an operator has removed
  /// @param effective the origins that this node reaches with this file, runtime ones included
  record ConfiguredOrigins(
      Set<String> ids,
      List<OriginDefinition> definitions,
      List<OriginDefinition> effective,
      StoredOrigins stored) {}

  /// Checks a configuration file without changing anything.
  ///
  /// @param peerIds origins of other nodes, whose paths cannot overlap with those of this node
  Future<ConfiguredOrigins> validate(List<OriginDefinition> fromConfigFile, Set<String> peerIds) {
    return loadStored()
        .map(stored -> {
          var ids = new HashSet<String>();
          var effective = new LinkedHashMap<String, OriginDefinition>();
          for (var definition : fromConfigFile) {
            ids.add(definition.id());
            if (stored.removed().contains(definition.id())) {
              LOG.warn(
                  "Ignoring a removed origin in the configuration file origin={}", definition.id());
            } else {
              effective.put(definition.id(), definition);
            }
          }
          var definitions = List.copyOf(effective.values());
          stored.rows().forEach(row -> effective.put(row.definition().id(), row.definition()));
          effective
              .values()
              .removeIf(other -> !other.kind().isShared() && peerIds.contains(other.id()));
          definitions.stream()
              .filter(definition -> !stored.defines(definition.id()))
              .forEach(definition -> requireNoOverlap(definition, effective.values(), stored));
          return new ConfiguredOrigins(ids, definitions, List.copyOf(effective.values()), stored);
        });
  }

  /// Loads all definitions without deploying them.
  Future<Void> load(ConfiguredOrigins configured) {
    return applyConfigured(configured)
        .map(_ -> {
          configured.stored().rows().forEach(row -> applyStored(resolvePath(row)));
          configured.stored().drains().forEach(this::applyStored);
          return null;
        });
  }

  /// Loads the origins of a recovery that [OriginRestorer] has not completed, without deploying
  /// them. The fence is lifted only once they have been read, and nothing can be stored before.
  Future<Void> loadRecovered(RecordedOrigins recorded) {
    var loads =
        recorded.recoveredIds().stream()
            .map(recorded.origins()::get)
            .filter(Objects::nonNull)
            .map(record -> applyProvisional(record.row()))
            .toList();
    return Future.all(loads).mapEmpty();
  }

  /// Returns the ids whose definition the file adds, changes or deletes.
  Set<String> findAffected(ConfiguredOrigins configured) {
    var ids = new TreeSet<>(configuredIds);
    ids.removeAll(configured.ids());
    configured.definitions().stream().filter(this::isChanged).forEach(d -> ids.add(d.id()));
    return ids;
  }

  /// Returns what the file takes away from the origins that it controls.
  ///
  /// @param pool the new settings of the pool, or null if they stay
  PoolChange describeChange(ConfiguredOrigins configured, @Nullable PoolConfig pool) {
    var definitions = new HashMap<String, OriginDefinition>();
    for (var definition : configured.definitions()) {
      var entry = entries.get(definition.id());
      if (entry != null
          && isChanged(definition)
          && entry.definition().mayBeRestrictedBy(definition)) {
        definitions.put(definition.id(), definition);
      }
    }
    var closedIds =
        configuredIds.stream()
            .filter(id -> !configured.ids().contains(id) && entries.containsKey(id))
            .filter(id -> require(id).isHostedHere() && require(id).version() == 0)
            .collect(Collectors.toSet());
    if (pool != null || !definitions.isEmpty() || !closedIds.isEmpty()) {
      // New origins may take over the writes.
      configured.definitions().stream()
          .filter(origin -> origin.enabled() && !origin.holdsFiles() && !contains(origin.id()))
          .forEach(origin -> definitions.put(origin.id(), origin));
    }
    return new PoolChange(RELOAD_ACTION, definitions, closedIds, Set.of(), closedIds, pool);
  }

  /// Returns the entries, and detached ones for the origins that a change adds to this node.
  List<OriginRegistryEntry> entriesWithAdded(PoolChange change) {
    var added =
        change.definitions().values().stream()
            .filter(origin -> !contains(origin.id()))
            .map(origin -> OriginRegistryEntry.planned(origin, env.node(), config.zone()));
    return Stream.concat(entries.values().stream(), added).toList();
  }

  private boolean isChanged(OriginDefinition fromConfigFile) {
    var entry = entries.get(fromConfigFile.id());
    return entry == null || (entry.version() == 0 && !entry.definition().equals(fromConfigFile));
  }

  /// Returns the definitions with a backend that this node has not used yet. Enabling a known
  /// origin is always allowed, because its own probes protect it from the wrong disk.
  List<OriginDefinition> findUntested(ConfiguredOrigins configured) {
    return configured.definitions().stream()
        .filter(definition -> definition.enabled() && isChanged(definition))
        .filter(definition -> {
          var entry = entries.get(definition.id());
          return entry == null
              || (entry.isHostedHere()
                  && (OriginDefinitionMerger.changesBackend(entry.definition(), definition)
                      || (!entry.definition().enabled()
                          && !configured.stored().initialized().contains(definition.id()))));
        })
        .toList();
  }

  /// Compares a definition with the present state of its origin.
  Transition transitionTo(OriginDefinition definition) {
    var entry = entries.get(definition.id());
    if (entry == null) {
      return new Transition(/* moved= */ false, /* outOfService= */ false);
    }
    boolean moved =
        !DriverFactory.location(entry.definition()).equals(DriverFactory.location(definition));
    return new Transition(moved, entry.isHostedHere() && !entry.effectiveState().online());
  }

  /// Makes the entries match the configuration file. Stops the hosts that must be reopened, and
  /// leaves starting them to the caller.
  Future<Void> applyConfigured(ConfiguredOrigins configured) {
    var steps = new ArrayList<Future<Void>>();
    configuredIds.removeAll(configured.ids());
    configuredIds.forEach(id -> steps.add(removeUnconfigured(id)));
    configuredIds.clear();
    configuredIds.addAll(configured.ids());
    configuredDefinitions = configured.definitions();
    for (var definition : configured.definitions()) {
      var entry =
          entries.computeIfAbsent(definition.id(), _ -> new OriginRegistryEntry(definition, 0));
      if (entry.version() > 0) {
        warnIfOverridden(definition, entry.definition());
      } else if (!entry.definition().equals(definition)) {
        LOG.info(
            "Origin changed origin={} fields={}",
            definition.id(),
            OriginDefinitionMerger.differences(entry.definition(), definition));
        steps.add(updateConfigured(entry, definition));
      }
    }
    return Future.join(steps).mapEmpty();
  }

  private Future<Void> updateConfigured(OriginRegistryEntry entry, OriginDefinition definition) {
    Future<Void> closed =
        OriginDefinitionMerger.requiresReopen(entry.definition(), definition)
            ? undeploy(entry)
            : Future.succeededFuture();
    return closed
        .transform(_ -> entry.update(definition, entry.credentials(), 0))
        .andThen(_ -> onStateChanged.run());
  }

  /// Closes an origin that was deleted from the file. Its files and catalog rows stay, so it can be
  /// configured again. It is disabled first, so that its last event does not call it healthy.
  private Future<Void> removeUnconfigured(String id) {
    var entry = entries.get(id);
    if (entry == null || !entry.isHostedHere()) {
      return Future.succeededFuture();
    }
    if (entry.version() > 0) {
      LOG.warn("Origin left the configuration file but has a runtime definition origin={}", id);
      return Future.succeededFuture();
    }
    LOG.info("Closing an origin that left the configuration file origin={}", id);
    return updateConfigured(entry, entry.definition().toBuilder().enabled(false).build())
        .compose(_ -> remove(id));
  }

  /// Passes a reloaded configuration of the feature to current and future hosts.
  public void reconfigureHosts(OriginConfig reloaded) {
    config = reloaded;
    guard.reconfigure(reloaded.access());
    entries.values().forEach(entry -> entry.reconfigure(reloaded));
  }

  /// Deploys this node's origins. A runtime definition never fails startup, because it can only be
  /// corrected on a running node.
  Future<Void> deployAll() {
    return Future.all(entries.values().stream().map(this::deployAtStartup).toList()).mapEmpty();
  }

  /// Rejects a configuration file that exposes shards as user files or nests origins. An overlap
  /// between origins already in use only causes a warning.
  private void requireNoOverlap(
      OriginDefinition definition, Collection<OriginDefinition> others, StoredOrigins stored) {
    var id = definition.id();
    boolean initialized = stored.initialized().contains(id);
    if (definition.holdsFiles() && initialized) {
      throw conflict(
          "Origin "
              + id
              + " holds shards and cannot become a file origin. Drain and remove it first.");
    }
    for (var other : findOverlapping(definition, others.stream())) {
      var message = "%s overlaps %s".formatted(describe(definition), describe(other));
      // A remote file origin that exposes shards is refused when it is opened.
      boolean exposesShards = !other.holdsFiles() && DriverFactory.localPath(definition) != null;
      if (definition.holdsFiles() ? exposesShards : !initialized) {
        throw conflict(
            "Invalid configuration: " + message + ". Give each origin a separate location.");
      }
      LOG.warn("Overlapping origins will fail together detail=\"{}\"", message);
    }
  }

  private static KintsugiException conflict(String message) {
    return KintsugiException.conflict(message, FailureReason.ORIGIN);
  }

  /// A misconfigured local disk from the configuration file fails startup, before data is written
  /// elsewhere. Other origins, which may only lack a credential, do not.
  private Future<?> deployAtStartup(OriginRegistryEntry entry) {
    boolean required =
        entry.version() == 0
            && !entry.isProvisional()
            && entry.definition().kind() == OriginKind.LOCAL;
    return required ? deploy(entry) : deploy(entry).otherwise(cause -> null);
  }

  /// @param initialized the ids of shard origins that have a catalog row and were not removed
  record StoredOrigins(
      Set<String> initialized, Set<String> removed, List<DefinitionRow> rows, List<Drain> drains) {
    boolean defines(String id) {
      return rows.stream().anyMatch(row -> row.definition().id().equals(id));
    }
  }

  private Future<StoredOrigins> loadStored() {
    var bus = env.bus();
    var rows = bus.request(CatalogOriginContract.LIST_ORIGIN_ROWS, new ListOriginRows());
    var definitions = bus.request(CatalogRegistryContract.LIST_DEFINITIONS, new ListDefinitions());
    var drains = bus.request(CatalogRegistryContract.LIST_DRAINS, new ListDrains(false));
    return Future.all(rows, definitions, drains, storageClasses.reload())
        .map(_ ->
            new StoredOrigins(
                ids(rows.result(), false),
                ids(rows.result(), true),
                definitions.result().rows().stream().map(this::resolvePath).toList(),
                drains.result().drains()));
  }

  /// Makes a stored path absolute, without regard to where the disk was found.
  DefinitionRow resolveStoredPath(DefinitionRow row) {
    var definition = OriginDefinitionMerger.resolve(row.definition(), dataDirText());
    return new DefinitionRow(definition, row.wrappedSecrets(), row.version());
  }

  private DefinitionRow resolvePath(DefinitionRow row) {
    var definition = resolveStoredPath(row).definition();
    var foundPath = foundPaths.get(definition.id());
    return new DefinitionRow(
        foundPath == null ? definition : OriginDefinitionMerger.withPath(definition, foundPath),
        row.wrappedSecrets(),
        row.version());
  }

  /// Sets the paths at which disks were found, by origin id. They replace the stored paths.
  void useFoundPaths(Map<String, String> paths) {
    foundPaths = paths;
  }

  /// Stores a runtime definition by compare-and-set and returns its new version.
  Future<Long> save(
      OriginDefinition definition, OriginCredentials credentials, long expectedVersion) {
    return env.bus()
        .request(
            CatalogRegistryContract.SAVE_DEFINITION,
            toSaveRequest(definition, credentials, expectedVersion))
        .map(row -> row.version());
  }

  SaveDefinition toSaveRequest(
      OriginDefinition definition, OriginCredentials credentials, long expectedVersion) {
    return new SaveDefinition(
        toStoredForm(definition), cipher.encrypt(definition, credentials), expectedVersion);
  }

  OriginDefinition toStoredForm(OriginDefinition definition) {
    return OriginDefinitionMerger.relativize(definition, dataDirText());
  }

  private @Nullable String dataDirText() {
    return Objects.toString(config.access().dataDir(), null);
  }

  private static Set<String> ids(OriginRows rows, boolean removed) {
    return rows.rows().stream()
        .filter(row -> row.state() == OriginLifecycle.REMOVED == removed)
        .map(row -> row.originId())
        .collect(Collectors.toSet());
  }

  /// Applies a runtime definition, which overrides the configuration file.
  private Future<Void> applyStored(DefinitionRow row) {
    var definition = row.definition();
    var existing = entries.get(definition.id());
    if (existing == null) {
      existing = new OriginRegistryEntry(definition, row.version());
      entries.put(definition.id(), existing);
    } else if (existing.version() == 0 && !existing.isProvisional()) {
      warnIfOverridden(existing.definition(), definition);
    }
    existing.confirm();
    return existing.update(
        definition, cipher.decrypt(definition, row.wrappedSecrets()), row.version());
  }

  private static void warnIfOverridden(OriginDefinition fromConfigFile, OriginDefinition stored) {
    var differing = OriginRestorer.findOverridden(fromConfigFile, stored);
    if (!differing.isEmpty()) {
      LOG.warn(
          "Runtime definition overrides the configuration file origin={} fields={}",
          stored.id(),
          differing);
    }
  }

  private void applyStored(Drain drain) {
    var entry = entries.get(drain.originId());
    if (entry != null) {
      entry.setDraining(true);
    }
  }

  /// Registers an origin that a rebuild has discovered, unless its definition is already known. It
  /// is opened with the credentials that came with the definition, and with no others.
  Future<Void> attach(DefinitionRow row) {
    return applyProvisional(row)
        .compose(changed ->
            changed ? redeploy(require(row.definition().id())) : Future.<Void>succeededFuture())
        .otherwiseEmpty()
        .onComplete(_ -> onStateChanged.run());
  }

  /// Returns whether the origin must be reopened. A definition that is at least as new stays, and
  /// takes from the row only the credentials that it has lost.
  private Future<Boolean> applyProvisional(DefinitionRow row) {
    var offered = toBackend(row);
    var id = offered.definition().id();
    boolean isNew = !entries.containsKey(id);
    var entry = entries.computeIfAbsent(id, _ -> new OriginRegistryEntry(offered.definition(), 0));
    if (isNew
        || row.version() > entry.version()
        || (row.version() == entry.version() && entry.isProvisional())) {
      return entry.updateProvisionally(offered, row.version()).map(true);
    }
    var current = new Backend(entry.definition(), entry.credentials());
    return withLostValues(current, offered)
        .compose(completed ->
            completed.equals(current)
                ? Future.succeededFuture(false)
                : entry.updateProvisionally(completed, entry.version()).map(true));
  }

  /// Returns `current` if its files and variables can be read, and otherwise makes it independent
  /// of them with the help of `earlier`.
  Future<Backend> withLostValues(Backend current, @Nullable Backend earlier) {
    var readable = inlineCredentials(current, null);
    var completed = inlineCredentials(current, earlier);
    return Future.all(readable, completed)
        .map(_ -> readable.result().equals(completed.result()) ? current : completed.result());
  }

  /// Reverses [#toSaveRequest].
  Backend toBackend(DefinitionRow row) {
    var definition = resolvePath(row).definition();
    return new Backend(definition, cipher.decrypt(definition, row.wrappedSecrets()));
  }

  /// Replaces references to files and variables with their values, under the limits that apply when
  /// the origin is opened.
  ///
  /// @param earlier supplies the values that cannot be read, if it is for the same server
  Future<Backend> inlineCredentials(Backend backend, @Nullable Backend earlier) {
    var definition = backend.definition();
    if (definition.kind().credentialNames().isEmpty()) {
      return Future.succeededFuture(backend);
    }
    var fallback =
        earlier != null && CredentialReferenceCheck.isSameServer(earlier.definition(), definition)
            ? earlier.credentials()
            : OriginCredentials.NONE;
    var origins = refreshKnownOrigins();
    var files = guard.secretFileReader(definition, () -> origins);
    return vertx
        .executeBlocking(
            () -> Optional.of(driverFactory.inlineCredentials(backend, fallback, files)), false)
        .map(inlined -> Objects.requireNonNull(inlined).orElseThrow());
  }

  /// Returns the origin's definition in this node's configuration, or null.
  @Nullable OriginDefinition findConfigured(String id) {
    return configuredDefinitions.stream().filter(d -> d.id().equals(id)).findFirst().orElse(null);
  }

  /// Reopens an origin that lacked its credentials until a backup was restored. A restore does not
  /// change the version of the definition.
  private Future<Void> applyRestoredCredentials(String id, @Nullable String wrappedSecrets) {
    var entry = entries.get(id);
    if (entry == null || lockedIds.contains(id) || !entry.credentials().values().isEmpty()) {
      return Future.succeededFuture();
    }
    var credentials = cipher.decrypt(entry.definition(), wrappedSecrets);
    if (credentials.values().isEmpty()) {
      return Future.succeededFuture();
    }
    return entry
        .update(entry.definition(), credentials, entry.version())
        .compose(_ -> redeploy(entry))
        .otherwiseEmpty()
        .onComplete(_ -> onStateChanged.run());
  }

  /// Applies the changes that other nodes or a rebuild made in the catalog.
  Future<Void> reload() {
    return loadStored()
        .compose(stored -> {
          var reopenById = new HashMap<String, Boolean>();
          var updates = new ArrayList<Future<Void>>();
          for (var row : stored.rows()) {
            var id = row.definition().id();
            var existing = entries.get(id);
            if (!lockedIds.contains(id)
                && (existing == null
                    || existing.version() != row.version()
                    || existing.isProvisional())) {
              boolean reopen =
                  existing == null
                      || OriginDefinitionMerger.requiresReopen(
                          existing.definition(), row.definition())
                      || !existing.credentials().equals(toBackend(row).credentials());
              updates.add(applyStored(row));
              reopenById.put(id, reopen);
            } else {
              updates.add(applyRestoredCredentials(id, row.wrappedSecrets()));
            }
          }
          updates.add(discardProvisional());
          var drainingIds =
              stored.drains().stream().map(Drain::originId).collect(Collectors.toSet());
          entries.values().stream()
              .filter(entry -> !lockedIds.contains(entry.definition().id()))
              .forEach(entry -> entry.setDraining(drainingIds.contains(entry.definition().id())));
          var removedIds =
              entries.values().stream()
                  .filter(entry -> isRemoved(entry, stored))
                  .map(entry -> entry.definition().id())
                  .filter(id -> !lockedIds.contains(id))
                  .toList();
          removedIds.stream().map(this::remove).forEach(updates::add);
          reopenById.forEach((id, reopen) -> {
            if (reopen) {
              updates.add(redeploy(require(id)).otherwise(cause -> null));
            }
          });
          return Future.all(updates).<Void>mapEmpty();
        })
        .onSuccess(_ -> onStateChanged.run());
  }

  /// Drops the provisional definitions that the catalog has not confirmed. The origin of another
  /// node returns with the next heartbeat.
  private Future<Void> discardProvisional() {
    var discarded = new ArrayList<Future<Void>>();
    for (var entry : List.copyOf(entries.values())) {
      var id = entry.definition().id();
      if (entry.isProvisional() && !lockedIds.contains(id)) {
        var configured = findConfigured(id);
        entry.confirm();
        discarded.add(
            configured == null
                ? remove(id)
                : entry
                    .update(configured, OriginCredentials.NONE, 0)
                    .compose(_ -> redeploy(entry))
                    .otherwiseEmpty());
      }
    }
    return Future.all(discarded).mapEmpty();
  }

  /// A removed file origin leaves no tombstone row, because it has no marker that could reappear.
  private static boolean isRemoved(OriginRegistryEntry entry, StoredOrigins stored) {
    var definition = entry.definition();
    return stored.removed().contains(definition.id())
        || (definition.holdsFiles() && entry.version() > 0 && !stored.defines(definition.id()));
  }

  /// Opens a driver and deploys the host, unless the origin is disabled or another node owns it.
  Future<Void> deploy(OriginRegistryEntry entry) {
    var definition = entry.definition();
    if (!definition.enabled() || !entry.isHostedHere()) {
      return Future.succeededFuture();
    }
    return open(entry)
        .onFailure(cause -> {
          var failure = KintsugiException.from(cause);
          LOG.error("Failed to start origin origin={} error={}", definition.id(), failure.text());
          entry.onDeployFailed(failure.text());
          onStateChanged.run();
        });
  }

  /// Opens a driver and deploys the host, even if the origin is disabled.
  Future<Void> open(OriginRegistryEntry entry) {
    var definition = entry.definition();
    return Future.succeededFuture()
        .compose(_ -> {
          if (entry.isProvisional()) {
            CredentialReferenceCheck.requireSelfContained(
                new Backend(definition, entry.credentials()));
          }
          return openDriver(definition, entry.credentials());
        })
        .compose(driver -> deploy(entry, driver));
  }

  Future<Void> deploy(OriginRegistryEntry entry, StorageDriver driver) {
    var definition = entry.definition();
    var liveConfig = new OriginConfig.LiveConfig(definition);
    int generation = entry.nextGeneration();
    var host =
        hostFactory.create(
            config,
            liveConfig,
            driver,
            firstUseCheck(entry, driver),
            state -> {
              entry.onStateReported(generation, state);
              onStateChanged.run();
            });
    return vertx
        .deployVerticle(host)
        .onSuccess(deploymentId -> {
          entry.onDeployed(host, deploymentId);
          entry.reconfigure(config);
          if (probeInterval != null) {
            entry.setProbeInterval(probeInterval);
          }
          onStateChanged.run();
        })
        .mapEmpty();
  }

  /// Returns a check that runs on this context, and responds on that of its caller.
  private FirstUseCheck firstUseCheck(OriginRegistryEntry entry, StorageDriver driver) {
    var context = vertx.getOrCreateContext();
    return () -> {
      var caller = vertx.getOrCreateContext();
      Promise<List<OriginFinding>> findings = Promise.promise();
      context.runOnContext(_ ->
          inspectFirstUse(context, entry, driver)
              .onComplete(result -> caller.runOnContext(_ -> findings.handle(result))));
      return findings.future();
    };
  }

  /// An origin that a request has added has passed the same checks there.
  private Future<List<OriginFinding>> inspectFirstUse(
      Context context, OriginRegistryEntry entry, StorageDriver driver) {
    var definition = entry.definition();
    if (entry.version() > 0 && !isConfigured(definition.id())) {
      return Future.succeededFuture(List.of());
    }
    var executor =
        new OriginIoExecutor(env, context, definition.id(), "trial", config.operationTimeout(), 1);
    return executor
        .run(() -> OriginSurvey.inspectShardServer(driver, false))
        .onComplete(_ -> executor.close())
        .compose(server ->
            inspectMount(definition, reachableDefinitions().toList(), MountCheck::findOutliers)
                .map(mount -> Stream.concat(server.stream(), mount.stream()).toList()));
  }

  /// Applies to current and future origins.
  public void setProbeInterval(Duration interval) {
    probeInterval = interval;
    entries.values().forEach(entry -> entry.setProbeInterval(interval));
  }

  Future<Void> redeploy(OriginRegistryEntry entry) {
    return undeploy(entry).compose(_ -> deploy(entry));
  }

  /// Stops the host, which releases its threads, timers, watches and files.
  Future<Void> undeploy(OriginRegistryEntry entry) {
    var deploymentId = entry.deploymentId();
    if (deploymentId == null) {
      return Future.succeededFuture();
    }
    entry.onUndeployed();
    return vertx.undeploy(deploymentId);
  }

  void add(OriginRegistryEntry entry) {
    entries.put(entry.definition().id(), entry);
  }

  Future<Void> remove(String id) {
    var entry = entries.remove(id);
    hardware.forget(id);
    onStateChanged.run();
    return entry == null ? Future.succeededFuture() : undeploy(entry);
  }

  boolean isLocked(String id) {
    return lockedIds.contains(id);
  }

  /// Runs a change to an origin, or fails with CONFLICT if another is in progress.
  <T> Future<T> runExclusive(String id, Supplier<Future<T>> task) {
    return runExclusive(Set.of(id), task);
  }

  <T> Future<T> runExclusive(Set<String> ids, Supplier<Future<T>> task) {
    for (var id : ids) {
      if (lockedIds.contains(id)) {
        return Future.failedFuture(
            conflict("Origin " + id + " is being changed by another request; retry later"));
      }
    }
    lockedIds.addAll(ids);
    Future<T> result;
    try {
      result = task.get();
    } catch (RuntimeException e) {
      result = Future.failedFuture(e);
    }
    return result.onComplete(_ -> lockedIds.removeAll(ids));
  }

  static String describe(OriginDefinition definition) {
    return "origin " + definition.id() + " at " + DriverFactory.location(definition);
  }

  /// Returns the other origins whose location equals, contains or is inside this one's.
  List<OriginDefinition> findOverlapping(OriginDefinition definition) {
    return findOverlapping(definition, reachableDefinitions());
  }

  private static List<OriginDefinition> findOverlapping(
      OriginDefinition definition, Stream<OriginDefinition> others) {
    return others
        .filter(other ->
            !other.id().equals(definition.id()) && DriverFactory.overlaps(other, definition))
        .toList();
  }
}
