package io.kintsugi.common.config;

import io.kintsugi.common.units.DurationFormat;
import io.kintsugi.common.units.SizeFormat;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.risk.AcceptedRisks;
import io.kintsugi.core.BuildVersion;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.core.MemoryBudgets;
import io.kintsugi.core.Secret;
import io.kintsugi.core.diagnostics.LoggingConfigurator;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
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
  private static final long BYTES_PER_MB = 1_000_000;
  private static final long MAX_LOCK_DAYS = 999_999;
  private static final int MIN_S3_SECRET_LENGTH = 8;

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

  @Option(
      names = "--accept-risk",
      paramLabel = "NAMES",
      description =
          "Comma-separated risks for which the start is not refused (KINTSUGI_ACCEPT_RISK).")
  private @Nullable String acceptRisk;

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
    var settings = new SettingResolver(env);
    var dataDir =
        ConfiguredPaths.parse(settings.text(data, "DATA", file.data(), "./data"))
            .toAbsolutePath()
            .normalize();
    var hosts = listeners.resolveHosts(mode(), settings, file.server());
    var s3AccessKey =
        Optional.ofNullable(SuppliedSecrets.read(env, "KINTSUGI_S3_ACCESS_KEY"))
            .orElse(file.s3().accessKey());
    var s3Secret = SuppliedSecrets.read(env, "KINTSUGI_S3_SECRET_KEY");
    var s3SecretFile =
        file.s3().secretFile() == null ? null : ConfiguredPaths.parse(file.s3().secretFile());
    if (mode() == NodeMode.SERVE) {
      if (s3Secret == null && s3SecretFile != null) {
        s3Secret = SecretFile.read(s3SecretFile).strip();
      }
      requireProductionS3Key(s3AccessKey, s3Secret);
    }
    var effectiveAccessKey = Objects.requireNonNullElse(s3AccessKey, NodeConfig.DEV_ACCESS_KEY);
    var nodeName = settings.text(node, "NODE", file.node(), "node-1");
    var postgresUri =
        postgres != null
            ? postgres
            : SuppliedSecrets.read(env, "KINTSUGI_POSTGRES", file.postgres().uriFile());
    return new NodeConfig(
        mode(),
        nodeName,
        dataDir,
        hosts,
        settings.isOn(null, "HTTP_LOOPBACK_ONLY", null, false),
        listeners.resolveTrustedProxies(settings, file.server()),
        ListenerOptions.resolveDashboardUrl(settings, file.server()),
        settings.integer(httpPort, "HTTP_PORT", file.server().httpPort(), 9000),
        settings.integer(s3Port, "S3_PORT", file.server().s3Port(), 9001),
        resolveGrpcPort(settings, file.server().grpcPort()),
        listeners.resolveTls(mode(), settings, file.tls(), hosts, dataDir),
        resolveShutdownDelay(settings, file.shutdown()),
        cluster.resolve(settings, file.cluster(), nodeName),
        SuppliedSecrets.resolve(env),
        effectiveAccessKey,
        s3Secret == null ? null : new Secret(s3Secret),
        s3SecretFile,
        S3ProtocolConfig.resolve(settings, file.s3()),
        OidcConfigParser.resolve(env, file.oidc()),
        LdapConfigParser.resolve(env, file.ldap()),
        postgresUri,
        DeclaredSetup.resolve(
            mode(), env, file, mode() == NodeMode.DEV ? effectiveAccessKey : s3AccessKey),
        resolveOrigins(settings, file, dataDir, postgresUri != null),
        OriginAccessLimits.resolve(env, file, Files.exists(configFile) ? configFile : null),
        OriginConfigParser.parsePool(file),
        OriginConfigParser.checkTimeoutMillis(file),
        OriginConfigParser.unhealthyThresholds(file),
        resolveGcGraceMillis(settings, file.gc()),
        resolveMaxLockRetentionMillis(settings, file.s3()),
        DeclaredSetup.parseSoftDelete(
            "[s3] default_soft_delete (KINTSUGI_S3_DEFAULT_SOFT_DELETE)",
            settings.text(null, "S3_DEFAULT_SOFT_DELETE", file.s3().defaultSoftDelete(), "off")),
        ClientConfig.resolveCacheBytes(settings, file),
        SettingResolver.parse(
            "[cache] metadata_cache_mb (KINTSUGI_METADATA_CACHE_MB)",
            settings.text(
                null,
                "METADATA_CACHE_MB",
                file.cache().metadataCacheMb(),
                DEFAULT_METADATA_CACHE_MB),
            text -> SizeFormat.parseBytes(text, "MB")),
        settings
            .text(logFormat, "LOG_FORMAT", file.log().format(), "text")
            .strip()
            .toLowerCase(Locale.ROOT),
        resolveLogLevels(settings, file.log()),
        resolveAcceptedRisks(settings),
        ConfiguredPaths.parse(settings.text(verticles, "VERTICLES", null, "verticles.json")));
  }

  private AcceptedRisks resolveAcceptedRisks(SettingResolver settings) {
    try {
      return AcceptedRisks.parse(settings.text(acceptRisk, "ACCEPT_RISK", null, ""));
    } catch (IllegalArgumentException e) {
      throw new StartupException(
          "Invalid --accept-risk (KINTSUGI_ACCEPT_RISK): " + e.getMessage(), e);
    }
  }

  private @Nullable Integer resolveGrpcPort(SettingResolver settings, @Nullable Integer fromFile) {
    if (settings.text(grpcPort, "GRPC_PORT", fromFile, "").isEmpty()) {
      return null;
    }
    return settings.integer(grpcPort, "GRPC_PORT", fromFile, 0);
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

  private Duration resolveShutdownDelay(SettingResolver settings, TomlConfig.Shutdown table) {
    var text =
        settings.text(null, "SHUTDOWN_DELAY", table.delay(), mode() == NodeMode.DEV ? "0s" : "2s");
    return Duration.ofMillis(parseMillis("[shutdown] delay (KINTSUGI_SHUTDOWN_DELAY)", text, 0));
  }

  private static long resolveGcGraceMillis(SettingResolver settings, TomlConfig.Gc table) {
    var text = settings.text(null, "GC_GRACE", table.grace(), "5m");
    return parseMillis("[gc] grace (KINTSUGI_GC_GRACE)", text, 1);
  }

  private static long resolveMaxLockRetentionMillis(SettingResolver settings, TomlConfig.S3 table) {
    var text = settings.text(null, "S3_MAX_LOCK_RETENTION", table.maxLockRetention(), "unlimited");
    if (text.strip().equalsIgnoreCase("unlimited")) {
      return 0;
    }
    var setting = "[s3] max_lock_retention (KINTSUGI_S3_MAX_LOCK_RETENTION)";
    long millis = SettingResolver.parse(setting, text, DurationFormat::parsePeriodMillis);
    long days = Duration.ofMillis(millis).toDays();
    if (days < 1 || days > MAX_LOCK_DAYS || Duration.ofDays(days).toMillis() != millis) {
      throw new StartupException(
          "%s must be a whole number of days, such as 3650d or 10y, or unlimited, not '%s'"
              .formatted(setting, text));
    }
    return millis;
  }

  private static long parseMillis(String setting, String text, long minMillis) {
    long millis = SettingResolver.parse(setting, text, DurationFormat::parseMillis);
    if (millis < minMillis) {
      throw new StartupException(
          "%s must be at least %s, not '%s'"
              .formatted(setting, DurationFormat.formatExact(minMillis), text));
    }
    return millis;
  }

  private List<OriginDefinition> resolveOrigins(
      SettingResolver settings, TomlConfig file, Path dataDir, boolean externalDatabase) {
    var tables = new ArrayList<>(Objects.requireNonNullElse(file.origins(), List.of()));
    var disks = diskTables(settings.env());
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
    if (mode() == NodeMode.SERVE && settings.text(origins, "ORIGINS", null, "").isEmpty()) {
      tables.addAll(ServeOptions.rememberedDiskTables(dataDir));
      return OriginConfigParser.parseOrigins(tables);
    }
    int count = settings.integer(origins, "ORIGINS", null, NodeConfig.DEV_ORIGIN_COUNT);
    // A node that shares an external database may be a gateway for the disks of other nodes.
    if (count == 0 && externalDatabase) {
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

  private Map<String, String> resolveLogLevels(SettingResolver settings, TomlConfig.Log table) {
    var levels = new HashMap<>(Objects.requireNonNullElse(table.levels(), Map.of()));
    for (var pair : settings.list(logLevels, "LOG_LEVELS", null, "")) {
      int separator = pair.indexOf('=');
      if (separator < 1) {
        throw new StartupException(
            "--log-levels must be a list such as scan=debug,root=info, not " + pair);
      }
      levels.put(pair.substring(0, separator).strip(), pair.substring(separator + 1).strip());
    }
    try {
      levels.forEach(LoggingConfigurator::requireValidLevel);
    } catch (KintsugiException e) {
      throw new StartupException("Invalid log levels: " + e.text(), e);
    }
    return levels;
  }
}
