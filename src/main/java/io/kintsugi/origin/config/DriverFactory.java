package io.kintsugi.origin.config;

import io.kintsugi.contract.origin.OriginCredentials;
import io.kintsugi.contract.origin.OriginDefinition;
import io.kintsugi.contract.origin.OriginKind;
import io.kintsugi.core.FailureCode;
import io.kintsugi.core.KintsugiException;
import io.kintsugi.driver.StorageDriver;
import io.kintsugi.origin.watch.WatchConfig;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.function.Function;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/// Validates origin definitions, resolves their credentials and opens the matching [StorageDriver].
public final class DriverFactory {
  private static final Pattern ID = Pattern.compile("[a-z0-9][a-z0-9-]{0,62}");
  private static final int SECRET_MAX_BYTES = 64 << 10;
  private static final double WEIGHT_MAX = 1_000_000;

  /// Opens drivers of one kind. May block briefly.
  public interface Maker {
    StorageDriver open(OriginDefinition definition, OriginCredentials secrets);
  }

  /// Provides environment variables.
  interface Environment {
    @Nullable String get(String name);
  }

  /// The standard variables, used if an S3 origin configures no credentials.
  private static final Map<String, String> OF_BUCKETS =
      Map.of(
          "access_key", "AWS_ACCESS_KEY_ID",
          "secret_key", "AWS_SECRET_ACCESS_KEY",
          "session_token", "AWS_SESSION_TOKEN");

  private final Map<OriginKind, Maker> makers = new HashMap<>();
  private final Environment environment;

  DriverFactory() {
    this(System::getenv);
  }

  DriverFactory(Environment environment) {
    this.environment = environment;
  }

  public DriverFactory with(OriginKind kind, Maker maker) {
    makers.put(kind, maker);
    return this;
  }

  /// Creates a factory that supports only local origins.
  public static DriverFactory ofDirectories(Function<Path, StorageDriver> local) {
    return new DriverFactory()
        .with(
            OriginKind.LOCAL,
            (definition, _) ->
                local.apply(Path.of(definition.settings().getOrDefault("path", ""))));
  }

  /// Opens a driver, blocking while credential files are read. Fails with INVALID_REQUEST if the
  /// definition is unusable.
  public StorageDriver open(OriginDefinition definition, OriginCredentials given) {
    var kind = kind(definition);
    var maker = makers.get(kind);
    if (maker == null) {
      throw objection(definition, "kind " + kind.word() + " is not supported by this node");
    }
    var values = new HashMap<>(given.values());
    for (var name : kind.secrets()) {
      secret(definition, name).ifPresent(value -> values.putIfAbsent(name, value));
    }
    if (kind == OriginKind.S3 && values.isEmpty()) {
      OF_BUCKETS.forEach((name, variable) -> {
        var value = environment.get(variable);
        if (value != null) {
          values.put(name, value);
        }
      });
    }
    try {
      return maker.open(definition, new OriginCredentials(values));
    } catch (IllegalArgumentException e) {
      throw objection(definition, String.valueOf(e.getMessage()));
    }
  }

  private Optional<String> secret(OriginDefinition definition, String name) {
    var settings = definition.settings();
    var variable = settings.get(name + "_env");
    if (variable != null) {
      var value = environment.get(variable);
      if (value == null) {
        throw objection(definition, "environment variable " + variable + " is not set");
      }
      return Optional.of(value);
    }
    var file = settings.get(name + "_file");
    if (file == null) {
      return Optional.empty();
    }
    try {
      var path = Path.of(file);
      if (Files.size(path) > SECRET_MAX_BYTES) {
        throw objection(definition, "credential file " + file + " is larger than 64 KiB");
      }
      return Optional.of(Files.readString(path).strip());
    } catch (IOException | InvalidPathException e) {
      throw objection(definition, "credential file " + file + " cannot be read: " + e.getClass().getSimpleName());
    }
  }

  private static OriginKind kind(OriginDefinition definition) {
    return OriginKind.of(definition.kind())
        .orElseThrow(() ->
            objection(
                definition,
                "unknown kind '" + definition.kind() + "'; valid kinds: " + OriginKind.words()));
  }

