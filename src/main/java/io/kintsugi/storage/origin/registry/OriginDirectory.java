package io.kintsugi.storage.origin.registry;

import static io.kintsugi.core.diagnostics.InvariantCheck.holds;

import io.kintsugi.common.job.IdlePacer;
import io.kintsugi.contract.catalog.CatalogDirectoryContract;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.ClaimOrigins;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.ListOriginOwners;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.OriginOwner;
import io.kintsugi.contract.catalog.CatalogDirectoryContract.OriginOwners;
import io.kintsugi.contract.node.MemberContract;
import io.kintsugi.contract.node.MemberContract.ServiceProblem;
import io.kintsugi.contract.origin.CatalogRegistryContract;
import io.kintsugi.contract.origin.CatalogRegistryContract.ListRecordedOrigins;
import io.kintsugi.contract.origin.CatalogRegistryContract.RecordedOrigins;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.DirectoryChanged;
import io.kintsugi.contract.origin.OriginCredentials;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginFinding;
import io.kintsugi.contract.origin.PoolConfig;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KeyedSerialExecutor;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RetryPolicy;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.PeerEvent;
import io.kintsugi.core.diagnostics.InvariantCheck.ThreadConfinement;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.storage.origin.config.DriverFactory;
import io.kintsugi.storage.origin.config.OriginConfig;
import io.kintsugi.storage.origin.registry.ClusterDiskLocator.Survey;
import io.kintsugi.storage.origin.registry.DiskAssignmentPolicy.Accepted;
import io.kintsugi.storage.origin.registry.DiskAssignmentPolicy.Obstacle;
import io.kintsugi.storage.origin.registry.DiskAssignmentPolicy.Refused;
import io.kintsugi.storage.origin.registry.DiskAssignmentPolicy.Transfer;
import io.kintsugi.storage.origin.registry.DiskIdentifier.Identified;
import io.kintsugi.storage.origin.registry.OriginRegistry.ConfiguredOrigins;
import io.vertx.core.Context;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Keeps the [OriginRegistry] in step with the origin directory in the catalog.
///
/// Every origin has one owner, the only node that opens it. With each heartbeat a node claims the
/// origins that it can host, reports their states and reads the reports of the other nodes. Another
/// node's origin is unhealthy once its report has expired by the database's clock, and while that
/// node does not answer on the bus. A local disk stays with its owner until another node finds it
/// ([ClusterDiskLocator]). A shared origin whose report has expired goes to the next node that
/// claims it.
public final class OriginDirectory {
  private static final Logger LOG = LoggerFactory.getLogger(OriginDirectory.class);

  private static final Duration HEARTBEAT_INTERVAL = Duration.ofSeconds(2);
  static final Duration REPORT_TTL = Duration.ofSeconds(8);
  private static final Duration EXPIRY_CHECK_INTERVAL = Duration.ofMillis(500);
  private static final long STOP_TIMEOUT_MILLIS = 1_000;

  /// Covers a failover of the database.
  private static final long CONFIRMATION_TIMEOUT_MILLIS = 20_000;

  /// No peer reads the reports of a node without a cluster, so they need not stay current.
  private static final Duration STANDALONE_HEARTBEAT_INTERVAL = Duration.ofMinutes(1);

  private static final Duration IDLE_HEARTBEAT_INTERVAL = Duration.ofMinutes(10);

  private final ThreadConfinement confinement = new ThreadConfinement();
  private final RuntimeEnvironment env;
  private final Vertx vertx;
  private final Context context;
  private final OriginRegistry registry;
  private final NodeIdentityFiles files;
  private final DiskIdentifier diskIdentifier;
  private final ClusterDiskLocator diskLocator;
  private final boolean clustered;
  private final boolean offline;
  private final @Nullable String zone;
  private final Runnable onStateChanged;

  /// The ids in this node's configuration, by origin id.
  private final Map<String, String> configuredIds = new HashMap<>();

  /// Disks without an owner that this node added, or on which it found the marker.
  private final Set<String> adoptedIds = new HashSet<>();

  /// The local file origins that this node has owned. They have no marker, so only this record in
  /// the data directory shows whose they are after the loss of the database.
  private Set<String> recordedFileOrigins = Set.of();

  private Future<?> recording = Future.succeededFuture();

  /// Disks that this node no longer claims, because they have moved or lost their path.
  private final Set<String> releasedIds = new HashSet<>();

