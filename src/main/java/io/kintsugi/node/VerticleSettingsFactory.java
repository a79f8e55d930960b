package io.kintsugi.node;

import io.kintsugi.common.config.AnalyticsOptions;
import io.kintsugi.common.config.NodeConfig;
import io.kintsugi.common.config.NodeMode;
import io.kintsugi.common.config.StartupException;
import io.kintsugi.common.host.HostEnvironment;
import io.kintsugi.common.verticle.FeatureVerticle;
import io.kintsugi.common.verticle.FeatureVerticle.NoSettings;
import io.kintsugi.contract.risk.Risk;
import io.kintsugi.core.ProcessIdentity;
import io.kintsugi.core.Secret;
import io.kintsugi.gateway.rest.RestVerticle;
import io.kintsugi.gateway.rest.grpc.GrpcVerticle;
import io.kintsugi.gateway.s3.S3GatewaySettings;
import io.kintsugi.gateway.s3.S3Verticle;
import io.kintsugi.gateway.web.auth.ApiSettings;
import io.kintsugi.gateway.web.connection.ListenerShare;
import io.kintsugi.maintenance.gc.GcVerticle;
import io.kintsugi.maintenance.heal.HealVerticle;
import io.kintsugi.maintenance.retention.RetentionVerticle;
import io.kintsugi.maintenance.scan.ScanVerticle;
import io.kintsugi.metadata.access.AccessVerticle;
import io.kintsugi.metadata.backup.BackupVerticle;
import io.kintsugi.metadata.catalog.CatalogVerticle;
import io.kintsugi.metadata.journal.JournalVerticle;
import io.kintsugi.metadata.settings.RuntimeSettingsVerticle;
import io.kintsugi.monitoring.alert.AlertVerticle;
import io.kintsugi.monitoring.analytics.AnalyticsControlVerticle;
import io.kintsugi.monitoring.analytics.AnalyticsWorkerVerticle;
import io.kintsugi.monitoring.metrics.MetricsVerticle;
import io.kintsugi.monitoring.metrics.collector.HostSampler;
import io.kintsugi.node.cluster.StoreGuard;
import io.kintsugi.node.member.MemberVerticle;
import io.kintsugi.storage.cache.CacheSettings;
import io.kintsugi.storage.cache.CacheVerticle;
import io.kintsugi.storage.importer.ImportVerticle;
import io.kintsugi.storage.object.ObjectVerticle;
import io.kintsugi.storage.origin.OriginVerticle;
import io.kintsugi.storage.origin.config.OriginAccessConfig;
import io.kintsugi.storage.origin.config.OriginConfig;
import io.kintsugi.storage.tree.TreeVerticle;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/// Derives each verticle's settings from the node's configuration and the way it was started.
///
/// @param journaled whether some node runs the journal
/// @param replacer null unless the node repairs its database
record VerticleSettingsFactory(
    ProcessIdentity process,
    DatabaseLifecycle database,
    StoreGuard storeGuard,
    @Nullable DatabaseReplacer replacer,
    boolean journaled,
    boolean offline,
    List<Path> serverSecrets) {
  /// Keeps the loading of DuckDB from competing with the rest of the startup.
  private static final long ANALYTICS_START_DELAY_MILLIS = 2_000;

  private static final long ORPHAN_GRACE_MILLIS = 24 * 3_600_000;
  private static final int COMPACT_BELOW_PERCENT = 50;

  /// A class of verticle, and how to derive its settings.
  record Wiring<S extends Record>(
      Class<? extends FeatureVerticle<S>> type, Function<NodeConfig, S> settings) {}

  Wiring<?> find(Class<?> type) {
    return Stream.<Wiring<?>>of(
            new Wiring<>(CatalogVerticle.class, this::catalog),
            new Wiring<>(OriginVerticle.class, this::origin),
            new Wiring<>(JournalVerticle.class, this::journal),
            new Wiring<>(AccessVerticle.class, this::access),
            new Wiring<>(MemberVerticle.class, this::member),
            new Wiring<>(CacheVerticle.class, this::cache),
            new Wiring<>(MetricsVerticle.class, this::metrics),
            new Wiring<>(AlertVerticle.class, this::alert),
            new Wiring<>(RestVerticle.class, this::rest),
            new Wiring<>(S3Verticle.class, this::s3),
            new Wiring<>(AnalyticsWorkerVerticle.class, this::worker),
            new Wiring<>(
                AnalyticsControlVerticle.class,
                _ -> new AnalyticsControlVerticle.Settings(/* choosesFounder= */ true, null)),
            new Wiring<>(GrpcVerticle.class, this::grpc),
            new Wiring<>(GcVerticle.class, _ -> new GcVerticle.Settings(COMPACT_BELOW_PERCENT)),
            new Wiring<>(
                BackupVerticle.class,
                config ->
                    new BackupVerticle.Settings(
                        database.address(),
                        config.clusterKeyFile(),
                        config.newClusterKeyFile(),
                        config.rotatedClusterKeyFile())),
            new Wiring<>(
                ObjectVerticle.class,
                config -> new ObjectVerticle.Settings(config.clusterKeyFile(), spool(config))),
            new Wiring<>(
                HealVerticle.class, config -> new HealVerticle.Settings(config.clusterKeyFile())),
            new Wiring<>(ImportVerticle.class, config -> importer(config)),
            new Wiring<>(
                TreeVerticle.class,
                config -> new TreeVerticle.Settings(config.metadataCacheBytes(), spool(config))),
            new Wiring<>(RetentionVerticle.class, _ -> new RetentionVerticle.Settings()),
            new Wiring<>(RuntimeSettingsVerticle.class, _ -> new NoSettings()),
            new Wiring<>(ScanVerticle.class, _ -> new NoSettings()))
        .filter(wiring -> wiring.type().equals(type))
        .findFirst()
        .orElseThrow(() -> new StartupException(type.getName() + " is not a verticle of a node"));
  }

  private CatalogVerticle.Settings catalog(NodeConfig config) {
    return new CatalogVerticle.Settings(
        database.address(),
        config.clusterKeyFile(),
        database.embedded() != null,
        database.damage(),
        journaled,
        config.shardOrigins().size(),
        config.pool().strategy(),
        config.gcGraceMillis(),
        // Orphans are never deleted sooner than data that is known to be garbage.
        Math.max(ORPHAN_GRACE_MILLIS, config.gcGraceMillis()),
        config.defaultSoftDeleteSeconds(),
        config.maxLockRetentionMillis(),
        config.s3Protocol().publicAcls(),
        config.acceptedRisks().contains(Risk.WIDER_ACCESS),
        CatalogVerticle.Tuning.DEFAULT);
  }

  private OriginConfig origin(NodeConfig config) {
    var nodeFiles = new ArrayList<>(config.protectedFiles());
    nodeFiles.addAll(serverSecrets);
    nodeFiles.addAll(database.address().tls().files());
    var limits = config.originAccess();
    return new OriginConfig(
        config.origins(),
        config.pool(),
        config.clusterKeyFile(),
        new OriginAccessConfig(
            config.dataDir(),
            nodeFiles,
            limits.allowedRoots(),
            limits.credentialDirs(),
            limits.codePaths()),
        config.cluster() != null,
        config.cluster() == null ? null : config.cluster().zone(),
        offline,
        journaled,
        config.checkTimeoutMillis(),
        config.unhealthyThresholds(),
        config.acceptedRisks(),
        OriginConfig.Tuning.DEFAULT);
  }

  private JournalVerticle.Settings journal(NodeConfig config) {
    return new JournalVerticle.Settings(
        config.clusterKeyFile(),
        offline,
        config.cluster() != null,
        storeGuard.keyExisted(),
        storeGuard.findFoundingDoubt(),
        replacer == null ? null : replacer.repairedStates(),
        config.cluster() == null ? config.dataDir().resolve("journal-witness") : null,
        JournalVerticle.Tuning.DEFAULT);
  }

  private AccessVerticle.Settings access(NodeConfig config) {
    var s3 = s3(config);
    return new AccessVerticle.Settings(
        database.address(),
        config.dataDir(),
        config.clusterKeyFile(),
        config.mode() != NodeMode.DEV,
        s3.accessKey(),
        s3.secretKey(),
        s3.secretFile(),
        config.secrets().adminToken(),
        config.secrets().adminLogin(),
        config.oidc(),
        config.ldap());
  }

  private MemberVerticle.Settings member(NodeConfig config) {
    var cluster = config.cluster();
    return new MemberVerticle.Settings(
        config.dataDir(),
        database.address().tls().certificate(),
        cluster == null ? null : cluster.monitorFile());
  }

  private CacheSettings cache(NodeConfig config) {
    return new CacheSettings(
        config.dataDir().resolve("cache"), CacheSettings.Mode.REMOTE, config.cacheBytes());
  }

  private MetricsVerticle.Settings metrics(NodeConfig config) {
    return new MetricsVerticle.Settings(
        new HostSampler.Settings(config.dataDir()),
        database.embedded() == null ? null : config.dataDir().resolve("postgres"));
  }

  private AlertVerticle.Settings alert(NodeConfig config) {
    return new AlertVerticle.Settings(
        database.address(),
        config.clusterKeyFile(),
        config.dataDir().resolve("alert-channels"),
        config.effectiveDashboardUrl(HostEnvironment.hostName()));
  }

  private AnalyticsWorkerVerticle.Settings worker(NodeConfig config) {
    return new AnalyticsWorkerVerticle.Settings(
        config.dataDir().resolve("analytics"),
        /* databaseFile= */ null,
        AnalyticsOptions.DEFAULT_SNAPSHOT_ENTRIES,
        /* hourRetentionMillis= */ null,
        ANALYTICS_START_DELAY_MILLIS,
        AnalyticsWorkerVerticle.Tuning.DEFAULT);
  }

  private RestVerticle.Settings rest(NodeConfig config) {
    var users = new HashMap<String, List<String>>();
    var keys = new ArrayList<String>();
    for (var user : config.setup().users()) {
      users.put(user.name(), user.policies());
      user.keys().forEach(key -> keys.add(key.accessKey()));
    }
    var api = api(config, ListenerShare.REST, config.httpHosts(), config.httpPort());
    return new RestVerticle.Settings(
        api,
        /* analyticsOnly= */ false,
        config.s3Protocol(),
        users,
        keys,
        RestVerticle.Tuning.DEFAULT);
  }

  private ApiSettings grpc(NodeConfig config) {
    return api(config, ListenerShare.GRPC, config.grpcHosts(), config.effectiveGrpcPort());
  }

  private static ApiSettings api(
      NodeConfig config, ListenerShare share, List<String> hosts, int port) {
    var listener = share.settings(hosts, port, config.trustedProxies());
    return new ApiSettings(listener, config.mode() == NodeMode.DEV, Map.of());
  }

  private ImportVerticle.Settings importer(NodeConfig config) {
    var tls = config.tls();
    var certificate = tls == null ? null : tls.certificateFile();
    return new ImportVerticle.Settings(
        config.clusterKeyFile(), s3(config).accessKey(), config.s3Protocol().region(), certificate);
  }

  private S3GatewaySettings s3(NodeConfig config) {
    var secret =
        config.usesDevCredentials() ? new Secret(NodeConfig.DEV_SECRET_KEY) : config.s3Secret();
    return new S3GatewaySettings(
        ListenerShare.S3.settings(config.hosts(), config.s3Port(), config.trustedProxies()),
        config.s3Protocol(),
        secret != null || config.hasS3Key() ? config.s3AccessKey() : "",
        secret == null ? config.s3SecretFile() : null,
        secret,
        spool(config),
        S3GatewaySettings.DEFAULT_KEEP_ALIVE_MILLIS);
  }

  private static Path spool(NodeConfig config) {
    return config.dataDir().resolve("spool");
  }
}