  private static KintsugiException objection(OriginDefinition definition, String what) {
    return KintsugiException.of(
        FailureCode.INVALID_REQUEST, "Invalid origin " + definition.id() + ": " + what, "what", "origin");
  }

  /// Returns the definition with a normalized path, or fails with INVALID_REQUEST.
  public static OriginDefinition normal(OriginDefinition given) {
    if (!ID.matcher(given.id()).matches()) {
      throw KintsugiException.of(
          FailureCode.INVALID_REQUEST,
          "Invalid origin id '" + given.id() + "': use 1 to 63 characters from a-z, 0-9 and -",
          "field",
          "id");
    }
    kind(given)
        .objection(given.settings())
        .ifPresent(what -> {
          throw objection(given, what);
        });
    try {
      WatchConfig.of(given.settings());
    } catch (IllegalArgumentException e) {
      throw objection(given, String.valueOf(e.getMessage()));
    }
    var role = given.role();
    require(
        given,
        role == null || role.equals(OriginDefinition.SHARDS) || role.equals(OriginDefinition.FILES),
        "role must be shards or files");
    require(given, !given.domain().isBlank(), "domain must not be empty");
    require(given, given.reserveBytes() >= 0, "reserve_bytes must not be negative");
    require(given, given.capacityBytes() >= 0, "capacity must not be negative");
    require(given, given.costPerGb() >= 0, "cost_per_gb must not be negative");
    var threshold = given.sizeThresholdBytes();
    require(given, threshold == null || threshold >= 0, "size_threshold must not be negative");
    require(
        given, given.weight() > 0 && given.weight() <= WEIGHT_MAX, "weight must be greater than 0 and at most 1000000");
    return absolute(given);
  }

  private static void require(OriginDefinition definition, boolean holds, String otherwise) {
    if (!holds) {
      throw objection(definition, otherwise);
    }
  }

  private static OriginDefinition absolute(OriginDefinition given) {
    boolean directory = given.kind().equals("local") || given.kind().equals("nfs");
    if (!directory) {
      return given;
    }
    var settings = new HashMap<>(given.settings());
    try {
      var path = Path.of(settings.getOrDefault("path", ""));
      // The caller's working directory may differ from the node's.
      require(given, path.isAbsolute(), "path must be absolute, not '" + path + "'");
      settings.put("path", path.normalize().toString());
    } catch (InvalidPathException e) {
      throw objection(given, "path is invalid: " + e.getReason());
    }
    return given.draft().settings(settings).done();
  }

  /// Returns the origin's path or URL, without credentials.
  public static String place(OriginDefinition definition) {
    var s = definition.settings();
    var path = s.getOrDefault("path", "");
    return switch (definition.kind()) {
      case "smb" -> "smb://" + host(s) + "/" + s.get("share") + slashed(path);
      case "sftp" -> "sftp://" + s.get("user") + "@" + host(s) + slashed(path);
      case "s3" ->
          "s3://"
              + s.get("bucket")
              + slashed(s.getOrDefault("prefix", ""))
              + (s.containsKey("endpoint") ? " at " + s.get("endpoint") : "");
      default -> path;
    };
  }

  /// Returns whether two locations are equal or nested. Such origins would modify each other's
  /// files and fail together.
  public static boolean collide(OriginDefinition a, OriginDefinition b) {
    var one = address(a);
    var other = address(b);
    return within(one, other) || within(other, one);
  }

  /// Returns the location with the broadest component first, for prefix comparison.
  private static String address(OriginDefinition definition) {
    var s = definition.settings();
    return definition.kind().equals("s3")
        ? s.getOrDefault("endpoint", "s3:")
            + "/"
            + s.get("bucket")
            + slashed(s.getOrDefault("prefix", ""))
        : place(definition);
  }

  private static boolean within(String inner, String outer) {
    return inner.equals(outer) || inner.startsWith(outer.endsWith("/") ? outer : outer + "/");
  }

  private static String host(Map<String, String> settings) {
    var port = settings.get("port");
    return settings.get("host") + (port == null ? "" : ":" + port);
  }

  private static String slashed(String path) {
    return path.isEmpty() || path.startsWith("/") ? path : "/" + path;
  }
}
