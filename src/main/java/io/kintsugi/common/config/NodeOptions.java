package io.kintsugi.common.config;

import io.kintsugi.common.units.DurationFormat;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.core.BuildVersion;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.MemoryBudgets;
import io.kintsugi.core.Secret;
import io.kintsugi.core.diagnostics.LoggingConfigurator;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/// Command-line options of `kintsugi dev`. [#resolve] merges them into a [NodeConfig]: flags
/// override environment variables, which override `kintsugi.toml`.
@Command(
    sortOptions = false,
    mixinStandardHelpOptions = true,
    version = "kintsugi " + BuildVersion.TEXT)
public sealed class NodeOptions permits ServeOptions {
  private static final long BYTES_PER_GB = 1_000_000_000;
  private static final long BYTES_PER_MB = 1_000_000;
  private static final int MIN_S3_SECRET_LENGTH = 8;
  private static final int DEFAULT_CACHE_GB = 10;

  private static final int DEFAULT_METADATA_CACHE_MB =
      (int) (MemoryBudgets.PROCESS.treeMetadataBytes() / BYTES_PER_MB);

  @Option(names = "--node", description = "Name of this node (KINTSUGI_NODE), default node-1.")
  private @Nullable String node;

  @Option(names = "--data", description = "Data directory (KINTSUGI_DATA), default ./data.")
  private @Nullable String data;

  @Option(names = "--http-port", description = "REST port (KINTSUGI_HTTP_PORT), default 9000.")
  private @Nullable String httpPort;

  @Option(names = "--s3-port", description = "S3 port (KINTSUGI_S3_PORT), default 9001.")
  private @Nullable String s3Port;

  @Option(
      names = "--grpc-port",
      description =
          "gRPC port on the listen addresses (KINTSUGI_GRPC_PORT), default 9002 on loopback only.")
  private @Nullable String grpcPort;

  @Mixin private ListenerOptions listeners = new ListenerOptions();

  @Mixin private ClusterOptions cluster = new ClusterOptions();

  @Option(
      names = "--postgres",
      description =
          "URI of an external PostgreSQL database. Prefer KINTSUGI_POSTGRES, which keeps the"
              + " password out of the process list.")
  private @Nullable String postgres;

  @Option(
      names = "--origins",
      description =
          "Number of local origins in the data directory (KINTSUGI_ORIGINS), default 8 for dev.")
  private @Nullable String origins;

  @Option(
      names = "--config",
      description = "Configuration file (KINTSUGI_CONFIG), default ./kintsugi.toml if it exists.")
  private @Nullable String config;

  @Option(
      names = "--verticles",
      description = "Verticle deployment file (KINTSUGI_VERTICLES), default verticles.json.")
  private @Nullable String verticles;

  @Option(
      names = "--cache",
      description =
          "Objects to cache on read for use during origin outages: off, remote (objects on"
              + " non-local origins) or all (KINTSUGI_CACHE), default remote.")
  private @Nullable String cache;

  @Option(
      names = "--cache-gb",
      description = "Maximum cache size in GB (KINTSUGI_CACHE_GB), default 10.")
  private @Nullable String cacheGb;

  @Option(
      names = "--log-format",
      description = "Log format, text or json (KINTSUGI_LOG_FORMAT), default text.")
  private @Nullable String logFormat;

  @Option(
      names = "--log-levels",
      description = "Log levels by feature, such as scan=debug,root=info (KINTSUGI_LOG_LEVELS).")
  private @Nullable String logLevels;

  @Option(
      names = "--watch",
      description = "Reloads the configuration file and the certificate whenever they change.")
  private boolean watch;

  NodeMode mode() {
    return NodeMode.DEV;
  }

  /// Returns the local origins that are given outside the configuration file.
  List<TomlConfig.OriginTable> diskTables(Map<String, String> env) {
    return List.of();
  }

  /// Returns the configuration file if `--watch` was given. The file need not exist yet.
  public Optional<Path> watchedFile(Map<String, String> env) {
    return watch ? Optional.of(TomlConfig.locate(config, env)) : Optional.empty();
  }

