package io.kintsugi;

import io.kintsugi.config.NodeConfig;
import io.kintsugi.config.SecretFile;
import io.kintsugi.config.StartupException;
import io.kintsugi.config.VerticleDeploymentConfig;
import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOriginContract.ListOriginRows;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.erasure.KernelSelector;
import io.kintsugi.format.ClusterKey;
import io.kintsugi.sql.DataDirectoryLock;
import io.kintsugi.sql.embedded.EmbeddedPgServer;
import io.vertx.core.DeploymentOptions;
import io.vertx.core.Future;
import io.vertx.core.Promise;
import io.vertx.core.Vertx;
import io.vertx.core.VertxOptions;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// One running node: its PostgreSQL, its Vert.x, its verticles, in that order, and back.
final class KintsugiNode {
  private static final Logger LOG = LoggerFactory.getLogger(KintsugiNode.class);
  private static final Duration TIMEOUT = Duration.ofSeconds(90);
  private static final Duration STOP_LIMIT = Duration.ofSeconds(8);

  private record Deployed(String name, String id) {}

  private final NodeConfig config;

  /// Tells this process from all that ran here before.
  private final String life = UUID.randomUUID().toString();

  private final @Nullable DataDirectoryLock lock;
  private final @Nullable EmbeddedPgServer postgres;
  private final Vertx vertx;
  private boolean journalled;
  private final Deque<Deployed> deployed = new ArrayDeque<>();
  private final List<JsonObject> states = new ArrayList<>();

  private KintsugiNode(
      NodeConfig config,
      @Nullable DataDirectoryLock lock,
      @Nullable EmbeddedPgServer postgres,
      Vertx vertx) {
    this.config = config;
    this.lock = lock;
    this.postgres = postgres;
    this.vertx = vertx;
  }

  /// Starts everything; blocks until it serves. Fails with [StartupException] or a typed failure of
  /// the part that would not start, having stopped what had.
  ///
  /// @param calledOff once that is done, no verticle is waited for any more, and the start fails
  static KintsugiNode start(NodeConfig config, Future<Void> calledOff) {
    var placement = VerticleDeploymentConfig.read(config.verticles());
    makeDirectory(config.data());
    boolean embedded = config.postgres() == null;
    // The embedded server takes the lock itself.
    var lock = embedded ? null : DataDirectoryLock.take(config.data());
    var postgres = embedded ? EmbeddedPgServer.start(config.data()) : null;
    var uri = postgres == null ? config.postgres() : postgres.address().revealUri();
    KintsugiNode node = null;
    try {
      SecretFile.write(postgresFile(config), uri + "\n");
      if (postgres != null) {
        postgres.keepAlive();
      }
      node = new KintsugiNode(config, lock, postgres, Vertx.vertx(vertxOptions()));
      node.deployAll(placement, calledOff);
      // In the background, and not before it serves: the scalar kernel will do until then.
      KernelSelector.warmUp();
      return node;
    } catch (RuntimeException e) {
      if (node != null) {
        node.stop();
      } else {
        release(lock, postgres);
      }
      throw e;
    }
  }

  private static void makeDirectory(Path data) {
    try {
      Files.createDirectories(data);
    } catch (IOException e) {
      throw new StartupException(
          "cannot make the data directory " + data + ": " + e.getMessage(), e);
    }
  }

  private static Path postgresFile(NodeConfig config) {
    return config.data().resolve("postgres.uri");
  }

  private static Path keyFile(NodeConfig config) {
    return config.data().resolve("cluster.key");
  }

  /// A fresh key only where nothing can have been sealed with another one.
  private void provideKey() {
    var file = keyFile(config);
    // A link to where it is not mounted just now is no place for another one.
    if (Files.exists(file, LinkOption.NOFOLLOW_LINKS)) {
      return;
    }
    boolean used =
        isCatalogSealed()
            || config.originsForShards().stream()
                .filter(origin -> origin.kind().equals("local"))
                .map(origin -> Path.of(origin.settings().getOrDefault("path", "")))
                .anyMatch(path -> Files.exists(path.resolve("kintsugi-origin.json")));
    if (used) {
      throw new StartupException(
          "the cluster key " + file + " is gone, but origins are sealed with it; put it back");
    }
    SecretFile.write(file, ClusterKey.generate(new SecureRandom()).revealHex() + "\n");
    LOG.info(
        "made a cluster key; keep a copy of it, nothing can be verified without it file={}", file);
  }

