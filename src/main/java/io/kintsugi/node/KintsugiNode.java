package io.kintsugi.node;

import io.kintsugi.common.config.NodeConfig;
import io.kintsugi.common.config.NodeMode;
import io.kintsugi.common.config.StartupException;
import io.kintsugi.common.config.TlsCertificate;
import io.kintsugi.common.config.VerticleDeploymentConfig;
import io.kintsugi.common.sql.DatabaseSetupException;
import io.kintsugi.common.sql.FormatStamp;
import io.kintsugi.common.sql.PgConnectionConfig;
import io.kintsugi.common.sql.SchemaMigrator;
import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.contract.access.AccessContract.AuditEntry;
import io.kintsugi.contract.access.AccessContract.InitialCredentials;
import io.kintsugi.contract.catalog.CatalogContract;
import io.kintsugi.contract.catalog.CatalogContract.GetDurability;
import io.kintsugi.contract.metadata.JournalContract;
import io.kintsugi.contract.metadata.JournalContract.SyncJournal;
import io.kintsugi.contract.metadata.KeyRingContract;
import io.kintsugi.contract.metadata.KeyRingContract.UpgradeDigests;
import io.kintsugi.contract.node.MemberContract;
import io.kintsugi.contract.node.MemberContract.NodeStopping;
import io.kintsugi.contract.origin.HealthStatus;
import io.kintsugi.contract.origin.MarkerState;
import io.kintsugi.contract.origin.OriginContract;
import io.kintsugi.contract.origin.OriginContract.ClosePacks;
import io.kintsugi.contract.origin.OriginContract.ListOrigins;
import io.kintsugi.contract.origin.OriginContract.OriginState;
import io.kintsugi.core.BuildVersion;
import io.kintsugi.core.JsonCodec;
import io.kintsugi.core.ProcessIdentity;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.core.VirtualThreads;
import io.kintsugi.core.bus.MessageBus;
import io.kintsugi.core.bus.VertxMessageBus;
import io.kintsugi.core.diagnostics.ProcessMeters;
import io.kintsugi.core.erasure.KernelSelector;
import io.kintsugi.core.format.FormatMismatch;
import io.kintsugi.core.format.Gmac;
import io.kintsugi.gateway.rest.openapi.ApiContract;
import io.kintsugi.gateway.web.HttpServerRegistry;
import io.kintsugi.gateway.web.TrustedProxies;
import io.kintsugi.gateway.web.tracing.OtlpTracing;
import io.kintsugi.node.cluster.NodeMembership;
import io.kintsugi.node.cluster.StoreGuard;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import io.vertx.core.VertxOptions;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.file.FileSystemOptions;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Manages a node's lifecycle. [#runStartPhases] and [#stop] list the phases in order.
public final class KintsugiNode {
  private static final Logger LOG = LoggerFactory.getLogger(KintsugiNode.class);
  private static final Duration JOURNAL_FLUSH_TIMEOUT = Duration.ofSeconds(2);
  private static final long FIRST_REPORT_TIMEOUT_MILLIS = 3_000;
  private static final Duration KERNEL_SELECTION_DELAY = Duration.ofSeconds(30);

  /// What a catalog rebuild needs. None of these opens a listener.
  private static final List<String> OFFLINE_VERTICLES = List.of("catalog", "origin", "journal");

  /// These keep running while the database is replaced, so that the listeners stay open.
  private static final List<String> DATABASE_INDEPENDENT_VERTICLES =
      List.of("rest", "grpc", "s3", "member", "metrics", "cache", "control", "worker");

  private final Vertx vertx;
  private final VerticleDeploymentConfig verticles;
  private final VerticleSettingsFactory factory;
  private final NodeMembership membership;
  private final Future<Void> cancelled;
  private final DeploymentReporter reporter;
  private final VerticleDeployer deployer;
  private final TlsIdentityKeeper tlsIdentity;
  private final ListenerCertificate certificate;
  private final ServerFiles serverFiles;
  private final CompletableFuture<ConfigReloader> reloader = new CompletableFuture<>();
  private volatile NodeConfig config;
  private volatile @Nullable DatabaseSupervisor supervisor;
  private volatile @Nullable KeyRingKeeper keyRing;
  private volatile @Nullable DeclaredSetupApplier setupApplier;