  public NodeConfig resolve(Map<String, String> env) {
    var file = TomlConfig.load(config, env);
    var configFile = TomlConfig.locate(config, env);
    var server = Optional.ofNullable(file.server());
    var s3 = Optional.ofNullable(file.s3());
    var dataDir =
        Path.of(resolveString(data, env, "DATA", file.data(), "./data"))
            .toAbsolutePath()
            .normalize();
    var hosts = listeners.resolveHosts(mode(), env, file);
    var s3AccessKey =
        Optional.ofNullable(SuppliedSecrets.read(env, "KINTSUGI_S3_ACCESS_KEY"))
            .or(() -> s3.map(TomlConfig.S3::accessKey));
    var s3Secret = Optional.ofNullable(SuppliedSecrets.read(env, "KINTSUGI_S3_SECRET_KEY"));
    var s3SecretFile = s3.map(TomlConfig.S3::secretFile).map(Path::of);
    if (mode() == NodeMode.SERVE) {
      s3Secret = s3Secret.or(() -> s3SecretFile.map(path -> SecretFile.read(path).strip()));
      requireProductionS3Key(s3AccessKey.orElse(null), s3Secret.orElse(null));
    }
    var nodeName = resolveString(node, env, "NODE", file.node(), "node-1");
    return new NodeConfig(
        mode(),
        nodeName,
        dataDir,
        hosts,
        listeners.resolveTrustedProxies(env, file),
        resolveInt(
            "--http-port",
            httpPort,
            env,
            "HTTP_PORT",
            getOrNull(server, TomlConfig.Server::httpPort),
            9000),
        resolveInt(
            "--s3-port",
            s3Port,
            env,
            "S3_PORT",
            getOrNull(server, TomlConfig.Server::s3Port),
            9001),
        resolveGrpcPort(env, getOrNull(server, TomlConfig.Server::grpcPort)),
        listeners.resolveTls(mode(), env, file, hosts, dataDir),
        ListenerOptions.resolveShutdown(mode(), env, file),
        cluster.resolve(env, file, nodeName),
        SuppliedSecrets.resolve(env),
        s3AccessKey.orElse(NodeConfig.DEV_ACCESS_KEY),
        s3Secret.map(Secret::new).orElse(null),
        s3SecretFile.orElse(null),
        S3ProtocolConfig.resolve(env, file.s3()),
        OidcConfigParser.resolve(env, file.oidc()),
        resolvePostgresUri(env, file),
        DeclaredSetup.resolve(
            mode(),
            env,
            file,
            s3AccessKey.orElse(mode() == NodeMode.DEV ? NodeConfig.DEV_ACCESS_KEY : null)),
        resolveOrigins(env, file, dataDir),
        OriginAccessLimits.resolve(env, file, Files.exists(configFile) ? configFile : null),
        OriginConfigParser.parsePool(file),
        OriginConfigParser.checkTimeoutMillis(file),
        OriginConfigParser.unhealthyThresholds(file),
        resolveGcGraceMillis(env, file),
        resolveGcOrphanGraceMillis(env, file),
        resolveMaxLockRetentionMillis(env, file),
        resolveCompactPercent(env, file),
        resolveString(
            cache,
            env,
            "CACHE",
            getOrNull(Optional.ofNullable(file.cache()), TomlConfig.Cache::content),
            "remote"),
        BYTES_PER_GB
            * resolveInt(
                "--cache-gb",
                cacheGb,
                env,
                "CACHE_GB",
                getOrNull(Optional.ofNullable(file.cache()), TomlConfig.Cache::contentCacheGb),
                DEFAULT_CACHE_GB),
        BYTES_PER_MB
            * resolveInt(
                "[cache] metadata_cache_mb",
                null,
                env,
                "METADATA_CACHE_MB",
                getOrNull(Optional.ofNullable(file.cache()), TomlConfig.Cache::metadataCacheMb),
                DEFAULT_METADATA_CACHE_MB),
        resolveString(
            logFormat,
            env,
            "LOG_FORMAT",
            getOrNull(Optional.ofNullable(file.log()), TomlConfig.Log::format),
            "text"),
        resolveLogLevels(env, file),
        Path.of(resolveString(verticles, env, "VERTICLES", null, "verticles.json")));
  }

