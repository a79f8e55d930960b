package io.kintsugi.storage.origin;

import static io.kintsugi.contract.origin.OriginContract.LIST_ORIGINS;
import static io.kintsugi.contract.origin.OriginContract.ORIGIN_CHANGED;
import static io.kintsugi.contract.origin.OriginContract.PLACE_SHARDS;
import static io.kintsugi.contract.origin.OriginFileReadContract.FILE_ORIGIN_CHANGED;
import static io.kintsugi.contract.origin.OriginFileReadContract.LIST_FILE_ORIGINS;

import io.kintsugi.common.job.IdlePacer;
import io.kintsugi.common.placement.OriginRouter;
import io.kintsugi.common.verticle.FeatureVerticle;
import io.kintsugi.common.verticle.FeatureVerticle.NoSettings;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOriginContract.GetCluster;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.Origins;
import io.kintsugi.contract.origin.OriginHealthContract;
import io.kintsugi.contract.origin.OriginHealthContract.AllOriginsUnhealthy;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.FailureReason;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.bus.Topic;
import io.kintsugi.core.format.KeyRing;
import io.kintsugi.storage.driver.StorageDriver;
import io.kintsugi.storage.driver.local.LocalDriver;
import io.kintsugi.storage.origin.config.DriverFactory;
import io.kintsugi.storage.origin.config.NetworkShareDriverFactory;
import io.kintsugi.storage.origin.config.OriginConfig;
import io.kintsugi.storage.origin.config.S3DriverFactory;
import io.kintsugi.storage.origin.io.DeviceScheduler;
import io.kintsugi.storage.origin.placement.PoolManager;
import io.kintsugi.storage.origin.registry.CredentialReloader;
import io.kintsugi.storage.origin.registry.HostRequestRouter;
import io.kintsugi.storage.origin.registry.OriginDirectory;
import io.kintsugi.storage.origin.registry.OriginPreflightCheck;
import io.kintsugi.storage.origin.registry.OriginRecorder;
import io.kintsugi.storage.origin.registry.OriginRegistry;
import io.kintsugi.storage.origin.registry.OriginRelocator;
import io.kintsugi.storage.origin.registry.OriginRestorer;
import io.kintsugi.storage.origin.registry.OriginViewBuilder;
import io.kintsugi.storage.origin.registry.PoolChangeGuard;
import io.kintsugi.storage.origin.registry.RefusedLoginSharing;
import io.kintsugi.storage.origin.registry.RegistryRequestHandler;
import io.kintsugi.storage.origin.shard.CachedStripeReader;
import io.vertx.core.DeploymentOptions;
import io.vertx.core.Future;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/// Entry point of the origin feature. Deploys a child verticle per origin, publishes state changes
/// and handles placement requests.
public final class OriginVerticle extends FeatureVerticle<OriginConfig> {
  private static final Logger LOG = LoggerFactory.getLogger(OriginVerticle.class);

  /// The longest delay before changes that others made in the catalog take effect.
  private static final Duration RELOAD_INTERVAL = Duration.ofSeconds(10);

  private final DriverFactory driverFactory;
  private final Map<String, OriginState> states = new TreeMap<>();
  private final CachedStripeReader cachedStripes = new CachedStripeReader();
  private final Map<String, DeviceScheduler> schedulers = new ConcurrentHashMap<>();
  private @Nullable OriginRegistry originRegistry;
  private @Nullable OriginDirectory originDirectory;
  private boolean allUnhealthy;

  public OriginVerticle() {
    this(LocalDriver::new);
  }

  OriginVerticle(Function<Path, StorageDriver> localDriverFactory) {
    this(DriverFactory.withLocalDriver(localDriverFactory));
  }

  OriginVerticle(DriverFactory driverFactory) {
    this.driverFactory = driverFactory;
  }

  @Override
  public Future<?> start() {
    var env = createEnvironment();
    var originConfig = settings();
    driverFactory.register(OriginKind.S3, S3DriverFactory.provider(vertx));
    NetworkShareDriverFactory.registerProviders(driverFactory);
    return vertx
        .deployVerticle(
            () -> new CachedStripeHost(cachedStripes).configure(process(), new NoSettings()),
            new DeploymentOptions()
                .setInstances(Math.max(2, Runtime.getRuntime().availableProcessors())))
        .compose(_ -> loadKeyRing(originConfig.keyFile()))
        .compose(keys ->
            new RefusedLoginSharing(env, context, keys, originConfig.access().dataDir())
                .start()
                .onSuccess(driverFactory::shareRefusals)
                .compose(_ -> start(env, originConfig, keys)));
  }

