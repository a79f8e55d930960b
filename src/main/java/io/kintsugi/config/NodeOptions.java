package io.kintsugi.config;

import io.kintsugi.BuildVersion;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.core.Secret;
import io.kintsugi.web.DurationFormat;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/// Command-line options of `kintsugi dev`. [#resolve] merges them into a [NodeConfig]: flags
/// override environment variables, which override `kintsugi.toml`.
@Command(
    name = "kintsugi dev",
    sortOptions = false,
    mixinStandardHelpOptions = true,
    version = "kintsugi " + BuildVersion.TEXT,
    description = "Runs a development node in the foreground, with an embedded database and local origins.")
public final class NodeOptions {
  private static final long BYTES_PER_GB = 1_000_000_000;
  private static final long BYTES_PER_MB = 1_000_000;
  private static final int CACHE_GB = 10;
  private static final int METADATA_CACHE_MB = 100;

  @Option(names = "--data", description = "Data directory (KINTSUGI_DATA), default ./data.")
  private @Nullable String data;

  @Option(names = "--http-port", description = "REST port (KINTSUGI_HTTP_PORT), default 9000.")
  private @Nullable String httpPort;

  @Option(names = "--s3-port", description = "S3 port (KINTSUGI_S3_PORT), default 9001.")
  private @Nullable String s3Port;

  @Option(
      names = "--postgres",
      description =
          "URI of an external PostgreSQL database. Prefer KINTSUGI_POSTGRES, which keeps the password out of the process list.")
  private @Nullable String postgres;

