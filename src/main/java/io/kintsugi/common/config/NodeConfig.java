package io.kintsugi.common.config;

import io.kintsugi.contract.access.LdapSettings;
import io.kintsugi.contract.access.OidcSettings;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.PoolConfig;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.core.Secret;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/// Validated startup configuration of a node, as resolved by [NodeOptions]. Settings changed at
/// runtime are stored in the catalog and take precedence.
///
/// @param dataDir root of the embedded database, default origins, cache and cluster key
/// @param hosts listen addresses
/// @param httpLoopbackOnly whether REST and the dashboard ignore `hosts`
/// @param trustedProxies the addresses and CIDR ranges that may report a client's address
/// @param dashboardUrl where people reach the dashboard, or null if that is not configured
/// @param httpPort REST port; 0 picks a free port
/// @param s3Port S3 port; 0 picks a free port
/// @param grpcPort gRPC port, or null if none is configured; 0 picks a free port
/// @param tls null if the listeners use plain HTTP
/// @param shutdownDelay how long the node accepts requests after it has reported that it is
///   stopping, so that load balancers can remove it
/// @param cluster null for a single node
/// @param s3Secret secret from the environment; overrides `s3SecretFile`. If both are null,
///   [#DEV_SECRET_KEY] applies in development mode
/// @param oidc null without an identity provider
/// @param ldap null without an LDAP directory
/// @param postgresUri external database, or null to run the embedded server
/// @param checkTimeoutMillis health probe timeout, or null for the default
/// @param unhealthyThresholds consecutive failures that mark an origin unhealthy, by origin kind;
///   missing kinds use the default
/// @param gcGraceMillis how long the shards of deleted objects are retained
/// @param maxLockRetentionMillis the longest Object Lock retention that can be set, or 0 for any
/// @param cacheBytes maximum size of the content cache
/// @param logFormat text or json
/// @param logLevels log level by feature, or for `root`
/// @param acceptedRisks those that the operator accepts for starts and reloads
public record NodeConfig(
    NodeMode mode,
    String node,
    Path dataDir,
    List<String> hosts,
    boolean httpLoopbackOnly,
    List<String> trustedProxies,
    @Nullable String dashboardUrl,
    int httpPort,
    int s3Port,
    @Nullable Integer grpcPort,
    @Nullable TlsConfig tls,
    Duration shutdownDelay,
    @Nullable ClusterConfig cluster,
    SuppliedSecrets secrets,
    String s3AccessKey,
    @Nullable Secret s3Secret,
    @Nullable Path s3SecretFile,
    S3ProtocolConfig s3Protocol,
    @Nullable OidcSettings oidc,
    @Nullable LdapSettings ldap,
    @Nullable String postgresUri,
    DeclaredSetup setup,
    List<OriginDefinition> origins,
    OriginAccessLimits originAccess,
    PoolConfig pool,
    @Nullable Long checkTimeoutMillis,
    Map<String, Integer> unhealthyThresholds,
    long gcGraceMillis,
    long maxLockRetentionMillis,
    long defaultSoftDeleteSeconds,
    long cacheBytes,
    long metadataCacheBytes,
    String logFormat,
    Map<String, String> logLevels,
    AcceptedRisks acceptedRisks,
    Path verticlesFile) {
  /// Publicly known S3 credentials for development mode.
  static final String DEV_ACCESS_KEY = "kintsugi";

  public static final String DEV_SECRET_KEY = "kintsugi-secret";

  /// Number of local origins created when no shard origin is configured.
  static final int DEV_ORIGIN_COUNT = 8;

  static final int DEFAULT_CACHE_GB = 10;

  private static final List<String> LOOPBACK_HOSTS = List.of("127.0.0.1", "::1");

  public NodeConfig {
    hosts = List.copyOf(hosts);
    trustedProxies = List.copyOf(trustedProxies);
    origins = List.copyOf(origins);
    unhealthyThresholds = Map.copyOf(unhealthyThresholds);
    logLevels = Map.copyOf(logLevels);
    validatePort("HTTP port", httpPort);
    validatePort("S3 port", s3Port);
    if (httpPort != 0 && httpPort == s3Port) {
      throw new StartupException("The HTTP and S3 ports must differ, but are both " + httpPort);
    }
    if (grpcPort != null) {
      validatePort("gRPC port", grpcPort);
      if (grpcPort != 0 && (grpcPort == httpPort || grpcPort == s3Port)) {
        throw new StartupException(
            "The gRPC port " + grpcPort + " must differ from the HTTP and S3 ports");
      }
    }
    if (cacheBytes < 0 || metadataCacheBytes < 0) {
      throw new StartupException("content_cache_gb and metadata_cache_mb must not be negative");
    }
    if (!logFormat.equals("text") && !logFormat.equals("json")) {
      throw new StartupException("Log format must be text or json, not " + logFormat);
    }
  }

  /// Returns this configuration with those settings of `next` that a reload applies.
  ///
  /// The default origins and the self-signed certificate are in the data directory, so origins and
  /// TLS wait for the restart that a new data directory needs.
  public NodeConfig withReloadableSettings(NodeConfig next) {
    var paths = dataDir.equals(next.dataDir) ? next : this;
    var credentials = mode == NodeMode.SERVE ? next : this;
    return new NodeConfig(
        mode,
        node,
        dataDir,
        hosts,
        httpLoopbackOnly,
        trustedProxies,
        dashboardUrl,
        httpPort,
        s3Port,
        grpcPort,
        tls == null || paths.tls == null ? tls : paths.tls,
        next.shutdownDelay,
        cluster,
        new SuppliedSecrets(
            credentials.secrets.adminToken(),
            credentials.secrets.adminLogin(),
            secrets.clusterKey(),
            secrets.clusterKeyFile(),
            secrets.keyFiles()),
        credentials.s3AccessKey,
        credentials.s3Secret,
        credentials.s3SecretFile,
        s3Protocol,
        oidc,
        ldap,
        postgresUri,
        next.setup,
        paths.origins,
        next.originAccess,
        next.pool,
        next.checkTimeoutMillis,
        next.unhealthyThresholds,
        next.gcGraceMillis,
        next.maxLockRetentionMillis,
        next.defaultSoftDeleteSeconds,
        next.cacheBytes,
        next.metadataCacheBytes,
        next.logFormat,
        next.logLevels,
        acceptedRisks,
        verticlesFile);
  }

  /// A node that shares an external database may be a gateway for the disks of other nodes.
  public void requireDisks() {
    if (shardOrigins().isEmpty() && postgresUri == null) {
      throw new StartupException(
          "No disks are configured. Name one directory per disk, as in: kintsugi serve --data"
              + " /var/lib/kintsugi /mnt/a /mnt/b /mnt/c");
    }
  }

  public List<String> httpHosts() {
    return httpLoopbackOnly ? LOOPBACK_HOSTS : hosts;
  }

  /// Returns the configured URL of the dashboard, or else this node's own.
  public String effectiveDashboardUrl(String hostName) {
    if (dashboardUrl != null) {
      return dashboardUrl;
    }
    var listenHost = httpHosts().getFirst();
    var host = listenHost.equals("0.0.0.0") || listenHost.equals("::") ? hostName : listenHost;
    return "%s://%s:%d"
        .formatted(
            tls == null ? "http" : "https", host.contains(":") ? "[" + host + "]" : host, httpPort);
  }

  /// gRPC is reachable from other hosts only if its port was configured.
  public List<String> grpcHosts() {
    return grpcPort == null ? LOOPBACK_HOSTS : hosts;
  }

  /// A node on other than the default ports may share its host, so it defaults to a free port.
  public int effectiveGrpcPort() {
    return Objects.requireNonNullElse(grpcPort, httpPort == 9000 && s3Port == 9001 ? 9002 : 0);
  }

  public boolean hasS3Key() {
    return s3Secret != null || s3SecretFile != null;
  }

  public boolean usesDevCredentials() {
    return mode == NodeMode.DEV && !hasS3Key();
  }

  public Path clusterKeyFile() {
    return Objects.requireNonNullElse(secrets.clusterKeyFile(), dataDir.resolve("cluster.key"));
  }

  /// Returns where the key is kept from a rotation until a supplied key file has it.
  public Path rotatedClusterKeyFile() {
    return dataDir.resolve("cluster.key.rotated");
  }

  /// Returns where a rotation puts the next cluster key.
  public Path newClusterKeyFile() {
    return dataDir.resolve("cluster.key.new");
  }

  /// Returns the files with secrets or settings, which no origin may contain.
  public List<Path> protectedFiles() {
    var files = new ArrayList<>(originAccess.sourceFiles());
    files.add(clusterKeyFile());
    files.add(verticlesFile);
    files.addAll(setup.secretFiles());
    if (tls != null) {
      files.addAll(List.of(tls.certificateFile(), tls.keyFile()));
    }
    if (cluster != null) {
      files.add(cluster.certificatesDir().resolve("node.key"));
    }
    if (s3SecretFile != null) {
      files.add(s3SecretFile);
    }
    return files;
  }

  public List<OriginDefinition> shardOrigins() {
    return origins.stream().filter(origin -> !origin.holdsFiles()).toList();
  }

  private static void validatePort(String name, int port) {
    if (port < 0 || port > 65_535) {
      throw new StartupException(name + " must be 0 to 65535, not " + port);
    }
  }

  @Override
  public String toString() {
    return "NodeConfig[node=" + node + ", data=" + dataDir + ", origins=" + origins.size() + "]";
  }
}
