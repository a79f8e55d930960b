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

/// Manages a node's lifecycle: starts PostgreSQL, Vert.x and the verticles in that order, and stops
/// them in reverse.
final class KintsugiNode {
  private static final Logger LOG = LoggerFactory.getLogger(KintsugiNode.class);
  private static final Duration TIMEOUT = Duration.ofSeconds(90);
  private static final Duration STOP_LIMIT = Duration.ofSeconds(8);

  private record Deployed(String name, String id) {}

  private final NodeConfig config;

  /// Distinguishes this process from earlier runs of the same node.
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

  /// Starts the node and blocks until it is ready. On failure, stops whatever was started and
  /// throws [StartupException] or the failed component's exception.
  ///
  /// @param cancelled aborts the startup when it completes
  static KintsugiNode start(NodeConfig config, Future<Void> calledOff) {
    var placement = VerticleDeploymentConfig.read(config.verticles());
    makeDirectory(config.data());
    boolean embedded = config.postgres() == null;
    // The embedded server acquires the lock itself.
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
      // Warm up in the background after startup; the scalar kernel is used in the meantime.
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
          "Cannot create data directory " + data + ": " + e.getMessage(), e);
    }
  }

  private static Path postgresFile(NodeConfig config) {
    return config.data().resolve("postgres.uri");
  }

  private static Path keyFile(NodeConfig config) {
    return config.data().resolve("cluster.key");
  }

  /// Generates a cluster key if there is none, unless existing origins were written with one.
  private void provideKey() {
    var file = keyFile(config);
    // A dangling symlink may point to an unmounted volume and must not be replaced.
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
          "The cluster key " + file + " is missing, but existing origins depend on it. Restore it from a backup.");
    }
    SecretFile.write(file, ClusterKey.generate(new SecureRandom()).revealHex() + "\n");
    LOG.info(
        "Generated a cluster key; back it up, since data cannot be verified without it file={}", file);
  }

  /// Covers origins that are remote or down, whose marker files cannot be checked.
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
      LOG.warn("Cluster key is readable by other users; run chmod 600 {}", keyFile(config));
    }
    for (var entry : placement.entries()) {
      // The catalog needs no key and is deployed first, so it can show whether one existed.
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
          _ -> deploying.tryFail(new StartupException("shutdown requested")));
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
            "Cannot start verticle " + entry.name() + ": " + e.getMessage(), e);
      }
      LOG.error("Optional verticle failed to start verticle={}", entry.name(), e);
    }
  }

  /// Waits indefinitely, logging periodic warnings. A large migration or journal replay starts over
  /// after a restart, so it might never finish under a timeout.
  static String awaited(String name, Future<String> deploying, Duration timeout) {
    for (int times = 1; ; times++) {
      try {
        return deploying.await(timeout.toMillis(), TimeUnit.MILLISECONDS);
      } catch (TimeoutException e) {
        LOG.warn(
            "Verticle is still starting verticle={} elapsedSeconds={}",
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

  /// Returns the base URL of a gateway (`rest` or `s3`), if it is deployed.
  Optional<String> url(String edge) {
    var ports = vertx.sharedData().<String, Integer>getLocalMap("kintsugi.ports");
    return Optional.ofNullable(ports.get(edge))
        .map(port -> "http://%s:%d".formatted(config.hosts().getFirst(), port));
  }

  /// Stops the gateways first and the database last. Each step has a timeout.
  void stop() {
    while (!deployed.isEmpty()) {
      var next = deployed.pop();
      try {
        vertx.undeploy(next.id()).await(STOP_LIMIT.toMillis(), TimeUnit.MILLISECONDS);
      } catch (TimeoutException | RuntimeException e) {
        LOG.warn("Verticle did not stop cleanly verticle={}", next.name(), e);
      }
    }
    try {
      vertx.close().await(STOP_LIMIT.toMillis(), TimeUnit.MILLISECONDS);
    } catch (TimeoutException | RuntimeException e) {
      LOG.warn("Vert.x did not close cleanly", e);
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

  /// Uses one event loop per core; more would only add context switches.
  private static VertxOptions vertxOptions() {
    return new VertxOptions()
        .setPreferNativeTransport(true)
        .setEventLoopPoolSize(Math.max(2, Runtime.getRuntime().availableProcessors()));
  }
}
