package io.kintsugi;

import static java.util.Objects.requireNonNull;

import io.kintsugi.cluster.NodeMembership;
import io.kintsugi.cluster.StoreGuard;
import io.kintsugi.common.OwnerOnlyFiles;
import io.kintsugi.config.NodeConfig;
import io.kintsugi.config.NodeMode;
import io.kintsugi.config.SecretFile;
import io.kintsugi.config.StartupException;
import io.kintsugi.config.TlsCertificate;
import io.kintsugi.config.VerticleDeploymentConfig;
import io.kintsugi.contract.BackupContract;
import io.kintsugi.contract.BackupContract.ClusterKeyState;
import io.kintsugi.contract.BackupContract.GetClusterKeyState;
import io.kintsugi.contract.ConfigContract;
import io.kintsugi.contract.ConfigContract.Reconfigure;
import io.kintsugi.contract.JournalContract;
import io.kintsugi.contract.JournalContract.GetJournal;
import io.kintsugi.contract.JournalContract.SyncJournal;
import io.kintsugi.contract.MemberContract;
import io.kintsugi.contract.MemberContract.NodeStopping;
import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.contract.access.AccessContract.ConfiguredCredentials;
import io.kintsugi.contract.access.AccessContract.InitialCredentials;
import io.kintsugi.contract.catalog.CatalogOriginContract;
import io.kintsugi.contract.catalog.CatalogOriginContract.ListOriginRows;
import io.kintsugi.contract.catalog.CatalogOriginContract.OriginRows;
import io.kintsugi.contract.catalog.FenceCode;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ClosePacks;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.contract.origin.OriginContract.Origins;
import io.kintsugi.contract.origin.OriginLifecycle;
import io.kintsugi.core.BuildVersion;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.core.diagnostics.ProcessMeters;
import io.kintsugi.erasure.KernelSelector;
import io.kintsugi.format.ClusterKey;
import io.kintsugi.sql.DataDirectoryLock;
import io.kintsugi.sql.DatabaseRequirements;
import io.kintsugi.sql.DatabaseSetupException;
import io.kintsugi.sql.PgConnectionConfig;
import io.kintsugi.sql.embedded.EmbeddedPgServer;
import io.kintsugi.web.HttpServerRegistry;
import io.kintsugi.web.TrustedProxies;
import io.kintsugi.web.tracing.OtlpTracing;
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
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedDeque;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Manages a node's lifecycle: starts PostgreSQL, Vert.x and the verticles in that order, and stops
/// them in reverse.
public final class KintsugiNode {
  private static final Logger LOG = LoggerFactory.getLogger(KintsugiNode.class);
  private static final Duration SLOW_START_WARNING_INTERVAL = Duration.ofSeconds(90);
  private static final Duration JOURNAL_FLUSH_TIMEOUT = Duration.ofSeconds(2);
  private static final Duration STOP_TIMEOUT = Duration.ofSeconds(8);

  private static final List<String> CLUSTER_VERTICLES =
      List.of("catalog", "origin", "policy", "member");

  /// What a catalog rebuild needs. None of these opens a listener.
  private static final List<String> OFFLINE_VERTICLES = List.of("catalog", "origin", "journal");

  /// These keep running while the database is replaced, so that the listeners stay open.
  private static final List<String> DATABASE_INDEPENDENT_VERTICLES =
      List.of("rest", "grpc", "s3", "member", "metrics", "cache", "control", "worker");

  private record Deployment(String name, String id) {}

  private volatile NodeConfig config;

  /// Distinguishes this process from earlier runs of the same node.
  private final String processInstanceId = UUID.randomUUID().toString();

  private final @Nullable DataDirectoryLock lock;
  private final @Nullable EmbeddedPgServer postgres;
  private final NodeMembership membership;
  private final StoreGuard storeGuard;
  private final Vertx vertx;
  private boolean journalEnabled;
  private boolean offline;
  private @Nullable DatabaseReplacer databaseReplacer;
  private volatile @Nullable DatabaseSupervisor supervisor;
  private volatile @Nullable TlsCertificate presentedCertificate;
  private final Deque<Deployment> deployments = new ConcurrentLinkedDeque<>();
  private final Map<String, VerticleDeploymentConfig.Entry> runningEntries =
      new ConcurrentHashMap<>();
  private final DeploymentReporter reporter;
  private final TlsIdentityKeeper tlsIdentity;