  private @Nullable Integer resolveGrpcPort(Map<String, String> env, @Nullable Integer fromFile) {
    if (fromFile == null && resolveString(grpcPort, env, "GRPC_PORT", null, "").isEmpty()) {
      return null;
    }
    return resolveInt("--grpc-port", grpcPort, env, "GRPC_PORT", fromFile, 0);
  }

  private static void requireProductionS3Key(@Nullable String accessKey, @Nullable String secret) {
    if (NodeConfig.DEV_SECRET_KEY.equals(secret)) {
      throw new StartupException(
          "Refusing the development S3 key, which is publicly known. Set another"
              + " KINTSUGI_S3_SECRET_KEY, or unset the key to have one generated.");
    }
    if ((accessKey == null) != (secret == null)) {
      throw new StartupException(
          "KINTSUGI_S3_ACCESS_KEY ([s3] access_key) and KINTSUGI_S3_SECRET_KEY ([s3] secret_file)"
              + " must be set together");
    }
    if (secret != null && secret.length() < MIN_S3_SECRET_LENGTH) {
      throw new StartupException(
          "The S3 secret key must have at least " + MIN_S3_SECRET_LENGTH + " characters");
    }
  }

  private static <T, R> @Nullable R getOrNull(Optional<T> table, Function<T, @Nullable R> field) {
    return table.isEmpty() ? null : field.apply(table.get());
  }

  private @Nullable String resolvePostgresUri(Map<String, String> env, TomlConfig file) {
    if (postgres != null) {
      return postgres;
    }
    var fromEnv = SuppliedSecrets.read(env, "KINTSUGI_POSTGRES");
    if (fromEnv != null) {
      return fromEnv;
    }
    var uriFile = getOrNull(Optional.ofNullable(file.postgres()), TomlConfig.Postgres::uriFile);
    return uriFile == null ? null : SecretFile.read(Path.of(uriFile)).strip();
  }

  private static long resolveGcGraceMillis(Map<String, String> env, TomlConfig file) {
    var fromFile = getOrNull(Optional.ofNullable(file.gc()), TomlConfig.Gc::grace);
    var text = resolveString(null, env, "GC_GRACE", fromFile, "5m");
    return parsePositiveMillis("[gc] grace (KINTSUGI_GC_GRACE)", text);
  }

  /// Orphans are never deleted sooner than data that is known to be garbage.
  private static long resolveGcOrphanGraceMillis(Map<String, String> env, TomlConfig file) {
    var fromFile = getOrNull(Optional.ofNullable(file.gc()), TomlConfig.Gc::orphanGrace);
    var text = resolveString(null, env, "GC_ORPHAN_GRACE", fromFile, "24h");
    return Math.max(
        parsePositiveMillis("[gc] orphan_grace (KINTSUGI_GC_ORPHAN_GRACE)", text),
        resolveGcGraceMillis(env, file));
  }

  private static long resolveMaxLockRetentionMillis(Map<String, String> env, TomlConfig file) {
    var fromFile = getOrNull(Optional.ofNullable(file.s3()), TomlConfig.S3::maxLockRetention);
    var text = resolveString(null, env, "S3_MAX_LOCK_RETENTION", fromFile, "unlimited");
    if (!text.matches("unlimited|[1-9][0-9]{0,5}d")) {
      throw new StartupException(
          "[s3] max_lock_retention (KINTSUGI_S3_MAX_LOCK_RETENTION) must be a number of days,"
              + " such as 3650d, or unlimited, not '%s'".formatted(text));
    }
    return DurationFormat.parseMillis(text).orElse(0);
  }

  private static long parsePositiveMillis(String setting, String text) {
    var millis = DurationFormat.parseMillis(text).orElse(0);
    if (millis < 1) {
      throw new StartupException(setting + " " + DurationFormat.HINT + ", not '" + text + "'");
    }
    return millis;
  }