  /// Disks that an unfenced catalog has let this process use. An operator may remove these.
  private final Set<String> admittedIds = new HashSet<>();

  /// Serializes the changes to the set of this node's disks.
  private final KeyedSerialExecutor diskChanges = new KeyedSerialExecutor();

  /// The unexpired reports of other nodes, by origin id.
  private final Map<String, PeerReport> peerReports = new HashMap<>();

  private final Set<String> reachablePeers = new HashSet<>();

  /// Origins whose host must start or stop here once no other change to them is in progress.
  private final Set<String> misplacedIds = new HashSet<>();

  /// The hosts that are starting or stopping because their owner changed.
  private final Set<Future<Void>> handovers = new HashSet<>();

  private List<OriginDefinition> appliedFile = List.of();
  private Future<Void> runningHeartbeat = Future.succeededFuture();
  private @Nullable Promise<Void> nextHeartbeat;
  private @Nullable String formerName;
  private boolean newDataDirectory;
  private boolean started;
  private boolean stopping;
  private boolean stopped;

  private boolean disksInDoubt = true;
  private @Nullable String diskProblem;

  /// Read by the hosts, on their own threads.
  private volatile Claims claims = new Claims(Set.of(), 0);

  private record PeerReport(OriginOwner owner, long expiresAtNanos) {}

  /// The origins that no other node can take before the deadline.
  private record Claims(Set<String> ids, long expiresAtNanos) {}

  public OriginDirectory(
      RuntimeEnvironment env,
      Vertx vertx,
      OriginConfig config,
      KeyRing keys,
      OriginRegistry registry,
      Runnable onStateChanged) {
    this.env = env;
    this.vertx = vertx;
    context = vertx.getOrCreateContext();
    this.registry = registry;
    this.onStateChanged = onStateChanged;
    files = new NodeIdentityFiles(vertx, config.access().dataDir());
    offline = config.offline();
    diskIdentifier = new DiskIdentifier(env, vertx, keys, config.access().dataDir(), offline);
    diskLocator = new ClusterDiskLocator(env, keys, files, registry);
    clustered = config.clustered();
    zone = config.zone();
  }

  /// Claims and deploys this node's origins. Fails with CONFLICT, before it changes the directory,
  /// if the configuration contradicts it.
  public Future<Void> start(List<OriginDefinition> fromConfigFile) {
    appliedFile = fromConfigFile;
    env.bus()
        .subscribe(
            MemberContract.NODE_STOPPING,
            _ -> {
              stopping = true;
              reportStateChange();
            });
    env.bus().subscribe(PeerEvent.PEER_CHANGED, this::onPeerChanged);
    // The verticle that collects the problems starts after this one.
    env.bus().subscribe(MemberContract.DEPLOYMENT_CHANGED, _ -> reportDiskProblem(diskProblem));
    reachablePeers.addAll(env.bus().reachablePeers());
    var directory =
        env.bus().request(CatalogDirectoryContract.LIST_ORIGIN_OWNERS, new ListOriginOwners());
    var recordedName = files.readNodeName();
    var fileOrigins = files.readFileOrigins().onSuccess(ids -> recordedFileOrigins = ids);
    return Future.all(directory, recordedName, fileOrigins)
        .compose(_ -> {
          var owners = directory.result().owners();
          owners.forEach(this::restoreHardware);
          newDataDirectory = files.hasDataDirectory() && recordedName.result().isEmpty();
          formerName =
              OriginOwnershipPolicy.formerName(
                  env.node(), recordedName.result().orElse(null), clustered, owners);
          return prepare(fromConfigFile, true).compose(file -> claimAtStartup(file, owners));
        })
        .compose(_ ->
            offline || recordedName.result().equals(Optional.of(env.node()))
                ? Future.succeededFuture()
                : files.writeNodeName(env.node()))
        .compose(_ -> registry.deployAll())
        .compose(_ -> {
          started = true;
          if (clustered) {
            env.every(HEARTBEAT_INTERVAL, this::heartbeatQuietly);
            env.every(EXPIRY_CHECK_INTERVAL, this::expireReports);
          } else {
            new IdlePacer(env)
                .every(
                    STANDALONE_HEARTBEAT_INTERVAL, IDLE_HEARTBEAT_INTERVAL, this::heartbeatQuietly);
          }
          return heartbeat().onSuccess(_ -> notifyPeers(false));
        });
  }

  public boolean isClustered() {
    return clustered;
  }