  private KintsugiNode(
      NodeConfig config,
      @Nullable DataDirectoryLock lock,
      @Nullable EmbeddedPgServer postgres,
      NodeMembership membership,
      StoreGuard storeGuard,
      Vertx vertx) {
    this.storeGuard = storeGuard;
    this.membership = membership;
    this.config = config;
    this.lock = lock;
    this.postgres = postgres;
    this.vertx = vertx;
    reporter = new DeploymentReporter(vertx);
    tlsIdentity = new TlsIdentityKeeper(config, VertxEnvironment.of(vertx, new JsonObject()).bus());
  }

  /// Starts the node and blocks until it is ready. On failure, stops whatever was started and
  /// throws [StartupException] or the failed component's exception.
  ///
  /// @param cancelled aborts the startup when it completes
  static KintsugiNode start(NodeConfig config, Future<Void> cancelled) {
    return startWithUsableDatabase(config, cancelled, /* offline= */ false);
  }

  /// Like [#start], but runs only what a catalog rebuild needs. The catalog stays fenced, so no
  /// origin is initialized or written to.
  ///
  /// @param dryRun fails instead of setting a damaged embedded database aside
  public static KintsugiNode startOffline(
      NodeConfig config, Future<Void> cancelled, boolean dryRun) {
    return dryRun
        ? start(config, cancelled, /* offline= */ true, null)
        : startWithUsableDatabase(config, cancelled, /* offline= */ true);
  }

  /// Starts again with a new embedded database if the old one was the reason for a failure.
  private static KintsugiNode startWithUsableDatabase(
      NodeConfig config, Future<Void> cancelled, boolean offline) {
    if (config.postgresUri() != null || (config.cluster() != null && !offline)) {
      return start(config, cancelled, offline, null);
    }
    var replacer = new DatabaseReplacer(config);
    try {
      return start(config, cancelled, offline, replacer);
    } catch (DatabaseSetupException e) {
      replacer.replaceAfterFailedStart(e, offline);
      return start(config, cancelled, offline, replacer);
    }
  }

  private static KintsugiNode start(
      NodeConfig config,
      Future<Void> cancelled,
      boolean offline,
      @Nullable DatabaseReplacer replacer) {
    var deploymentConfig = VerticleDeploymentConfig.read(config.verticlesFile());
    requireClusterVerticles(config, deploymentConfig);
    var keyCheck = new ClusterKeyCheck(config);
    keyCheck.checkDisks(cancelled);
    createDataDirectory(config.dataDir());
    if (replacer != null && !offline) {
      replacer.prepareStart();
    }
    boolean embedded = config.postgresUri() == null;
    // The embedded server acquires the lock itself.
    var lock = embedded ? null : DataDirectoryLock.acquire(config.dataDir());
    var postgres = embedded ? EmbeddedPgServer.start(config.dataDir()) : null;
    var uri = postgres == null ? config.postgresUri() : postgres.address().revealUri();
    KintsugiNode node = null;
    try {
      SecretFile.write(postgresFile(config), uri + "\n");
      var database = PgConnectionConfig.parse(requireNonNull(uri));
      if (database.isOpenToInterception()) {
        LOG.warn(
            "The database server is not authenticated, so whoever can intercept the connection can"
                + " control the store. Add ?sslmode=verify-full to its URI.");
      }
      if (postgres == null) {
        DatabaseRequirements.enforce(database);
      }
      installSuppliedClusterKey(config);
      if (postgres != null) {
        runUnlessCancelled(postgres::checkIntegrity, cancelled);
        if (offline && postgres.damage() != null) {
          throw new StartupException("The database is damaged");
        }
        postgres.startWatchdog();
      }

      var tracer =
          OtlpTracing.createTracerFactory(
              config.node(), BuildVersion.TEXT, new TrustedProxies(config.trustedProxies(), false));

      var membership = new NodeMembership(config, BuildVersion.TEXT, database, cancelled);
      var storeGuard = new StoreGuard(config);
      membership.checkDatabase(storeGuard);
      var vertx =
          membership.startVertx(ProcessMeters.vertxBuilder().withTracer(tracer), vertxOptions());
      node = new KintsugiNode(config, lock, postgres, membership, storeGuard, vertx);
      membership.checkPeers(vertx);
      node.offline = offline;
      if (offline) {
        node.deployAll(deploymentConfig.restrictTo(OFFLINE_VERTICLES), keyCheck, cancelled);
        return node;
      }
      node.databaseReplacer = replacer;
      node.enableTls();
      node.deployAll(deploymentConfig, keyCheck, cancelled);
      if (replacer != null && postgres != null) {
        node.superviseDatabase(postgres, replacer, deploymentConfig, cancelled);
      }
      // Warm up in the background after startup; the scalar kernel is used in the meantime.
      KernelSelector.warmUp();
      return node;
    } catch (RuntimeException e) {
      var damage = postgres == null || cancelled.isComplete() ? null : postgres.damage();
      if (node != null) {
        node.stop();
      } else {
        release(lock, postgres);
      }
      throw damage == null
          ? e
          : new DatabaseSetupException(
              DatabaseSetupException.Code.DAMAGED,
              damage,
              "Run 'kintsugi recover' to set the database aside and rebuild it.",
              e);
    }
  }