  /// Starts Vert.x and joins the cluster, if there is one.
  private KintsugiNode(
      NodeConfig config,
      ServerFiles serverFiles,
      VerticleDeploymentConfig verticles,
      DatabaseLifecycle database,
      @Nullable DatabaseReplacer replacer,
      boolean offline,
      Future<Void> cancelled) {
    this.config = config;
    this.serverFiles = serverFiles;
    this.verticles = verticles;
    this.cancelled = cancelled;
    var tracer =
        OtlpTracing.createTracerFactory(
            config.node(), BuildVersion.TEXT, new TrustedProxies(config.trustedProxies(), false));
    membership = new NodeMembership(config, BuildVersion.TEXT, database.address(), cancelled);
    var storeGuard = new StoreGuard(config);
    membership.checkDatabase(storeGuard);
    vertx = membership.startVertx(ProcessMeters.vertxBuilder().withTracer(tracer), vertxOptions());
    ProcessMeters.countUnhandledExceptions(vertx);
    var process = new ProcessIdentity(config.node(), UUID.randomUUID().toString());
    // In a cluster, another node may run the journal.
    boolean journaled = config.cluster() != null || verticles.names().contains("journal");
    factory =
        new VerticleSettingsFactory(
            process, database, storeGuard, replacer, journaled, offline, serverFiles.findSecrets());
    reporter = new DeploymentReporter(vertx);
    deployer = new VerticleDeployer(vertx, factory, reporter);
    tlsIdentity = new TlsIdentityKeeper(config, bus(), () -> keyRing().keys());
    Consumer<TlsCertificate> keepIdentity = tlsIdentity::onPresented;
    certificate = new ListenerCertificate(vertx, keepIdentity.andThen(reporter::recordCertificate));
  }

  /// Starts the node and blocks until it is ready. On failure, stops whatever was started and
  /// throws [StartupException] or the failed component's exception.
  ///
  /// @param cancelled aborts the startup when it completes
  public static KintsugiNode start(
      NodeConfig config, ServerFiles serverFiles, Future<Void> cancelled) {
    return startWithUsableDatabase(config, serverFiles, cancelled, /* offline= */ false);
  }

  /// Like [#start], but runs only what a catalog rebuild needs. The catalog stays fenced, so no
  /// origin is initialized or written to.
  ///
  /// @param dryRun fails instead of setting a damaged embedded database aside, or upgrading it
  public static KintsugiNode startOffline(
      NodeConfig config, Future<Void> cancelled, boolean dryRun) {
    if (dryRun && hasOutdatedDatabase(config)) {
      throw new StartupException(
          "A dry run would upgrade the database of %s for good. Use the release that wrote it, or a new data directory and database."
              .formatted(config.dataDir()));
    }
    return dryRun
        ? runStartPhases(config, ServerFiles.NONE, cancelled, /* offline= */ true, null)
        : startWithUsableDatabase(config, ServerFiles.NONE, cancelled, /* offline= */ true);
  }

  /// An external database may be older than the data directory.
  private static boolean hasOutdatedDatabase(NodeConfig config) {
    var uri = config.postgresUri();
    return FormatStamp.isOutdated(config.dataDir())
        || (uri != null && SchemaMigrator.isOutdated(PgConnectionConfig.parse(uri)));
  }

  /// Starts again with a new embedded database if the old one was the reason for a failure.
  private static KintsugiNode startWithUsableDatabase(
      NodeConfig config, ServerFiles serverFiles, Future<Void> cancelled, boolean offline) {
    if (config.postgresUri() != null || (config.cluster() != null && !offline)) {
      return runStartPhases(config, serverFiles, cancelled, offline, null);
    }
    var replacer = new DatabaseReplacer(config);
    try {
      return runStartPhases(config, serverFiles, cancelled, offline, replacer);
    } catch (DatabaseSetupException e) {
      replacer.replaceAfterFailedStart(e, offline);
      return runStartPhases(config, serverFiles, cancelled, offline, replacer);
    }
  }