  /// Whether the catalog, if there is one, knows origins: they may be away, or on other machines.
  private boolean isCatalogSealed() {
    if (deployed.isEmpty()) {
      return false;
    }
    var bus = VertxEnvironment.of(vertx, new JsonObject()).bus();
    return !bus.request(CatalogOriginContract.LIST_ORIGIN_ROWS, new ListOriginRows())
        .await()
        .rows()
        .isEmpty();
  }

  private void deployAll(VerticleDeploymentConfig placement, Future<Void> calledOff) {
    journalled = placement.entries().stream().anyMatch(entry -> entry.name().equals("journal"));
    publishStates(false);
    if (SecretFile.isOpenToOthers(keyFile(config))) {
      LOG.warn("others can read the cluster key, and seal by it: chmod 600 {}", keyFile(config));
    }
    for (var entry : placement.entries()) {
      // All but the catalog may need it, and that knows whether there was one.
      if (!entry.name().equals("catalog")) {
        provideKey();
      }
      deploy(entry, calledOff);
    }
    publishStates(true);
  }

  private void deploy(VerticleDeploymentConfig.Entry entry, Future<Void> calledOff) {
    var options =
        new DeploymentOptions()
            .setInstances(entry.instances())
            .setThreadingModel(entry.threading())
            .setConfig(configFor(entry));
    try {
      var deploying = Promise.<String>promise();
      calledOff.onSuccess(
          _ -> deploying.tryFail(new StartupException("the node was told to stop")));
      vertx
          .deployVerticle(entry.type(), options)
          .onSuccess(deploying::tryComplete)
          .onFailure(deploying::tryFail);
      var id = awaited(entry.name(), deploying.future(), TIMEOUT);
      deployed.push(new Deployed(entry.name(), id));
      remember(entry, "deployed");
    } catch (RuntimeException e) {
      remember(entry, "failed");
      if (entry.required() || calledOff.isComplete()) {
        throw new StartupException(
            "verticle " + entry.name() + " does not start: " + e.getMessage(), e);
      }
      LOG.error("verticle={} does not start; going on without it", entry.name(), e);
    }
  }

  /// A large catalog is long in being brought up to date, and a long journal in being read: whoever
  /// gave up would begin both anew at the next start, and never come to an end.
  static String awaited(String name, Future<String> deploying, Duration timeout) {
    for (int times = 1; ; times++) {
      try {
        return deploying.await(timeout.toMillis(), TimeUnit.MILLISECONDS);
      } catch (TimeoutException e) {
        LOG.warn(
            "verticle={} is still starting after {} s; the node serves once it has come to its end",
            name,
            times * timeout.toSeconds());
      }
    }
  }

  private void remember(VerticleDeploymentConfig.Entry entry, String state) {
    states.add(
        new JsonObject()
            .put("name", entry.name())
            .put("type", entry.type().getName())
            .put("instances", entry.instances())
            .put("threading", entry.threading().name())
            .put("required", entry.required())
            .put("state", state));
    publishStates(false);
  }

  private void publishStates(boolean ready) {
    vertx
        .sharedData()
        .<String, String>getLocalMap("kintsugi.node")
        .put(
            "state",
            new JsonObject().put("ready", ready).put("verticles", new JsonArray(states)).encode());
  }

  private JsonObject configFor(VerticleDeploymentConfig.Entry entry) {
    var own = new JsonObject();
    own.put("node", config.node()).put("life", life).put("version", BuildVersion.TEXT);
    switch (entry.name()) {
      case "catalog" ->
          own.put("postgresFile", postgresFile(config).toString())
              .put("journal", journalled)
              .put("graceMillis", config.graceMillis())
              .put("originCount", config.originsForShards().size())
              .put("poolStrategy", config.pool().strategy());
      case "collect" -> own.put("compactPercent", config.compactPercent());
      case "cache" ->
          own.put("folder", config.data().resolve("cache").toString())
              .put("mode", config.cache())
              .put("limitBytes", config.cacheBytes());
      case "tree" -> own.put("metadataBytes", config.metadataBytes());
      case "metrics" -> {
        if (postgres != null) {
          own.put("catalogFolder", config.data().resolve("postgres").toString());
        }
      }
      case "origin" -> origins(own);
      case "object", "scan", "journal", "heal" -> own.put("keyFile", keyFile(config).toString());
      case "member" -> own.put("started", Instant.now().toString());
      case "rest" -> own.put("hosts", new JsonArray(config.hosts())).put("port", config.httpPort());
      case "s3" -> s3(own);
      default -> {}
    }
    return own.mergeIn(new JsonObject(entry.config()), true);
  }