  /// Returns whether this is the first start on the data directory. An offline run does not count.
  boolean isNewDataDirectory() {
    return newDataDirectory;
  }

  /// Returns whether the marker at a local disk's path names that origin.
  Future<Boolean> isInPlace(OriginDefinition disk) {
    return files.readMarkerId(disk).map(id -> id.equals(Optional.of(disk.id())));
  }

  private void restoreHardware(OriginOwner owner) {
    registry.hardware().restore(owner.originId(), owner.report().hardware());
  }

  private boolean isOwn(OriginOwner owner) {
    return owner.node().equals(env.node()) || owner.node().equals(formerName);
  }

  /// Brings the origins to where a restart with this configuration file would. Fails before it
  /// changes anything if a start would refuse the file, or if a new backend fails its preflight
  /// check. A file cannot accept a risk, so one that has a risk is refused too.
  ///
  /// @param pool the new settings of the pool, or null if they stay
  /// @param onAccepted runs once all checks have passed, before origins are opened
  public Future<Void> reconfigure(
      List<OriginDefinition> fromConfigFile,
      @Nullable PoolConfig pool,
      OriginPreflightCheck preflight,
      PoolChangeGuard guard,
      Runnable onAccepted) {
    if (fromConfigFile.equals(appliedFile)) {
      // The other settings must be reloadable while the database is down.
      Supplier<Future<Void>> accept =
          () -> Future.<Void>succeededFuture().andThen(_ -> onAccepted.run());
      return pool == null
          ? accept.get()
          : guard.run(
              PoolChange.configure(OriginRegistry.RELOAD_ACTION, pool), AcceptedRisks.NONE, accept);
    }
    return diskChanges.submit(() ->
        prepare(fromConfigFile, true)
            .compose(file ->
                guard.run(
                    registry.describeChange(file.origins(), pool),
                    AcceptedRisks.NONE,
                    () ->
                        applyFile(
                            file,
                            () -> checkBackends(file, preflight).onSuccess(_ -> onAccepted.run()))))
            .andThen(result -> {
              if (result.succeeded()) {
                appliedFile = fromConfigFile;
                reportReconfiguration();
              }
            }));
  }

  private Future<Void> applyFile(ValidatedFile file, Supplier<Future<?>> check) {
    var ids = registry.findAffected(file.origins());
    return registry.runExclusive(
        ids,
        () ->
            check
                .get()
                .compose(_ -> {
                  useConfiguredIds(file);
                  return registry.applyConfigured(file.origins());
                })
                // If this claim fails, a later heartbeat starts the new origins.
                .compose(_ -> heartbeat().otherwiseEmpty())
                .compose(_ -> deployStopped(ids))
                .onSuccess(_ -> reportDiskProblem(findDiskProblem(file))));
  }

  /// Makes the next [#reviewDisks] compare the disks with the catalog, which may have changed.
  public void doubtDisks() {
    disksInDoubt = true;
  }

  /// Repeats the checks of the start, which saw a catalog that may have been empty or outdated.
  /// Closes the disks that a start would refuse, and reports that as a problem of the node.
  public Future<Void> reviewDisks() {
    return diskChanges.submit(() -> {
      if (!clustered || offline || !disksInDoubt) {
        return Future.<Void>succeededFuture();
      }
      disksInDoubt = false;
      return prepare(appliedFile, false)
          .compose(file -> applyFile(file, Future::succeededFuture))
          .onComplete(result -> disksInDoubt |= result.failed() || diskProblem != null);
    });
  }

  private @Nullable String findDiskProblem(ValidatedFile file) {
    var survey = file.survey();
    if (survey != null
        && survey.accepted().stream().anyMatch(disk -> disk.transfer() == Transfer.REINSTATE)) {
      return "removed disks return to the pool once the catalog is available";
    }
    return file.refused().stream()
        .filter(disk -> disk.obstacle() != Obstacle.NO_DISK)
        .filter(disk ->
            disk.obstacle() != Obstacle.REMOVED || !admittedIds.contains(disk.slot().markerId()))
        .map(Refused::reason)
        .findFirst()
        .orElse(null);
  }

  private void reportDiskProblem(@Nullable String problem) {
    if (problem != null && !problem.equals(diskProblem)) {
      LOG.warn("Node cannot use a disk reason=\"{}\"", problem);
    }
    if (problem != null || diskProblem != null) {
      env.bus()
          .publish(MemberContract.SERVICE_PROBLEM_CHANGED, new ServiceProblem("origin", problem));
    }
    diskProblem = problem;
  }