  private static KintsugiNode runStartPhases(
      NodeConfig config,
      ServerFiles serverFiles,
      Future<Void> cancelled,
      boolean offline,
      @Nullable DatabaseReplacer candidate) {
    var replacer = offline ? null : candidate;
    var verticles = readVerticles(config, offline);
    Thread.ofPlatform().daemon().name("warm-up").start(() -> warmUp(verticles));
    var key = new ClusterKeyCheck(config);
    key.checkDisks(cancelled);
    DataDirectoryPreparer.prepare(config.dataDir());
    if (replacer != null) {
      replacer.prepareStart();
    }
    var database = new DatabaseLifecycle(config);
    KintsugiNode node = null;
    try {
      database.checkServer();
      key.installSupplied();
      database.checkIntegrity(offline, cancelled);
      node =
          new KintsugiNode(config, serverFiles, verticles, database, replacer, offline, cancelled);
      node.membership.checkPeers(node.vertx);
      node.enableTls();
      // An offline node does not write to the disks.
      if (hasOutdatedDatabase(config) || (!offline && StoreGuard.hasOutdatedDisks(config))) {
        LOG.warn(
            "This start upgrades the store for good: the release that wrote it cannot use it"
                + " afterwards format={}",
            FormatMismatch.CURRENT);
      }
      ConfigReloader.handleRequests(node.vertx.getOrCreateContext(), node.bus(), node.reloader);
      node.deployVerticles(key);
      node.announceReady();
      node.startBackgroundWork();
      return node;
    } catch (RuntimeException e) {
      var failure = cancelled.isComplete() ? e : database.explain(e);
      if (node == null) {
        database.close();
      } else {
        node.stop();
      }
      throw failure;
    }
  }

  private static VerticleDeploymentConfig readVerticles(NodeConfig config, boolean offline) {
    var verticles = ConfigChecker.readVerticles(config);
    return offline ? verticles.restrictTo(OFFLINE_VERTICLES) : verticles;
  }

  private void enableTls() {
    if (config.tls() != null && !factory.offline()) {
      certificate.enable(TlsCertificate.load(config.tls()));
    }
  }

  private void deployVerticles(ClusterKeyCheck key) {
    key.warnIfExposed();
    for (var entry : verticles.entries()) {
      // The catalog starts without a key and is deployed first, so it can show whether one existed.
      if (!entry.name().equals("catalog")) {
        key.generateIfMissing(deployer.isRunning("catalog") ? bus() : null);
        keyRing();
      }
      try {
        deployer.deploy(entry, config, cancelled);
      } catch (StartupException e) {
        throw explainByOrigins(e);
      }
      runStepAfter(entry.name(), key);
    }
    if (!factory.offline()) {
      ConfigChecker.requireAccessForSetup(config, deployer.isRunning("access"));
    }
  }

  /// A new store cannot start while all its origins wait for a risk to be accepted, because it has
  /// nowhere to write its journal.
  private StartupException explainByOrigins(StartupException failure) {
    if (cancelled.isComplete() || !deployer.isRunning("origin")) {
      return failure;
    }
    var origins = NodeStatusReader.listOrigins(bus());
    var held =
        origins.stream()
            .filter(origin ->
                origin.marker() == MarkerState.NEW && origin.health() == HealthStatus.UNHEALTHY)
            .findFirst();
    return held.isEmpty() || origins.stream().anyMatch(OriginState::owned)
        ? failure
        : new StartupException(
            "Cannot create the store: no origin can be used. Origin %s: %s"
                .formatted(held.get().id(), held.get().reason()),
            failure);
  }

  /// Does what must precede the gateways, so that a client that waits only for the port finds its
  /// key, and is never shown a provisional certificate needlessly.
  private void runStepAfter(String name, ClusterKeyCheck key) {
    if (name.equals("catalog")) {
      FormatStamp.upgrade(config.dataDir());
      if (!factory.offline() && deployer.isRunning(name)) {
        MinioDriveCheck.checkAddedDisks(config, bus());
      }
      key.generateIfMissing(deployer.isRunning(name) ? bus() : null);
      try {
        keyRing().open(factory.storeGuard()::findKeyRings);
      } catch (ClusterKeyException e) {
        key.removeKey();
        throw e;
      }
      serverFiles.protectKeys().run();
      membership.register(vertx, KintsugiNode::exit);
      keyRing().start(vertx.getOrCreateContext());
    } else if (name.equals("origin") && deployer.isRunning(name)) {
      key.checkOrigins(bus());
    } else if (name.equals("journal") && !factory.offline()) {
      if (config.cluster() == null && deployer.isRunning("catalog")) {
        StartupPrerequisites.runUnlessCancelled(
            () -> bus().request(KeyRingContract.UPGRADE_DIGESTS, new UpgradeDigests()).await(),
            cancelled);
      }
      tlsIdentity.start(certificate::replace);
    } else if (name.equals("access") && deployer.isRunning(name) && !factory.offline()) {
      var env = VertxEnvironment.of(vertx, factory.process());
      var applier =
          new DeclaredSetupApplier(
              env, config.cluster() != null, config.acceptedRisks(), reporter::recordSetupProblem);
      setupApplier = applier;
      StartupPrerequisites.runUnlessCancelled(
          () -> applier.start(config.setup()).await(), cancelled);
    }
  }