  private void s3(JsonObject own) {
    own.put("hosts", new JsonArray(config.hosts()))
        .put("port", config.s3Port())
        .put("accessKey", config.s3AccessKey());
    var secret = config.s3Secret();
    var file = config.s3SecretFile();
    if (secret != null) {
      own.put("secretKey", secret.reveal());
    } else if (file != null) {
      own.put("secretFile", file.toString());
    } else {
      own.put("secretKey", NodeConfig.DEV_SECRET_KEY);
    }
  }

  private void origins(JsonObject own) {
    var list = new JsonArray();
    for (var origin : config.origins()) {
      var settings = new JsonObject();
      origin.settings().forEach(settings::put);
      list.add(
          new JsonObject()
              .put("id", origin.id())
              .put("kind", origin.kind())
              .put("settings", settings)
              .put("priority", origin.priority())
              .put("domain", origin.domain())
              .put("enabled", origin.enabled())
              .put("readEnabled", origin.readEnabled())
              .put("writeEnabled", origin.writeEnabled())
              .put("reserveBytes", origin.reserveBytes())
              .put("capacityBytes", origin.capacityBytes())
              .put("costPerGb", origin.costPerGb())
              .put("sizeThresholdBytes", origin.sizeThresholdBytes())
              .put("weight", origin.weight())
              .put("role", origin.role()));
    }
    var pool = config.pool();
    own.put("keyFile", keyFile(config).toString())
        .put("dataFolder", config.data().toString())
        .put("origins", list)
        .put(
            "pool",
            new JsonObject()
                .put("strategy", pool.strategy())
                .put("replicationFactor", pool.replicationFactor())
                .put("healthCheckIntervalMillis", pool.healthCheckIntervalMillis())
                .put("autoFailover", pool.autoFailover())
                .put("minHealthyBackends", pool.minHealthyBackends()));
    if (config.checkTimeoutMillis() != null) {
      own.put("checkTimeoutMillis", config.checkTimeoutMillis());
    }
    var health = new JsonObject();
    config
        .unhealthyThresholds()
        .forEach((kind, fall) -> health.put(kind, new JsonObject().put("fall", fall)));
    own.put("health", health);
  }

  /// Where an edge can be reached, such as `http://127.0.0.1:9000`; empty if this node has none.
  Optional<String> url(String edge) {
    var ports = vertx.sharedData().<String, Integer>getLocalMap("kintsugi.ports");
    return Optional.ofNullable(ports.get(edge))
        .map(port -> "http://%s:%d".formatted(config.hosts().getFirst(), port));
  }

  /// Stops everything, edges first, within seconds.
  void stop() {
    while (!deployed.isEmpty()) {
      var next = deployed.pop();
      try {
        vertx.undeploy(next.id()).await(STOP_LIMIT.toMillis(), TimeUnit.MILLISECONDS);
      } catch (TimeoutException | RuntimeException e) {
        LOG.warn("verticle={} did not stop cleanly", next.name(), e);
      }
    }
    try {
      vertx.close().await(STOP_LIMIT.toMillis(), TimeUnit.MILLISECONDS);
    } catch (TimeoutException | RuntimeException e) {
      LOG.warn("vertx did not close cleanly", e);
    }
    release(lock, postgres);
  }

  private static void release(
      @Nullable DataDirectoryLock lock, @Nullable EmbeddedPgServer postgres) {
    if (postgres != null) {
      postgres.stop();
    }
    if (lock != null) {
      lock.close();
    }
  }

  /// One event loop for each core: more of them would only wake one another.
  private static VertxOptions vertxOptions() {
    return new VertxOptions()
        .setPreferNativeTransport(true)
        .setEventLoopPoolSize(Math.max(2, Runtime.getRuntime().availableProcessors()));
  }
}