  /// Takes over a disk of the pool that an operator adds to this node, and returns its origin id.
  /// Returns empty if the location holds no such disk.
  ///
  /// @param admission checks the location, once the origin that was there has been released
  Future<Optional<String>> takeOverAdded(
      OriginDefinition requested, Function<OriginDefinition, Future<Void>> admission) {
    if (!clustered || !DiskIdentifier.isDisk(requested)) {
      return Future.succeededFuture(Optional.empty());
    }
    return diskChanges.submit(() ->
        diskLocator
            .survey(List.of(requested), null, false)
            .compose(survey -> {
              var verdict = survey.judgeAdded().orElse(null);
              if (verdict instanceof Refused refused) {
                throw refusal(refused);
              }
              return verdict instanceof Accepted disk && !survey.isFenced() && !isInUse(disk)
                  ? takeOverAdded(requested.withId(disk.originId()), disk, survey, admission)
                      .map(Optional.of(disk.originId()))
                  : Future.succeededFuture(Optional.<String>empty());
            }));
  }

  private boolean isInUse(Accepted disk) {
    var id = disk.originId();
    return registry.contains(id)
        && registry.require(id).isHostedHere()
        && registry.require(id).effectiveState().owned();
  }

  private Future<Void> takeOverAdded(
      OriginDefinition definition,
      Accepted disk,
      Survey survey,
      Function<OriginDefinition, Future<Void>> admission) {
    var id = definition.id();
    registry.findOverlapping(definition).stream()
        .filter(other ->
            DiskIdentifier.isDisk(other)
                && DriverFactory.location(other).equals(disk.slot().path()))
        .forEach(displaced -> releasedIds.add(displaced.id()));
    disksInDoubt = true;
    return heartbeat()
        .compose(_ -> admission.apply(definition))
        .compose(_ -> survey.transfer(disk))
        .compose(_ -> registry.save(definition, OriginCredentials.NONE, survey.storedVersion(id)))
        .compose(_ -> registry.reload())
        .compose(_ -> adopt(id))
        .compose(_ -> awaitHandovers());
  }

  private KintsugiException refusal(Refused disk) {
    return KintsugiException.conflict(
        "Node %s cannot use a disk: %s".formatted(env.node(), disk.reason()), FailureReason.ORIGIN);
  }

  /// Completes if no other node can have taken the origin before this call, and otherwise fails
  /// with UNAVAILABLE. A node that was paused therefore acknowledges no write to a disk that has
  /// moved meanwhile. May be called on any context.
  public Future<Void> confirmOwnership(String id) {
    var current = claims;
    if (!clustered || (current.ids().contains(id) && env.nanos() - current.expiresAtNanos() < 0)) {
      return Future.succeededFuture();
    }
    var caller = vertx.getOrCreateContext();
    Promise<Void> confirmed = Promise.promise();
    context.runOnContext(_ ->
        RetryPolicy.runWithDeadline(env, CONFIRMATION_TIMEOUT_MILLIS, () -> true, this::heartbeat)
            .transform(renewal ->
                renewal.succeeded() && !stopped && claims.ids().contains(id)
                    ? Future.<Void>succeededFuture()
                    : Future.<Void>failedFuture(
                        KintsugiException.unavailable(
                            "Node %s cannot confirm that it still owns origin %s"
                                .formatted(env.node(), id),
                            FailureReason.ORIGIN)))
            .onComplete(result -> caller.runOnContext(_ -> confirmed.handle(result))));
    return confirmed.future();
  }

  private Future<?> checkBackends(ValidatedFile file, OriginPreflightCheck preflight) {
    return Future.join(
        registry.findUntested(file.origins()).stream()
            .map(definition -> checkBackend(definition, file.origins(), preflight))
            .toList());
  }

  private Future<Void> checkBackend(
      OriginDefinition definition, ConfiguredOrigins file, OriginPreflightCheck preflight) {
    boolean isNew = !file.stored().initialized().contains(definition.id());
    var mount =
        isNew
            ? registry.inspectMount(definition, file.effective())
            : Future.succeededFuture(List.<OriginFinding>of());
    return mount
        .map(findings ->
            OriginPreflightCheck.requireAccepted(
                "use origin " + definition.id(), findings, AcceptedRisks.NONE))
        .compose(_ -> registry.openTrialDriver(definition, file))
        .compose(driver ->
            preflight.checkAndClose(definition, driver, registry.transitionTo(definition), isNew));
  }