  private static int resolveCompactPercent(Map<String, String> env, TomlConfig file) {
    var key = "[gc] compact_below_percent";
    int percent =
        resolveInt(
            key,
            null,
            env,
            "COMPACT_BELOW_PERCENT",
            getOrNull(Optional.ofNullable(file.gc()), TomlConfig.Gc::compactBelowPercent),
            50);
    if (percent < 0 || percent > 90) {
      throw new StartupException(key + " must be 0 (never) to 90, not " + percent);
    }
    return percent;
  }

  private List<OriginDefinition> resolveOrigins(
      Map<String, String> env, TomlConfig file, Path dataDir) {
    var tables = new ArrayList<>(Objects.requireNonNullElse(file.origins(), List.of()));
    var disks = diskTables(env);
    if (origins != null && !disks.isEmpty()) {
      throw new StartupException("--origins and disk directories are mutually exclusive");
    }
    tables.addAll(disks);
    var configured = OriginConfigParser.parseOrigins(tables);
    if (configured.stream().anyMatch(origin -> !origin.holdsFiles())) {
      if (origins != null) {
        throw new StartupException(
            "--origins and [[origins]] in the configuration file are mutually exclusive");
      }
      return configured;
    }
    if (mode() == NodeMode.SERVE && resolveString(origins, env, "ORIGINS", null, "").isEmpty()) {
      tables.addAll(ServeOptions.rememberedDiskTables(dataDir));
      return OriginConfigParser.parseOrigins(tables);
    }
    int count = resolveInt("--origins", origins, env, "ORIGINS", null, NodeConfig.DEV_ORIGIN_COUNT);
    // A node that shares an external database may be a gateway for the disks of other nodes.
    if (count == 0 && resolvePostgresUri(env, file) != null) {
      return configured;
    }
    if (count < 1 || count > 24) {
      throw new StartupException("--origins must be 1 to 24, not " + count);
    }
    // No configured origin stores shards, so add the default local origins.
    var definitions = new ArrayList<>(configured);
    for (int i = 1; i <= count; i++) {
      var id = "disk-" + i;
      var path = dataDir.resolve("origins").resolve(id);
      definitions.add(OriginDefinition.of(id, OriginKind.LOCAL, Map.of("path", path.toString())));
    }
    return definitions;
  }

  private Map<String, String> resolveLogLevels(Map<String, String> env, TomlConfig file) {
    var levels = new HashMap<String, String>();
    var fromFile = getOrNull(Optional.ofNullable(file.log()), TomlConfig.Log::levels);
    if (fromFile != null) {
      levels.putAll(fromFile);
    }
    for (var pair : resolveString(logLevels, env, "LOG_LEVELS", null, "").split(",", -1)) {
      if (!pair.isBlank()) {
        int separator = pair.indexOf('=');
        if (separator < 1) {
          throw new StartupException(
              "--log-levels must be a list such as scan=debug,root=info, not " + pair);
        }
        levels.put(pair.substring(0, separator).strip(), pair.substring(separator + 1).strip());
      }
    }
    try {
      levels.forEach(LoggingConfigurator::requireValidLevel);
    } catch (KintsugiException e) {
      throw new StartupException("Invalid log levels: " + e.text(), e);
    }
    return levels;
  }

  static String resolveString(
      @Nullable String flag,
      Map<String, String> env,
      String envSuffix,
      @Nullable String fromFile,
      String defaultValue) {
    if (flag != null) {
      return flag;
    }
    var value = env.get("KINTSUGI_" + envSuffix);
    if (value != null && !value.isEmpty()) {
      return value;
    }
    return fromFile != null ? fromFile : defaultValue;
  }

  private static int resolveInt(
      String flagName,
      @Nullable String flag,
      Map<String, String> env,
      String envSuffix,
      @Nullable Integer fromFile,
      int defaultValue) {
    var text =
        resolveString(
            flag, env, envSuffix, fromFile == null ? null : fromFile.toString(), "" + defaultValue);
    try {
      return Integer.parseInt(text.strip());
    } catch (NumberFormatException e) {
      throw new StartupException(
          flagName + " (KINTSUGI_" + envSuffix + ") must be an integer, not '" + text + "'", e);
    }
  }
}