  private void superviseDatabase(
      EmbeddedPgServer server,
      DatabaseReplacer replacer,
      VerticleDeploymentConfig verticles,
      Future<Void> cancelled) {
    var started =
        new DatabaseSupervisor(
            bus(), server, replacer, step -> restartServices(step, verticles, cancelled));
    supervisor = started;
    cancelled.onSuccess(_ -> started.requestStop());
    started.start();
  }

  /// Stops the verticles that depend on the database's contents, runs `step` and starts them again.
  /// If that fails, the node exits, and its next start continues the repair.
  private synchronized void restartServices(
      Runnable step, VerticleDeploymentConfig verticles, Future<Void> cancelled) {
    var names = verticles.entries().stream().map(VerticleDeploymentConfig.Entry::name).toList();
    try {
      undeployAll(name -> !DATABASE_INDEPENDENT_VERTICLES.contains(name));
      step.run();
      for (var entry : verticles.entries()) {
        if (!DATABASE_INDEPENDENT_VERTICLES.contains(entry.name())) {
          deploy(entry, cancelled);
        }
        if (entry.name().equals("catalog")) {
          membership.register(vertx, KintsugiNode::exit);
        }
      }
      reporter.reportReady();
    } catch (RuntimeException e) {
      LOG.error("Cannot replace the database, exiting", e);
      exit();
      throw e;
    } finally {
      var inStartOrder =
          deployments.stream()
              .sorted(Comparator.comparingInt(deployment -> names.indexOf(deployment.name())))
              .toList();
      deployments.clear();
      inStartOrder.forEach(deployments::push);
    }
  }

  /// Stops waiting for a long step if the start is cancelled. The step ends with the database.
  private static void runUnlessCancelled(Runnable step, Future<Void> cancelled) {
    var done = Promise.<Void>promise();
    cancelled.onSuccess(_ -> done.tryFail(new StartupException("shutdown requested")));
    Thread.ofPlatform()
        .daemon()
        .uncaughtExceptionHandler((_, cause) -> done.tryFail(cause))
        .start(() -> {
          step.run();
          done.tryComplete();
        });
    done.future().await();
  }

  private static void requireClusterVerticles(
      NodeConfig config, VerticleDeploymentConfig verticles) {
    var names = verticles.entries().stream().map(VerticleDeploymentConfig.Entry::name).toList();
    if (config.cluster() != null
        && !(names.containsAll(CLUSTER_VERTICLES) && names.getFirst().equals("catalog"))) {
      throw new StartupException(
          "%s must begin with catalog and include %s, which every cluster node runs"
              .formatted(config.verticlesFile(), CLUSTER_VERTICLES));
    }
  }

  private static void createDataDirectory(Path data) {
    try {
      if (!Files.isDirectory(data)) {
        Files.createDirectories(data);
        // Otherwise a power cut could lose the directory, and the cluster key with it.
        OwnerOnlyFiles.fsync(data.toAbsolutePath().getParent());
      }
    } catch (IOException e) {
      throw new StartupException("Cannot create data directory " + data + ": " + e.getMessage(), e);
    }
  }

  private static Path postgresFile(NodeConfig config) {
    return config.dataDir().resolve("postgres.uri");
  }

  private static Path keyFile(NodeConfig config) {
    return config.clusterKeyFile();
  }

  public MessageBus bus() {
    return VertxEnvironment.of(vertx, new JsonObject()).bus();
  }

  private void enableTls() {
    if (config.tls() == null) {
      return;
    }
    var certificate = TlsCertificate.load(config.tls());
    // Clients reject an expired certificate, but scans and heals should still run.
    certificate.findValidityProblem(Instant.now()).ifPresent(LOG::error);
    var engine = HttpServerRegistry.TlsEngine.preferred();
    HttpServerRegistry.of(vertx).enableTls(engine, certificate.toKeyCertOptions());
    HttpServerRegistry.of(vertx).setCertificateChain(certificate.chain());
    presentedCertificate = certificate;
    tlsIdentity.onPresented(certificate);
    reporter.recordCertificate(certificate);
    LOG.info(
        "TLS enabled engine={} expires={} sha256={}",
        engine,
        certificate.expiresAt(),
        certificate.fingerprint());
  }