  /// An origin that fails to start is reported as misconfigured, and retried later.
  private Future<Void> deployStopped(Set<String> ids) {
    return Future.join(
            List.copyOf(registry.entries()).stream()
                .filter(entry -> ids.contains(entry.definition().id()) && !entry.isDeployed())
                .map(registry::deploy)
                .toList())
        .otherwiseEmpty()
        .mapEmpty();
  }

  /// A configuration file under the real ids of its origins, without the refused disks.
  ///
  /// @param survey null on a single node
  private record ValidatedFile(
      Identified disks,
      ConfiguredOrigins origins,
      List<Refused> refused,
      @Nullable Survey survey) {}

  /// Validates a configuration file, and then takes over the disks that have come from other nodes.
  ///
  /// @param strict whether a refused disk fails the file, instead of being left out
  private Future<ValidatedFile> prepare(List<OriginDefinition> fromConfigFile, boolean strict) {
    return validate(fromConfigFile, strict)
        .compose(file -> {
          var survey = file.survey();
          return survey == null || offline
              ? Future.succeededFuture(file)
              : survey
                  .takeOver()
                  .compose(changed ->
                      changed
                          ? (started && !survey.isFenced()
                                  ? registry.reload()
                                  : Future.<Void>succeededFuture())
                              .compose(_ -> validate(fromConfigFile, strict))
                          : Future.succeededFuture(file));
        });
  }

  /// Checks a configuration file against the directory and the catalog, without changing anything.
  private Future<ValidatedFile> validate(List<OriginDefinition> fromConfigFile, boolean strict) {
    return env.bus()
        .request(CatalogDirectoryContract.LIST_ORIGIN_OWNERS, new ListOriginOwners())
        .map(OriginOwners::owners)
        .compose(owners -> {
          var ids = new LinkedHashMap<String, String>();
          fromConfigFile.forEach(entry -> ids.put(entry.id(), lastIdOf(entry, owners)));
          if (!clustered) {
            return validateStandalone(fromConfigFile, ids, owners);
          }
          var disks = fromConfigFile.stream().filter(DiskIdentifier::isDisk).toList();
          disks.forEach(disk -> ids.remove(disk.id()));
          return diskLocator
              .survey(disks, formerName, newDataDirectory && !started)
              .compose(survey -> validateClustered(fromConfigFile, ids, owners, survey, strict));
        });
  }

  private Future<ValidatedFile> validateStandalone(
      List<OriginDefinition> fromConfigFile, Map<String, String> ids, List<OriginOwner> owners) {
    var peerIds = originIds(owners, owner -> !isOwn(owner));
    return diskIdentifier
        .identify(fromConfigFile, ids)
        .compose(identified -> {
          var configured = identified.definitions();
          requireUnclaimed(configured, owners);
          return UnconfiguredOriginCheck.run(env, configured, id -> !peerIds.contains(id), false)
              .compose(_ -> registry.validate(configured, peerIds))
              .map(origins -> new ValidatedFile(identified, origins, List.of(), null));
        });
  }

  /// @param otherIds the origin ids of the entries that are no local disks, by configured id
  private Future<ValidatedFile> validateClustered(
      List<OriginDefinition> fromConfigFile,
      Map<String, String> otherIds,
      List<OriginOwner> owners,
      Survey survey,
      boolean strict) {
    var disabled =
        fromConfigFile.stream()
            .filter(entry -> !entry.enabled())
            .map(OriginDefinition::id)
            .toList();
    var refused =
        survey.refused().stream()
            .filter(disk -> !disabled.contains(disk.slot().configuredId()))
            .toList();
    if (strict && !refused.isEmpty()) {
      throw refusal(refused.getFirst());
    }
    var ids = new HashMap<>(otherIds);
    survey.accepted().forEach(disk -> ids.put(disk.slot().configuredId(), disk.originId()));
    var identified = DiskIdentifier.apply(fromConfigFile, ids, survey.foundPaths());
    var configured = identified.definitions();
    requireUnclaimed(
        configured.stream().filter(entry -> !DiskIdentifier.isDisk(entry)).toList(), owners);
    var released = survey.releasedIds();
    var expected = originIds(owners, owner -> isOwn(owner) && !released.contains(owner.originId()));
    var elsewhere = new HashSet<>(survey.idsElsewhere());
    elsewhere.addAll(
        originIds(owners, owner -> !isOwn(owner) && !ids.containsValue(owner.originId())));
    return UnconfiguredOriginCheck.run(env, configured, id -> strict && expected.contains(id), true)
        .compose(_ -> registry.validate(configured, elsewhere))
        .map(origins -> new ValidatedFile(identified, origins, refused, survey));
  }

