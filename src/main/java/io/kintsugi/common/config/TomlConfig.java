package io.kintsugi.common.config;

import com.fasterxml.jackson.annotation.JsonAlias;
import com.fasterxml.jackson.annotation.JsonAnySetter;
import com.fasterxml.jackson.annotation.JsonProperty;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.PropertyNamingStrategies;
import com.fasterxml.jackson.databind.exc.InvalidFormatException;
import com.fasterxml.jackson.databind.exc.MismatchedInputException;
import com.fasterxml.jackson.databind.exc.UnrecognizedPropertyException;
import com.fasterxml.jackson.dataformat.toml.TomlMapper;
import io.kintsugi.common.config.LdapConfigParser.LdapTable;
import io.kintsugi.common.config.OidcConfigParser.OidcTable;
import io.kintsugi.contract.origin.OriginKind;
import java.lang.reflect.RecordComponent;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// Parsed contents of `kintsugi.toml`. All keys are optional; unknown keys are rejected. A table
/// that the file omits is empty.
record TomlConfig(
    @Nullable String node,
    @Nullable String data,
    Server server,
    Tls tls,
    Shutdown shutdown,
    Cluster cluster,
    S3 s3,
    OidcTable oidc,
    LdapTable ldap,
    Postgres postgres,
    @Nullable List<BucketTable> buckets,
    @Nullable List<StorageClassTable> storageClasses,
    @Nullable List<UserTable> users,
    Log log,
    Gc gc,
    Pool pool,
    Health health,
    Cache cache,
    @Nullable String mountPoint,
    @Nullable String cacheDir,
    OriginAccess originAccess,
    @Nullable List<OriginTable> origins) {
  TomlConfig {
    server = orEmpty(server, Server.class);
    tls = orEmpty(tls, Tls.class);
    shutdown = orEmpty(shutdown, Shutdown.class);
    cluster = orEmpty(cluster, Cluster.class);
    s3 = orEmpty(s3, S3.class);
    oidc = orEmpty(oidc, OidcTable.class);
    ldap = orEmpty(ldap, LdapTable.class);
    postgres = orEmpty(postgres, Postgres.class);
    log = orEmpty(log, Log.class);
    gc = orEmpty(gc, Gc.class);
    pool = orEmpty(pool, Pool.class);
    health = orEmpty(health, Health.class);
    cache = orEmpty(cache, Cache.class);
    originAccess = orEmpty(originAccess, OriginAccess.class);
  }

  record Server(
      @Nullable List<String> hosts,
      @Nullable Integer httpPort,
      @Nullable Integer s3Port,
      @Nullable Integer grpcPort,
      @Nullable List<String> trustedProxies,
      @Nullable String dashboardUrl) {}

  record Tls(
      @Nullable Boolean enabled,
      @Nullable String certFile,
      @Nullable String keyFile,
      @Nullable List<String> names,
      @Nullable Boolean allowPlainHttp) {}

  record Shutdown(@Nullable String delay) {}

  record Cluster(
      @Nullable String address,
      @Nullable Integer busPort,
      @Nullable List<String> peers,
      @Nullable String certs,
      @Nullable String peerTimeout,
      @Nullable String zone,
      @Nullable String monitorFile) {}

  record S3(
      @Nullable String accessKey,
      @Nullable String secretFile,
      @Nullable String domain,
      @Nullable String region,
      @Nullable List<String> corsOrigins,
      @Nullable Boolean signatureV2,
      @Nullable Boolean behindTlsProxy,
      @Nullable Boolean publicAcls,
      @Nullable String maxLockRetention,
      @Nullable String defaultSoftDelete) {}

  record Postgres(@Nullable String uriFile) {}

  record BucketTable(
      @Nullable String name,
      @Nullable Boolean versioning,
      @Nullable String softDelete,
      @Nullable String storageClass) {}

  record StorageClassTable(
      @Nullable String name,
      @Nullable List<String> origins,
      @Nullable String layout,
      @Nullable List<String> s3Names,
      @Nullable String overflow,
      @Nullable Integer overflowPercent,
      @Nullable List<String> users) {}

  record UserTable(
      @Nullable String name, @Nullable List<String> policies, @Nullable List<KeyTable> keys) {}

  record KeyTable(
      @Nullable String accessKey,
      @Nullable String secretKey,
      @Nullable String secretFile,
      @Nullable Map<String, String> grants) {
    @Override
    public String toString() {
      return "KeyTable[" + accessKey + "]";
    }
  }

  record Log(@Nullable String format, @Nullable Map<String, String> levels) {}

  record Gc(@Nullable String grace) {}

  /// Placement and failover settings for all origins.
  record Pool(
      @Nullable String strategy,
      @Nullable Integer replicationFactor,
      @Nullable Boolean autoFailover,
      @Nullable Integer minHealthyBackends) {}

  record Health(
      @Nullable Integer checkIntervalSecs,
      @Nullable Integer timeoutMs,
      @Nullable Integer unhealthyThreshold,
      @Nullable Map<String, Integer> perOriginThresholds) {}

  /// The `[cache]` table.
  ///
  /// @param metadataCacheMb size of the cache that serves tree metadata during an outage
  record Cache(@Nullable String metadataCacheMb, @Nullable String contentCacheGb) {}

  record OriginAccess(@Nullable List<String> allowedRoots, @Nullable List<String> credentialDirs) {}

  /// One `[[origins]]` entry. Keys without a field are driver settings.
  static final class OriginTable {
    @JsonProperty @Nullable String id;

    @JsonProperty
    @JsonAlias("origin_type")
    @Nullable String kind;

    @JsonProperty @Nullable Integer priority;
    @JsonProperty @Nullable String domain;
    @JsonProperty @Nullable Boolean enabled;

    @JsonProperty @Nullable Boolean readEnabled;

    @JsonProperty @Nullable Boolean writeEnabled;

    @JsonProperty @Nullable String reserveBytes;

    @JsonProperty @Nullable String capacity;

    @JsonProperty @Nullable Double costPerGb;

    @JsonProperty @Nullable String sizeThreshold;

    @JsonProperty @Nullable Double weight;

    @JsonProperty @Nullable Boolean remote;

    @JsonProperty @Nullable String bandwidthLimit;

    @JsonProperty @Nullable Long monthlyRequests;

    @JsonProperty @Nullable String monthlyDownload;

    /// `shards`, or `files` for an origin that holds plain files of a tree.
    @JsonProperty @Nullable String role;

    private final Map<String, String> settings = new TreeMap<>();

    /// Collects a driver setting. [OriginConfigParser] checks that it applies to the origin's kind.
    @JsonAnySetter
    void set(String name, Object value) {
      if (!OriginKind.allSettings().contains(name) && !isSecret(name)) {
        throw new IllegalArgumentException("unknown origin key '" + name + "'");
      }
      settings.put(name, String.valueOf(value));
    }

    private static boolean isSecret(String name) {
      return Arrays.stream(OriginKind.values())
          .anyMatch(kind -> kind.credentialNames().contains(name));
    }

    Map<String, String> settings() {
      return Map.copyOf(settings);
    }
  }

  private static final Path DEFAULT_FILE = Path.of("kintsugi.toml");

  private static final TomlMapper MAPPER =
      TomlMapper.builder()
          .propertyNamingStrategy(PropertyNamingStrategies.SNAKE_CASE)
          .enable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
          .disable(DeserializationFeature.ACCEPT_FLOAT_AS_INT)
          .build();

  /// Loads the file given by the flag, else by KINTSUGI_CONFIG, else `./kintsugi.toml` if it
  /// exists. After `sudo -u`, the working directory is often closed, which counts as no file.
  static TomlConfig load(@Nullable String flag, Map<String, String> env) {
    var file = locate(flag, env);
    return file.equals(DEFAULT_FILE) && !Files.exists(file)
        ? orEmpty(null, TomlConfig.class)
        : read(file);
  }

  /// Avoids the mapper, which would delay the start of a node that has no file.
  static <T extends Record> T orEmpty(@Nullable T table, Class<T> type) {
    if (table != null) {
      return table;
    }
    var members =
        Arrays.stream(type.getRecordComponents())
            .map(RecordComponent::getType)
            .toArray(Class<?>[]::new);
    try {
      return type.getDeclaredConstructor(members).newInstance(new Object[members.length]);
    } catch (ReflectiveOperationException e) {
      throw new IllegalStateException("Cannot create an empty " + type.getName(), e);
    }
  }

  static Path locate(@Nullable String flag, Map<String, String> env) {
    var configuredPath = flag != null ? flag : env.get("KINTSUGI_CONFIG");
    // The absolute path distinguishes an explicit `kintsugi.toml`, which must exist.
    return configuredPath == null || configuredPath.isEmpty()
        ? DEFAULT_FILE
        : ConfiguredPaths.parse(configuredPath).toAbsolutePath();
  }

  static TomlConfig read(Path file) {
    if (Files.notExists(file)) {
      throw new StartupException("Configuration file not found: " + file);
    }
    var text = SecretFile.read(file);
    try {
      return MAPPER.readValue(text, TomlConfig.class);
    } catch (UnrecognizedPropertyException e) {
      throw new StartupException(
          "%s: unknown key '%s'; expected one of: %s"
              .formatted(
                  describeLocation(file, text, e), e.getPropertyName(), e.getKnownPropertyIds()),
          e);
    } catch (JsonMappingException e) {
      // The cause may quote a secret.
      throw new StartupException(describeLocation(file, text, e) + ": " + describeError(e));
    } catch (JsonProcessingException e) {
      var location = e.getLocation();
      var problem =
          TomlSyntaxHints.find(text, location.getCharOffset()).orElse(e.getOriginalMessage());
      throw new StartupException(
          "%s line %d column %d: %s"
              .formatted(file, location.getLineNr(), location.getColumnNr(), problem),
          e);
    }
  }

  private static String describeError(JsonMappingException e) {
    if (e.getCause() instanceof IllegalArgumentException cause && cause.getMessage() != null) {
      return cause.getMessage();
    }
    var keyPath = e.getPath();
    if (!(e instanceof MismatchedInputException mismatch) || keyPath.isEmpty()) {
      return e.getOriginalMessage();
    }
    var name = keyPath.getLast().getFieldName();
    var actualValue =
        e instanceof InvalidFormatException format ? ", not '" + format.getValue() + "'" : "";
    return (name == null ? "value" : name)
        + " must be "
        + describeType(mismatch.getTargetType())
        + actualValue
        + (actualValue.isEmpty() && keyPath.getLast().getFrom() instanceof Map
            ? "; a name with a dot needs quotes, as in \"my.name\" = ..."
            : "");
  }

  private static String describeType(@Nullable Class<?> type) {
    if (type == Integer.class || type == Long.class) {
      return "an integer";
    }
    if (type == Double.class) {
      return "a number";
    }
    if (type == Boolean.class) {
      return "true or false";
    }
    if (type == String.class) {
      return "text";
    }
    return type != null && List.class.isAssignableFrom(type) ? "a list" : "a table";
  }

  /// Jackson reports no line numbers for TOML mapping errors, so the line is found by searching the
  /// text for the error's key path.
  private static String describeLocation(Path file, String text, JsonMappingException e) {
    int line = findLine(text.lines().toList(), e.getPath());
    return line == 0 ? file.toString() : file + " line " + line;
  }

  private static int findLine(List<String> lines, List<JsonMappingException.Reference> path) {
    int lineNumber = 0;
    for (var reference : path) {
      int remainingMatches = reference.getFieldName() == null ? reference.getIndex() : 1;
      for (int i = lineNumber; i < lines.size() && remainingMatches > 0; i++) {
        if (matchesKey(lines.get(i), reference, path)) {
          lineNumber = i + 1;
          remainingMatches--;
        }
      }
    }
    return lineNumber;
  }

  /// Returns whether the line contains the key or, for an array index, starts an array element.
  private static boolean matchesKey(
      String line,
      JsonMappingException.Reference reference,
      List<JsonMappingException.Reference> path) {
    var key =
        reference.getFieldName() == null
            ? path.getFirst().getFieldName()
            : reference.getFieldName();
    return key != null
        && line.matches("\\s*(\\[.*\\b|[\\w.\"]*\\b|)" + Pattern.quote(key) + "\\b.*");
  }
}