  /// Writes the journaled self-signed certificate to the data directory after an offline rebuild.
  public void restoreTlsIdentity() {
    tlsIdentity.restoreOffline();
  }

  boolean presentsInvalidCertificate() {
    var certificate = presentedCertificate;
    return certificate != null && certificate.findValidityProblem(Instant.now()).isPresent();
  }

  /// Blocks until all listeners present the certificate.
  void replaceCertificate(TlsCertificate certificate) {
    HttpServerRegistry.of(vertx).replaceCertificate(certificate.toKeyCertOptions()).await();
    HttpServerRegistry.of(vertx).setCertificateChain(certificate.chain());
    presentedCertificate = certificate;
    tlsIdentity.onPresented(certificate);
    reporter.recordCertificate(certificate);
    LOG.info(
        "Certificate loaded expires={} sha256={}",
        certificate.expiresAt(),
        certificate.fingerprint());
  }

  /// Sends a verticle the configuration that a start with `reloaded` would deploy it with, and
  /// blocks until it is applied. Does nothing if the verticle is not running.
  void reconfigure(String verticle, NodeConfig reloaded) {
    var entry = runningEntries.get(verticle);
    if (entry != null) {
      VertxEnvironment.of(vertx, new JsonObject())
          .bus()
          .request(
              ConfigContract.RECONFIGURE.at(verticle),
              new Reconfigure(configFor(entry, reloaded).encode()))
          .await();
    }
  }

  /// Applies to the shutdown, and to verticles that are deployed again.
  void setConfig(NodeConfig reloaded) {
    config = reloaded;
  }

  /// Replaces the administrator token and the S3 key that the configuration supplies.
  void replaceCredentials(NodeConfig reloaded) {
    var token = reloaded.secrets().adminToken();
    var secret = reloaded.s3Secret();
    VertxEnvironment.of(vertx, new JsonObject())
        .bus()
        .publish(
            AccessContract.CONFIGURATION_RELOADED,
            new ConfiguredCredentials(
                token == null ? null : token.reveal(),
                secret == null ? null : reloaded.s3AccessKey(),
                secret == null ? null : secret.reveal()));
  }

  /// Checks a cluster key from the environment against the data directory's key. A key given by
  /// value is stored there, because the verticles read it from a file.
  private static void installSuppliedClusterKey(NodeConfig config) {
    var supplied = config.secrets().clusterKey();
    if (supplied == null) {
      return;
    }
    var stored = config.dataDir().resolve("cluster.key");
    if (Files.exists(stored, LinkOption.NOFOLLOW_LINKS)) {
      if (!SecretFile.read(stored).strip().equalsIgnoreCase(supplied.revealHex())) {
        throw new StartupException(
            "KINTSUGI_CLUSTER_KEY differs from "
                + stored
                + ". Keep only the key that the origins were written with.");
      }
    } else if (config.secrets().clusterKeyFile() == null) {
      SecretFile.write(stored, supplied.revealHex() + "\n");
    }
  }

  /// Generates a cluster key if there is none, unless existing origins were written with one.
  private void ensureClusterKey() {
    var file = keyFile(config);
    // A dangling symlink may point to an unmounted volume and must not be replaced.
    if (Files.exists(file, LinkOption.NOFOLLOW_LINKS)) {
      return;
    }
    if (catalogHasOrigins()) {
      throw ClusterKeyException.missing(file);
    }
    SecretFile.write(file, ClusterKey.generate(new SecureRandom()).revealHex() + "\n");
    LOG.info(
        "Generated a cluster key; back it up, since data cannot be verified without it file={}",
        file);
  }

  /// Covers origins that are remote or down, whose marker files cannot be checked.
  private boolean catalogHasOrigins() {
    return !deployments.isEmpty() && !listOriginRows().rows().isEmpty();
  }

  private OriginRows listOriginRows() {
    var bus = VertxEnvironment.of(vertx, new JsonObject()).bus();
    return bus.request(CatalogOriginContract.LIST_ORIGIN_ROWS, new ListOriginRows()).await();
  }

  /// Passes the administrator's initial or temporary credentials to `printer`, now and whenever the
  /// fence changes. Called after startup, so that a failed start cannot lose them.
  void issueCredentials(Consumer<InitialCredentials> printer) {
    if (deployments.stream().anyMatch(deployment -> deployment.name().equals("access"))) {
      var env = VertxEnvironment.of(vertx, new JsonObject());
      new InitialCredentialRequester(env, config.node(), config.cluster() != null, printer)
          .start()
          .await();
    }
  }