  private static Set<String> originIds(List<OriginOwner> owners, Predicate<OriginOwner> filter) {
    return owners.stream().filter(filter).map(OriginOwner::originId).collect(Collectors.toSet());
  }

  private void requireUnclaimed(List<OriginDefinition> configured, List<OriginOwner> owners) {
    OriginOwnershipPolicy.requireUnclaimed(
        configured, owners.stream().filter(owner -> !isOwn(owner)).toList());
  }

  private void useConfiguredIds(ValidatedFile file) {
    assert confinement.holds();
    configuredIds.clear();
    configuredIds.putAll(file.disks().configuredIds());
    registry.useFoundPaths(file.disks().foundPaths());
    var survey = file.survey();
    if (survey != null) {
      releasedIds.clear();
      releasedIds.addAll(survey.releasedIds());
      if (!survey.isFenced()) {
        admittedIds.addAll(configuredIds.keySet());
      }
    }
  }

  /// Returns the origin that an entry of the configuration last stood for, or else its own id.
  private String lastIdOf(OriginDefinition entry, List<OriginOwner> owners) {
    return owners.stream()
        .filter(owner -> isOwn(owner) && entry.id().equals(owner.report().configuredId()))
        .map(OriginOwner::originId)
        .findFirst()
        .orElse(entry.id());
  }

  private Future<Void> claimAtStartup(ValidatedFile file, List<OriginOwner> owners) {
    useConfiguredIds(file);
    reportDiskProblem(findDiskProblem(file));
    long startNanos = env.nanos();
    return registry
        .load(file.origins())
        .compose(_ ->
            clustered
                ? Future.succeededFuture(RecordedOrigins.NONE)
                : env.bus()
                    .request(
                        CatalogRegistryContract.LIST_RECORDED_ORIGINS, new ListRecordedOrigins()))
        .compose(registry::loadRecovered)
        .compose(_ -> {
          adoptedIds.addAll(originIds(owners, this::isOwn));
          return adoptUnownedDisks(originIds(owners, owner -> !isOwn(owner)));
        })
        .compose(_ -> claim(REPORT_TTL))
        .map(claimed -> {
          // Another node may have claimed the same id in the meantime.
          requireUnclaimed(file.origins().definitions(), claimed.owners());
          if (formerName != null) {
            LOG.info("Node renamed; origins inherited from={} to={}", formerName, env.node());
            formerName = null;
          }
          apply(claimed, startNanos);
          return null;
        });
  }

  /// Finds this node's disks among those that were added at run time and have no owner, as after a
  /// catalog rebuild.
  private Future<Void> adoptUnownedDisks(Set<String> excludedIds) {
    var lookups = new ArrayList<Future<?>>();
    for (var entry : registry.entries()) {
      var definition = entry.definition();
      if (entry.owner() != null || canHost(entry) || excludedIds.contains(definition.id())) {
        continue;
      }
      if (definition.holdsFiles()) {
        if (recordedFileOrigins.contains(definition.id())) {
          adoptedIds.add(definition.id());
        }
      } else {
        lookups.add(
            files
                .readMarkerId(definition)
                .onSuccess(id -> id.filter(definition.id()::equals).ifPresent(adoptedIds::add)));
      }
    }
    return Future.all(lookups).mapEmpty();
  }

  private boolean canHost(OriginRegistryEntry entry) {
    var id = entry.definition().id();
    if (releasedIds.contains(id)) {
      return false;
    }
    if (entry.isHostedHere() || configuredIds.containsKey(id)) {
      return true;
    }
    return (entry.version() > 0 || entry.isProvisional())
        && (!clustered || entry.definition().kind().isShared() || adoptedIds.contains(id));
  }

  /// Claims an origin that this node has just added to the registry. The caller deploys it.
  Future<Void> adopt(String id) {
    releasedIds.remove(id);
    adoptedIds.add(id);
    return heartbeat();
  }