  private Future<Void> start(RuntimeEnvironment env, OriginConfig originConfig, KeyRing keys) {
    Runnable onStateChanged = () -> publishStateChanges(env);
    var registry =
        new OriginRegistry(
            env,
            vertx,
            originConfig,
            driverFactory,
            keys,
            (config, liveConfig, driver, firstUseCheck, listener) -> {
              Consumer<OriginState> contextListener =
                  state -> context.runOnContext(_ -> listener.accept(state));
              AbstractOriginHost<?> host =
                  liveConfig.holdsFiles()
                      ? new FileOriginHost(liveConfig, driver, contextListener)
                      : new ShardOriginHost(
                          liveConfig,
                          keys,
                          driver,
                          firstUseCheck,
                          cachedStripes,
                          device ->
                              schedulers.computeIfAbsent(
                                  device, _ -> new DeviceScheduler(env::nanos)),
                          contextListener,
                          () ->
                              Objects.requireNonNull(originDirectory)
                                  .confirmOwnership(liveConfig.id()));
              host.configure(process(), config);
              return host;
            },
            onStateChanged);
    originRegistry = registry;
    var directory = new OriginDirectory(env, vertx, originConfig, keys, registry, onStateChanged);
    originDirectory = directory;
    return directory
        .start(originConfig.origins())
        .compose(_ -> {
          requireReadableStore(
              registry.shardStates().stream()
                  .filter(origin -> env.node().equals(origin.node()))
                  .toList());
          var views = new OriginViewBuilder(env, registry, originConfig.journal(), onStateChanged);
          var pool = new PoolManager(env, originConfig.pool(), registry, views);
          var preflightCheck =
              new OriginPreflightCheck(env, context, originConfig.operationTimeout(), keys);
          registerHandlers(env, registry, pool);
          var guard = new PoolChangeGuard(env, registry, directory, pool);
          new HostRequestRouter(env, registry, directory, guard).registerHandlers();
          var restorer = new OriginRestorer(env, registry, directory);
          var recorder = new OriginRecorder(env, registry, restorer, originConfig.journal());
          recorder.start();
          new RegistryRequestHandler(
                  env, registry, directory, preflightCheck, guard, views, recorder)
              .registerHandlers();
          views.start();
          pool.start(guard);
          new OriginRelocator(env, registry).start();
          var credentialReloader = new CredentialReloader(env, vertx, registry);
          credentialReloader.checkAll();
          onReload(next ->
              directory
                  .reconfigure(
                      next.origins(),
                      pool.findChange(next.pool()),
                      preflightCheck,
                      guard,
                      () -> {
                        registry.reconfigureHosts(next);
                        pool.reconfigure(next.pool());
                      })
                  .onSuccess(_ -> credentialReloader.reopenOutdated())
                  .onSuccess(_ -> recorder.recordSoon()));
          new IdlePacer(env)
              .every(RELOAD_INTERVAL, () -> reload(env, directory, restorer, credentialReloader));
          env.bus()
              .subscribe(
                  CatalogJournalContract.FENCE_CHANGED,
                  _ -> {
                    directory.doubtDisks();
                    reload(env, directory, restorer, credentialReloader);
                    recorder.recordSoon();
                  });
          env.bus()
              .subscribe(
                  OriginContract.DIRECTORY_CHANGED,
                  change -> {
                    if (!change.node().equals(env.node())) {
                      directory.heartbeatQuietly();
                      if (change.reconfigured()) {
                        reload(env, directory, restorer, credentialReloader);
                      }
                    }
                  });
          onStateChanged.run();
          if (directory.isClustered()) {
            // The fence may have been lifted since the disks were checked.
            reload(env, directory, restorer, credentialReloader);
          }
          return env.bus().registered();
        });
  }

  @Override
  public Future<?> stop() {
    cachedStripes.close();
    return originDirectory == null ? Future.succeededFuture() : originDirectory.stop();
  }

  /// Fails startup if the cluster key is wrong or the store has another format. If any marker
  /// verifies, neither is the case, and the other markers are damaged or on the wrong disks.
  private static void requireReadableStore(List<OriginState> origins) {
    if (origins.stream().anyMatch(origin -> origin.owned())) {
      return;
    }
    origins.stream()
        .filter(origin ->
            origin.marker() == MarkerState.KEY_MISMATCH
                || origin.marker() == MarkerState.OTHER_FORMAT)
        .findFirst()
        .ifPresent(origin -> {
          throw KintsugiException.of(
              FailureCode.CONFLICT,
              "Cannot start origin %s at %s: %s"
                  .formatted(origin.id(), origin.path(), origin.reason()),
              origin.marker() == MarkerState.KEY_MISMATCH
                  ? FailureReason.KEY_FILE
                  : FailureReason.ORIGIN);
        });
  }