  /// Returns whether the database is empty although the origins hold a store, and no rebuild has
  /// been started.
  boolean awaitsRecovery() {
    try {
      var journal = bus().request(JournalContract.GET_JOURNAL, new GetJournal()).await();
      return journal.state() == FenceCode.LOST && journal.rebuild() == null;
    } catch (KintsugiException e) {
      LOG.debug("Cannot read the state of the journal", e);
      return false;
    }
  }

  /// Returns the shard origins, or none if they cannot be listed.
  List<OriginState> listOrigins() {
    return bus()
        .request(OriginContract.LIST_ORIGINS, new ListOrigins())
        .map(Origins::origins)
        .otherwise(List.of())
        .await();
  }

  boolean isKeyCopyConfirmed() {
    return bus()
        .request(BackupContract.GET_CLUSTER_KEY_STATE, new GetClusterKeyState())
        .map(ClusterKeyState::copyConfirmed)
        .otherwise(false)
        .await();
  }

  /// Returns the number of origins that determines the layout of new buckets.
  int poolSize() {
    int configured = config.shardOrigins().size();
    try {
      var rows = listOriginRows().rows();
      long removed = rows.stream().filter(row -> row.state() == OriginLifecycle.REMOVED).count();
      return Math.max(rows.size(), configured) - (int) removed;
    } catch (KintsugiException e) {
      LOG.debug("Cannot list origins, counting only the configured ones", e);
      return configured;
    }
  }

  private void deployAll(
      VerticleDeploymentConfig deploymentConfig, ClusterKeyCheck keyCheck, Future<Void> cancelled) {
    // In a cluster, another node may run the journal.
    journalEnabled =
        config.cluster() != null
            || deploymentConfig.entries().stream()
                .anyMatch(entry -> entry.name().equals("journal"));
    if (SecretFile.isReadableByOthers(keyFile(config))) {
      LOG.warn(
          "Cluster key is readable by other users; run chmod 600 on it file={}", keyFile(config));
    }
    for (var entry : deploymentConfig.entries()) {
      // The catalog needs no key and is deployed first, so it can show whether one existed.
      if (!entry.name().equals("catalog")) {
        ensureClusterKey();
      }
      deploy(entry, cancelled);
      if (entry.name().equals("access") && !config.setup().isEmpty()) {
        // Before the gateways, so that a client that waits only for the port finds its key.
        applyDeclaredSetup(cancelled);
      }
      if (entry.name().equals("origin") && runningEntries.containsKey("origin")) {
        keyCheck.checkOrigins(bus());
      }
      if (entry.name().equals("journal") && !offline) {
        // Before the gateways, so that they never present a provisional certificate needlessly.
        tlsIdentity.start(this::replaceCertificate);
      }
      if (entry.name().equals("catalog")) {
        ensureClusterKey();
        membership.register(vertx, KintsugiNode::exit);
      }
    }
    if (!offline && !config.setup().isEmpty() && !runningEntries.containsKey("access")) {
      throw new StartupException(
          "Declared buckets and users need the verticle access in " + config.verticlesFile());
    }
    storeGuard.watch(vertx, KintsugiNode::exit);
    membership.markReady(vertx);
    reporter.reportReady();
  }

  private void applyDeclaredSetup(Future<Void> cancelled) {
    var env = VertxEnvironment.of(vertx, new JsonObject());
    var applier =
        new DeclaredSetupApplier(env, config.node(), config.setup(), reporter::recordSetupProblem);
    runUnlessCancelled(() -> applier.start().await(), cancelled);
  }

  /// Exiting waits for the shutdown hook, which needs the event loops.
  private static void exit() {
    Thread.ofPlatform().start(() -> System.exit(1));
  }

  private void deploy(VerticleDeploymentConfig.Entry entry, Future<Void> cancelled) {
    var options =
        new DeploymentOptions()
            .setInstances(entry.instances())
            .setThreadingModel(entry.threading())
            .setConfig(configFor(entry, config));
    try {
      var deploying = Promise.<String>promise();
      cancelled.onSuccess(_ -> deploying.tryFail(new StartupException("shutdown requested")));
      vertx
          .deployVerticle(entry.type(), options)
          .onSuccess(deploying::tryComplete)
          // `await` would rethrow a checked exception or an error, and so skip the cleanup.
          .onFailure(cause ->
              deploying.tryFail(
                  cause instanceof RuntimeException
                      ? cause
                      : new StartupException(cause.toString(), cause)));
      var id = awaitDeployment(entry.name(), deploying.future(), SLOW_START_WARNING_INTERVAL);
      deployments.push(new Deployment(entry.name(), id));
      runningEntries.put(entry.name(), entry);
      reporter.recordDeployed(entry);
    } catch (RuntimeException e) {
      reporter.recordFailed(entry, options.getConfig(), e);
      if (entry.required() || cancelled.isComplete()) {
        throw new StartupException(
            "Cannot start verticle " + entry.name() + ": " + e.getMessage(), e);
      }
      LOG.error("Optional verticle failed to start verticle={}", entry.name(), e);
    }
  }