  /// Lets the next reload claim an origin that this node has defined in the catalog.
  void expect(String id) {
    adoptedIds.add(id);
  }

  /// Applies the definitions and drains in the catalog, and claims new origins.
  public Future<Void> reload() {
    return registry.reload().compose(_ -> claimUnowned());
  }

  /// Completes once the origins without an owner that this node can host are running.
  Future<Void> claimUnowned() {
    return registry.entries().stream().allMatch(entry -> entry.owner() != null)
        ? Future.succeededFuture()
        : adoptUnownedDisks(Set.of()).compose(_ -> heartbeat()).compose(_ -> awaitHandovers());
  }

  private Future<Void> awaitHandovers() {
    return Future.join(List.copyOf(handovers)).otherwiseEmpty().mapEmpty();
  }

  /// Reports a changed state of one of this node's origins ahead of the next heartbeat.
  public void reportStateChange() {
    if (clustered && started) {
      heartbeat().onSuccess(_ -> notifyPeers(false));
    }
  }

  /// Makes the other nodes apply an operator's change now instead of with their next reload.
  void reportReconfiguration() {
    if (clustered) {
      heartbeat().onComplete(_ -> notifyPeers(true));
    }
  }

  private void notifyPeers(boolean reconfigured) {
    env.bus()
        .publish(OriginContract.DIRECTORY_CHANGED, new DirectoryChanged(env.node(), reconfigured));
  }

  public void heartbeatQuietly() {
    heartbeat()
        .onFailure(cause ->
            LOG.debug("Origin heartbeat failed error={}", KintsugiException.from(cause).text()));
  }

  /// Completes after a heartbeat that started after this call. One runs at a time, and callers that
  /// arrive meanwhile share the next.
  Future<Void> heartbeat() {
    assert confinement.holds();
    if (stopped) {
      return Future.succeededFuture();
    }
    if (runningHeartbeat.isComplete() && nextHeartbeat == null) {
      return sendHeartbeat();
    }
    var next = nextHeartbeat;
    if (next == null) {
      Promise<Void> queued = Promise.promise();
      next = queued;
      nextHeartbeat = queued;
      runningHeartbeat.onComplete(_ -> {
        nextHeartbeat = null;
        heartbeat().onComplete(queued);
      });
    }
    return next.future();
  }

  private Future<Void> sendHeartbeat() {
    assert holds(runningHeartbeat.isComplete(), "one heartbeat runs at a time");
    long sentAtNanos = env.nanos();
    Promise<Void> done = Promise.promise();
    runningHeartbeat = done.future();
    claim(REPORT_TTL)
        .<Void>map(directory -> {
          apply(directory, sentAtNanos);
          return null;
        })
        .onComplete(done);
    return done.future();
  }

  private Future<OriginOwners> claim(Duration ttl) {
    var reports =
        registry.entries().stream()
            .filter(this::canHost)
            .map(entry ->
                entry.toReport(
                    configuredIds.get(entry.definition().id()),
                    zone,
                    stopping,
                    registry.hardware().lastSeen(entry.definition().id())))
            .toList();
    return env.bus()
        .request(
            CatalogDirectoryContract.CLAIM_ORIGINS,
            new ClaimOrigins(env.node(), formerName, reports, ttl.toMillis()));
  }

  /// Lets this node's reports expire now, so that the other nodes stop using its disks, and so that
  /// it can start under another name at once.
  public Future<?> stop() {
    stopped = true;
    return started
        ? runningHeartbeat
            .transform(_ -> claim(Duration.ZERO))
            .onSuccess(_ -> {
              if (clustered) {
                notifyPeers(false);
              }
            })
            .timeout(STOP_TIMEOUT_MILLIS, TimeUnit.MILLISECONDS)
            .otherwiseEmpty()
        : Future.succeededFuture();
  }