  /// The cluster key must exist by the first call.
  private KeyRingKeeper keyRing() {
    var keeper = keyRing;
    if (keeper == null) {
      keeper = new KeyRingKeeper(config, serverFiles.keyCopies(), bus());
      keyRing = keeper;
    }
    return keeper;
  }

  private void announceReady() {
    factory.storeGuard().watch(vertx, KintsugiNode::exit);
    membership.markReady(vertx);
    if (!factory.offline()) {
      // With thousands of buckets, the first `status` would otherwise not know their durability.
      bus()
          .request(CatalogContract.GET_DURABILITY, new GetDurability(), FIRST_REPORT_TIMEOUT_MILLIS)
          .otherwiseEmpty()
          .await();
    }
    reporter.reportReady();
  }

  private void startBackgroundWork() {
    var server = factory.database().embedded();
    if (factory.replacer() != null && server != null) {
      var started =
          new DatabaseSupervisor(bus(), server, factory.replacer(), this::restartServices);
      supervisor = started;
      cancelled.onSuccess(_ -> started.requestStop());
      started.start();
    }
    if (!factory.offline()) {
      // This takes CPU time that the first requests and the checks of a start need.
      KernelSelector.warmUpWithin(KERNEL_SELECTION_DELAY);
      IdleMemoryReleaser.start(vertx);
      var files = vertx.fileSystem();
      files
          .readFile(pendingAuditFile())
          .map(json -> JsonCodec.decode(json.toString(), AuditEntry.class))
          .compose(entry -> bus().request(AccessContract.RECORD_AUDIT_ENTRY, entry))
          .onSuccess(_ -> files.delete(pendingAuditFile()));
    }
  }

  /// Loads what the next phases need while the main thread waits for the database.
  private static void warmUp(VerticleDeploymentConfig verticles) {
    SchemaMigrator.warmUp();
    prepareCipher();
    VirtualThreads.startSocketPoller();
    if (verticles.names().contains("rest")) {
      ApiContract.warmUp();
    }
  }

  private static void prepareCipher() {
    Gmac.warmUp();
    if (Gmac.providerName().equals(Gmac.LIBCRYPTO)) {
      LOG.debug("Cipher provider selected provider={}", Gmac.LIBCRYPTO);
    } else {
      LOG.warn(
          "Large transfers are slower without libcrypto.so.3. Install OpenSSL 3. provider={}",
          Gmac.providerName());
    }
  }

  /// Stops the verticles that depend on the database's contents, runs `step` and starts them again.
  /// If that fails, the node exits, and its next start continues the repair.
  private synchronized void restartServices(Runnable step) {
    try {
      undeployVerticles(name -> !DATABASE_INDEPENDENT_VERTICLES.contains(name));
      step.run();
      for (var entry : verticles.entries()) {
        if (!DATABASE_INDEPENDENT_VERTICLES.contains(entry.name())) {
          deployer.deploy(entry, config, cancelled);
        }
        if (entry.name().equals("catalog")) {
          membership.register(vertx, KintsugiNode::exit);
          keyRing().syncSoon();
        }
      }
      reporter.reportReady();
    } catch (RuntimeException e) {
      LOG.error("Cannot replace the database, exiting", e);
      exit();
      throw e;
    }
  }

  /// Exiting waits for the shutdown hook, which needs the event loops.
  private static void exit() {
    Thread.ofPlatform().start(() -> System.exit(1));
  }

  public MessageBus bus() {
    return new VertxMessageBus(vertx);
  }

  ListenerCertificate certificate() {
    return certificate;
  }

  /// Writes the journaled self-signed certificate to the data directory after an offline rebuild.
  public void restoreTlsIdentity() {
    tlsIdentity.restoreOffline();
  }

  /// Records a change that was made on this machine. An offline node has no audit log, and leaves
  /// the entry to the next start. Never fails.
  public Future<?> audit(String action, String target) {
    var entry = AuditEntry.local(Instant.now(), config.node(), action, target);
    var json = Buffer.buffer(JsonCodec.encodeToString(entry));
    return factory.offline()
        ? vertx.fileSystem().writeFile(pendingAuditFile(), json).otherwiseEmpty()
        : bus().request(AccessContract.RECORD_AUDIT_ENTRY, entry).otherwiseEmpty();
  }

  private String pendingAuditFile() {
    return config.dataDir().resolve("pending-audit.json").toString();
  }

