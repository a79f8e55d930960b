package io.kintsugi.origin;

import static io.kintsugi.contract.origin.OriginContract.CHECK_ORIGIN;
import static io.kintsugi.contract.origin.OriginContract.LIST_ORIGINS;
import static io.kintsugi.contract.origin.OriginContract.ORIGIN_CHANGED;
import static io.kintsugi.contract.origin.OriginContract.PLACE;
import static io.kintsugi.contract.origin.OriginContract.REPLACE_ORIGIN;
import static io.kintsugi.contract.origin.OriginFileReadContract.FILE_ORIGIN_CHANGED;
import static io.kintsugi.contract.origin.OriginFileReadContract.LIST_FILE_ORIGINS;
import static io.kintsugi.contract.origin.OriginHealthContract.FORCE_HEALTH;
import static io.kintsugi.contract.origin.OriginHealthContract.GET_ORIGIN_HEALTH;

import io.kintsugi.common.OriginRouter;
import io.kintsugi.contract.catalog.CatalogJournalContract;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.Origins;
import io.kintsugi.contract.origin.OriginHealthContract;
import io.kintsugi.contract.origin.OriginHealthContract.AllOriginsUnhealthy;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.RuntimeEnvironment;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.core.bus.RpcMethod;
import io.kintsugi.core.bus.Topic;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.driver.local.LocalDriver;
import io.kintsugi.format.ClusterKey;
import io.kintsugi.format.KeyRing;
import io.kintsugi.origin.config.DriverFactory;
import io.kintsugi.origin.config.NetworkShareDriverFactory;
import io.kintsugi.origin.config.OriginConfig;
import io.kintsugi.origin.config.S3DriverFactory;
import io.kintsugi.origin.placement.PoolManager;
import io.kintsugi.origin.registry.CredentialReloader;
import io.kintsugi.origin.registry.OriginMarkerPolicy.Mark;
import io.kintsugi.origin.registry.OriginPreflightCheck;
import io.kintsugi.origin.registry.OriginRegistry;
import io.kintsugi.origin.registry.OriginViewBuilder;
import io.kintsugi.origin.registry.RegistryRequestHandler;
import io.kintsugi.origin.registry.UnconfiguredOriginCheck;
import io.vertx.core.Future;
import io.vertx.core.VerticleBase;
import io.vertx.core.buffer.Buffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Entry point of the origin feature. Deploys a child verticle per origin, publishes state changes
/// and handles placement requests.
public final class OriginVerticle extends VerticleBase {
  private static final Logger LOG = LoggerFactory.getLogger(OriginVerticle.class);

  /// The longest delay before changes that others made in the catalog take effect.
  private static final Duration RELOAD = Duration.ofSeconds(10);

  private final DriverFactory kinds;
  private final Map<String, OriginState> states = new TreeMap<>();
  private @Nullable OriginRegistry known;
  private boolean down;

  public OriginVerticle() {
    this(LocalDriver::new);
  }

  OriginVerticle(Function<Path, StorageDriver> directories) {
    kinds = DriverFactory.ofDirectories(directories);
  }

  @Override
  public Future<?> start() {
    var env = VertxEnvironment.of(vertx, config());
    var settings = OriginConfig.parse(config());
    kinds.with(OriginKind.S3, S3DriverFactory.maker(vertx));
    NetworkShareDriverFactory.makers(kinds);
    return key(settings.keyFile()).compose(keys -> start(env, settings, keys));
  }

  private Future<Void> start(RuntimeEnvironment env, OriginConfig settings, KeyRing keys) {
    Runnable news = () -> noteAll(env);
    var registry =
        new OriginRegistry(
            env,
            vertx,
            config(),
            kinds,
            keys,
            (member, driver, ear) -> {
              Consumer<OriginState> told = state -> context.runOnContext(_ -> ear.accept(state));
              return member.holdsFiles()
                  ? new FileOriginHost(settings, member, driver, told)
                  : new ShardOriginHost(settings, member, keys, driver, told);
            },
            news);
    known = registry;
    return UnconfiguredOriginCheck.look(env, settings.origins())
        .compose(_ -> registry.start(settings.origins()))
        .compose(_ -> {
          requireKey(registry.states());
          var views = new OriginViewBuilder(env, registry, news);
          var pool = new PoolManager(env, settings.pool(), registry, views);
          var trial = new OriginPreflightCheck(env, context, settings.checkTimeout(), keys);
          answer(env, registry, pool);
          new RegistryRequestHandler(env, registry, trial, views).open();
          views.start();
          pool.start();
          var renewal = new CredentialReloader(env, vertx, registry);
          renewal.look();
          env.every(RELOAD, () -> reload(registry, renewal));
          env.bus().subscribe(CatalogJournalContract.GUARD_MOVED, _ -> reload(registry, renewal));
          news.run();
          return env.bus().registered();
        });
  }