  /// Waits indefinitely, logging periodic warnings. A large migration or journal replay starts over
  /// after a restart, so it might never finish under a timeout.
  static String awaitDeployment(String name, Future<String> deploying, Duration warningInterval) {
    for (int intervals = 1; ; intervals++) {
      try {
        return deploying.await(warningInterval.toMillis(), TimeUnit.MILLISECONDS);
      } catch (TimeoutException e) {
        LOG.warn(
            "Verticle is still starting verticle={} elapsedSeconds={}",
            name,
            intervals * warningInterval.toSeconds());
      }
    }
  }

  private JsonObject configFor(VerticleDeploymentConfig.Entry entry, NodeConfig config) {
    var json = new JsonObject();
    json.put("node", config.node())
        .put("mode", config.mode().label())
        .put("processInstanceId", processInstanceId)
        .put("offline", offline)
        .put("trustedProxies", new JsonArray(config.trustedProxies()))
        .put("version", BuildVersion.TEXT);
    switch (entry.name()) {
      case "catalog" ->
          json.put("postgresFile", postgresFile(config).toString())
              .put("journal", journalEnabled)
              .put("embedded", postgres != null)
              .put("damage", postgres == null ? null : postgres.damage())
              .put("graceMillis", config.gcGraceMillis())
              .put("orphanGraceMillis", config.gcOrphanGraceMillis())
              .put("maxLockRetentionMillis", config.maxLockRetentionMillis())
              .put("originCount", config.shardOrigins().size())
              .put("poolStrategy", config.pool().strategy().label());
      case "access" -> addAccessConfig(json);
      case "alert" ->
          json.put("postgresFile", postgresFile(config).toString())
              .put("keyFile", keyFile(config).toString())
              .put("cacheFile", config.dataDir().resolve("alert-channels").toString());
      case "backup" ->
          json.put("postgresFile", postgresFile(config).toString())
              .put("keyFile", keyFile(config).toString());
      case "worker" ->
          // The delay keeps the loading of DuckDB from competing with the rest of the startup.
          json.put("directory", config.dataDir().resolve("analytics").toString())
              .put("startDelayMillis", 2_000);
      case "gc" -> json.put("compactPercent", config.compactBelowPercent());
      case "cache" ->
          json.put("directory", config.dataDir().resolve("cache").toString())
              .put("cacheMode", config.cacheMode())
              .put("limitBytes", config.cacheBytes());
      case "federation" ->
          json.put("metadataBytes", config.metadataCacheBytes())
              .put("spoolDirectory", spoolDirectory());
      case "metrics" -> {
        json.put("dataDir", config.dataDir().toString());
        if (postgres != null) {
          json.put("catalogDirectory", config.dataDir().resolve("postgres").toString());
        }
      }
      case "origin" -> addOriginConfig(json.put("journal", journalEnabled), config);
      case "journal" ->
          json.put("keyFile", keyFile(config).toString())
              .put("repairsDatabase", postgres != null && config.cluster() == null && !offline)
              .put("repairedStates", repairedStateNames())
              .put(
                  "witnessFile",
                  config.cluster() == null
                      ? config.dataDir().resolve("journal-witness").toString()
                      : null)
              .put("keyExisted", storeGuard.keyExisted())
              .put("foundingDoubt", storeGuard.findFoundingDoubt());
      case "object" ->
          json.put("keyFile", keyFile(config).toString()).put("spoolDirectory", spoolDirectory());
      case "scan", "heal", "import" -> json.put("keyFile", keyFile(config).toString());
      case "member" ->
          json.put("startedAt", Instant.now().toString())
              .put("dataDir", config.dataDir().toString())
              .put("databaseCertificate", findDatabaseCertificate());
      case "rest" -> addRestConfig(json);
      case "grpc" ->
          json.put("hosts", new JsonArray(config.grpcHosts()))
              .put("port", config.effectiveGrpcPort());
      case "s3" -> addS3Config(json);
      default -> {}
    }
    return json.mergeIn(new JsonObject(entry.config()), true);
  }