  /// Reloads a verticle's settings, after waiting for a replacement of the database to end.
  synchronized Future<?> reconfigure(String verticle, NodeConfig reloaded) {
    return deployer.reload(verticle, reloaded);
  }

  /// Completes when the declared buckets and users have been applied, or have to wait.
  Future<Void> applySetup(NodeConfig reloaded) {
    var applier = setupApplier;
    return applier == null ? Future.succeededFuture() : applier.reload(reloaded.setup());
  }

  /// Lets the reloads that clients request proceed. Those from during the start have waited.
  public void serveReloads(ConfigReloader created) {
    reloader.complete(created);
  }

  /// Applies to the shutdown, and to verticles that are deployed again.
  void setConfig(NodeConfig reloaded) {
    config = reloaded;
  }

  /// Passes the administrator's initial or temporary credentials to `printer`, now and whenever the
  /// fence changes. Called after startup, so that a failed start cannot lose them.
  public void issueCredentials(Consumer<InitialCredentials> printer) {
    if (deployer.isRunning("access")) {
      var env = VertxEnvironment.of(vertx, factory.process());
      new InitialCredentialRequester(env, config.node(), config.cluster() != null, printer)
          .start()
          .await();
    }
  }

  /// Returns the base URL of a gateway (`rest` or `s3`), if it is deployed.
  public Optional<String> url(String gateway) {
    var ports = HttpServerRegistry.of(vertx).ports();
    var scheme = config.tls() == null ? "http" : "https";
    var listenHost = (gateway.equals("rest") ? config.httpHosts() : config.hosts()).getFirst();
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
  public void drain() throws InterruptedException {
    var timeout = Duration.ofSeconds(config.mode() == NodeMode.DEV ? 2 : 30);
    reporter.reportStopping();
    bus().publish(MemberContract.NODE_STOPPING, new NodeStopping());
    LOG.info(
        "Draining requests delayMillis={} timeoutMillis={}",
        config.shutdownDelay().toMillis(),
        timeout.toMillis());
    Thread.sleep(config.shutdownDelay());
    try {
      HttpServerRegistry.of(vertx)
          .drain(timeout)
          .await(timeout.plusSeconds(1).toMillis(), TimeUnit.MILLISECONDS);
    } catch (TimeoutException | RuntimeException e) {
      LOG.warn("Requests did not finish before the drain timeout cause=\"{}\"", e.toString());
    }
  }

  /// Stops the gateways first and the database last. Each phase has a timeout.
  public void stop() {
    stopBackgroundWork();
    undeployVerticles(_ -> true);
    closeVertx();
    factory.database().close();
  }

  private void stopBackgroundWork() {
    tlsIdentity.stop();
    if (keyRing != null) {
      keyRing.stop();
    }
    var running = supervisor;
    if (running != null) {
      running.stop();
    }
  }

  /// Stops the selected verticles in the reverse order of their start.
  private synchronized void undeployVerticles(Predicate<String> selected) {
    for (var name : verticles.names().reversed()) {
      if (!selected.test(name) || !deployer.isRunning(name)) {
        continue;
      }
      if (name.equals("catalog")) {
        membership.deregister();
      } else if (name.equals("journal") && !factory.offline()) {
        closePacks();
        flushJournal();
      }
      deployer.undeploy(name);
    }
  }

  /// Closing the write session of a pack is a change, and the origins stop only after the journal.
  private void closePacks() {
    var bus = bus();
    try {
      bus.request(OriginContract.LIST_ORIGINS, new ListOrigins())
          .compose(list ->
              Future.join(
                  list.origins().stream()
                      .filter(origin -> config.node().equals(origin.node()))
                      .map(origin -> OriginContract.CLOSE_PACKS.at(origin.id()))
                      .map(method -> bus.request(method, new ClosePacks()))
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

  private void closeVertx() {
    try {
      vertx.close().await(VerticleDeployer.STOP_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
    } catch (TimeoutException | RuntimeException e) {
      LOG.warn("Vert.x did not close cleanly", e);
    }
  }

  /// Uses one event loop per core; more would only add context switches.
  private static VertxOptions vertxOptions() {
    // Vert.x deletes its file cache in a shutdown hook, which would fail the last requests.
    var files =
        new FileSystemOptions().setClassPathResolvingEnabled(false).setFileCachingEnabled(false);
    return new VertxOptions()
        .setFileSystemOptions(files)
        .setEventLoopPoolSize(Math.max(2, Runtime.getRuntime().availableProcessors()));
  }
}
