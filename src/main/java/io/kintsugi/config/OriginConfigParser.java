package io.kintsugi.config;

import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.contract.origin.PoolConfig;
import io.kintsugi.web.DurationFormat;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/// Validates the `[[origins]]`, `[pool]` and `[health]` tables of `kintsugi.toml` and converts them
/// to origin settings. Throws [StartupException] for invalid values.
final class OriginConfigParser {
  private static final long MILLIS_PER_SECOND = 1_000;

  private OriginConfigParser() {}

  static List<OriginDefinition> origins(List<TomlConfig.OriginTable> tables) {
    var named = tables.stream().map(OriginConfigParser::origin).toList();
    requireDistinct("id", named.stream().map(OriginDefinition::id).toList());
    requireDistinct(
        "path",
        named.stream()
            .filter(origin -> origin.kind().equals("local") || origin.kind().equals("nfs"))
            .map(origin -> origin.settings().getOrDefault("path", ""))
            .toList());
    return named;
  }

  private static void requireDistinct(String what, List<?> values) {
    var seen = new HashSet<>();
    for (var value : values) {
      if (!seen.add(value)) {
        throw new StartupException("[[origins]]: " + what + " " + value + " is used twice");
      }
    }
  }

  private static OriginDefinition origin(TomlConfig.OriginTable table) {
    var id = table.id;
    if (id == null) {
      throw new StartupException("[[origins]]: an entry has no id");
    }
    if (!id.matches("[a-z0-9][a-z0-9-]{0,62}")) {
      throw new StartupException("[[origins]]: id must be 1 to 63 characters from a-z, 0-9 and -, not " + id);
    }
    var where = "[[origins]] " + id + ": ";
    var word = Objects.requireNonNullElse(table.kind, "local");
    var kind =
        OriginKind.of(word)
            .orElseThrow(() ->
                new StartupException(
                    where + "unknown kind '" + word + "'; expected one of: " + OriginKind.words()));
    var settings = settings(where, kind, table.settings());
    kind.objection(settings)
        .ifPresent(what -> {
          throw new StartupException(where + what);
        });
    requireWhole(where, "priority", table.priority);
    requireWhole(where, "reserve_bytes", table.reserveBytes);
    requireWhole(where, "capacity", table.capacity);
    requireWhole(where, "size_threshold", table.sizeThreshold);
    double cost = Objects.requireNonNullElse(table.costPerGb, 0.0);
    double weight = Objects.requireNonNullElse(table.weight, 1.0);
    if (cost < 0 || weight <= 0) {
      throw new StartupException(
          where + (cost < 0 ? "cost_per_gb must not be negative" : "weight must be positive"));
    }
    requireRole(where, table.role);
    return OriginDefinition.of(id, kind.word(), settings)
        .draft()
        .priority(table.priority)
        .domain(table.domain)
        .enabled(table.enabled)
        .readEnabled(table.readEnabled)
        .writeEnabled(table.writeEnabled)
        .reserveBytes(table.reserveBytes)
        .capacityBytes(table.capacity)
        .costPerGb(cost)
        .sizeThresholdBytes(table.sizeThreshold)
        .weight(weight)
        .role(OriginDefinition.SHARDS.equals(table.role) ? null : table.role)
        .done();
  }

  private static void requireRole(String where, @Nullable String role) {
    if (role != null
        && !role.equals(OriginDefinition.SHARDS)
        && !role.equals(OriginDefinition.FILES)) {
      throw new StartupException(where + "role must be shards or files, not '" + role + "'");
    }
  }

  private static void requireWhole(String where, String name, @Nullable Number value) {
    if (value != null && value.longValue() < 0) {
      throw new StartupException(where + name + " must not be negative: " + value);
    }
  }

  private static Map<String, String> settings(
      String where, OriginKind kind, Map<String, String> given) {
    var settings = new HashMap<>(given);
    if (kind == OriginKind.LOCAL || kind == OriginKind.NFS) {
      try {
        settings.computeIfPresent(
            "path", (_, path) -> Path.of(path).toAbsolutePath().normalize().toString());
      } catch (InvalidPathException e) {
        throw new StartupException(where + "invalid path: " + e.getReason(), e);
      }
    }
    return settings;
  }

  static PoolConfig pool(TomlConfig file) {
    var usual = PoolConfig.DEFAULT;
    var pool = file.pool();
    long interval = usual.healthCheckIntervalMillis();
    var health = file.health();
    if (health != null && health.checkIntervalSecs() != null) {
      interval =
          positive("[health] check_interval_secs", health.checkIntervalSecs()) * MILLIS_PER_SECOND;
    }
    if (pool == null) {
      return new PoolConfig(
          usual.strategy(),
          usual.replicationFactor(),
          interval,
          usual.autoFailover(),
          usual.minHealthyBackends());
    }
    if (pool.healthCheckInterval() != null) {
      interval =
          DurationFormat.parseMillis(pool.healthCheckInterval())
              .orElseThrow(() ->
                  new StartupException("[pool] health_check_interval " + DurationFormat.HINT));
    }
    return new PoolConfig(
        Objects.requireNonNullElse(pool.strategy(), usual.strategy()),
        positive(
            "[pool] replication_factor",
            Objects.requireNonNullElse(pool.replicationFactor(), usual.replicationFactor())),
        interval,
        Objects.requireNonNullElse(pool.autoFailover(), usual.autoFailover()),
        positive(
            "[pool] min_healthy_backends",
            Objects.requireNonNullElse(pool.minHealthyBackends(), usual.minHealthyBackends())));
  }

  static @Nullable Long checkTimeoutMillis(TomlConfig file) {
    var health = file.health();
    return health == null || health.timeoutMs() == null
        ? null
        : Long.valueOf(positive("[health] timeout_ms", health.timeoutMs()));
  }

  /// Returns the configured failure thresholds by origin kind. The global threshold does not apply
  /// to local disks, which become unhealthy on the first failure unless configured explicitly.
  static Map<String, Integer> unhealthyThresholds(TomlConfig file) {
    var thresholds = new TreeMap<String, Integer>();
    var health = file.health();
    if (health == null) {
      return thresholds;
    }
    var all = health.unhealthyThreshold();
    if (all != null) {
      positive("[health] unhealthy_threshold", all);
      for (var kind : OriginKind.values()) {
        if (kind != OriginKind.LOCAL) {
          thresholds.put(kind.word(), all);
        }
      }
    }
    var each = Objects.requireNonNullElse(health.perOriginThresholds(), Map.<String, Integer>of());
    each.forEach((word, threshold) -> {
      var where = "[health.per_origin_thresholds] ";
      var kind =
          OriginKind.of(word)
              .orElseThrow(() ->
                  new StartupException(
                      where + "unknown kind '" + word + "'; expected one of: " + OriginKind.words()));
      thresholds.put(kind.word(), positive(where + word, threshold));
    });
    return thresholds;
  }

  private static int positive(String what, int value) {
    if (value < 1) {
      throw new StartupException(what + " must be positive: " + value);
    }
    return value;
  }
}