  private @Nullable String findDatabaseCertificate() {
    var uri = config.postgresUri();
    var file = uri == null ? null : PgConnectionConfig.parse(uri).tls().certificate();
    return file == null ? null : file.toString();
  }

  private void addAccessConfig(JsonObject json) {
    json.put("postgresFile", postgresFile(config).toString())
        .put("keyFile", keyFile(config).toString())
        .put("hasS3Key", config.hasS3Key());
    var oidc = config.oidc();
    if (oidc != null) {
      json.put("oidc", JsonCodec.encodeToString(oidc));
    }
    var token = config.secrets().adminToken();
    if (token != null) {
      json.put("adminToken", token.reveal());
    }
  }

  private String spoolDirectory() {
    return config.dataDir().resolve("spool").toString();
  }

  private void addRestConfig(JsonObject json) {
    var declaredUsers = new JsonObject();
    var declaredKeys = new JsonArray();
    for (var user : config.setup().users()) {
      declaredUsers.put(user.name(), new JsonArray(user.policies()));
      user.keys().forEach(key -> declaredKeys.add(key.accessKey()));
    }
    json.put("hosts", new JsonArray(config.hosts()))
        .put("port", config.httpPort())
        .put("declaredUsers", declaredUsers)
        .put("declaredKeys", declaredKeys)
        .put("s3Domain", config.s3Protocol().domain())
        .put("s3Region", config.s3Protocol().region())
        .put("s3BehindTlsProxy", config.s3Protocol().behindTlsProxy());
  }

  private void addS3Config(JsonObject json) {
    json.put("hosts", new JsonArray(config.hosts())).put("port", config.s3Port());
    json.put("spoolDirectory", spoolDirectory());
    json.put("domain", config.s3Protocol().domain())
        .put("region", config.s3Protocol().region())
        .put("corsOrigins", new JsonArray(config.s3Protocol().corsOrigins()))
        .put("signatureV2", config.s3Protocol().signatureV2())
        .put("behindTlsProxy", config.s3Protocol().behindTlsProxy());
    if (config.mode() == NodeMode.SERVE && !config.hasS3Key()) {
      return;
    }
    json.put("accessKey", config.s3AccessKey());
    var secret = config.s3Secret();
    var file = config.s3SecretFile();
    if (secret != null) {
      json.put("secretKey", secret.reveal());
    } else if (file != null) {
      json.put("secretFile", file.toString());
    } else {
      json.put("secretKey", NodeConfig.DEV_SECRET_KEY);
    }
  }

  private static JsonArray toJson(List<Path> paths) {
    return new JsonArray(paths.stream().map(Path::toString).toList());
  }

  private static List<Path> protectedFiles(NodeConfig config) {
    var files = new ArrayList<>(config.protectedFiles());
    if (config.postgresUri() != null) {
      files.addAll(PgConnectionConfig.parse(config.postgresUri()).tls().files());
    }
    return files;
  }

  private static void addOriginConfig(JsonObject json, NodeConfig config) {
    var list = new JsonArray();
    for (var origin : config.origins()) {
      var settings = new JsonObject();
      origin.settings().forEach(settings::put);
      list.add(
          new JsonObject()
              .put("id", origin.id())
              .put("kind", origin.kind().label())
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
              .put("remote", origin.remoteOverride())
              .put("bandwidthBytesPerSecond", origin.limitsOrDefault().bytesPerSecond())
              .put("monthlyRequests", origin.limitsOrDefault().monthlyRequests())
              .put("monthlyDownloadBytes", origin.limitsOrDefault().monthlyDownloadBytes())
              .put("role", Objects.toString(origin.role(), null)));
    }
    var access = config.originAccess();
    json.put("nodeFiles", toJson(protectedFiles(config)))
        .put("codePaths", toJson(access.codePaths()))
        .put("credentialDirs", toJson(access.credentialDirs()))
        .put("allowedRoots", access.allowedRoots() == null ? null : toJson(access.allowedRoots()));
    var pool = config.pool();
    json.put("keyFile", keyFile(config).toString())
        .put("dataDir", config.dataDir().toString())
        .put("zone", config.cluster() == null ? null : config.cluster().zone())
        .put("origins", list)
        .put(
            "pool",
            new JsonObject()
                .put("strategy", pool.strategy().label())
                .put("replicationFactor", pool.replicationFactor())
                .put("healthCheckIntervalMillis", pool.healthCheckIntervalMillis())
                .put("autoFailover", pool.autoFailover())
                .put("minHealthyBackends", pool.minHealthyBackends()));
    if (config.checkTimeoutMillis() != null) {
      json.put("checkTimeoutMillis", config.checkTimeoutMillis());
    }
    var health = new JsonObject();
    config
        .unhealthyThresholds()
        .forEach((kind, threshold) -> health.put(kind, new JsonObject().put("fall", threshold)));
    json.put("health", health);
  }

