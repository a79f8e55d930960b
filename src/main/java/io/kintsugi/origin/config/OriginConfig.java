package io.kintsugi.origin.config;

import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.PoolConfig;
import io.kintsugi.origin.placement.PoolConstraints;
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
  private static final Set<String> MEMBER_KEYS =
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
          "role");
  private static final Set<String> POOL_KEYS =
      Set.of(
          "strategy",
          "replicationFactor",
          "healthCheckIntervalMillis",
          "autoFailover",
          "minHealthyBackends");
  private static final int MAX_THREADS = 64;

  /// The current definition and probe interval of a running origin. Updated only on its host's
  /// context.
  public static final class Member {
    private OriginDefinition definition;
    private @Nullable Duration interval;

    public Member(OriginDefinition definition) {
      this.definition = definition;
    }

    public void probeEvery(Duration said) {
      interval = said;
    }

    /// Returns the time between probes of a healthy origin.
    public Duration interval(Duration usual) {
      return interval == null ? usual : interval;
    }

    public void become(OriginDefinition changed) {
      definition = changed;
    }

    public String id() {
      return definition.id();
    }

    public String kind() {
      return definition.kind();
    }

    /// Returns the path or URL for display.
    public String path() {
      return DriverFactory.place(definition);
    }

    public int priority() {
      return definition.priority();
    }

    public String domain() {
      return definition.domain();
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
    var members = new ArrayList<OriginDefinition>();
    var ids = new HashSet<String>();
    for (var entry : config.getJsonArray("origins", new JsonArray())) {
      require(entry instanceof JsonObject, "origins: each entry must be an object");
      var member = member((JsonObject) entry);
      require(ids.add(member.id()), "origins: duplicate id " + member.id());
      members.add(member);
    }
    return new OriginConfig(
        members,
        pool(config.getJsonObject("pool", new JsonObject())),
        path("keyFile", text(config, "keyFile")),
        millis(
            config,
            "checkIntervalMillis",
            pool(config.getJsonObject("pool", new JsonObject())).healthCheckIntervalMillis()),
        millis(config, "checkTimeoutMillis", 5_000),
        millis(config, "operationTimeoutMillis", 30_000),
        threads(config));
  }

  private static OriginDefinition member(JsonObject entry) {
    var id = text(entry, "id");
    for (var key : entry.fieldNames()) {
      require(MEMBER_KEYS.contains(key), "origin " + id + ": unknown key " + key);
    }
    var settings = new HashMap<String, String>();
    entry
        .getJsonObject("settings", new JsonObject())
        .forEach(setting -> settings.put(setting.getKey(), String.valueOf(setting.getValue())));
    if (entry.containsKey("path")) {
      settings.put("path", path("path", text(entry, "path")).toString());
    }
    return DriverFactory.normal(
        OriginDefinition.of(id, entry.getString("kind", "local"), settings)
            .draft()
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
            .role(entry.getString("role"))
            .done());
  }

  private static PoolConfig pool(JsonObject entry) {
    var usual = PoolConfig.DEFAULT;
    for (var key : entry.fieldNames()) {
      require(POOL_KEYS.contains(key), "pool: unknown key " + key);
    }
    return PoolConstraints.normal(
        new PoolConfig(
            entry.getString("strategy", usual.strategy()),
            entry.getInteger("replicationFactor", usual.replicationFactor()),
            entry.getLong("healthCheckIntervalMillis", usual.healthCheckIntervalMillis()),
            entry.getBoolean("autoFailover", usual.autoFailover()),
            entry.getInteger("minHealthyBackends", usual.minHealthyBackends())));
  }

  private static int threads(JsonObject config) {
    int threads = config.getInteger("threads", 4);
    require(threads >= 1 && threads <= MAX_THREADS, "threads must be 1 to " + MAX_THREADS);
    return threads;
  }

  private static Duration millis(JsonObject config, String key, long usual) {
    long millis = config.getLong(key, usual);
    require(millis > 0, key + " must be positive");
    return Duration.ofMillis(millis);
  }

  private static String text(JsonObject config, String key) {
    var text = config.getString(key);
    if (text == null || text.isBlank()) {
      throw new IllegalArgumentException(key + " is missing");
    }
    return text;
  }

  private static Path path(String key, String text) {
    try {
      return Path.of(text);
    } catch (InvalidPathException e) {
      throw new IllegalArgumentException(key + " is not a valid path: " + text, e);
    }
  }

  private static void require(boolean holds, String otherwise) {
    if (!holds) {
      throw new IllegalArgumentException(otherwise);
    }
  }
}
