package io.kintsugi.origin.config;

import io.kintsugi.contract.model.LabeledEnum;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.OriginRole;
import io.kintsugi.contract.origin.PlacementStrategy;
import io.kintsugi.contract.origin.PoolConfig;
import io.kintsugi.contract.origin.TrafficBudget;
import io.kintsugi.contract.origin.TrafficLimits;
import io.vertx.core.json.JsonArray;
import io.vertx.core.json.JsonObject;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/// The parsed configuration of the origin feature.
///
/// @param keyFile contains the cluster key as 64 hex digits
/// @param operationTimeout the deadline of one I/O operation
/// @param threads the number of I/O threads per origin
public record OriginConfig(
    List<OriginDefinition> origins,
    PoolConfig pool,
    Path keyFile,
    Duration checkInterval,
    Duration checkTimeout,
    Duration operationTimeout,
    int threads) {
  private static final Set<String> ORIGIN_KEYS =
      Set.of(
          "id",
          "kind",
          "path",
          "priority",
          "domain",
          "settings",
          "enabled",
          "reserveBytes",
          "readEnabled",
          "writeEnabled",
          "capacityBytes",
          "costPerGb",
          "sizeThresholdBytes",
          "weight",
          "remote",
          "bandwidthBytesPerSecond",
          "monthlyRequests",
          "monthlyDownloadBytes",
          "role");
  private static final Set<String> POOL_KEYS =
      Set.of(
          "strategy",
          "replicationFactor",
          "healthCheckIntervalMillis",
          "autoFailover",
          "minHealthyBackends");
  private static final int MAX_THREADS = 64;

  /// The current definition and probe settings of a running origin. Updated only on its host's
  /// context.
  public static final class LiveConfig {
    private OriginDefinition definition;
    private @Nullable Duration probeInterval;
    private @Nullable Duration probeTimeout;

    public LiveConfig(OriginDefinition definition) {
      this.definition = definition;
    }

    public void setProbeInterval(Duration interval) {
      probeInterval = interval;
    }

    /// Returns the time between probes of a healthy origin.
    public Duration probeInterval(Duration defaultValue) {
      return probeInterval == null ? defaultValue : probeInterval;
    }

    public void setProbeTimeout(Duration timeout) {
      probeTimeout = timeout;
    }

    public Duration probeTimeout(Duration defaultValue) {
      return probeTimeout == null ? defaultValue : probeTimeout;
    }

    public void update(OriginDefinition changed) {
      definition = changed;
    }

    public String id() {
      return definition.id();
    }

    public OriginKind kind() {
      return definition.kind();
    }

    /// Returns the path or URL for display.
    public String path() {
      return DriverFactory.location(definition);
    }

    public int priority() {
      return definition.priority();
    }

    public String domain() {
      return definition.domain();
    }

    public boolean remote() {
      return definition.remote();
    }

    public boolean billsRequests() {
      return definition.billsRequests();
    }

    public TrafficBudget budget() {
      return TrafficBudget.of(definition);
    }

    public long reserveBytes() {
      return definition.reserveBytes();
    }

    public Map<String, String> settings() {
      return definition.settings();
    }

    public boolean readEnabled() {
      return definition.readEnabled();
    }

    public boolean holdsFiles() {
      return definition.holdsFiles();
    }

    public boolean writeEnabled() {
      return definition.writeEnabled();
    }
  }

  public OriginConfig {
    origins = List.copyOf(origins);
  }

  /// Parses the verticle's configuration. Errors name the offending key.
  public static OriginConfig parse(JsonObject config) {
    var definitions = new ArrayList<OriginDefinition>();
    var ids = new HashSet<String>();
    for (var entry : config.getJsonArray("origins", new JsonArray())) {
      require(entry instanceof JsonObject, "origins: each entry must be an object");
      var definition = parseOrigin((JsonObject) entry);
      require(ids.add(definition.id()), "origins: duplicate id " + definition.id());
      definitions.add(definition);
    }
    return new OriginConfig(
        definitions,
        parsePool(config.getJsonObject("pool", new JsonObject())),
        parsePath("keyFile", requireString(config, "keyFile")),
        parseMillis(
            config,
            "checkIntervalMillis",
            parsePool(config.getJsonObject("pool", new JsonObject())).healthCheckIntervalMillis()),
        parseCheckTimeout(config),
        parseMillis(config, "operationTimeoutMillis", 30_000),
        parseThreads(config));
  }

  public static Duration parseCheckTimeout(JsonObject config) {
    return parseMillis(config, "checkTimeoutMillis", 5_000);
  }

  private static OriginDefinition parseOrigin(JsonObject entry) {
    var id = requireString(entry, "id");
    for (var key : entry.fieldNames()) {
      require(ORIGIN_KEYS.contains(key), "origin " + id + ": unknown key " + key);
    }
    var settings = new HashMap<String, String>();
    entry
        .getJsonObject("settings", new JsonObject())
        .forEach(setting -> settings.put(setting.getKey(), String.valueOf(setting.getValue())));
    if (entry.containsKey("path")) {
      settings.put("path", parsePath("path", requireString(entry, "path")).toString());
    }
    var role = entry.getString("role");
    return DriverFactory.validateAndNormalize(
        OriginDefinition.of(
                id, LabeledEnum.parse(OriginKind.class, entry.getString("kind", "local")), settings)
            .toBuilder()
            .priority(entry.getInteger("priority"))
            .domain(entry.getString("domain"))
            .enabled(entry.getBoolean("enabled"))
            .readEnabled(entry.getBoolean("readEnabled"))
            .writeEnabled(entry.getBoolean("writeEnabled"))
            .reserveBytes(entry.getLong("reserveBytes"))
            .capacityBytes(entry.getLong("capacityBytes"))
            .costPerGb(entry.getDouble("costPerGb"))
            .sizeThresholdBytes(entry.getLong("sizeThresholdBytes"))
            .weight(entry.getDouble("weight"))
            .remote(entry.getBoolean("remote"))
            .limits(
                new TrafficLimits(
                    entry.getLong("bandwidthBytesPerSecond"),
                    entry.getLong("monthlyRequests"),
                    entry.getLong("monthlyDownloadBytes")))
            .role(role == null ? null : LabeledEnum.parse(OriginRole.class, role))
            .build());
  }

  private static PoolConfig parsePool(JsonObject entry) {
    var defaults = PoolConfig.DEFAULT;
    for (var key : entry.fieldNames()) {
      require(POOL_KEYS.contains(key), "pool: unknown key " + key);
    }
    return PoolConstraints.validate(
        new PoolConfig(
            LabeledEnum.parse(
                PlacementStrategy.class, entry.getString("strategy", defaults.strategy().label())),
            entry.getInteger("replicationFactor", defaults.replicationFactor()),
            entry.getLong("healthCheckIntervalMillis", defaults.healthCheckIntervalMillis()),
            entry.getBoolean("autoFailover", defaults.autoFailover()),
            entry.getInteger("minHealthyBackends", defaults.minHealthyBackends())));
  }

  private static int parseThreads(JsonObject config) {
    int threads = config.getInteger("threads", 4);
    require(threads >= 1 && threads <= MAX_THREADS, "threads must be 1 to " + MAX_THREADS);
    return threads;
  }

  private static Duration parseMillis(JsonObject config, String key, long defaultValue) {
    long millis = config.getLong(key, defaultValue);
    require(millis > 0, key + " must be positive");
    return Duration.ofMillis(millis);
  }

  private static String requireString(JsonObject config, String key) {
    var text = config.getString(key);
    if (text == null || text.isBlank()) {
      throw new IllegalArgumentException(key + " is missing");
    }
    return text;
  }

  private static Path parsePath(String key, String text) {
    try {
      return Path.of(text);
    } catch (InvalidPathException e) {
      throw new IllegalArgumentException(key + " is not a valid path: " + text, e);
    }
  }

  private static void require(boolean condition, String message) {
    if (!condition) {
      throw new IllegalArgumentException(message);
    }
  }
}