  /// Ignores a fenced catalog: its definitions may be outdated, and a rebuild must not lose the
  /// origins that it is reading.
  private static void reload(
      RuntimeEnvironment env,
      OriginDirectory directory,
      OriginRestorer restorer,
      CredentialReloader credentialReloader) {
    credentialReloader.checkAll();
    env.bus()
        .request(CatalogOriginContract.GET_CLUSTER, new GetCluster())
        .compose(cluster ->
            cluster.fenceCode() == null
                ? restorer
                    .restore()
                    .transform(_ -> directory.reload())
                    .compose(_ -> directory.reviewDisks())
                : Future.succeededFuture())
        .onFailure(cause ->
            LOG.debug("Failed to reload origins error={}", KintsugiException.from(cause).text()));
  }

  private Future<KeyRing> loadKeyRing(Path file) {
    return loadKeys(file)
        .recover(cause ->
            Future.failedFuture(
                KintsugiException.invalid(
                        (cause instanceof IOException
                                ? "Cannot read the cluster key: "
                                : "Invalid cluster key: ")
                            + cause.getMessage(),
                        FailureReason.KEY_FILE)
                    .withCause(cause)));
  }

  private void publishStateChanges(RuntimeEnvironment env) {
    var registry = originRegistry;
    if (registry != null) {
      states.keySet().removeIf(id -> !registry.contains(id));
      registry.shardStates().forEach(state -> publishIfChanged(env, ORIGIN_CHANGED, state));
      registry.fileStates().forEach(state -> publishIfChanged(env, FILE_ORIGIN_CHANGED, state));
      publishIfAllUnhealthy(env, registry.shardStates());
    }
  }

  private void publishIfChanged(
      RuntimeEnvironment env, Topic<OriginState> topic, OriginState state) {
    var previous = states.put(state.id(), state);
    if (previous == null || !isEquivalent(previous, state)) {
      LOG.atLevel(isNormalStart(previous, state) ? Level.DEBUG : Level.INFO)
          .log(
              "Origin state changed origin={} health={} marker={} writable={} reason={}",
              state.id(),
              state.health(),
              state.marker(),
              state.writable(),
              Objects.requireNonNullElse(state.reason(), "none"));
      env.bus().publish(topic, state);
      if (originDirectory != null && env.node().equals(state.node())) {
        originDirectory.reportStateChange();
      }
    }
  }

  /// Returns whether the change is a step of an origin that starts without a problem.
  private static boolean isNormalStart(@Nullable OriginState previous, OriginState state) {
    return (previous == null || previous.health() == HealthStatus.UNKNOWN)
        && (state.health() == HealthStatus.UNKNOWN || state.health() == HealthStatus.HEALTHY)
        && state.flags().isEmpty()
        && state.safeModeReason() == null;
  }

  /// Publishes one event per outage of all shard origins.
  private void publishIfAllUnhealthy(RuntimeEnvironment env, List<OriginState> shardOrigins) {
    boolean isDown = OriginRouter.areAllUnhealthy(shardOrigins);
    if (isDown && !allUnhealthy) {
      var origins = OriginRouter.order(shardOrigins);
      LOG.error("All origins are unhealthy fallbackOrder={}", origins);
      env.bus()
          .publish(
              OriginHealthContract.ALL_ORIGINS_UNHEALTHY,
              new AllOriginsUnhealthy(origins, env.clock().instant()));
    }
    allUnhealthy = isDown;
  }

  /// Ignores free space and latency, which change constantly.
  private static boolean isEquivalent(OriginState a, OriginState b) {
    return a.health() == b.health()
        && a.marker() == b.marker()
        && a.writable() == b.writable()
        && a.domain().equals(b.domain())
        && a.storageClass().equals(b.storageClass())
        && Objects.equals(a.hardware(), b.hardware())
        && Objects.equals(a.node(), b.node())
        && Objects.equals(a.zone(), b.zone())
        && a.priority() == b.priority()
        && a.flags().equals(b.flags())
        && String.valueOf(a.safeModeReason()).equals(String.valueOf(b.safeModeReason()))
        && String.valueOf(a.incarnation()).equals(String.valueOf(b.incarnation()));
  }

  private void registerHandlers(RuntimeEnvironment env, OriginRegistry registry, PoolManager pool) {
    var bus = env.bus();
    bus.handle(LIST_ORIGINS, _ -> Future.succeededFuture(new Origins(registry.shardStates())));
    bus.handle(LIST_FILE_ORIGINS, _ -> Future.succeededFuture(new Origins(registry.fileStates())));
    bus.handle(PLACE_SHARDS, request -> Future.succeededFuture(pool.place(request)));
  }
}