  /// Fails startup if the cluster key is wrong. If the key verifies any marker, it is correct and
  /// the other markers are damaged.
  private static void requireKey(List<OriginState> origins) {
    if (origins.stream().anyMatch(origin -> origin.marker().equals(Mark.OURS.word()))) {
      return;
    }
    origins.stream()
        .filter(origin -> origin.marker().equals(Mark.KEY_MISMATCH.word()))
        .findFirst()
        .ifPresent(origin -> {
          throw KintsugiException.of(
              FailureCode.CONFLICT,
              "Cannot start origin " + origin.id() + " at " + origin.path() + ": " + origin.reason(),
              "what",
              "keyFile");
        });
  }

  private static void reload(OriginRegistry registry, CredentialReloader renewal) {
    renewal.look();
    registry
        .reload()
        .onFailure(
            cause -> LOG.debug("Failed to reload origins error={}", KintsugiException.from(cause).text()));
  }

  private Future<KeyRing> key(Path file) {
    return vertx
        .fileSystem()
        .readFile(file.toString())
        .recover(cause ->
            Future.failedFuture(
                KintsugiException.of(
                    FailureCode.INVALID_REQUEST,
                    "Cannot read the cluster key: " + cause.getMessage(),
                    "what",
                    "keyFile")))
        .map(OriginVerticle::parse);
  }

  private static KeyRing parse(Buffer content) {
    try {
      return KeyRing.of(ClusterKey.parse(content.toString(StandardCharsets.US_ASCII).strip()));
    } catch (IllegalArgumentException e) {
      throw KintsugiException.of(
          FailureCode.INVALID_REQUEST, "Invalid cluster key: " + e.getMessage(), "what", "keyFile");
    }
  }

  private void noteAll(RuntimeEnvironment env) {
    var registry = known;
    if (registry != null) {
      states.keySet().removeIf(id -> !registry.has(id));
      registry.states().forEach(state -> note(env, ORIGIN_CHANGED, state));
      registry.fileStates().forEach(state -> note(env, FILE_ORIGIN_CHANGED, state));
      tellWhetherDown(env, registry.states());
    }
  }

  private void note(RuntimeEnvironment env, Topic<OriginState> topic, OriginState state) {
    var before = states.put(state.id(), state);
    if (before == null || !isSame(before, state)) {
      LOG.info(
          "Origin state changed origin={} health={} marker={} writable={} reason={}",
          state.id(),
          state.health(),
          state.marker(),
          state.writable(),
          state.reason());
      env.bus().publish(topic, state);
    }
  }

  /// Publishes one event per outage of all shard origins.
  private void tellWhetherDown(RuntimeEnvironment env, List<OriginState> ofShards) {
    boolean isDown = OriginRouter.isDown(ofShards);
    if (isDown && !down) {
      var origins = OriginRouter.order(ofShards);
      LOG.error("All origins are unhealthy fallbackOrder={}", origins);
      env.bus()
          .publish(
              OriginHealthContract.ALL_ORIGINS_UNHEALTHY,
              new AllOriginsUnhealthy(origins, env.clock().instant()));
    }
    down = isDown;
  }

  /// Ignores free space and latency, which change constantly.
  private static boolean isSame(OriginState a, OriginState b) {
    return a.health().equals(b.health())
        && a.marker().equals(b.marker())
        && a.writable() == b.writable()
        && a.domain().equals(b.domain())
        && a.priority() == b.priority()
        && a.flags().equals(b.flags())
        && String.valueOf(a.braked()).equals(String.valueOf(b.braked()))
        && String.valueOf(a.incarnation()).equals(String.valueOf(b.incarnation()));
  }

  private void answer(RuntimeEnvironment env, OriginRegistry registry, PoolManager pool) {
    var bus = env.bus();
    bus.handle(LIST_ORIGINS, _ -> Future.succeededFuture(new Origins(registry.states())));
    bus.handle(LIST_FILE_ORIGINS, _ -> Future.succeededFuture(new Origins(registry.fileStates())));
    bus.handle(PLACE, wanted -> Future.succeededFuture(pool.place(wanted)));
    bus.handle(CHECK_ORIGIN, request -> pass(env, CHECK_ORIGIN, request.originId(), request));
    bus.handle(
        GET_ORIGIN_HEALTH, request -> pass(env, GET_ORIGIN_HEALTH, request.originId(), request));
    bus.handle(FORCE_HEALTH, request -> pass(env, FORCE_HEALTH, request.originId(), request));
    bus.handle(REPLACE_ORIGIN, request -> pass(env, REPLACE_ORIGIN, request.originId(), request));
  }

  private <Q extends Record, A extends Record> Future<A> pass(
      RuntimeEnvironment env, RpcMethod<Q, A> call, String originId, Q request) {
    if (!states.containsKey(originId)) {
      return Future.failedFuture(
          KintsugiException.of(FailureCode.NOT_FOUND, "Origin " + originId + " does not exist", "what", "origin"));
    }
    return env.bus().request(call.at(originId), request);
  }
}
