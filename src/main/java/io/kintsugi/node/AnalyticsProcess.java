package io.kintsugi.node;

import io.kintsugi.common.checksum.Digests;
import io.kintsugi.common.config.AnalyticsOptions;
import io.kintsugi.common.config.ClusterCertificates;
import io.kintsugi.common.config.S3ProtocolConfig;
import io.kintsugi.common.config.StartupException;
import io.kintsugi.common.config.TlsCertificate;
import io.kintsugi.common.sql.DataDirectoryLock;
import io.kintsugi.common.verticle.FeatureVerticle;
import io.kintsugi.contract.access.AccessContract;
import io.kintsugi.contract.access.Principal;
import io.kintsugi.contract.model.EmptyResponse;
import io.kintsugi.contract.retention.RetentionPolicy;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.ProcessIdentity;
import io.kintsugi.core.VertxEnvironment;
import io.kintsugi.core.bus.ClusterRouter;
import io.kintsugi.core.diagnostics.LoggingConfigurator;
import io.kintsugi.core.diagnostics.ProcessMeters;
import io.kintsugi.gateway.rest.RestVerticle;
import io.kintsugi.gateway.web.HttpServerRegistry;
import io.kintsugi.gateway.web.auth.ApiSettings;
import io.kintsugi.gateway.web.auth.RateLimitClass;
import io.kintsugi.gateway.web.connection.ListenerShare;
import io.kintsugi.metadata.access.FailedLoginMonitor;
import io.kintsugi.metadata.access.TokenRateLimiter;
import io.kintsugi.monitoring.analytics.AnalyticsControlVerticle;
import io.kintsugi.monitoring.analytics.AnalyticsWorkerVerticle;
import io.kintsugi.node.cluster.NodeMembership;
import io.vertx.core.Future;
import io.vertx.core.Vertx;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/// Runs the analytics control or a worker as a process of its own. The processes form a cluster
/// like storage nodes do, but without a database: the only credential is the administrator token.
public final class AnalyticsProcess {
  private static final Logger LOG = LoggerFactory.getLogger(AnalyticsProcess.class);
  private static final long STOP_TIMEOUT_SECONDS = 15;

  private AnalyticsProcess() {}

  /// Starts the process's verticles and returns the URL of its API. They stop with the JVM.
  public static String start(AnalyticsOptions.Resolved config) {
    LoggingConfigurator.apply(config.node(), "text", Map.of());
    DataDirectoryPreparer.requireSupportedPath(config.dataDir());
    // The first lock creates the directory for its owner only, and refuses another format.
    DataDirectoryLock.acquire(config.dataDir()).close();
    DataDirectoryPreparer.prepare(config.dataDir());
    var lock = DataDirectoryLock.acquire(config.dataDir());
    if (!config.ownCertificates()) {
      ClusterCertificates.derive(
          config.dataDir().resolve("certs"), config.node(), config.adminToken());
    }
    var vertx = NodeMembership.joinWithoutDatabase(config.cluster(), config.node(), "analytics");
    Runtime.getRuntime().addShutdownHook(new Thread(() -> stop(vertx, lock), "stop"));
    if (config.tls() != null) {
      HttpServerRegistry.of(vertx)
          .enableTls(
              HttpServerRegistry.TlsEngine.preferred(),
              TlsCertificate.load(config.tls()).toKeyCertOptions());
    }
    var process = new ProcessIdentity(config.node(), null);
    serveAccess(vertx, process, config);
    var control =
        new AnalyticsControlVerticle.Settings(
            !config.worker(), config.dataDir().resolve("founder"));
    deploy(vertx, process, new AnalyticsControlVerticle(), control);
    if (config.worker()) {
      var worker =
          new AnalyticsWorkerVerticle.Settings(
              config.dataDir(),
              config.databaseFile(),
              AnalyticsOptions.DEFAULT_SNAPSHOT_ENTRIES,
              // Without a catalog there is no retention policy to read.
              RetentionPolicy.DEFAULT.metricsMillis(),
              /* startDelayMillis= */ 0,
              AnalyticsWorkerVerticle.Tuning.DEFAULT);
      deploy(vertx, process, new AnalyticsWorkerVerticle(), worker);
    }
    deploy(vertx, process, new RestVerticle(), restSettings(config));
    ClusterRouter.of(vertx).markReady().await();
    return (config.tls() == null ? "http://" : "https://")
        + config.listenHost()
        + ":"
        + config.port();
  }

  private static RestVerticle.Settings restSettings(AnalyticsOptions.Resolved config) {
    // The limit depends on the role of the process instead of the operation.
    int perMinute =
        (config.worker() ? RateLimitClass.WORKER : RateLimitClass.CONTROL).defaultPerMinute();
    var listener =
        ListenerShare.REST.settings(
            List.of(config.listenHost()), config.port(), config.trustedProxies());
    var limits = Map.of(RateLimitClass.CONTROL, perMinute, RateLimitClass.WORKER, perMinute);
    var api = new ApiSettings(listener, /* trustsLoopback= */ false, limits);
    return new RestVerticle.Settings(
        api,
        /* analyticsOnly= */ true,
        S3ProtocolConfig.DEFAULT,
        Map.of(),
        List.of(),
        RestVerticle.Tuning.DEFAULT);
  }

  private static void serveAccess(
      Vertx vertx, ProcessIdentity process, AnalyticsOptions.Resolved config) {
    var env = VertxEnvironment.of(vertx, process);
    var bus = env.bus();
    var digest = Digests.sha256Hex(config.adminToken().reveal());
    bus.handle(
        AccessContract.FIND_TOKEN.local(),
        request ->
            request.sha256().equals(digest)
                ? Future.succeededFuture(Principal.administrator("configured"))
                : Future.failedFuture(
                    KintsugiException.of(FailureCode.AUTH_ERROR, "The token is not valid")));
    bus.handle(
        AccessContract.COUNT_TOKEN_REQUEST.local(),
        new TokenRateLimiter(InstantSource.system(), System::nanoTime)::count);
    bus.handle(
        AccessContract.RECORD_AUDIT_ENTRY.local(),
        entry -> {
          if (entry.outcome() != null) {
            LOG.info(
                "Audit client={} action={} target=\"{}\" outcome={}",
                entry.client(),
                entry.action(),
                entry.target(),
                entry.outcome());
          }
          return Future.succeededFuture(new EmptyResponse());
        });
    // Without a database, failed logins are only logged.
    var failedLogins =
        new FailedLoginMonitor(env, ProcessMeters.registry(vertx), _ -> Future.succeededFuture());
    bus.handle(AccessContract.RECORD_FAILED_LOGIN.local(), failedLogins::record);
    bus.registered().await();
  }

  private static <S extends Record> void deploy(
      Vertx vertx, ProcessIdentity process, FeatureVerticle<S> verticle, S settings) {
    try {
      vertx.deployVerticle(verticle.configure(process, settings)).await();
    } catch (Exception e) {
      // `await` also throws checked exceptions.
      throw new StartupException("Cannot start " + process.node() + ": " + e.getMessage(), e);
    }
  }

  private static void stop(Vertx vertx, DataDirectoryLock lock) {
    try (lock) {
      vertx.close().await(STOP_TIMEOUT_SECONDS, TimeUnit.SECONDS);
    } catch (TimeoutException | RuntimeException e) {
      LOG.warn("Vert.x did not close cleanly", e);
    }
  }
}