  private void apply(OriginOwners directory, long readAtNanos) {
    assert confinement.holds();
    if (stopped) {
      return;
    }
    claims =
        new Claims(originIds(directory.owners(), this::isOwn), readAtNanos + REPORT_TTL.toNanos());
    adoptedIds.removeAll(releasedIds);
    var owners = new HashMap<String, OriginOwner>();
    for (var owner : directory.owners()) {
      owners.put(owner.originId(), owner);
      // Definitions from the catalog arrive with the next reload.
      if (!isOwn(owner) && owner.report().version() == 0 && !registry.contains(owner.originId())) {
        registry.add(new OriginRegistryEntry(owner.report().definition(), 0));
      }
    }
    peerReports.clear();
    for (var entry : List.copyOf(registry.entries())) {
      assign(entry, owners.get(entry.definition().id()), readAtNanos);
    }
    assert holds(
        Collections.disjoint(claims.ids(), peerReports.keySet()), "an origin has one owner");
    assert holds(
        peerReports.keySet().stream().noneMatch(id -> registry.require(id).isHostedHere()),
        "this node does not host the origins of another");
    assert holds(clustered || peerReports.isEmpty(), "a single node has no peers");
    if (started) {
      recordFileOrigins(directory.owners());
      registry.refreshHardware();
      onStateChanged.run();
    }
  }

  /// An origin without an owner stays on record, because the directory may be lost. The next
  /// heartbeat repeats a write that has failed.
  private void recordFileOrigins(List<OriginOwner> owners) {
    if (!clustered || offline || !recording.isComplete()) {
      return;
    }
    var ids = new HashSet<>(recordedFileOrigins);
    for (var owner : owners) {
      var definition = owner.report().definition();
      if (isOwn(owner) && definition.holdsFiles() && !definition.kind().isShared()) {
        ids.add(owner.originId());
      } else {
        ids.remove(owner.originId());
      }
    }
    if (!ids.equals(recordedFileOrigins)) {
      recording = files.writeFileOrigins(ids).onSuccess(_ -> recordedFileOrigins = ids);
    }
  }

  private void assign(OriginRegistryEntry entry, @Nullable OriginOwner owner, long readAtNanos) {
    var id = entry.definition().id();
    boolean wasHostedHere = entry.isHostedHere();
    if (owner == null) {
      forget(entry);
    } else if (isOwn(owner)) {
      entry.assignToThisNode(env.node(), zone);
      adoptedIds.remove(id);
    } else {
      restoreHardware(owner);
      boolean current = clustered && owner.validMillis() > 0;
      entry.assignToPeer(
          owner.node(), owner.report(), current && reachablePeers.contains(owner.node()));
      if (current) {
        peerReports.put(
            id,
            new PeerReport(
                owner, readAtNanos + TimeUnit.MILLISECONDS.toNanos(owner.validMillis())));
      }
    }
    if (started && wasHostedHere != entry.isHostedHere()) {
      LOG.info("Origin owner changed origin={} node={}", id, entry.owner());
      misplacedIds.add(id);
      disksInDoubt |= wasHostedHere && DiskIdentifier.isDisk(entry.definition());
    }
    if (!registry.isLocked(id)
        && misplacedIds.remove(id)
        && entry.isDeployed() != entry.isHostedHere()) {
      var handover = registry.runExclusive(id, () -> registry.redeploy(entry));
      handovers.add(handover);
      handover.onComplete(_ -> handovers.remove(handover));
    }
  }

  /// Handles an origin that is not in the directory. One of this node's origins is missing only if
  /// it was released, has moved, or is being removed, which a reload completes.
  private void forget(OriginRegistryEntry entry) {
    var id = entry.definition().id();
    // A locked origin may have been added after this heartbeat was sent.
    if (!releasedIds.contains(id) && (entry.isHostedHere() || registry.isLocked(id))) {
      return;
    }
    entry.clearOwner();
    if (!entry.isDeployed()
        && entry.version() == 0
        && !entry.isProvisional()
        && !configuredIds.containsKey(id)) {
      registry.remove(id);
    }
  }

  private void onPeerChanged(PeerEvent event) {
    if (event.reachable()) {
      reachablePeers.add(event.node());
      if (started) {
        heartbeatQuietly();
      }
    } else {
      reachablePeers.remove(event.node());
      discardReports(report -> report.owner().node().equals(event.node()));
    }
  }

  /// Runs independently of the heartbeat, which may be failing.
  private void expireReports() {
    long now = env.nanos();
    discardReports(report -> now - report.expiresAtNanos() >= 0);
  }

  private void discardReports(Predicate<PeerReport> invalid) {
    assert confinement.holds();
    var expired = peerReports.values().stream().filter(invalid).map(PeerReport::owner).toList();
    for (var owner : expired) {
      peerReports.remove(owner.originId());
      if (registry.contains(owner.originId())) {
        registry.require(owner.originId()).assignToPeer(owner.node(), owner.report(), false);
      }
    }
    if (started && !expired.isEmpty()) {
      onStateChanged.run();
    }
  }
}