  /// Returns the base URL of a gateway (`rest` or `s3`), if it is deployed.
  Optional<String> url(String gateway) {
    var ports = HttpServerRegistry.of(vertx).ports();
    var scheme = config.tls() == null ? "http" : "https";
    var listenHost = config.hosts().getFirst();
    var host =
        switch (listenHost) {
          case "0.0.0.0", "::" -> "127.0.0.1";
          default -> listenHost.contains(":") ? "[" + listenHost + "]" : listenHost;
        };
    return Optional.ofNullable(ports.get(gateway))
        .map(port -> "%s://%s:%d".formatted(scheme, host, port));
  }

  /// Reports the node as not ready, gives load balancers time to notice, and then closes the
  /// listeners and waits for the requests in progress.
  void drain() throws InterruptedException {
    var shutdown = config.shutdown();
    reporter.reportStopping();
    VertxEnvironment.of(vertx, new JsonObject())
        .bus()
        .publish(MemberContract.NODE_STOPPING, new NodeStopping());
    LOG.info(
        "Draining requests delayMillis={} timeoutMillis={}",
        shutdown.delay().toMillis(),
        shutdown.drainTimeout().toMillis());
    Thread.sleep(shutdown.delay());
    try {
      HttpServerRegistry.of(vertx)
          .drain(shutdown.drainTimeout())
          .await(shutdown.drainTimeout().plusSeconds(1).toMillis(), TimeUnit.MILLISECONDS);
    } catch (TimeoutException | RuntimeException e) {
      LOG.warn("Requests did not finish before the drain timeout cause=\"{}\"", e.toString());
    }
  }

  /// Stops the gateways first and the database last. Each step has a timeout.
  public void stop() {
    tlsIdentity.stop();
    var running = supervisor;
    if (running != null) {
      running.stop();
    }
    undeployAll(_ -> true);
    try {
      vertx.close().await(STOP_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
    } catch (TimeoutException | RuntimeException e) {
      LOG.warn("Vert.x did not close cleanly", e);
    }
    release(lock, postgres);
  }

  /// Stops the selected verticles in the reverse order of their start.
  private synchronized void undeployAll(Predicate<String> selected) {
    for (var deployment : List.copyOf(deployments)) {
      if (!selected.test(deployment.name())) {
        continue;
      }
      deployments.remove(deployment);
      if (deployment.name().equals("catalog")) {
        membership.deregister();
      }
      if (deployment.name().equals("journal") && !offline) {
        if (selected.test("origin")) {
          closePacks();
        }
        flushJournal();
      }
      try {
        vertx.undeploy(deployment.id()).await(STOP_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
      } catch (TimeoutException | RuntimeException e) {
        LOG.warn("Verticle did not stop cleanly verticle={}", deployment.name(), e);
      }
    }
  }

  private List<String> repairedStateNames() {
    return databaseReplacer == null
        ? List.of()
        : databaseReplacer.repairedStates().stream().map(Enum::name).toList();
  }

  /// Closing the write session of a pack is a change, and the origins stop only after the journal.
  private void closePacks() {
    try {
      bus()
          .request(OriginContract.LIST_ORIGINS, new ListOrigins())
          .compose(list ->
              Future.join(
                  list.origins().stream()
                      .filter(origin -> config.node().equals(origin.node()))
                      .map(origin ->
                          bus()
                              .request(
                                  OriginContract.CLOSE_PACKS.at(origin.id()), new ClosePacks()))
                      .toList()))
          .await(JOURNAL_FLUSH_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
    } catch (TimeoutException | RuntimeException e) {
      LOG.debug("Some packs are closed only when their origins stop", e);
    }
  }

  /// Journals what the other verticles have committed while stopping. Otherwise this database would
  /// be a fork of one that is later rebuilt from the journal. The seal lets the next start do
  /// without the origins that hold the journal.
  private void flushJournal() {
    try {
      bus()
          .request(JournalContract.SYNC, SyncJournal.SEALED)
          .await(JOURNAL_FLUSH_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
    } catch (TimeoutException | RuntimeException e) {
      LOG.debug("The last changes are left to the next start", e);
    }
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
        .setEventLoopPoolSize(Math.max(2, Runtime.getRuntime().availableProcessors()));
  }
}