  @Option(
      names = "--origins",
      description =
          "Number of local origins in the data directory (KINTSUGI_ORIGINS), default 8.")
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
          "Objects to cache on read for use during origin outages: off, remote (objects on non-local origins) or all (KINTSUGI_CACHE), default remote.")
  private @Nullable String cache;

  @Option(
      names = "--cache-gb",
      description = "Maximum cache size in GB (KINTSUGI_CACHE_GB), default 10.")
  private @Nullable String cacheGb;

  @Option(names = "--log-format", description = "Log format, text or json (KINTSUGI_LOG_FORMAT), default text.")
  private @Nullable String logFormat;

  @Option(
      names = "--log-levels",
      description = "Log levels by feature, such as scan=debug,root=info (KINTSUGI_LOG_LEVELS).")
  private @Nullable String logLevels;

  public NodeConfig resolve(Map<String, String> env) {
    var file = TomlConfig.find(config, env);
    var server = Optional.ofNullable(file.server());
    var s3 = Optional.ofNullable(file.s3());
    var root = Path.of(text(data, env, "DATA", file.data(), "./data")).toAbsolutePath().normalize();
    var hosts = server.map(TomlConfig.Server::hosts).orElse(List.of("127.0.0.1", "::1"));
    return new NodeConfig(
        text(null, env, "NODE", file.node(), "node-1"),
        root,
        hosts,
        number(
            "--http-port",
            httpPort,
            env,
            "HTTP_PORT",
            of(server, TomlConfig.Server::httpPort),
            9000),
        number("--s3-port", s3Port, env, "S3_PORT", of(server, TomlConfig.Server::s3Port), 9001),
        text(
            null,
            env,
            "S3_ACCESS_KEY",
            s3.map(TomlConfig.S3::accessKey).orElse(null),
            NodeConfig.DEV_ACCESS_KEY),
        Optional.of(text(null, env, "S3_SECRET_KEY", null, "").strip())
            .filter(secret -> !secret.isEmpty())
            .map(Secret::new)
            .orElse(null),
        s3.map(TomlConfig.S3::secretFile).map(Path::of).orElse(null),
        postgres(env, file),
        origins(env, file, root),
        OriginConfigParser.pool(file),
        OriginConfigParser.checkTimeoutMillis(file),
        OriginConfigParser.unhealthyThresholds(file),
        graceMillis(env, file),
        compactPercent(env, file),
        text(
            cache,
            env,
            "CACHE",
            of(Optional.ofNullable(file.cache()), TomlConfig.Cache::content),
            "remote"),
        BYTES_PER_GB
            * number(
                "--cache-gb",
                cacheGb,
                env,
                "CACHE_GB",
                of(Optional.ofNullable(file.cache()), TomlConfig.Cache::contentCacheGb),
                CACHE_GB),
        BYTES_PER_MB
            * number(
                "[cache] metadata_cache_mb",
                null,
                env,
                "METADATA_CACHE_MB",
                of(Optional.ofNullable(file.cache()), TomlConfig.Cache::metadataCacheMb),
                METADATA_CACHE_MB),
        text(
            logFormat,
            env,
            "LOG_FORMAT",
            of(Optional.ofNullable(file.log()), TomlConfig.Log::format),
            "text"),
        levels(env, file),
        Path.of(text(verticles, env, "VERTICLES", null, "verticles.json")));
  }

  private static <T, R> @Nullable R of(Optional<T> table, Function<T, @Nullable R> field) {
    return table.isEmpty() ? null : field.apply(table.get());
  }

  private @Nullable String postgres(Map<String, String> env, TomlConfig file) {
    if (postgres != null) {
      return postgres;
    }
    var fromEnv = env.get("KINTSUGI_POSTGRES");
    if (fromEnv != null && !fromEnv.isEmpty()) {
      return fromEnv;
    }
    var uriFile = of(Optional.ofNullable(file.postgres()), TomlConfig.Postgres::uriFile);
    return uriFile == null ? null : SecretFile.read(Path.of(uriFile)).strip();
  }

  private static long graceMillis(Map<String, String> env, TomlConfig file) {
    var fromFile = of(Optional.ofNullable(file.collect()), TomlConfig.Collect::grace);
    var text = text(null, env, "COLLECT_GRACE", fromFile, "24h");
    var millis = DurationFormat.parseMillis(text).orElse(0);
    if (millis < 1) {
      throw new StartupException(
          "[collect] grace (KINTSUGI_COLLECT_GRACE) "
              + DurationFormat.HINT
              + ", not '"
              + text
              + "'");
    }
    return millis;
  }

  private static int compactPercent(Map<String, String> env, TomlConfig file) {
    var key = "[collect] compact_below_percent";
    int percent =
        number(
            key,
            null,
            env,
            "COMPACT_BELOW_PERCENT",
            of(Optional.ofNullable(file.collect()), TomlConfig.Collect::compactBelowPercent),
            50);
    if (percent < 0 || percent > 90) {
      throw new StartupException(key + " must be 0 (never) to 90, not " + percent);
    }
    return percent;
  }

  private List<OriginDefinition> origins(Map<String, String> env, TomlConfig file, Path root) {
    var tables = file.origins();
    var named = tables == null ? List.<OriginDefinition>of() : OriginConfigParser.origins(tables);
    if (named.stream().anyMatch(origin -> !origin.holdsFiles())) {
      if (origins != null) {
        throw new StartupException(
            "--origins and [[origins]] in the configuration file are mutually exclusive");
      }
      return named;
    }
    int count = number("--origins", origins, env, "ORIGINS", null, NodeConfig.DEV_ORIGINS);
    if (count < 1 || count > 24) {
      throw new StartupException("--origins must be 1 to 24, not " + count);
    }
    // No configured origin stores shards, so add the default local origins.
    var made = new ArrayList<>(named);
    for (int i = 1; i <= count; i++) {
      var id = "disk-" + i;
      var path = root.resolve("origins").resolve(id);
      made.add(OriginDefinition.of(id, "local", Map.of("path", path.toString())));
    }
    return made;
  }

  private Map<String, String> levels(Map<String, String> env, TomlConfig file) {
    var levels = new HashMap<String, String>();
    var fromFile = of(Optional.ofNullable(file.log()), TomlConfig.Log::levels);
    if (fromFile != null) {
      levels.putAll(fromFile);
    }
    for (var pair : text(logLevels, env, "LOG_LEVELS", null, "").split(",", -1)) {
      if (!pair.isBlank()) {
        int equals = pair.indexOf('=');
        if (equals < 1) {
          throw new StartupException(
              "--log-levels must be a list such as scan=debug,root=info, not " + pair);
        }
        levels.put(pair.substring(0, equals).strip(), pair.substring(equals + 1).strip());
      }
    }
    return levels;
  }

  private static String text(
      @Nullable String flag,
      Map<String, String> env,
      String name,
      @Nullable String fromFile,
      String otherwise) {
    if (flag != null) {
      return flag;
    }
    var value = env.get("KINTSUGI_" + name);
    if (value != null && !value.isEmpty()) {
      return value;
    }
    return fromFile != null ? fromFile : otherwise;
  }

  private static int number(
      String flagName,
      @Nullable String flag,
      Map<String, String> env,
      String name,
      @Nullable Integer fromFile,
      int otherwise) {
    var text = text(flag, env, name, fromFile == null ? null : fromFile.toString(), "" + otherwise);
    try {
      return Integer.parseInt(text.strip());
    } catch (NumberFormatException e) {
      throw new StartupException(
          flagName + " (KINTSUGI_" + name + ") must be an integer, not '" + text + "'", e);
    }
  }
}
